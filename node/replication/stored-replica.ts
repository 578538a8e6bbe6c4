/** Stores the copy of one shard on the volume of its node, as the copy in the engine changes. */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { encodeVersion, highestVersionOf } from '../engine/content.ts';
import { type Generation, generation, type Incarnation } from './core/identity.ts';
import { type LogEntry, type Position, start } from './core/position.ts';
import { engineOf } from './core/session-codec.ts';
import type { ShardCore } from './core/shard-core.ts';
import { limits } from './limits.ts';
import type { ReplicaData } from './replica-data.ts';
import type { LoadedLog, ReplicaVolume, RewriteStep } from './replica-volume.ts';
import { mustLoadWait } from './replication-memory.ts';

export interface StoredReplicaOptions {
  readonly shard: number;
  readonly self: Incarnation;
  readonly volume: ReplicaVolume;
  readonly data: ReplicaData;
  readonly scheduler: Scheduler;
  readonly core: Pick<ShardCore, 'leading' | 'positions' | 'holding' | 'pending'>;
}

export class StoredReplica {
  readonly #options: StoredReplicaOptions;
  #uncheckedBytes = 0;
  #generation: Generation = generation(0);
  /** The end of a snapshot was stored, but is not synced yet. */
  #end: 'none' | 'waiting' | 'synced' = 'none';
  /** Where the next part begins, while the copy is stored again. 0: at the beginning. */
  #rewriteCursor: bigint | undefined;

  constructor(options: StoredReplicaOptions) {
    this.#options = options;
  }

  /** Returns false if too much waits for the disk. Then call it again. */
  storeEntries(entries: readonly LogEntry[], applied: number, onWritten: () => void): boolean {
    const { shard, volume, core } = this.#options;
    if (volume.isFullFor(core.leading === undefined ? 'follower' : 'leader')) return false;
    for (const entry of entries) volume.storeEntry(shard, entry, applied);
    volume.whenWritten(onWritten);
    return true;
  }

  /** The engine has created an empty copy. */
  create(ofGeneration: Generation, onSynced: () => void): void {
    this.#generation = ofGeneration;
    this.begin(start, true);
    this.#options.volume.whenSynced(onSynced);
  }

  /** The copy is empty again. `isComplete`: no snapshot follows. */
  begin(from: Position, isComplete: boolean): void {
    const { shard, self, volume, data } = this.#options;
    this.#end = 'none';
    this.#rewriteCursor = undefined;
    volume.beginCopy(shard, { incarnation: self, generation: this.#generation }, from);
    if (isComplete) volume.endCopy(shard, data.sessions.encode(), from.sequence);
  }

  storeCut(cut: Uint8Array): void {
    const { shard, volume } = this.#options;
    volume.storeCut(shard, cut, this.#applied);
  }

  /**
   * The snapshot is complete. Returns true when the volume has synced all of it: only then may this replica
   * join the in-sync set (rule: member-without-volume). Until then, call it again.
   */
  end(sessions: Uint8Array): boolean {
    const { shard, volume } = this.#options;
    if (this.#end === 'none') {
      this.#end = 'waiting';
      volume.endCopy(shard, sessions, this.#applied);
      volume.whenSynced(() => {
        this.#end = 'synced';
      });
    }
    if (this.#end !== 'synced') return false;
    this.#end = 'none';
    return true;
  }

  drop(): void {
    this.#rewriteCursor = undefined;
    this.#options.volume.dropCopy(this.#options.shard);
  }

  /** See `CopySource`. Call it only when all inputs and effects of the shard are finished. */
  rewritePart(): RewriteStep {
    const { shard, volume, data, core } = this.#options;
    const from = this.#rewriteCursor;
    if (core.holding.generation === undefined) return 'none';
    if (from === undefined) {
      const { applied } = core.positions;
      volume.rewriteCopy(shard, applied);
      for (const entry of core.pending) volume.storeEntry(shard, entry, applied.sequence);
      this.#rewriteCursor = 0n;
      return 'part';
    }
    const { cut, cursor } = data.options.engine.takeCut(shard, from, limits.cutBytes);
    this.storeCut(cut);
    if (cursor !== 0n) {
      this.#rewriteCursor = cursor;
      return 'part';
    }
    this.#rewriteCursor = undefined;
    volume.endCopy(shard, data.sessions.encode(), this.#applied);
    return 'complete';
  }

  /**
   * Loads the stored copy into the engine. It is the first copy of a new generation, or `follows` a leader.
   * Then returns its log. Rejects if that is impossible. Then the engine has no copy.
   */
  async load(ofGeneration: Generation, follows: boolean): Promise<LoadedLog | undefined> {
    const { shard, self, volume, data } = this.#options;
    this.#rewriteCursor = undefined;
    const { engine, reserve } = data.options;
    let highest = 0n;
    let log: LoadedLog | undefined;
    const noteVersion = (content: Uint8Array): void => {
      const version = highestVersionOf(content);
      if (version > highest) highest = version;
    };
    try {
      const copy = {
        create: () => data.create(true),
        apply: (entries: readonly LogEntry[]) => {
          if (mustLoadWait(engine, limits.replayStepShare)) return false;
          if (follows) this.#checkRoom(reserve.costOf(entries));
          for (const { content } of entries) noteVersion(engineOf(content));
          return data.apply(entries);
        },
        install: (cut: Uint8Array) => {
          if (mustLoadWait(engine)) return undefined;
          if (follows) this.#checkRoom(cut.length);
          // Compression can have freed memory.
          reserve.refresh();
          noteVersion(cut);
          return data.install(cut);
        },
        complete: (sessions: Uint8Array) => data.endSnapshot(sessions),
      };
      log = await volume.loadCopy(shard, copy, follows);
      // Otherwise the leader would evict keys to make room for uncompressed values.
      while (mustLoadWait(engine)) await this.#pause();
      // (rule: version-reused)
      const content = encodeVersion(highest + limits.versionGap);
      while (!follows && !data.apply([{ ...start, content, checksum: 0 }])) await this.#pause();
    } catch (error) {
      while (!data.drop()) await this.#pause();
      throw error;
    }
    this.#generation = ofGeneration;
    const last = log?.pending.at(-1) ?? log?.applied;
    volume.addName(shard, { incarnation: self, generation: ofGeneration }, last);
    await new Promise<void>((resolve) => volume.whenSynced(resolve));
    return log;
  }

  /**
   * Throws before the load of a follower takes memory that serving shards need. The log repeats the past, which
   * can be much larger than the data of the leader. A copy that begins a generation has no such bound, because
   * no other node can send its data.
   */
  #checkRoom(bytes: number): void {
    const { reserve, shard } = this.#options.data.options;
    this.#uncheckedBytes += bytes;
    if (this.#uncheckedBytes < limits.loadCheckBytes) return;
    this.#uncheckedBytes = 0;
    reserve.refresh();
    if (reserve.fitsLoad(bytes)) return;
    throw new Error(`there is no memory for the stored copy of shard ${shard}`);
  }

  get #applied(): number {
    return this.#options.core.positions.applied.sequence;
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => this.#options.scheduler.after(limits.retryMs, resolve));
  }
}
