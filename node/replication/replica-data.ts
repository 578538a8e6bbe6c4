/** The copy of one shard in the engine, with the operations that replication needs. */

import type { Engine } from '../engine/types.ts';
import type { Incarnation } from './core/identity.ts';
import type { CutOrder, Input } from './core/inputs-and-effects.ts';
import type { LogEntry } from './core/position.ts';
import { engineOf } from './core/session-codec.ts';
import type { SessionMemory } from './core/session-memory.ts';
import { Sessions } from './core/session-table.ts';
import { limits } from './limits.ts';
import type { MemoryReserve } from './memory-reserve.ts';

export type ReplicaEngine = Pick<
  Engine,
  | 'createShard'
  | 'dropShard'
  | 'apply'
  | 'takeCut'
  | 'installCut'
  | 'commit'
  | 'rollback'
  | 'awaitsCompression'
>;

export interface ReplicaDataOptions {
  readonly shard: number;
  readonly engine: ReplicaEngine;
  readonly reserve: MemoryReserve;
  readonly sessionMemory?: SessionMemory;
}

type CutInput = Extract<Input, { kind: 'cut' }>;
type CutOutcome = Extract<Input, { kind: 'cut-installed' }>['outcome'];

/** The progress of a snapshot: the ends of the last two cuts. Cursor 0: the end of the data. */
interface SnapshotCursor {
  readonly snapshot: number;
  /** The last cut that the replica has installed, or the start. */
  readonly installed: CutEnd;
  readonly latest: CutEnd;
}

interface CutEnd {
  readonly index: number;
  readonly cursor: bigint;
}

/**
 * `drop`, `apply` and `beginSnapshot` return whether they have finished. If not, the caller repeats
 * the call.
 */
export class ReplicaData {
  readonly options: ReplicaDataOptions;
  /** The answers to writes with a request ID. They belong to the copy. */
  readonly sessions: Sessions;
  /** Progress of the snapshots that are being sent. */
  readonly #cursors = new Map<Incarnation, SnapshotCursor>();
  #exists = false;
  /** The old copy is dropped, and an empty one could not be created yet. */
  #emptied = false;
  /** A snapshot is being installed, so keys are missing. */
  #isPartial = false;

  constructor(options: ReplicaDataOptions) {
    this.options = options;
    this.sessions = new Sessions(undefined, options.sessionMemory);
  }

  /**
   * Creates an empty copy. Throws if there is no memory for it. `isPartial`: parts of a snapshot
   * follow, until `endSnapshot`.
   */
  create(isPartial = false): void {
    this.options.engine.createShard(this.options.shard);
    this.#exists = true;
    this.#isPartial = isPartial;
    this.sessions.clear();
  }

  /** Takes over the data of slots that the parent has given to this shard. */
  inherit(parent: ReplicaData): void {
    this.#exists = parent.#exists;
    this.#isPartial = parent.#isPartial;
    this.sessions.inherit(parent.sessions);
  }

  /** Frees a limited number of records per call, so that clients of other shards don't wait. */
  drop(): boolean {
    this.#exists = false;
    this.options.reserve.set(this.options.shard, 0);
    return this.options.engine.dropShard(this.options.shard, limits.dropRecordsMax);
  }

  apply(entries: readonly LogEntry[]): boolean {
    const [first] = entries;
    const effects =
      first !== undefined && entries.length === 1
        ? [engineOf(first.content)]
        : entries.map(({ content }) => engineOf(content));
    if (!this.options.engine.apply(this.options.shard, effects, this.#isPartial)) return false;
    for (const { content } of entries) this.sessions.applyEntry(content);
    this.options.reserve.set(this.options.shard, 0);
    return true;
  }

  beginSnapshot(): boolean {
    if (!this.#emptied && !this.drop()) return false;
    this.#emptied = true;
    try {
      this.create(true);
    } catch {
      // There is no memory for an empty table. Other copies must be dropped first.
      return false;
    }
    this.#emptied = false;
    return true;
  }

  /** All keys are there. `sessions`: the table of the leader. */
  endSnapshot(sessions: Uint8Array): void {
    this.sessions.replaceTable(sessions);
    this.#isPartial = false;
  }

  /** Undefined: the engine is busy, and the caller repeats the call. */
  install(cut: Uint8Array): CutOutcome | undefined {
    const { engine, shard, reserve } = this.options;
    if (!reserve.fitsCut(cut)) return 'out-of-memory';
    // A cut can exceed the budget. Otherwise a new node could not store the data of nodes that are
    // full.
    const outcome = engine.installCut(shard, cut, true);
    return outcome === 'busy' ? undefined : outcome;
  }

  /** Returns the requested part of the committed data. Undefined: the copy was dropped. */
  cut({ to, snapshot, after, index }: CutOrder): CutInput | undefined {
    if (!this.#exists) return undefined;
    const { engine, shard } = this.options;
    const before = this.#cursors.get(to);
    const known = before?.snapshot === snapshot ? before : { snapshot, ...unbegun };
    const from = known.latest.index === after ? known.latest : known.installed;
    if (from.index > 0 && from.cursor === 0n) {
      const latest = { index, cursor: 0n };
      this.#cursors.set(to, { snapshot, installed: from, latest });
      const sessions = this.sessions.encode();
      return { kind: 'cut', to, snapshot, index, cut: undefined, sessions };
    }
    const { cut, cursor } = engine.takeCut(shard, from.cursor, limits.cutBytes);
    this.#cursors.set(to, { snapshot, installed: from, latest: { index, cursor } });
    return { kind: 'cut', to, snapshot, index, cut };
  }
}

const unbegun = { installed: { index: 0, cursor: 0n }, latest: { index: 0, cursor: 0n } } as const;
