/**
 * Long commands in slices. A command such as `ZREM key member ...` with thousands of members of a large collection is
 * executed as several shorter ones, and its reply is the sum of theirs. Each call of the engine runs one of them, and
 * returns STOP_OUTPUT_FULL until the last one. In between, the connection holds the shard (twin/hold.ts). So all slices
 * become visible at once, are one log entry, and are undone together.
 *
 * Each slice contains the members in one range of places (collections/hash-pages.ts). So a page of members changes in one
 * slice only, and a member that occurs several times is changed in the order of the arguments.
 *
 * Commands that remove a range of a sorted set remove a part of it in each slice (collections/sorted-set-ranges.ts).
 *
 * Commands of transactions and scripts aren't divided, because these are executed as a whole.
 */
import {
  BATCH_GARBAGE_BYTES_MAX,
  CMD_GEOADD,
  CMD_HDEL,
  CMD_HMSET,
  CMD_HSET,
  CMD_SADD,
  CMD_SREM,
  CMD_ZADD,
  CMD_ZREM,
  CMD_ZREMRANGEBYLEX,
  CMD_ZREMRANGEBYRANK,
  CMD_ZREMRANGEBYSCORE,
  PARK_MEMORY,
  SLICE_MEMBERS,
  SLICED_BYTES_MIN,
  SLICED_SORTED_BYTES_MIN,
  STOP_OUTPUT_FULL,
  STOP_PARK,
} from '../generated/constants';
import { placeOf } from '../collections/hash-pages';
import { writeItem } from '../collections/page';
import { bytesOfPages } from '../collections/page-records';
import { INCREMENTS, optionOfAddition } from '../collections/sorted-set';
import { cellOfArgument, PROCEED, REPLIED } from '../commands/command-access';
import { argumentAt, argumentLength, optionAt, setArgument } from '../commands/names';
import { runCommand } from '../commands/run-command';
import { SCRATCH_BYTES, textScratch, Thread } from '../arena-layout';
import { mayLookAhead } from '../gate';
import { hashBytes, hashKey } from '../memory/hash';
import { hasRoom } from '../memory/runs';
import { shardOfCell, sideOf } from '../twin/cell';
import { recordIn } from '../twin/hash-table';
import { continueHold, HOLD_BUSY, HOLD_CONTINUES, holdShard, releaseHold } from '../twin/hold';
import { isLarge, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { addressOfShard, idOfShard, Shard, shardAt, visibleSide } from '../twin/shard';
import { findSlot } from '../twin/table-directory';
import { rollbackEntries } from '../twin/twin';
import { parsedInteger } from './numbers';
import { Connection, connectionOf } from './parse';
import { replyInteger, replyOk } from './write-reply';

/** The arguments before the members of most commands: the name of the command, and the key. */
const FIRST_MEMBER: u32 = 2;
const HASHED_BYTES_MAX: usize = 65536;
/** The longest head of an item. */
const ITEM_HEAD_BYTES: u32 = 16;

/**
 * Values of `runsSlices`. After the loss of a hold, the next long command runs in one step, so it can't lose another one. The
 * same applies after a slice that has failed.
 */
const RUNS_SLICES: u8 = 1;
const RUNS_IN_ONE_STEP: u8 = 2;

/** Whether the current command can run in slices. */
// @ts-ignore: decorator
@inline
export function isLongCommand(thread: Thread): bool {
  return (thread.argc > SLICE_MEMBERS + FIRST_MEMBER || removesRange(thread.command)) && canSlice(thread);
}

// @ts-ignore: decorator
@inline
function removesRange(command: i32): bool {
  return command == CMD_ZREMRANGEBYRANK || command == CMD_ZREMRANGEBYSCORE || command == CMD_ZREMRANGEBYLEX;
}

function canSlice(thread: Thread): bool {
  if (thread.transaction != 0 || connectionOf(thread).runsSlices == 0) return false;
  if (removesRange(thread.command)) return true;
  const step = argumentsOfMember(thread.command);
  if (step == 0) return false;
  const first = firstMember(thread);
  return first != 0 && (thread.argc - first) % step == 0 && (thread.argc - first) / step > SLICE_MEMBERS;
}

/** Returns how many arguments belong to each member; 0: the command doesn't run in slices. */
function argumentsOfMember(command: i32): u32 {
  if (command == CMD_HDEL || command == CMD_SREM || command == CMD_ZREM || command == CMD_SADD) return 1;
  if (command == CMD_GEOADD) return 3;
  return command == CMD_HSET || command == CMD_HMSET || command == CMD_ZADD ? 2 : 0;
}

/** Returns the first argument of the first member. Returns 0 if the options of ZADD or GEOADD allow only one member, or none. */
function firstMember(thread: Thread): u32 {
  let first = FIRST_MEMBER;
  if (thread.command != CMD_ZADD && thread.command != CMD_GEOADD) return first;
  for (; first < thread.argc; first++) {
    const option = optionOfAddition(optionAt(thread, first));
    if (option == INCREMENTS) return 0;
    if (option == 0) break;
  }
  return first;
}

/** Runs the next slice of the current command, or all of it. Returns what `runCommand` returns. */
export function runLongCommand(thread: Thread): i32 {
  const connection = connectionOf(thread);
  if (connection.held != 0) return canHold(thread) ? continueSlices(thread, connection) : STOP_OUTPUT_FULL;
  if (connection.runsSlices != RUNS_SLICES || !leavesRoom()) return runInOneStep(thread, connection);
  if (removesRange(thread.command)) return runRangeSlice(thread, 0);
  const slices = countSlices(thread);
  if (slices < 2) return runCommand(thread);
  return canHold(thread) ? runMemberSlice(thread, 0, slices, 0) : STOP_OUTPUT_FULL;
}

/** Whether the current call can run a slice. Otherwise, the command begins with the next call. */
function canHold(thread: Thread): bool {
  // The writes of other commands must be published first. So a long command is always the first one of a call.
  if (thread.position != thread.base) return false;
  // While the command waited, its key can have moved to another shard than the one that is open now.
  return thread.held == 0 || thread.held == addressOfShard(shardOfCell(cellOfArgument(thread, 1)));
}

/** Runs the next slice of the command for which the connection holds its shard. */
function continueSlices(thread: Thread, connection: Connection): i32 {
  const shard = shardAt(connection.held - 1);
  const continued = continueHold(thread, shard, thread.connection);
  if (continued == HOLD_BUSY) return STOP_OUTPUT_FULL;
  connection.held = 0;
  if (continued != HOLD_CONTINUES) {
    connection.runsSlices = RUNS_IN_ONE_STEP;
    return runInOneStep(thread, connection);
  }
  if (shard.heldCommand != hashCommand(thread)) {
    // JavaScript has dropped the other command. This one begins with the next call.
    undoSlices(shard, thread);
    return STOP_OUTPUT_FULL;
  }
  const nowMs = thread.nowMs;
  thread.nowMs = shard.heldNowMs;
  let result: i32;
  if (removesRange(thread.command)) {
    thread.rangeFrom = shard.nextSlice;
    thread.rangeLeft = shard.slices;
    result = runRangeSlice(thread, shard.heldSum);
  } else result = runMemberSlice(thread, shard.nextSlice, shard.slices, shard.heldSum);
  thread.nowMs = nowMs;
  return result;
}

/** Changes the members of the next slice that has some. `sum`: the sum of the replies of earlier slices. */
function runMemberSlice(thread: Thread, next: u32, slices: u32, sum: i64): i32 {
  const start = thread.out;
  const argc = thread.argc;
  const isFirst = next == 0;
  let slice = next;
  let members: u32 = 0;
  while (members == 0 && slice < slices) members = selectMembers(thread, slice++, slices);
  const result = members == 0 ? PROCEED : runCommand(thread);
  thread.argc = argc;
  if (result != PROCEED) return failSlice(thread, result, start, isFirst);
  const hasNumber = thread.command != CMD_HMSET;
  // The reply is `:number\r\n`.
  const total = hasNumber && members != 0 ? sum + parsedInteger(start + 1, <u32>(thread.out - start) - 3) : sum;
  thread.out = start;
  if (slice != slices) return endSlice(thread, slice, slices, total);
  if (hasNumber) replyInteger(thread, total);
  else replyOk(thread);
  return PROCEED;
}

/** Removes a part of a range, or all of it if that takes little time. `sum`: members that earlier slices have removed. */
function runRangeSlice(thread: Thread, sum: i64): i32 {
  const start = thread.out;
  const isFirst = thread.rangeLeft == 0;
  thread.dividesRange = 1;
  const result = runCommand(thread);
  thread.dividesRange = 0;
  const from = thread.rangeFrom;
  const left = thread.rangeLeft;
  thread.rangeLeft = 0;
  if (result != PROCEED) return failSlice(thread, result, start, isFirst);
  if (isFirst && left == 0) return PROCEED;
  const removed = sum + parsedInteger(start + 1, <u32>(thread.out - start) - 3);
  thread.out = start;
  if (left != 0) return endSlice(thread, from, left, removed);
  replyInteger(thread, removed);
  return PROCEED;
}

/**
 * Ends a command whose slice has failed or must wait. In one step, it needs less memory: slices can replace the same page
 * several times, and all these pages stay until the end. So errors are only final if it fails in one step, too.
 */
function failSlice(thread: Thread, result: i32, start: usize, isFirst: bool): i32 {
  if (!isFirst) undoSlices(changetype<Shard>(thread.held), thread);
  if (result != REPLIED && (result != STOP_PARK || thread.reason != PARK_MEMORY)) return result;
  connectionOf(thread).runsSlices = RUNS_IN_ONE_STEP;
  thread.out = start;
  return STOP_OUTPUT_FULL;
}

/** Whether other clients still find memory between two slices. */
function leavesRoom(): bool {
  return hasRoom(BATCH_GARBAGE_BYTES_MAX);
}

/** Keeps the shard for the next slice. */
function endSlice(thread: Thread, next: u32, slices: u32, sum: i64): i32 {
  const shard = changetype<Shard>(thread.held);
  if (!leavesRoom()) {
    undoSlices(shard, thread);
    connectionOf(thread).runsSlices = RUNS_IN_ONE_STEP;
    return STOP_OUTPUT_FULL;
  }
  shard.nextSlice = next;
  shard.slices = slices;
  shard.heldSum = <u32>sum;
  shard.heldCommand = hashCommand(thread);
  shard.heldNowMs = thread.nowMs;
  connectionOf(thread).held = <u16>(idOfShard(shard) + 1);
  holdShard(thread, shard, thread.connection);
  return STOP_OUTPUT_FULL;
}

function runInOneStep(thread: Thread, connection: Connection): i32 {
  const done = runCommand(thread);
  if (done == PROCEED || done == REPLIED) connection.runsSlices = RUNS_SLICES;
  return done;
}

/**
 * Identifies the current command, because JavaScript can drop one between two slices. A prefix and the length are
 * enough: a client could only mislead itself.
 */
function hashCommand(thread: Thread): u64 {
  const bytes = thread.next - thread.position;
  return hashBytes(thread.position, <u32>min<usize>(bytes, HASHED_BYTES_MAX)) + bytes;
}

/** Returns in how many slices the current command runs. Smaller collections change in one. */
function countSlices(thread: Thread): u32 {
  const cell = cellOfArgument(thread, 1);
  const shard = shardOfCell(cell);
  if (!mayLookAhead(shard)) return 1;
  const side = sideOf(cell, visibleSide(shard));
  const key = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const slot = findSlot(side, hashKey(key, length), key, length);
  const record = slot == 0 ? 0 : recordIn(slot);
  if (record == 0 || !isLarge(record)) return 1;
  const isSorted = typeOf(record) == TYPE_SORTED_SET;
  if (bytesOfPages(record) < <u64>(isSorted ? SLICED_SORTED_BYTES_MIN : SLICED_BYTES_MIN)) return 1;
  let members = (thread.argc - firstMember(thread)) / argumentsOfMember(thread.command);
  // A sorted set has its members in two kinds of pages.
  if (isSorted) members *= 2;
  return (members + SLICE_MEMBERS - 1) / SLICE_MEMBERS;
}

/** Keeps only the members of one slice as arguments. Returns their number. If it is 0, no argument has changed. */
function selectMembers(thread: Thread, slice: u32, slices: u32): u32 {
  const step = argumentsOfMember(thread.command);
  const first = firstMember(thread);
  const argc = thread.argc;
  // A score or position is in front of its member, and a value behind its field.
  const named: u32 = thread.command == CMD_ZADD || thread.command == CMD_GEOADD ? step - 1 : 0;
  let to = first;
  for (let index = first; index < argc; index += step) {
    const place = placeOfArgument(thread, index + named);
    if (<u32>((<u64>place * slices) >> 32) != slice) continue;
    for (let part: u32 = 0; part < step; part++) {
      setArgument(thread, to++, argumentAt(thread, index + part), argumentLength(thread, index + part));
    }
  }
  if (to != first) thread.argc = to;
  return (to - first) / step;
}

function placeOfArgument(thread: Thread, index: u32): u32 {
  const from = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  if (length + ITEM_HEAD_BYTES > SCRATCH_BYTES) return <u32>(hashBytes(from, length) >> 32);
  const item = textScratch(thread);
  return placeOf(item, writeItem(item, from, length));
}

/** Undoes all slices of a command. The shard stays open until the end of the call. */
function undoSlices(shard: Shard, thread: Thread): void {
  rollbackEntries(thread, shard, shard.openEntries);
  shard.sequence = shard.openSequence;
}

/** Undoes the slices of a connection that doesn't continue them now. */
export function dropSlices(thread: Thread, connection: Connection): void {
  if (connection.held == 0) return;
  releaseHold(thread, shardAt(connection.held - 1), changetype<usize>(connection));
  connection.held = 0;
}
