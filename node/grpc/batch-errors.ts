/** The errors of a batch that don't come from the engine. */
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import type {
  BatchRequest,
  OperationResult as WireResult,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { checkRequestId, operationBytes } from './accept-operation.ts';
import { answerBytesMax, batchBytesMax, batchOperationsMax, retryAfterMs } from './limits.ts';
import { operationError } from './status.ts';
import { errorResult } from './wire-results.ts';

/** Returns an error if the batch as a whole is refused. */
export function checkBatch(batch: BatchRequest): OperationError | undefined {
  const { operations } = batch;
  if (operations.length > batchOperationsMax) {
    return operationError(
      'TOO_LARGE',
      `the batch has ${operations.length} operations; at most ${batchOperationsMax} are allowed`,
    );
  }
  if (operations.length > 1) {
    let bytes = 0;
    for (const { request } of operations) bytes += operationBytes(request);
    if (bytes > batchBytesMax) {
      return operationError(
        'TOO_LARGE',
        `the batch has ${bytes} bytes of keys and values; at most ${batchBytesMax} are allowed, or one operation`,
      );
    }
  }
  return checkRequestId(batch.requestId);
}

export function generationChanged(shard: number): WireResult {
  const message = `shard ${shard} has lost all its running copies since that version was read: read the key again`;
  return errorResult(operationError('GENERATION_CHANGED', message));
}

export function outcomeStillOpen(shard: number): WireResult {
  const message = `an earlier try of the write waits for replicas of shard ${shard}: send it again to learn its outcome`;
  return errorResult(operationError('OUTCOME_UNKNOWN', message));
}

export function memoryFull(): WireResult {
  const message = 'answers that clients have not taken use up the memory for them, try again later';
  return errorResult(operationError('OVERLOADED', message, { retryAfterMs }));
}

export function answerFull(): WireResult {
  const message = `the answer already has ${answerBytesMax} bytes of values: ask for fewer keys at once`;
  return errorResult(operationError('OVERLOADED', message, { retryAfterMs: 0 }));
}
