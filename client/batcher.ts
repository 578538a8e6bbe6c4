/**
 * Collects operations for one node and sends them as Batch calls. Operations of one event-loop turn
 * share a call. While many calls are in flight, operations wait, and the next batches are larger.
 */
import { Metadata, type ServiceError, status } from '@grpc/grpc-js';
import type { BatchRequest, BatchResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import type { Sessions } from '@r-db/proto/write-sessions.ts';
import { buildBatchRequest } from './batch-request.ts';
import type { Attempt, Job } from './job.ts';
import {
  attemptMsMin,
  batchBytesMax,
  batchesPerNodeMax,
  batchOperationsMax,
  longAttemptMsMin,
  seedTimeoutMs,
} from './limits.ts';
import type { NodeChannel } from './node-channel.ts';
import { errorFromCall, errorFromOperation, isOutcomeUnknown, RdbError } from './rdb-error.ts';

export interface BatcherOptions {
  readonly channel: NodeChannel;
  /** Returns the sessions for new writes; undefined if the nodes don't remember answers. */
  readonly sessions: () => Sessions | undefined;
  /** Returns the bytes of keys and values of all operations of the client that have no answer yet. */
  readonly pendingBytes: () => number;
  /** Called after each `attemptMsMin` without an answer, for a call that has much more time. */
  readonly onSlowCall: () => void;
  /** Called when an attempt fails that is the newest of its job. */
  readonly onFailure: (attempt: Attempt, error: RdbError) => void;
}

export class Batcher {
  readonly #options: BatcherOptions;
  #queue: Attempt[] = [];
  #batchesOut = 0;
  #scheduled = false;

  constructor(options: BatcherOptions) {
    this.#options = options;
  }

  /** Whether operations wait here or are in flight. */
  get isBusy(): boolean {
    return this.#queue.length > 0 || this.#batchesOut > 0;
  }

  enqueue(attempt: Attempt): void {
    this.#queue.push(attempt);
    this.#scheduleFlush();
  }

  #scheduleFlush(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    setImmediate(() => {
      this.#scheduled = false;
      this.#flush();
    });
  }

  #flush(): void {
    while (this.#queue.length > 0 && this.#batchesOut < batchesPerNodeMax) {
      const { batch, rest } = takeBatch(this.#queue);
      this.#queue = rest;
      if (batch.length === 0) continue;
      this.#batchesOut++;
      void this.#sendBatch(batch).finally(() => {
        this.#batchesOut--;
        if (this.#queue.length > 0) this.#scheduleFlush();
      });
    }
  }

  async #sendBatch(batch: readonly Attempt[]): Promise<void> {
    const { channel, sessions } = this.#options;
    const leftMs = Math.max(1, ...batch.map(({ job }) => job.remainingMs()));
    try {
      if (!channel.isReady()) await channel.waitUntilReady(Math.min(seedTimeoutMs, leftMs));
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      for (const attempt of batch) {
        this.#reportFailure(attempt, new RdbError('UNAVAILABLE', message, { cause: error }));
      }
      return;
    }
    const attempts = batch.filter((attempt) => attempt.job.isCurrent(attempt));
    if (attempts.length === 0) return;
    const jobs = attempts.map(({ job }) => job);
    const request = buildBatchRequest(jobs, sessions());
    for (const job of jobs) job.uncertainAttempts++;
    try {
      this.#handleResults(attempts, await this.#callBatch(request, jobs));
    } catch (error) {
      this.#handleCallError(attempts, error as ServiceError);
    }
  }

  #callBatch(request: BatchRequest, jobs: readonly Job[]): Promise<BatchResponse> {
    const { channel, pendingBytes, onSlowCall } = this.#options;
    const { keyValue } = channel;
    const bytes = pendingBytes();
    const timeoutMs = Math.max(1, ...jobs.map((job) => job.attemptTimeoutMs(bytes)));
    const deadline = Date.now() + timeoutMs;
    const slow = timeoutMs > longAttemptMsMin ? setInterval(onSlowCall, attemptMsMin) : undefined;
    let hasAnswerBegun = false;
    return new Promise((resolve, reject) => {
      const call = keyValue.batch(request, new Metadata(), { deadline }, (error, response) => {
        clearInterval(slow);
        if (hasAnswerBegun && error?.code === status.DEADLINE_EXCEEDED) {
          for (const job of jobs) job.hasSlowAnswer = true;
        }
        if (error) reject(error);
        else resolve(response);
      });
      call.once('metadata', () => {
        hasAnswerBegun = true;
      });
    });
  }

  #handleResults(attempts: readonly Attempt[], { results }: BatchResponse): void {
    attempts.forEach((attempt, i) => {
      const { job } = attempt;
      const outcome = results[i]?.outcome;
      if (outcome === undefined) {
        const message = `${this.#options.channel.address} left out a result`;
        this.#reportFailure(attempt, new RdbError('INTERNAL', message));
      } else if (outcome.$case === 'error') {
        const error = errorFromOperation(outcome.value, job.operation.reads);
        // Any other error guarantees that this attempt had no effect.
        if (!isOutcomeUnknown(error)) job.uncertainAttempts--;
        this.#reportFailure(attempt, error);
      } else {
        if (job.id !== undefined) job.id.session.isKnownToNodes = true;
        job.succeed(outcome);
      }
    });
  }

  #handleCallError(attempts: readonly Attempt[], thrown: ServiceError): void {
    for (const attempt of attempts) {
      const { job } = attempt;
      const error = errorFromCall(thrown, { reads: job.operation.reads, sent: true });
      if (!isOutcomeUnknown(error)) job.uncertainAttempts--;
      // The call has the longest deadline of its operations, so this job may have no time left.
      if (error.reason === 'DEADLINE_EXCEEDED' && (job.remainingMs() <= 1 || !job.canResend)) {
        if (job.isCurrent(attempt)) job.expire();
        continue;
      }
      this.#reportFailure(attempt, error);
    }
  }

  #reportFailure(attempt: Attempt, error: RdbError): void {
    if (attempt.job.isCurrent(attempt)) this.#options.onFailure(attempt, error);
  }
}

/**
 * Takes the first attempts of the queue, as many as fit into one call. Skips jobs that ended or
 * were sent elsewhere.
 */
function takeBatch(queue: readonly Attempt[]): { batch: Attempt[]; rest: Attempt[] } {
  const batch: Attempt[] = [];
  let bytes = 0;
  let next = 0;
  for (; next < queue.length && batch.length < batchOperationsMax; next++) {
    const attempt = queue[next];
    if (attempt === undefined || !attempt.job.isCurrent(attempt)) continue;
    const { operation } = attempt.job;
    if (batch.length > 0 && bytes + operation.bytes > batchBytesMax) break;
    bytes += operation.bytes;
    batch.push(attempt);
  }
  return { batch, rest: queue.slice(next) };
}
