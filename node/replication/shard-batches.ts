/**
 * The batches of one shard at its leader. Threads gather writes in the open batch of the engine.
 * This file seals it for the log, and ends it when the core has decided: commit or roll back.
 *
 * A shard with a single copy has no batches in flight, because the engine commits its writes itself.
 */

import { crc32 } from 'node:zlib';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { keptBytesOf } from '../engine/content.ts';
import type { Engine } from '../engine/types.ts';
import type { Outcome } from './batches.ts';
import type { Input } from './core/inputs-and-effects.ts';
import type { Sessions } from './core/session-table.ts';
import type { ShardCore } from './core/shard-core.ts';
import type { FollowerMemory } from './follower-memory.ts';

export interface BatchInFlight {
  readonly shard: number;
  readonly batch: number;
  /** Bit i is set if data thread i has added writes. */
  readonly writers: bigint;
  /** The memory that a follower needs: the log entry, and the bytes of old values that its patches keep. */
  readonly bytes: number;
  /** When it was sealed, monotonic milliseconds. */
  readonly sealedMs: number;
}

export interface ShardBatchesOptions {
  readonly shard: number;
  readonly engine: Pick<Engine, 'seal' | 'commit' | 'rollback' | 'setReplicated'>;
  readonly scheduler: Pick<Scheduler, 'nowMs'>;
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  readonly followerMemory: Pick<FollowerMemory, 'fits'>;
  /**
   * Returns the bytes of all batches of this node in flight. Undefined: there are too many, and
   * further batches must wait.
   */
  readonly outBytes: () => number | undefined;
  /** A batch was sealed. `onResolved` always follows. */
  readonly onSealed: (batch: BatchInFlight) => void;
  readonly onResolved: (batch: BatchInFlight, outcome: Outcome) => void;
  /** Writes that other threads have gathered are lost, because they were not sealed. */
  readonly onAbandoned: (shard: number) => void;
}

type Write = Extract<Input, { kind: 'write' }>;

/** Methods that return a boolean return false if the engine is busy. Then call them again. */
export class ShardBatches {
  readonly #options: ShardBatchesOptions;
  readonly #core: ShardCore;
  readonly #sessions: Sessions;
  /** The engine's open batch probably contains writes. */
  #gathered = false;
  #inFlight: BatchInFlight | undefined;
  /** The followers have memory for the batch in flight. */
  #fits = true;
  #replicated = false;
  /** A batch from before the shard had only one copy. */
  #alone: BatchInFlight | undefined;

  constructor(core: ShardCore, sessions: Sessions, options: ShardBatchesOptions) {
    this.#core = core;
    this.#sessions = sessions;
    this.#options = options;
  }

  /** False: the engine commits the writes of this shard at once, without other replicas. */
  get isReplicated(): boolean {
    return this.#replicated;
  }

  /** Gathered writes wait to be sealed. */
  get unsealed(): boolean {
    return this.#gathered && this.#inFlight === undefined;
  }

  /** A call of the engine has left writes in the open batch. */
  markGathered(): void {
    this.#gathered = true;
  }

  /** The engine gives a new shard the mode of the shard from which it was split off. */
  inheritMode(parent: ShardBatches): void {
    this.#replicated = parent.#replicated;
  }

  /**
   * Seals the open batch. Returns the input that appends it to the log; undefined if there is
   * nothing to append, or the batch must wait. `mustSeal`: other batches don't delay this one.
   */
  seal(mustSeal = false): Write | undefined {
    if (!this.unsealed) return undefined;
    const outBytes = this.#options.outBytes();
    if (outBytes === undefined && !mustSeal) return undefined;
    const { shard } = this.#options;
    const sealed = this.#options.engine.seal(shard);
    if (sealed === 'busy') return undefined;
    this.#gathered = false;
    const epoch = this.#core.leading?.epoch;
    // The leadership has ended, and its writes are already rolled back.
    if (sealed === undefined || epoch === undefined) return undefined;
    const { batch, writers } = sealed;
    const content = this.#sessions.sealEntry(sealed.content, this.#options.wallMs());
    const sealedMs = this.#options.scheduler.nowMs();
    const bytes = content.length + keptBytesOf(sealed.content);
    this.#inFlight = { shard, batch, writers, bytes, sealedMs };
    this.#options.onSealed(this.#inFlight);
    this.#fits = this.#options.followerMemory.fits(this.#core.otherMembers(), { bytes, outBytes });
    const sequence = this.#core.positions.last.sequence + 1;
    return {
      kind: 'write',
      epoch,
      entries: [{ sequence, content, checksum: crc32(content) }],
      ...(this.#fits ? {} : { noRoom: true }),
    };
  }

  /**
   * Seals the last batch before writes stop, unless one is in flight. Returns the input that appends
   * it to the log, if it has writes, or `busy`.
   */
  sealLast(): Write | 'busy' | undefined {
    if (this.#inFlight !== undefined) return undefined;
    this.#gathered = true;
    const write = this.seal(true);
    return this.#gathered ? 'busy' : write;
  }

  /** The batch in flight is in the log of every replica that must have it. */
  commit(): boolean {
    return this.#resolve('committed');
  }

  /** `taken`: another leader can still commit the batch. */
  rollBack({ taken }: { readonly taken: boolean }): boolean {
    return this.#resolve(taken ? 'unknown' : this.#fits ? 'not-taken' : 'no-memory');
  }

  #resolve(outcome: Outcome): boolean {
    const { shard, engine, onResolved } = this.#options;
    const batch = this.#inFlight;
    if (batch === undefined) return true;
    const done = outcome === 'committed' ? engine.commit(shard) : engine.rollback(shard);
    if (!done) return false;
    this.#inFlight = undefined;
    if (outcome === 'committed') this.#sessions.commitSealed();
    else this.#sessions.rollBackSealed();
    onResolved(batch, outcome);
    return true;
  }

  /** Drops writes that threads gathered after the leadership had ended. */
  abandonGathered(): boolean {
    const { shard, engine, onAbandoned } = this.#options;
    this.#sessions.dropGathered();
    if (this.#inFlight !== undefined) return true;
    if (!engine.rollback(shard)) return false;
    onAbandoned(shard);
    return true;
  }

  /**
   * Sets whether writes wait for a commit, or the engine commits them itself. The second mode also
   * applies to writes that are already gathered.
   */
  setReplicated(replicated: boolean): boolean {
    if (this.#replicated === replicated) return true;
    const { shard, engine, onResolved } = this.#options;
    if (!replicated && !this.#commitAlone()) return false;
    if (engine.setReplicated(shard, replicated)) this.#replicated = replicated;
    // Clients can continue inside of `onResolved`. Before the switch, each next write would prevent it again.
    const committed = this.#alone;
    this.#alone = undefined;
    if (committed !== undefined) onResolved(committed, 'committed');
    return this.#replicated === replicated;
  }

  #commitAlone(): boolean {
    const { shard, engine, scheduler, wallMs, onSealed } = this.#options;
    const sealed = engine.seal(shard);
    if (sealed === 'busy') return false;
    if (sealed !== undefined) {
      const { batch, writers, content } = sealed;
      this.#alone = { shard, batch, writers, bytes: content.length, sealedMs: scheduler.nowMs() };
      onSealed(this.#alone);
    }
    if (!engine.commit(shard)) return false;
    this.#sessions.commitAlone(wallMs());
    return true;
  }
}
