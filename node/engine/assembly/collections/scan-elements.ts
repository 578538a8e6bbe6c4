/**
 * HSCAN and SSCAN. The cursor is a number of 32 bits. A call returns the elements whose hash is between this cursor and
 * the next one. So an element that exists during the whole scan is returned exactly once, whatever changes in the
 * meantime, and also after a failover.
 */
import {
  MESSAGE_INVALID_CURSOR,
  MESSAGE_INVALID_CURSOR_LENGTH,
  MESSAGE_LONG_PATTERN,
  MESSAGE_LONG_PATTERN_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  SCANNED_BYTES_MAX,
  SCANNED_ELEMENTS_MAX,
  SCANNED_ELEMENTS_MIN,
  WORD_COUNT,
  WORD_MATCH,
  WORD_NOSCORES,
  WORD_NOVALUES,
} from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { countMatchWork, countSearchWork, fail, PROCEED } from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { exceedsMatchSteps, matchesGlob } from '../memory/match-glob';
import { isInteger, isSpace, parsedInteger, writeUnsigned } from '../resp/numbers';
import { writeArrayHeader, writeBulk } from '../resp/write-reply';
import { TYPE_HASH, TYPE_SORTED_SET } from '../twin/record-type';
import { beginCollectionRead, elementsOf, endCollectionRead, Target, targetOf } from './collection-access';
import { beginReply, dropReply, replyArrayHeader, replyBytesOfItem, replyItem } from './collection-reply';
import { canExpire, isGone } from './field-expiry';
import { placeOf, selectFirst, selectNext } from './hash-pages';
import { viewMembers } from './large-sorted-set';
import { countElements, elementEnd, itemEnd, textLength, textOf, widthOf } from './page';
import { collectionAt } from './page-records';

const CURSOR_END: u64 = 0x100000000;
/** Room for the header of the array, which is written behind its elements at first. */
const HEADER_BYTES: u32 = 16;

/** Stores the cursor in `thread.number`. Redis parses it with strtoull, which accepts spaces and a sign. */
function parseCursor(thread: Thread): bool {
  const from = argumentAt(thread, 2);
  const length = argumentLength(thread, 2);
  let at: u32 = 0;
  while (at < length && isSpace(load<u8>(from + at))) at++;
  if (at < length && load<u8>(from + at) == 43) at++;
  if (at == length || length - at > 20) return false;
  let value: u64 = 0;
  for (; at < length; at++) {
    const digit = <u32>load<u8>(from + at) - 48;
    if (digit > 9 || value > 1844674407370955160) return false;
    value = value * 10 + digit;
  }
  thread.number = <i64>value;
  return true;
}

export function scanElements(thread: Thread, type: u32): i32 {
  if (!parseCursor(thread)) return fail(thread, MESSAGE_INVALID_CURSOR, MESSAGE_INVALID_CURSOR_LENGTH);
  const cursor = <u64>thread.number;
  const started = beginCollectionRead(thread, type);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  if (type == TYPE_SORTED_SET) viewMembers(target);
  const start = thread.out;
  if (target.record == 0 || cursor >= CURSOR_END) {
    replyCursor(thread, 0);
    replyArrayHeader(thread, 0);
    return endCollectionRead(thread, start);
  }
  let pattern: u32 = 0;
  let count: i64 = 10;
  let withValues = widthOf(type) == 2;
  for (let index: u32 = 3; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_COUNT && index + 1 < thread.argc) {
      index++;
      if (!isInteger(argumentAt(thread, index), argumentLength(thread, index))) return failNotAnInteger(thread);
      count = parsedInteger(argumentAt(thread, index), argumentLength(thread, index));
      if (count < 1) return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    } else if (word == WORD_MATCH && index + 1 < thread.argc) {
      pattern = ++index;
    } else if (word == (type == TYPE_HASH ? WORD_NOVALUES : WORD_NOSCORES) && withValues) {
      withValues = false;
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  return replyScanned(thread, target, type, cursor, nextCursor(target, type, cursor, count), pattern, withValues);
}

/** Returns the end of the hashes that a call returns. Small collections are returned at once, as in Redis. */
function nextCursor(target: Target, type: u32, cursor: u64, count: i64): u64 {
  const elements = elementsOf(target, widthOf(type));
  const wanted = <u64>max<i64>(count, SCANNED_ELEMENTS_MIN);
  if (target.collection != 0) return endOfPages(target, type, cursor, <u32>min<u64>(wanted, SCANNED_ELEMENTS_MAX));
  if (wanted >= elements) return CURSOR_END;
  return min<u64>(cursor + (wanted * CURSOR_END) / elements + 1, CURSOR_END);
}

/** Returns the end of the pages that contain the next `wanted` elements of a large collection. */
function endOfPages(target: Target, type: u32, cursor: u64, wanted: u32): u64 {
  if (cursor >= CURSOR_END) return CURSOR_END;
  let elements: u32 = 0;
  let bytes: u32 = 0;
  selectFirst(target, <u32>cursor);
  do {
    elements += countElements(target.page, target.end, widthOf(type));
    bytes += <u32>(target.end - target.page);
  } while (elements < wanted && bytes < SCANNED_BYTES_MAX && selectNext(target));
  return collectionAt(target.collection).place;
}

function replyScanned(
  thread: Thread,
  target: Target,
  type: u32,
  cursor: u64,
  next: u64,
  pattern: u32,
  withValues: bool,
): i32 {
  const width = widthOf(type);
  const start = thread.out;
  const canBeGone = canExpire(target);
  let bytes: u64 = 64;
  let visited: u32 = 0;
  selectFirst(target, <u32>cursor);
  do {
    for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
      visited++;
      if (isBetween(at, cursor, next) && !(canBeGone && isGone(thread, itemEnd(at)))) {
        bytes += replyBytesOfItem(at) + (withValues ? replyBytesOfItem(itemEnd(at)) : 0);
      }
    }
  } while (selectNext(target, next));
  // Each element is hashed twice, also if the reply omits it.
  countSearchWork(thread, visited >> 3);
  const room = beginReply(thread, bytes);
  if (room != PROCEED) return room;
  replyCursor(thread, next == CURSOR_END ? 0 : next);
  const headerAt = thread.out;
  thread.out += HEADER_BYTES;
  let items: u32 = 0;
  thread.number = 0;
  selectFirst(target, <u32>cursor);
  do {
    for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
      if (!isBetween(at, cursor, next) || (canBeGone && isGone(thread, itemEnd(at)))) continue;
      if (pattern != 0) {
        const length = textLength(at, numberScratch(thread));
        const matches = isMatch(thread, pattern, textOf(at, numberScratch(thread)), length);
        if (exceedsMatchSteps(thread)) {
          countMatchWork(thread, thread.number);
          dropReply(thread, start);
          return fail(thread, MESSAGE_LONG_PATTERN, MESSAGE_LONG_PATTERN_LENGTH);
        }
        if (!matches) continue;
      }
      replyItem(thread, at);
      if (withValues) replyItem(thread, itemEnd(at));
      items += withValues ? 2 : 1;
    }
  } while (selectNext(target, next));
  countMatchWork(thread, thread.number);
  const header = writeArrayHeader(headerAt, items);
  const from = headerAt + HEADER_BYTES;
  memory.copy(headerAt + header, from, thread.out - from);
  thread.out -= HEADER_BYTES - header;
  return endCollectionRead(thread, start);
}

/** The pattern * also matches an empty text, because Redis doesn't use it. */
function isMatch(thread: Thread, pattern: u32, text: usize, length: u32): bool {
  const from = argumentAt(thread, pattern);
  const patternLength = argumentLength(thread, pattern);
  return (patternLength == 1 && load<u8>(from) == 42) || matchesGlob(thread, from, patternLength, text, length, 0);
}

// @ts-ignore: decorator
@inline
function isBetween(item: usize, cursor: u64, next: u64): bool {
  if (cursor == 0 && next == CURSOR_END) return true;
  const hash = <u64>placeOf(item, <u32>(itemEnd(item) - item));
  return hash >= cursor && hash < next;
}

/** Begins the reply with its first element, the next cursor. */
function replyCursor(thread: Thread, cursor: u64): void {
  replyArrayHeader(thread, 2);
  const text = numberScratch(thread);
  const length = writeUnsigned(text, cursor);
  thread.out += writeBulk(thread.out, text, length);
}
