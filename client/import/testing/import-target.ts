/** Runs `rdb` in this process for a cluster of local processes, and reads its keys. */
import { Readable } from 'node:stream';
import { runCommandLine } from '../../cli/run-command-line.ts';
import { RedisConnection } from '../../redis/redis-connection.ts';

export class ImportTarget implements AsyncDisposable {
  readonly #grpcPort: number;
  /** A connection to the port `any`. */
  readonly redis: RedisConnection;
  #interrupt = new AbortController();

  private constructor(grpcPort: number, redis: RedisConnection) {
    this.#grpcPort = grpcPort;
    this.redis = redis;
  }

  /** `ports`: those of a node. */
  static async connect(ports: {
    readonly any: number;
    readonly grpc: number;
  }): Promise<ImportTarget> {
    const redis = await RedisConnection.open(
      { host: '127.0.0.1', port: ports.any },
      { timeoutMs: 10_000, signal: new AbortController().signal },
    );
    return new ImportTarget(ports.grpc, redis);
  }

  /** Runs a command line. `input`: chunks of standard input. */
  async rdb(
    args: readonly string[],
    input: Iterable<Uint8Array> | AsyncIterable<Uint8Array> = [],
    variables: Readonly<Record<string, string>> = {},
  ): Promise<{ readonly code: number; readonly out: string; readonly err: string }> {
    const out: string[] = [];
    const err: string[] = [];
    const code = await runCommandLine({
      program: 'rdb',
      args,
      environment: { RDB_ADDRESSES: `127.0.0.1:${this.#grpcPort}`, ...variables },
      stdout: { write: (text) => out.push(String(text)) },
      stderr: { write: (text) => err.push(String(text)) },
      openInput: () => (input instanceof Readable ? input : Readable.from(input)),
      signal: this.#interrupt.signal,
      runProgram: async () => 0,
    });
    return { code, out: out.join(''), err: err.join('') };
  }

  /** Interrupts the running command lines, as Ctrl-C or SIGTERM does. */
  interrupt(): void {
    this.#interrupt.abort(new Error('interrupted'));
    this.#interrupt = new AbortController();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.redis[Symbol.asyncDispose]();
  }
}
