/** An engine in this process that stores given values, for measurements without sockets. */
import { type Engine, Stop } from '@r-db/node/engine/types.ts';
import { WrongAnswerError } from '../errors.ts';
import { percentile } from '../statistics.ts';
import { makeBenchEngine } from './make.ts';

/** Commands in a chunk. */
const depth = 16;

export interface Filling {
  /** One key is made for each. */
  readonly values: readonly Buffer[];
  /** At least 8. Default: 16. */
  readonly keyBytes?: number;
  /** Default: the released build. */
  readonly module?: WebAssembly.Module | undefined;
}

export class FilledEngine {
  readonly engine: Engine;
  /** Bytes of all records when the engine was filled and compressed. */
  recordBytes: number;
  readonly #values: readonly Buffer[];
  readonly #keyBytes: number;
  readonly #connection: number;

  constructor({ values, keyBytes = 16, module }: Filling) {
    this.#values = values;
    this.#keyBytes = keyBytes;
    const valueBytes = values.reduce((sum, value) => sum + value.length, 0) / values.length;
    this.engine = makeBenchEngine({
      keys: values.length,
      pairBytes: keyBytes + valueBytes,
      module,
    });
    this.#connection = this.engine.openConnection();
    for (const index of values.keys()) this.#execute(this.#commandOf('SET', index));
    this.recordBytes = this.engine.memoryStatistics().records;
  }

  compress(): { readonly compressNs: number; readonly longestSliceMs: number } {
    this.engine.setCompression(true);
    let longestSliceMs = 0;
    const start = processorMs();
    // The engine also rests after it has rejected a dictionary. A node calls it again a moment later.
    for (let rests = 0; rests < 2;) {
      const before = processorMs();
      if (!this.engine.compress()) rests++;
      longestSliceMs = Math.max(longestSliceMs, processorMs() - before);
    }
    this.recordBytes = this.engine.memoryStatistics().records;
    const compressNs = ((processorMs() - start) * 1e6) / this.#values.length;
    return { compressNs, longestSliceMs };
  }

  /** Returns the nanoseconds of a command in the median chunk. The keys are random, but the same for all engines. */
  measure(name: 'GET' | 'SET', chunks: number, round: number): number {
    const times: number[] = [];
    for (let chunk = 0; chunk < chunks; chunk++) {
      const indices = Array.from({ length: depth }, (_, index) => {
        const number = (round * chunks + chunk) * depth + index;
        return (Math.imul(number ^ (number >>> 15), 0x2c1b3c6d) >>> 0) % this.#values.length;
      });
      const bytes = Buffer.concat(indices.map((index) => this.#commandOf(name, index)));
      const begin = process.hrtime.bigint();
      this.#execute(bytes);
      times.push(Number(process.hrtime.bigint() - begin));
      if (name === 'GET') this.#checkReply(indices);
    }
    return percentile(times, 0.5) / depth;
  }

  #commandOf(name: 'GET' | 'SET', index: number): Buffer {
    const key = `k${String(index).padStart(this.#keyBytes - 1, '0')}`;
    const head = `*${name === 'GET' ? 2 : 3}\r\n$3\r\n${name}\r\n$${key.length}\r\n${key}\r\n`;
    if (name === 'GET') return Buffer.from(head);
    const value = this.#values[index] ?? Buffer.alloc(0);
    return Buffer.concat([Buffer.from(`${head}$${value.length}\r\n`), value, Buffer.from('\r\n')]);
  }

  #execute(bytes: Buffer): void {
    const { engine } = this;
    engine.input.set(bytes);
    const base = engine.input.byteOffset;
    const stop = engine.execute(this.#connection, base, 0, bytes.length, 0, 1_000_000, 1);
    if (stop !== Stop.Done) throw new WrongAnswerError(`the engine stopped with ${stop}`);
  }

  #checkReply(indices: readonly number[]): void {
    const expected = Buffer.concat(
      indices.flatMap((index) => {
        const value = this.#values[index] ?? Buffer.alloc(0);
        return [Buffer.from(`$${value.length}\r\n`), value, Buffer.from('\r\n')];
      }),
    );
    const reply = this.engine.output.subarray(0, this.engine.result.outputEnd);
    if (expected.compare(reply) !== 0) throw new WrongAnswerError('GET returned another value');
  }
}

/** Processor time of this process. Unlike the clock, it doesn't include pauses for other processes. */
function processorMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
