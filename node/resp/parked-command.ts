/** The next command of a connection while it waits for its shard. */
import { ParkReason } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { type Parked, patiencePromises } from './parking.ts';
import type { ConnectionContext } from './resp-context.ts';
import { storageError } from './storage-state.ts';

const busy = 'TRYAGAIN The shard of this key is busy, try again later';
/** Commands that wait for elements are in waiting-clients.ts. */
type ShardReason = Exclude<ParkReason, typeof ParkReason.Empty>;
/** Errors for commands that waited too long. */
const parkErrors: Readonly<Record<ShardReason, string>> = {
  [ParkReason.Busy]: busy,
  [ParkReason.NotServing]: 'CLUSTERDOWN Hash slot not served',
  [ParkReason.Frozen]: busy,
  [ParkReason.Memory]: "OOM command not allowed when used memory > 'maxmemory'.",
};

export interface ParkedOwner {
  /** The shard may be available: execute the command again. */
  retryParked(): void;
  /** Another command takes the place of the parked one. Returns false if there is no room for it. */
  replaceParked(command: Uint8Array): boolean;
  /** The command waited too long, or too many commands wait: reply with this error, or with a null. */
  refuseParked(error: string | undefined): void;
}

export class ParkedCommand implements Parked {
  parkedUntilMs = 0;
  readonly #context: ConnectionContext;
  readonly #owner: ParkedOwner;
  #reason: ShardReason = ParkReason.Busy;
  #shard = 0;
  /** Since when the command waits, monotonic milliseconds; 0: no command waits. */
  #sinceMs = 0;
  /** When a command last got more time, because its shard was only slow. */
  #renewedMs = 0;

  constructor(context: ConnectionContext, owner: ParkedOwner) {
    this.#context = context;
    this.#owner = owner;
  }

  park(shard: number, reason: ShardReason): void {
    const { clock, engine, parking, settings, statistics } = this.#context;
    if (this.#sinceMs === 0) {
      this.#sinceMs = clock.monotonicMs();
    }
    this.#shard = shard;
    this.#reason = reason;
    const patienceMs =
      reason === ParkReason.Memory
        ? serverLimits.roomPatienceMs
        : settings().promiseMilliseconds * patiencePromises(engine.serving(shard));
    this.parkedUntilMs = Math.max(this.#sinceMs, this.#renewedMs) + patienceMs;
    const isNotified = reason === ParkReason.Frozen && this.#context.endsBatches;
    if (!parking.park(this, shard, isNotified)) {
      statistics.add('overloads', 1);
      // Not in this call: the connection has not stored the command yet.
      setImmediate(() => this.#owner.refuseParked('BUSY too many commands wait for their shard'));
    }
  }

  /** The command was executed or refused. The next command starts its own waiting time. */
  reset(): void {
    this.#sinceMs = 0;
  }

  wake(): void {
    this.#owner.retryParked();
  }

  /** Replicas with slow disks still answer. The writes of the batch wait for them, and so do the next ones. */
  hasMoreTime(): boolean {
    const { clock, engine } = this.#context;
    const serving = engine.serving(this.#shard);
    const nowMs = clock.monotonicMs();
    const isWorking = serving.role === 'leader' && serving.writable && serving.readUntilMs > nowMs;
    const isLate = nowMs - this.#sinceMs >= serverLimits.slowBatchPatienceMs;
    if (this.#reason !== ParkReason.Frozen || !isWorking || isLate) return false;
    this.#renewedMs = nowMs;
    return true;
  }

  giveUp(): void {
    const { engine, totals } = this.#context;
    const error = storageError(totals, engine.serving(this.#shard));
    this.#owner.refuseParked(error ?? parkErrors[this.#reason]);
  }
}
