/**
 * Runs batches of gRPC clients as they arrive: WebAssembly decodes the operations, executes them and encodes the answer.
 * JavaScript only copies the bytes.
 */
import type { Report } from './copies.ts';
import { copyOfShared } from './copy-shared.ts';
import type { EngineExports, EngineInstance } from './exports.ts';
import { engineLimits } from './limits.ts';
import type { Result } from './result.ts';
import { Stop } from './types.ts';

/** What the engine has done of an encoded batch. */
export interface EncodedRun {
  /**
   * Length of the part of the request that was executed. The rest is again an encoded batch. Its first operation fails,
   * waits, or has a long value. `Engine.batch` can run it.
   */
  readonly consumed: number;
  /** An encoded `rdb.v1.BatchResponse` with the results of this part. */
  readonly answer: Buffer;
  /** Length of all values in the answer. */
  readonly valueBytes: number;
  /** The shard of each executed operation; undefined if all writes are committed. */
  readonly shards: Uint16Array | undefined;
}

/** Byte offset of `source` in an operation (assembly/operation-layout.ts). */
const sourceOffset = 12;

export class EncodedBatches {
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #memory: Uint8Array;
  readonly #words: DataView;
  readonly #input: number;
  readonly #output: number;
  readonly #result: Result;
  readonly #gathered: Report;

  constructor(
    { exports, memory, thread }: EngineInstance,
    { result, gathered }: { readonly result: Result; readonly gathered: Report },
  ) {
    this.#exports = exports;
    this.#thread = thread;
    this.#memory = new Uint8Array(memory.buffer);
    this.#words = new DataView(memory.buffer);
    this.#input = exports.inputAddress(thread);
    this.#output = exports.outputAddress(thread);
    this.#result = result;
    this.#gathered = gathered;
  }

  /** `Engine.encodedBatch` */
  run(
    request: Uint8Array,
    nowMs: number,
    monotonicMs: number,
    valueBytesMax: number,
  ): EncodedRun | undefined {
    const { inputWindowBytes } = engineLimits;
    if (request.length > inputWindowBytes) return undefined;
    // The operations take the space before the request.
    const from = this.#input + inputWindowBytes - request.length;
    this.#memory.set(request, from);
    const end = this.#exports.decodeBatch(
      this.#thread,
      from,
      from + request.length,
      nowMs,
      monotonicMs,
    );
    if (end === 0) return undefined;
    this.#exports.beginReport(this.#thread);
    const answers: Buffer[] = [];
    let valueBytes = 0;
    let operations = 0;
    let at = this.#input;
    while (at < end && valueBytes <= valueBytesMax && this.#gathered.hasRoom) {
      this.#result.start = at;
      const stop = this.#exports.runDecoded(this.#thread, at, end, operations);
      answers.push(copyOfShared(this.#memory, this.#output, this.#output + this.#result.outputEnd));
      valueBytes += this.#result.length;
      operations += this.#result.commands;
      at = this.#result.consumed;
      if (stop === Stop.Call) break;
    }
    return {
      consumed: at < end ? this.#words.getUint32(at + sourceOffset, true) : request.length,
      answer: answers.length === 1 ? (answers[0] as Buffer) : Buffer.concat(answers),
      valueBytes,
      shards:
        this.#gathered.count === 0
          ? undefined
          : new Uint16Array(this.#memory.buffer, this.#input, operations).slice(),
    };
  }
}
