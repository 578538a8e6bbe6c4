/**
 * ZUNION, ZINTER and ZDIFF, their forms with STORE, and ZINTERCARD. Their sources can also be sets, whose members have
 * the score 1.
 *
 * The members of the result are in a table (item-table.ts), and their scores in a list with the same numbers.
 *
 * An intersection or a difference contains only members of one source, its base. If another source is much longer, the
 * command looks up these members there, and doesn't read the others.
 */
import {
  COMBINED_BYTES_MAX,
  MESSAGE_COMMAND_END,
  MESSAGE_COMMAND_END_LENGTH,
  MESSAGE_LONG_SCORE_OPERATION,
  MESSAGE_LONG_SCORE_OPERATION_LENGTH,
  MESSAGE_NEGATIVE_LIMIT,
  MESSAGE_NEGATIVE_LIMIT_LENGTH,
  MESSAGE_NO_INPUT_KEY,
  MESSAGE_NO_INPUT_KEY_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  MESSAGE_WEIGHT,
  MESSAGE_WEIGHT_LENGTH,
  SCORE_LOOKUP_ELEMENTS,
  SCORE_OPERATION_ELEMENTS_MAX,
  WORD_AGGREGATE,
  WORD_AGGREGATE_END,
  WORD_LIMIT,
  WORD_MAX,
  WORD_MIN,
  WORD_SUM,
  WORD_WEIGHTS,
  WORD_WITHSCORES,
  WORD_WITHSCORES_END,
} from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { isIntegerArgument, numberAt } from '../commands/bits';
import {
  cellOfArgument,
  fail,
  failed,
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
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, isLongOption, optionAt } from '../commands/names';
import { mayAnswer } from '../gate';
import { hashKey } from '../memory/hash';
import { parseDouble } from '../resp/double';
import { isResp3, replyCommandName, replyInteger, replyText } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { dropBlob, makeBuffer } from '../twin/record';
import { TYPE_SET, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { elementsOf, openTarget, removeTarget, secondTargetOf, setPage, Target, targetOf } from './collection-access';
import {
  beginReply,
  dropReply,
  endReply,
  replyArrayHeader,
  replyBytesOfItem,
  replyItem,
  replyMembersHeader,
  replyScore,
} from './collection-reply';
import { hasPassedTooMany, refusesSearches, searchPageOf } from './crowded-pages';
import { selectFirst, selectNext } from './hash-pages';
import { addEntry, entryAt, findEntry, freeTable, freeTemporary, ItemEntry, ItemTable, makeTable, takeTemporary } from './item-table';
import { viewMembers } from './large-sorted-set';
import { elementEnd, itemEnd, scoreOfItem } from './page';
import { collectionAt } from './page-records';
import { orderScored, Scored, SCORED_BYTES, scoredAt, storeScored } from './scored-elements';
import { bytesOfPages, DIFFERENCE, INTERSECTION, UNION } from './set-operations';

// How the scores of a member are combined.
const SUM: u32 = 0;
const LOWEST: u32 = 1;
const HIGHEST: u32 = 2;

/** What the current command combines. */
@unmanaged
class Operation {
  limit: i64;
  kind: i32;
  /** Arguments: the first key, the end of the keys, and the first weight (0: none). */
  first: u32;
  end: u32;
  weights: u32;
  aggregate: u32;
  withScores: u32;
  /** A list of the sources, with room to order it. */
  sources: usize;
  /** The members of the result with their scores, in order, and the memory that contains them. */
  list: usize;
  memory: usize;
  count: u32;
}

// @ts-ignore: decorator
@inline
function operationOf(thread: Thread): Operation {
  return changetype<Operation>(changetype<usize>(secondTargetOf(thread)));
}

/** Parses the number of keys. Returns PROCEED, or what the command must return. */
function parseKeys(thread: Thread, kind: i32, counter: u32): i32 {
  const operation = operationOf(thread);
  if (!isIntegerArgument(thread, counter)) return failNotAnInteger(thread);
  const keys = numberAt(thread, counter);
  if (keys < 1) {
    replyText(thread, MESSAGE_NO_INPUT_KEY, MESSAGE_NO_INPUT_KEY_LENGTH);
    replyCommandName(thread, thread.command);
    replyText(thread, MESSAGE_COMMAND_END, MESSAGE_COMMAND_END_LENGTH);
    return failed(thread);
  }
  if (keys > <i64>thread.argc - counter - 1) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
  operation.kind = kind;
  operation.first = counter + 1;
  operation.end = counter + 1 + <u32>keys;
  operation.weights = 0;
  operation.aggregate = SUM;
  operation.withScores = 0;
  operation.limit = 0;
  return PROCEED;
}

/** Parses what follows the keys. `stores` and `counts`: whether the command stores or only counts its result. */
function parseOptions(thread: Thread, stores: bool, counts: bool): i32 {
  const operation = operationOf(thread);
  const keys = operation.end - operation.first;
  const combines = operation.kind != DIFFERENCE && !counts;
  for (let index = operation.end; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    const more = thread.argc - index - 1;
    if (combines && more >= keys && word == WORD_WEIGHTS) {
      operation.weights = index + 1;
      for (let key: u32 = 0; key < keys; key++) {
        if (isNaN(weightAt(thread, operation, key))) return fail(thread, MESSAGE_WEIGHT, MESSAGE_WEIGHT_LENGTH);
      }
      index += keys;
    } else if (combines && more >= 1 && isLongOption(thread, index, WORD_AGGREGATE, WORD_AGGREGATE_END)) {
      const way = optionAt(thread, ++index);
      if (way != WORD_SUM && way != WORD_MIN && way != WORD_MAX) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
      operation.aggregate = way == WORD_SUM ? SUM : way == WORD_MIN ? LOWEST : HIGHEST;
    } else if (!stores && !counts && isLongOption(thread, index, WORD_WITHSCORES, WORD_WITHSCORES_END)) {
      operation.withScores = 1;
    } else if (counts && more >= 1 && word == WORD_LIMIT) {
      operation.limit = isIntegerArgument(thread, ++index) ? numberAt(thread, index) : -1;
      if (operation.limit < 0) return fail(thread, MESSAGE_NEGATIVE_LIMIT, MESSAGE_NEGATIVE_LIMIT_LENGTH);
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  return PROCEED;
}

function weightAt(thread: Thread, operation: Operation, key: u32): f64 {
  if (operation.weights == 0) return 1;
  const index = operation.weights + key;
  return parseDouble(argumentAt(thread, index), argumentLength(thread, index), false, numberScratch(thread));
}

/** Finds the records of all sources. Returns false if one has another type. */
function findSources(thread: Thread, shard: Shard, side: Side): bool {
  const operation = operationOf(thread);
  thread.pageSide = changetype<usize>(side);
  for (let index = operation.first; index < operation.end; index++) {
    const key = argumentAt(thread, index);
    const length = argumentLength(thread, index);
    const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
    if (record != 0 && typeOf(record) != TYPE_SET && typeOf(record) != TYPE_SORTED_SET) return false;
    const source = scoredAt(operation.sources, index - operation.first);
    source.item = record;
    source.bytes = index - operation.first;
  }
  return true;
}

/** Returns the sources in the order in which they are combined, so the base is the first one. */
function orderSources(thread: Thread, operation: Operation, keys: u32): usize {
  if (operation.kind == DIFFERENCE) return operation.sources;
  for (let key: u32 = 0; key < keys; key++) {
    const source = scoredAt(operation.sources, key);
    // As in Redis, the smallest source is the first one. No two numbers are the same.
    source.score = <f64>openSource(thread, source) * 65536 + key;
  }
  return orderScored(thread, operation.sources, operation.sources + keys * SCORED_BYTES, keys);
}

/** Makes a source the target of the thread, and returns the number of its members. */
function openSource(thread: Thread, source: Scored): u32 {
  setPage(thread, targetOf(thread), source.item);
  return source.item == 0 ? 0 : elementsOf(targetOf(thread), widthOfSource(source));
}

/** Whether looking up the `members` of the base in the open source takes less time than reading all of it. */
function isSearchedSource(operation: Operation, source: Target, members: u32): bool {
  // A small collection has only one page, which each look-up would read again.
  if (operation.kind == UNION || source.collection == 0) return false;
  return <u64>collectionAt(source.collection).elements > <u64>members * SCORE_LOOKUP_ELEMENTS;
}

/** Counts the work of reading the sources. Returns how many members the result can have, or -1 if they exceed a limit. */
function measureSources(thread: Thread, operation: Operation, sources: usize, keys: u32): i32 {
  const target = targetOf(thread);
  const members = openSource(thread, scoredAt(sources, 0));
  if (members > SCORE_OPERATION_ELEMENTS_MAX) return -1;
  const baseBytes = bytesOfPages(target);
  let total = members;
  let read = baseBytes;
  let round: u32 = 1;
  for (; round < keys; round++) {
    const elements = openSource(thread, scoredAt(sources, round));
    const searches = isSearchedSource(operation, target, members);
    const cost = searches ? members * SCORE_LOOKUP_ELEMENTS : elements;
    if (cost > SCORE_OPERATION_ELEMENTS_MAX - total) break;
    total += cost;
    read += searches ? baseBytes : bytesOfPages(target);
  }
  thread.work += max(total >> 4, <u32>(read >> 14));
  if (round < keys || read > COMBINED_BYTES_MAX) return -1;
  return operation.kind == UNION ? total : members;
}

/** Makes the list of the result. Returns PROCEED, or what the command must return. */
function combine(thread: Thread): i32 {
  const operation = operationOf(thread);
  const keys = operation.end - operation.first;
  const sources = orderSources(thread, operation, keys);
  const capacity = measureSources(thread, operation, sources, keys);
  if (capacity < 0) return fail(thread, MESSAGE_LONG_SCORE_OPERATION, MESSAGE_LONG_SCORE_OPERATION_LENGTH);
  const memory = makeBuffer(thread, <u32>capacity * SCORED_BYTES * 2 + 16);
  const table = memory == 0 ? changetype<ItemTable>(<usize>0) : makeTable(thread, <u32>capacity);
  if (changetype<usize>(table) == 0) {
    if (memory != 0) dropBlob(thread, memory);
    return failOutOfMemory(thread);
  }
  for (let round: u32 = 0; round < keys; round++) addSource(thread, operation, table, memory, scoredAt(sources, round), round);
  if (refusesSearches(thread)) {
    freeTable(thread, table);
    dropBlob(thread, memory);
    return failOutOfMemory(thread);
  }
  const wanted = operation.kind == INTERSECTION ? keys - 1 : 0;
  let count: u32 = 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.argument != wanted) continue;
    const scored = scoredAt(memory, count++);
    scored.score = scoredAt(memory, number - 1).score;
    scored.item = entry.item;
    scored.bytes = entry.bytes;
  }
  freeTable(thread, table);
  operation.memory = memory;
  operation.count = count;
  operation.list = orderScored(thread, memory, memory + <usize>(<u32>capacity) * SCORED_BYTES, count);
  return PROCEED;
}

// @ts-ignore: decorator
@inline
function widthOfSource(source: Scored): u32 {
  return typeOf(source.item) == TYPE_SORTED_SET ? 2 : 1;
}

/**
 * Combines a source with the result. `argument` of an entry is the last source of an intersection that has the member.
 * In a difference, it is 1 for members that another source has.
 */
function addSource(thread: Thread, operation: Operation, table: ItemTable, list: usize, source: Scored, round: u32): void {
  if (source.item == 0) return;
  const target = targetOf(thread);
  setPage(thread, target, source.item);
  const width = widthOfSource(source);
  const weight = weightAt(thread, operation, source.bytes);
  if (round > 0 && isSearchedSource(operation, target, table.count)) {
    searchSource(thread, table, list, width, weight, round);
    return;
  }
  selectFirst(target);
  do {
    addPage(operation, table, list, target, width, weight, round);
  } while (selectNext(target));
}

/** Looks up each member that is still in the result in the open source. */
function searchSource(thread: Thread, table: ItemTable, list: usize, width: u32, weight: f64, round: u32): void {
  const operation = operationOf(thread);
  const target = targetOf(thread);
  if (width == 2) viewMembers(target);
  const wanted = operation.kind == INTERSECTION ? round - 1 : 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.argument != wanted || hasPassedTooMany(thread)) continue;
    thread.work++;
    const at = searchPageOf(thread, target, width, entry.item, entry.bytes);
    if (at != 0) combineMember(operation, list, entry, (width == 2 ? scoreOfItem(itemEnd(at)) : 1) * weight, round);
  }
}

function addPage(
  operation: Operation,
  table: ItemTable,
  list: usize,
  target: Target,
  width: u32,
  weight: f64,
  round: u32,
): void {
  const adds = round == 0 || operation.kind == UNION;
  for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
    const item = itemEnd(at);
    const bytes = <u32>(item - at);
    const before = table.count;
    const entry = adds ? addEntry(table, at, bytes) : findEntry(table, at, bytes);
    if (changetype<usize>(entry) == 0) continue;
    let score = (width == 2 ? scoreOfItem(item) : 1) * weight;
    // Infinity times 0 is 0. As in Redis, this doesn't apply to the later sources of an intersection.
    if (adds && isNaN(score)) score = 0;
    if (table.count == before) {
      combineMember(operation, list, entry, score, round);
    } else {
      scoredAt(list, before).score = score;
      entry.found = <usize>before;
    }
  }
}

/** Notes that another source contains a member of the table, with this weighted score. */
function combineMember(operation: Operation, list: usize, entry: ItemEntry, score: f64, round: u32): void {
  if (operation.kind == DIFFERENCE) {
    entry.argument = 1;
    return;
  }
  if (operation.kind == INTERSECTION) {
    if (entry.argument != round - 1) return;
    entry.argument = round;
  }
  const scored = scoredAt(list, <u32>entry.found);
  scored.score = aggregate(operation.aggregate, scored.score, score);
}

function aggregate(way: u32, a: f64, b: f64): f64 {
  if (way == LOWEST) return b < a ? b : a;
  if (way == HIGHEST) return b > a ? b : a;
  // The sum of both infinities is 0.
  return isNaN(a + b) ? 0 : a + b;
}

/** ZUNION, ZINTER, ZDIFF and ZINTERCARD. */
export function replyCombinedScores(thread: Thread, kind: i32, counts: bool): i32 {
  const parsed = parseKeys(thread, kind, 1);
  if (parsed != PROCEED) return parsed;
  const operation = operationOf(thread);
  const cell = cellOfArgument(thread, 2);
  if (!sameSlotUntil(thread, 2, 1, operation.end)) return failCrossSlot(thread);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const sources = takeTemporary(thread, (operation.end - operation.first) * SCORED_BYTES * 2);
  if (sources == 0) return failOutOfMemory(thread);
  operation.sources = sources;
  const isKnown = findSources(thread, shard, sideToRead(thread, shard, cell));
  let done = isKnown ? parseOptions(thread, false, counts) : refuseType(thread, shard);
  if (isKnown && done == PROCEED) {
    done = combine(thread);
    if (done == PROCEED) done = replyResult(thread, shard, counts);
  }
  freeTemporary(thread, sources);
  return done;
}

function replyResult(thread: Thread, shard: Shard, counts: bool): i32 {
  const operation = operationOf(thread);
  const start = thread.out;
  const count = operation.count;
  const withScores = operation.withScores != 0;
  let bytes: u64 = 0;
  if (!counts) {
    for (let index: u32 = 0; index < count; index++) bytes += replyBytesOfItem(scoredAt(operation.list, index).item) + 36;
  }
  const room = beginReply(thread, bytes);
  if (room == PROCEED && counts) {
    replyInteger(thread, operation.limit == 0 ? count : min<i64>(operation.limit, count));
  } else if (room == PROCEED) {
    replyMembersHeader(thread, count, withScores);
    for (let index: u32 = 0; index < count; index++) {
      const scored = scoredAt(operation.list, index);
      if (withScores && isResp3(thread)) replyArrayHeader(thread, 2);
      replyItem(thread, scored.item);
      if (withScores) replyScore(thread, scored.score);
    }
  }
  dropBlob(thread, operation.memory);
  if (room != PROCEED) return room;
  if (mayAnswer(thread, shard)) return endReply(thread, start);
  dropReply(thread, start);
  return parkRead(thread, shard);
}

/** ZUNIONSTORE, ZINTERSTORE and ZDIFFSTORE. The result replaces the value of the first key, whatever its type. */
export function storeCombinedScores(thread: Thread, kind: i32): i32 {
  const parsed = parseKeys(thread, kind, 2);
  if (parsed != PROCEED) return parsed;
  const operation = operationOf(thread);
  const cell = cellOfArgument(thread, 1);
  if (!sameSlotUntil(thread, 2, 1, operation.end)) return failCrossSlot(thread);
  if (!keyFits(argumentLength(thread, 1))) return failKeyTooLong(thread);
  const shard = shardOfCell(cell);
  const started = startWrite(thread, shard);
  if (started != PROCEED) return started;
  const sources = takeTemporary(thread, (operation.end - operation.first) * SCORED_BYTES * 2);
  if (sources == 0) return failOutOfMemory(thread);
  operation.sources = sources;
  const isKnown = findSources(thread, shard, sideToRead(thread, shard, cell));
  let done = isKnown ? parseOptions(thread, true, false) : failWrongType(thread);
  if (isKnown && done == PROCEED) done = combine(thread);
  freeTemporary(thread, sources);
  if (!isKnown || done != PROCEED) return done;
  const target = targetOf(thread);
  const count = operation.count;
  openTarget(thread, target, shard, cell, 1, TYPE_SORTED_SET);
  if (count == 0) removeTarget(thread, target);
  else done = storeScored(thread, target, operation.list, count, -1);
  dropBlob(thread, operation.memory);
  if (done == PROCEED) replyInteger(thread, count);
  return done;
}
