/**
 * The sweep of a home thread. It removes expired records that readers reported. It also visits its
 * shards step by step, for expired records that nobody reads. Each call makes one batch for each
 * shard.
 */
import { expirePage, isExpiredPage } from './collections/expire-pages';
import { leaveHead, purgeSlice } from './collections/purge';
import { takeReport } from './expired-records';
import { admitWrite, MAY_RUN } from './gate';
import { textScratch, Thread } from './arena-layout';
import { Cell, cellAt, hasExpiring, hasExpiringIn, shardOfCell, sideOf } from './twin/cell';
import { hashBehind, tableOf } from './twin/table-directory';
import { isExpired, versionOf } from './twin/record';
import { isInternalRecord, isLarge } from './twin/record-type';
import { Shard, shardAt } from './twin/shard';
import { hashOfRecord, nextTable, recordAt, Table } from './twin/hash-table';
import { hiddenSide, publishHeld, changeReference } from './twin/twin';

/**
 * How many steps through a shard one call makes. This limits the time, even if nothing has expired. A table without
 * expiring records takes one step.
 */
const STEPS_MAX: u32 = 1024;
const TABLE_STEPS: u32 = 32;
/** The fields of a page take about as long as this number of keys. */
const KEYS_OF_PAGE: u32 = 2;

/**
 * A sweep asks the gate like any other write. If it would have to wait, it skips the shard: reads
 * hide expired keys, and the sweep continues after the next commit (between-batches.ts).
 */
export function canWrite(thread: Thread, shard: Shard): bool {
  return shard.exists != 0 && admitWrite(thread, shard) == MAY_RUN;
}

/** Removes reported records, at most `recordsMax`, and returns their number. */
export function sweepReports(thread: Thread, recordsMax: u32): u32 {
  let removed: u32 = 0;
  const report = textScratch(thread);
  while (removed < recordsMax && takeReport(thread.id, report)) {
    const hash = load<u64>(report);
    const cell = cellAt(load<u32>(report, 16));
    const shard = shardOfCell(cell);
    // The owner is certain only after the shard is locked.
    if (!canWrite(thread, shard) || shardOfCell(cell) != shard) continue;
    const table = tableOf(sideOf(cell, hiddenSide(shard)), hash);
    const record = findVersion(table, hash, load<u64>(report, 8));
    if (record != 0 && isExpired(record, thread.nowMs)) removed += removeRecord(thread, shard, cell, hash, record);
  }
  publishQuietly(thread);
  thread.expired += removed;
  return removed;
}

/** No client waits for a sweep. So it doesn't depend on batches that it only read. */
export function publishQuietly(thread: Thread): void {
  thread.isSweeping = 1;
  publishHeld(thread);
  thread.isSweeping = 0;
}

/** Returns the record with this hash and version, or 0. */
function findVersion(start: Table, hash: u64, version: u64): usize {
  let table = start;
  while (true) {
    const slots = table.groups << 4;
    for (let index: u32 = 0; index < slots; index++) {
      const record = recordAt(table, index);
      if (record != 0 && versionOf(record) == version && hashOfRecord(record) == hash) return record;
    }
    if (table.next == 0) return 0;
    table = nextTable(table);
  }
}

/** Removes the record of a key. Its pages become garbage. This can move the slots of other keys. */
export function removeRecord(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  record: usize,
): u32 {
  const sequence = shard.sequence + 1;
  if (!changeReference(thread, shard, cell, hash, record, 0, sequence, true, 0)) return 0;
  if (isLarge(record)) leaveHead(thread, shard, cell, record, 0, sequence);
  shard.sequence = sequence;
  return 1;
}

/**
 * Continues the walk through a shard. Returns how many records it removed. Several pages of large collections count as
 * one.
 */
export function sweepShard(thread: Thread, id: u32, recordsMax: u32): u32 {
  const shard = shardAt(id);
  const hasWork = hasExpiring(shard);
  shard.isSweepBehind = hasWork ? 1 : 0;
  if (!hasWork || !canWrite(thread, shard)) return 0;
  let removed: u32 = 0;
  let steps: u32 = 0;
  for (let cells = shard.endCell - shard.firstCell; cells > 0; ) {
    const cell = cellAt(shard.sweepCell);
    let next: u64 = 0;
    if (hasExpiringIn(cell)) {
      const side = sideOf(cell, hiddenSide(shard));
      steps += tableOf(side, shard.sweepHash).expiring == 0 ? 1 : TABLE_STEPS;
      removed += sweepTable(thread, shard, cell, shard.sweepHash, recordsMax - removed);
      if (removed >= recordsMax) break;
      next = hashBehind(side, shard.sweepHash);
    }
    shard.sweepHash = next;
    if (next == 0) {
      shard.sweepCell = shard.sweepCell + 1 < shard.endCell ? shard.sweepCell + 1 : shard.firstCell;
      cells--;
    }
    if (steps >= STEPS_MAX) break;
  }
  shard.isSweepBehind = removed >= recordsMax ? 1 : 0;
  publishQuietly(thread);
  return removed;
}

/** Sweeps a whole cell, for memory that is needed soon. */
export function sweepCell(thread: Thread, shard: Shard, cell: Cell, recordsMax: u32): u32 {
  let removed: u32 = 0;
  let hash: u64 = 0;
  do {
    removed += sweepTable(thread, shard, cell, hash, recordsMax - removed);
    hash = hashBehind(sideOf(cell, hiddenSide(shard)), hash);
  } while (hash != 0 && removed < recordsMax);
  return removed;
}

function sweepTable(thread: Thread, shard: Shard, cell: Cell, hash: u64, recordsMax: u32): u32 {
  const side = sideOf(cell, hiddenSide(shard));
  let removed: u32 = 0;
  let hasRoomForPages: bool = true;
  let table = tableOf(side, hash);
  while (true) {
    const slots: u32 = table.expiring == 0 ? 0 : table.groups << 4;
    let isMoved: bool = false;
    for (let index: u32 = 0; index < slots && removed < recordsMax && !isMoved; index++) {
      const record = recordAt(table, index);
      if (record == 0 || !isExpired(record, thread.nowMs)) continue;
      if (isInternalRecord(record) && isExpiredPage(record)) {
        // Without memory, pages wait for the next walk. This one must go on, because other records can free some.
        if (!hasRoomForPages) continue;
        hasRoomForPages = expirePage(thread, shard, cell, record);
        isMoved = true;
        if (hasRoomForPages) removed += KEYS_OF_PAGE;
        continue;
      }
      if (isInternalRecord(record)) {
        removed += purgeSlice(thread, shard, cell, record, recordsMax - removed);
        continue;
      }
      isMoved = isLarge(record);
      thread.expired += removeRecord(thread, shard, cell, hashOfRecord(record), record);
      removed++;
    }
    // New internal records can have moved all others, so begin again.
    if (isMoved) table = tableOf(side, hash);
    else if (table.next == 0 || removed >= recordsMax) return removed;
    else table = nextTable(table);
  }
}
