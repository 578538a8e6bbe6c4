/** Runs typed operations. Copies them into the arena, and decodes their results. */
import { keyToSlot } from '@r-db/proto/slots.ts';
import type { Report } from './copies.ts';
import type { EngineExports, EngineInstance } from './exports.ts';
import { engineLimits } from './limits.ts';
import { operationBytes, readResult, writeOperation } from './operation-codec.ts';
import type { Result } from './result.ts';
import type { ShardWaits } from './shard-waits.ts';
import type { Operation, OperationOptions, OperationResult } from './typed-operations.ts';
import { type ArenaOptions, ParkReason } from './types.ts';

interface Context {
  readonly limits: Pick<ArenaOptions, 'keyBytesMax' | 'valueBytesMax'>;
  readonly result: Result;
  readonly waits: ShardWaits;
  readonly gathered: Report;
}

export class OperationRunner {
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #bytes: Uint8Array;
  readonly #data: DataView;
  readonly #inputAddress: number;
  readonly #outputAddress: number;
  readonly #limits: Context['limits'];
  readonly #result: Result;
  readonly #waits: ShardWaits;
  readonly #gathered: Report;
  /** For the current call of `run`: the bytes of values that were copied, and their maximum. */
  #valueBytes = 0;
  #valueBytesMax = 0;

  constructor({ exports, memory, thread }: EngineInstance, context: Context) {
    this.#exports = exports;
    this.#thread = thread;
    this.#bytes = new Uint8Array(memory.buffer);
    this.#data = new DataView(memory.buffer);
    this.#inputAddress = exports.inputAddress(thread);
    this.#outputAddress = exports.outputAddress(thread);
    this.#limits = context.limits;
    this.#result = context.result;
    this.#waits = context.waits;
    this.#gathered = context.gathered;
  }

  /** `Engine.batch` */
  run(
    operations: readonly Operation[],
    nowMs: number,
    monotonicMs: number,
    { valueBytesMax = Number.POSITIVE_INFINITY, readsOwnWrites = false }: OperationOptions = {},
  ): OperationResult[] {
    const results: OperationResult[] = [];
    this.#valueBytesMax = valueBytesMax;
    this.#valueBytes = 0;
    this.#exports.beginReport(this.#thread);
    if (readsOwnWrites) this.#exports.readOwnWrites(this.#thread);
    let done = 0;
    while (done < operations.length) {
      const first = operations[done];
      if (first === undefined) break;
      const { keyBytesMax, valueBytesMax } = this.#limits;
      const valueLength = 'value' in first ? first.value.length : 0;
      if (operationBytes(first) <= engineLimits.inputWindowBytes) {
        done += this.#batchFromWindow(operations, done, results, nowMs, monotonicMs);
      } else if (first.key.length > keyBytesMax || valueLength > valueBytesMax) {
        // Refuse it without copying it into the arena. The number of the shard doesn't matter here.
        results.push({ status: 'too-large', shard: 0 });
        done++;
      } else {
        results.push(this.#batchFromBuffer(first, nowMs, monotonicMs));
        done++;
      }
      if (results.length < operations.length && !this.#gathered.hasRoom) {
        results.push(this.#parkForReport(results));
      }
      const parked = results.at(-1);
      if (parked?.status !== 'park') continue;
      // Operations behind a parked one aren't executed, so that they can't overtake it.
      while (results.length < operations.length) results.push(parked);
      break;
    }
    return results;
  }

  /**
   * Parks the rest of the operations, because the report has no room for more batches. The caller
   * can continue at once.
   */
  #parkForReport(results: readonly OperationResult[]): OperationResult {
    const shard = results.at(-1)?.shard ?? 0;
    this.#waits.park(shard, { seen: this.#exports.listen(shard) - 1, draining: false });
    return { status: 'park', shard, reason: ParkReason.Busy };
  }

  #batchFromWindow(
    operations: readonly Operation[],
    from: number,
    results: OperationResult[],
    nowMs: number,
    monotonicMs: number,
  ): number {
    let end = 0;
    let next = from;
    for (; next < operations.length; next++) {
      const operation = operations[next];
      if (operation === undefined) break;
      const bytes = operationBytes(operation);
      if (end + bytes > engineLimits.inputWindowBytes) break;
      writeOperation(this.#data, this.#bytes, this.#inputAddress + end, operation);
      end += bytes;
    }
    this.#runBatch(this.#inputAddress, this.#inputAddress + end, results, nowMs, monotonicMs);
    return next - from;
  }

  /** Runs one operation that is longer than the input window. */
  #batchFromBuffer(operation: Operation, nowMs: number, monotonicMs: number): OperationResult {
    const bytes = operationBytes(operation);
    const buffer = this.#exports.allocateBuffer(this.#thread, bytes);
    if (buffer === 0) {
      const shard = this.#exports.shardNumberOfSlot(keyToSlot(operation.key));
      return this.#waits.parkForEviction(shard)
        ? { status: 'park', shard, reason: ParkReason.Memory }
        : { status: 'out-of-memory', shard };
    }
    const results: OperationResult[] = [];
    writeOperation(this.#data, this.#bytes, buffer, operation);
    this.#runBatch(buffer, buffer + bytes, results, nowMs, monotonicMs);
    this.#exports.freeBuffer(this.#thread, buffer);
    const result = results[0];
    if (result === undefined) throw new Error('engine: an operation has no result');
    return result;
  }

  #runBatch(
    start: number,
    end: number,
    results: OperationResult[],
    nowMs: number,
    monotonicMs: number,
  ): void {
    for (let at = start; at < end; at = this.#result.consumed) {
      this.#result.start = at;
      this.#exports.batch(this.#thread, at, end, nowMs, monotonicMs);
      const last = this.#outputAddress + this.#result.outputEnd;
      for (let from = this.#outputAddress; from < last;) {
        const { result, length, pinned, seen } = readResult(
          this.#data,
          this.#bytes,
          from,
          this.#valueBytes === 0
            ? Number.POSITIVE_INFINITY
            : this.#valueBytesMax - this.#valueBytes,
          this.#exports.addressOf,
        );
        this.#valueBytes += result.value?.length ?? 0;
        if (pinned !== 0) this.#exports.unpin(this.#thread, pinned);
        if (result.status === 'park') this.#waits.park(result.shard, { seen, draining: false });
        results.push(result);
        from += length;
      }
      if (results.at(-1)?.status === 'park' || !this.#gathered.hasRoom) return;
    }
  }
}
