/**
 * Purge records. If the head of a large collection leaves the index, its pages become garbage. Removing them all would
 * take too long for a command. So the same batch contains a purge record: an internal record with the number of pages.
 *
 * Its expiry has always passed. So the sweep finds it like an expired key, also after a failover, and removes the pages
 * in slices.
 */
import { Thread } from '../arena-layout';
import { INTERNAL_LENGTH } from '../memory/key-length';
import { Cell, sideOf } from '../twin/cell';
import { keyOf, recordOfBytes } from '../twin/record';
import { isLarge, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { hiddenSide } from '../twin/twin';
import { OWNER } from './expire-pages';
import {
  beginCollection,
  clearPage,
  Collection,
  collectionAt,
  CUT_TREES,
  MEMBER_PAGES,
  MEMBER_PAGES_PLACE,
  pageLength,
  storedValue,
  storePageRecord,
} from './page-records';
import { purgeTrees } from './purge-trees';

/** The page number of purge records. No page has it. */
const PURGE: u32 = u32.MAX_VALUE;
/** How many pages take as long as one key in a sweep. */
const PAGES_OF_KEY: u32 = 4;
/** The state of the collection that is purged. Commands use the first two. */
const PURGED: u32 = 3;

/** Returns the number of a collection, from its head. */
function numberOf(head: usize): u64 {
  return load<u64>(storedValue(head));
}

/**
 * Must be called after `before`, the head of a large collection, was replaced by `after` or removed (0). `sequence` is
 * that of the command. This can move the slots of other keys.
 */
export function leaveHead(thread: Thread, shard: Shard, cell: Cell, before: usize, after: usize, sequence: u64): void {
  const number = numberOf(before);
  if (after != 0 && isLarge(after) && numberOf(after) == number) return;
  const collection = beginCollection(thread, PURGED, number, sideOf(cell, hiddenSide(shard)));
  collectionAt(collection).sequence = sequence;
  // The field `nextPage` follows the number in the head.
  putPurge(collection, load<u32>(storedValue(before), 8));
  if (typeOf(before) != TYPE_SORTED_SET) return;
  const members = beginCollection(thread, PURGED, number | MEMBER_PAGES, sideOf(cell, hiddenSide(shard)));
  collectionAt(members).sequence = sequence;
  putPurge(members, load<u32>(storedValue(before) + MEMBER_PAGES_PLACE));
}

/** Stores the purge record of a collection. This never fails, because it frees memory. */
function putPurge(collection: usize, pages: u32): void {
  const state = collectionAt(collection);
  const thread = changetype<Thread>(state.thread);
  state.nextPage = pages;
  pageLength(collection, PURGE);
  const value = collection + offsetof<Collection>('nextPage');
  const record = recordOfBytes(thread, collection, INTERNAL_LENGTH, value, 4, 0, true);
  if (record == 0 || !storePageRecord(collection, record, true)) unreachable();
}

/**
 * Removes the next pages that a purge record names, and the record itself after the last one. Returns how many keys
 * would take as long, at most `recordsMax`. This moves no slots.
 */
export function purgeSlice(thread: Thread, shard: Shard, cell: Cell, purge: usize, recordsMax: u32): u32 {
  if (load<u32>(keyOf(purge), 8) == CUT_TREES) return purgeTrees(thread, shard, cell, purge, recordsMax * PAGES_OF_KEY);
  const pages = load<u32>(storedValue(purge));
  const collection = beginCollection(thread, PURGED, load<u64>(keyOf(purge)), sideOf(cell, hiddenSide(shard)));
  const removed = min(pages, recordsMax * PAGES_OF_KEY);
  const left = pages - removed;
  for (let page = left; page < pages; page++) clearPage(collection, page);
  if (left == 0) {
    clearPage(collection, PURGE);
    clearPage(collection, OWNER);
  } else {
    putPurge(collection, left);
  }
  shard.sequence++;
  return max<u32>(removed / PAGES_OF_KEY, 1);
}
