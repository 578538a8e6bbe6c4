/**
 * SUNION, SINTER and SDIFF, their forms with STORE, and SINTERCARD.
 *
 * The members of one set are in a table (item-table.ts). The command then walks through the other sets, and counts in
 * each entry in how many of them its member was. A union adds all members to the table.
 *
 * If another set is much longer than the table, the command looks up each entry there instead.
 */
import {
  COMBINED_BYTES_MAX,
  LISTED_BYTES_MAX,
  MESSAGE_KEY_COUNT_LOW,
  MESSAGE_KEY_COUNT_LOW_LENGTH,
  MESSAGE_KEY_COUNT_HIGH,
  MESSAGE_KEY_COUNT_HIGH_LENGTH,
  MESSAGE_LONG_OPERATION,
  MESSAGE_LONG_OPERATION_LENGTH,
  MESSAGE_NEGATIVE_LIMIT,
  MESSAGE_NEGATIVE_LIMIT_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  SET_OPERATION_ELEMENTS_MAX,
  WORD_LIMIT,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  failKeyTooLong,
  failOutOfMemory,
  failWrongType,
  keyFits,
  lookUp,
  parkRead,
  PROCEED,
  refuseType,
  sameSlotUntil,
  sideToRead,
  startRead,
  startWrite,
} from '../commands/command-access';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { mayAnswer } from '../gate';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { isInteger, parsedInteger } from '../resp/numbers';
import { replyInteger } from '../resp/write-reply';
import { Cell, shardOfCell } from '../twin/cell';
import { TYPE_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import {
  buildPage,
  elementsOf,
  openTarget,
  removeTarget,
  setPage,
  storePageWithExpiry,
  Target,
  targetOf,
} from './collection-access';
import { beginReply, dropReply, endReply, replyBytesOfItem, replyItem, replySetHeader } from './collection-reply';
import { hasPassedTooMany, refusesSearches, searchPageOf } from './crowded-pages';
import { addEntry, entryAt, findEntry, freeTable, ItemTable, makeTable } from './item-table';
import { selectFirst, selectNext } from './hash-pages';
import { itemEnd } from './page';

export const UNION: i32 = 0;
export const INTERSECTION: i32 = 1;
export const DIFFERENCE: i32 = 2;

/** How many members can be read in the time of one look-up in a long set. */
const SEARCH_COST: u32 = 16;

// Why an operation failed. No table has such an address.
const NO_MEMORY: usize = 0;
const WRONG_TYPE: usize = 1;
const TOO_LONG: usize = 2;

/** Finds the set with the key at an argument. Returns false if the key has another type. */
function findSource(thread: Thread, shard: Shard, side: Side, index: u32, target: Target): bool {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
  thread.pageSide = changetype<usize>(side);
  setPage(thread, target, record);
  return record == 0 || typeOf(record) == TYPE_SET;
}

/**
 * Returns a table with the members of the result, or the reason why it failed. The members of the result are the
 * entries whose `found` is `thread.length`. The keys are the arguments from `first` to `end`.
 */
function combineSets(thread: Thread, shard: Shard, side: Side, operation: i32, first: u32, end: u32): usize {
  const source = targetOf(thread);
  let total: u32 = 0;
  let bytes: u64 = 0;
  let least: u32 = u32.MAX_VALUE;
  let base = first;
  for (let index = first; index < end; index++) {
    if (!findSource(thread, shard, side, index, source)) return WRONG_TYPE;
    const elements = elementsOf(source, 1);
    if (operation != INTERSECTION && index == first) least = elements;
    // An intersection begins with the smallest set, because the table contains only its members.
    if (operation != INTERSECTION || elements >= least) continue;
    least = elements;
    base = index;
  }
  for (let index = first; index < end; index++) {
    findSource(thread, shard, side, index, source);
    const elements = elementsOf(source, 1);
    const searches = operation != UNION && isSearched(elements, least);
    const cost = searches ? least * SEARCH_COST : elements;
    if (total + cost > SET_OPERATION_ELEMENTS_MAX) return refuseOperation(thread, total);
    total += cost;
    // A search reads the members of the table.
    if (searches) findSource(thread, shard, side, base, source);
    bytes += bytesOfPages(source);
    if (bytes > COMBINED_BYTES_MAX) return refuseOperation(thread, total);
  }
  thread.work += max(total >> 5, <u32>(bytes >> 14));
  const isEmpty = operation == INTERSECTION && least == 0;
  findSource(thread, shard, side, base, source);
  const capacity = isEmpty ? 0 : operation == UNION ? total : least;
  const table = makeTable(thread, capacity);
  if (changetype<usize>(table) == 0) return NO_MEMORY;
  thread.length = 0;
  if (isEmpty) return changetype<usize>(table);
  addMembers(table, source);
  let round: u32 = 0;
  for (let index = first; index < end; index++) {
    if (index == base) continue;
    findSource(thread, shard, side, index, source);
    if (operation == UNION) addMembers(table, source);
    else if (isSearched(elementsOf(source, 1), least)) findMembers(thread, table, source, operation == INTERSECTION ? round++ : 0);
    else markMembers(table, source, operation == INTERSECTION ? round++ : 0);
  }
  if (refusesSearches(thread)) {
    freeTable(thread, table);
    return NO_MEMORY;
  }
  thread.length = round;
  return changetype<usize>(table);
}

/** Whether a set is so long that looking up `members` in it takes less time than reading all of it. */
function isSearched(elements: u32, members: u32): bool {
  return elements / SEARCH_COST > members;
}

/** Returns the length of all elements. Each source is read again, also if several are the same key. */
export function bytesOfPages(source: Target): u64 {
  let bytes: u64 = 0;
  selectFirst(source);
  do {
    bytes += <u64>(source.end - source.page);
  } while (selectNext(source));
  return bytes;
}

/** Counts the work of measuring the pages of `elements` members, and returns TOO_LONG. */
function refuseOperation(thread: Thread, elements: u32): usize {
  thread.work += elements >> 5;
  return TOO_LONG;
}

function addMembers(table: ItemTable, source: Target): void {
  selectFirst(source);
  do {
    for (let at = source.page; at < source.end; ) {
      const next = itemEnd(at);
      addEntry(table, at, <u32>(next - at));
      at = next;
    }
  } while (selectNext(source));
}

/** Does the same as `markMembers`, but looks up the entries in the set. */
function findMembers(thread: Thread, table: ItemTable, source: Target, round: u32): void {
  for (let number: u32 = 1; number <= table.count && !hasPassedTooMany(thread); number++) {
    const entry = entryAt(table, number);
    if (entry.found != round) continue;
    if (searchPageOf(thread, source, 1, entry.item, entry.bytes) != 0) entry.found = <usize>round + 1;
  }
}

/** Increases `found` of the members that the set contains, if it is `round`. */
function markMembers(table: ItemTable, source: Target, round: u32): void {
  selectFirst(source);
  do {
    for (let at = source.page; at < source.end; ) {
      const next = itemEnd(at);
      const entry = findEntry(table, at, <u32>(next - at));
      if (changetype<usize>(entry) != 0 && entry.found == round) entry.found = <usize>round + 1;
      at = next;
    }
  } while (selectNext(source));
}

function countResult(table: ItemTable, wanted: u32): u32 {
  let count: u32 = 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    if (entryAt(table, number).found == wanted) count++;
  }
  return count;
}

function failOperation(thread: Thread, reason: usize): i32 {
  if (reason == WRONG_TYPE) return failWrongType(thread);
  if (reason == TOO_LONG) return fail(thread, MESSAGE_LONG_OPERATION, MESSAGE_LONG_OPERATION_LENGTH);
  return failOutOfMemory(thread);
}

// @ts-ignore: decorator
@inline
function hasFailed(result: usize): bool {
  return result <= TOO_LONG;
}

/** SUNION, SINTER and SDIFF. */
export function replyCombined(thread: Thread, operation: i32): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, thread.argc)) return failCrossSlot(thread);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const result = combineSets(thread, shard, sideToRead(thread, shard, cell), operation, 1, thread.argc);
  if (hasFailed(result)) return mayAnswer(thread, shard) ? failOperation(thread, result) : parkRead(thread, shard);
  const table = changetype<ItemTable>(result);
  const wanted = thread.length;
  const start = thread.out;
  let bytes: u64 = 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.found == wanted) bytes += replyBytesOfItem(entry.item);
  }
  const room = beginReply(thread, bytes);
  if (room == PROCEED) {
    replySetHeader(thread, countResult(table, wanted));
    for (let number: u32 = 1; number <= table.count; number++) {
      const entry = entryAt(table, number);
      if (entry.found == wanted) replyItem(thread, entry.item);
    }
  }
  freeTable(thread, table);
  if (room != PROCEED) return room;
  if (mayAnswer(thread, shard)) return endReply(thread, start);
  dropReply(thread, start);
  return parkRead(thread, shard);
}

/** SUNIONSTORE, SINTERSTORE and SDIFFSTORE. The result replaces the value of the first key, whatever its type. */
export function storeCombined(thread: Thread, operation: i32): i32 {
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 1, 1, thread.argc)) return failCrossSlot(thread);
  if (!keyFits(argumentLength(thread, 1))) return failKeyTooLong(thread);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const result = combineSets(thread, shard, sideToRead(thread, shard, cell), operation, 2, thread.argc);
  if (hasFailed(result)) return failOperation(thread, result);
  const table = changetype<ItemTable>(result);
  const done = storeResult(thread, shard, cell, table, thread.length);
  freeTable(thread, table);
  return done;
}

function storeResult(thread: Thread, shard: Shard, cell: Cell, table: ItemTable, wanted: u32): i32 {
  const target = targetOf(thread);
  openTarget(thread, target, shard, cell, 1, TYPE_SET);
  let bytes: u64 = 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.found == wanted) bytes += entry.bytes;
  }
  if (bytes > LISTED_BYTES_MAX) return failOperation(thread, TOO_LONG);
  if (bytes == 0) {
    removeTarget(thread, target);
    replyInteger(thread, 0);
    return PROCEED;
  }
  let to = buildPage(thread, target, <u32>bytes);
  if (to == 0) return failOutOfMemory(thread);
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.found != wanted) continue;
    copyBytes(to, entry.item, entry.bytes);
    to += entry.bytes;
  }
  if (!storePageWithExpiry(thread, target, -1)) return failOutOfMemory(thread);
  replyInteger(thread, countResult(table, wanted));
  return PROCEED;
}

/** Returns an argument as a number, or -1 if it is none or negative. */
function countAt(thread: Thread, index: u32): i64 {
  const from = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  return isInteger(from, length) ? max<i64>(parsedInteger(from, length), -1) : -1;
}

/** SINTERCARD. */
export function countIntersection(thread: Thread): i32 {
  const keys = countAt(thread, 1);
  if (keys <= 0) return fail(thread, MESSAGE_KEY_COUNT_LOW, MESSAGE_KEY_COUNT_LOW_LENGTH);
  if (keys > <i64>thread.argc - 2) return fail(thread, MESSAGE_KEY_COUNT_HIGH, MESSAGE_KEY_COUNT_HIGH_LENGTH);
  const end = <u32>keys + 2;
  let limit: i64 = 0;
  for (let index = end; index < thread.argc; index += 2) {
    if (optionAt(thread, index) != WORD_LIMIT || index + 1 == thread.argc) {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
    limit = countAt(thread, index + 1);
    if (limit < 0) return fail(thread, MESSAGE_NEGATIVE_LIMIT, MESSAGE_NEGATIVE_LIMIT_LENGTH);
  }
  const cell = cellOfArgument(thread, 2);
  if (!sameSlotUntil(thread, 2, 1, end)) return failCrossSlot(thread);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const result = combineSets(thread, shard, sideToRead(thread, shard, cell), INTERSECTION, 2, end);
  if (result == WRONG_TYPE) return refuseType(thread, shard);
  if (hasFailed(result)) return failOperation(thread, result);
  const table = changetype<ItemTable>(result);
  const count = countResult(table, thread.length);
  freeTable(thread, table);
  if (!mayAnswer(thread, shard)) return parkRead(thread, shard);
  replyInteger(thread, limit == 0 ? count : min<i64>(limit, count));
  return PROCEED;
}
