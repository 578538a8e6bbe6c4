/**
 * The gate decides whether a command can run on a shard. Only resp/commands/when-leading.ts adds
 * a check, for commands that JavaScript answers from statistics. The gate
 * returns MAY_RUN or a reason for the refusal. Redis commands (commands/command-access.ts) and typed
 * operations (typed-operations.ts) turn the reason into a reply. Runs of plain commands, scans and sweeps
 * call the same functions.
 *
 * A read asks twice: it calls `admitRead` before it looks, and `mayAnswer` before its reply is
 * valid. `startRead` also calls `mayAnswer` at once, which covers the errors of all Redis commands.
 *
 * The gate doesn't check memory, because a write knows its size only when it makes its record.
 * `mayTakeMemory` decides it then (commands/write.ts).
 */
import { PARK_BUSY, PARK_FROZEN, PARK_NOT_SERVING } from './generated/constants';
import {
  isReplicaReadable,
  leadershipOf,
  mayWrite,
  readUntilOf,
  REFUSES_MEMORY,
  REFUSES_RESERVE,
  REFUSES_WRITES,
  refusesOf,
  roleOf,
} from './control';
import { Thread } from './arena-layout';
import { holdsMutex } from './twin/lock';
import { resumeTime, stopReadTime } from './twin/renewals';
import { ROLE_ELSEWHERE, Shard } from './twin/shard';
import { BUSY, FROZEN, LOCKED, openWaiting, tryOpen } from './twin/twin';

export const MAY_RUN: i32 = 0;
/** Another node leads the shard. The client must go there. */
export const LED_ELSEWHERE: i32 = 1;
/**
 * The shard has no leader that is ready for this command. The command waits until the control block
 * changes.
 */
export const NOT_SERVING: i32 = 2;
/** Too few replicas are in sync, so the write is refused. */
export const TOO_FEW_REPLICAS: i32 = 3;
/** Another thread writes to the shard. This thread must wait for it outside of its read section. */
export const WRITER_BUSY: i32 = 4;
/**
 * The shard's batch is in flight, or full. The command waits until it is committed or rolled back.
 */
export const BATCH_OUT: i32 = 5;

/**
 * Decides whether this thread can read the shard now. `readsReplicas`: the client accepts data of a
 * follower. `thread.leadership` keeps the counter, which `mayAnswer` compares later.
 */
// @ts-ignore: decorator
@inline
export function admitRead(thread: Thread, shard: Shard, readsReplicas: bool): i32 {
  const leadership = leadershipOf(shard);
  thread.leadership = leadership;
  if (leadership & 1) return admitReplicaRead(shard, readsReplicas);
  return thread.readsOwnWrites ? admitReadOfOwnWrites(thread, shard) : MAY_RUN;
}

function admitReplicaRead(shard: Shard, readsReplicas: bool): i32 {
  return readsReplicas && isReplicaReadable(shard) ? MAY_RUN : whyNotLeading(shard);
}

/**
 * Whether this thread can look at the data of a shard before a command is admitted. This is valid until its section ends.
 * Without this check, another thread or an earlier turn can have freed the data (twin/drop.ts).
 */
// @ts-ignore: decorator
@inline
export function mayLookAhead(shard: Shard): bool {
  return (leadershipOf(shard) & 1) == 0 || isReplicaReadable(shard);
}

/**
 * Whether the client must go to another node. Commands of a transaction ask this when they are queued. EXEC
 * decides about everything else.
 */
export function isLedElsewhere(shard: Shard, readsReplicas: bool): bool {
  return (leadershipOf(shard) & 1) != 0 && admitReplicaRead(shard, readsReplicas) == LED_ELSEWHERE;
}

/**
 * Reads of a connection see its own uncommitted writes. So such a read opens the shard like a
 * write, and its reply waits for the same batch.
 */
function admitReadOfOwnWrites(thread: Thread, shard: Shard): i32 {
  if (!shard.replicated || holdsMutex(thread, shard)) return MAY_RUN;
  return openShard(thread, shard);
}

/**
 * Decides whether this thread can scan the shard now. Only leaders are scanned, and only committed
 * data.
 */
export function admitScan(thread: Thread, shard: Shard): i32 {
  const leadership = leadershipOf(shard);
  thread.leadership = leadership;
  stopReadTime(thread, shard);
  return leadership & 1 ? whyNotLeading(shard) : MAY_RUN;
}

/**
 * The second half of the rule for reads (control.ts). Returns whether the promise that `admitRead`
 * relied on is still valid. If not, the reason is NOT_SERVING, and the client must not receive any
 * of the data.
 */
// @ts-ignore: decorator
@inline
export function mayAnswer(thread: Thread, shard: Shard): bool {
  const leadership = thread.leadership;
  if (thread.monotonicMs < readUntilOf(shard) && leadershipOf(shard) == leadership) return true;
  // If this node doesn't lead the shard, the gate has admitted the read only because the copy was
  // readable.
  return leadership & 1 ? isReplicaReadable(shard) && leadershipOf(shard) == leadership : false;
}

/**
 * Decides whether this thread can write to the shard now. If so, the thread is the shard's writer
 * until it publishes.
 */
// @ts-ignore: decorator
@inline
export function admitWrite(thread: Thread, shard: Shard): i32 {
  // The whole transaction is admitted. If the leadership ends now, its publication fails.
  if (thread.transaction != 0 && holdsMutex(thread, shard)) return MAY_RUN;
  if (leadershipOf(shard) & 1) return whyNotLeading(shard);
  // If a read has opened the shard (`readsOwnWrites`), the conditions for writes must still be checked.
  if (holdsMutex(thread, shard) && !thread.readsOwnWrites) return MAY_RUN;
  return openForWriting(thread, shard);
}

function openForWriting(thread: Thread, shard: Shard): i32 {
  if (refusesOf(shard) & REFUSES_WRITES) return TOO_FEW_REPLICAS;
  if (!mayWrite(shard) || !hasPromisesToWrite(thread, shard)) return NOT_SERVING;
  return holdsMutex(thread, shard) ? MAY_RUN : openShard(thread, shard);
}

/** A write that changes nothing gets no commit. So it needs the same promises as a read (rule: write-unchecked). */
// @ts-ignore: decorator
@inline
export function hasPromisesToWrite(thread: Thread, shard: Shard): bool {
  return thread.monotonicMs < readUntilOf(shard);
}

function whyNotLeading(shard: Shard): i32 {
  return roleOf(shard) == ROLE_ELSEWHERE ? LED_ELSEWHERE : NOT_SERVING;
}

function openShard(thread: Thread, shard: Shard): i32 {
  resumeTime(thread);
  return reasonOf(tryOpen(thread, shard));
}

/**
 * Called after WRITER_BUSY: waits for the other thread, at most about 2 ms. The caller must be
 * outside of any section and must not hold a shard.
 */
export function waitForWriter(thread: Thread, shard: Shard): i32 {
  return reasonOf(openWaiting(thread, shard));
}

function reasonOf(opened: i32): i32 {
  if (opened == LOCKED) return MAY_RUN;
  if (opened == BUSY) return WRITER_BUSY;
  return opened == FROZEN ? BATCH_OUT : NOT_SERVING;
}

/**
 * Decides whether a write can use more memory. If a follower has none left, it couldn't apply the
 * batch.
 */
// @ts-ignore: decorator
@inline
export function mayTakeMemory(shard: Shard): bool {
  return (refusesOf(shard) & REFUSES_MEMORY) == 0;
}

/** Whether all followers have memory for bookkeeping (collections/bookkeeping.ts), even if they are full. */
export function followersHaveReserve(shard: Shard): bool {
  return (refusesOf(shard) & REFUSES_RESERVE) == 0;
}

/** Returns the `ParkReason` for JavaScript. `reason` is NOT_SERVING, WRITER_BUSY or BATCH_OUT. */
export function parkReasonOf(reason: i32): u8 {
  if (reason == WRITER_BUSY) return PARK_BUSY;
  return reason == BATCH_OUT ? PARK_FROZEN : PARK_NOT_SERVING;
}
