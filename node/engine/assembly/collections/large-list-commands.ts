/** What the commands for lists do if the list is large. The callers have checked the arguments. */
import {
  LISTED_BYTES_MAX,
  LISTED_ELEMENTS_MAX,
  MESSAGE_LONG_SEARCH,
  MESSAGE_LONG_SEARCH_LENGTH,
  SEARCHED_ELEMENTS_MAX,
  SMALL_LIST_BYTES_MAX,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { fail, failOutOfMemory, PROCEED } from '../commands/command-access';
import { hashKey } from '../memory/hash';
import { replyInteger } from '../resp/write-reply';
import { expiryOrNone } from '../twin/record';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { failLongCollection, failLongList, makeLarge, pageFits, storeHead, Target } from './collection-access';
import { beginReply, countRefusedReply, replyArrayHeader, replyBytesOfItem, replyItem } from './collection-reply';
import { resolveItem } from './far-items';
import { encodeArguments, freeItems, freeList, takeList } from './item-table';
import {
  dropElements,
  isSameElement,
  lengthOfList,
  nextElement,
  pushItems,
  putElement,
  removeSameElements,
  seekElement,
} from './large-list';
import { keepTree, OrderTree, treeOf } from './order-tree';
import { countElements, itemEnd } from './page';
import { collectionAt } from './page-records';

const WIDTH: u32 = 1;

/** Whether a list needs a tree. `hasSeveral`: whether it has more than one element. */
export function isLongList(bytes: u64, hasSeveral: bool): bool {
  return bytes > SMALL_LIST_BYTES_MAX && hasSeveral;
}

/** Fills a new large list with the items between two addresses. */
export function fillList(target: Target, from: usize, end: usize): bool {
  const list = openList(target);
  const filled = pushItems(list, from, countElements(from, end, WIDTH), false);
  keepTree(list);
  return filled;
}

/** Opens the tree of a list. A new collection begins with page 1, because 0 means that there is no page. */
function openList(target: Target): OrderTree {
  const state = collectionAt(target.collection);
  if (state.nextPage == 0) state.nextPage = 1;
  return treeOf(target, WIDTH);
}

function entriesOf(target: Target): u32 {
  return changetype<Shard>(target.shard).logEntries;
}

/**
 * Stores the head of a list after a change. If that or the change has failed, undoes all writes since the log had
 * `entries` entries, and returns false.
 */
function endListChange(thread: Thread, target: Target, list: OrderTree, changed: bool, entries: u32): bool {
  keepTree(list);
  if (changed && storeHead(thread, target, target.record == 0 ? -1 : expiryOrNone(target.record))) return true;
  rollbackEntries(thread, changetype<Shard>(target.shard), entries);
  return false;
}

/** LPUSH and RPUSH. A small list becomes a large one. */
export function pushToLarge(thread: Thread, target: Target, atStart: bool): i32 {
  const entries = entriesOf(target);
  const items = encodeArguments(thread, 2, 1);
  if (items == 0) return failOutOfMemory(thread);
  let item = items;
  for (let index: u32 = 2; index < thread.argc; index++) {
    const next = itemEnd(item);
    if (!pageFits(next - item)) {
      freeItems(thread, items);
      return failLongCollection(thread);
    }
    item = next;
  }
  let pushed: bool = true;
  if (target.collection == 0) {
    makeLarge(thread, target);
    pushed = target.page == 0 || fillList(target, target.page, target.end);
  }
  const list = openList(target);
  pushed = pushed && pushItems(list, items, thread.argc - 2, atStart);
  freeItems(thread, items);
  if (!endListChange(thread, target, list, pushed, entries)) return failOutOfMemory(thread);
  replyInteger(thread, lengthOfList(list));
  return PROCEED;
}

/** Adds an item to one end. Returns false if there is no memory. Nothing has changed then. */
export function pushItem(thread: Thread, target: Target, item: usize, atStart: bool): bool {
  const entries = entriesOf(target);
  const list = openList(target);
  return endListChange(thread, target, list, pushItems(list, item, 1, atStart), entries);
}

/** Removes elements from one end. Returns false if there is no memory. Nothing has changed then. */
export function dropItems(thread: Thread, target: Target, count: u32, atStart: bool): bool {
  const entries = entriesOf(target);
  const list = openList(target);
  collectionAt(target.collection).isShrinking = 1;
  return endListChange(thread, target, list, dropElements(list, count, atStart), entries);
}

/** Moves an element, which `elementOfLarge` has returned, from one end to the other. */
export function rotateLarge(thread: Thread, target: Target, element: usize, toStart: bool): bool {
  const entries = entriesOf(target);
  const list = openList(target);
  const moved = pushItems(list, element, 1, toStart) && dropElements(list, 1, !toStart);
  return endListChange(thread, target, list, moved, entries);
}

/** Returns the address of an element. The index must be below the length. */
export function elementOfLarge(target: Target, index: u32): usize {
  return resolveItem(target.collection, seekElement(treeOf(target, WIDTH), index));
}

/** Makes room for a reply with `count` elements from an index on. Returns PROCEED, or what the command must return. */
export function beginElements(thread: Thread, target: Target, first: u32, count: u32, more: u32): i32 {
  if (count > LISTED_ELEMENTS_MAX) return failLongList(thread);
  const list = treeOf(target, WIDTH);
  let bytes: u64 = 0;
  let at: usize = count == 0 ? 0 : seekElement(list, first);
  for (let left = count; left > 0; left--) {
    bytes += replyBytesOfItem(resolveItem(target.collection, at));
    if (left > 1) at = nextElement(list, at);
  }
  if (bytes <= LISTED_BYTES_MAX || count == 1) return beginReply(thread, bytes + more);
  countRefusedReply(thread, count, bytes);
  return failLongList(thread);
}

/** Replies with elements. */
export function replyElements(thread: Thread, target: Target, first: u32, count: u32): void {
  const list = treeOf(target, WIDTH);
  let at: usize = count == 0 ? 0 : seekElement(list, first);
  for (let left = count; left > 0; left--) {
    replyItem(thread, resolveItem(target.collection, at));
    if (left > 1) at = nextElement(list, at);
  }
}

/** Does the same in reversed order. Returns false if there is no memory. */
export function replyReversed(thread: Thread, target: Target, first: u32, count: u32): bool {
  const elements = takeList(thread, count);
  if (elements == 0) return false;
  const list = treeOf(target, WIDTH);
  let at = seekElement(list, first);
  for (let left = count; left > 0; left--) {
    store<usize>(elements + <usize>(left - 1) * sizeof<usize>(), resolveItem(target.collection, at));
    if (left > 1) at = nextElement(list, at);
  }
  for (let index: u32 = 0; index < count; index++) {
    replyItem(thread, load<usize>(elements + <usize>index * sizeof<usize>()));
  }
  freeList(thread, elements);
  return true;
}

/** LRANGE. The caller ends the reply. */
export function getRangeOfLarge(thread: Thread, target: Target, first: i64, last: i64): i32 {
  const length = <i64>collectionAt(target.collection).elements;
  const from = first < 0 ? max<i64>(first + length, 0) : first;
  const until = min<i64>(last < 0 ? last + length : last, length - 1);
  const count = until < from ? 0 : <u32>(until - from + 1);
  const room = beginElements(thread, target, <u32>from, count, 0);
  if (room != PROCEED) return room;
  replyArrayHeader(thread, count);
  replyElements(thread, target, <u32>from, count);
  return PROCEED;
}

/** LTRIM. Returns false if there is no memory. */
export function trimLarge(thread: Thread, target: Target, first: i64, last: i64): bool {
  const length = <i64>collectionAt(target.collection).elements;
  const from = min<i64>(first < 0 ? max<i64>(first + length, 0) : first, length);
  const until = min<i64>(last < 0 ? last + length : last, length - 1);
  if (from == 0 && until == length - 1) return true;
  const entries = entriesOf(target);
  const list = openList(target);
  const state = collectionAt(target.collection);
  state.isShrinking = 1;
  if (until < from) {
    // The pages become garbage when the head is removed.
    list.firstCount = 0;
    list.count = 0;
    list.lastCount = 0;
    return endListChange(thread, target, list, true, entries);
  }
  const isTrimmed =
    dropElements(list, <u32>(length - 1 - until), false) && dropElements(list, <u32>from, true);
  return endListChange(thread, target, list, isTrimmed, entries);
}

/** LSET and LINSERT: puts an item in front of the element with this index, or replaces it. */
export function putInLarge(thread: Thread, target: Target, index: u32, item: usize, replaces: bool): i32 {
  if (!pageFits(itemEnd(item) - item)) return failLongCollection(thread);
  const entries = entriesOf(target);
  const list = openList(target);
  const isBehind = index == lengthOfList(list);
  const stored = isBehind ? pushItems(list, item, 1, false) : putElement(list, index, item, replaces);
  return endListChange(thread, target, list, stored, entries) ? PROCEED : failOutOfMemory(thread);
}

export function failLongSearch(thread: Thread): i32 {
  return fail(thread, MESSAGE_LONG_SEARCH, MESSAGE_LONG_SEARCH_LENGTH);
}

// @ts-ignore: decorator
@inline
function hashOfItem(item: usize): u32 {
  return <u32>hashKey(item, <u32>(itemEnd(item) - item));
}

/**
 * Counts the elements between two positions that are equal to `item`, up to `enough`. If there is a list, stores the
 * positions of all behind the first `skipped` ones.
 */
export function listSame(
  target: Target,
  item: usize,
  first: u32,
  end: u32,
  skipped: u32,
  enough: u32,
  positions: usize,
): u32 {
  if (first >= end) return 0;
  const list = treeOf(target, WIDTH);
  const bytes = <u32>(itemEnd(item) - item);
  const hash = hashOfItem(item);
  let equal: u32 = 0;
  let at = seekElement(list, first);
  let position = first;
  for (; position < end; position++) {
    if (isSameElement(list, at, item, bytes, hash)) {
      if (positions != 0 && equal >= skipped) store<u32>(positions + (<usize>(equal - skipped) << 2), position);
      if (++equal == enough) break;
    }
    if (position + 1 < end) at = nextElement(list, at);
  }
  // About 32 comparisons take as long as an argument.
  changetype<Thread>(collectionAt(target.collection).thread).work += (position - first) >> 5;
  return equal;
}

/** LINSERT: returns the index of the first equal element, or -1. Returns -2 if the search takes too long. */
export function findInLarge(thread: Thread, target: Target, item: usize): i64 {
  const length = collectionAt(target.collection).elements;
  const position = takeList(thread, 1);
  const end = min<u32>(length, SEARCHED_ELEMENTS_MAX);
  if (listSame(target, item, 0, end, 0, 1, position) != 0) return load<u32>(position);
  return end < length ? -2 : -1;
}

/** LREM. Replies with the number of removed elements. `wanted`: as in the command. */
export function removeFromLarge(thread: Thread, target: Target, item: usize, wanted: i64): i32 {
  const length = collectionAt(target.collection).elements;
  const searched = min<u32>(length, SEARCHED_ELEMENTS_MAX);
  const first = wanted < 0 ? length - searched : 0;
  const most = wanted == 0 ? u32.MAX_VALUE : <u32>min<i64>(abs(wanted), u32.MAX_VALUE);
  const equal = listSame(target, item, first, first + searched, 0, wanted > 0 ? most : u32.MAX_VALUE, 0);
  if (equal < most && searched < length) return failLongSearch(thread);
  const removed = min(equal, most);
  if (removed > 0) {
    const entries = entriesOf(target);
    const list = openList(target);
    collectionAt(target.collection).isShrinking = 1;
    const bytes = <u32>(itemEnd(item) - item);
    const kept = wanted < 0 ? equal - removed : 0;
    const stored = removeSameElements(list, item, bytes, hashOfItem(item), first, kept, removed);
    if (!endListChange(thread, target, list, stored, entries)) return failOutOfMemory(thread);
  }
  replyInteger(thread, removed);
  return PROCEED;
}
