/**
 * Runs a batch of operations on the engine, and returns one result for each. An operation that must
 * wait for its shard is parked: it isn't executed yet, and is tried again when the shard changes.
 * The batch is answered when every operation has a result or has waited too long.
 */
import type { OperationError } from '@r-db/proto/generated/rdb/v1/errors.ts';
import type {
  BatchRequest,
  OperationResult as WireResult,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { keyToSlot } from '@r-db/proto/slots.ts';
import type { User } from '../access/user.ts';
import type { OperationResult } from '../engine/typed-operations.ts';
import { ParkReason } from '../engine/types.ts';
import type { RequestId } from '../replication/core/session-table.ts';
import { serverLimits } from '../runtime/limits.ts';
import { type Accepted, acceptOperation, isWrite, operationBytes } from './accept-operation.ts';
import {
  answerFull,
  checkBatch,
  generationChanged,
  memoryFull,
  outcomeStillOpen,
} from './batch-errors.ts';
import type { GrpcContext } from './grpc-context.ts';
import {
  answerBytesMax,
  batchReadsMax,
  batchSliceAppends,
  batchSliceOperations,
  commitMsMax,
  firstReadsMax,
  parkMsMax,
  parkStepMsMax,
} from './limits.ts';
import { PendingCommits } from './pending-commits.ts';
import { Retries, requestIdOf } from './retries.ts';
import { errorResult, toWireResult } from './wire-results.ts';

export interface WaitLimit {
  /** When the client stops waiting, in monotonic milliseconds. */
  readonly deadlineMs: number;
  /** True if the client has cancelled the call. */
  cancelled(): boolean;
}

type Ready = Extract<Accepted, { operation: unknown }>;

interface Pending {
  readonly index: number;
  readonly ready: Ready;
  /** Set for writes that are executed only once, however often the client sends them. */
  readonly id: RequestId | undefined;
  /** The result of the last attempt; undefined if there was none. */
  parked?: OperationResult;
}

/** The operation that parked, and its result. The engine executes nothing after it. */
interface Executed {
  readonly parked: Pending | undefined;
  readonly why: OperationResult | undefined;
}

/** The operations at the start of a batch that the engine has executed without `runBatch`. */
export interface EarlierPart {
  /** Length of the values in their results. */
  readonly valueBytes: number;
  readonly isUncommitted: boolean;
}

const noEarlierPart: EarlierPart = { valueBytes: 0, isUncommitted: false };

/** Returns one result for each operation, or an error if the batch as a whole is refused. */
export async function runBatch(
  context: GrpcContext,
  batch: BatchRequest,
  patience: WaitLimit & { readonly user: User },
  earlier = noEarlierPart,
): Promise<WireResult[] | OperationError> {
  const refused = checkBatch(batch);
  if (refused !== undefined) return refused;
  const { time } = context;
  // Many calls of some megabytes each can arrive in one turn of the event loop.
  if (time.isOver) await time.nextTurn();
  const run = new BatchRun(context, batch, patience.user, earlier);
  try {
    await completeBatch(run, batch, { context, patience });
  } finally {
    context.memory.releaseRead(run.readBytes);
  }
  return run.results;
}

/** Runs the batch until every operation has its result. */
async function completeBatch(
  run: BatchRun,
  batch: BatchRequest,
  { context, patience }: { readonly context: GrpcContext; readonly patience: WaitLimit },
): Promise<void> {
  const { time } = context;
  let waiting = await run.runOnce(run.accepted);
  if (waiting.length > 0) {
    const bytes = waiting.reduce(
      (sum, { index }) => sum + operationBytes(batch.operations[index]?.request),
      0,
    );
    const operations = waiting.length;
    if (context.parking.enter(operations, bytes)) {
      try {
        waiting = await run.waitFor(waiting, patience);
      } finally {
        context.parking.leave(operations, bytes);
      }
    }
    run.failWaiting(waiting);
  }
  await run.awaitCommits(patience);
  // Encoding the answer takes about as long as running the batch.
  if (time.isOver) await time.nextTurn();
}

/** Returns the end of the operations that run from `from` on, before the next look at the clock. */
function endOfSlice(accepted: readonly Pending[], from: number): number {
  const end = Math.min(accepted.length, from + batchSliceOperations);
  let appends = 0;
  let to = from;
  while (to < end && appends < batchSliceAppends) {
    if (accepted[to++]?.ready.operation.kind === 'append') appends++;
  }
  return to;
}

class BatchRun {
  readonly results: WireResult[];
  readonly accepted: Pending[] = [];
  readonly #context: GrpcContext;
  readonly #commits = new PendingCommits();
  readonly #retries: Retries;
  readonly #generations = new Map<number, number>();
  /** Indexes of writes that wait for the outcome of an earlier attempt. */
  readonly #awaitingOutcome = new Set<number>();
  readonly #followsUncommitted: boolean;
  #answerBytes: number;
  /** Bytes of the values that were copied into the results. */
  readBytes = 0;

  constructor(context: GrpcContext, batch: BatchRequest, user: User, earlier: EarlierPart) {
    const { keyBytesMax, valueBytesMax } = context.engine.arena.options;
    const options = { nowMs: context.clock.nowMs(), keyBytesMax, valueBytesMax, user };
    this.#context = context;
    this.#answerBytes = earlier.valueBytes;
    this.#followsUncommitted = earlier.isUncommitted;
    this.#retries = new Retries(context);
    this.results = new Array<WireResult>(batch.operations.length);
    batch.operations.forEach(({ request }, index) => {
      const accepted = acceptOperation(request, batch, options);
      if ('error' in accepted) this.results[index] = errorResult(accepted.error);
      else {
        const own = request?.$case === 'get' ? undefined : request?.value.requestId;
        const id = isWrite(accepted.operation)
          ? requestIdOf(own, batch.requestId, index)
          : undefined;
        this.accepted.push({ index, ready: accepted, id });
      }
    });
  }

  /** Runs the operations once, in their order. Returns those that must wait. */
  async runOnce(pending: readonly Pending[]): Promise<Pending[]> {
    const { time } = this.#context;
    const waiting: Pending[] = [];
    const parkedShards = new Set<number>();
    for (let from = 0; from < pending.length;) {
      if (from > 0 && time.isOver) {
        // In a later turn, a split could let the rest overtake the operations that wait.
        if (waiting.length > 0) return [...waiting, ...pending.slice(from)];
        await time.nextTurn();
      }
      const end = endOfSlice(pending, from);
      this.#runSlice(pending.slice(from, end), parkedShards, waiting);
      from = end;
    }
    return waiting;
  }

  #runSlice(pending: readonly Pending[], parkedShards: Set<number>, waiting: Pending[]): void {
    this.#generations.clear();
    let readsMax = firstReadsMax;
    for (let from = 0; from < pending.length;) {
      const group = this.#takeGroup(pending, from, readsMax);
      const parked = this.#runGroup(group, parkedShards, waiting);
      // The engine executes nothing after an operation that parks. Later operations on other shards
      // still run, in the next group.
      from = parked === undefined ? from + group.length : pending.indexOf(parked, from) + 1;
      readsMax = this.#readsThatFit(group, readsMax);
    }
  }

  /**
   * Runs one engine call. Returns the operation that parked, if there is one. The operations after
   * it weren't executed.
   */
  #runGroup(
    group: readonly Pending[],
    parkedShards: Set<number>,
    waiting: Pending[],
  ): Pending | undefined {
    const held = new Map<Pending, OperationResult>();
    const runnable = group.filter((one) => this.#mayRun(one, parkedShards, held));
    // Determined before the read, because the replication home can make a copy fresher at any
    // moment.
    const staleness = runnable.map(({ ready }) =>
      ready.anyReplica ? this.#stalenessMs(ready) : undefined,
    );
    let executed: Executed;
    try {
      executed = this.#execute(runnable, staleness);
    } catch (fault) {
      this.#context.onUnrecorded(fault);
      throw fault;
    }
    const { parked, why: result } = executed;
    if (parked !== undefined && result !== undefined) {
      held.set(parked, result);
      parkedShards.add(result.shard);
    }
    const last = parked === undefined ? group.length : group.indexOf(parked) + 1;
    for (const one of group.slice(0, last)) {
      const why = held.get(one);
      if (why !== undefined) waiting.push({ ...one, parked: why });
    }
    return parked;
  }

  /**
   * Runs one engine call and records its writes. An executed write without a record could be
   * executed again.
   */
  #execute(runnable: readonly Pending[], staleness: readonly (number | undefined)[]): Executed {
    const { clock, engine, batches } = this.#context;
    const results = engine.batch(
      runnable.map(({ ready }) => ready.operation),
      clock.nowMs(),
      clock.monotonicMs(),
      {
        valueBytesMax: answerBytesMax - this.#answerBytes,
        readsOwnWrites: this.#followsUncommitted || this.#commits.pending,
      },
    );
    const uncommitted = batches.promises();
    const parkedAt = results.findIndex(({ status }) => status === 'park');
    const executed = parkedAt < 0 ? runnable.length : parkedAt;
    for (let i = 0; i < executed; i++) {
      const [one, result] = [runnable[i], results[i]];
      if (one === undefined || result === undefined) {
        throw new Error('the engine left out a result');
      }
      this.#setResult(one, result, staleness[i]);
      const outcome = uncommitted?.get(result.shard);
      if (outcome !== undefined) this.#commits.add(one.index, result.shard, outcome);
      this.#record(one, result, outcome !== undefined);
    }
    for (const one of runnable.slice(executed)) this.#abandon(one);
    this.#retries.commitRecorded((shard) => uncommitted?.has(shard) === true);
    return { parked: runnable[executed], why: results[executed] };
  }

  /** Stores the answer of a write, for a client that sends it again. */
  #record({ index, id }: Pending, result: OperationResult, isUncommitted: boolean): void {
    const answer = this.results[index];
    if (id === undefined || answer === undefined) return;
    this.#retries.recordAnswer(id, result, { answer, isUncommitted });
  }

  #abandon({ ready, id }: Pending): void {
    if (id !== undefined) this.#retries.abandonWrite(this.#shardOf(ready), id);
  }

  #shardOf({ operation }: Ready): number {
    return this.#context.engine.shardOfSlot(keyToSlot(operation.key));
  }

  /** Tries the operations again until the deadline. Returns those that still wait. */
  async waitFor(pending: Pending[], patience: WaitLimit): Promise<Pending[]> {
    const { batches, clock, engine } = this.#context;
    const sinceMs = clock.monotonicMs();
    const untilMs = Math.min(patience.deadlineMs, sinceMs + parkMsMax);
    let waiting = pending;
    while (waiting.length > 0 && !patience.cancelled()) {
      const leftMs = untilMs - clock.monotonicMs();
      if (leftMs <= 0) break;
      // The answer needs all operations, so it is enough to wait for one of the shards.
      const parked = waiting[0]?.parked;
      const shard = parked?.shard ?? 0;
      // Other sockets need their turn, even if the shard changes all the time.
      const changed = engine
        .waitForShard(shard, Math.min(leftMs, parkStepMsMax))
        .then(() => new Promise(setImmediate));
      // By then, Redis commands can have sealed the next batch. So overdue operations don't wait that long.
      const isOverdue = clock.monotonicMs() - sinceMs >= serverLimits.overdueMs;
      const isFrozen = parked?.status === 'park' && parked.reason === ParkReason.Frozen;
      await (isOverdue && isFrozen ? batches.nextEnd(shard, changed) : changed);
      waiting = await this.#retryInTime(waiting, sinceMs);
    }
    return waiting;
  }

  /** A shard wakes all its calls at once. They share the time for clients, and overdue ones also the overtime. */
  #retryInTime(pending: readonly Pending[], sinceMs: number): Promise<Pending[]> {
    const { time } = this.#context;
    return new Promise((resolve) => {
      const retry = (): void => resolve(this.runOnce(pending));
      time.runWoken(sinceMs, () => (time.isOver ? time.runLater(retry) : retry()), 'grpc');
    });
  }

  /** Waits until the writes are committed. Replaces the results of those that aren't. */
  async awaitCommits({ deadlineMs }: WaitLimit): Promise<void> {
    if (!this.#commits.pending) return;
    const leftMs = Math.min(deadlineMs - this.#context.clock.monotonicMs(), commitMsMax);
    await this.#commits.awaitOutcomes(leftMs, (index, error) => {
      this.results[index] = errorResult(error);
    });
  }

  /** Sets the error of operations that waited too long, or that found no room to wait. */
  failWaiting(waiting: readonly Pending[]): void {
    for (const one of waiting) {
      const parked = one.parked ?? {
        status: 'park',
        shard: this.#shardOf(one.ready),
        reason: ParkReason.Busy,
      };
      if (this.#awaitingOutcome.has(one.index)) {
        this.results[one.index] = outcomeStillOpen(parked.shard);
      } else this.#setResult(one, parked);
    }
  }

  /** Returns the next operations for one engine call, with at most `readsMax` reads. */
  #takeGroup(pending: readonly Pending[], from: number, readsMax: number): readonly Pending[] {
    let reads = 0;
    let to = from;
    for (; to < pending.length; to++) {
      if (pending[to]?.ready.operation.kind === 'get' && ++reads > readsMax) break;
    }
    return pending.slice(from, to);
  }

  /**
   * Returns false if the operation already has a result, or if it must wait for a parked one of its
   * shard.
   */
  #mayRun(one: Pending, parkedShards: Set<number>, held: Map<Pending, OperationResult>): boolean {
    const { operation, ifVersion } = one.ready;
    if (operation.kind === 'get' && this.#answerBytes > answerBytesMax) {
      this.results[one.index] = answerFull();
      return false;
    }
    if (operation.kind === 'get' && !this.#context.memory.hasRoom) {
      this.results[one.index] = memoryFull();
      return false;
    }
    if (ifVersion === undefined && parkedShards.size === 0 && one.id === undefined) return true;
    const shard = this.#shardOf(one.ready);
    if (parkedShards.has(shard)) {
      held.set(one, { status: 'park', shard, reason: ParkReason.Busy });
      return false;
    }
    if (!this.#leads(shard)) return true;
    if (one.id !== undefined) {
      const begun = this.#retries.beginWrite(shard, one.id, operation.kind);
      this.#awaitingOutcome.delete(one.index);
      if (begun.kind === 'result') this.results[one.index] = begun.result;
      if (begun.kind === 'wait') {
        this.#awaitingOutcome.add(one.index);
        held.set(one, { status: 'park', shard, reason: ParkReason.Frozen });
        parkedShards.add(shard);
      }
      if (begun.kind !== 'run') return false;
    }
    if (ifVersion === undefined || ifVersion.generation === this.#generation(shard)) return true;
    this.#abandon(one);
    if (this.#hasPromises(shard)) this.results[one.index] = generationChanged(shard);
    else {
      // The version can be from a later leader (rule: write-unchecked).
      held.set(one, { status: 'park', shard, reason: ParkReason.NotServing });
      parkedShards.add(shard);
    }
    return false;
  }

  /**
   * Sets the result of an executed operation. `stalenessMs`: how old the value can be; undefined
   * unless any replica may answer.
   */
  #setResult({ index, ready }: Pending, result: OperationResult, stalenessMs?: number): void {
    const bytes = result.value?.length ?? 0;
    const isFull = this.#answerBytes > 0 && this.#answerBytes + bytes > answerBytesMax;
    if (result.leftOutBytes !== undefined || (isFull && bytes > 0)) {
      this.#answerBytes += bytes + (result.leftOutBytes ?? 0);
      this.results[index] = answerFull();
      return;
    }
    this.#answerBytes += bytes;
    this.readBytes += bytes;
    this.#context.memory.countRead(bytes);
    if (ready.operation.kind === 'get' && !this.#context.memory.canEncode(bytes)) {
      this.results[index] = memoryFull();
      return;
    }
    const details = { generation: this.#generation(result.shard), stalenessMs };
    this.results[index] = toWireResult(this.#context, ready.operation, result, details);
  }

  /** Estimates how many more reads fit into the answer, from the size of the values so far. */
  #readsThatFit(group: readonly Pending[], before: number): number {
    const each = Math.max(1, this.#answerBytes / Math.max(1, group.length));
    const left = Math.max(0, answerBytesMax - this.#answerBytes);
    return Math.max(1, Math.min(batchReadsMax, before * 16, Math.floor(left / each)));
  }

  #leads(shard: number): boolean {
    return this.#context.engine.serving(shard).role === 'leader';
  }

  #hasPromises(shard: number): boolean {
    const serving = this.#context.engine.serving(shard);
    return serving.role === 'leader' && this.#context.clock.monotonicMs() < serving.readUntilMs;
  }

  /** How old the copy of this node can be. A leader's copy is current while its promises last. */
  #stalenessMs(ready: Ready): number {
    const nowMs = this.#context.clock.monotonicMs();
    const serving = this.#context.engine.serving(this.#shardOf(ready));
    if (serving.role === 'starting') return 0; // The operation will park.
    const asOfMs = serving.role === 'leader' ? serving.readUntilMs : (serving.freshAsOfMs ?? 0);
    return Math.max(0, Math.ceil(nowMs - asOfMs));
  }

  #generation(shard: number): number {
    const known = this.#generations.get(shard);
    if (known !== undefined) return known;
    const serving = this.#context.engine.serving(shard);
    const generation = serving.role === 'starting' ? 0 : (serving.generation ?? 0);
    this.#generations.set(shard, generation);
    return generation;
  }
}
