/**
 * The structure of an arena:
 *
 *   64         Header: options, allocator, hash secrets, eviction
 *   2,560      single words (../shared-words.ts), rings of changed keys
 *   4,064      in test builds, the rule that is broken (constants.ts)
 *   4,096      sections: one pair of cache lines for each thread (twin/sections.ts)
 *   12,544     texts of replies, command table; written once, by the set-up
 *   45,056     the owner of each cell: 1,024 numbers of shards
 *   47,104     state of compression (compression/state.ts)
 *   49,152     tables of the CRC64 of payloads
 *   65,536     one Shard of 512 bytes for each shard: control block, lock, twin (twin/shard.ts)
 *              redirects
 *              one Cell for each 16 slots: both sides of the index, and counters (twin/cell.ts)
 *              marks of removals, rings of expired keys
 *              tables of the CRC16 of keys
 *              one Thread for each thread: registers, magazines, windows for input and output
 *              the map of 4 KiB units and the tree of free runs (memory/runs.ts)
 *   heapStart  runs of units: slabs of records and tables, large values, buffers
 *
 * All instances of the module share this memory, at the same addresses. A module has no mutable global and no static
 * data, because each new instance would reset them. So each call receives its `Thread`.
 */
import {
  ARGUMENTS_INLINE_MAX,
  CELL_COUNT,
  COMMANDS,
  DATABASES,
  EXCHANGE_WINDOW_BYTES,
  EXPIRY_RING_ENTRIES,
  INPUT_WINDOW_BYTES,
  LINE_BYTES_MAX,
  OUTPUT_SLACK_BYTES,
  OUTPUT_WINDOW_BYTES,
  REMOVAL_MARKS_OF_DATABASE,
  SHARDS_MAX,
  TEXT_BYTES,
  THREADS_MAX,
} from './generated/constants';
import { EVICTION, Header, KEPT, OBJECTS, PARTIAL_SLABS } from './arena-header';
import { Thread } from './thread-state';

export { EVICTION, Header, header, keptOf, objectsOf, partialHead } from './arena-header';
export { Thread } from './thread-state';

export const SECTIONS: usize = 4096;
export const SECTION_STRIDE: usize = 128;
export const TEXTS: usize = 12544;
export const COMMAND_TABLE: usize = 32768;
/** The table uses open addressing. Its size is a power of two, well above the number of commands. */
export const COMMAND_TABLE_ENTRIES: u32 = 512;
export const COMMAND_ENTRY_BYTES: usize = 24;
/** The owner of each cell: the number of a shard, as u16 (twin/cell.ts). */
export const CELL_OWNERS: usize = 45056;
export const COMPRESSION: usize = 47104;
/** Tables of memory/crc64.ts. */
export const CRC64_TABLES: usize = 49152;
export const SHARDS: usize = 65536;
export const SHARD_STRIDE: usize = 512;
export const REDIRECTS: usize = SHARDS + SHARDS_MAX * SHARD_STRIDE;
export const REDIRECT_STRIDE: usize = 272;
export const CELLS: usize = REDIRECTS + SHARDS_MAX * REDIRECT_STRIDE;
/** Both sides of a cell are in the same cache line, because each write needs both. */
export const CELL_STRIDE: usize = 32;
export const CELL_COUNTERS: usize = CELLS + CELL_COUNT * CELL_STRIDE;
export const CELL_COUNTERS_STRIDE: usize = 32;
/** Keys of each database. Behind them, a word for each cell counts arrivals (twin/cell.ts). */
export const DATABASE_COUNTERS: usize = CELL_COUNTERS + CELL_COUNT * CELL_COUNTERS_STRIDE;
export const ARRIVALS: usize = DATABASE_COUNTERS + DATABASES * 8;
/** Words that count the same arrivals by the hashes of their keys. A power of two. */
export const KEY_ARRIVAL_COUNTERS: u32 = 4096;
export const KEY_ARRIVALS: usize = ARRIVALS + CELL_COUNT * 4;
/** Sequences of removals (twin/removal-marks.ts): one for each cell, and many for each numbered database. */
export const CELL_REMOVALS: usize = KEY_ARRIVALS + <usize>KEY_ARRIVAL_COUNTERS * 4;
export const REMOVAL_MARKS: usize = CELL_REMOVALS + CELL_COUNT * 8;
export const RINGS: usize = REMOVAL_MARKS + (DATABASES - 1) * REMOVAL_MARKS_OF_DATABASE * 8;
export const RING_ENTRY_BYTES: usize = 24;
export const RING_STRIDE: usize = 128 + EXPIRY_RING_ENTRIES * RING_ENTRY_BYTES;
/** Eight tables of 512 bytes (memory/hash.ts). */
export const CRC_TABLES: usize = (RINGS + THREADS_MAX * RING_STRIDE + 4095) & ~4095;
export const THREADS: usize = CRC_TABLES + 4096;
/** Registers, arguments, counters and magazines of a thread. Its windows follow. */
export const THREAD_STATE_BYTES: usize = 114688;
export const THREAD_STRIDE: usize =
  THREAD_STATE_BYTES +
  INPUT_WINDOW_BYTES +
  OUTPUT_WINDOW_BYTES +
  OUTPUT_SLACK_BYTES +
  LINE_BYTES_MAX +
  EXCHANGE_WINDOW_BYTES;

export const UNIT_BITS: u32 = 12;
export const UNIT_BYTES: usize = 4096;
/**
 * From this number of used units on, the processor's caches can't hold all data. Then prefetching is
 * worth its cost.
 */
export const TOUCH_UNITS: u32 = 256;

export const SIZE_CLASSES: i32 = 100;

/** Kinds of memory that are counted separately. */
export const KIND_RECORDS: i32 = 0;
export const KIND_INDEX: i32 = 1;
export const KIND_BUFFERS: i32 = 2;

/** Older nodes can't read the record (twin/content-format.ts). */
export const REFUSED_FORMAT: u32 = 1;
/** A page would become too long (collections/page-records.ts). */
export const REFUSED_PAGE: u32 = 2;
/** The pages of one command would be too long together. */
export const REFUSED_PAGES: u32 = 3;
/** The searches of one command would take too long (collections/crowded-pages.ts). */
export const REFUSED_SEARCHES: u32 = 4;

/** The structure `Thread` ends before this address. */
const THREAD_END: usize = 640;
const THREAD_SNAPSHOT: usize = 640;
const THREAD_MAGAZINES: usize = 1024;
const THREAD_NUMBER: usize = 1856;
const THREAD_PACKED: usize = 1920;
const THREAD_COUNTERS: usize = 2048;
/** Rows of engine-counters.ts. They follow the rows of the commands. */
const STATISTICS_ROWS: usize = 14;
const THREAD_ARGUMENTS: usize = 8192;
const THREAD_JOIN: usize = 16384;
/** An argument of a command (commands/names.ts), and how many of them a thread has room for. */
export const ARGUMENT_BYTES: usize = sizeof<usize>() * 2;
export const INLINE_ARGUMENTS: u32 = (ARGUMENTS_INLINE_MAX * 8) / <u32>ARGUMENT_BYTES;
const THREAD_RUN: usize = 20480;
/** Four structures of 256 bytes (collections/page-records.ts). */
const THREAD_PAGES: usize = 17408;
const THREAD_GATHERED: usize = 22528;
const THREAD_MOVED: usize = 40960;
const THREAD_OPERATIONS: usize = 57344;
/** Two structures of 128 bytes (collections/collection-access.ts). */
export const THREAD_COLLECTIONS: usize = 18432;
/** The counters of EXEC (transactions/transaction-budget.ts). */
const THREAD_TRANSACTION_BUDGET: usize = 19456;
export const TRANSACTION_BUDGET_BYTES: usize = 64;
/** Two buffers for the longest compressed value. */
const THREAD_TEXT: usize = 61440;
const THREAD_OTHER_TEXT: usize = 78848;
/** The path through a tree, and its buffers (collections/order-tree.ts). */
const THREAD_TREE: usize = 96256;
export const TREE_MEMORY_BYTES: usize = 18432;
/**
 * How many objects one slice of compaction can move. Their old copies are freed when no reader can
 * see them.
 */
export const MOVED_MAX: u32 = 15872 / <u32>sizeof<usize>();
/**
 * Pairs of shard and batch that a call can report. This is twice the number that one publication
 * can add.
 */
export const GATHERED_MAX: u32 = SHARDS_MAX * 2;
/** How many commands a run reads ahead (resp/command-runs.ts), and the memory for each of them. */
export const RUN_COMMANDS: u32 = 32;
export const RUN_ENTRY_BYTES: usize = sizeof<usize>() == 8 ? 56 : 48;

// @ts-ignore: decorator
@inline
export function threadAt(id: u32): Thread {
  return changetype<Thread>(THREADS + <usize>id * THREAD_STRIDE);
}
// @ts-ignore: decorator
@inline
export function addressOf(thread: Thread): usize {
  return changetype<usize>(thread);
}
/** The length of `textScratch` and `otherScratch`, for a value that its record doesn't contain as text. */
export const SCRATCH_BYTES: u32 = 17408;
// @ts-ignore: decorator
@inline
export function textScratch(thread: Thread): usize {
  return addressOf(thread) + THREAD_TEXT;
}
/** The same for a second value. */
// @ts-ignore: decorator
@inline
export function otherScratch(thread: Thread): usize {
  return addressOf(thread) + THREAD_OTHER_TEXT;
}
/** 80 bytes for the counters of compression/state.ts. */
// @ts-ignore: decorator
@inline
export function packedCounters(thread: Thread): usize {
  return addressOf(thread) + THREAD_PACKED;
}
/** Memory for a number that a function returns in addition to its status. */
// @ts-ignore: decorator
@inline
export function numberScratch(thread: Thread): usize {
  return addressOf(thread) + THREAD_NUMBER;
}
/** Section counters of the other threads, as they were after a swap. */
// @ts-ignore: decorator
@inline
export function snapshotOf(thread: Thread): usize {
  return addressOf(thread) + THREAD_SNAPSHOT;
}
// @ts-ignore: decorator
@inline
export function magazineOf(thread: Thread, sizeClass: i32): usize {
  return addressOf(thread) + THREAD_MAGAZINES + (<usize>sizeClass << 3);
}
/** Calls (u64) and errors (u64) of a command. The rows of engine-counters.ts follow. */
// @ts-ignore: decorator
@inline
export function counterOf(thread: Thread, command: i32): usize {
  return addressOf(thread) + THREAD_COUNTERS + (<usize>command << 4);
}
/** Number of commands (u32) that this thread ran on a shard. It wraps around. */
// @ts-ignore: decorator
@inline
export function operationsAt(thread: Thread, shard: u32): usize {
  return addressOf(thread) + THREAD_OPERATIONS + (<usize>shard << 2);
}
// @ts-ignore: decorator
@inline
export function inlineArguments(thread: Thread): usize {
  return addressOf(thread) + THREAD_ARGUMENTS;
}
/** 512 bytes in which a short value is assembled. */
// @ts-ignore: decorator
@inline
export function joinScratch(thread: Thread): usize {
  return addressOf(thread) + THREAD_JOIN;
}
/** Memory for the state of a large collection. A command can use two. */
// @ts-ignore: decorator
@inline
export function collectionMemory(thread: Thread, index: u32): usize {
  return addressOf(thread) + THREAD_PAGES + (<usize>index << 8);
}
/** Memory for the trees of large lists and sorted sets. */
// @ts-ignore: decorator
@inline
export function treeMemory(thread: Thread): usize {
  return addressOf(thread) + THREAD_TREE;
}
/** Memory for the counters of EXEC. */
// @ts-ignore: decorator
@inline
export function transactionBudgetMemory(thread: Thread): usize {
  return addressOf(thread) + THREAD_TRANSACTION_BUDGET;
}

/** The commands of a run. */
// @ts-ignore: decorator
@inline
export function runEntries(thread: Thread): usize {
  return addressOf(thread) + THREAD_RUN;
}
// @ts-ignore: decorator
@inline
export function inputWindow(thread: Thread): usize {
  return addressOf(thread) + THREAD_STATE_BYTES;
}
// @ts-ignore: decorator
@inline
export function outputWindow(thread: Thread): usize {
  return addressOf(thread) + THREAD_STATE_BYTES + INPUT_WINDOW_BYTES;
}
/** The report of the current call: two arrays of GATHERED_MAX words, first shards, then batches. */
// @ts-ignore: decorator
@inline
export function gatheredList(thread: Thread): usize {
  return addressOf(thread) + THREAD_GATHERED;
}
/** Section counters at the end of a slice of compaction, followed by `MOVED_MAX` addresses. */
// @ts-ignore: decorator
@inline
export function movedList(thread: Thread): usize {
  return addressOf(thread) + THREAD_MOVED;
}
/** The window through which effects of batches and cuts of snapshots pass. */
// @ts-ignore: decorator
@inline
export function exchangeWindow(thread: Thread): usize {
  return lineScratch(thread) + LINE_BYTES_MAX;
}
/** Memory for the decoded words of an inline command with quotes. */
// @ts-ignore: decorator
@inline
export function lineScratch(thread: Thread): usize {
  return outputWindow(thread) + OUTPUT_WINDOW_BYTES + OUTPUT_SLACK_BYTES;
}

// Checks the relations between the addresses above. `setUp` calls this, so that a wrong layout is
// noticed at once.
export function layoutHolds(): bool {
  return (
    offsetof<Header>() <= PARTIAL_SLABS &&
    PARTIAL_SLABS + <usize>SIZE_CLASSES * 4 <= OBJECTS &&
    OBJECTS + <usize>SIZE_CLASSES * 4 <= KEPT && KEPT + <usize>SIZE_CLASSES * 4 + 64 <= EVICTION &&
    SECTIONS + SECTION_STRIDE * (THREADS_MAX + 1) <= TEXTS &&
    TEXTS + TEXT_BYTES <= COMMAND_TABLE &&
    offsetof<Thread>() <= THREAD_END &&
    THREAD_SNAPSHOT + (THREADS_MAX + 1) * 4 <= THREAD_MAGAZINES &&
    THREAD_MAGAZINES + <usize>SIZE_CLASSES * 8 <= THREAD_NUMBER && THREAD_NUMBER + 64 <= THREAD_PACKED &&
    THREAD_PACKED + 80 <= THREAD_COUNTERS &&
    THREAD_COUNTERS + (COMMANDS + STATISTICS_ROWS) * 16 <= THREAD_ARGUMENTS &&
    THREAD_ARGUMENTS + INLINE_ARGUMENTS * ARGUMENT_BYTES <= THREAD_JOIN &&
    THREAD_JOIN + 512 <= THREAD_PAGES && THREAD_PAGES + 1024 <= THREAD_COLLECTIONS &&
    THREAD_COLLECTIONS + 256 <= THREAD_TRANSACTION_BUDGET &&
    THREAD_TRANSACTION_BUDGET + TRANSACTION_BUDGET_BYTES <= THREAD_RUN &&
    THREAD_RUN + RUN_COMMANDS * RUN_ENTRY_BYTES <= THREAD_GATHERED &&
    THREAD_GATHERED + <usize>GATHERED_MAX * 8 <= THREAD_MOVED &&
    THREAD_MOVED + 512 + <usize>MOVED_MAX * sizeof<usize>() <= THREAD_OPERATIONS &&
    THREAD_OPERATIONS + <usize>SHARDS_MAX * 4 <= THREAD_TEXT &&
    THREAD_OTHER_TEXT + SCRATCH_BYTES <= THREAD_TREE && THREAD_TREE + TREE_MEMORY_BYTES <= THREAD_STATE_BYTES &&
    COMMAND_TABLE + COMMAND_TABLE_ENTRIES * COMMAND_ENTRY_BYTES <= CELL_OWNERS &&
    CELL_OWNERS + CELL_COUNT * 2 <= COMPRESSION && COMPRESSION + 2048 <= CRC64_TABLES && CRC64_TABLES + 16384 <= SHARDS &&
    CELLS % 64 == 0
  );
}
