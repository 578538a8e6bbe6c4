/** Uses a store as a cache: asks for keys, and stores those that were missing. */
import { connect, type Socket } from 'node:net';
import { BenchError } from '../errors.ts';
import { limits } from '../limits.ts';

const missing = '$-1\r\n';
const stored = '+OK\r\n';

export class CacheClient implements Disposable {
  readonly #socket: Socket;
  readonly #value: Buffer;
  /** Length of the reply with a value. */
  readonly #foundBytes: number;
  #received = Buffer.alloc(0);
  #onData: () => void = () => undefined;
  #error: Error | undefined;

  static async connect(port: number, valueBytes: number): Promise<CacheClient> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await new Promise((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return new CacheClient(socket, valueBytes);
  }

  private constructor(socket: Socket, valueBytes: number) {
    this.#socket = socket;
    this.#value = Buffer.alloc(valueBytes, 'v');
    this.#foundBytes = `$${valueBytes}\r\n`.length + valueBytes + 2;
    socket.setTimeout(limits.readyTimeoutMs, () =>
      this.#fail(new BenchError('the store is silent')),
    );
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail(new BenchError('the store closed the connection')));
    socket.on('data', (chunk: Buffer<ArrayBuffer>) => {
      this.#received = this.#received.length === 0 ? chunk : Buffer.concat([this.#received, chunk]);
      this.#onData();
    });
  }

  /** Asks for all keys at once, then stores the missing ones. Returns whether each was found. */
  async use(keys: readonly number[]): Promise<readonly boolean[]> {
    this.#socket.write(keys.map((key) => frameOf('GET', key, '')).join(''));
    const found: boolean[] = [];
    for (const _ of keys) found.push((await this.#nextReply()) === 'found');
    const absent = [...new Set(keys.filter((_, index) => found[index] === false))];
    const value = `$${this.#value.length}\r\n${this.#value.toString('latin1')}\r\n`;
    this.#socket.write(absent.map((key) => frameOf('SET', key, value)).join(''), 'latin1');
    for (const _ of absent) {
      const reply = await this.#nextReply();
      if (reply !== 'stored') throw new BenchError('the store has not replied OK');
    }
    return found;
  }

  #fail(error: Error): void {
    this.#error ??= error;
    this.#onData();
  }

  async #nextReply(): Promise<'found' | 'missing' | 'stored'> {
    for (;;) {
      const bytes = this.#received;
      const start = bytes.toString('latin1', 0, 5);
      const isShort = start === missing || start === stored;
      const length = isShort ? 5 : this.#foundBytes;
      if (start.startsWith('-')) {
        throw new BenchError(`the store replied ${bytes.toString('latin1', 0, 100)}`);
      }
      if (bytes.length >= 5 && bytes.length >= length) {
        this.#received = bytes.subarray(length);
        return start === missing ? 'missing' : isShort ? 'stored' : 'found';
      }
      if (this.#error !== undefined) throw this.#error;
      await new Promise<void>((resolve) => {
        this.#onData = resolve;
      });
    }
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

function frameOf(command: 'GET' | 'SET', key: number, value: string): string {
  const name = `key:${String(key).padStart(12, '0')}`;
  return `*${command === 'GET' ? 2 : 3}\r\n$3\r\n${command}\r\n$${name.length}\r\n${name}\r\n${value}`;
}
