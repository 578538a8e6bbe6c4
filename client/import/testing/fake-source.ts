/**
 * A server that sends an RDB file and some commands to its replica, as Redis does. `npm run e2e` uses a
 * real one.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createTlsServer, type TlsOptions } from 'node:tls';
import { CommandBuffer, type Words } from '../../redis/command-buffer.ts';
import { type Reply, ReplyParser } from '../../redis/reply-parser.ts';

const history = 'a'.repeat(40);
const endMark = 'e'.repeat(40);
/** Offsets don't begin at 0 at a server that has run for some time. */
const firstOffset = 1_000;

export interface FakeSourceOptions {
  readonly file: Buffer;
  /** The changes after the file. */
  readonly commands: readonly Words[];
  /** Text behind the changes. */
  readonly junk?: string;
  /** Replies to the commands that read keys. */
  readonly answer: (words: readonly string[]) => string | undefined;
  /** Closes the first connection of the replica after so many bytes of commands. */
  readonly breakAfter?: number;
  /** Closes the connection of the replica after so many bytes of the copy. */
  readonly breakCopyAfter?: number;
  /** It behaves like a hosted service. */
  readonly refusesReplicas?: true;
  /** Closes the next connection after its first command, and only then sends the copy. That imitates `timeout`. */
  readonly closesIdle?: true;
  /** The server's certificate with its key. */
  readonly tls?: TlsOptions;
}

export class FakeSource implements AsyncDisposable {
  readonly #server: Server;
  readonly #stream: Buffer;
  readonly #options: FakeSourceOptions;
  readonly #sockets = new Set<Socket>();
  /** All commands that were received, in their order. */
  readonly received: string[] = [];

  private constructor(options: FakeSourceOptions) {
    this.#options = options;
    const buffer = new CommandBuffer();
    for (const words of options.commands) buffer.add(words);
    this.#stream = Buffer.concat([...buffer.takeAll(), Buffer.from(options.junk ?? '')]);
    const accept = (socket: Socket): void => this.#accept(socket);
    const { tls } = options;
    this.#server = tls === undefined ? createServer(accept) : createTlsServer(tls, accept);
  }

  static async start(options: FakeSourceOptions): Promise<FakeSource> {
    const source = new FakeSource(options);
    source.#server.listen(0, '127.0.0.1');
    await once(source.#server, 'listening');
    return source;
  }

  get url(): string {
    const scheme = this.#options.tls === undefined ? 'redis' : 'rediss';
    return `${scheme}://127.0.0.1:${(this.#server.address() as AddressInfo).port}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    this.#server.close();
    await once(this.#server, 'close');
  }

  #accept(socket: Socket): void {
    const parser = new ReplyParser();
    const queued: string[] = [];
    let isQueuing = false;
    this.#sockets.add(socket);
    socket.on('error', () => undefined);
    socket.on('data', (chunk) => {
      parser.push(chunk as Buffer);
      for (let words = parser.next(); words !== undefined; words = parser.next()) {
        const [name = '', ...more] = (words as readonly Reply[]).map(String);
        this.received.push([name, ...more].join(' '));
        if (name === 'MULTI') {
          isQueuing = true;
          socket.write('+OK\r\n');
        } else if (name === 'EXEC') {
          isQueuing = false;
          socket.write(`*${queued.length}\r\n${queued.splice(0).join('')}`, 'latin1');
        } else if (isQueuing) {
          queued.push(this.#reply([name, ...more]));
          socket.write('+QUEUED\r\n');
        } else if (name === 'PSYNC' && this.#options.refusesReplicas) {
          socket.write("-ERR unknown command 'PSYNC'\r\n");
        } else if (name === 'PSYNC') this.#sendData(socket, Number(more[1]));
        else if (more[0] !== 'ACK') socket.write(this.#reply([name, ...more]), 'latin1');
      }
    });
  }

  #sendData(socket: Socket, next: number): void {
    const { file, breakAfter, breakCopyAfter } = this.#options;
    if (next >= 0) {
      socket.write(`+CONTINUE ${history}\r\n`);
      socket.write(this.#stream.subarray(next - 1 - firstOffset));
      return;
    }
    // Empty lines keep the connection open until the file is ready.
    socket.write(`\n\n+FULLRESYNC ${history} ${firstOffset}\r\n\n`);
    const copy = Buffer.concat([Buffer.from(`$EOF:${endMark}\r\n`), file, Buffer.from(endMark)]);
    if (this.#options.closesIdle) {
      socket.cork();
      this.#server.once('connection', (idle: Socket) => {
        idle.once('data', () => idle.end(() => socket.uncork()));
      });
    }
    socket.write(copy.subarray(0, breakCopyAfter));
    if (breakCopyAfter !== undefined) {
      socket.end();
      return;
    }
    socket.write(this.#stream.subarray(0, breakAfter));
    if (breakAfter !== undefined) socket.end();
  }

  #reply(words: readonly string[]): string {
    const [name, section] = words;
    const answer = this.#options.answer(words);
    if (name === 'CLIENT' && section === 'ID') return answer ?? ':7\r\n';
    if (name === 'SCAN') return answer ?? '*2\r\n+0\r\n*0\r\n';
    if (name !== 'INFO' || answer !== undefined) return answer ?? '+OK\r\n';
    const offset = `master_repl_offset:${firstOffset + this.#stream.length}`;
    const text = section === 'replication' ? offset : section === 'keyspace' ? 'db0:keys=1' : '';
    return `$${text.length}\r\n${text}\r\n`;
  }
}
