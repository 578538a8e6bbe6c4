/**
 * Answers batches without decoding them. The engine decodes, executes and encodes ordinary operations, which takes a
 * third of the time. `runBatch` runs everything else: users with limits, request IDs, errors, waits and long values.
 */
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  BatchRequest,
  BatchResponse,
  type OperationResult,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import type { User } from '../access/user.ts';
import type { EncodedRun } from '../engine/encoded-batches.ts';
import type { Outcome } from '../replication/batches.ts';
import { type EarlierPart, runBatch, type WaitLimit } from './batch.ts';
import { decodeRequest } from './bounded-reader.ts';
import { CallError } from './calls.ts';
import { writtenBytesOf } from './encode-message.ts';
import type { GrpcContext } from './grpc-context.ts';
import { answerBytesMax, batchNumbersMax, commitMsMax } from './limits.ts';
import { PendingCommits } from './pending-commits.ts';
import { noRoomError } from './status.ts';
import { errorResult } from './wire-results.ts';

type Patience = WaitLimit & { readonly user: User };

/** Returns an encoded `BatchResponse`, or an error if the batch as a whole is refused. */
export async function runEncodedBatch(
  context: GrpcContext,
  request: Uint8Array,
  patience: Patience,
): Promise<Uint8Array | OperationError> {
  // Many calls can arrive in one turn of the event loop.
  if (context.time.isOver) await context.time.nextTurn();
  const run = patience.user.isUnlimited ? runInEngine(context, request) : undefined;
  if (run === undefined) return (await runDecoded(context, request, patience)) ?? noRoomError;
  const { consumed, valueBytes, shards } = run;
  const outcomes = shards === undefined ? undefined : context.batches.promises();
  let answerBytes = run.answer.length;
  context.memory.countRead(answerBytes);
  try {
    // The engine has decoded the rest, too. So it is valid and short.
    const left = request.subarray(consumed);
    const earlier = { valueBytes, isUncommitted: outcomes !== undefined };
    const rest =
      left.length === 0
        ? undefined
        : ((await runDecoded(context, left, patience, earlier)) ??
          (await refuseOperations(context, left)));
    if (rest !== undefined && !(rest instanceof Uint8Array)) {
      throw new Error(`the rest of a batch was refused: ${rest.message}`);
    }
    if (rest !== undefined && outcomes !== undefined) {
      // These results wait for the commit of the first part.
      answerBytes += rest.length;
      context.memory.countRead(rest.length);
    }
    const answer =
      outcomes === undefined ? run.answer : await awaitCommits(context, run, outcomes, patience);
    // The results of both parts are one list when their bytes are joined.
    return rest === undefined ? answer : Buffer.concat([answer, rest]);
  } finally {
    context.memory.releaseRead(answerBytes);
  }
}

function decodeBatch(request: Uint8Array): BatchRequest | OperationError {
  try {
    return decodeRequest(request, BatchRequest.decode, batchNumbersMax);
  } catch (error) {
    if (error instanceof CallError) return error.error;
    throw error;
  }
}

function runInEngine(context: GrpcContext, request: Uint8Array): EncodedRun | undefined {
  const { clock, engine, memory } = context;
  if (!memory.hasRoom) return undefined;
  try {
    return engine.encodedBatch(
      request,
      clock.nowMs(),
      clock.monotonicMs(),
      // One call of WebAssembly can exceed this, so it is below the maximum of an answer.
      answerBytesMax / 2,
    );
  } catch (fault) {
    context.onUnrecorded(fault);
    throw fault;
  }
}

/** Returns undefined if nothing was executed, because there was no room to decode the batch. */
function runDecoded(
  context: GrpcContext,
  request: Uint8Array,
  patience: Patience,
  earlier?: EarlierPart,
): Promise<Uint8Array | OperationError | undefined> {
  return context.decoded.runWithRoom(request, patience, async () => {
    const batch = decodeBatch(request);
    if (!('operations' in batch)) return batch;
    const release = context.decoded.countOperations(batch.operations.length);
    try {
      const results = await runBatch(context, batch, patience, earlier);
      return Array.isArray(results) ? encodeAnswer(results) : results;
    } finally {
      release();
    }
  });
}

/** The first part of the batch was executed, so each operation of the rest needs its own error. */
async function refuseOperations({ time }: GrpcContext, rest: Uint8Array): Promise<Uint8Array> {
  if (time.isOver) await time.nextTurn();
  const refusal = encodeAnswer([errorResult(noRoomError)]);
  return Buffer.alloc(refusal.length * BatchRequest.decode(rest).operations.length, refusal);
}

/** Waits until the writes are committed. Returns the answer, with errors in place of results that aren't valid. */
async function awaitCommits(
  context: GrpcContext,
  { answer, shards }: EncodedRun,
  outcomes: ReadonlyMap<number, Promise<Outcome>>,
  { deadlineMs }: WaitLimit,
): Promise<Uint8Array> {
  const commits = new PendingCommits();
  for (const [shard, outcome] of outcomes) commits.add(shard, shard, outcome);
  const failed = new Map<number, OperationError>();
  const leftMs = Math.min(deadlineMs - context.clock.monotonicMs(), commitMsMax);
  await commits.awaitOutcomes(leftMs, (shard, error) => failed.set(shard, error));
  if (failed.size === 0) return answer;
  const { results } = BatchResponse.decode(answer);
  return encodeAnswer(
    results.map((result, index) => {
      const error = failed.get(shards?.[index] ?? -1);
      return error === undefined ? result : errorResult(error);
    }),
  );
}

function encodeAnswer(results: OperationResult[]): Uint8Array {
  return writtenBytesOf(BatchResponse.encode({ results }));
}
