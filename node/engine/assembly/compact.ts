/**
 * Compaction joins free memory that is scattered over the heap, and reclaims the unused parts of
 * slabs and tables.
 *
 * It works in slices, so that clients are served in between. It starts only if there is enough to
 * gain. It has two phases:
 * - SLIDE moves long values towards the end of the heap, each into the gap behind it. So the gaps
 *   join.
 * - WALK closes slabs that their objects don't need. Then it visits all shards and moves records
 *   and tables out of these slabs. It also shrinks tables that are mostly empty.
 *
 * Only one thread compacts at a time. Readers can read what is being moved (twin/relocate.ts).
 */
import { BREAK_FREE_MOVED, CELL_COUNT, CHECK_HEAP, COMPACT_EAGERLY, COMPACT_TRIES_MAX } from './generated/constants';
import { Header, header, Thread, threadAt, UNIT_BITS, UNIT_BYTES } from './arena-layout';
import { mustReturnReserve } from './compression/borrowed-memory';
import { needsFreeUnits } from './eviction/memory-need';
import { countRun, flushMagazines } from './memory/allocator';
import { isGrowthStopped } from './memory/growth';
import {
  FREE,
  findRun,
  freeRun,
  HELD,
  isMovable,
  lockAllocator,
  longestRun,
  mapEntry,
  takeEndOf,
  unlockAllocator,
} from './memory/runs';
import { closeSlabs, neededSlabUnits, openSlabs, unitsOfWord } from './memory/slabs';
import { endMoving, freeMoved } from './twin/moved';
import {
  RELOCATE_BUSY,
  RELOCATED,
  relocateRun,
  relocateTables,
} from './twin/relocate';
import { cellAt, countersOf, shardOfCell } from './twin/cell';
import { EXISTS, Shard, STATE_FROZEN, STATE_GATHERED } from './twin/shard';
import { LOG_ENTRIES_KEPT, LOG_ENTRY_BYTES } from './twin/twin';

const IDLE: u32 = 0;
const SLIDE: u32 = 1;
const WALK: u32 = 2;
/** All moves are finished. Only the old copies must still be freed. */
const LAST: u32 = 3;

const COMPACTOR: usize = 64 + offsetof<Header>('compactor');

/**
 * Longest pause after attempts that gained nothing, in calls. A thread makes ten calls a second.
 */
const PAUSE_CALLS_MAX: u32 = 8;
/** Calls after which an idle thread returns its spare objects. */
const FLUSH_CALLS: u32 = 4;
/** How often one compaction alternates between long values and slabs. */
const ROUNDS_MAX: u32 = 4;
/** Index memory for each key in well-filled tables, and for an empty cell. */
const INDEX_BYTES_OF_KEY: u64 = 24;
const INDEX_BYTES_OF_CELL: u64 = 256;

/** Does one slice of work. Returns true if there is more to do soon. */
export function compactHeap(thread: Thread): bool {
  const arena = header();
  if (!becomeCompactor(thread)) return false;
  // Some readers can still see an old copy. Until they leave, other work can continue.
  if (!freeMoved(thread)) return true;
  if (arena.compactPhase == SLIDE) slideLongValue(thread);
  else if (arena.compactPhase == WALK && !walkTables(thread)) {
    // The replication home continues after the commit (between-batches.ts).
    atomic.store<u32>(COMPACTOR, 0);
    return false;
  }
  if (thread.moved != 0) {
    endMoving(thread);
    if (BREAK_FREE_MOVED) freeMoved(thread);
    return true;
  }
  if (arena.compactPhase != LAST) return true;
  endCompaction();
  atomic.store<u32>(COMPACTOR, 0);
  return false;
}

/** Returns whether this thread compacts now. It can begin a compaction, or continue one that has waited for a batch. */
function becomeCompactor(thread: Thread): bool {
  const compactor = atomic.load<u32>(COMPACTOR);
  if (compactor == thread.id + 1) return true;
  // This thread can have compressed values between two batches.
  freeMoved(thread);
  const hasBegun = compactor != 0 || header().compactPhase != IDLE;
  // The spare objects of this thread can be the last objects in a slab.
  if (hasBegun || ++thread.rests % FLUSH_CALLS == 0) flushMagazines(thread);
  if (!(hasBegun || shouldStart()) || atomic.cmpxchg<u32>(COMPACTOR, 0, thread.id + 1) != 0) return false;
  if (header().compactPhase == IDLE) beginCompaction(thread);
  return true;
}

/** Any thread can ask, so the answer is only a hint. */
export function isCompactionAt(shard: Shard): bool {
  const cell = header().compactCell;
  return header().compactPhase == WALK && cell >= shard.firstCell && cell < shard.endCell;
}

// ── Whether there is something to gain ──

function heapUnits(): u32 {
  return <u32>((header().top - header().heapStart) >> UNIT_BITS);
}

/**
 * Whether there is enough free memory for the longest values, but not in one piece. `parts`:
 * eighths of the free memory that one run should have.
 */
function isInPieces(parts: u32): bool {
  if (COMPACT_EAGERLY) return true;
  const arena = header();
  const free = heapUnits() - arena.usedUnits;
  const longest = longestRun();
  const values = (arena.valueBytesMax >> UNIT_BITS) * 2;
  const wanted = max(arena.missedUnits, min(values, free / 8 * parts));
  return longest < wanted && longest + longest / 8 < free;
}

/** Units that slabs and tables occupy but don't need. */
function wastedUnits(): u32 {
  const arena = header();
  const needed = neededSlabUnits();
  const inSlabs = arena.slabUnits > needed ? arena.slabUnits - needed : 0;
  let dense: u64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) {
    const shard = shardOfCell(cellAt(id));
    if (shard.exists != EXISTS) continue;
    dense += (countersOf(cellAt(id)).keys + countersOf(cellAt(id)).pages) * INDEX_BYTES_OF_KEY + INDEX_BYTES_OF_CELL;
    if (id == shard.firstCell) dense += LOG_ENTRIES_KEPT * LOG_ENTRY_BYTES;
  }
  const index = <u64>max<i64>(indexBytes(), 0);
  return inSlabs + (index > dense ? <u32>((index - dense) >> UNIT_BITS) : 0);
}

function indexBytes(): i64 {
  let bytes: i64 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) bytes += threadAt(id).indexBytes;
  return bytes;
}

/**
 * Compaction starts when an eighth of the used memory is wasted, so that new values take that memory, and the process doesn't grow.
 * Less than a sixty-fourth of the budget isn't worth the work. If memory is short, a sixteenth of the budget is enough.
 */
function isWasteful(): bool {
  const arena = header();
  if (mustReturnReserve() || isGrowthStopped()) return wastedUnits() > arena.budgetUnits >> 6;
  const isShort = arena.usedUnits > arena.budgetUnits - (arena.budgetUnits >> 2);
  const most = isShort ? arena.budgetUnits >> 4 : max(arena.usedUnits >> 3, arena.budgetUnits >> 6);
  return wastedUnits() > most || needsFreeUnits();
}

function shouldStart(): bool {
  const arena = header();
  if (COMPACT_EAGERLY) return true;
  // If much memory was freed since the last attempt, another one can gain more.
  const freed = arena.freedUnits - arena.compactFreed;
  if (arena.compactPause > 0 && freed < arena.budgetUnits >> 5) {
    arena.compactPause--;
    return false;
  }
  return isInPieces(4) || isWasteful();
}

function beginCompaction(thread: Thread): void {
  header().compactRounds = 0;
  flushMagazines(thread);
  if (isInPieces(4)) beginSlide();
  else beginWalk(false);
}

function endCompaction(): void {
  const arena = header();
  const gained = !isInPieces(4) && !isWasteful();
  arena.compactPauses = gained ? 1 : min(PAUSE_CALLS_MAX, arena.compactPauses * 2 + 1);
  arena.compactPause = arena.compactPauses;
  arena.compactFreed = arena.freedUnits;
  arena.missedUnits = 0;
  arena.compactPhase = IDLE;
}

// ── Long values ──

function beginSlide(): void {
  header().compactPhase = SLIDE;
  // Another thread can extend the heap, so the end must be read and stored at once.
  lockAllocator();
  header().compactAt = header().top;
  unlockAllocator();
}

/** Whether a run or a slab ends at an address. */
function isBoundary(address: usize): bool {
  let at = header().heapStart;
  while (at < address) at += <usize>unitsOfWord(load<u32>(mapEntry(at))) << UNIT_BITS;
  return at == address;
}

/** Moves the next long value that has a gap behind it. */
function slideLongValue(thread: Thread): void {
  const arena = header();
  if (!isInPieces(7)) {
    arena.compactPhase = LAST;
    return;
  }
  lockAllocator();
  const start = arena.heapStart;
  let at = arena.compactAt;
  if (CHECK_HEAP && !isBoundary(at)) unreachable();
  let from: usize = 0;
  let to: usize = 0;
  let units: u32 = 0;
  while (at > start && to == 0) {
    const last = load<u32>(mapEntry(at - UNIT_BYTES));
    const gap = at - (<usize>unitsOfWord(last) << UNIT_BITS);
    if (!(last & FREE) || gap <= start) {
      at = gap;
      continue;
    }
    const word = load<u32>(mapEntry(gap - UNIT_BYTES));
    units = unitsOfWord(word);
    from = gap - (<usize>units << UNIT_BITS);
    if (!(word & HELD) || !isMovable(from)) {
      at = from;
      continue;
    }
    // If the gap is too short, the value moves to any other free place. Then the next values can
    // use the gap.
    const place = units <= unitsOfWord(last) ? gap : findRun(units, false);
    if (place == 0) at = from;
    else to = takeEndOf(place, units);
  }
  arena.compactAt = at;
  arena.compactBefore = from;
  unlockAllocator();
  if (to == 0) {
    // All long values are adjacent now. Only slabs can still separate free memory.
    if (isInPieces(4) && arena.compactRounds++ < ROUNDS_MAX) beginWalk(true);
    else arena.compactPhase = LAST;
    return;
  }
  countRun(thread, <i64>units);
  if (relocateRun(thread, from, to, units)) return;
  countRun(thread, -<i64>units);
  lockAllocator();
  freeRun(to, units);
  arena.compactAt = arena.compactBefore;
  unlockAllocator();
}

// ── Slabs ──

function beginWalk(packs: bool): void {
  const arena = header();
  arena.compactPhase = WALK;
  arena.compactCell = 0;
  arena.compactHash = 0;
  arena.compactAt = 0;
  closeSlabs(packs);
}

/** Returns false if the walk waits for the end of a batch. */
function walkTables(thread: Thread): bool {
  const arena = header();
  if (arena.compactCell >= CELL_COUNT) {
    openSlabs();
    if (arena.compactRounds > 0) beginSlide();
    else arena.compactPhase = LAST;
    return true;
  }
  const shard = shardOfCell(cellAt(arena.compactCell));
  const result = relocateTables(thread, shard);
  if (result == RELOCATE_BUSY && ++arena.compactAt < COMPACT_TRIES_MAX) {
    return shard.state != STATE_GATHERED && shard.state != STATE_FROZEN;
  }
  arena.compactAt = 0;
  if (result == RELOCATED) return true;
  // Skip the rest of the shard. A split can have changed its range in the meantime.
  arena.compactCell = max(arena.compactCell + 1, shard.endCell);
  arena.compactHash = 0;
  return true;
}
