/**
 * Parts of the trees of large lists that a command has cut off. Removing all their pages would take too long for LTRIM.
 * So an internal record names these subtrees. Like a purge record (purge.ts), it counts as expired, and the sweep removes
 * the pages in slices.
 *
 * The record contains a stack of entries: u32 page, u32 level, and the u32 offset of the next child. The last ones are the
 * path of the sweep through a subtree.
 */
import { joinScratch, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { INTERNAL_LENGTH } from '../memory/key-length';
import { Cell, sideOf } from '../twin/cell';
import { keyOf, recordOfBytes } from '../twin/record';
import { Shard } from '../twin/shard';
import { hiddenSide } from '../twin/twin';
import { isFar, pageOfFar } from './far-items';
import { OrderTree } from './order-tree';
import { itemEnd } from './page';
import { beginCollection, clearPage, collectionAt, CUT_TREES, pageAt, pageLength, storePageRecord } from './page-records';

const ENTRY_BYTES: u32 = 12;
/** With a path through all levels, the stack fits into the 512 bytes of `joinScratch`. */
const TREES_MAX: u32 = 30;
/** The entries of a node in a list. */
const STRIDE: u32 = 8;
/** The state of a collection that is purged (purge.ts). */
const PURGED: u32 = 3;

/** Whether the sweep has room for another part of this list. Otherwise the caller removes the pages itself. */
export function canLeaveTree(tree: OrderTree): bool {
  return pageLength(tree.collection, CUT_TREES) < TREES_MAX * ENTRY_BYTES;
}

/** Leaves a part of a list, which has `elements` elements, to the sweep. Returns false unless `canLeaveTree`. */
export function leaveTree(tree: OrderTree, page: u32, level: u32, elements: u32): bool {
  const collection = tree.collection;
  const state = collectionAt(collection);
  const stack = joinScratch(changetype<Thread>(state.thread));
  const bytes = pageLength(collection, CUT_TREES);
  if (!canLeaveTree(tree)) return false;
  // New parts are at the bottom, so that the path of the sweep stays at the top.
  setEntry(stack, page, level, 0);
  copyBytes(stack + ENTRY_BYTES, pageAt(collection, CUT_TREES), bytes);
  state.bytes -= <u32>((<u64>state.bytes * elements) / (tree.firstCount + tree.count + tree.lastCount));
  storeStack(collection, stack, bytes + ENTRY_BYTES);
  // From now on, `findUnusedPage` searches for the numbers of swept pages.
  if (tree.memberPages == 0) tree.memberPages = 1;
  return true;
}

/** The copy of a list also has the pages that wait for the sweep, so it needs the same record. */
export function copyCutTrees(source: usize, copy: usize): void {
  const bytes = pageLength(source, CUT_TREES);
  if (bytes != 0) storeStack(copy, pageAt(source, CUT_TREES), bytes);
}

function setEntry(at: usize, page: u32, level: u32, offset: u32): void {
  store<u32>(at, page);
  store<u32>(at, level, 4);
  store<u32>(at, offset, 8);
}

/** Stores the record. This never fails, because it frees memory. */
function storeStack(collection: usize, stack: usize, bytes: u32): void {
  const thread = changetype<Thread>(collectionAt(collection).thread);
  pageLength(collection, CUT_TREES);
  const record = recordOfBytes(thread, collection, INTERNAL_LENGTH, stack, bytes, 0, true);
  if (record == 0 || !storePageRecord(collection, record, true)) unreachable();
}

/** Removes about `pagesMax` pages of the subtrees in a record. Returns how many keys would take as long. */
export function purgeTrees(thread: Thread, shard: Shard, cell: Cell, purge: usize, pagesMax: u32): u32 {
  const collection = beginCollection(thread, PURGED, load<u64>(keyOf(purge)), sideOf(cell, hiddenSide(shard)));
  const stack = joinScratch(thread);
  let top = stack + pageLength(collection, CUT_TREES);
  copyBytes(stack, pageAt(collection, CUT_TREES), <u32>(top - stack));
  let removed: u32 = 0;
  while (top > stack && removed < pagesMax) {
    const entry = top - ENTRY_BYTES;
    const page = load<u32>(entry);
    const level = load<u32>(entry, 4);
    const offset = load<u32>(entry, 8);
    const address = pageAt(collection, page);
    const bytes = pageLength(collection, page);
    if (level > 0 && offset < bytes) {
      store<u32>(entry, offset + STRIDE, 8);
      setEntry(top, load<u32>(address + offset), level - 1, 0);
      top += ENTRY_BYTES;
      continue;
    }
    for (let at = address; level == 0 && at < address + bytes; at = itemEnd(at)) {
      if (!isFar(at)) continue;
      clearPage(collection, pageOfFar(at));
      removed++;
    }
    clearPage(collection, page);
    removed++;
    top = entry;
  }
  if (top == stack) clearPage(collection, CUT_TREES);
  else storeStack(collection, stack, <u32>(top - stack));
  shard.sequence++;
  return max<u32>(removed >> 2, 1);
}
