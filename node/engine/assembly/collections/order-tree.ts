/**
 * The B+ tree of a large list or sorted set. Its leaves are pages with elements (page.ts), in order. A node contains an
 * entry for each of its children:
 *
 *   u32 page, u32 number of elements below it, and in sorted sets the f64 score of the first one
 *
 * Pages never change. So a change stores the leaf and its nodes up to the root again (change-order-tree.ts). This file
 * contains the ways through the tree. The command remembers its path from the root to a leaf, whose addresses are valid
 * until the next write.
 */
import { TREE_LEAF_BYTES_MAX, TREE_NODE_BYTES_MAX } from '../generated/constants';
import { Thread, TREE_MEMORY_BYTES, treeMemory } from '../arena-layout';
import { dropBlob, makeBuffer } from '../twin/record';
import { Target, targetOf } from './collection-access';
import { Collection, collectionAt, pageAt, pageLength, touchLines } from './page-records';

/** Leaves have level 0. Even with the smallest nodes, a tree with this number of levels is larger than the memory. */
export const LEVELS_MAX: u32 = 12;
/** A change adds at most this number of entries to a node. */
export const LISTED_MAX: u32 = 6;

// The memory of a thread: two trees, a target, the path, the entries that a change adds, and the buffers.
const TREE_BYTES: usize = 128;
/** The target of the member pages (large-sorted-set.ts). */
export const MEMBERS: usize = TREE_BYTES * 2;
const PATH: usize = MEMBERS + 128;
const STEP_BYTES: usize = 24;
const LIST: usize = PATH + STEP_BYTES * LEVELS_MAX;
const BUFFERS: usize = LIST + 16 * LISTED_MAX;
const LEVEL_BYTES: usize = TREE_NODE_BYTES_MAX + 16 * LISTED_MAX;
/** The buffer of level 0 has room for two ordinary leaves. */
const LEAF_BUFFER_BYTES: u32 = <u32>LEVEL_BYTES * 2;

/** Whether the memory of a thread is sufficient. */
export function treeLayoutHolds(): bool {
  return BUFFERS + LEVEL_BYTES * (LEVELS_MAX + 2) <= TREE_MEMORY_BYTES && TREE_LEAF_BYTES_MAX * 2 <= LEVEL_BYTES * 2;
}

@unmanaged
export class OrderTree {
  /** The root, its level, and the number of elements. The root is 0 in an empty tree, because pages begin at 1. */
  root: u32;
  height: u32;
  count: u32;
  /** The end pages of a list (large-list.ts), with the numbers of their elements. They don't belong to the tree. */
  first: u32;
  firstCount: u32;
  last: u32;
  lastCount: u32;
  /** The number of member pages of a sorted set (large-sorted-set.ts). In a list: where `findUnusedPage` continues, or 0. */
  memberPages: u32;
  // The head record contains the fields above.
  collection: usize;
  /** Memory for the path, the added entries and the buffers. */
  memory: usize;
  /** Items of an element: 1 in a list, 2 in a sorted set. */
  width: u32;
  /** Bytes of an entry. */
  stride: u32;
  /** Where the current change happens (change-order-tree.ts). */
  grows: u32;
  /** A second result of functions, in addition to the returned one. */
  result: u32;
  /** The cursor of a list: where it is, and the end of the page there. */
  zone: u32;
  zoneEnd: usize;
  /** The address that a search in a sorted set has found. */
  found: usize;
  /** The score of the first element of a page that has changed. */
  score: f64;
}
/** Length of the fields in the head. */
export const TREE_FIELD_BYTES: u32 = 32;

/** Returns the tree of a large collection that the command has opened. `width`: 1 for lists, 2 for sorted sets. */
export function treeOf(target: Target, width: u32): OrderTree {
  const thread = changetype<Thread>(collectionAt(target.collection).thread);
  const memory = treeMemory(thread);
  const tree = changetype<OrderTree>(memory + (target == targetOf(thread) ? 0 : TREE_BYTES));
  tree.collection = target.collection;
  tree.memory = memory;
  tree.width = width;
  tree.stride = width << 3;
  copyFields(changetype<usize>(tree), target.collection + offsetof<Collection>('fields'));
  return tree;
}

/** Must be called after changes of a tree, before the head is stored. */
export function keepTree(tree: OrderTree): void {
  copyFields(tree.collection + offsetof<Collection>('fields'), changetype<usize>(tree));
  collectionAt(tree.collection).elements = tree.firstCount + tree.count + tree.lastCount;
}

// @ts-ignore: decorator
@inline
function copyFields(to: usize, from: usize): void {
  v128.store(to, v128.load(from));
  v128.store(to, v128.load(from, 16), 16);
}

/** A step of the path: a page, and the offset of the entry through which the path continues. */
@unmanaged
export class Step {
  page: u32;
  address: usize;
  bytes: u32;
  offset: u32;
}

// @ts-ignore: decorator
@inline
export function stepAt(tree: OrderTree, level: u32): Step {
  return changetype<Step>(tree.memory + PATH + <usize>level * STEP_BYTES);
}
/** The entries that a change adds to a node. */
// @ts-ignore: decorator
@inline
export function listOf(tree: OrderTree): usize {
  return tree.memory + LIST;
}
/** Memory for the content of a node, or of two leaves at level 0. */
// @ts-ignore: decorator
@inline
export function bufferAt(tree: OrderTree, level: u32): usize {
  return tree.memory + BUFFERS + (level == 0 ? 0 : <usize>(level + 1) * LEVEL_BYTES);
}

/**
 * Returns memory for a leaf of `bytes` bytes, or 0. The leaves of sorted sets can be long. The caller frees it with
 * `freeLeafBuffer`.
 */
export function leafBuffer(thread: Thread, tree: OrderTree, bytes: u32): usize {
  return bytes <= LEAF_BUFFER_BYTES ? bufferAt(tree, 0) : makeBuffer(thread, bytes);
}
export function freeLeafBuffer(thread: Thread, tree: OrderTree, buffer: usize): void {
  if (buffer != bufferAt(tree, 0)) dropBlob(thread, buffer);
}

/** The leaf at the end of the path. */
// @ts-ignore: decorator
@inline
export function leafAddress(tree: OrderTree): usize {
  return stepAt(tree, 0).address;
}
// @ts-ignore: decorator
@inline
export function leafEnd(tree: OrderTree): usize {
  const leaf = stepAt(tree, 0);
  return leaf.address + leaf.bytes;
}

/** Returns the number of elements below the entries in a part of a node. */
export function countBelow(tree: OrderTree, from: usize, bytes: u32): u32 {
  let count: u32 = 0;
  for (let at = from; at < from + bytes; at += tree.stride) count += load<u32>(at, 4);
  return count;
}

export function enterPage(tree: OrderTree, level: u32, page: u32): Step {
  const step = stepAt(tree, level);
  step.page = page;
  step.address = pageAt(tree.collection, page);
  step.bytes = pageLength(tree.collection, page);
  step.offset = 0;
  touchLines(tree.collection, step.address, step.bytes);
  return step;
}

/** Continues the path from a page to the first or the last leaf below it. */
function descend(tree: OrderTree, level: u32, page: u32, toEnd: bool): void {
  let child = page;
  for (let at = level; at > 0; at--) {
    const step = enterPage(tree, at, child);
    if (toEnd) step.offset = step.bytes - tree.stride;
    child = load<u32>(step.address + step.offset);
  }
  enterPage(tree, 0, child);
}

/** Goes to the first or the last leaf. The tree must have one. */
export function seekEnd(tree: OrderTree, toEnd: bool): void {
  descend(tree, tree.height, tree.root, toEnd);
}

/**
 * Goes to the leaf of an element, and returns the index of the element there. An index behind the last element leads to
 * the end of the last leaf.
 */
export function seekIndex(tree: OrderTree, index: u32): u32 {
  let left = index;
  let child = tree.root;
  for (let level = tree.height; level > 0; level--) {
    const step = enterPage(tree, level, child);
    const last = step.address + step.bytes - tree.stride;
    let at = step.address;
    for (let count = load<u32>(at, 4); left >= count && at < last; count = load<u32>(at, 4)) {
      left -= count;
      at += tree.stride;
    }
    step.offset = <u32>(at - step.address);
    child = load<u32>(at);
  }
  enterPage(tree, 0, child);
  return left;
}

/** Goes to the next leaf. Returns false at the end. */
export function nextLeaf(tree: OrderTree): bool {
  for (let level: u32 = 1; level <= tree.height; level++) {
    const step = stepAt(tree, level);
    if (step.offset + tree.stride >= step.bytes) continue;
    step.offset += tree.stride;
    descend(tree, level - 1, load<u32>(step.address + step.offset), false);
    return true;
  }
  return false;
}
