/** The options of SORT, and the values that its patterns refer to. sort.ts has checked the arguments. */
import {
  WORD_ALPHA,
  WORD_ASC,
  WORD_BY,
  WORD_DESC,
  WORD_GET,
  WORD_LIMIT,
  WORD_STORE,
} from '../generated/constants';
import { exchangeWindow, header, joinScratch, textScratch, Thread } from '../arena-layout';
import { countValueWork, lookUp } from '../commands/command-access';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { lengthInDatabase } from '../memory/key-length';
import { parsedInteger } from '../resp/numbers';
import { valueBytes, valueLength } from '../twin/record';
import { isCollection, TYPE_HASH, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { secondTargetOf, setPage } from './collection-access';
import { isGone } from './field-expiry';
import { searchPageOf } from './crowded-pages';
import { itemEnd, textLength, textOf, writeItem } from './page';

const STAR: u32 = 42;
/** Recognising an option takes as long as searching so many bytes of a pattern. */
const OPTION_BYTES: u32 = 16;

/** The state of a SORT. */
@unmanaged
export class Sorter {
  isDescending: u32;
  isAlpha: u32;
  /** 1: a pattern without a star means that the order stays as it is. */
  isUnsorted: u32;
  /** The argument with the pattern for weights, or 0. */
  by: u32;
  /** Number of patterns after GET. */
  gets: u32;
  /** The length of the options. With BY or GET, they are read again for each element. */
  optionBytes: u32;
  /** The part that LIMIT selects. Without it, the count is -1. */
  first: i64;
  count: i64;
  /** Memory for the entries and two lists of them. `list` contains the result. */
  entries: usize;
  list: usize;
  spare: usize;
  /** Free memory for texts. */
  texts: usize;
  /** Work memory for parsing numbers. */
  work: usize;
}

/** The memory behind the longest short page. */
// @ts-ignore: decorator
@inline
export function sorterOf(thread: Thread): Sorter {
  return changetype<Sorter>(joinScratch(thread) + 320);
}

function hasStar(thread: Thread, index: u32): bool {
  const from = argumentAt(thread, index);
  for (let at: u32 = 0; at < argumentLength(thread, index); at++) {
    if (load<u8>(from + at) == STAR) return true;
  }
  return false;
}

export function readSortOptions(thread: Thread, options: Sorter): void {
  memory.fill(changetype<usize>(options), 0, offsetof<Sorter>());
  options.count = -1;
  for (let index: u32 = 2; index < thread.argc; index++) {
    const word = optionAt(thread, index);
    options.optionBytes += OPTION_BYTES;
    if (word == WORD_BY || word == WORD_GET) options.optionBytes += argumentLength(thread, index + 1);
    if (word == WORD_ASC) options.isDescending = 0;
    else if (word == WORD_DESC) options.isDescending = 1;
    else if (word == WORD_ALPHA) options.isAlpha = 1;
    else if (word == WORD_LIMIT) {
      options.first = parsedInteger(argumentAt(thread, index + 1), argumentLength(thread, index + 1));
      options.count = parsedInteger(argumentAt(thread, index + 2), argumentLength(thread, index + 2));
      index += 2;
    } else if (word == WORD_BY) {
      options.by = ++index;
      if (!hasStar(thread, index)) options.isUnsorted = 1;
    } else {
      // Only STORE and GET are left.
      if (word == WORD_GET) options.gets++;
      index++;
    }
  }
}

/** Returns the argument with the next pattern of GET behind argument `index`. There must be one. */
export function nextGet(thread: Thread, index: u32): u32 {
  let at = index + 1;
  let word = optionAt(thread, at);
  while (word != WORD_GET) {
    if (word == WORD_LIMIT) at += 2;
    else if (word == WORD_BY || word == WORD_STORE) at++;
    word = optionAt(thread, ++at);
  }
  return at + 1;
}

/**
 * Finds the value that a pattern names for an element: `#` is the element itself, `key*` a string, and `key*->field` a
 * field of a hash. Stores its text in `thread.address` and `thread.length`. It is valid until the next call. Returns
 * false if there is none.
 */
export function findByPattern(thread: Thread, shard: Shard, side: Side, index: u32, element: usize): bool {
  const scratch = textScratch(thread);
  const pattern = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const bytes = textLength(element, scratch);
  const text = textOf(element, scratch);
  if (length == 1 && load<u8>(pattern) == 35) {
    thread.address = text;
    thread.length = bytes;
    return true;
  }
  let star: u32 = 0;
  while (star < length && load<u8>(pattern + star) != STAR) star++;
  if (star == length || length > header().keyBytesMax) return false;
  const field = fieldIn(pattern, star + 1, length);
  const end = field == 0 ? length : field - 2;
  const keyBytes = <u64>bytes + end - 1;
  if (keyBytes > header().keyBytesMax) return false;
  countValueWork(thread, <u32>keyBytes);
  const key = exchangeWindow(thread);
  copyBytes(key, pattern, star);
  copyBytes(key + star, text, bytes);
  copyBytes(key + star + bytes, pattern + star + 1, end - star - 1);
  const keyLength = lengthInDatabase(<u32>keyBytes, thread.database);
  const record = lookUp(thread, shard, side, hashKey(key, keyLength), key, keyLength);
  if (record == 0) return false;
  if (field != 0) return findFieldText(thread, record, pattern + field, length - field);
  if (isCollection(record)) return false;
  thread.length = valueLength(record, scratch);
  thread.address = valueBytes(record, scratch);
  return true;
}

/** Returns where the name of a field begins in a pattern, behind `->`; 0: there is none. */
function fieldIn(pattern: usize, from: u32, length: u32): u32 {
  for (let at = from; at + 2 < length; at++) {
    if (load<u16>(pattern + at) == 0x3e2d) return at + 2;
  }
  return 0;
}

function findFieldText(thread: Thread, record: usize, name: usize, length: u32): bool {
  if (typeOf(record) != TYPE_HASH) return false;
  const target = secondTargetOf(thread);
  setPage(thread, target, record);
  // The key is no longer needed.
  const field = exchangeWindow(thread);
  const bytes = writeItem(field, name, length);
  const found = searchPageOf(thread, target, 2, field, bytes);
  if (found == 0 || isGone(thread, itemEnd(found))) return false;
  const value = itemEnd(found);
  thread.length = textLength(value, textScratch(thread));
  thread.address = textOf(value, textScratch(thread));
  return true;
}
