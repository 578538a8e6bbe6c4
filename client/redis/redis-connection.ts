/** A connection with the Redis protocol, which sends commands without waiting for earlier replies. */
import { once } from 'node:events';
import { connect as connectTcp, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { defaultUser } from '@r-db/proto/users.ts';
import { listenForAbort } from '../abort-listeners.ts';
import type { Access } from '../login.ts';
import { RdbError } from '../rdb-error.ts';
import { connectionOptionsOf } from '../tls-settings.ts';
import { CommandBuffer, type Words } from './command-buffer.ts';
import {
  flushBytes,
  silenceCheckMs,
  silenceMsDefault,
  unsentBytesMax,
  waitingRepliesMax,
} from './limits.ts';
import { LongReplyError, type Reply, ReplyError, ReplyParser } from './reply-parser.ts';

export interface RedisAddress extends Access {
  readonly host: string;
  readonly port: number;
}

export interface ServerStream {
  readonly reply: Reply;
  /** All bytes behind the reply. */
  readonly data: AsyncIterable<Buffer>;
  readonly write: (bytes: string) => void;
}

/** Called with the reply, or with an RdbError if the connection broke before it. */
export type OnReply = (reply: Reply | RdbError) => void;

export class RedisConnection implements AsyncDisposable {
  /** `host:port` of the server. */
  readonly name: string;
  /** The connection fails if commands are open and the server is silent for this time. */
  silenceMsMax = silenceMsDefault;
  #silenceMs = 0;
  readonly #socket: Socket;
  readonly #parser = new ReplyParser();
  readonly #commands = new CommandBuffer();
  #waiting: OnReply[] = [];
  /** Number of replies that the first entries of `#waiting` have received. */
  #answered = 0;
  #willFlush = false;
  #isStreaming = false;
  #failure: RdbError | undefined;
  /** Resolves after the next replies. Several callers can wait for it, such as one for each master of an import. */
  #progress: PromiseWithResolvers<void> | undefined;

  private constructor(socket: Socket, name: string) {
    this.#socket = socket;
    this.name = name;
    socket.on('data', this.#receive);
    socket.on('error', (error) => this.#fail(error.message));
    socket.on('close', () => this.#fail('it was closed'));
    socket.on('drain', () => this.#reportProgress());
    const timer = setInterval(() => this.#checkSilence(), silenceCheckMs).unref();
    socket.once('close', () => clearInterval(timer));
  }

  /**
   * Connects and logs in. Rejects with UNAVAILABLE after `timeoutMs`, and with UNAUTHENTICATED if the
   * server refuses the login.
   */
  static async open(
    { host, port, login, tls }: RedisAddress,
    { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal },
  ): Promise<RedisConnection> {
    const name = `${host}:${port}`;
    const socket =
      tls === undefined
        ? connectTcp({ host, port, noDelay: true })
        : connectTls({ ...connectionOptionsOf(host, tls), port });
    const until = AbortSignal.any([signal, AbortSignal.timeout(timeoutMs)]);
    try {
      await once(socket, tls === undefined ? 'connect' : 'secureConnect', { signal: until });
    } catch (error) {
      socket.destroy();
      signal.throwIfAborted();
      const why = until.aborted ? `no answer within ${timeoutMs} ms` : messageOf(error);
      throw new RdbError('UNAVAILABLE', `can't connect to ${name}: ${why}`, { cause: error });
    }
    socket.setNoDelay(true);
    const connection = new RedisConnection(socket, name);
    if (login === undefined) return connection;
    const { user, password } = login;
    // Servers before Redis 6 know no names of users.
    const words = user === defaultUser ? [password] : [user, password];
    const giveUp = (): void => void socket.destroy();
    until.addEventListener('abort', giveUp);
    try {
      await connection.call('AUTH', ...words);
    } catch (error) {
      await connection[Symbol.asyncDispose]();
      signal.throwIfAborted();
      if (until.aborted) {
        throw new RdbError('UNAVAILABLE', `${name} didn't answer the login within ${timeoutMs} ms`);
      }
      if (!(error instanceof ReplyError)) throw error;
      const why = hidePassword(error.message, password);
      throw new RdbError('UNAUTHENTICATED', `${name} refuses the login: ${why}`);
    } finally {
      until.removeEventListener('abort', giveUp);
    }
    return connection;
  }

  /** Sends a command soon, together with others. Callers wait for `room` in between. */
  send(words: Words, onReply: OnReply): void {
    if (this.#failure !== undefined) {
      onReply(this.#failure);
      return;
    }
    this.#commands.add(words);
    this.#waiting.push(onReply);
    if (this.#commands.bytes >= flushBytes) this.#flush();
    else if (!this.#willFlush) {
      this.#willFlush = true;
      setImmediate(() => this.#flush());
    }
  }

  /**
   * Sends a command and returns its reply. Rejects with ReplyError if the reply is an error, and with
   * RdbError if the connection breaks.
   */
  call(...words: Words): Promise<Reply> {
    return this.callWords(words);
  }

  /** The same for any number of words. A function accepts only about 100,000 arguments. */
  async callWords(words: Words): Promise<Reply> {
    const reply = await new Promise<Reply | RdbError>((resolve) => this.send(words, resolve));
    if (reply instanceof Error) throw reply;
    return reply;
  }

  /** Whether too many commands wait for the server. */
  get isFull(): boolean {
    const { writableLength } = this.#socket;
    return this.#unanswered > waitingRepliesMax || writableLength > unsentBytesMax;
  }

  /** Resolves when the server has answered enough commands. */
  async room(): Promise<void> {
    await this.#until(() => !this.isFull);
  }

  /** Resolves when all commands have their replies, or when the connection is broken. */
  async settled(): Promise<void> {
    await this.#until(() => this.#unanswered === 0);
  }

  /**
   * Sends a command behind whose reply the server sends other data, such as PSYNC. Then the connection
   * accepts no more commands. The iteration throws if the connection breaks.
   */
  async openStream(...words: Words): Promise<ServerStream> {
    const reply = await new Promise<Reply | RdbError>((resolve) => {
      this.send(words, (answer) => {
        // The next bytes can be in the same chunk, so the parser must stop now.
        if (!(answer instanceof Error)) this.#isStreaming = true;
        resolve(answer);
      });
    });
    if (reply instanceof Error) throw reply;
    return {
      reply,
      data: this.#socket,
      write: (bytes) => {
        if (this.#failure === undefined) this.#socket.write(bytes);
      },
    };
  }

  closeOnAbort(signal: AbortSignal): void {
    const removeListener = listenForAbort(signal, () => this.#socket.destroy());
    this.#socket.once('close', removeListener);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#socket.destroy();
  }

  get #unanswered(): number {
    return this.#waiting.length - this.#answered;
  }

  async #until(holds: () => boolean): Promise<void> {
    while (!holds() && this.#failure === undefined) {
      this.#progress ??= Promise.withResolvers<void>();
      await this.#progress.promise;
    }
  }

  /** It counts checks instead of time, so that a pause of this process is no silence of the server. */
  #checkSilence(): void {
    this.#silenceMs = this.#unanswered > 0 ? this.#silenceMs + silenceCheckMs : 0;
    if (this.#silenceMs >= this.silenceMsMax) {
      this.#fail(`no answer for ${this.#silenceMs / 1000} s`);
    }
  }

  #reportProgress(): void {
    this.#silenceMs = 0;
    this.#progress?.resolve();
    this.#progress = undefined;
  }

  #flush(): void {
    this.#willFlush = false;
    if (this.#failure !== undefined) return;
    this.#socket.cork();
    for (const block of this.#commands.takeAll()) this.#socket.write(block);
    this.#socket.uncork();
  }

  readonly #receive = (chunk: Buffer): void => {
    this.#parser.push(chunk);
    try {
      while (!this.#isStreaming) {
        const reply = this.#parser.next();
        if (reply === undefined) break;
        if (this.#unanswered === 0) {
          // A server with too many clients sends an error before it gets a command.
          const isRefusal = reply instanceof ReplyError;
          this.#fail(isRefusal ? reply.message : 'it has sent a reply without a command');
          return;
        }
        this.#waiting[this.#answered++]?.(reply);
      }
    } catch (error) {
      this.#fail(
        error instanceof LongReplyError
          ? `${error.message}: delete or split the longest keys of this server`
          : `it doesn't speak the Redis protocol: ${messageOf(error)}`,
      );
      return;
    }
    if (this.#isStreaming) {
      this.#socket.off('data', this.#receive);
      this.#socket.pause();
      const rest = this.#parser.takeUnused();
      if (rest.length > 0) this.#socket.unshift(rest);
      return;
    }
    if (this.#answered > waitingRepliesMax / 2 || this.#unanswered === 0) {
      this.#waiting = this.#waiting.slice(this.#answered);
      this.#answered = 0;
    }
    this.#reportProgress();
  };

  #fail(why: string): void {
    if (this.#failure !== undefined) return;
    this.#failure = new RdbError('OUTCOME_UNKNOWN', `the connection to ${this.name} broke: ${why}`);
    this.#socket.destroy();
    const waiting = this.#waiting.slice(this.#answered);
    this.#waiting = [];
    this.#answered = 0;
    for (const onReply of waiting) onReply(this.#failure);
    this.#reportProgress();
  }
}

/** A server without `AUTH` quotes the beginning of the arguments. This text can reach logs and Events. */
function hidePassword(reply: string, password: string): string {
  const text = reply.replace(/, with args beginning with:.*/s, '');
  return password === '' ? text : text.replaceAll(password, '***');
}

const messageOf = (error: unknown): string =>
  error instanceof Error ? error.message : String(error);
