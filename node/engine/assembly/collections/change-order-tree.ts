/**
 * Changes of the B+ tree: leaves are replaced, added at the ends, or taken out. A full page splits, and a page that is
 * nearly empty joins a neighbour.
 *
 * All functions return false or 0 if there is no memory. The command then undoes all of its changes.
 */
import { TREE_LEAF_BYTES_MAX, TREE_NODE_BYTES_MAX } from '../generated/constants';
import { copyBytes } from '../memory/bytes';
import { bufferAt, countBelow, LEVELS_MAX, LISTED_MAX, listOf, OrderTree, seekEnd, Step, stepAt } from './order-tree';
import { countElements, elementEnd, itemEnd, scoreOfItem } from './page';
import { collectionAt, newPage, overwritePage, ownPage, pageAt, pageLength, putPage, removePage } from './page-records';

/** Where a tree grows. At its ends, a split leaves full pages behind. */
const IN_THE_MIDDLE: u32 = 0;
const AT_START: u32 = 1;
const AT_END: u32 = 2;

/** With this number of attempts for each new page, the search is faster than the growth of a list. */
const PAGE_PROBES: u32 = 4;

/**
 * Returns a page number, which the caller must use before it asks again. The sweep can't note free numbers in the head
 * of a list (purge-trees.ts). So such a list searches for numbers without a record. Otherwise they would run out.
 */
export function findUnusedPage(tree: OrderTree): u32 {
  const state = collectionAt(tree.collection);
  if (tree.width == 1 && tree.memberPages != 0 && state.freePage == 0) {
    for (let probe: u32 = 0; probe < PAGE_PROBES && state.nextPage > 1; probe++) {
      const page = tree.memberPages < state.nextPage ? tree.memberPages : 1;
      tree.memberPages = page + 1;
      if (pageAt(tree.collection, page) == 0) return page;
    }
  }
  return newPage(tree.collection);
}

/** Returns the number of a new leaf, or of a page for a long element. */
export function newPageOf(tree: OrderTree): u32 {
  const page = findUnusedPage(tree);
  // The number can have a record, which doesn't count (page-records.ts).
  collectionAt(tree.collection).bytes += pageLength(tree.collection, page);
  return page;
}

/** Counts the bytes of a leaf or a long element. Nodes don't count. After `leaveTree`, the sum is an estimate. */
function countBytes(tree: OrderTree, more: u32, less: u32): void {
  const state = collectionAt(tree.collection);
  const sum = <u64>state.bytes + more;
  state.bytes = sum > less ? <u32>(sum - less) : 0;
}

export function storePageOf(tree: OrderTree, page: u32, from: usize, bytes: u32): bool {
  countBytes(tree, bytes, pageLength(tree.collection, page));
  return putPage(tree.collection, page, from, bytes);
}

export function removePageOf(tree: OrderTree, page: u32): void {
  countBytes(tree, 0, pageLength(tree.collection, page));
  removePage(tree.collection, page);
}

export function setEntry(tree: OrderTree, at: usize, page: u32, count: u32, score: f64): void {
  store<u32>(at, page);
  store<u32>(at, count, 4);
  if (tree.stride > 8) store<f64>(at, score, 8);
}

export function scoreOfFirst(tree: OrderTree, leaf: usize): f64 {
  return tree.width == 2 ? scoreOfItem(itemEnd(leaf)) : 0;
}

/**
 * Replaces the leaf of the path by the elements in a buffer, which has room for another leaf. The caller has updated
 * `count`.
 */
export function replaceLeaf(tree: OrderTree, buffer: usize, bytes: u32): bool {
  const page = stepAt(tree, 0).page;
  tree.grows = IN_THE_MIDDLE;
  if (bytes == 0) {
    removePageOf(tree, page);
    return updateNodes(tree, 1, 0);
  }
  tree.grows = growthOfLeaf(tree);
  const joined = joinNeighbour(tree, 0, buffer, bytes, TREE_LEAF_BYTES_MAX);
  const removed = tree.result;
  const added = storeLeaves(tree, page, buffer, joined);
  return added != 0 && updateNodes(tree, removed, added);
}

/** Returns whether the leaf of the path is at an end of the tree. */
function growthOfLeaf(tree: OrderTree): u32 {
  let isFirst = true;
  let isLast = true;
  for (let level: u32 = 1; level <= tree.height; level++) {
    const step = stepAt(tree, level);
    if (step.offset != 0) isFirst = false;
    if (step.offset + tree.stride < step.bytes) isLast = false;
  }
  return isLast ? AT_END : isFirst ? AT_START : IN_THE_MIDDLE;
}

/**
 * If the content of a page is short, joins it with a neighbour below the same node. Returns its new length. Stores the
 * number of replaced children as `result`.
 */
function joinNeighbour(tree: OrderTree, level: u32, buffer: usize, bytes: u32, most: u32): u32 {
  tree.result = 1;
  if (level == tree.height || bytes * 3 > most) return bytes;
  const parent = stepAt(tree, level + 1);
  const isLast = parent.offset + tree.stride >= parent.bytes;
  if (isLast && parent.offset == 0) return bytes;
  const place = isLast ? parent.offset - tree.stride : parent.offset + tree.stride;
  const neighbour = load<u32>(pageAt(tree.collection, parent.page) + place);
  const more = pageLength(tree.collection, neighbour);
  if (bytes + more > most) return bytes;
  if (isLast) {
    memory.copy(buffer + more, buffer, bytes);
    copyBytes(buffer, pageAt(tree.collection, neighbour), more);
    parent.offset = place;
  } else {
    copyBytes(buffer + bytes, pageAt(tree.collection, neighbour), more);
  }
  if (level == 0) removePageOf(tree, neighbour);
  else removePage(tree.collection, neighbour);
  tree.result = 2;
  return bytes + more;
}

/** Stores elements as leaves, the first one as `page`. Returns the number of entries in the list, or 0. */
function storeLeaves(tree: OrderTree, page: u32, buffer: usize, bytes: u32): u32 {
  const end = buffer + bytes;
  let added: u32 = 0;
  let number = page;
  for (let from = buffer; from < end; ) {
    const next = added == LISTED_MAX - 1 ? end : endOfLeaf(tree, from, end);
    if (added > 0) number = newPageOf(tree);
    if (!storePageOf(tree, number, from, <u32>(next - from))) return 0;
    const entry = listOf(tree) + <usize>(added++ * tree.stride);
    setEntry(tree, entry, number, countElements(from, next, tree.width), scoreOfFirst(tree, from));
    from = next;
  }
  return added;
}

/** Returns where the next leaf ends. A leaf that is too long has a single element, or a long one at its end. */
function endOfLeaf(tree: OrderTree, from: usize, end: usize): usize {
  const bytes = <u32>(end - from);
  if (bytes <= TREE_LEAF_BYTES_MAX) return end;
  const isAtStart = tree.grows == AT_START;
  let wanted = TREE_LEAF_BYTES_MAX;
  if (isAtStart) wanted = min(wanted, bytes - TREE_LEAF_BYTES_MAX);
  else if (tree.grows == IN_THE_MIDDLE) wanted = min(wanted, bytes >> 1);
  let at = elementEnd(from, tree.width);
  while (at < end) {
    const next = elementEnd(at, tree.width);
    // If the tree grows at its start, the rest must fit into one leaf.
    if (isAtStart ? at - from >= wanted : next - from > wanted) break;
    at = next;
  }
  return at;
}

/**
 * Replaces `removed` entries of the lowest node of the path by `added` ones from the list. Then updates the nodes above
 * it.
 */
function updateNodes(tree: OrderTree, removed: u32, added: u32): bool {
  const buffer = bufferAt(tree, 1);
  const list = listOf(tree);
  for (let level: u32 = 1; level <= tree.height; level++) {
    const step = stepAt(tree, level);
    if (removed == 1 && added == 1 && replaceEntry(tree, step)) continue;
    const node = pageAt(tree.collection, step.page);
    const behind = step.offset + removed * tree.stride;
    const more = added * tree.stride;
    copyBytes(buffer, node, step.offset);
    copyBytes(buffer + step.offset, list, more);
    copyBytes(buffer + step.offset + more, node + behind, step.bytes - behind);
    const bytes = step.bytes - behind + step.offset + more;
    removed = 1;
    added = 0;
    if (bytes == 0) {
      removePage(tree.collection, step.page);
      continue;
    }
    const joined = joinNeighbour(tree, level, buffer, bytes, TREE_NODE_BYTES_MAX);
    removed = tree.result;
    added = storeNodes(tree, step.page, buffer, joined);
    if (added == 0) return false;
  }
  return setRoot(tree, added);
}

/**
 * Replaces one entry of a node by the one in the list, if the command has stored this node before. Then the list contains
 * the entry of the node. Otherwise returns false.
 */
function replaceEntry(tree: OrderTree, step: Step): bool {
  const node = ownPage(tree.collection, step.page);
  const list = listOf(tree);
  // Both entries name the same page, so the first bytes of the node stay the same.
  if (node == 0 || load<u32>(node + step.offset) != load<u32>(list)) return false;
  copyBytes(node + step.offset, list, tree.stride);
  setEntry(tree, list, step.page, countBelow(tree, node, step.bytes), tree.stride > 8 ? load<f64>(node, 8) : 0);
  return true;
}

/** Stores entries as nodes, the first one as `page`. Returns the number of entries in the list, or 0. */
function storeNodes(tree: OrderTree, page: u32, buffer: usize, bytes: u32): u32 {
  let added: u32 = 0;
  let number = page;
  let from = buffer;
  for (let left = bytes; left > 0; ) {
    const length = lengthOfNode(tree, left);
    if (added > 0) number = findUnusedPage(tree);
    const isOverwritten = added == 0 && overwritePage(tree.collection, number, from, length);
    if (!isOverwritten && !putPage(tree.collection, number, from, length)) return 0;
    const entry = listOf(tree) + <usize>(added++ * tree.stride);
    setEntry(tree, entry, number, countBelow(tree, from, length), tree.stride > 8 ? load<f64>(from, 8) : 0);
    from += length;
    left -= length;
  }
  return added;
}

function lengthOfNode(tree: OrderTree, left: u32): u32 {
  if (left <= TREE_NODE_BYTES_MAX) return left;
  if (tree.grows == AT_END) return TREE_NODE_BYTES_MAX;
  const rest = left % TREE_NODE_BYTES_MAX;
  if (tree.grows == AT_START) return rest == 0 ? TREE_NODE_BYTES_MAX : rest;
  const nodes = (left + TREE_NODE_BYTES_MAX - 1) / TREE_NODE_BYTES_MAX;
  const entries = left / tree.stride;
  return ((entries + nodes - 1) / nodes) * tree.stride;
}

/** Makes a root for the entries in the list. */
function setRoot(tree: OrderTree, entries: u32): bool {
  let count = entries;
  while (count > 1) {
    if (tree.height + 1 == LEVELS_MAX) return false;
    const buffer = bufferAt(tree, 1);
    const bytes = count * tree.stride;
    copyBytes(buffer, listOf(tree), bytes);
    count = storeNodes(tree, findUnusedPage(tree), buffer, bytes);
    if (count == 0) return false;
    tree.height++;
  }
  tree.root = count == 0 ? 0 : load<u32>(listOf(tree));
  if (count == 0) tree.height = 0;
  lowerRoot(tree);
  return true;
}

/** Removes roots with a single child. */
export function lowerRoot(tree: OrderTree): void {
  while (tree.height > 0 && pageLength(tree.collection, tree.root) == tree.stride) {
    const child = load<u32>(pageAt(tree.collection, tree.root));
    removePage(tree.collection, tree.root);
    tree.root = child;
    tree.height--;
  }
}

/** Returns the lowest score of a leaf, or 0 in a list. */
function scoreOfPage(tree: OrderTree, page: u32): f64 {
  return tree.width == 2 ? scoreOfFirst(tree, pageAt(tree.collection, page)) : 0;
}

/** Adds a leaf at one end of the tree. */
export function addLeaf(tree: OrderTree, page: u32, count: u32, atStart: bool): bool {
  const before = tree.count;
  const list = listOf(tree);
  const score = scoreOfPage(tree, page);
  tree.count += count;
  tree.grows = atStart ? AT_START : AT_END;
  if (tree.height > 0) {
    seekEnd(tree, !atStart);
    if (!atStart) stepAt(tree, 1).offset += tree.stride;
    setEntry(tree, list, page, count, score);
    return updateNodes(tree, 0, 1);
  }
  if (tree.root == 0) {
    setEntry(tree, list, page, count, score);
    return setRoot(tree, 1);
  }
  setEntry(tree, list + (atStart ? tree.stride : 0), tree.root, before, scoreOfPage(tree, tree.root));
  setEntry(tree, list + (atStart ? 0 : tree.stride), page, count, score);
  return setRoot(tree, 2);
}

/**
 * Takes a leaf from one end of the tree, which must have one. Returns its page, and the number of its elements as
 * `result`.
 */
export function takeLeaf(tree: OrderTree, atStart: bool): u32 {
  let page = tree.root;
  let count = tree.count;
  let isUpdated: bool = true;
  if (tree.height == 0) {
    tree.root = 0;
  } else {
    seekEnd(tree, !atStart);
    page = stepAt(tree, 0).page;
    const parent = stepAt(tree, 1);
    count = load<u32>(parent.address + parent.offset, 4);
    tree.grows = IN_THE_MIDDLE;
    isUpdated = updateNodes(tree, 1, 0);
  }
  tree.count -= count;
  tree.result = count;
  return isUpdated ? page : 0;
}
