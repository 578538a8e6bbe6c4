/**
 * One connection with RESP2, for one command at a time. It has only what the recorded clients
 * need.
 */
import { lookup as find } from 'node:dns/promises';
import { connect, isIP, type LookupFunction, type Socket } from 'node:net';
import { nameMs, replyBytesMax } from './limits.ts';

export type Reply =
  | { readonly kind: 'text'; readonly text: string }
  | { readonly kind: 'integer'; readonly text: string }
  | { readonly kind: 'absent' }
  | { readonly kind: 'error'; readonly text: string };

/** Commands that wait for their replies. Only the last reply counts, unless an earlier one is an error. */
interface Waiting {
  missing: number;
  error?: Reply;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: Error) => void;
}

/** The connection ended or could not be opened. */
export class ConnectionLost extends Error {}

export class RecordedConnection {
  readonly #socket: Socket;
  #received = Buffer.alloc(0);
  #waiting: Waiting | undefined;
  #ended: ConnectionLost | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('data', (chunk: Buffer) => this.#onData(chunk));
    socket.on('error', (error) => this.#end(error.message));
    socket.on('end', () => this.#end('closed'));
    socket.on('close', () => this.#end('closed'));
  }

  /** Rejects with ConnectionLost if the connection does not open in time. */
  static open(address: string, { timeoutMs }: { timeoutMs: number }): Promise<RecordedConnection> {
    const colon = address.lastIndexOf(':');
    const port = Number(address.slice(colon + 1));
    const host = address.slice(0, colon);
    const socket = connect({ host, port, noDelay: true, lookup: remembered });
    return new Promise((resolve, reject) => {
      const fail = (why: string) => {
        socket.destroy();
        clearTimeout(timer);
        reject(new ConnectionLost(why));
      };
      const onError = (error: NodeJS.ErrnoException) => fail(error.code ?? error.message);
      const timer = setTimeout(() => fail('CONNECT_TIMEOUT'), timeoutMs);
      socket.once('error', onError);
      socket.once('connect', () => {
        clearTimeout(timer);
        socket.off('error', onError);
        resolve(new RecordedConnection(socket));
      });
    });
  }

  get usable(): boolean {
    return this.#ended === undefined && this.#waiting === undefined;
  }

  /**
   * Returns the reply. Rejects with ConnectionLost if the connection ends before the reply is
   * complete.
   */
  command(words: readonly string[]): Promise<Reply> {
    return this.#send([words]);
  }

  /** Does the same, but in a transaction. Returns the reply to the command, or the first error. */
  transaction(words: readonly string[]): Promise<Reply> {
    return this.#send([['MULTI'], words, ['EXEC']]);
  }

  #send(commands: readonly (readonly string[])[]): Promise<Reply> {
    if (this.#ended !== undefined) return Promise.reject(this.#ended);
    if (this.#waiting !== undefined) throw new Error('one command at a time');
    const frames = commands.map((words) => {
      const parts = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`);
      return `*${words.length}\r\n${parts.join('')}`;
    });
    return new Promise((resolve, reject) => {
      this.#waiting = { missing: commands.length, resolve, reject };
      this.#socket.write(frames.join(''));
    });
  }

  close(): void {
    this.#end('closed by us');
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    this.#received = Buffer.concat([this.#received, chunk]);
    if (this.#received.length > replyBytesMax) {
      throw new Error('the reply is longer than any possible value');
    }
    for (;;) {
      const parsed = parseReply(this.#received);
      if (parsed === undefined) return;
      const { reply, bytes } = parsed;
      this.#received = this.#received.subarray(bytes);
      const waiting = this.#waiting;
      if (waiting === undefined) return;
      if (reply.kind === 'error') waiting.error ??= reply;
      if (--waiting.missing > 0) continue;
      this.#waiting = undefined;
      waiting.resolve(waiting.error ?? reply);
    }
  }

  #end(why: string): void {
    this.#ended ??= new ConnectionLost(why);
    this.#waiting?.reject(this.#ended);
    this.#waiting = undefined;
  }
}

const addresses = new Map<string, { readonly asked: Promise<string>; readonly untilMs: number }>();

/**
 * Resolves a name only once in a while, for all connections together. Otherwise many broken
 * connections at once would wait for the few threads that Node.js has for this.
 */
const remembered: LookupFunction = (host, { all }, done) => {
  const nowMs = performance.now();
  let known = addresses.get(host);
  if (known === undefined || known.untilMs < nowMs) {
    const asked =
      isIP(host) > 0
        ? Promise.resolve(host)
        : find(host, { family: 4 }).then(({ address }) => address);
    known = { asked, untilMs: nowMs + nameMs };
    addresses.set(host, known);
  }
  known.asked.then(
    (address) => (all ? done(null, [{ address, family: 4 }]) : done(null, address, 4)),
    (error: NodeJS.ErrnoException) => done(error, all ? [] : ''),
  );
};

/**
 * Returns undefined until the reply is complete. Throws Error for a reply that none of our servers
 * sends.
 */
export function parseReply(data: Buffer): { reply: Reply; bytes: number } | undefined {
  const lineEnd = data.indexOf('\r\n');
  if (lineEnd < 0) return undefined;
  const text = data.toString('utf8', 1, lineEnd);
  const bytes = lineEnd + 2;
  switch (data.toString('latin1', 0, 1)) {
    case '+':
      return { reply: { kind: 'text', text }, bytes };
    case ':':
      return { reply: { kind: 'integer', text }, bytes };
    case '-':
      return { reply: { kind: 'error', text }, bytes };
    case '$': {
      const length = Number(text);
      if (length < 0) return { reply: { kind: 'absent' }, bytes };
      if (data.length < bytes + length + 2) return undefined;
      const value = data.toString('utf8', bytes, bytes + length);
      return { reply: { kind: 'text', text: value }, bytes: bytes + length + 2 };
    }
    case '*': {
      // Transactions here have one command, so their reply has one element.
      const inner = parseReply(data.subarray(bytes));
      return inner && { reply: inner.reply, bytes: bytes + inner.bytes };
    }
    default:
      throw new Error(`not a reply: ${JSON.stringify(data.toString('latin1', 0, 40))}`);
  }
}
