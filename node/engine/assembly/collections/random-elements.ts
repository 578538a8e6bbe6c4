/** HRANDFIELD, SRANDMEMBER, ZRANDMEMBER and SPOP. */
import {
  CMD_ZRANDMEMBER,
  MESSAGE_BETWEEN_LONGS,
  MESSAGE_BETWEEN_LONGS_LENGTH,
  MESSAGE_LONG_RANDOM_REPLY,
  MESSAGE_LONG_RANDOM_REPLY_LENGTH,
  MESSAGE_OUT_OF_RANGE,
  MESSAGE_OUT_OF_RANGE_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  RANDOM_ELEMENTS_MAX,
  RANDOM_LOOKUPS_MAX,
  RANDOM_REPLY_BYTES_MAX,
  WORD_WITHSCORES,
  WORD_WITHSCORES_END,
  WORD_WITHVALUES,
  WORD_WITHVALUES_END,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { fail, failOutOfMemory, PROCEED } from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, isLongOption } from '../commands/names';
import { nextRandom } from '../eviction/access-bits';
import { isInteger, parsedInteger } from '../resp/numbers';
import { isResp3, replyNull } from '../resp/write-reply';
import { dropBlob, makeBuffer } from '../twin/record';
import { TYPE_HASH, TYPE_SORTED_SET } from '../twin/record-type';
import { beginCollectionRead, canList, countListWork, elementsOf, endCollectionRead, Target, targetOf } from './collection-access';
import { beginReply, replyArrayHeader, replyBytesOfAll, replyBytesOfItem, replyItem, replyMember } from './collection-reply';
import { countGone, isGone } from './field-expiry';
import { selectFirst, selectNext } from './hash-pages';
import { entryAt, freeTable } from './item-table';
import { viewMembers } from './large-sorted-set';
import { elementAt, elementEnd, itemEnd } from './page';
import { chooseInPages, choosesInPages, hasFewElements, isLongChoice, randomInPages, randomLive } from './random-pages';

/** Parses the number of elements in argument 2, and stores it in `thread.number`. */
export function parseRandomCount(thread: Thread): i32 {
  const from = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  if (!isInteger(from, length)) return failNotAnInteger(thread);
  thread.number = parsedInteger(from, length);
  if (thread.number != i64.MIN_VALUE) return PROCEED;
  return fail(thread, MESSAGE_BETWEEN_LONGS, MESSAGE_BETWEEN_LONGS_LENGTH);
}

/** Returns a random number below `count`. */
export function randomBelow(thread: Thread, count: u32): u32 {
  const word = nextRandom(thread) ^ (<u32>thread.nowMs * 0x9e3779b1);
  return <u32>((<u64>word * count) >> 32);
}

/** HRANDFIELD and ZRANDMEMBER. */
export function randomPairs(thread: Thread, type: u32): i32 {
  const withValues = thread.argc == 4;
  if (thread.argc > 2) {
    const parsed = parseRandomCount(thread);
    if (parsed != PROCEED) return parsed;
    const last = type == TYPE_HASH ? WORD_WITHVALUES_END : WORD_WITHSCORES_END;
    const isKnown = !withValues || isLongOption(thread, 3, type == TYPE_HASH ? WORD_WITHVALUES : WORD_WITHSCORES, last);
    if (thread.argc > 4 || !isKnown) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    if (withValues && abs(thread.number) > i64.MAX_VALUE / 2) {
      return fail(thread, MESSAGE_OUT_OF_RANGE, MESSAGE_OUT_OF_RANGE_LENGTH);
    }
  }
  const wanted = thread.number;
  const started = beginCollectionRead(thread, type);
  if (started != PROCEED) return started;
  if (type == TYPE_SORTED_SET) viewMembers(targetOf(thread));
  if (thread.argc == 2) return replyRandomElement(thread, 2);
  return replyRandomElements(thread, 2, wanted, withValues);
}

export function randomElement(thread: Thread, target: Target, width: u32): usize {
  if (target.collection != 0) return randomInPages(thread, target, width);
  return elementAt(target.page, width, randomBelow(thread, elementsOf(target, width)));
}

/** Replies with one random element, or with null. */
export function replyRandomElement(thread: Thread, width: u32): i32 {
  const target = targetOf(thread);
  const start = thread.out;
  const element = target.record == 0 ? 0 : randomLive(thread, target, width);
  if (element == 0) {
    replyNull(thread);
    return endCollectionRead(thread, start);
  }
  const room = beginReply(thread, replyBytesOfItem(element));
  if (room != PROCEED) return room;
  replyItem(thread, element);
  return endCollectionRead(thread, start);
}

/**
 * Replies with random elements. A negative number can return an element several times. `withValues`: whether each
 * element has a second item in the reply.
 */
export function replyRandomElements(thread: Thread, width: u32, wanted: i64, withValues: bool): i32 {
  const target = targetOf(thread);
  const start = thread.out;
  if (target.record == 0 || wanted == 0) {
    replyArrayHeader(thread, 0);
    return endCollectionRead(thread, start);
  }
  if (wanted < 0) return replyRepeated(thread, target, width, <u64>-wanted, withValues);
  if (choosesInPages(target, width, wanted)) return replyFound(thread, target, width, wanted, withValues);
  countListWork(thread, target);
  const gone = countGone(thread, target);
  let left = elementsOf(target, width) - gone;
  const room = beginReply(thread, replyBytesOfAll(thread, target) + (isResp3(thread) ? left * 4 : 0));
  if (room != PROCEED) return room;
  let chosen = <u32>min<i64>(wanted, left);
  replyCount(thread, chosen, withValues);
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end && chosen > 0; at = elementEnd(at, width)) {
      if (gone != 0 && isGone(thread, itemEnd(at))) continue;
      if (!isChosen(thread, chosen, left--)) continue;
      chosen--;
      replyElement(thread, at, withValues);
    }
  } while (chosen > 0 && selectNext(target));
  return endCollectionRead(thread, start);
}

/** Replies with different elements that `chooseInPages` finds. */
function replyFound(thread: Thread, target: Target, width: u32, wanted: i64, withValues: bool): i32 {
  if (wanted > <i64>RANDOM_LOOKUPS_MAX) return failLongReply(thread);
  const table = chooseInPages(thread, target, width, <u32>wanted);
  if (changetype<usize>(table) == 0) return failOutOfMemory(thread);
  let bytes: u64 = 0;
  for (let number: u32 = 1; number <= table.count; number++) {
    const element = <usize>entryAt(table, number).item;
    bytes += replyBytesOfItem(element) + (withValues ? replyBytesOfItem(itemEnd(element)) + 4 : 0);
  }
  const start = thread.out;
  const room = isLongChoice(target, width, bytes) ? failLongReply(thread) : beginReply(thread, bytes);
  if (room == PROCEED) {
    replyCount(thread, table.count, withValues);
    for (let number: u32 = 1; number <= table.count; number++) {
      replyElement(thread, entryAt(table, number).item, withValues);
    }
  }
  freeTable(thread, table);
  return room == PROCEED ? endCollectionRead(thread, start) : room;
}

/**
 * Whether the next of `left` elements is chosen if `chosen` more are needed. So each subset has the same
 * probability.
 */
// @ts-ignore: decorator
@inline
export function isChosen(thread: Thread, chosen: u32, left: u32): bool {
  return chosen == left || randomBelow(thread, left) < chosen;
}

function replyCount(thread: Thread, count: u32, withValues: bool): void {
  replyArrayHeader(thread, withValues && !isResp3(thread) ? count * 2 : count);
}

function replyElement(thread: Thread, at: usize, withValues: bool): void {
  if (thread.command == CMD_ZRANDMEMBER) {
    replyMember(thread, at, withValues);
    return;
  }
  if (withValues && isResp3(thread)) replyArrayHeader(thread, 2);
  replyItem(thread, at);
  if (withValues) replyItem(thread, itemEnd(at));
}

export function failLongReply(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_RANDOM_REPLY, MESSAGE_LONG_RANDOM_REPLY_LENGTH);
}

/** Chooses each element alone. A list of all elements finds the chosen one at once. */
function replyRepeated(thread: Thread, target: Target, width: u32, wanted: u64, withValues: bool): i32 {
  if (wanted > <u64>(canList(target, width) ? RANDOM_ELEMENTS_MAX : RANDOM_LOOKUPS_MAX)) return failLongReply(thread);
  const isListed = !choosesInPages(target, width, wanted) || hasFewElements(target, width, wanted);
  if (isListed) countListWork(thread, target);
  else thread.work += <u32>wanted;
  const gone = isListed ? countGone(thread, target) : 0;
  const count = isListed ? elementsOf(target, width) - gone : 0;
  const bytes = (count + <u32>wanted) * <u32>sizeof<usize>();
  const list = makeBuffer(thread, bytes);
  if (list == 0) return failOutOfMemory(thread);
  let entry = list;
  selectFirst(target);
  while (isListed) {
    for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
      if (gone != 0 && isGone(thread, itemEnd(at))) continue;
      store<usize>(entry, at);
      entry += sizeof<usize>();
    }
    if (!selectNext(target)) break;
  }
  let total: u64 = 0;
  let found = isListed && count == 0 ? 0 : <u32>wanted;
  const end = entry + <usize>found * sizeof<usize>();
  for (let chosen = entry; chosen < end; chosen += sizeof<usize>()) {
    const element = isListed
      ? load<usize>(list + <usize>randomBelow(thread, count) * sizeof<usize>())
      : randomLive(thread, target, width);
    if (element == 0) {
      found = 0;
      break;
    }
    store<usize>(chosen, element);
    total += replyBytesOfItem(element) + (withValues ? replyBytesOfItem(itemEnd(element)) + 4 : 0);
  }
  const start = thread.out;
  const room = total > RANDOM_REPLY_BYTES_MAX ? failLongReply(thread) : beginReply(thread, total);
  if (room == PROCEED) {
    replyCount(thread, found, withValues);
    for (let chosen = entry; found > 0; chosen += sizeof<usize>(), found--) replyElement(thread, load<usize>(chosen), withValues);
  }
  dropBlob(thread, list);
  return room == PROCEED ? endCollectionRead(thread, start) : room;
}
