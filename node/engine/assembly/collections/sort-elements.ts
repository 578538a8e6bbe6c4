/**
 * SORT of a list, set or sorted set. Each element gets an entry with its weight: a number, or a text for ALPHA. Then a
 * merge sort orders a list of these entries.
 */
import {
  MESSAGE_LONG_SORT,
  MESSAGE_LONG_SORT_LENGTH,
  MESSAGE_NOT_A_WEIGHT,
  MESSAGE_NOT_A_WEIGHT_LENGTH,
  SORTED_BYTES_MAX,
  SORTED_ELEMENTS_MAX,
  SORTED_LOOKUPS_MAX,
  SORTED_WORK_MAX,
} from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { fail, failOutOfMemory, PROCEED } from '../commands/command-access';
import { countDecimalWork } from '../commands/decimal-work';
import { copyBytes } from '../memory/bytes';
import { doubleOf, LongDouble, parseLongDouble, TEXT_BYTES, WORK_BYTES } from '../resp/long-double';
import { dropBlob, makeBuffer } from '../twin/record';
import { TYPE_SET } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { canList, elementsOf, Target } from './collection-access';
import { hasPassedTooMany, refusesSearches } from './crowded-pages';
import { resolveItem } from './far-items';
import { selectFirst, selectNext } from './hash-pages';
import { elementEnd, integerOfItem, isIntegerItem, textLength, textOf, widthOf } from './page';
import { findByPattern, readSortOptions, Sorter, sorterOf } from './sort-options';
import { isSpace } from '../resp/numbers';
import { toAddress, toReference } from '../memory/references';

@unmanaged
class Entry {
  element: usize;
  /** The weight as text; 0: there is none. */
  text: usize;
  length: u32;
  score: f64;
}
const ENTRY_BYTES: u32 = <u32>offsetof<Entry>();
/** Room for the text of an integer, and for a copy in steps of 16 bytes. */
const TEXT_SLACK: u32 = 24;
/** Of two. */
const ORDINARY_EXPONENT_MAX = 128;

// @ts-ignore: decorator
@inline
function entryIn(list: usize, index: u32): Entry {
  return changetype<Entry>(toAddress(load<u32>(list + (<usize>index << 2))));
}

/** Returns the address of result number `index`. */
export function sortedElement(thread: Thread, index: u32): usize {
  return entryIn(sorterOf(thread).list, index).element;
}

export function freeSorted(thread: Thread): void {
  dropBlob(thread, sorterOf(thread).entries);
}

/**
 * Orders the elements of a collection. `stores`: whether the result is stored. Afterwards the sorter contains which
 * results are selected. Returns PROCEED, or what the command must return. After PROCEED, the caller calls
 * `freeSorted`.
 */
export function sortElements(thread: Thread, shard: Shard, side: Side, target: Target, type: u32, stores: bool): i32 {
  const sorter = sorterOf(thread);
  readSortOptions(thread, sorter);
  // As in Redis, the order of a stored result doesn't depend on the order in the set.
  if (sorter.isUnsorted && type == TYPE_SET && stores) {
    sorter.isUnsorted = 0;
    sorter.isAlpha = 1;
    sorter.by = 0;
  }
  const width = widthOf(type);
  const count = elementsOf(target, width);
  selectResults(sorter, count);
  const outputs = <u64>sorter.count * max<u32>(sorter.gets, 1);
  const isLong = outputs > SORTED_ELEMENTS_MAX || (!sorter.isUnsorted && count > SORTED_ELEMENTS_MAX) || !canList(target, width);
  const weights: u64 = sorter.by != 0 && !sorter.isUnsorted ? count : 0;
  const lookups = weights + (sorter.gets == 0 ? 0 : outputs);
  const optionBytes = max<u64>(weights, sorter.gets == 0 ? 0 : sorter.count) * sorter.optionBytes;
  if (isLong || lookups > SORTED_LOOKUPS_MAX || optionBytes > SORTED_BYTES_MAX) return failLongSort(thread);
  thread.work += <u32>(optionBytes >> 10);
  const needsTexts = sorter.isAlpha && !sorter.isUnsorted;
  const textBytes = needsTexts ? bytesOfTexts(thread, shard, side, target, width) : 0;
  thread.work += count;
  if (textBytes > SORTED_BYTES_MAX) return failLongSort(thread);
  const bytes = WORK_BYTES + count * (ENTRY_BYTES + 8) + <u32>textBytes + 64;
  const entries = makeBuffer(thread, bytes);
  if (entries == 0) return failOutOfMemory(thread);
  sorter.entries = entries;
  sorter.list = entries + count * ENTRY_BYTES;
  sorter.spare = sorter.list + count * 4;
  // Numbers need an address that is a multiple of 8.
  sorter.work = (sorter.spare + count * 4 + 7) & ~7;
  sorter.texts = sorter.work + WORK_BYTES;
  thread.work += <u32>(textBytes >> 12);
  const workLimit = thread.work + SORTED_WORK_MAX;
  if (!fillEntries(thread, shard, side, target, width, workLimit)) {
    dropBlob(thread, entries);
    if (thread.work > workLimit) return failLongSort(thread);
    return fail(thread, MESSAGE_NOT_A_WEIGHT, MESSAGE_NOT_A_WEIGHT_LENGTH);
  }
  if (!sorter.isUnsorted) mergeSort(thread, sorter, count);
  else if (type != TYPE_SET && sorter.isDescending) reverseList(sorter.list, count);
  return PROCEED;
}

export function failLongSort(thread: Thread): i32 {
  if (refusesSearches(thread)) return failOutOfMemory(thread);
  return fail(thread, MESSAGE_LONG_SORT, MESSAGE_LONG_SORT_LENGTH);
}

/** Applies LIMIT to the number of elements. */
function selectResults(sorter: Sorter, elements: u32): void {
  const first = min<i64>(max<i64>(sorter.first, 0), elements);
  const left = <i64>elements - first;
  sorter.count = sorter.count < 0 ? left : min<i64>(sorter.count, left);
  sorter.first = first;
}

/** Returns how much memory the texts need that are not in the page. */
function bytesOfTexts(thread: Thread, shard: Shard, side: Side, target: Target, width: u32): u64 {
  const by = sorterOf(thread).by;
  let bytes: u64 = 0;
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
      const item = resolveItem(target.collection, at);
      if (by == 0) bytes += isIntegerItem(item) ? TEXT_SLACK : 0;
      else if (findByPattern(thread, shard, side, by, item)) bytes += thread.length + TEXT_SLACK;
      if (hasPassedTooMany(thread)) return u64.MAX_VALUE;
    }
  } while (selectNext(target));
  return bytes;
}

/** Returns false if a weight is no number, or if the work of the thread has passed a limit. */
function fillEntries(thread: Thread, shard: Shard, side: Side, target: Target, width: u32, workLimit: u32): bool {
  const sorter = sorterOf(thread);
  let entry = changetype<Entry>(sorter.entries);
  let list = sorter.list;
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end; at = elementEnd(at, width)) {
      entry.element = resolveItem(target.collection, at);
      entry.text = 0;
      entry.length = 0;
      entry.score = 0;
      store<u32>(list, toReference(changetype<usize>(entry)));
      list += 4;
      if (!sorter.isUnsorted && !weighElement(thread, shard, side, sorter, entry)) return false;
      if (thread.work > workLimit) return false;
      entry = changetype<Entry>(changetype<usize>(entry) + ENTRY_BYTES);
    }
  } while (selectNext(target));
  return true;
}

function weighElement(thread: Thread, shard: Shard, side: Side, sorter: Sorter, entry: Entry): bool {
  const element = entry.element;
  if (sorter.by == 0) {
    if (!sorter.isAlpha && isIntegerItem(element)) {
      entry.score = <f64>integerOfItem(element);
      return true;
    }
    // An integer is written to the memory for texts.
    const scratch = sorter.isAlpha ? sorter.texts : numberScratch(thread);
    entry.length = textLength(element, scratch);
    entry.text = textOf(element, scratch);
    if (sorter.isAlpha && isIntegerItem(element)) sorter.texts += TEXT_SLACK;
  } else {
    // An element without a weight has the number 0, or no text.
    if (!findByPattern(thread, shard, side, sorter.by, element)) return true;
    entry.length = thread.length;
    entry.text = thread.address;
    if (sorter.isAlpha) {
      copyBytes(sorter.texts, thread.address, thread.length);
      entry.text = sorter.texts;
      sorter.texts += thread.length;
    }
  }
  return sorter.isAlpha ? true : parseWeight(thread, sorter, entry);
}

/** Parses a weight as strtod does: spaces can precede it, and a zero byte ends it. An empty text is 0. */
function parseWeight(thread: Thread, sorter: Sorter, entry: Entry): bool {
  const text = entry.text;
  let end: u32 = 0;
  while (end < min(entry.length, TEXT_BYTES) && load<u8>(text + end) != 0) end++;
  thread.work += end >> 6;
  if (end == 0 || end == TEXT_BYTES) return end == 0;
  let start: u32 = 0;
  while (start < end && isSpace(load<u8>(text + start))) start++;
  const number = changetype<LongDouble>(sorter.work);
  const isNumber = parseLongDouble(text + start, end - start, number, sorter.work + 32);
  // Ordinary numbers are counted with their elements.
  if (abs(number.exponent) > ORDINARY_EXPONENT_MAX) countDecimalWork(thread, number);
  if (!isNumber) return false;
  entry.score = doubleOf(number);
  return number.infinite != 0 || entry.score - entry.score == 0;
}

function reverseList(list: usize, count: u32): void {
  for (let low: u32 = 0, high = count; low + 1 < high; low++) {
    high--;
    const one = list + (<usize>low << 2);
    const other = list + (<usize>high << 2);
    const kept = load<u32>(one);
    store<u32>(one, load<u32>(other));
    store<u32>(other, kept);
  }
}

/** Joins sorted parts of the list, whose length doubles each time. */
function mergeSort(thread: Thread, sorter: Sorter, count: u32): void {
  for (let part: u32 = 1; part < count; part <<= 1) {
    for (let first: u32 = 0; first < count; first += part << 1) {
      mergeParts(thread, sorter, first, min(first + part, count), min(first + (part << 1), count));
    }
    const list = sorter.list;
    sorter.list = sorter.spare;
    sorter.spare = list;
  }
}

function mergeParts(thread: Thread, sorter: Sorter, first: u32, middle: u32, end: u32): void {
  const list = sorter.list;
  let to = sorter.spare + (<usize>first << 2);
  let one = first;
  let other = middle;
  while (one < middle || other < end) {
    const takesOne =
      other == end || (one < middle && compareEntries(thread, sorter, entryIn(list, one), entryIn(list, other)) <= 0);
    store<u32>(to, load<u32>(list + (<usize>(takesOne ? one++ : other++) << 2)));
    to += 4;
  }
}

function compareEntries(thread: Thread, sorter: Sorter, a: Entry, b: Entry): i32 {
  // Long texts can have a common start.
  thread.work += min(a.length, b.length) >> 13;
  const order = sorter.isAlpha ? compareWeights(a, b) : compareScores(thread, a, b);
  return sorter.isDescending ? -order : order;
}

function compareWeights(a: Entry, b: Entry): i32 {
  if (a.text == 0 || b.text == 0) return (a.text == 0 ? 0 : 1) - (b.text == 0 ? 0 : 1);
  return compareTexts(a.text, a.length, b.text, b.length);
}

/** Elements with the same score are in the order of their texts. */
function compareScores(thread: Thread, a: Entry, b: Entry): i32 {
  if (a.score != b.score) return a.score < b.score ? -1 : 1;
  const scratch = numberScratch(thread);
  const length = textLength(a.element, scratch);
  const otherLength = textLength(b.element, scratch + 32);
  thread.work += min(length, otherLength) >> 13;
  return compareTexts(textOf(a.element, scratch), length, textOf(b.element, scratch + 32), otherLength);
}

/** Compares texts byte by byte. */
export function compareTexts(a: usize, aLength: u32, b: usize, bLength: u32): i32 {
  const length = min(aLength, bLength);
  let at: u32 = 0;
  for (; at + 8 <= length; at += 8) {
    const one = load<u64>(a + at);
    const other = load<u64>(b + at);
    if (one != other) return bswap<u64>(one) < bswap<u64>(other) ? -1 : 1;
  }
  for (; at < length; at++) {
    const difference = <i32>load<u8>(a + at) - <i32>load<u8>(b + at);
    if (difference != 0) return difference;
  }
  return aLength == bLength ? 0 : aLength < bLength ? -1 : 1;
}
