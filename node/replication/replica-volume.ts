/** What replication needs from the volume of a node (`node/persistence`). */

import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import type { CutInstalled } from '../engine/types.ts';
import type { LogEntry, Position } from './core/position.ts';
import type { CopyName, StoredName } from './core/stored-copy.ts';

/**
 * The volume stores everything in the order of the calls. Contents are copied at once. Each shard has
 * at most one copy, and a new one replaces the old one as soon as it is complete.
 */
export interface ReplicaVolume {
  /** `whenWritten` waits for a sync, and followers acknowledge entries only after it. */
  readonly syncsAlways: boolean;
  /**
   * Waits until no other process uses the volume, then reads it. Returns the names of each complete
   * copy, by shard. Rejects if the data is damaged or belongs to another cluster. `source` stores
   * copies again when the log is long.
   */
  open(source: CopySource): Promise<ReadonlyMap<number, readonly StoredName[]>>;
  /**
   * The names of the complete copy of a shard, the newest one last. Undefined: the volume is not read
   * yet.
   */
  storedNames(shard: number): readonly StoredCopyName[] | undefined;
  /**
   * Calls `onFailing` when the disk is full, hangs or is too slow, and when it works again. Meanwhile the
   * volume keeps what it gets in memory.
   */
  watchDisk(onFailing: (isFailing: boolean) => void): void;
  /** True if too many bytes wait for the disk. Then replicas in this role store nothing more. */
  isFullFor(role: 'leader' | 'follower'): boolean;
  /** Runs the task, possibly at once, when everything stored so far survives the process. */
  whenWritten(task: () => void): void;
  /**
   * Call this when this event-loop turn stores nothing more. If the disk can take everything at once, the tasks of
   * `whenWritten` run in this call, so the replies to clients need no further turn.
   */
  writeNow(): void;
  /** Runs the task, possibly at once, when everything stored so far survives a power failure. */
  whenSynced(task: () => void): void;
  /** Begins an empty copy. `at`: the position of its log. */
  beginCopy(shard: number, name: CopyName, at: Position): void;
  /**
   * Begins to store the current copy again, so that older parts of the log can be removed. `at`: the
   * last committed entry. The pending entries must follow, then all parts, then `endCopy`.
   */
  rewriteCopy(shard: number, at: Position): void;
  /** Entries up to the sequence `applied` are committed. */
  storeEntry(shard: number, entry: LogEntry, applied: number): void;
  /** Stores a part of a snapshot that the copy has installed. */
  storeCut(shard: number, cut: Uint8Array, applied: number): void;
  /** The copy is complete. `sessions`: the encoded table. */
  endCopy(shard: number, sessions: Uint8Array, applied: number): void;
  /**
   * The copy was loaded. From now on it belongs to this incarnation, too. `follows`: its log continues after
   * this entry.
   */
  addName(shard: number, name: CopyName, follows?: Position): void;
  dropCopy(shard: number): void;
  /**
   * Loads the complete copy of a shard. Rejects if that is impossible. `follows`: returns the log, because a
   * leader has later entries.
   */
  loadCopy(shard: number, into: LoadedCopy, follows?: boolean): Promise<LoadedLog | undefined>;
}

/** The end of the log of a loaded copy. */
export interface LoadedLog {
  readonly applied: Position;
  /** These entries are not known to be committed. */
  readonly pending: readonly LogEntry[];
}

export interface CopySource {
  /** Stores the next part of a copy again. The first call for a copy begins with `rewriteCopy`. */
  rewritePart(shard: number): RewriteStep;
  /** Returns the bytes of memory that a load of these entries writes. A short patch copies its whole value. */
  costOf?(entries: readonly LogEntry[]): number;
  /** The memory for the data of the node, and the part that the copy of a shard uses now. */
  readonly memory?: { readonly budgetBytes: number; bytesOf(shard: number): number };
}

/** `busy`: call it again soon. `none`: this node has no complete copy in memory. */
export type RewriteStep = 'part' | 'complete' | 'busy' | 'none';

/** The copy in the engine that is being loaded. */
export interface LoadedCopy {
  /** Creates an empty copy. Parts of a snapshot can follow, until `complete`. */
  create(): void;
  /** Returns false if the engine is busy. Then the call is repeated. */
  apply(entries: readonly LogEntry[]): boolean;
  /** Returns undefined if the engine is busy. */
  install(cut: Uint8Array): CutInstalled | undefined;
  /** All keys are there. `sessions`: the encoded table. */
  complete(sessions: Uint8Array): void;
}
