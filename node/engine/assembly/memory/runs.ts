/**
 * Runs of 4 KiB units. Slabs, large values and buffers consist of them.
 *
 * The heap is filled from both ends. Slabs and the index grow from its start, long values and
 * buffers from its end. Each takes the free run that is nearest to its end. So memory that was used
 * once is used again first. Also, the long values, which compaction can move (compact.ts), are
 * adjacent.
 *
 * The map has a word for each unit. The first and the last unit of a free run contain its length.
 * So a run that is freed finds its free neighbours and joins them. The units of a slab contain the
 * number of its first unit. A tree over all units finds the free run that is nearest to an end.
 * Free memory itself contains none of this data, so it doesn't have to be touched.
 *
 * The allocator's lock protects all of this. A thread that holds it never waits, so every thread
 * can take it at any time.
 *
 * The heap has the length of the arena's budget. Ordinary writes can fill most of it
 * (`budgetUnits`). The rest is a reserve for allocations that must not fail (`must`): removals,
 * values that replace longer ones, logs, and the replay of published batches. The heap grows beyond
 * its end only if the reserve is used up, too.
 */
import { HEAP_RESERVE_PARTS } from '../generated/constants';
import { Header, header, UNIT_BITS, UNIT_BYTES } from '../arena-layout';
import { evictionState } from '../eviction/state';

export const FREE: u32 = 0x80000000;
/**
 * Marks the first and the last unit of a run that is in use and isn't a slab. The word also
 * contains the length.
 */
export const HELD: u32 = 0x40000000;
/** Marks the first unit of a run with a long value. Compaction can move it. */
const MOVABLE: u32 = 0x20000000;
/** The length in the word of a free run, or of a run in use. */
export const LENGTH_MASK: u32 = 0x003fffff;
/** Levels of `allocateRun`. ORDINARY: for a write that can be refused. */
export const ORDINARY: i32 = 0;
/** For work that must not fail. */
export const MUST: i32 = 1;
/** For copies of compaction, which frees as much soon. */
export const COPY: i32 = 2;
/**
 * Units at the end of the address space (4 MiB) that are reserved for allocations that must not
 * fail.
 */
const LAST_RESORT_UNITS: u32 = 1024;

export function lockAllocator(): void {
  const lock: usize = 64 + offsetof<Header>('allocatorLock');
  let turns = 0;
  while (atomic.cmpxchg<u32>(lock, 0, 1) != 0) {
    // The holder never waits, but the system can suspend it. So after a while, leave it the
    // processor.
    if (++turns > 200) {
      atomic.wait<i32>(lock, 1, 20000);
      turns = 0;
    }
  }
}

export function unlockAllocator(): void {
  atomic.store<u32>(64 + offsetof<Header>('allocatorLock'), 0);
}

// @ts-ignore: decorator
@inline
export function mapEntry(address: usize): usize {
  return header().mapStart + ((address >> UNIT_BITS) << 2);
}

/**
 * Bytes of the map, the tree and the descriptions of slabs, for an address space of
 * `reservedBytes`.
 */
export function mapBytes(reservedBytes: f64): f64 {
  const units = <u32>(reservedBytes / <f64>UNIT_BYTES);
  return <f64>units * 8 + <f64>leavesFor(units) * 8 + 32;
}

function leavesFor(units: u32): u32 {
  return <u32>1 << (32 - <u32>clz(units - 1));
}

/** Makes the heap one free run with the length of the budget. The set-up calls this once. */
export function makeHeap(reservedBytes: usize, budgetBytes: f64): void {
  const arena = header();
  const units = <u32>(reservedBytes >> UNIT_BITS);
  arena.treeStart = arena.mapStart + (<usize>units << 2);
  arena.leaves = leavesFor(units);
  // Each 8 units have a description of 32 bytes.
  arena.slabStart = arena.treeStart + (<usize>arena.leaves << 3);
  const wanted = <u32>(budgetBytes / <f64>UNIT_BYTES);
  arena.budgetUnits = wanted - wanted / HEAP_RESERVE_PARTS;
  const space = <u32>((arena.heapEnd - arena.heapStart) >> UNIT_BITS);
  const length = min(wanted, space - min(LAST_RESORT_UNITS, space / 2));
  arena.top = arena.heapStart + (<usize>length << UNIT_BITS);
  arena.lowTouched = arena.heapStart;
  arena.highTouched = arena.top;
  linkFreeRun(arena.heapStart, length);
}

/** Stores the length of the free run that begins at a unit in the tree; 0 if none begins there. */
function setFreeAt(address: usize, units: u32): void {
  const tree = header().treeStart;
  let index = header().leaves + <u32>(address >> UNIT_BITS);
  store<u32>(tree + (<usize>index << 2), units);
  while (index > 1) {
    const longest = max(load<u32>(tree + (<usize>index << 2)), load<u32>(tree + (<usize>(index ^ 1) << 2)));
    index >>= 1;
    if (load<u32>(tree + (<usize>index << 2)) == longest) return;
    store<u32>(tree + (<usize>index << 2), longest);
  }
}

/**
 * Returns the start of the free run of at least `units` that is nearest to an end of the heap, or
 * 0.
 */
export function findRun(units: u32, atEnd: bool): usize {
  const tree = header().treeStart;
  const leaves = header().leaves;
  if (load<u32>(tree, 4) < units) return 0;
  const first: u32 = atEnd ? 1 : 0;
  let index: u32 = 1;
  while (index < leaves) {
    index = (index << 1) | first;
    if (load<u32>(tree + (<usize>index << 2)) < units) index ^= 1;
  }
  return <usize>(index - leaves) << UNIT_BITS;
}

function linkFreeRun(address: usize, units: u32): void {
  keepPositions(address, address + (<usize>units << UNIT_BITS));
  store<u32>(mapEntry(address), FREE | units);
  store<u32>(mapEntry(address + ((<usize>units - 1) << UNIT_BITS)), FREE | units);
  setFreeAt(address, units);
}

/**
 * Compaction continues at the end of a run. If free runs join, that place can be in the middle of
 * the new one, where the map has no valid words. Then it continues at the new end.
 */
function keepPositions(start: usize, end: usize): void {
  const arena = header();
  if (arena.compactAt > start && arena.compactAt < end) arena.compactAt = end;
  if (arena.compactBefore > start && arena.compactBefore < end) arena.compactBefore = end;
}

function unlinkFreeRun(address: usize, units: u32): void {
  store<u32>(mapEntry(address), 0);
  store<u32>(mapEntry(address + ((<usize>units - 1) << UNIT_BITS)), 0);
  setFreeAt(address, 0);
}

/** Whether the budget has room for `units` more. The memory that replays will need is kept free. */
function fitsBudget(units: u32): bool {
  const owed = atomic.load<u32>(64 + offsetof<Header>('owedBytes'));
  const owedUnits = (owed + <u32>UNIT_BYTES - 1) >> UNIT_BITS;
  return header().usedUnits + units + owedUnits <= header().budgetUnits;
}

/** Whether other writes still find this number of bytes. */
export function hasRoom(bytes: u32): bool {
  return fitsBudget(bytes >> UNIT_BITS);
}

/**
 * Whether a record, or the input of a client, can exceed the budget by this number of bytes. Half of the
 * reserve is kept free. The heap must also have room without growing.
 */
export function mayPassBudget(bytes: u32): bool {
  const units = bytes >> UNIT_BITS;
  return longestRun() > units && isSpare(units, 2);
}

/**
 * The same for a buffer that a command needs for its work or its reply. It can take one more quarter of the
 * reserve, so that reads work while clients hold all other memory. The last quarter is for removals and replays.
 */
export function mayUseReserve(bytes: u32): bool {
  const units = bytes >> UNIT_BITS;
  return longestRun() > units && isSpare(units, 1);
}

/** The same for data that grows (growth.ts). It gets only the first quarter, so that removals can still copy their pages. */
export function hasRoomForBookkeeping(bytes: u32): bool {
  const units = bytes >> UNIT_BITS;
  return longestRun() > units && isSpare(units, 3);
}

/** Whether more than the first quarter of the reserve is in use. */
// @ts-ignore: decorator
@inline
export function isPastFirstQuarter(): bool {
  return header().usedUnits > header().budgetUnits && !isSpare(0, 3);
}

function isSpare(units: u32, keptQuarters: u32): bool {
  const arena = header();
  const heapUnits = <u32>((arena.top - arena.heapStart) >> UNIT_BITS);
  const kept = (heapUnits - min(arena.budgetUnits, heapUnits)) * keptQuarters / 4;
  return arena.usedUnits + units + kept <= heapUnits;
}

/**
 * Whether the address space has room for this number of bytes, without the part for allocations
 * that must not fail.
 */
export function hasSpace(bytes: f64): bool {
  const units = <u32>((header().heapEnd - header().heapStart) >> UNIT_BITS);
  const taken = header().usedUnits + LAST_RESORT_UNITS;
  return <f64>taken + bytes / <f64>UNIT_BYTES <= <f64>units;
}

/** Bytes of the heap that were ever used. They stay resident, even after they are freed. */
export function touchedBytes(): f64 {
  const arena = header();
  return <f64>(arena.lowTouched - arena.heapStart) + <f64>(arena.top - arena.highTouched);
}

/**
 * Extends the heap until its last free run has `units`. Returns false if the address space is used
 * up.
 */
function extendHeap(units: u32): bool {
  const arena = header();
  const last = load<u32>(mapEntry(arena.top - UNIT_BYTES));
  const there = last & FREE ? last & ~FREE : 0;
  const more = units - there;
  if ((arena.heapEnd - arena.top) >> UNIT_BITS < more) return false;
  const start = arena.top - (<usize>there << UNIT_BITS);
  if (there != 0) unlinkFreeRun(start, there);
  arena.top += <usize>more << UNIT_BITS;
  linkFreeRun(start, units);
  return true;
}

/** Updates the range between `lowTouched` and `highTouched`, which was never used. */
function noteTouched(start: usize, end: usize, atEnd: bool): void {
  const arena = header();
  if (start >= arena.highTouched || end <= arena.lowTouched) return;
  if (atEnd) arena.highTouched = max(start, arena.lowTouched);
  else arena.lowTouched = min(end, arena.highTouched);
}

/**
 * Returns a run of `units` units, or 0. `atEnd`: near the end of the heap. The caller holds the
 * allocator's lock.
 */
export function allocateRun(units: u32, level: i32, atEnd: bool): usize {
  if (level == ORDINARY && !fitsBudget(units)) {
    evictionState().refusedUnits = max(evictionState().refusedUnits, units);
    return 0;
  }
  if (level == COPY && !isSpare(units, 2)) return 0;
  let run = findRun(units, atEnd);
  if (run == 0) {
    // There is enough free memory, but not in one piece. Compaction will join it.
    if (level == ORDINARY) header().missedUnits = max(header().missedUnits, units);
    if (level != MUST || !extendHeap(units)) return 0;
    run = findRun(units, atEnd);
  }
  const length = load<u32>(mapEntry(run)) & LENGTH_MASK;
  const rest = length - units;
  unlinkFreeRun(run, length);
  if (atEnd) {
    if (rest > 0) linkFreeRun(run, rest);
    run += <usize>rest << UNIT_BITS;
  } else if (rest > 0) {
    linkFreeRun(run + (<usize>units << UNIT_BITS), rest);
  }
  markHeld(run, units, atEnd);
  return run;
}

function markHeld(run: usize, units: u32, atEnd: bool): void {
  store<u32>(mapEntry(run), HELD | units);
  store<u32>(mapEntry(run + ((<usize>units - 1) << UNIT_BITS)), HELD | units);
  noteTouched(run, run + (<usize>units << UNIT_BITS), atEnd);
  header().usedUnits += units;
}

/** Allocates the last `units` of a free run. The caller holds the allocator's lock. */
export function takeEndOf(run: usize, units: u32): usize {
  const length = load<u32>(mapEntry(run)) & LENGTH_MASK;
  unlinkFreeRun(run, length);
  if (length > units) linkFreeRun(run, length - units);
  const start = run + (<usize>(length - units) << UNIT_BITS);
  markHeld(start, units, true);
  return start;
}

export function markMovable(run: usize): void {
  store<u32>(mapEntry(run), load<u32>(mapEntry(run)) | MOVABLE);
}
// @ts-ignore: decorator
@inline
export function isMovable(run: usize): bool {
  return (load<u32>(mapEntry(run)) & MOVABLE) != 0;
}

/** Units of the longest free run. */
export function longestRun(): u32 {
  return load<u32>(header().treeStart, 4);
}

/** Frees a run. The caller holds the allocator's lock. */
export function freeRun(address: usize, length: u32): void {
  let start = address;
  let units = length;
  header().usedUnits -= length;
  header().freedUnits += length;
  if (start > header().heapStart) {
    const before = load<u32>(mapEntry(start - UNIT_BYTES));
    if (before & FREE) {
      const extra = before & ~FREE;
      start -= <usize>extra << UNIT_BITS;
      unlinkFreeRun(start, extra);
      units += extra;
    }
  }
  const end = start + (<usize>units << UNIT_BITS);
  if (end < header().top) {
    const after = load<u32>(mapEntry(end));
    if (after & FREE) {
      unlinkFreeRun(end, after & ~FREE);
      units += after & ~FREE;
    }
  }
  linkFreeRun(start, units);
}
