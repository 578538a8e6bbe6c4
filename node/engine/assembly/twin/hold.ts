/**
 * A long command runs in slices, so that its thread can do other work in between. Meanwhile its connection *holds* the
 * shard: the hidden side contains the first slices, and nobody else can write to it, seal it or swap it. Readers use
 * the visible side, so they never see a part of the command.
 *
 *    OPEN (first slice) -> HELD, unlocked -> OPEN (next slice) -> ... -> OPEN (last slice), published as usual
 *
 * A hold is *released*, which undoes all slices, if
 * - the connection is closed, or can't continue in the next event-loop turn (node/resp/command-runner.ts),
 * - a slice fails or has to wait,
 * - the leadership or the promises end,
 * - its thread is busy for longer than HOLD_MS_MAX. Then the next writer releases the hold.
 * After a release, the command begins again.
 */
import { HOLD_MS_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { hasPromisesToWrite } from '../gate';
import { toReference } from '../memory/references';
import { lockWaiting, tryLock, unlock, unlockHeld, unlockUnchanged, wakeWaiting } from './lock';
import { addressOfShard, Shard, STATE_HELD, STATE_OPEN } from './shard';
import { undoCall } from './twin';

export const HOLD_CONTINUES: i32 = 0;
/** Another thread looks at the shard. Try again later. */
export const HOLD_BUSY: i32 = 1;
/** The hold was released, so the command must begin again. */
export const HOLD_LOST: i32 = 2;

/** How often a closing connection tries to lock its shard, for at most 1 ms each. */
const RELEASE_ATTEMPTS: u32 = 20;

function isHeldBy(shard: Shard, connection: usize): bool {
  return shard.state == STATE_HELD && shard.holder == toReference(connection);
}

/** Keeps the only open shard of this thread for a connection, and unlocks it. */
export function holdShard(thread: Thread, shard: Shard, connection: usize): void {
  // Other shards would have to be published first, so the caller has opened none.
  if (thread.held != addressOfShard(shard) || shard.nextHeld != 0) unreachable();
  thread.held = 0;
  thread.heldEntries = 0;
  thread.heldGarbage = 0;
  shard.heldNewBytes = thread.heldNewBytes;
  thread.heldNewBytes = 0;
  shard.holder = toReference(connection);
  shard.heldMs = thread.monotonicMs;
  shard.state = STATE_HELD;
  unlockHeld(shard);
}

/** Makes this thread the writer of a held shard again. It must hold no other one. */
export function continueHold(thread: Thread, shard: Shard, connection: usize): i32 {
  if (!tryLock(thread, shard)) return HOLD_BUSY;
  if (!isHeldBy(shard, connection)) {
    unlockUnchanged(shard);
    return HOLD_LOST;
  }
  // Commands behind the last slice find the shard open, so `admitWrite` would admit them without promises.
  if (!hasPromisesToWrite(thread, shard) || atomic.load<u32>(addressOfShard(shard)) != shard.batchLeadership) {
    undoCall(thread, shard);
    unlock(shard);
    return HOLD_LOST;
  }
  shard.state = STATE_OPEN;
  shard.nextHeld = 0;
  thread.held = addressOfShard(shard);
  thread.heldEntries = shard.logEntries - shard.openEntries;
  thread.heldNewBytes = shard.heldNewBytes;
  return HOLD_CONTINUES;
}

/**
 * Undoes the slices of a connection that will not continue them. The caller is in no section and holds no mutex. If other
 * threads keep the mutex, the next writer does it.
 */
export function releaseHold(thread: Thread, shard: Shard, connection: usize): void {
  for (let attempt: u32 = 0; attempt < RELEASE_ATTEMPTS; attempt++) {
    if (!lockWaiting(thread, shard)) continue;
    const isHeld = isHeldBy(shard, connection);
    if (isHeld) undoCall(thread, shard);
    unlock(shard);
    return;
  }
  shard.heldMs = Number.NEGATIVE_INFINITY;
  wakeWaiting(shard);
}

/** Releases a hold that its connection doesn't continue. The caller has locked the shard. Returns false if it still counts. */
export function endStaleHold(thread: Thread, shard: Shard): bool {
  if (thread.monotonicMs - shard.heldMs < HOLD_MS_MAX) return false;
  undoCall(thread, shard);
  return true;
}
