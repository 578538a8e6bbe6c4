/**
 * Bounds the batches that exist as objects. An operation of ten bytes grows a hundredfold when it is decoded and has
 * its result. So batches without room wait as bytes, in the order of their arrival.
 */

import { BatchRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import type { ClientTime } from '../runtime/client-time.ts';
import type { WaitLimit } from './batch.ts';
import { decodeRequest } from './bounded-reader.ts';
import type { CallMemory } from './call-memory.ts';
import {
  batchOperationsMax,
  decodedOperationBytes,
  decodedShare,
  encodedOperationBytesMin,
  parkMsMax,
  shortBatchNumbers,
} from './limits.ts';

interface Context {
  readonly memory: CallMemory;
  readonly time: Pick<ClientTime, 'isOver' | 'runLater'>;
}

export class DecodedBatches {
  readonly #context: Context;
  readonly #waiting = new Set<{ readonly encodedBytes: number; start(): void }>();
  #bytes = 0;
  #isWaking = false;

  constructor(context: Context) {
    this.#context = context;
  }

  /**
   * Calls `run` when there is room to decode the request. It must call `countOperations` before it waits.
   * Returns undefined without calling it, if the wait was too long or the client has gone meanwhile.
   */
  runWithRoom<Answer>(
    request: Uint8Array,
    { deadlineMs, cancelled }: WaitLimit,
    run: () => Promise<Answer>,
  ): Promise<Answer | undefined> {
    const encodedBytes = request.length;
    const canStart =
      (this.#waiting.size === 0 && this.#hasRoomFor(encodedBytes)) ||
      (this.#fitsMemory(encodedBytes) && hasFewOperations(request));
    if (canStart) return run();
    const { promise, resolve } = Promise.withResolvers<Answer | undefined>();
    const endWait = (canRun: boolean): void => {
      clearTimeout(timer);
      this.#waiting.delete(waiter);
      resolve(canRun ? run() : undefined);
    };
    const waiter = { encodedBytes, start: () => endWait(!cancelled()) };
    const leftMs = Math.min(deadlineMs - this.#context.memory.nowMs(), parkMsMax);
    const timer = setTimeout(endWait, Math.max(0, leftMs), false);
    this.#waiting.add(waiter);
    this.#wakeLater();
    return promise;
  }

  /** Counts decoded operations as memory of calls. Returns the function that releases them. */
  countOperations(operations: number): () => void {
    const bytes = operations * decodedOperationBytes;
    this.#bytes += bytes;
    this.#context.memory.countBytes(bytes);
    return () => {
      this.#bytes -= bytes;
      this.#context.memory.countBytes(-bytes);
      this.#wakeLater();
    };
  }

  /** One batch can always run, because the waiting ones may have filled the memory. */
  #hasRoomFor(encodedBytes: number): boolean {
    if (this.#bytes === 0) return true;
    const bytesMax = this.#context.memory.bytesMax * decodedShare;
    return this.#bytes < bytesMax && this.#fitsMemory(encodedBytes);
  }

  #fitsMemory(encodedBytes: number): boolean {
    const operationsMax = Math.min(encodedBytes / encodedOperationBytesMin, batchOperationsMax);
    return operationsMax * decodedOperationBytes <= this.#context.memory.freeBytes;
  }

  /** The answer of a finished batch gets the free room first. */
  #wakeLater(): void {
    if (this.#isWaking || this.#waiting.size === 0) return;
    this.#isWaking = true;
    const { time } = this.#context;
    time.runLater(() => {
      this.#isWaking = false;
      for (const waiter of this.#waiting) {
        if (!this.#hasRoomFor(waiter.encodedBytes)) return;
        waiter.start();
        if (time.isOver) return this.#wakeLater();
      }
    });
  }
}

/** The length of a batch is not enough to decide this, because one value can make it long. */
function hasFewOperations(request: Uint8Array): boolean {
  if (request.length <= shortBatchNumbers) return true;
  try {
    decodeRequest(request, BatchRequest.decode, shortBatchNumbers);
    return true;
  } catch {
    return false;
  }
}
