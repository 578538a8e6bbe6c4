/**
 * Commands with many fields need pages that are far apart in memory. This file finds the pages of a command, and loads
 * them ahead. Each pass loads one kind of data for many pages, so that the waits for memory overlap (as in
 * resp/command-runs.ts).
 */
import {
  collectionMemory,
  header,
  otherScratch,
  RUN_COMMANDS,
  runEntries,
  Thread,
  TOUCH_UNITS,
} from '../arena-layout';
import { hashKey } from '../memory/hash';
import { INTERNAL_LENGTH } from '../memory/key-length';
import { guessSlot, homeControl, recordIn, tableAt } from '../twin/hash-table';
import { makeBuffer } from '../twin/record';
import { Side, tableOf } from '../twin/table-directory';
import { Target } from './collection-access';
import { pageOfItem } from './hash-pages';
import { encodeArgument, entryAt, freeItems, ItemTable } from './item-table';
import { itemEnd } from './page';
import { collectionAt, storedLength, storedValue, touchLines } from './page-records';
import { toAddress, toReference } from '../memory/references';

/** For each page: u64 hash, and references to the table and the slot. */
const ENTRY_BYTES: usize = 16;
/** Shorter lists are ordered by comparisons. */
const RADIX_FROM: u32 = 256;

/**
 * Lists the entries of a table in the order of their pages: the page in the upper half of each word, and the number of the
 * entry in the lower half. Returns a blob that the caller drops, or 0 if there is no memory. Its first word is a reference
 * to the list.
 */
export function listPages(thread: Thread, target: Target, table: ItemTable): usize {
  const count = table.count;
  const bytes = count * 16 + 8;
  const blob = makeBuffer(thread, bytes);
  if (blob == 0) return 0;
  const list = blob + 8;
  for (let number: u32 = 1; number <= count; number++) {
    const entry = entryAt(table, number);
    const page = <u64>pageOfItem(target, entry.item, entry.bytes);
    store<u64>(list + (<usize>(number - 1) << 3), (page << 32) | number);
  }
  store<u32>(blob, toReference(orderWords(thread, list, list + (<usize>count << 3), count)));
  return blob;
}

/** Returns the page of an entry in the list. */
// @ts-ignore: decorator
@inline
export function pageInList(list: usize, index: u32): u32 {
  return load<u32>(list + (<usize>index << 3), 4);
}

/** Returns the index behind the last entry that has the same page as the entry `first`. */
// @ts-ignore: decorator
@inline
export function endOfPageInList(list: usize, first: u32, count: u32): u32 {
  let end = first + 1;
  while (end < count && pageInList(list, end) == pageInList(list, first)) end++;
  return end;
}

/**
 * Orders a list of words by their upper halves. The lower ones must be in order already. `spare` has room for the same
 * number. Returns the ordered list.
 */
export function orderWords(thread: Thread, list: usize, spare: usize, count: u32): usize {
  return count < RADIX_FROM ? mergeWords(list, spare, count) : sortByBytes(thread, list, spare, count);
}

/** Orders the words by one byte after the other. Comparisons would take longer, because the processor can't predict them. */
function sortByBytes(thread: Thread, list: usize, spare: usize, count: u32): usize {
  const places = runEntries(thread);
  const bytes = <usize>count << 3;
  let from = list;
  let to = spare;
  let most: u32 = 0;
  for (let at = list; at < list + bytes; at += 8) most = max(most, load<u32>(at, 4));
  for (let shift: u32 = 0; shift < 32 - clz(most); shift += 8) {
    memory.fill(places, 0, 1024);
    for (let at = from; at < from + bytes; at += 8) {
      const place = placeOfByte(places, at, shift);
      store<u32>(place, load<u32>(place) + 8);
    }
    let start: u32 = 0;
    for (let place = places; place < places + 1024; place += 4) {
      const length = load<u32>(place);
      store<u32>(place, start);
      start += length;
    }
    for (let at = from; at < from + bytes; at += 8) {
      const place = placeOfByte(places, at, shift);
      const offset = load<u32>(place);
      store<u64>(to + offset, load<u64>(at));
      store<u32>(place, offset + 8);
    }
    const next = to;
    to = from;
    from = next;
  }
  return from;
}

// @ts-ignore: decorator
@inline
function placeOfByte(places: usize, word: usize, shift: u32): usize {
  return places + (<usize>((load<u32>(word, 4) >> shift) & 255) << 2);
}

function mergeWords(list: usize, spare: usize, count: u32): usize {
  let from = list;
  let to = spare;
  for (let width: u32 = 1; width < count; width *= 2) {
    for (let start: u32 = 0; start < count; start += width * 2) {
      const middle = min(start + width, count);
      const end = min(start + width * 2, count);
      let left = start;
      let right = middle;
      for (let index = start; index < end; index++) {
        const one = load<u64>(from + (<usize>left << 3));
        const other = load<u64>(from + (<usize>right << 3));
        const takesRight = left == middle || (right < end && other < one);
        store<u64>(to + (<usize>index << 3), takesRight ? other : one);
        if (takesRight) right++;
        else left++;
      }
    }
    const next = to;
    to = from;
    from = next;
  }
  return from;
}

/**
 * Loads the pages of a collection that the next entries in the list name, from `index` on. Returns the end of these
 * entries.
 */
export function touchPages(thread: Thread, collection: usize, list: usize, index: u32, count: u32): u32 {
  const end = min(index + RUN_COMMANDS, count);
  if (header().usedUnits <= TOUCH_UNITS || end - index < 2) return end;
  const state = collectionAt(collection);
  const side = changetype<Side>(state.side);
  // Only a purge uses this memory, and it has finished.
  const key = collectionMemory(thread, 3);
  const entries = runEntries(thread);
  let sum: u32 = 0;
  let pages: u32 = 0;
  store<u64>(key, state.number);
  for (let at = index; at < end; at++) {
    const page = pageInList(list, at);
    if (at > index && page == pageInList(list, at - 1)) continue;
    store<u32>(key, page, 8);
    const hash = hashKey(key, INTERNAL_LENGTH);
    const table = tableOf(side, hash);
    const entry = entries + <usize>pages * ENTRY_BYTES;
    pages++;
    store<u64>(entry, hash);
    store<u32>(entry, toReference(changetype<usize>(table)), 8);
    sum += load<u8>(homeControl(table, hash));
  }
  for (let at: u32 = 0; at < pages; at++) {
    const entry = entries + <usize>at * ENTRY_BYTES;
    const slot = guessSlot(tableAt(toAddress(load<u32>(entry, 8))), load<u64>(entry));
    store<u32>(entry, toReference(slot), 12);
    if (slot != 0) sum += load<u32>(slot);
  }
  for (let at: u32 = 0; at < pages; at++) {
    const slot = toAddress(load<u32>(entries + <usize>at * ENTRY_BYTES, 12));
    if (slot != 0) sum += load<u32>(recordIn(slot));
  }
  for (let at: u32 = 0; at < pages; at++) {
    const slot = toAddress(load<u32>(entries + <usize>at * ENTRY_BYTES, 12));
    if (slot == 0) continue;
    const record = recordIn(slot);
    touchLines(collection, storedValue(record), storedLength(record));
  }
  thread.touched = sum;
  return end;
}

/**
 * Loads the pages of the next arguments, from `index` to `end`, for a command that handles its fields one after the other.
 * Returns the end of these arguments.
 */
export function touchArguments(thread: Thread, target: Target, index: u32, end: u32): u32 {
  if (target.collection == 0 || end - index < 2) return end;
  const last = min(index + RUN_COMMANDS, end);
  const pages = otherScratch(thread);
  let listed: u32 = 0;
  for (let at = index; at < last; at++) {
    const item = encodeArgument(thread, at);
    if (item == 0) return end;
    store<u32>(pages + (<usize>(listed++) << 3), pageOfItem(target, item, <u32>(itemEnd(item) - item)), 4);
    freeItems(thread, item);
  }
  touchPages(thread, target.collection, pages, 0, listed);
  return last;
}
