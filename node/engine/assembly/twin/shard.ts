/**
 * The state of a shard in the arena: its control block, its lock, its twin and the log of the open
 * batch.
 *
 * The path of a write:
 *
 *    lock ── change the hidden side and log it ──┬── gather (replicated): more calls can add writes
 *                                                │     └── seal: frozen, the batch is in flight
 *                                                │           └── commit or rollback
 *                                                └── swap: the hidden side becomes visible
 *    readers of the old side leave ── replay the log on the old side ── free the replaced records
 *
 * Waiting for the readers can take longer than the call, and a replay can be long. The shard then stays in the state
 * SWAPPED, without a lock, and the next writer finishes the replay. No thread holds a mutex while it waits
 * for a reader.
 */
import { SHARDS_MAX } from '../generated/constants';
import { SHARD_STRIDE, SHARDS } from '../arena-layout';

/** The log is empty, and both sides are equal. */
export const STATE_IDLE: u32 = 0;
/** The hidden side contains a batch, and the holder of the mutex adds to it. */
export const STATE_OPEN: u32 = 1;
/** The batch is in flight and waits for acknowledgements. */
export const STATE_FROZEN: u32 = 2;
/** The batch is visible. The old side waits for its readers and its replay. */
export const STATE_SWAPPED: u32 = 3;
/**
 * The hidden side contains writes of calls that have ended. The shard is unlocked, and more calls
 * can add writes.
 */
export const STATE_GATHERED: u32 = 4;
/** A connection runs a long command in slices, and the hidden side contains the first ones (hold.ts). */
export const STATE_HELD: u32 = 5;

/** Values of `exists`. 0 means that there is no copy here. */
export const EXISTS: u32 = 1;
/** The copy is being dropped, in slices. */
export const DROPPING: u32 = 2;

export const ROLE_ELSEWHERE: u32 = 0;
export const ROLE_STARTING: u32 = 1;
export const ROLE_LEADER: u32 = 2;

@unmanaged
export class Shard {
  // Control block: the home thread writes it, and all threads read it (control.ts). It has its own
  // cache line.
  /** An even number means that this node leads. It rises with every change of leadership. */
  leadership: u32;
  /**
   * JavaScript waits on this counter. It rises with each publication, and with each unlock that
   * somebody waits for.
   */
  publication: u32;
  readUntilMs: f64;
  epoch: f64;
  generation: f64;
  role: u32;
  writable: u32;
  /** Commands that a leader refuses at once (control.ts). */
  refuses: u32;
  /** 1: connections in read-only mode can read this copy, although another node leads. */
  replicaReadable: u32;
  /** Units of memory that the fullest follower lacks (eviction/memory-need.ts). */
  followerMissing: u32;
  /** 1: the last sweep was refused, or has left expired records. Any thread sets this hint without the mutex. */
  isSweepBehind: u32;
  /** The first expiry that the unresolved batch postpones; 0 if none (renewals.ts). */
  renewedExpiryMs: i64;
  // The lock and the visible side. They have their own cache line.
  /** 0: free, 1: held, 2: held, and a thread sleeps. */
  mutex: u32;
  /** Number of the visible side. */
  side: u32;
  /** What JavaScript waits for (lock.ts); 0 if nobody waits. */
  awaited: u32;
  /** Number of the thread that holds the mutex, plus 1. */
  owner: u32;
  state: u32;
  /** 1: writes gather until a commit. 0: they commit at the end of each call. */
  replicated: u32;
  /** Reference to the next shard that the same thread holds. */
  nextHeld: u32;
  /** Value of `leadership` when the first call opened the batch. */
  batchLeadership: u32;
  exists: u32;
  /**
   * Length of the log when the current call opened the batch. `openSequence` is the sequence at
   * that time.
   */
  openEntries: u32;
  /** Sequence before the open batch. */
  batchSequence: u64;
  openSequence: u64;
  /** Sequence of the visible side, which contains committed writes only. */
  committedSequence: u64;
  // The mutex protects the following fields.
  /** Reference to the log, or 0. */
  log: u32;
  logEntries: u32;
  logCapacity: u32;
  /** The range of cells of this shard, without `endCell`. Only `assignCells` changes it. */
  firstCell: u32;
  endCell: u32;
  /** Where the next sweep continues: a cell and a hash. */
  sweepCell: u32;
  sweepHash: u64;
  sequence: u64;
  // State of the gathered batch.
  /** One bit for each thread whose calls wait for the batch. */
  waiting: u64;
  /** Number of the batch. It rises when the batch is resolved. */
  batch: u32;
  /** Length of the content so far. */
  contentBytes: u32;
  /** In the state SWAPPED: how many entries of the log have been replayed (replay.ts). */
  replayed: u32;
  // State of a long command that runs in slices (hold.ts).
  /** Reference to the connection that holds the shard. */
  holder: u32;
  /** Number of the next slice, and of all slices. For a range of a sorted set: `rangeFrom` and `rangeLeft` of the thread. */
  nextSlice: u32;
  slices: u32;
  /** The sum of the replies of the slices, which is a number of elements. */
  heldSum: u32;
  /** `heldNewBytes` of the thread after the last slice. */
  heldNewBytes: u32;
  /** The hash of the command, which must be the same in all slices. */
  heldCommand: u64;
  /** The time of the first slice, for expiry. All slices use it. */
  heldNowMs: i64;
  /** The monotonic time of the last slice. */
  heldMs: f64;
  // State of a frozen batch that is being sealed (effects.ts).
  /** How many entries of the log are marked, and the sums of their effects so far. */
  marked: u32;
  markedBytes: u32;
  markedEffects: u32;
  markedKept: u32;
}
const SNAPSHOT: usize = 248;

// @ts-ignore: decorator
@inline
export function addressOfShard(shard: Shard): usize {
  return changetype<usize>(shard);
}
// @ts-ignore: decorator
@inline
export function shardAt(id: u32): Shard {
  return changetype<Shard>(SHARDS + <usize>id * SHARD_STRIDE);
}
// @ts-ignore: decorator
@inline
export function idOfShard(shard: Shard): u32 {
  return <u32>((addressOfShard(shard) - SHARDS) / SHARD_STRIDE);
}
/** Returns the side that readers see. Call it only inside a read section. */
// @ts-ignore: decorator
@inline
export function visibleSide(shard: Shard): u32 {
  return atomic.load<u32>(addressOfShard(shard) + offsetof<Shard>('side'));
}
/** Counters of the readers that were inside at the swap (sections.ts). */
// @ts-ignore: decorator
@inline
export function drainSnapshot(shard: Shard): usize {
  return addressOfShard(shard) + SNAPSHOT;
}

export function shardLayoutHolds(): bool {
  return (
    offsetof<Shard>('mutex') == 64 &&
    offsetof<Shard>('log') == 128 &&
    offsetof<Shard>() <= SNAPSHOT &&
    SNAPSHOT + 66 * 4 <= SHARD_STRIDE &&
    SHARDS_MAX <= 1024
  );
}
