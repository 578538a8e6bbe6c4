/**
 * Batches of replicated shards. Many calls add writes to the hidden side of a shard. Then its home
 * thread seals the batch, and nobody can add to it any more. The home thread sends the content to
 * the followers, and commits the batch or rolls it back.
 *
 * Replies that depend on the batch wait until then. So each call reports the batches that it
 * changed or read, in the list of its thread.
 *
 * Only writers see a gathered or frozen side. Readers see committed writes only.
 */
import { BREAK_SKIP_ROLLBACK } from '../generated/constants';
import { GATHERED_MAX, gatheredList, Thread } from '../arena-layout';
import { hasKeyListeners, reportChangedKeys } from './changed-keys';
import { beginEncoding, effectBytesMax, markEntries } from './effects';
import { endStaleHold } from './hold';
import { hasEvents, reportEvents } from './key-events';
import { tryLock, unlock, unlockHeld, unlockUnchanged, wakeWaiting } from './lock';
import { takeSnapshot } from './sections';
import {
  addressOfShard,
  idOfShard,
  Shard,
  STATE_FROZEN,
  STATE_GATHERED,
  STATE_HELD,
  STATE_IDLE,
  STATE_SWAPPED,
} from './shard';
import { forgetRenewals, noteRenewal } from './renewals';
import { finishReplay } from './replay';
import { entryAt, keepDrainSnapshot, recordAfter, recordBefore, rollbackEntries, swapSides } from './twin';

export const SEALED: i32 = 1;
export const NOTHING_GATHERED: i32 = 0;
export const SHARD_BUSY: i32 = -1;

/**
 * Ends one call's part of a batch. The caller holds the mutex and unlocks it. `reported`: the
 * length of the report before the current publication, which reports each shard once.
 */
export function gatherWrites(thread: Thread, shard: Shard, reported: u32): void {
  shard.state = STATE_GATHERED;
  const added = shard.logEntries > shard.openEntries;
  if (added) {
    let bytes = shard.contentBytes;
    for (let index = shard.openEntries; index < shard.logEntries; index++) {
      const entry = entryAt(shard, index);
      bytes += effectBytesMax(entry);
      noteRenewal(thread, shard, recordBefore(entry), recordAfter(entry));
    }
    shard.contentBytes = bytes;
  }
  // A call that only read the hidden side has seen uncommitted writes, so its reply waits, too. A
  // sweep has no reply.
  if (!added && thread.isSweeping) return;
  shard.waiting |= <u64>1 << (thread.id & 63);
  thread.readsOwnWrites = 1;
  reportBatch(thread, idOfShard(shard), shard.batch, reported);
}

function reportBatch(thread: Thread, shard: u32, batch: u32, reported: u32): void {
  const shards = gatheredList(thread);
  const batches = shards + <usize>GATHERED_MAX * 4;
  const count = thread.gathered;
  for (let index: u32 = 0; index < reported; index++) {
    const at = <usize>index << 2;
    if (load<u32>(shards + at) == shard && load<u32>(batches + at) == batch) return;
  }
  // The caller has checked `hasRoomToReport` since the last publication.
  if (count >= GATHERED_MAX) unreachable();
  store<u32>(shards + (<usize>count << 2), shard);
  store<u32>(batches + (<usize>count << 2), batch);
  thread.gathered = count + 1;
}

/** Whether the report has room for one more publication, even if it includes all shards. */
// @ts-ignore: decorator
@inline
export function hasRoomToReport(thread: Thread): bool {
  return thread.gathered <= GATHERED_MAX / 2;
}

/** Ends a batch. The next one has a new number. */
function endBatch(shard: Shard): void {
  shard.batch++;
  shard.waiting = 0;
  shard.contentBytes = 0;
  forgetRenewals(shard);
}

/** Whether the hidden side contains writes that are neither published nor undone. The caller holds the mutex. */
export function hasBatch(shard: Shard): bool {
  return shard.state == STATE_GATHERED || shard.state == STATE_FROZEN || shard.state == STATE_HELD;
}

/** Rolls the whole gathered, frozen or held batch back. The caller holds the mutex. */
export function rollbackBatch(thread: Thread, shard: Shard): void {
  if (BREAK_SKIP_ROLLBACK) shard.logEntries = 0;
  rollbackEntries(thread, shard, 0);
  shard.sequence = shard.batchSequence;
  shard.state = STATE_IDLE;
  endBatch(shard);
}

/**
 * Seals the gathered batch, so that nobody can add to it. A batch of a leadership that has ended
 * isn't sealed. It waits for its rollback. A long batch needs several calls, which return SHARD_BUSY until the last one.
 */
export function sealGathered(thread: Thread, shard: Shard): i32 {
  if (!tryLock(thread, shard)) return SHARD_BUSY;
  if (shard.state == STATE_HELD && !endStaleHold(thread, shard)) {
    unlockHeld(shard);
    return SHARD_BUSY;
  }
  const current = shard.batchLeadership == atomic.load<u32>(addressOfShard(shard));
  if (shard.state == STATE_GATHERED && current) {
    shard.state = STATE_FROZEN;
    shard.marked = 0;
  }
  const seals = shard.state == STATE_FROZEN && current && shard.marked < shard.logEntries;
  if (seals) {
    if (!markEntries(thread, shard)) {
      unlockUnchanged(shard);
      return SHARD_BUSY;
    }
    describeBatch(thread, shard);
    beginEncoding(thread, shard);
  }
  unlock(shard);
  return seals ? SEALED : NOTHING_GATHERED;
}

/**
 * Stores a description for JavaScript. Each command that changed something has raised the sequence
 * by one.
 */
function describeBatch(thread: Thread, shard: Shard): void {
  thread.sealBatch = shard.batch;
  thread.sealCommands = <u32>(shard.sequence - shard.batchSequence);
  thread.waitingLow = <u32>shard.waiting;
  thread.waitingHigh = <u32>(shard.waiting >> 32);
}

/**
 * Makes a frozen batch visible. Returns false if the mutex is held. The caller then tries again.
 */
export function commitFrozen(thread: Thread, shard: Shard): bool {
  if (!tryLock(thread, shard)) return false;
  if (shard.state == STATE_FROZEN) {
    swapSides(shard);
    shard.committedSequence = shard.sequence;
    shard.state = STATE_SWAPPED;
    if (hasKeyListeners()) reportChangedKeys(thread, shard);
    if (hasEvents()) reportEvents(thread, shard);
    endBatch(shard);
    takeSnapshot(thread);
    keepDrainSnapshot(thread, shard);
    finishReplay(thread, shard);
  }
  unlock(shard);
  wakeWaiting(shard);
  return true;
}

/**
 * Rolls a gathered or frozen batch back. Returns false if the mutex is held. The caller then tries
 * again.
 */
export function rollbackGathered(thread: Thread, shard: Shard): bool {
  if (!tryLock(thread, shard)) return false;
  if (hasBatch(shard)) rollbackBatch(thread, shard);
  unlock(shard);
  wakeWaiting(shard);
  return true;
}

/**
 * Sets whether writes gather until a commit, or commit at the end of each call. Returns false if
 * the mutex is held, or if a batch is unresolved.
 */
export function setShardReplicated(thread: Thread, shard: Shard, replicated: bool): bool {
  if (!tryLock(thread, shard)) return false;
  const free = !hasBatch(shard);
  if (free) shard.replicated = replicated ? 1 : 0;
  unlock(shard);
  return free;
}
