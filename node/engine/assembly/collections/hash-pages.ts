/**
 * The pages of large hashes and sets: linear hashing. Each element has a place: the upper half of the hash of its field
 * or member. The leading bits of the place, in reversed order, select the page. So a page contains the elements of one
 * range of places. A walk from place to place finds each element once, even if pages split or join in the meantime.
 *
 * If the average page becomes too long, the next page in order splits. So a write changes at most a few pages.
 */
import {
  BALANCED_BYTES_MAX,
  COLLECTION_PAGE_BYTES,
  INLINE_VALUE_BYTES_MAX,
  PAGE_BYTES_MAX,
  SPARSE_PAGE_BYTES,
  SPARSE_PAGES_MAX,
} from '../generated/constants';
import { joinScratch, KIND_RECORDS, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { dropBlob, makeBlob, makeBuffer } from '../twin/record';
import { TYPE_HASH, TYPE_SET, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { Target } from './collection-access';
import { selectLeaf } from './large-list';
import { countElements, elementEnd, itemEnd, widthOf } from './page';
import { clearPage, Collection, collectionAt, mustFitPage, pageAt, pageLength, putBuiltPage, putPage, touchLines } from './page-records';

/** The end of all places. */
export const PLACES_END: u64 = 0x100000000;
/** Pages join if their average length is less than this part of `COLLECTION_PAGE_BYTES`. */
export const JOIN_PARTS: u32 = 4;

/** Whether the pages of a type are those of this file. */
// @ts-ignore: decorator
@inline
export function hasHashPages(type: u32): bool {
  return type == TYPE_HASH || type == TYPE_SET;
}

/** Returns the place of an element with this first item. */
// @ts-ignore: decorator
@inline
export function placeOf(item: usize, bytes: u32): u32 {
  return <u32>(hashKey(item, bytes) >> 32);
}

function reverseBits(word: u32): u32 {
  let bits = bswap<u32>(word);
  bits = ((bits >> 4) & 0x0f0f0f0f) | ((bits & 0x0f0f0f0f) << 4);
  bits = ((bits >> 2) & 0x33333333) | ((bits & 0x33333333) << 2);
  return ((bits >> 1) & 0x55555555) | ((bits & 0x55555555) << 1);
}

/** Returns how many leading bits select one of the first `pages` pages, if it has been split. */
// @ts-ignore: decorator
@inline
function depthOf(pages: u32): u32 {
  return 32 - clz(pages);
}

/** Returns the number of the page for a place. */
export function pageOfPlace(place: u32, pages: u32): u32 {
  const last: u32 = 1 << (depthOf(pages) - 1);
  const page = reverseBits(place) & (last * 2 - 1);
  return page < pages ? page : page & (last - 1);
}

/** Returns how many places a page contains. */
export function placesOfPage(page: u32, pages: u32): u64 {
  const depth = depthOf(pages);
  const half: u32 = 1 << (depth - 1);
  const isSplit = page >= half || page + half < pages;
  return PLACES_END >> (isSplit ? depth : depth - 1);
}

/** Lets `target.page` and `target.end` contain a page of a large collection. Both are 0 if it has no elements. */
export function selectPage(target: Target, page: u32): void {
  target.number = page;
  target.page = pageAt(target.collection, page);
  target.end = target.page + pageLength(target.collection, page);
  touchLines(target.collection, target.page, <u32>(target.end - target.page));
}

/** Does the same with the page for an item. A small collection has only one page, which stays selected. */
// @ts-ignore: decorator
@inline
export function selectPageOf(target: Target, item: usize, bytes: u32): void {
  if (target.collection != 0) selectPage(target, pageOfItem(target, item, bytes));
}

export function pageOfItem(target: Target, item: usize, bytes: u32): u32 {
  return pageOfPlace(placeOf(item, bytes), collectionAt(target.collection).nextPage);
}

/**
 * Begins a walk through all elements from a place on, and selects the first page:
 *
 *   selectFirst(target);
 *   do {
 *     for (let at = target.page; at < target.end; at = elementEnd(at, width)) ...
 *   } while (selectNext(target));
 */
export function selectFirst(target: Target, place: u32 = 0): void {
  if (target.collection == 0) return;
  const state = collectionAt(target.collection);
  if (state.isTree != 0) {
    selectLeaf(target, widthOf(typeOf(target.record)), true);
    return;
  }
  const page = pageOfPlace(place, state.nextPage);
  selectPage(target, page);
  // Commands count their work by elements. An empty page has none, and takes a quarter of a unit.
  if (target.page == 0 && (page & 3) == 0) changetype<Thread>(state.thread).work++;
  state.place = (<u64>place | (placesOfPage(page, state.nextPage) - 1)) + 1;
}

/** Selects the next page. Returns false if there is none in front of the place `end`. */
export function selectNext(target: Target, end: u64 = 0x100000000): bool {
  if (target.collection == 0) return false;
  const state = collectionAt(target.collection);
  if (state.isTree != 0) return selectLeaf(target, widthOf(typeOf(target.record)), false);
  const place = state.place;
  if (place >= end) return false;
  selectFirst(target, <u32>place);
  return true;
}

/**
 * Stores the new version of the selected page, which `buildPage` has returned. The caller then stores the head. Returns
 * false if there is no memory.
 */
export function storeSelected(target: Target): bool {
  const width = widthOf(target.type);
  const built = target.built;
  const elements = countElements(built, built + target.builtBytes, width);
  return storeGained(target, elements - countElements(target.page, target.end, width));
}

/** Does the same if the caller knows how many elements the page has gained, or lost if it is negative. */
export function storeGained(target: Target, elements: i32): bool {
  const collection = target.collection;
  const state = collectionAt(collection);
  const built = target.built;
  const bytes = target.builtBytes;
  const before = <u32>(target.end - target.page);
  state.isShrinking = bytes <= before ? 1 : 0;
  if (bytes == 0) clearPage(collection, target.number);
  else if (!putBuiltPage(collection, target.number, built, bytes)) return false;
  state.elements += elements;
  state.bytes += bytes - before;
  return true;
}

/**
 * Splits or joins pages until their average length is right. Without memory, or if the batch is long already, they stay as
 * they are. The next write then continues.
 */
export function balancePages(thread: Thread, collection: usize, type: u32): void {
  const state = collectionAt(collection);
  const width = widthOf(type);
  // A split needs memory, so it waits if there is none.
  state.isShrinking = 0;
  while (pagesFor(state.bytes, state.elements) > state.nextPage) {
    if (thread.heldNewBytes >= BALANCED_BYTES_MAX || !splitPage(thread, collection, width)) return;
  }
  state.isShrinking = 1;
  while (state.nextPage > 1 && hasShortPages(state)) {
    if (thread.heldNewBytes >= BALANCED_BYTES_MAX || !joinPages(thread, collection)) return;
  }
}

function hasShortPages(state: Collection): bool {
  return (
    <u64>state.bytes * JOIN_PARTS < <u64>state.nextPage * COLLECTION_PAGE_BYTES ||
    <u64>pagesMaxOf(state.bytes, state.elements) * JOIN_PARTS < <u64>state.nextPage
  );
}

/** Returns the page that the last of `pages` pages was split from. */
function originOf(pages: u32): u32 {
  const last = pages - 1;
  return last - (<u32>1 << (31 - clz(last)));
}

/** Splits the next page in order. Its elements move to a new page if their place belongs there. */
function splitPage(thread: Thread, collection: usize, width: u32): bool {
  const state = collectionAt(collection);
  const pages = state.nextPage + 1;
  const origin = originOf(pages);
  const from = pageAt(collection, origin);
  const end = from + pageLength(collection, origin);
  let moved: u32 = 0;
  for (let at = from; at < end; ) {
    const next = elementEnd(at, width);
    if (pageOfElement(at, pages) != origin) moved += <u32>(next - at);
    at = next;
  }
  const shard = changetype<Shard>(state.shard);
  const entries = shard.logEntries;
  if (moved != 0) {
    if (!putPart(thread, collection, pages, pages - 1, from, end, width, moved)) return false;
    if (!putPart(thread, collection, pages, origin, from, end, width, <u32>(end - from) - moved)) {
      rollbackEntries(thread, shard, entries);
      return false;
    }
  }
  state.nextPage = pages;
  return true;
}

// @ts-ignore: decorator
@inline
function pageOfElement(at: usize, pages: u32): u32 {
  return pageOfPlace(placeOf(at, <u32>(itemEnd(at) - at)), pages);
}

/** Stores the elements between two addresses that belong to a page. They have `bytes` bytes. */
function putPart(
  thread: Thread,
  collection: usize,
  pages: u32,
  page: u32,
  from: usize,
  end: usize,
  width: u32,
  bytes: u32,
): bool {
  if (bytes == 0) {
    clearPage(collection, page);
    return true;
  }
  const built = makePage(thread, collection, page, bytes);
  if (built == 0) return false;
  let to = built;
  for (let at = from; at < end; ) {
    const next = elementEnd(at, width);
    if (pageOfElement(at, pages) == page) {
      copyBytes(to, at, <u32>(next - at));
      to += next - at;
    }
    at = next;
  }
  return putBuiltPage(collection, page, built, bytes);
}

function makePage(thread: Thread, collection: usize, page: u32, bytes: u32): usize {
  if (bytes <= INLINE_VALUE_BYTES_MAX) return joinScratch(thread);
  return makeBlob(thread, bytes, KIND_RECORDS, mustFitPage(collection, page, bytes));
}

/** Joins the last page with the one that it was split from. */
function joinPages(thread: Thread, collection: usize): bool {
  const state = collectionAt(collection);
  const last = state.nextPage - 1;
  const origin = originOf(state.nextPage);
  const from = pageAt(collection, last);
  const bytes = pageLength(collection, last);
  if (bytes != 0) {
    const first = pageAt(collection, origin);
    const length = pageLength(collection, origin);
    if (length + bytes > PAGE_BYTES_MAX) return false;
    const built = makePage(thread, collection, origin, length + bytes);
    if (built == 0) return false;
    copyBytes(built, first, length);
    copyBytes(built + length, from, bytes);
    if (!putBuiltPage(collection, origin, built, length + bytes)) return false;
    clearPage(collection, last);
  }
  state.nextPage = last;
  return true;
}

/** Returns how many pages these elements need. With 1, a new collection is a small one. */
export function pagesFor(bytes: u32, elements: u32): u32 {
  const pages = <u32>((<u64>bytes + COLLECTION_PAGE_BYTES - 1) / COLLECTION_PAGE_BYTES);
  return min<u32>(pages, pagesMaxOf(bytes, elements));
}

/**
 * One page for each element is enough, unless there are only a few long ones. A client that copies another collection
 * sends them in the order of their places. Without more pages, the first ones would share a page, and exceed its limit.
 */
function pagesMaxOf(bytes: u32, elements: u32): u32 {
  return elements < 2 ? elements : max<u32>(elements, min<u32>(bytes / SPARSE_PAGE_BYTES, SPARSE_PAGES_MAX));
}

/** Stores the elements between two addresses in the pages of a new collection. Returns false if there is no memory. */
export function spreadElements(thread: Thread, collection: usize, from: usize, end: usize, width: u32): bool {
  const state = collectionAt(collection);
  const elements = countElements(from, end, width);
  const pages = pagesFor(<u32>(end - from), elements);
  // A list of the ends of all pages, counted from the start of the list, and a copy of the elements in the order of their pages.
  const bytes = pages * 4 + <u32>(end - from);
  const ends = makeBuffer(thread, bytes);
  if (ends == 0) return false;
  memory.fill(ends, 0, pages * 4);
  for (let at = from; at < end; ) {
    const next = elementEnd(at, width);
    const entry = ends + (<usize>pageOfElement(at, pages) << 2);
    store<u32>(entry, load<u32>(entry) + <u32>(next - at));
    at = next;
  }
  let start = pages * 4;
  for (let page: u32 = 0; page < pages; page++) {
    const entry = ends + (<usize>page << 2);
    const length = load<u32>(entry);
    store<u32>(entry, start);
    start += length;
  }
  for (let at = from; at < end; ) {
    const next = elementEnd(at, width);
    const entry = ends + (<usize>pageOfElement(at, pages) << 2);
    copyBytes(ends + load<u32>(entry), at, <u32>(next - at));
    store<u32>(entry, load<u32>(entry) + <u32>(next - at));
    at = next;
  }
  let stored: bool = true;
  let first = pages * 4;
  for (let page: u32 = 0; page < pages && stored; page++) {
    const last = load<u32>(ends + (<usize>page << 2));
    if (last != first) stored = putPage(collection, page, ends + first, last - first);
    first = last;
  }
  dropBlob(thread, ends);
  state.nextPage = pages;
  state.elements = elements;
  state.bytes = <u32>(end - from);
  return stored;
}
