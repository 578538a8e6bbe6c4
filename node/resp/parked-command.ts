/** The next command of a connection while it waits for its shard. */
import { ParkReason } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { type Parked, patiencePromises } from './parking.ts';
import type { ConnectionContext } from './resp-context.ts';
import { rowOfCommand } from './row-of-command.ts';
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
  readonly client: { readonly hasLeft: boolean };
  /** Bytes of the parked command, and of the input behind it. */
  readonly heldBytes: number;
  /** The view is valid until the next input. */
  readonly parkedCommand: Uint8Array;
  /** The shard may be available: execute the command again. */
  retryParked(): void;
  /** Another command takes the place of the parked one. Returns false if there is no room for it. */
  replaceParked(command: Uint8Array): boolean;
  /** The command waited too long, or too many commands wait: reply with this error, or with a null. */
  refuseParked(error: string | undefined): void;
  /** Sends an error and closes the connection. No further command runs. */
  fail(error: string): void;
}

export class ParkedCommand implements Parked {
  parkedUntilMs = 0;
  readonly #context: ConnectionContext;
  readonly #owner: ParkedOwner;
  #reason: ShardReason = ParkReason.Busy;
  #shard = 0;
  /** Since when the command waits, monotonic milliseconds; 0: no command waits. */
  #sinceMs = 0;
  /** Its patience counts from this time. It advances if the shard or this thread is only slow. */
  #countedFromMs = 0;
  #wokenMs = 0;

  constructor(context: ConnectionContext, owner: ParkedOwner) {
    this.#context = context;
    this.#owner = owner;
  }

  park(shard: number, reason: ShardReason): void {
    const { batches, clock, engine, parking, settings, statistics } = this.#context;
    const nowMs = clock.monotonicMs();
    if (this.#sinceMs === 0) {
      this.#sinceMs = nowMs;
      this.#countedFromMs = nowMs;
    } else if (!this.#hasWaitedLongest(nowMs)) {
      // Since it was woken, the command has waited for other clients, and not for its shard.
      this.#countedFromMs =
        reason === this.#reason ? this.#countedFromMs + nowMs - this.#wokenMs : nowMs;
    }
    const isOvertaken = nowMs - this.#sinceMs >= serverLimits.overtakenMs;
    if (reason === ParkReason.Frozen && isOvertaken) batches.requestTurn(shard);
    this.#shard = shard;
    this.#reason = reason;
    const patienceMs = settings().promiseMilliseconds * patiencePromises(engine.serving(shard));
    this.parkedUntilMs =
      reason === ParkReason.Memory
        ? this.#sinceMs + serverLimits.roomPatienceMs
        : this.#countedFromMs + patienceMs;
    const isNotified = reason === ParkReason.Frozen && this.#context.endsBatches;
    if (!parking.park(this, shard, isNotified)) {
      statistics.add('overloads', 1);
      // Not in this call: the connection has not stored the command yet.
      setImmediate(() => this.#owner.refuseParked('BUSY too many commands wait for their shard'));
    } else if (reason === ParkReason.Memory) {
      parking.awaitRoom(this, shard);
    }
  }

  /** The command was executed or refused. The next command starts its own waiting time. */
  reset(): void {
    this.#sinceMs = 0;
  }

  /** Whether the batches of other writers have kept the command from its shard for too long. */
  get isOverdueForBatch(): boolean {
    if (this.#sinceMs === 0 || this.#reason !== ParkReason.Frozen) return false;
    return this.#context.clock.monotonicMs() - this.#sinceMs >= serverLimits.overdueMs;
  }

  wake(): void {
    this.#wokenMs = this.#context.clock.monotonicMs();
    if (this.#isOutdated) this.giveUp();
    else this.#context.time.runWoken(this.#sinceMs, () => this.#owner.retryParked());
  }

  /** The client has given up while the shard did not serve, and may have sent a newer write. */
  get #isOutdated(): boolean {
    if (this.#reason !== ParkReason.NotServing || !this.#owner.client.hasLeft) return false;
    const waitedMs = this.#context.clock.monotonicMs() - this.#sinceMs;
    if (waitedMs <= serverLimits.abandonedWriteMs) return false;
    const { parkedCommand, heldBytes } = this.#owner;
    // Writes can follow a read.
    if (heldBytes > parkedCommand.length) return true;
    return rowOfCommand(parkedCommand)?.flags.includes('readonly') !== true;
  }

  /** An error only helps the client if another node can do better. Slow disks and busy hosts are no such case. */
  hasMoreTime(): boolean {
    const nowMs = this.#context.clock.monotonicMs();
    if (this.#hasWaitedLongest(nowMs)) return false;
    const isStalled = nowMs - this.parkedUntilMs >= serverLimits.parkedStallMs;
    // After a stall, the answers of the replicas can still be in the sockets.
    if (!isStalled && !this.#isLeaderWorking(nowMs)) return false;
    this.#countedFromMs = nowMs;
    return true;
  }

  #hasWaitedLongest(nowMs: number): boolean {
    return nowMs - this.#sinceMs >= serverLimits.slowShardPatienceMs;
  }

  /** Whether the replicas still answer. On a busy host, their promises can have run out for a moment. */
  #isLeaderWorking(nowMs: number): boolean {
    const { engine, settings, totals } = this.#context;
    const serving = engine.serving(this.#shard);
    if (serving.role !== 'leader' || storageError(totals, serving) !== undefined) return false;
    // A leader that hands over is not writable, but still commits its last batch.
    if (!serving.writable && this.#reason === ParkReason.NotServing) return false;
    return serving.readUntilMs + settings().promiseMilliseconds > nowMs;
  }

  giveUp(): void {
    const { engine, totals } = this.#context;
    const error = storageError(totals, engine.serving(this.#shard)) ?? parkErrors[this.#reason];
    if (this.#isOutdated) this.#owner.fail(error);
    else this.#owner.refuseParked(error);
  }
}
