/**
 * Cells. A cell contains the index of all keys in 16 adjacent slots, on two sides. A shard is a
 * range of cells.
 *
 * A table contains the owner of each cell. So splitting a shard only changes this table, and moves
 * no data. The mutex of the owner protects the cell, and the owner determines which side is
 * visible.
 *
 * Load the owner inside a read section. A split can change it in the meantime, but both shards then
 * wait for this section before the next write (split.ts). So the old owner remains valid until the
 * section ends. Code outside of a section must lock the shard and then load the owner again.
 */
import { CELL_COUNT, DATABASES, SHARED_ARRIVAL_EVENT, SHARED_ARRIVAL_WAITERS } from '../generated/constants';
import {
  ARRIVALS,
  CELL_COUNTERS,
  CELL_COUNTERS_STRIDE,
  CELL_OWNERS,
  CELL_STRIDE,
  CELLS,
  DATABASE_COUNTERS,
  KEY_ARRIVAL_COUNTERS,
  KEY_ARRIVALS,
  Thread,
} from '../arena-layout';
import { slotOf } from '../memory/hash';
import { databaseOf, slotOfDatabase } from '../memory/key-length';
import { expires, expiryOf, isInDatabase, keyLength } from './record';
import { isInternalRecord } from './record-type';
import { idOfShard, Shard, shardAt } from './shard';
import { dropSide, makeSide, Side } from './table-directory';

/** A cell has 2^4 slots. */
const SLOT_BITS: u32 = 4;

/** A cell consists of two objects of the class `Side`. `sideOf` returns them. */
@unmanaged
export class Cell {
  sides: u64;
}

/** The counters of a cell. They include uncommitted changes. */
@unmanaged
export class CellCounters {
  /** Number of keys. */
  keys: u32;
  /** Number of keys with an expiry. */
  expiring: u32;
  /** Memory of all records. */
  bytes: u64;
  /** Number of internal records, and of those with an expiry. They don't count as keys. */
  pages: u32;
  expiringPages: u32;
  /** Number of purge records, which name garbage (collections/purge.ts). */
  purges: u32;
}

// @ts-ignore: decorator
@inline
export function cellAt(id: u32): Cell {
  return changetype<Cell>(CELLS + <usize>id * CELL_STRIDE);
}
// @ts-ignore: decorator
@inline
export function idOfCell(cell: Cell): u32 {
  return <u32>((changetype<usize>(cell) - CELLS) / CELL_STRIDE);
}
// @ts-ignore: decorator
@inline
export function cellOfSlot(slot: u32): Cell {
  return cellAt(slot >> SLOT_BITS);
}
// @ts-ignore: decorator
@inline
export function cellOfKey(key: usize, length: u32): Cell {
  return cellOfSlot(slotOf(key, length));
}

// @ts-ignore: decorator
@inline
export function sideOf(cell: Cell, side: u32): Side {
  return changetype<Side>(changetype<usize>(cell) + (<usize>side << 4));
}
// @ts-ignore: decorator
@inline
export function countersOf(cell: Cell): CellCounters {
  return changetype<CellCounters>(CELL_COUNTERS + <usize>idOfCell(cell) * CELL_COUNTERS_STRIDE);
}

/**
 * Counts a list or a sorted set that appears. Clients that wait for elements then run their commands again
 * (collections/blocking.ts). Their threads wait on a word that rises with each arrival (arrival-wake.ts).
 */
export function countArrival(cell: Cell, hash: u64): void {
  atomic.add<u32>(KEY_ARRIVALS + (<usize>arrivalCounterOf(hash) << 2), 1);
  atomic.add<u32>(ARRIVALS + (<usize>idOfCell(cell) << 2), 1);
  if (atomic.load<u32>(SHARED_ARRIVAL_WAITERS) == 0) return;
  atomic.add<u32>(SHARED_ARRIVAL_EVENT, 1);
  atomic.notify(SHARED_ARRIVAL_EVENT, -1);
}
export function arrivalCounterOf(hash: u64): u32 {
  return <u32>hash & (KEY_ARRIVAL_COUNTERS - 1);
}
export function arrivalsAt(counter: u32): u32 {
  return atomic.load<u32>(KEY_ARRIVALS + (<usize>counter << 2));
}
export function arrivalsIn(cell: Cell): u32 {
  return atomic.load<u32>(ARRIVALS + (<usize>idOfCell(cell) << 2));
}

/**
 * The counters of a database other than 0. All its keys are in one cell, whose counters include them.
 * The owner of this cell protects them.
 */
@unmanaged
export class DatabaseCounters {
  keys: u32;
  /** Number of keys with an expiry. */
  expiring: u32;
}

export function countersOfDatabase(database: u32): DatabaseCounters {
  return changetype<DatabaseCounters>(DATABASE_COUNTERS + (<usize>database << 3));
}

/** Counts a record. `by`: 1 if it was added, -1 if it was removed. */
// @ts-ignore: decorator
@inline
export function countRecord(counters: CellCounters, record: usize, by: i32): void {
  if (isInternalRecord(record)) {
    counters.pages += by;
    countExpiring(counters, record, expires(record) ? by : 0);
    return;
  }
  counters.keys += by;
  if (isInDatabase(record)) countersOfDatabase(databaseOf(keyLength(record))).keys += by;
  if (expires(record)) countExpiring(counters, record, by);
}

/** Counts a record that gets an expiry (1) or loses it (-1). */
export function countExpiring(counters: CellCounters, record: usize, by: i32): void {
  if (isInternalRecord(record)) {
    counters.expiringPages += by;
    if (expires(record) && expiryOf(record) == 0) counters.purges += by;
    return;
  }
  counters.expiring += by;
  if (isInDatabase(record)) countersOfDatabase(databaseOf(keyLength(record))).expiring += by;
}

// @ts-ignore: decorator
@inline
function ownerOf(id: u32): Shard {
  return shardAt(load<u16>(CELL_OWNERS + (<usize>id << 1)));
}
/** Returns the shard that owns a cell. See above for how long this is valid. */
// @ts-ignore: decorator
@inline
export function shardOfCell(cell: Cell): Shard {
  return ownerOf(idOfCell(cell));
}
// @ts-ignore: decorator
@inline
export function shardOfSlot(slot: u32): Shard {
  return ownerOf(slot >> SLOT_BITS);
}

/** Makes both sides of an empty cell. Returns false if there is no memory. */
export function makeSides(thread: Thread, cell: Cell): bool {
  if (!makeSide(thread, sideOf(cell, 0))) return false;
  if (makeSide(thread, sideOf(cell, 1))) return true;
  dropSide(thread, sideOf(cell, 0));
  return false;
}

/** Frees both sides of a cell, but not the records. */
export function dropSides(thread: Thread, cell: Cell): void {
  dropSide(thread, sideOf(cell, 0));
  dropSide(thread, sideOf(cell, 1));
  const counters = countersOf(cell);
  counters.keys = 0;
  counters.expiring = 0;
  counters.bytes = 0;
  counters.pages = 0;
  counters.expiringPages = 0;
  counters.purges = 0;
  for (let database: u32 = 1; database < DATABASES; database++) {
    if (cellOfSlot(slotOfDatabase(database)) != cell) continue;
    countersOfDatabase(database).keys = 0;
    countersOfDatabase(database).expiring = 0;
  }
}

/** Makes a shard the owner of the cells from `first` to `end`, without `end`. */
export function assignCells(shard: Shard, first: u32, end: u32): void {
  const id = <u16>idOfShard(shard);
  for (let cell = first; cell < end; cell++) {
    atomic.store<u16>(CELL_OWNERS + (<usize>cell << 1), id);
  }
  shard.firstCell = first;
  shard.endCell = end;
  shard.sweepCell = first;
  shard.sweepHash = 0;
}

/** Divides the cells equally among the shards of a new cluster, as `slotToShard` does in JavaScript. */
export function divideCells(shards: u32): void {
  for (let id: u32 = 0; id < shards; id++) {
    assignCells(shardAt(id), firstCellOf(id, shards), firstCellOf(id + 1, shards));
  }
}

function firstCellOf(shard: u32, shards: u32): u32 {
  return (shard * CELL_COUNT + shards - 1) / shards;
}

// ── Statistics of a shard: the sums of its cells, with uncommitted changes ──

export function storedKeys(shard: Shard): u32 {
  let keys: u32 = 0;
  for (let id = shard.firstCell; id < shard.endCell; id++) keys += countersOf(cellAt(id)).keys;
  return keys;
}
export function expiringKeys(shard: Shard): u32 {
  let keys: u32 = 0;
  for (let id = shard.firstCell; id < shard.endCell; id++) keys += countersOf(cellAt(id)).expiring;
  return keys;
}
/** Whether a record of the shard has an expiry. Internal records count, too. */
export function hasExpiring(shard: Shard): bool {
  for (let id = shard.firstCell; id < shard.endCell; id++) {
    if (hasExpiringIn(cellAt(id))) return true;
  }
  return false;
}
export function hasExpiringIn(cell: Cell): bool {
  const counters = countersOf(cell);
  return (counters.expiring | counters.expiringPages) != 0;
}
export function storedBytes(shard: Shard): u64 {
  let bytes: u64 = 0;
  for (let id = shard.firstCell; id < shard.endCell; id++) bytes += countersOf(cellAt(id)).bytes;
  return bytes;
}

// ── Positions: a cell and the leading bits of a hash, in one number ──

/** Number of leading bits of a hash that a position contains. */
const HASH_BITS: u64 = 52;
/** The lowest bits of a hash, which a position doesn't contain. */
const REST_BITS: u64 = 12;
/** The smallest difference between hashes that positions distinguish. */
export const HASH_STEP: u64 = 1 << REST_BITS;

export function positionOf(cell: u32, hash: u64): u64 {
  return (<u64>cell << HASH_BITS) | (hash >> REST_BITS);
}
export function cellOfPosition(position: u64): u32 {
  return <u32>(position >> HASH_BITS);
}
/** Returns the first hash at a position. */
export function hashOfPosition(position: u64): u64 {
  return position << REST_BITS;
}

/** Returns the position behind a step of a cell. `next` is the next hash, or 0 at the end. */
export function positionBehind(cell: u32, next: u64): u64 {
  return next == 0 ? positionOf(cell + 1, 0) : positionOf(cell, next);
}

/** Return the first and the last hash of a cell that are in the range between two positions. */
export function firstHashIn(cell: u32, first: u64): u64 {
  return cell == cellOfPosition(first) ? hashOfPosition(first) : 0;
}
export function lastHashIn(cell: u32, last: u64): u64 {
  return cell == cellOfPosition(last) ? hashOfPosition(last) + HASH_STEP - 1 : u64.MAX_VALUE;
}

/** Returns the position where a scan of a shard continues. The cursor 0 begins it. */
export function startOfScan(shard: Shard, cursor: u64): u64 {
  return max(cursor, positionOf(shard.firstCell, 0));
}

/**
 * The same for a scan of one database. Except for database 0, it only visits one cell. `DATABASES`
 * means all databases.
 */
export function startInDatabase(shard: Shard, cursor: u64, database: u32): u64 {
  const start = startOfScan(shard, cursor);
  if (database == 0 || database == DATABASES) return start;
  return max(start, positionOf(idOfCell(cellOfSlot(slotOfDatabase(database))), 0));
}
/** Returns the position where such a scan ends. */
export function endInDatabase(shard: Shard, database: u32): u64 {
  const end = positionOf(shard.endCell, 0);
  if (database == 0 || database == DATABASES) return end;
  return min(end, positionOf(idOfCell(cellOfSlot(slotOfDatabase(database))) + 1, 0));
}
