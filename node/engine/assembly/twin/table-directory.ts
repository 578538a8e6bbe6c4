/**
 * One side of the index: a directory of tables, selected by the leading bits of the hash
 * (extendible hashing). A full table splits into two. The directory doubles if the table uses all
 * of its bits. At the greatest depth, tables form chains instead. So growth moves at most about 900
 * references at once, whatever the size of the data.
 *
 * Each side grows independently, so the two sides can have different shapes.
 */
import { DIRECTORY_DEPTH_MAX, TABLE_GROUPS_MAX } from '../generated/constants';
import { Header, KIND_INDEX, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { grossBytes } from '../memory/classes';
import { toAddress, toReference } from '../memory/references';
import { isClosed } from '../memory/slabs';
import { mayMoveMore, MOVED_DIRECTORY, MOVED_TABLE, noteMoved } from './moved';
import {
  addressOfTable,
  bytesOfTable,
  copyTable,
  findKey,
  findRecord,
  freeTable,
  groupsFor,
  hashOfRecord,
  makeTable,
  nextGroups,
  nextTable,
  noteRemoval,
  addRecord,
  rebuildTable,
  recordAt,
  removeSlot,
  replaceRecord,
  usableSlots,
  Table,
  tableAt,
  tableOfSlot,
  touchRecords,
} from './hash-table';

@unmanaged
export class Side {
  /** Reference to a list with references to 2^depth tables (`tablesOf`). */
  tables: u32;
  depth: u32;
  /** Bytes by which this side has grown, and by which the other one will grow at the replay. */
  owedBytes: u32;
  /** The list itself, while it has one entry. So most small sides need no further memory. */
  onlyTable: u32;
}

// @ts-ignore: decorator
@inline
export function directoryIndex(hash: u64, depth: u32): u32 {
  // A shift by 64 would be a shift by 0, so shift twice.
  return <u32>(hash >> 1 >> (63 - depth));
}
// @ts-ignore: decorator
@inline
export function tablesOf(side: Side): usize {
  return toAddress(side.tables);
}
// @ts-ignore: decorator
@inline
export function tableOf(side: Side, hash: u64): Table {
  return tableAt(toAddress(load<u32>(tablesOf(side) + (<usize>directoryIndex(hash, side.depth) << 2))));
}

/**
 * Makes an empty side. It uses the reserve, so that a full node can begin a copy of another shard. Returns false if
 * the address space is used up.
 */
export function makeSide(thread: Thread, side: Side): bool {
  const table = makeTable(thread, 1, 0, true);
  if (addressOfTable(table) == 0) return false;
  side.onlyTable = toReference(addressOfTable(table));
  side.tables = toReference(changetype<usize>(side) + offsetof<Side>('onlyTable'));
  side.depth = 0;
  side.owedBytes = 0;
  return true;
}

/** Frees the directory and the tables, but not the records. */
export function dropSide(thread: Thread, side: Side): void {
  const entries: u32 = 1 << side.depth;
  let index: u32 = 0;
  while (index < entries) {
    let table = tableAt(toAddress(load<u32>(tablesOf(side) + (<usize>index << 2))));
    index += <u32>1 << (side.depth - table.depth);
    while (addressOfTable(table) != 0) {
      const next = nextTable(table);
      freeTable(thread, table);
      table = next;
    }
  }
  freeDirectory(thread, side);
  side.tables = 0;
  side.depth = 0;
  endReservation(side);
}

function freeDirectory(thread: Thread, side: Side): void {
  if (side.depth > 0) free(thread, tablesOf(side), 4 << side.depth, KIND_INDEX);
}

/** Returns the slot of a key, or 0. */
// @ts-ignore: decorator
@inline
export function findSlot(side: Side, hash: u64, key: usize, length: u32): usize {
  return findKey(tableOf(side, hash), hash, key, length);
}

/**
 * Changes the reference of a key from `before` to `after` (0: absent), on a hidden side. Returns
 * false if there is no memory. Nothing has changed then. With `must`, this never fails. `known`:
 * the slot of the key, if the caller has just found it.
 */
export function setReference(
  thread: Thread,
  side: Side,
  hash: u64,
  before: usize,
  after: usize,
  sequence: u64,
  must: bool,
  known: usize = 0,
): bool {
  const table = tableOf(side, hash);
  if (before == 0) return insertReference(thread, side, hash, after, must);
  const slot = known != 0 ? known : findRecord(table, hash, before);
  // The reference must exist here. If it doesn't, the two sides differ, and continuing would damage
  // data.
  if (slot == 0) unreachable();
  const owner = table.next == 0 ? table : tableOfSlot(table, slot);
  if (after != 0) {
    replaceRecord(owner, slot, after);
  } else {
    removeSlot(owner, slot, sequence);
    noteRemoval(table, sequence);
  }
  return true;
}

/**
 * Called after the rollback of a removal. The tables have noted the removal, which never happened.
 * So this copies the highest real removals from the visible side. It visits all tables that cover
 * `hash`, or that were split from such a table.
 */
export function restoreRemovals(side: Side, visible: Side, hash: u64): void {
  const from = tableOf(visible, hash);
  const first = firstHash(hash, min(from.depth, tableOf(side, hash).depth));
  const last = lastHash(hash, min(from.depth, tableOf(side, hash).depth));
  let at = first;
  while (true) {
    const table = tableOf(side, at);
    table.removal = highestRemoval(visible, firstHash(at, table.depth), lastHash(at, table.depth));
    const end = lastHash(at, table.depth);
    if (end >= last) return;
    at = end + 1;
  }
}

/**
 * Returns the highest sequence of a removal in all tables that cover a hash from `first` to `last`.
 */
export function highestRemoval(side: Side, first: u64, last: u64): u64 {
  let highest: u64 = 0;
  let at = first;
  while (true) {
    const table = tableOf(side, at);
    highest = max(highest, table.removal);
    const end = lastHash(at, table.depth);
    if (end >= last) return highest;
    at = end + 1;
  }
}

/**
 * Notes a removal in all tables that cover a hash from `first` to `last`. This is also safe on a
 * visible side.
 */
export function raiseRemovals(side: Side, first: u64, last: u64, sequence: u64): void {
  let at = first;
  while (true) {
    const table = tableOf(side, at);
    noteRemoval(table, sequence);
    const end = lastHash(at, table.depth);
    if (end >= last) return;
    at = end + 1;
  }
}

/** Return the first and the last hash that share the leading `depth` bits of `hash`. */
function firstHash(hash: u64, depth: u32): u64 {
  return depth == 0 ? 0 : (hash >> (64 - depth)) << (64 - depth);
}
function lastHash(hash: u64, depth: u32): u64 {
  return depth == 0 ? u64.MAX_VALUE : hash | (u64.MAX_VALUE >> depth);
}

function insertReference(thread: Thread, side: Side, hash: u64, record: usize, must: bool): bool {
  while (true) {
    let table = tableOf(side, hash);
    while (table.used >= usableSlots(table.groups) && table.next != 0) table = nextTable(table);
    if (table.used < usableSlots(table.groups)) {
      addRecord(table, hash, record);
      return true;
    }
    if (!growTable(thread, side, hash, table, must)) return false;
  }
}

/** Makes room in place of a full table. */
function growTable(thread: Thread, side: Side, hash: u64, table: Table, must: bool): bool {
  // Many slots are only marked as deleted. A new table of the same size doesn't have these marks.
  if (table.live < usableSlots(table.groups) - (usableSlots(table.groups) >> 2)) {
    return resizeTable(thread, side, hash, table, table.groups, must);
  }
  if (table.groups < TABLE_GROUPS_MAX) {
    return resizeTable(thread, side, hash, table, nextGroups(table.groups), must);
  }
  if (table.depth < DIRECTORY_DEPTH_MAX) return splitTable(thread, side, hash, table, must);
  const link = makeTable(thread, nextGroups(0), table.depth, must);
  if (addressOfTable(link) == 0) return false;
  table.next = toReference(addressOfTable(link));
  reserveForReplay(side, grossBytes(bytesOfTable(link.groups)), must);
  return true;
}

/** Reserves memory in the budget that the other side will need at its replay. */
function reserveForReplay(side: Side, bytes: u32, must: bool): void {
  if (must) return;
  atomic.add<u32>(64 + offsetof<Header>('owedBytes'), bytes);
  side.owedBytes += bytes;
}

/** Whether any side has reserved memory. Only growing sides do. */
// @ts-ignore: decorator
@inline
export function hasReservations(): bool {
  return atomic.load<u32>(64 + offsetof<Header>('owedBytes')) != 0;
}

/** Called after the replay: the other side has its memory, so ends the reservation. */
export function endReservation(side: Side): void {
  if (side.owedBytes == 0) return;
  atomic.sub<u32>(64 + offsetof<Header>('owedBytes'), side.owedBytes);
  side.owedBytes = 0;
}

function resizeTable(
  thread: Thread,
  side: Side,
  hash: u64,
  table: Table,
  groups: u32,
  must: bool,
): bool {
  const old = table.groups;
  const reference = toReference(addressOfTable(table));
  const head = tableOf(side, hash);
  const rebuilt = rebuildTable(thread, table, groups, must);
  if (addressOfTable(rebuilt) == 0) return false;
  if (groups > old) reserveForReplay(side, grossBytes(bytesOfTable(groups)) - grossBytes(bytesOfTable(old)), must);
  if (toReference(addressOfTable(head)) == reference) {
    setDirectoryEntries(side, hash, rebuilt, rebuilt.depth);
    return true;
  }
  let link = head;
  while (link.next != reference) link = nextTable(link);
  link.next = toReference(addressOfTable(rebuilt));
  return true;
}

/** Lets all directory entries that share the first `depth` bits of `hash` refer to a table. */
function setDirectoryEntries(side: Side, hash: u64, table: Table, depth: u32): void {
  const span = side.depth - depth;
  const first = (directoryIndex(hash, side.depth) >> span) << span;
  const count = <u32>1 << span;
  for (let index: u32 = 0; index < count; index++) {
    store<u32>(tablesOf(side) + (<usize>(first + index) << 2), toReference(addressOfTable(table)));
  }
}

function splitTable(thread: Thread, side: Side, hash: u64, table: Table, must: bool): bool {
  if (table.depth == side.depth && !doubleDirectory(thread, side, must)) return false;
  const depth = table.depth + 1;
  const groups = groupsFor((table.live >> 1) + (table.live >> 4));
  let low = makeTable(thread, groups, depth, must);
  if (addressOfTable(low) == 0) return false;
  let high = makeTable(thread, groups, depth, must);
  if (addressOfTable(high) == 0) {
    freeTable(thread, low);
    return false;
  }
  low.removal = table.removal;
  high.removal = table.removal;
  touchRecords(thread, table);
  const slots = table.groups << 4;
  for (let index: u32 = 0; index < slots; index++) {
    const record = recordAt(table, index);
    if (record == 0) continue;
    const ofRecord = hashOfRecord(record);
    const isHigh = ((ofRecord >> (64 - depth)) & 1) != 0;
    let to = isHigh ? high : low;
    if (to.used >= usableSlots(to.groups)) {
      const larger = rebuildTable(thread, to, nextGroups(to.groups), must);
      if (addressOfTable(larger) == 0) {
        freeTable(thread, low);
        freeTable(thread, high);
        return false;
      }
      if (isHigh) high = larger;
      else low = larger;
      to = larger;
    }
    addRecord(to, ofRecord, record);
  }
  const bit = <u64>1 << (64 - depth);
  setDirectoryEntries(side, hash & ~bit, low, depth);
  setDirectoryEntries(side, hash | bit, high, depth);
  reserveForReplay(
    side,
    grossBytes(bytesOfTable(low.groups)) +
      grossBytes(bytesOfTable(high.groups)) -
      grossBytes(bytesOfTable(table.groups)),
    must,
  );
  freeTable(thread, table);
  return true;
}

/** Doubles the directory. Each table then has twice as many entries. */
function doubleDirectory(thread: Thread, side: Side, must: bool): bool {
  const entries: u32 = 1 << side.depth;
  const tables = allocate(thread, entries << 3, KIND_INDEX, must);
  if (tables == 0) return false;
  for (let index: u32 = 0; index < entries; index++) {
    const table = load<u32>(tablesOf(side) + (<usize>index << 2));
    store<u32>(tables + (<usize>index << 3), table);
    store<u32>(tables + (<usize>index << 3), table, 4);
  }
  reserveForReplay(side, grossBytes(entries << 3), must);
  freeDirectory(thread, side);
  side.tables = toReference(tables);
  side.depth++;
  return true;
}

/** Returns a smaller size if a table is at least half empty, otherwise its current size. */
function shrunkGroups(table: Table): u32 {
  const wanted = groupsFor(table.live + (table.live >> 2));
  return table.next == 0 && wanted << 1 <= table.groups ? wanted : table.groups;
}

/**
 * Replaces tables that are mostly empty, or that compaction must move, from the table at `hash` up
 * to the hash `last`.
 *
 * Readers can use the side in the meantime. They see either the old table or the new one, with the
 * same entries. The old tables are freed later (moved.ts). Both sides must be equal, and the caller
 * holds the mutex. If there is no memory for a copy, the table stays. If the slice is full, the
 * caller repeats the range.
 */
export function renewTables(thread: Thread, side: Side, hash: u64, last: u64): void {
  let at = hash;
  while (true) {
    let before = tableAt(0);
    let table = tableOf(side, at);
    const end = lastHash(at, table.depth);
    while (addressOfTable(table) != 0) {
      const groups = shrunkGroups(table);
      if (groups != table.groups || isClosed(addressOfTable(table))) {
        // After a rollback, one side can have any number of tables where the other has one.
        if (!mayMoveMore(thread)) return;
        const renewed = copyTable(thread, table, groups, false);
        if (addressOfTable(renewed) == 0) return;
        if (addressOfTable(before) == 0) setDirectoryEntries(side, at, renewed, renewed.depth);
        else before.next = toReference(addressOfTable(renewed));
        noteMoved(thread, addressOfTable(table) | MOVED_TABLE);
        table = renewed;
      }
      before = table;
      table = nextTable(table);
    }
    if (end >= last) return;
    at = end + 1;
  }
}

/** Does the same for the directory itself. */
export function renewDirectory(thread: Thread, side: Side): void {
  const bytes: u32 = 4 << side.depth;
  if (side.depth == 0 || !isClosed(tablesOf(side))) return;
  const tables = allocate(thread, bytes, KIND_INDEX, false);
  if (tables == 0) return;
  memory.copy(tables, tablesOf(side), bytes);
  noteMoved(thread, tablesOf(side) | MOVED_DIRECTORY);
  noteMoved(thread, <usize>bytes);
  side.tables = toReference(tables);
}

/** Returns the first hash behind the table at `hash`; 0 if this is the last table. */
export function hashBehind(side: Side, hash: u64): u64 {
  return lastHash(hash, tableOf(side, hash).depth) + 1;
}
