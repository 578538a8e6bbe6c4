/**
 * The storage engine of r_db: the functions that JavaScript calls. These files explain the most:
 * - arena-layout.ts: the structure of the memory
 * - twin/shard.ts: the path of a write
 * - twin/sections.ts: how writers know the active readers
 * - twin/record.ts and twin/hash-table.ts: the stored data
 * - resp/execute.ts: how a chunk of commands runs
 *
 * Addresses are f64 here, because JavaScript passes 64-bit integers as BigInt, which is slow.
 *
 * The engine uses no clock, no randomness and no network. The caller passes the time and the seed.
 */
import {
  CHANGE_SWEEP,
  CMD_EXEC,
  CMD_WATCH,
  CMD_WATCHVERSION,
} from './generated/constants';
import { treeLayoutHolds } from './collections/order-tree';
import { argumentAt, argumentLength, defineCommand } from './commands/names';
import {
  awaitShard,
  beginRedirect,
  endRedirect,
  makeControlBlocks,
  publishControl,
} from './control';
import {
  Header,
  header,
  INLINE_ARGUMENTS,
  inlineArguments,
  inputWindow,
  KIND_BUFFERS,
  layoutHolds,
  outputWindow,
  Thread,
  threadAt,
  THREAD_STRIDE,
  THREADS,
} from './arena-layout';
import {
  allocate,
  allocateConnection,
  flushMagazines,
  free,
  freeConnection,
} from './memory/allocator';
import { CONNECTION_BYTES } from './memory/classes';
import { makeCrc64Tables } from './memory/crc64';
import { hashKey, makeCrcTables } from './memory/hash';
import { lengthInDatabase } from './memory/key-length';
import { makeHeap, mapBytes, mayPassBudget } from './memory/runs';
import { executeOperations } from './typed-operations';
import { loadAhead as loadChunksAhead } from './resp/ahead';
import { executeChunk, setTime } from './resp/execute';
import { dropSlices } from './resp/slices';
import { distrustWatched, endTransaction, failQueue, failWatch } from './transactions/transaction';
import { Connection } from './resp/parse';
import { dropPieces } from './resp/pieces';
import { clearSlice } from './clear-shard';
import { compactHeap } from './compact';
import { scanShard } from './scan-shard';
import { sweepReports, sweepShard } from './sweep';
import { arrivalCounterOf, arrivalsAt, arrivalsIn, cellAt, cellOfSlot, divideCells, dropSides, makeSides, shardOfSlot } from './twin/cell';
import { changedKeysLayoutHolds } from './twin/changed-keys';
import { setEventMode } from './twin/key-events';
import { dropBlob } from './twin/record';
import {
  addressOfShard,
  DROPPING,
  EXISTS,
  idOfShard,
  Shard,
  shardAt,
  shardLayoutHolds,
} from './twin/shard';
import { LOG_ENTRIES_KEPT, reserveLog } from './twin/twin';
import { dropLog, dropRecords } from './twin/drop';
import { splitCells } from './twin/split';
import { toAddress } from './memory/references';

export * from './between-batches';
export * from './compression-exports';
export * from './encoded-batch-exports';
export * from './eviction-exports';
export * from './replication-exports';
export * from './script-exports';
export * from './statistics-exports';

const FRESH: u32 = 0;
const SETTING_UP: u32 = 1;
const READY: u32 = 2;

// ── The arena ──

/**
 * Initialises the arena. `heapStart`: the lowest address of the heap. Returns false if another caller has already begun. Afterwards the caller
 * writes the texts and commands, and calls `markReady`.
 */
export function setUp(
  reservedBytes: f64,
  heapStart: f64,
  budgetBytes: f64,
  threads: u32,
  shards: u32,
  keyBytesMax: u32,
  valueBytesMax: u32,
  seed: u64,
): bool {
  if (atomic.cmpxchg<u32>(64, FRESH, SETTING_UP) != FRESH) return false;
  if (!layoutHolds() || !shardLayoutHolds() || !changedKeysLayoutHolds() || !treeLayoutHolds()) unreachable();
  const arena = header();
  arena.threads = threads;
  arena.keyBytesMax = keyBytesMax;
  arena.valueBytesMax = valueBytesMax;
  const map = THREADS + (<usize>threads + 1) * THREAD_STRIDE;
  arena.mapStart = map;
  arena.heapStart = (max(map + <usize>mapBytes(reservedBytes), <usize>heapStart) + 65535) & ~65535;
  // Leave some bytes unused at the end, because short strings are compared and copied in steps of
  // 16 bytes.
  arena.heapEnd = (<usize>reservedBytes - 4096) & ~4095;
  makeHeap(<usize>reservedBytes, budgetBytes);
  // Expand the seed to four odd words (splitmix64).
  let state = seed;
  for (let index: usize = 0; index < 4; index++) {
    state += 0x9e3779b97f4a7c15;
    let word = state;
    word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9;
    word = (word ^ (word >> 27)) * 0x94d049bb133111eb;
    store<u64>(64 + offsetof<Header>('secret0') + (index << 3), word ^ (word >> 31) | 1);
  }
  makeCrcTables();
  makeCrc64Tables();
  makeControlBlocks();
  divideCells(shards);
  for (let id: u32 = 0; id <= threads; id++) {
    const thread = threadAt(id);
    thread.id = id;
    thread.argv = inlineArguments(thread);
    thread.argvCapacity = INLINE_ARGUMENTS;
  }
  return true;
}

export { defineCommand };

export function markReady(): void {
  atomic.store<u32>(64, READY);
}
export function isReady(): bool {
  return atomic.load<u32>(64) == READY;
}
/** Bytes that an arena needs before its first record. */
export function fixedBytes(reservedBytes: f64, threads: u32): f64 {
  return <f64>(THREADS + (<usize>threads + 1) * THREAD_STRIDE) + mapBytes(reservedBytes) + 65536;
}

// ── A thread ──

export function threadAddress(id: u32): f64 {
  return <f64>changetype<usize>(threadAt(id));
}
export function inputAddress(id: u32): f64 {
  return <f64>inputWindow(threadAt(id));
}
export function outputAddress(id: u32): f64 {
  return <f64>outputWindow(threadAt(id));
}
/** Address of the first register. The registers have the same order as in `Thread`. */
export function registersAddress(id: u32): f64 {
  return <f64>(changetype<usize>(threadAt(id)) + offsetof<Thread>('work'));
}
export function argumentCount(id: u32): u32 {
  return threadAt(id).argc;
}
/** Address and length of an argument. The length of a key also contains its database. */
export function addressOfArgument(id: u32, index: u32): f64 {
  return <f64>argumentAt(threadAt(id), index);
}
export function lengthOfArgument(id: u32, index: u32): u32 {
  return argumentLength(threadAt(id), index);
}
/** Address of the long value that `execute` has returned. */
export function valueAddress(id: u32): f64 {
  return <f64>threadAt(id).address;
}
/** Returns the address that a reference in a result means. */
export function addressOf(reference: u32): f64 {
  return <f64>toAddress(reference);
}

// @ts-ignore: decorator
@inline
function connectionAt(address: f64): Connection {
  return changetype<Connection>(<usize>address);
}
export function openConnection(id: u32): f64 {
  const address = allocateConnection(threadAt(id));
  if (address == 0) return 0;
  memory.fill(address, 0, CONNECTION_BYTES);
  changetype<Connection>(address).protocol = 2;
  return <f64>address;
}
export function closeConnection(id: u32, connection: f64): void {
  const thread = threadAt(id);
  dropPieces(thread, connectionAt(connection));
  dropSlices(thread, connectionAt(connection));
  endTransaction(thread, connectionAt(connection));
  freeConnection(thread, <usize>connection);
}
/** The caller runs a command again after STOP_OUTPUT_FULL, so long commands can run in slices. */
export function allowSlices(connection: f64): void {
  connectionAt(connection).runsSlices = 1;
}
export function undoSlices(id: u32, connection: f64): void {
  dropSlices(threadAt(id), connectionAt(connection));
}
export function setProtocol(connection: f64, version: u32): void {
  connectionAt(connection).protocol = version;
}

/** Called for READONLY and READWRITE. */
export function setReadOnly(connection: f64, readOnly: bool): void {
  connectionAt(connection).readOnly = readOnly ? 1 : 0;
}
/** Called for SELECT. */
export function setDatabase(connection: f64, database: u32): void {
  connectionAt(connection).database = <u16>database;
}
/** Called when all writes of the connection are committed (`kept`) or rolled back. */
export function settleConnection(connection: f64, kept: bool): void {
  connectionAt(connection).unresolved = 0;
  if (!kept) distrustWatched(connectionAt(connection));
}
/** Called when JavaScript has refused a command of the connection. If it was one of a transaction, EXEC fails. */
export function refuseCommand(id: u32, connection: f64, command: i32): void {
  forgetIncomplete(connection);
  const thread = threadAt(id);
  if (command == CMD_EXEC) endTransaction(thread, connectionAt(connection));
  else if (command == CMD_WATCH || command == CMD_WATCHVERSION) failWatch(thread, connectionAt(connection));
  else failQueue(connectionAt(connection));
}
/** Called when the incomplete command of the connection will not be continued here. */
export function forgetIncomplete(connection: f64): void {
  connectionAt(connection).checkpoint = 0;
}

/** Whether a part of a reply was sent, and the next call continues it. */
export function hasPieces(connection: f64): bool {
  return connectionAt(connection).pieces != 0;
}

export function execute(
  id: u32,
  connection: f64,
  start: f64,
  end: f64,
  outputStart: u32,
  nowMs: f64,
  monotonicMs: f64,
): i32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, monotonicMs);
  return executeChunk(thread, <usize>connection, <usize>start, <usize>end, outputStart);
}

/**
 * `starts`: address of a list of the starts of all chunks, and the end of the last one, counted from `base`. See
 * resp/ahead.ts.
 */
export function loadAhead(id: u32, base: f64, starts: f64, chunks: u32): void {
  loadChunksAhead(threadAt(id), <usize>base, <usize>starts, chunks);
}

/**
 * Runs the operations in [start, end); see typed-operations.ts. JavaScript can split one batch into
 * several calls, with one `beginReport` before them.
 */
export function batch(id: u32, start: f64, end: f64, nowMs: f64, monotonicMs: f64): i32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, monotonicMs);
  return executeOperations(thread, <usize>start, <usize>end, false);
}

export function scan(
  id: u32,
  shard: u32,
  cursor: u64,
  keysMax: u32,
  bytesMax: u32,
  withValues: bool,
  database: u32,
  nowMs: f64,
  monotonicMs: f64,
): i32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, monotonicMs);
  return scanShard(thread, shard, cursor, keysMax, bytesMax, withValues, database);
}
/** Removes keys of a shard from a cursor on. `scanCursor` returns where to continue. */
export function clearShard(
  id: u32,
  shard: u32,
  cursor: u64,
  database: u32,
  nowMs: f64,
  monotonicMs: f64,
): i32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, monotonicMs);
  return clearSlice(thread, shard, cursor, database);
}
export function scanCursor(id: u32): u64 {
  return threadAt(id).scanCursor;
}

// ── Buffers ──

/** The size of the allocation is stored 8 bytes before the buffer. */
export function allocateBuffer(id: u32, bytes: u32): f64 {
  if (bytes > 0xf0000000) return 0;
  const address = allocate(threadAt(id), bytes + 24, KIND_BUFFERS, mayPassBudget(bytes));
  if (address == 0) return 0;
  store<u32>(address, bytes + 24);
  return <f64>(address + 8);
}
export function freeBuffer(id: u32, address: f64): void {
  const start = <usize>address - 8;
  free(threadAt(id), start, load<u32>(start), KIND_BUFFERS);
}
export function unpin(id: u32, address: f64): void {
  dropBlob(threadAt(id), <usize>address);
}

// ── Shards ──

/**
 * Returns 1 if the shard exists now, 0 if there is no memory, -1 if the previous copy is still
 * being dropped.
 */
export function createShard(id: u32, shardId: u32): i32 {
  const thread = threadAt(id);
  const shard = shardAt(shardId);
  if (shard.exists == EXISTS) return 1;
  if (shard.exists == DROPPING) return -1;
  if (!reserveLog(thread, shard, LOG_ENTRIES_KEPT, true)) return 0;
  for (let id = shard.firstCell; id < shard.endCell; id++) {
    if (makeSides(thread, cellAt(id))) continue;
    while (id-- > shard.firstCell) dropSides(thread, cellAt(id));
    dropLog(thread, shard);
    return 0;
  }
  shard.exists = EXISTS;
  return 1;
}
export function dropShard(id: u32, shardId: u32, recordsMax: u32): i32 {
  return dropRecords(threadAt(id), shardAt(shardId), recordsMax);
}
/**
 * Gives the cells of a shard from `firstCell` on to a new shard. Returns 1 if it is done, 0 if the
 * caller must try again, -1 if the shards don't allow it.
 */
export function splitShard(id: u32, shard: u32, newShard: u32, firstCell: u32): i32 {
  return splitCells(threadAt(id), shardAt(shard), shardAt(newShard), firstCell);
}
export function shardNumberOfSlot(slot: u32): u32 {
  return idOfShard(shardOfSlot(slot));
}
export function arrivalsOf(slot: u32): u32 {
  return arrivalsIn(cellOfSlot(slot));
}
/** The key is in the input window. */
export function findArrivalCounter(id: u32, bytes: u32, database: u32): u32 {
  return arrivalCounterOf(hashKey(inputWindow(threadAt(id)), lengthInDatabase(bytes, database)));
}
export function readArrivalCounter(counter: u32): u32 {
  return arrivalsAt(counter);
}
export function firstCellOfShard(shard: u32): u32 {
  return shardAt(shard).firstCell;
}
export function endCellOfShard(shard: u32): u32 {
  return shardAt(shard).endCell;
}
export function publish(
  shard: u32,
  role: u32,
  epoch: f64,
  generation: f64,
  readUntilMs: f64,
  writable: u32,
  refuses: u32,
  replicaReadable: bool,
): void {
  publishControl(shard, role, epoch, generation, readUntilMs, writable, refuses, replicaReadable);
}
export function shardAddress(shard: u32): f64 {
  return <f64>addressOfShard(shardAt(shard));
}
export function listen(shard: u32): u32 {
  return awaitShard(shardAt(shard), true);
}
export function isQuiet(shard: u32): bool {
  const base = addressOfShard(shardAt(shard));
  return atomic.load<u32>(base + offsetof<Shard>('mutex')) == 0;
}
export { beginRedirect, endRedirect };

export { setEventMode };

// ── Memory that is free again ──

/** Removes expired records that readers reported to this thread. */
export function sweepRing(id: u32, recordsMax: u32, nowMs: f64): u32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, thread.monotonicMs);
  thread.command = CHANGE_SWEEP;
  return sweepReports(thread, recordsMax);
}
export function sweep(id: u32, shard: u32, recordsMax: u32, nowMs: f64): u32 {
  const thread = threadAt(id);
  setTime(thread, nowMs, thread.monotonicMs);
  thread.command = CHANGE_SWEEP;
  return sweepShard(thread, shard, recordsMax);
}
/** Does one slice of compaction. Returns true if there is more to do. */
export function compactSlice(id: u32): bool {
  return compactHeap(threadAt(id));
}
/** Returns this thread's spare objects. Called before a thread ends, and for exact statistics. */
export function flush(id: u32): void {
  flushMagazines(threadAt(id));
}
