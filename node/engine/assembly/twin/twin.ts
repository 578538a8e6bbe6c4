/**
 * The twin of a shard: changes of the hidden side, publication and rollback. shard.ts shows the whole path of a
 * write. replay.ts repeats the changes on the other side. gather.ts handles the batches of replicated shards.
 *
 * The log has an entry of 32 bytes for each change: hash, sequence, reference after, reference
 * before, place in the table, event (key-events.ts), number of groups, and cell. The replay needs no key, because the other side
 * contains exactly the references `before`. Usually the table there has the same size, and the
 * reference is at the same place. Each side contains a reference only once, so the replay can't
 * find a wrong one.
 */
import {
  BATCH_CONTENT_BYTES_MAX,
  BATCH_ENTRIES_MAX,
  BATCH_GARBAGE_BYTES_MAX,
  BREAK_FREE_EARLY,
  BREAK_JOIN_FROZEN,
  BREAK_SWAP_FIRST,
  CELL_COUNT,
} from '../generated/constants';
import { KIND_INDEX, snapshotOf, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { toAddress, toReference } from '../memory/references';
import { Cell, cellAt, countersOf, countExpiring, countRecord, idOfCell, sideOf } from './cell';
import { hasKeyListeners, reportChangedKeys } from './changed-keys';
import { gatherWrites } from './gather';
import { endStaleHold } from './hold';
import { hasEvents, noteEvent, reportEvents } from './key-events';
import { lockWaiting, tryLock, unlock, unlockHeld, unlockUnchanged } from './lock';
import { expires, footprint, FORM_POINTER, formOf, freeRecord, sameShape, keyLength } from './record';
import { finishReplay, replayLog } from './replay';
import { takeSnapshot, waitForDrain } from './sections';
import {
  addressOfShard,
  drainSnapshot,
  Shard,
  STATE_FROZEN,
  STATE_GATHERED,
  STATE_HELD,
  STATE_IDLE,
  STATE_OPEN,
  STATE_SWAPPED,
  visibleSide,
} from './shard';
import { addressOfTable, bytesOfTable, noteRemoval, replaceRecord } from './hash-table';
import { markRemoval } from './removal-marks';
import { restoreRemovals, setReference, tableOf } from './table-directory';

export const LOG_ENTRY_BYTES: u32 = 32;
/**
 * The last byte of an entry. In a frozen batch, it contains the kind of effect for followers
 * (effects.ts).
 */
export const ENTRY_KIND: usize = 31;
/** An entry contains the number of its cell between the groups and the last byte. */
const CELL_SHIFT: u32 = 8;
/** Room for this number of entries stays allocated between batches. */
export const LOG_ENTRIES_KEPT: u32 = 64;

export const LOCKED: i32 = 0;
export const BUSY: i32 = 1;
/** A batch is in flight, or the gathered one is full. */
export const FROZEN: i32 = 2;
/** The current leadership has ended, or the one of the gathered batch. */
export const STALE: i32 = 3;

// @ts-ignore: decorator
@inline
export function entryAt(shard: Shard, index: u32): usize {
  return toAddress(shard.log) + <usize>index * LOG_ENTRY_BYTES;
}
// @ts-ignore: decorator
@inline
export function hiddenSide(shard: Shard): u32 {
  return BREAK_SWAP_FIRST ? shard.side : 1 - shard.side;
}

/** Makes this thread the writer of a shard, without waiting. */
export function tryOpen(thread: Thread, shard: Shard): i32 {
  if (!tryLock(thread, shard)) return BUSY;
  return openLocked(thread, shard);
}

/** Does the same, but waits at most about 2 ms. The caller is in no section and holds no mutex. */
export function openWaiting(thread: Thread, shard: Shard): i32 {
  if (!lockWaiting(thread, shard)) return BUSY;
  if (shard.state == STATE_SWAPPED && !waitForDrain(drainSnapshot(shard))) {
    unlockUnchanged(shard);
    return BUSY;
  }
  return openLocked(thread, shard);
}

function openLocked(thread: Thread, shard: Shard): i32 {
  if (shard.state == STATE_SWAPPED && !finishReplay(thread, shard)) {
    // If this was a slice of a long replay, others can continue at once.
    if (shard.replayed != 0) unlock(shard);
    else unlockUnchanged(shard);
    return BUSY;
  }
  if (shard.state == STATE_HELD && !endStaleHold(thread, shard)) {
    unlockHeld(shard);
    return BUSY;
  }
  const leadership = atomic.load<u32>(addressOfShard(shard));
  const refusal = whyNotOpen(shard, leadership);
  if (refusal != LOCKED) {
    unlockUnchanged(shard);
    return refusal;
  }
  if (shard.state == STATE_IDLE) {
    shard.batchSequence = shard.sequence;
    shard.batchLeadership = leadership;
  }
  shard.state = STATE_OPEN;
  shard.openEntries = shard.logEntries;
  shard.openSequence = shard.sequence;
  shard.nextHeld = toReference(thread.held);
  thread.held = addressOfShard(shard);
  if (BREAK_SWAP_FIRST) swapSides(shard);
  return LOCKED;
}

/** A full batch accepts no more calls. This limits how much a long pipeline adds. */
function whyNotOpen(shard: Shard, leadership: u32): i32 {
  // The gate saw a leader, but before the shard was locked. A batch that is opened now would commit
  // without a leadership.
  if (shard.state == STATE_IDLE) return leadership & 1 ? STALE : LOCKED;
  if (shard.state == STATE_FROZEN && !BREAK_JOIN_FROZEN) return FROZEN;
  if (shard.batchLeadership != leadership) return STALE;
  const full =
    shard.logEntries >= BATCH_ENTRIES_MAX || shard.contentBytes >= BATCH_CONTENT_BYTES_MAX;
  return full ? FROZEN : LOCKED;
}

/** Makes room for more entries in the log. Returns false if there is no memory. */
// @ts-ignore: decorator
@inline
export function reserveLog(thread: Thread, shard: Shard, entries: u32, must: bool): bool {
  return shard.logEntries + entries <= shard.logCapacity || growLog(thread, shard, entries, must);
}

function growLog(thread: Thread, shard: Shard, entries: u32, must: bool): bool {
  const wanted = shard.logEntries + entries;
  let capacity = max<u32>(shard.logCapacity, LOG_ENTRIES_KEPT);
  while (capacity < wanted) capacity <<= 1;
  const log = allocate(thread, capacity * LOG_ENTRY_BYTES, KIND_INDEX, must);
  if (log == 0) return false;
  if (shard.log != 0) {
    memory.copy(log, toAddress(shard.log), <usize>shard.logEntries * LOG_ENTRY_BYTES);
    free(thread, toAddress(shard.log), shard.logCapacity * LOG_ENTRY_BYTES, KIND_INDEX);
  }
  shard.log = toReference(log);
  shard.logCapacity = capacity;
  return true;
}

/**
 * Sets the reference of a key on the hidden side, and logs the change. The shard must be open. The
 * caller has found `before` at `slot`. Returns false if there is no memory. Nothing has changed
 * then, and the caller keeps `after`.
 */
export function changeReference(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  before: usize,
  after: usize,
  sequence: u64,
  must: bool,
  slot: usize,
): bool {
  if (!reserveLog(thread, shard, 1, must)) return false;
  const side = sideOf(cell, hiddenSide(shard));
  const table = tableOf(side, hash);
  const groups = table.groups;
  if (before != 0 && after != 0 && table.next == 0) {
    replaceRecord(table, slot, after);
  } else if (!setReference(thread, side, hash, before, after, sequence, must, slot)) {
    return false;
  }
  if (after == 0) markRemoval(keyLength(before), hash, sequence);
  const place = <u32>(slot - addressOfTable(table));
  const entry = entryAt(shard, shard.logEntries++);
  store<u64>(entry, hash);
  store<u64>(entry, sequence, 8);
  store<u32>(entry, toReference(after), 16);
  store<u32>(entry, toReference(before), 20);
  // The slot is in another table of a chain, or there is no slot.
  store<u32>(entry, before != 0 && place < bytesOfTable(groups) ? place : 0, 24);
  store<u32>(entry, groups | (idOfCell(cell) << CELL_SHIFT), 28);
  if (hasEvents()) noteEvent(thread, entry, before);
  thread.heldGarbage += updateStatistics(cell, before, after);
  thread.heldEntries++;
  // A short command can make a long value, such as SETBIT or COPY.
  if (after != 0 && formOf(after) == FORM_POINTER) thread.heldNewBytes += footprint(after);
  if (BREAK_FREE_EARLY && before != 0) freeRecord(thread, before);
  return true;
}

/**
 * Removes the record at `slot`. The log can grow beyond the budget, so this only fails at the end of the address space.
 * Then the engine stops, as in a replay, because the caller would report a removal that has not happened.
 */
export function removeReference(thread: Thread, shard: Shard, cell: Cell, hash: u64, record: usize, sequence: u64, slot: usize): void {
  if (!changeReference(thread, shard, cell, hash, record, 0, sequence, true, slot)) unreachable();
}

/** Return the records of a log entry: the new one and the replaced one, or 0. */
// @ts-ignore: decorator
@inline
export function recordAfter(entry: usize): usize {
  return toAddress(load<u32>(entry, 16));
}
// @ts-ignore: decorator
@inline
export function recordBefore(entry: usize): usize {
  return toAddress(load<u32>(entry, 20));
}
/** Returns the cell of a log entry. */
// @ts-ignore: decorator
@inline
export function cellOfEntry(entry: usize): Cell {
  return cellAt((load<u32>(entry, 28) >> CELL_SHIFT) & (CELL_COUNT - 1));
}

/** Updates the statistics of the cell. Returns the bytes of the replaced record. */
// @ts-ignore: decorator
@inline
function updateStatistics(cell: Cell, before: usize, after: usize): u32 {
  if (before != 0 && after != 0) {
    const bytes = footprint(before);
    if (!sameShape(before, after)) {
      const counters = countersOf(cell);
      counters.bytes += <u64>footprint(after) - bytes;
      const expiring = <i32>expires(after) - <i32>expires(before);
      if (expiring != 0) countExpiring(counters, after, expiring);
    }
    return bytes;
  }
  return updateCounters(cell, before, after);
}

function updateCounters(cell: Cell, before: usize, after: usize): u32 {
  const counters = countersOf(cell);
  if (after != 0) {
    counters.bytes += footprint(after);
    countRecord(counters, after, 1);
  }
  if (before == 0) return 0;
  const bytes = footprint(before);
  counters.bytes -= bytes;
  countRecord(counters, before, -1);
  return bytes;
}

/** Whether the unpublished changes of this thread have reached a limit. */
export function shouldPublish(thread: Thread): bool {
  return (
    thread.heldEntries >= BATCH_ENTRIES_MAX ||
    thread.heldGarbage >= BATCH_GARBAGE_BYTES_MAX ||
    thread.heldNewBytes >= BATCH_CONTENT_BYTES_MAX
  );
}

/**
 * Rolls back all entries of the open batch from index `entries` on. The hidden side is then as
 * before, and the new records are freed.
 */
export function rollbackEntries(thread: Thread, shard: Shard, entries: u32): void {
  const hidden = hiddenSide(shard);
  const visible = visibleSide(shard);
  let removals = false;
  while (shard.logEntries > entries) {
    const entry = entryAt(shard, --shard.logEntries);
    const cell = cellOfEntry(entry);
    const side = sideOf(cell, hidden);
    const after = recordAfter(entry);
    const before = recordBefore(entry);
    // A removed key returns to its old slot, or to another free one.
    const hash = load<u64>(entry);
    // Undoing an insertion isn't a removal, so the sequence is 0.
    if (!setReference(thread, side, hash, after, before, 0, true)) unreachable();
    updateStatistics(cell, after, before);
    if (after != 0) {
      freeRecord(thread, after);
    } else {
      restoreRemovals(side, sideOf(cell, visible), hash);
      removals = true;
    }
  }
  if (!removals) return;
  // Restoring has also cleared the removals of the remaining entries in these tables. So note them
  // again.
  for (let index: u32 = 0; index < entries; index++) {
    const entry = entryAt(shard, index);
    if (load<u32>(entry, 16) != 0) continue;
    const side = sideOf(cellOfEntry(entry), hidden);
    noteRemoval(tableOf(side, load<u64>(entry)), load<u64>(entry, 8));
  }
}

export function swapSides(shard: Shard): void {
  atomic.store<u32>(addressOfShard(shard) + offsetof<Shard>('side'), 1 - visibleSide(shard));
}

/**
 * Ends the open batches of all shards that this thread holds, and unlocks the shards. Their writes
 * become visible at once, or gather if the shard is replicated.
 *
 * Returns false if a leadership has ended in the meantime. Everything since the last publication is
 * then rolled back, and the caller runs the commands again. The caller must be in no section,
 * because this waits for readers, at most 1 ms.
 */
export function publishHeld(thread: Thread): bool {
  const held = changetype<Shard>(thread.held);
  if (thread.held == 0) return true;
  thread.held = 0;
  thread.heldGarbage = 0;
  thread.heldNewBytes = 0;
  thread.heldEntries = 0;
  for (let shard = held; addressOfShard(shard) != 0; shard = nextHeld(shard)) {
    if (atomic.load<u32>(addressOfShard(shard)) != shard.batchLeadership) {
      rollbackHeld(thread, held);
      return false;
    }
  }
  let swapped = false;
  const reported = thread.gathered;
  for (let shard = held; addressOfShard(shard) != 0; shard = nextHeld(shard)) {
    if (shard.logEntries == 0) {
      if (BREAK_SWAP_FIRST) swapSides(shard);
      shard.state = STATE_IDLE;
    } else if (shard.replicated) {
      gatherWrites(thread, shard, reported);
    } else {
      if (!BREAK_SWAP_FIRST) swapSides(shard);
      shard.committedSequence = shard.sequence;
      shard.state = STATE_SWAPPED;
      if (hasKeyListeners()) reportChangedKeys(thread, shard);
      if (hasEvents()) reportEvents(thread, shard);
      swapped = true;
      thread.hasFinalWrites = 1;
    }
  }
  let drained: bool = true;
  if (swapped) {
    takeSnapshot(thread);
    drained = waitForDrain(snapshotOf(thread));
  }
  let shard = held;
  while (addressOfShard(shard) != 0) {
    const next = nextHeld(shard);
    if (shard.state == STATE_SWAPPED) {
      // `finishReplay` continues a long replay, and needs the snapshot, too.
      if (!drained || !replayLog(thread, shard)) keepDrainSnapshot(thread, shard);
    }
    unlock(shard);
    shard = next;
  }
  return true;
}

// @ts-ignore: decorator
@inline
function nextHeld(shard: Shard): Shard {
  return changetype<Shard>(toAddress(shard.nextHeld));
}

export function keepDrainSnapshot(thread: Thread, shard: Shard): void {
  memory.copy(drainSnapshot(shard), snapshotOf(thread), 65 * 4);
}

/** Rolls back what the current call, or a command in slices, wrote to a shard. Writes that others had gathered stay. */
export function undoCall(thread: Thread, shard: Shard): void {
  rollbackEntries(thread, shard, shard.openEntries);
  shard.sequence = shard.openSequence;
  shard.state = shard.openEntries == 0 ? STATE_IDLE : STATE_GATHERED;
}

/**
 * Rolls back what this thread wrote since it opened the shards. Writes that others had gathered
 * stay.
 */
function rollbackHeld(thread: Thread, held: Shard): void {
  let shard = held;
  while (addressOfShard(shard) != 0) {
    const next = nextHeld(shard);
    undoCall(thread, shard);
    if (BREAK_SWAP_FIRST) swapSides(shard);
    unlock(shard);
    shard = next;
  }
}
