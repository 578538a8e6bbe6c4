/**
 * What all Redis commands share: the shard of a key, replies to refusals of the gate (gate.ts),
 * look-ups, and replies with a value.
 *
 * `startRead` and `startWrite` return one of three results:
 * - PROCEED: the command can run.
 * - REPLIED: an error is in the output, and the command is finished.
 * - STOP_PARK: the command must wait.
 */
import {
  COPIED_VALUE_BYTES_MAX,
  ELEMENT_MATCH_STEPS_MAX,
  LIMIT_ERRORS_END,
  MESSAGE_CLUSTER_DOWN,
  MESSAGE_CLUSTER_DOWN_LENGTH,
  MESSAGE_COMMAND_END,
  MESSAGE_COMMAND_END_LENGTH,
  MESSAGE_CROSS_SLOT,
  MESSAGE_CROSS_SLOT_LENGTH,
  MESSAGE_KEY_TOO_LONG,
  MESSAGE_KEY_TOO_LONG_LENGTH,
  MESSAGE_MOVED,
  MESSAGE_MOVED_LENGTH,
  MESSAGE_NO_REPLICAS,
  MESSAGE_NO_REPLICAS_LENGTH,
  MESSAGE_LONG_PAGE,
  MESSAGE_LONG_PAGE_LENGTH,
  MESSAGE_LONG_SEARCHES,
  MESSAGE_LONG_SEARCHES_LENGTH,
  MESSAGE_MANY_PAGES,
  MESSAGE_MANY_PAGES_LENGTH,
  MESSAGE_OLD_NODES,
  MESSAGE_OLD_NODES_LENGTH,
  MESSAGE_OUT_OF_MEMORY,
  MESSAGE_OUT_OF_MEMORY_LENGTH,
  MESSAGE_WRONG_ARITY,
  MESSAGE_WRONG_ARITY_LENGTH,
  MESSAGE_WRONG_TYPE,
  MESSAGE_WRONG_TYPE_LENGTH,
  PARK_MEMORY,
  STOP_LONG_VALUE,
  STOP_OUTPUT_FULL,
  STOP_PARK,
} from '../generated/constants';
import { readRedirect } from '../control';
import { countMiss, countOperation } from '../engine-counters';
import { noteAccess } from '../eviction/access-bits';
import { awaitsEviction } from '../eviction/memory-need';
import { writePacked } from '../resp/packed-reply';
import { reportExpired } from '../expired-records';
import {
  admitRead,
  admitWrite,
  isLedElsewhere,
  LED_ELSEWHERE,
  MAY_RUN,
  mayAnswer,
  NOT_SERVING,
  parkReasonOf,
  TOO_FEW_REPLICAS,
} from '../gate';
import { header, REFUSED_FORMAT, REFUSED_PAGE, REFUSED_PAGES, REFUSED_SEARCHES, textScratch, Thread } from '../arena-layout';
import { hashKey, slotOf } from '../memory/hash';
import { keyBytesOf } from '../memory/key-length';
import { writeUnsigned } from '../resp/numbers';
import { replyCommandName, replyInteger, replyText, writeBulk, writeBulkHeader } from '../resp/write-reply';
import { findSlot, Side } from '../twin/table-directory';
import { holdsMutex } from '../twin/lock';
import {
  blobOf,
  FORM_PACKED,
  FORM_POINTER,
  formOf,
  holdBlob,
  isExpired,
  valueBytes,
  valueLength,
} from '../twin/record';
import { Cell, cellOfSlot, shardOfCell, sideOf } from '../twin/cell';
import { addressOfShard, Shard, visibleSide } from '../twin/shard';
import { hiddenSide } from '../twin/twin';
import { announceLate, pauseReader } from '../twin/sections';
import { BREAK_ANNOUNCE_LATE, BREAK_READ_GATHERED, PAUSE_READERS } from '../generated/constants';
import { connectionOf } from '../resp/parse';
import { argumentAt, argumentLength } from './names';
import { typeOf } from '../twin/record-type';
import { stopReadTime } from '../twin/renewals';
import { recordIn } from '../twin/hash-table';

export const PROCEED: i32 = 0;
export const REPLIED: i32 = 100;

/** Counts an error of the current command. The error is already in the output. */
// @ts-ignore: decorator
@inline
export function failed(thread: Thread): i32 {
  thread.errors++;
  return REPLIED;
}

export function fail(thread: Thread, offset: u32, length: u32): i32 {
  if (offset < LIMIT_ERRORS_END) thread.exceedsLimit = 1;
  replyText(thread, offset, length);
  return failed(thread);
}

export function failArity(thread: Thread): i32 {
  replyText(thread, MESSAGE_WRONG_ARITY, MESSAGE_WRONG_ARITY_LENGTH);
  replyCommandName(thread, thread.command);
  replyText(thread, MESSAGE_COMMAND_END, MESSAGE_COMMAND_END_LENGTH);
  return failed(thread);
}

export function failWrongType(thread: Thread): i32 {
  return fail(thread, MESSAGE_WRONG_TYPE, MESSAGE_WRONG_TYPE_LENGTH);
}

/**
 * Replies why a record can't be stored: there is no memory, or `thread.refusal` has the reason. If keys are evicted,
 * the command waits for memory instead.
 */
export function failOutOfMemory(thread: Thread): i32 {
  const refusal = thread.refusal;
  thread.refusal = 0;
  if (refusal == REFUSED_FORMAT) return fail(thread, MESSAGE_OLD_NODES, MESSAGE_OLD_NODES_LENGTH);
  if (refusal == REFUSED_PAGE) return fail(thread, MESSAGE_LONG_PAGE, MESSAGE_LONG_PAGE_LENGTH);
  if (refusal == REFUSED_PAGES) return fail(thread, MESSAGE_MANY_PAGES, MESSAGE_MANY_PAGES_LENGTH);
  if (refusal == REFUSED_SEARCHES) return fail(thread, MESSAGE_LONG_SEARCHES, MESSAGE_LONG_SEARCHES_LENGTH);
  if (awaitsEviction()) {
    thread.shardAddress = addressOfShard(shardOfCell(cellOfSlot(thread.slot)));
    thread.reason = PARK_MEMORY;
    return STOP_PARK;
  }
  return fail(thread, MESSAGE_OUT_OF_MEMORY, MESSAGE_OUT_OF_MEMORY_LENGTH);
}

/** Returns the cell of the key at argument `index`. Stores the slot for a redirect. */
// @ts-ignore: decorator
@inline
export function cellOfArgument(thread: Thread, index: u32): Cell {
  const slot = slotOf(argumentAt(thread, index), argumentLength(thread, index));
  thread.slot = slot;
  return cellOfSlot(slot);
}

/**
 * Whether all keys have the slot of the first one. Keys begin at argument `first` and are `step`
 * arguments apart.
 */
export function sameSlot(thread: Thread, first: u32, step: u32): bool {
  return sameSlotUntil(thread, first, step, thread.argc);
}

/** As `sameSlot`, for the keys before argument `end`. */
export function sameSlotUntil(thread: Thread, first: u32, step: u32, end: u32): bool {
  const slot = thread.slot;
  for (let index = first + step; index < end; index += step) {
    if (slotOf(argumentAt(thread, index), argumentLength(thread, index)) != slot) return false;
  }
  return true;
}

export function failCrossSlot(thread: Thread): i32 {
  return fail(thread, MESSAGE_CROSS_SLOT, MESSAGE_CROSS_SLOT_LENGTH);
}

/**
 * Asks the gate whether a command can read the shard. If not, writes the reply. Without a promise, the command parks
 * before it looks. So not even an error can depend on stale data.
 */
export function startRead(thread: Thread, shard: Shard): i32 {
  const started = startWithoutPromise(thread, shard);
  return started != PROCEED || mayAnswer(thread, shard) ? started : parkRead(thread, shard);
}

/** As `startRead`, for GET, which checks the promise only before its reply, and for SPUBLISH, which reads no data. */
// @ts-ignore: decorator
@inline
export function startWithoutPromise(thread: Thread, shard: Shard): i32 {
  const reason = admitRead(thread, shard, connectionOf(thread).readOnly != 0);
  if (reason != MAY_RUN) return refuseCommand(thread, shard, reason);
  stopReadTime(thread, shard);
  countOperation(thread, shard);
  return PROCEED;
}

/** Asks the gate whether a command can write to the shard. If not, writes the reply. */
// @ts-ignore: decorator
@inline
export function startWrite(thread: Thread, shard: Shard): i32 {
  const reason = admitWrite(thread, shard);
  if (reason != MAY_RUN) return refuseCommand(thread, shard, reason);
  // Code that reads and writes share can call `mayAnswer`.
  thread.leadership = shard.batchLeadership;
  countOperation(thread, shard);
  return PROCEED;
}

/**
 * Checks whether the client must send a command that is executed later to another node. If so, writes the
 * redirect.
 */
export function checkQueued(thread: Thread, shard: Shard, isWrite: bool): i32 {
  const readsReplicas = !isWrite && connectionOf(thread).readOnly != 0;
  return isLedElsewhere(shard, readsReplicas) ? replyRedirect(thread, shard) : PROCEED;
}

/** Turns a refusal of the gate into an error reply, or lets the command wait. */
function refuseCommand(thread: Thread, shard: Shard, reason: i32): i32 {
  if (reason == LED_ELSEWHERE) return replyRedirect(thread, shard);
  if (reason == TOO_FEW_REPLICAS) {
    return fail(thread, MESSAGE_NO_REPLICAS, MESSAGE_NO_REPLICAS_LENGTH);
  }
  thread.shardAddress = addressOfShard(shard);
  thread.reason = parkReasonOf(reason);
  return STOP_PARK;
}

function replyRedirect(thread: Thread, shard: Shard): i32 {
  const start = thread.out;
  replyText(thread, MESSAGE_MOVED, MESSAGE_MOVED_LENGTH);
  thread.out += writeUnsigned(thread.out, thread.slot);
  store<u8>(thread.out++, 32);
  const length = readRedirect(shard, thread.out);
  if (length == 0) {
    thread.out = start;
    return fail(thread, MESSAGE_CLUSTER_DOWN, MESSAGE_CLUSTER_DOWN_LENGTH);
  }
  thread.out += length;
  store<u16>(thread.out, 0x0a0d);
  thread.out += 2;
  return failed(thread);
}

/**
 * Parks a read whose promise ended before the reply was complete (`mayAnswer`). The read runs again
 * later.
 */
export function parkRead(thread: Thread, shard: Shard): i32 {
  return refuseCommand(thread, shard, NOT_SERVING);
}

/**
 * Returns the side that a command reads. A command calls this once, so that all its keys are from
 * the same moment. If this call has written to the shard, it is the hidden side, so a connection
 * sees its own writes.
 */
// @ts-ignore: decorator
@inline
export function sideToRead(thread: Thread, shard: Shard, cell: Cell): Side {
  const hidden = holdsMutex(thread, shard) || (BREAK_READ_GATHERED && shard.replicated != 0);
  // All commands of a transaction read the same side.
  const visible = thread.transaction != 0 ? thread.side : visibleSide(shard);
  const side = hidden ? hiddenSide(shard) : visible;
  if (BREAK_ANNOUNCE_LATE) announceLate(thread);
  return sideOf(cell, side);
}

/** Returns the record of a live key on a side, or 0. */
// @ts-ignore: decorator
@inline
export function lookUp(
  thread: Thread,
  shard: Shard,
  side: Side,
  hash: u64,
  key: usize,
  length: u32,
): usize {
  const slot = findSlot(side, hash, key, length);
  if (slot == 0) return 0;
  const record = recordIn(slot);
  if (isExpired(record, thread.nowMs)) {
    if (!holdsMutex(thread, shard)) reportExpired(shard, hash, record);
    return 0;
  }
  noteAccess(thread, record);
  if (PAUSE_READERS && !holdsMutex(thread, shard)) pauseReader(thread);
  return record;
}

/** Returns the live record of the key in the first argument, or 0. */
// @ts-ignore: decorator
@inline
export function lookUpKey(thread: Thread, shard: Shard, cell: Cell): usize {
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  return lookUp(thread, shard, sideToRead(thread, shard, cell), hashKey(key, length), key, length);
}

/**
 * Begins a command that reads only the key in its first argument. After PROCEED, `thread.record` is
 * the live record, or 0, and the command must end with `finishRead` or `replyToRead`. GET does the
 * same without these functions, because it is the most frequent command.
 */
export function beginRead(thread: Thread): i32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  thread.shardAddress = addressOfShard(shard);
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const side = sideToRead(thread, shard, cell);
  thread.pageSide = changetype<usize>(side);
  thread.record = lookUp(thread, shard, side, hashKey(key, length), key, length);
  return PROCEED;
}

/** Does the same as `beginRead` for a command that accepts only values of one type. */
export function beginReadOfType(thread: Thread, type: u32): i32 {
  const started = beginRead(thread);
  if (started != PROCEED || thread.record == 0 || typeOf(thread.record) == type) return started;
  return refuseType(thread, changetype<Shard>(thread.shardAddress));
}

/** Refuses to read a value of another type. */
export function refuseType(thread: Thread, shard: Shard): i32 {
  return mayAnswer(thread, shard) ? failWrongType(thread) : parkRead(thread, shard);
}

/** Returns PROCEED if the client can receive what the command has read since `beginRead`. */
export function finishRead(thread: Thread): i32 {
  const shard = changetype<Shard>(thread.shardAddress);
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  if (thread.record == 0) countMiss(thread);
  return PROCEED;
}

/** Ends a command that `beginRead` has begun, with a number as its reply. */
export function replyToRead(thread: Thread, answer: i64): i32 {
  const finished = finishRead(thread);
  if (finished == PROCEED) replyInteger(thread, answer);
  return finished;
}

/**
 * Returns the slot of a key on the hidden side, even if it has expired; 0 if it is absent. The
 * shard must be open. This counts as a use of the key, also if the command then changes nothing.
 */
// @ts-ignore: decorator
@inline
export function findForWriting(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  key: usize,
  length: u32,
): usize {
  const slot = findAgain(shard, cell, hash, key, length);
  if (slot != 0) noteAccess(thread, recordIn(slot));
  return slot;
}

/** As `findForWriting`, for a key whose use the command has already counted. */
// @ts-ignore: decorator
@inline
export function findAgain(shard: Shard, cell: Cell, hash: u64, key: usize, length: u32): usize {
  return findSlot(sideOf(cell, hiddenSide(shard)), hash, key, length);
}

/** Returns the live record in a slot that `findForWriting` has returned, or 0. */
// @ts-ignore: decorator
@inline
export function liveRecordAt(thread: Thread, slot: usize): usize {
  const record: usize = slot == 0 ? 0 : recordIn(slot);
  return record == 0 || isExpired(record, thread.nowMs) ? 0 : record;
}

/** Counts the work on a long value: 4 KiB take about as long as an argument. */
// @ts-ignore: decorator
@inline
export function countValueWork(thread: Thread, bytes: u32): void {
  thread.work += bytes >> 12;
}

/** Counts the work of a search. It needs no memory, so only the processor time of a script limits how many it makes. */
export function countSearchWork(thread: Thread, work: u32): void {
  thread.work += work;
  thread.scriptWork += work;
}

/** Counts comparisons with a pattern. The most steps of one command count as half of the work of a transaction. */
export function countMatchWork(thread: Thread, steps: u64): void {
  countSearchWork(thread, <u32>(min<u64>(steps, ELEMENT_MATCH_STEPS_MAX) >> 10));
}

// @ts-ignore: decorator
@inline
export function keyFits(length: u32): bool {
  return keyBytesOf(length) <= header().keyBytesMax;
}

export function failKeyTooLong(thread: Thread): i32 {
  return fail(thread, MESSAGE_KEY_TOO_LONG, MESSAGE_KEY_TOO_LONG_LENGTH);
}

/**
 * Whether a value is sent from the arena instead of being copied into the output. EXEC has one reply, which
 * contains copies of all values.
 */
// @ts-ignore: decorator
@inline
export function isSentDirectly(thread: Thread, length: u32): bool {
  return length > COPIED_VALUE_BYTES_MAX && thread.transaction == 0;
}

/**
 * Whether the output has room for a reply with the value of this record. If not, the output must be
 * sent first.
 */
export function valueHasRoom(thread: Thread, record: usize): bool {
  const length = valueLength(record, textScratch(thread));
  return isSentDirectly(thread, length) || thread.out + length + 64 <= thread.outLimit;
}

/** Replies with a value. A short value is copied, a long one is pinned. */
// @ts-ignore: decorator
@inline
export function replyValue(thread: Thread, record: usize): i32 {
  const scratch = textScratch(thread);
  const length = valueLength(record, scratch);
  if (isSentDirectly(thread, length)) return replyLong(thread, record, length);
  if (thread.out + length + 64 > thread.outLimit) return STOP_OUTPUT_FULL;
  thread.out += writeBulk(thread.out, valueBytes(record, scratch), length);
  return PROCEED;
}

/** Replies with a copy of the value, whatever its length. The caller has checked that it fits. */
export function replyCopied(thread: Thread, record: usize): void {
  if (formOf(record) == FORM_PACKED) {
    thread.out += writePacked(thread.out, record);
    return;
  }
  const scratch = textScratch(thread);
  const length = valueLength(record, scratch);
  thread.out += writeBulk(thread.out, valueBytes(record, scratch), length);
}

function replyLong(thread: Thread, record: usize, length: u32): i32 {
  // A value this long is never inline.
  if (formOf(record) != FORM_POINTER) unreachable();
  const blob = blobOf(record);
  holdBlob(blob);
  return replyPinned(thread, blob, length);
}

/** Passes a blob to JavaScript, together with one reference to it. */
export function replyPinned(thread: Thread, blob: usize, length: u32): i32 {
  thread.out += writeBulkHeader(thread.out, length);
  thread.address = blob;
  thread.length = length;
  thread.offset = 0;
  return STOP_LONG_VALUE;
}
