/** One operation until its end: its deadline, its attempts and its promise. */

import type { WriteId } from '@r-db/proto/write-sessions.ts';
import { listenForAbort } from './abort-listeners.ts';
import type { Operation, OutcomeCase } from './client-operations.ts';
import { attemptBytesPerMs, attemptMsMin, attemptSharedBytesMax } from './limits.ts';
import { isOutcomeUnknown, RdbError } from './rdb-error.ts';

export interface JobTime {
  /** Milliseconds for all attempts together. */
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** The node that an attempt is sent to. */
export interface Target {
  /** `host:port`. */
  readonly address: string;
  /**
   * Whether the node was chosen as the leader of the shard. Such an attempt is repeated when the
   * leader changes.
   */
  readonly asLeader: boolean;
}

/**
 * One attempt to execute a job. Any attempt can deliver the result, but only the newest can fail
 * the job.
 */
export interface Attempt {
  readonly job: Job;
  readonly number: number;
}

export class Job {
  readonly operation: Operation;
  readonly slot: number;
  /** The shard of the slot. It changes when a shard splits. */
  shard: number;
  /** Deadline on the clock of performance.now(). */
  readonly deadlineMs: number;
  readonly done: Promise<OutcomeCase>;
  redirects = 0;
  attempts = 0;
  /** Number of attempts without an answer in time. */
  timeouts = 0;
  /** An answer had begun to arrive when the time of its attempt ended. */
  hasSlowAnswer = false;
  sessionsEnded = 0;
  /** The node that the newest attempt is sent to. */
  target: Target | undefined;
  /** Why the last attempt failed. */
  lastError: RdbError | undefined;
  /**
   * The ID of a write, set when it is first sent. Reads have none, nor writes to nodes that don't
   * remember answers.
   */
  id: WriteId | undefined;
  /** Number of attempts that were sent and may have had an effect. */
  uncertainAttempts = 0;
  settled = false;

  readonly #timeoutMs: number;
  readonly #timer: NodeJS.Timeout;
  readonly #stopListening: (() => void) | undefined;
  readonly #onSettled: (job: Job) => void;
  #resolve: (outcome: OutcomeCase) => void = () => undefined;
  #reject: (error: unknown) => void = () => undefined;

  constructor(
    operation: Operation,
    { slot, shard }: { readonly slot: number; readonly shard: number },
    time: JobTime,
    onSettled: (job: Job) => void,
  ) {
    this.operation = operation;
    this.slot = slot;
    this.shard = shard;
    this.deadlineMs = performance.now() + time.timeoutMs;
    this.#timeoutMs = time.timeoutMs;
    this.#onSettled = onSettled;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#timer = setTimeout(() => this.expire(), time.timeoutMs);
    const { signal } = time;
    this.#stopListening = signal && listenForAbort(signal, () => this.fail(signal.reason));
  }

  /**
   * Begins the next attempt. The answer of an earlier attempt still counts, its failure does not.
   */
  beginAttempt(target: Target | undefined): Attempt {
    this.target = target;
    return { job: this, number: ++this.attempts };
  }

  isCurrent({ number }: Attempt): boolean {
    return !this.settled && number === this.attempts;
  }

  /** Whether the job can be sent again without executing a write twice. */
  get canResend(): boolean {
    return this.operation.reads || this.id !== undefined || this.uncertainAttempts === 0;
  }

  /**
   * Releases the ID of a write that certainly did not happen. The write gets a new ID when it is
   * sent again.
   */
  releaseId(): void {
    this.id?.session.releaseNumber(this.id.number);
    this.id = undefined;
  }

  remainingMs(): number {
    return this.deadlineMs - performance.now();
  }

  /**
   * Time for the current attempt, in milliseconds. `pendingBytes`: those of all operations of the
   * client, including this one. They can share one slow link.
   */
  attemptTimeoutMs(pendingBytes: number): number {
    if (!this.operation.reads && this.id === undefined) return this.remainingMs();
    // The node works, and each further attempt would transfer the same bytes again.
    if (this.hasSlowAnswer) return this.remainingMs();
    const doubled = attemptMsMin * 2 ** Math.min(this.timeouts, 20);
    const bytes = Math.max(this.operation.bytes, Math.min(pendingBytes, attemptSharedBytesMax));
    return Math.min(this.remainingMs(), doubled + bytes / attemptBytesPerMs);
  }

  succeed(outcome: OutcomeCase): void {
    if (this.#markSettled()) this.#resolve(outcome);
  }

  fail(error: unknown): void {
    if (this.#markSettled()) this.#reject(error);
  }

  /**
   * Fails the job because of the answer to its last attempt. This answer proves nothing about earlier
   * attempts, which a slow node may still execute.
   */
  failWith(error: RdbError): void {
    const { reason } = error;
    // Versions only rise, so an earlier attempt can't succeed after a mismatch.
    const isFinal = reason === 'SESSION_ENDED' || reason === 'VERSION_MISMATCH';
    const isCertain = this.operation.reads || this.uncertainAttempts === 0 || isFinal;
    if (isCertain || isOutcomeUnknown(error)) {
      this.fail(error);
      return;
    }
    const message = `an earlier attempt had no answer, and may have an effect; the last one failed: ${error.message}`;
    this.fail(new RdbError('OUTCOME_UNKNOWN', message, { cause: error }));
  }

  /**
   * Fails the job because its time is over. If no attempt can have had an effect, the job fails
   * with its last error. Otherwise it fails with DEADLINE_EXCEEDED.
   */
  expire(): void {
    const last = this.lastError;
    if (this.uncertainAttempts === 0 && last !== undefined) {
      this.fail(last);
      return;
    }
    const tries = this.attempts === 1 ? 'one try' : `${this.attempts} tries`;
    const message = `no answer within ${this.#timeoutMs} ms (${tries})${last ? `; before: ${last.message}` : ''}`;
    const { reads } = this.operation;
    this.fail(new RdbError('DEADLINE_EXCEEDED', message, { reads, cause: last }));
  }

  #markSettled(): boolean {
    if (this.settled) return false;
    this.settled = true;
    this.id?.session.releaseNumber(this.id.number);
    clearTimeout(this.#timer);
    this.#stopListening?.();
    this.#onSettled(this);
    return true;
  }
}
