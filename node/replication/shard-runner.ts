/**
 * Runs the core of one shard: passes inputs to it in order, and executes its effects.
 *
 * Each effect is complete before the next one begins. Some take several event-loop turns: a large
 * copy is dropped in slices, and another thread can hold the lock of the shard. Until then, new
 * inputs wait.
 */

import type { LeaseEvent } from '@r-db/leases/lease-store.ts';
import { messageOf } from '@r-db/leases/lease-store-error.ts';
import { slotCount, slotsPerCell } from '@r-db/proto/limits.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import { ControlBlockPublisher } from './control-block-publisher.ts';
import type { CopyCut } from './copy-reader.ts';
import type { Freshness } from './core/heartbeats.ts';
import type { Incarnation } from './core/identity.ts';
import type {
  CoreEvent,
  CoreServing,
  CutOrder,
  Effect,
  Input,
  TotalLoss,
} from './core/inputs-and-effects.ts';
import type { Sessions } from './core/session-table.ts';
import { ShardCore } from './core/shard-core.ts';
import type { NodeMemory } from './follower-memory.ts';
import { limits } from './limits.ts';
import { ReplicaData } from './replica-data.ts';
import type { LoadedLog, RewriteStep } from './replica-volume.ts';
import { mustLoadWait } from './replication-memory.ts';
import { ShardBatches } from './shard-batches.ts';
import type { ShardRunnerOptions } from './shard-runner-options.ts';
import { SnapshotRoom } from './snapshot-room.ts';
import { StoredReplica } from './stored-replica.ts';

type SlotsReceived = Extract<Input, { kind: 'slots-received' }>;
type CreateEffect = Extract<Effect, { kind: 'create-data' }>;

/**
 * These effects run in slices, one per event-loop turn. Other effects wait only for another thread.
 */
const isSliced = ({ kind }: Effect): boolean => kind === 'drop-data' || kind === 'begin-snapshot';

const splitUnstored = 'a node with a data directory can not split shards yet: remove the plan';
const noEvents: readonly CoreEvent[] = [];
const noEffects: readonly Effect[] = [];

export class ShardRunner {
  readonly shard: number;
  readonly core: ShardCore;
  readonly #options: ShardRunnerOptions;
  readonly #data: ReplicaData;
  readonly #stored: StoredReplica | undefined;
  readonly #batches: ShardBatches;
  readonly #controlBlock: ControlBlockPublisher;
  readonly #snapshotRoom: SnapshotRoom;
  readonly #inputs: Input[] = [];
  /** Effects of the last step. `#next` is the index of the first one that is not finished. */
  #effects: readonly Effect[] = [];
  #next = 0;
  #events: CoreEvent[] = [];
  #running = false;
  /** Bytes of the parts of snapshots that are not released yet. */
  readonly #cutsUnderWay = new Map<Incarnation, number>();
  #cancelRetry = (): void => {};
  /** The last seen `core.ruleEvaluations`, and whether this node led at that time. */
  #ruleEvaluations = -1;
  #leads = false;
  #closed = false;

  constructor(options: ShardRunnerOptions) {
    const { shard, engine, reserve, sessionMemory } = options;
    this.#options = options;
    this.shard = shard;
    this.core = new ShardCore(options.core);
    this.#snapshotRoom = new SnapshotRoom(options.followerMemory);
    this.#data = new ReplicaData({ shard, engine, reserve, sessionMemory });
    const { volume, scheduler } = options;
    this.#stored =
      volume &&
      new StoredReplica({
        ...{ shard, volume, scheduler, data: this.#data, self: options.core.self },
        core: this.core,
      });
    this.#batches = new ShardBatches(this.core, this.#data.sessions, options);
    this.#controlBlock = new ControlBlockPublisher(this.core, options);
  }

  /** False: the engine commits the writes of this shard at once, without other replicas. */
  get isReplicated(): boolean {
    return this.#batches.isReplicated;
  }

  /** The engine has moved slots from the parent to this shard, with its copy of their data. */
  receiveSlots(parent: ShardRunner, received: Omit<SlotsReceived, 'kind'>): void {
    this.#batches.inheritMode(parent.#batches);
    if (received.copy !== 'none') this.#data.inherit(parent.#data);
    this.input({ kind: 'slots-received', ...received });
  }

  /** The client sessions of this copy. */
  get sessions(): Sessions {
    return this.#data.sessions;
  }

  /** Handles an event of the watch on the shard Leases. */
  observed(event: LeaseEvent): void {
    this.input(this.#options.leases.observed(event));
  }

  setTotalLoss(totalLoss: TotalLoss): void {
    this.input({ kind: 'policy', totalLoss });
  }

  shutdown(): void {
    this.input({ kind: 'shutdown' });
  }

  /** A call of the engine has left writes in the open batch. */
  markGathered(): void {
    this.#batches.markGathered();
  }

  /** Seals the open batch, unless another one is in flight. */
  seal(): void {
    if (this.#running || this.#isExecuting) return;
    const write = this.#sealBatch();
    if (write !== undefined) this.input(write);
  }

  /** Gathered writes wait to be sealed. */
  get unsealed(): boolean {
    return this.#batches.unsealed && !this.#closed;
  }

  /** Called when the time has come that the core has requested. */
  wake(): void {
    const { wakeAtMs } = this.core;
    const { scheduler, wakes } = this.#options;
    if (wakeAtMs !== undefined && wakeAtMs <= scheduler.nowMs()) this.input({ kind: 'tick' });
    else wakes.setWake(this.shard, wakeAtMs);
  }

  /** Stops the runner. Late answers are ignored. */
  close(): void {
    this.#closed = true;
    this.#cancelRetry();
  }

  /** Passes an input to the core. It waits while effects are being executed. */
  input(input: Input): void {
    try {
      this.#input(input);
    } catch (fault) {
      this.#options.onFault(fault);
    }
  }

  #input(input: Input): void {
    if (this.#running || this.#isExecuting || this.#inputs.length > 0) {
      // An effect can wait for the disk for hours. Peers send their messages again.
      if (input.kind === 'message' && this.#inputs.length >= limits.waitingInputsMax) return;
      this.#inputs.push(input);
      if (!this.#running) this.#processInputs();
      return;
    }
    // The usual case: no other input waits.
    this.#processInputs(this.#sealBatch() ?? input, input);
  }

  /** Processes `first`, then `given` if it differs, then all waiting inputs. */
  #processInputs(first?: Input, given?: Input): void {
    if (this.#closed) return;
    this.#running = true;
    let quiet = first?.kind === 'message';
    try {
      if (first !== undefined) {
        if (given !== undefined && given !== first) this.#inputs.push(given);
        quiet = this.#step(first) && quiet;
      }
      while (this.#executeEffects()) {
        const next = this.#nextInput();
        if (next === undefined) break;
        quiet = this.#step(next) && quiet;
      }
    } finally {
      this.#running = false;
    }
    if (this.#closed) return;
    if (!this.#leads) this.#publishFreshness();
    const { ruleEvaluations } = this.core;
    // An acknowledgement that changes nothing else can only delay the next wake-up.
    if (!quiet || ruleEvaluations !== this.#ruleEvaluations) {
      // A tick can't help while an effect waits, for example for the disk. The next call follows the effect.
      this.#options.wakes.setWake(this.shard, this.#isExecuting ? undefined : this.core.wakeAtMs);
    }
    if (ruleEvaluations === this.#ruleEvaluations && this.#events.length === 0) {
      if (this.unsealed) this.#options.onUnsealed(this);
      return;
    }
    this.#ruleEvaluations = ruleEvaluations;
    for (const to of this.#cutsUnderWay.keys()) {
      if (!this.core.isCutUnderWay(to)) this.#releaseCut(to);
    }
    const { role } = this.core.serving;
    if (role === 'elsewhere') this.#controlBlock.reportOtherLeader();
    this.#leads = role === 'leader';
    const events = this.#events;
    if (events.length > 0) this.#events = [];
    this.#options.onChange(this, events.length > 0 ? events : noEvents);
  }

  /** Returns whether the step had no effects. */
  #step(input: Input): boolean {
    this.#effects = this.core.step(input, this.#options.stepClock.nowMs());
    this.#next = 0;
    return this.#effects.length === 0;
  }

  /**
   * Writes that were gathered before an input belong to the current leadership. They must be in the
   * log before an input can end it.
   */
  #nextInput(): Input | undefined {
    if (this.#inputs.length === 0) return undefined;
    return this.#sealBatch() ?? this.#inputs.shift();
  }

  #sealBatch(): Input | undefined {
    return this.#closed ? undefined : this.#batches.seal();
  }

  /** An effect has not finished. */
  get #isExecuting(): boolean {
    return this.#next < this.#effects.length;
  }

  /** Returns false if an effect has not finished. The runner then continues by itself. */
  #executeEffects(): boolean {
    while (this.#next < this.#effects.length) {
      const effect = this.#effects[this.#next] as Effect;
      if (this.#closed || !this.#executeEffect(effect)) {
        const waitMs = isSliced(effect) ? 0 : limits.retryMs;
        this.#cancelRetry();
        this.#cancelRetry = this.#options.scheduler.after(waitMs, () => this.#processInputs());
        return false;
      }
      this.#next++;
    }
    this.#effects = noEffects;
    this.#next = 0;
    return true;
  }

  #executeEffect(effect: Effect): boolean {
    switch (effect.kind) {
      case 'send':
        this.#options.send(effect.to, this.shard, effect.message);
        return true;
      case 'commit':
        return this.#batches.commit();
      case 'roll-back':
        return this.#batches.rollBack(effect);
      case 'publish':
        return this.#publish(effect.serving);
      case 'stop-writes':
        return this.#stopWrites();
      case 'apply':
        return this.#data.apply(effect.entries);
      case 'begin-snapshot':
        // Clients can read from this copy until the control block forbids it.
        this.#controlBlock.updateFreshness();
        if (!this.#data.beginSnapshot()) return false;
        this.#stored?.begin(effect.from, this.core.holding.generation !== undefined);
        return true;
      case 'store':
        return this.#storeEntries(effect);
      case 'split':
        if (this.#stored !== undefined) throw new Error(splitUnstored);
        return this.#options.onSplit(this, effect);
      case 'install-cut': {
        // A snapshot can arrive faster than the disk writes.
        if (this.#options.volume?.isFullFor('follower')) return false;
        // A walk can take long, so the leader sends the part again later.
        const outcome = mustLoadWait(this.#data.options.engine)
          ? 'out-of-memory'
          : this.#data.install(effect.cut);
        if (outcome === undefined) return false;
        if (outcome === 'installed') this.#stored?.storeCut(effect.cut);
        this.#inputs.unshift({ kind: 'cut-installed', outcome });
        return true;
      }
      case 'end-snapshot':
        if (this.#stored?.end(effect.sessions) === false) return false;
        this.#data.endSnapshot(effect.sessions);
        return true;
      case 'take-cut':
        this.#options.pace.schedule({ to: effect.to, takePart: () => this.#takeCut(effect) });
        return true;
      case 'create-data':
        if (!this.#options.mayCreateCopy()) return false;
        this.#createData(effect);
        return true;
      case 'forget-copy':
        this.#stored?.drop();
        return true;
      case 'drop-data':
        this.#controlBlock.updateFreshness();
        if (!this.#data.drop()) return false;
        if (!effect.keepsStored) this.#stored?.drop();
        this.#inputs.push({ kind: 'data-dropped' });
        return true;
      case 'read-lease':
        void this.#options.leases.read(effect).then((answer) => this.input(answer));
        return true;
      case 'write-lease':
        void this.#options.leases.write(effect).then((answer) => this.input(answer));
        return true;
      case 'accuse':
        this.#options.onAccused(effect.peer, `shard ${this.shard}: ${effect.message}`);
        return true;
      case 'event':
        this.#events.push(effect.event);
        return true;
      default:
        return unreachable(effect);
    }
  }

  /**
   * The core must know the state at the moment of the cut. So no input or effect can be
   * outstanding.
   */
  #takeCut(order: CutOrder): number | undefined {
    if (this.#closed) return 0;
    if (this.#running || this.#isExecuting || this.#inputs.length > 0) {
      return undefined;
    }
    const input = this.#data.cut(order);
    if (input === undefined) return 0;
    const bytes = input.cut?.length ?? 0;
    this.#releaseCut(order.to);
    if (bytes > 0) {
      this.#options.pace.hold(order.to, bytes);
      this.#cutsUnderWay.set(order.to, bytes);
    }
    this.#processInputs(input);
    return bytes;
  }

  /** See `CopySource`. Like a cut for another replica, a part shows the state between two inputs. */
  rewritePart(): RewriteStep {
    if (this.#closed || this.#stored === undefined) return 'none';
    if (this.#running || this.#isExecuting || this.#inputs.length > 0) return 'busy';
    return this.#stored.rewritePart();
  }

  /** A backup begins or ends to read this copy. */
  setEntriesNeeded(isNeeded: boolean): void {
    this.input({ kind: 'entries-needed', isNeeded });
  }

  /** See `ReadableCopy`. Like a cut for another replica, a part shows the state between two inputs. */
  readCut(cursor: bigint): CopyCut | 'busy' | 'moved' {
    const { core } = this;
    if (this.#closed) return 'moved';
    if (this.#running || this.#isExecuting || this.#inputs.length > 0) return 'busy';
    if (core.serving.role !== 'leader') return 'moved';
    // The engine still commits alone. The core ends this as soon as it can.
    if (core.serving.alone) return 'busy';
    const { engine } = this.#options;
    const { cut, cursor: next } = engine.takeCut(this.shard, cursor, limits.cutBytes);
    return { cut, cursor: next, at: core.positions.applied };
  }

  #releaseCut(to: Incarnation): void {
    const bytes = this.#cutsUnderWay.get(to);
    if (bytes === undefined) return;
    this.#cutsUnderWay.delete(to);
    this.#options.pace.release(to, bytes);
  }

  #publish(serving: CoreServing): boolean {
    if (serving.role === 'leader' && !this.#batches.setReplicated(!serving.alone)) return false;
    this.#controlBlock.publish(serving);
    if (serving.role !== 'leader') return this.#batches.abandonGathered();
    const { generation } = serving;
    this.sessions.beginLeadership({ generation, wallMs: this.#options.wallMs() });
    return true;
  }

  /**
   * Stops writes. Writes that are already gathered enter the log before the core gets the answer.
   */
  #stopWrites(): boolean {
    const write = this.#batches.sealLast();
    if (write === 'busy') return false;
    if (write !== undefined) this.#inputs.unshift(write);
    this.#inputs.push({ kind: 'writes-stopped' });
    return true;
  }

  /** The leader has reported its commit index, for reads from any replica. */
  recordFreshness(freshness: Freshness): void {
    this.core.recordFreshness(freshness);
    if (!this.#running) this.#publishFreshness();
  }

  #publishFreshness(): void {
    if (!this.#isExecuting) this.#controlBlock.updateFreshness();
  }

  /** Call this when the free memory of followers has changed. */
  checkMemory(): void {
    if (!this.#isExecuting) this.#controlBlock.updateMemory();
  }

  /** Returns the memory of the followers that count for eviction now. */
  pollFollowerMemory(): NodeMemory[] {
    const { followerMemory } = this.#options;
    const receivers = [...this.core.snapshotReceivers()];
    const dueBytes = this.#snapshotRoom.takeEvictionStep(receivers);
    const due = followerMemory
      .listMemory(receivers.map(({ to }) => to))
      .filter(({ freeBytes }) => freeBytes === dueBytes);
    return [...followerMemory.listMemory(this.core.otherMembers()), ...due];
  }

  #createData({ generation, loads, follows = false }: CreateEffect): void {
    const refuse = (error: unknown): void =>
      this.input({ kind: 'data-refused', message: messageOf(error) });
    const { lastSlot = slotCount - 1 } = this.core.known.lastKnown ?? {};
    // The copy would serve the slots of another shard (rule: range-from-old-leases).
    if (this.#options.engine.cellsOf(this.shard).end * slotsPerCell > lastSlot + 1) {
      refuse(`the copy waits for the Lease of the shard that begins at slot ${lastSlot + 1}`);
      return;
    }
    if (loads && this.#stored !== undefined) {
      const created = (log?: LoadedLog) =>
        this.input({ kind: 'data-created', ...(log === undefined ? { isLoaded: true } : { log }) });
      const fail = (error: unknown) =>
        this.input({ kind: 'load-failed', message: messageOf(error) });
      void this.#stored.load(generation, follows).then(created, follows ? fail : refuse);
      return;
    }
    try {
      this.#data.create();
    } catch (error) {
      refuse(error);
      return;
    }
    if (this.#stored === undefined) this.#inputs.push({ kind: 'data-created' });
    else this.#stored.create(generation, () => this.input({ kind: 'data-created' }));
  }

  #storeEntries({ entries, applied }: Extract<Effect, { kind: 'store' }>): boolean {
    const stored = (): void => this.input({ kind: 'stored' });
    return this.#stored?.storeEntries(entries, applied, stored) ?? true;
  }
}
