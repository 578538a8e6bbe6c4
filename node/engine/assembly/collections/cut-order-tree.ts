/**
 * Removes ranges of elements from the B+ tree. It cuts whole subtrees off, so only the pages at both ends change. Long
 * parts of a list become garbage, which the sweep removes in slices (purge-trees.ts).
 */
import { DISCARDED_ELEMENTS_MAX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { findUnusedPage, lowerRoot, removePageOf, scoreOfFirst, setEntry, storePageOf } from './change-order-tree';
import { isFar, pageOfFar } from './far-items';
import { bufferAt, countBelow, freeLeafBuffer, leafBuffer, OrderTree } from './order-tree';
import { elementAt, itemEnd } from './page';
import { collectionAt, pageAt, pageLength, putPage, removePage } from './page-records';
import { canLeaveTree, leaveTree } from './purge-trees';

/** Removes the elements from index `from` to index `to`. Returns false if there is no memory. */
export function cutElements(tree: OrderTree, from: u32, to: u32): bool {
  const removed = to - from;
  if (removed == 0) return true;
  if (removed == tree.count) {
    const isLeft = isGarbage(tree, removed) && leaveTree(tree, tree.root, tree.height, removed);
    if (!isLeft) discardPages(tree, tree.root, tree.height);
    tree.root = 0;
    tree.height = 0;
    tree.count = 0;
    return true;
  }
  if (!cutBelow(tree, tree.root, tree.height, from, to)) return false;
  tree.count -= removed;
  lowerRoot(tree);
  return true;
}

/** Whether the pages of removed elements would take too long. Each long element of a list has its own page. */
function isGarbage(tree: OrderTree, elements: u32): bool {
  return tree.width == 1 && elements > DISCARDED_ELEMENTS_MAX;
}

/** Removes some elements below a page, but not all of them. */
function cutBelow(tree: OrderTree, page: u32, level: u32, from: u32, to: u32): bool {
  if (level == 0) return cutLeaf(tree, page, from, to);
  const buffer = bufferAt(tree, level);
  const end = buffer + pageLength(tree.collection, page);
  copyBytes(buffer, pageAt(tree.collection, page), <u32>(end - buffer));
  let out = buffer;
  let start: u32 = 0;
  // The first of the children that are removed as a whole. They follow each other.
  let removed: usize = 0;
  for (let at = buffer; at < end; at += tree.stride) {
    const child = load<u32>(at);
    const count = load<u32>(at, 4);
    const first = max(from, start);
    const last = min(to, start + count);
    let score = tree.stride > 8 ? load<f64>(at, 8) : 0;
    let left = count;
    if (first < last) left -= last - first;
    start += count;
    if (left == 0) {
      if (removed == 0) removed = at;
      continue;
    }
    if (removed != 0) discardChildren(tree, removed, at, level);
    removed = 0;
    if (left < count) {
      const before = start - count;
      if (!cutBelow(tree, child, level - 1, first - before, last - before)) return false;
      score = tree.score;
    }
    setEntry(tree, out, child, left, score);
    out += tree.stride;
  }
  if (removed != 0) discardChildren(tree, removed, end, level);
  if (tree.stride > 8) tree.score = load<f64>(buffer, 8);
  return putPage(tree.collection, page, buffer, <u32>(out - buffer));
}

/** Removes the children in a part of a node. */
function discardChildren(tree: OrderTree, from: usize, end: usize, level: u32): void {
  const bytes = <u32>(end - from);
  const elements = countBelow(tree, from, bytes);
  if (isGarbage(tree, elements) && canLeaveTree(tree)) {
    // They get a node of their own.
    const node = findUnusedPage(tree);
    if (putPage(tree.collection, node, from, bytes) && leaveTree(tree, node, level, elements)) return;
  }
  for (let at = from; at < end; at += tree.stride) discardPages(tree, load<u32>(at), level - 1);
}

function cutLeaf(tree: OrderTree, page: u32, from: u32, to: u32): bool {
  const thread = changetype<Thread>(collectionAt(tree.collection).thread);
  const address = pageAt(tree.collection, page);
  const start = elementAt(address, tree.width, from);
  const end = elementAt(start, tree.width, to - from);
  const before = <u32>(start - address);
  const behind = <u32>(address + pageLength(tree.collection, page) - end);
  const total = before + behind;
  const buffer = leafBuffer(thread, tree, total);
  if (buffer == 0) return false;
  copyBytes(buffer, address, before);
  copyBytes(buffer + before, end, behind);
  if (tree.width == 1) removeFarItems(tree, start, end);
  tree.score = scoreOfFirst(tree, buffer);
  const isStored = storePageOf(tree, page, buffer, total);
  freeLeafBuffer(thread, tree, buffer);
  return isStored;
}

/** Removes the records of the long elements between two addresses in a leaf. */
export function removeFarItems(tree: OrderTree, from: usize, end: usize): void {
  for (let at = from; at < end; at = itemEnd(at)) {
    if (isFar(at)) removePageOf(tree, pageOfFar(at));
  }
}

/** Removes a page and everything below it. */
function discardPages(tree: OrderTree, page: u32, level: u32): void {
  const address = pageAt(tree.collection, page);
  const end = address + pageLength(tree.collection, page);
  if (level > 0) {
    for (let at = address; at < end; at += tree.stride) discardPages(tree, load<u32>(at), level - 1);
    removePage(tree.collection, page);
    return;
  }
  if (tree.width == 1) removeFarItems(tree, address, end);
  removePageOf(tree, page);
}
