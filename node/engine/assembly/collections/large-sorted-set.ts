/**
 * Large sorted sets. They have a tree in the order of the scores, and pages that contain each member with its score, like
 * those of a large hash (hash-pages.ts). So a score is found without the tree.
 *
 * The member pages are a collection of their own. Its number differs from that of the tree in one bit, and the head of the
 * tree contains how many pages it has.
 */
import {
  LISTED_BYTES_MAX,
  LISTED_ELEMENTS_MAX,
  MESSAGE_LONG_REMOVAL,
  MESSAGE_LONG_REMOVAL_LENGTH,
  REMOVED_MEMBERS_MAX,
} from '../generated/constants';
import { Thread, treeMemory } from '../arena-layout';
import { fail, failOutOfMemory, PROCEED } from '../commands/command-access';
import { copyBytes } from '../memory/bytes';
import { dropBlob, expiryOrNone, makeBuffer } from '../twin/record';
import { TYPE_HASH } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { rollbackEntries } from '../twin/twin';
import { tableOfArguments } from './change-elements';
import { changeMembers } from './change-members';
import { findEntries } from './change-pages';
import { changeElements, fillTree } from './change-sorted-tree';
import { buildPage, storeHead, storePageWithExpiry, Target } from './collection-access';
import { countRefusedReply, replyBytesOfItem, replyMember } from './collection-reply';
import { cutElements } from './cut-order-tree';
import { balancePages, selectPageOf, spreadElements } from './hash-pages';
import { encodeArguments, entryAt, freeItems, freeList, freeTable, takeList } from './item-table';
import { keepTree, MEMBERS, OrderTree, treeOf } from './order-tree';
import { elementEnd, findElement, itemEnd, scoreOfItem } from './page';
import { beginCollection, collectionAt, MEMBER_PAGES } from './page-records';
import { orderScored, SCORED_BYTES, scoredAt } from './scored-elements';
import { AT_MEMBER, nextScored, seekPosition, seekRank } from './sorted-tree';

const WIDTH: u32 = 2;
/** The state of the member pages. Commands use the first two for their keys. */
const MEMBER_STATE: u32 = 2;

/** Opens the member pages of a tree. The result can be used like the target of a large hash. */
export function membersOf(target: Target, tree: OrderTree): Target {
  const state = collectionAt(tree.collection);
  const thread = changetype<Thread>(state.thread);
  const members = changetype<Target>(treeMemory(thread) + MEMBERS);
  const side = changetype<Side>(state.side);
  const collection = beginCollection(thread, MEMBER_STATE, state.number | MEMBER_PAGES, side);
  const own = collectionAt(collection);
  own.nextPage = tree.memberPages;
  own.elements = tree.count;
  // Each element is in a leaf and in a member page, so both have the same length.
  own.bytes = state.bytes;
  members.collection = collection;
  members.type = TYPE_HASH;
  members.record = target.record;
  members.shard = target.shard;
  members.cell = target.cell;
  return members;
}

/** Lets a command read the member pages instead of the tree, if the sorted set is large. */
export function viewMembers(target: Target): void {
  if (target.collection != 0) target.collection = membersOf(target, treeOf(target, WIDTH)).collection;
}

/** Selects the page of a member, and returns its element there, or 0. */
export function findMember(members: Target, member: usize, bytes: u32): usize {
  selectPageOf(members, member, bytes);
  return findElement(members.page, members.end, WIDTH, member, bytes);
}

/**
 * Begins a change. Afterwards `endSortedChange` stores the head, or undoes all writes since the log had `entries`
 * entries.
 */
export function endSortedChange(
  thread: Thread,
  target: Target,
  tree: OrderTree,
  members: Target,
  changed: bool,
  entries: u32,
): bool {
  if (changed && tree.count != 0) balancePages(thread, members.collection, TYPE_HASH);
  tree.memberPages = collectionAt(members.collection).nextPage;
  keepTree(tree);
  if (changed && storeHead(thread, target, target.record == 0 ? -1 : expiryOrNone(target.record))) return true;
  rollbackEntries(thread, changetype<Shard>(target.shard), entries);
  return false;
}

/** Fills a new large sorted set with the elements between two addresses, which are in order. */
export function fillSortedSet(thread: Thread, target: Target, from: usize, end: usize): bool {
  collectionAt(target.collection).nextPage = 1;
  const tree = treeOf(target, WIDTH);
  const members = membersOf(target, tree);
  if (!fillTree(tree, from, end) || !spreadElements(thread, members.collection, from, end, WIDTH)) return false;
  tree.memberPages = collectionAt(members.collection).nextPage;
  keepTree(tree);
  return true;
}

/** ZREM. Stores the number of removed members in `thread.length`. Returns PROCEED, or what the command must return. */
export function removeArguments(thread: Thread, target: Target): i32 {
  const entries = changetype<Shard>(target.shard).logEntries;
  const tree = treeOf(target, WIDTH);
  const members = membersOf(target, tree);
  collectionAt(tree.collection).isShrinking = 1;
  const items = encodeArguments(thread, 2, 1);
  if (items == 0) return failOutOfMemory(thread);
  const table = tableOfArguments(thread, items, 2, 1);
  const room = (thread.argc - 2) * SCORED_BYTES * 2;
  const list = changetype<usize>(table) == 0 ? 0 : makeBuffer(thread, room);
  let count: u32 = 0;
  let isStored: bool = list != 0 && findEntries(thread, table, members, WIDTH);
  if (isStored) {
    for (let number: u32 = 1; number <= table.count; number++) {
      const found = <usize>entryAt(table, number).found;
      if (found != 0) listScored(list, count++, found);
    }
    const ordered = orderScored(thread, list, list + (<usize>count * SCORED_BYTES), count);
    isStored =
      count == 0 ||
      (changeElements(thread, tree, ordered, count, false) && changeMembers(thread, tree, members, ordered, count, true));
  }
  if (list != 0) dropBlob(thread, list);
  if (changetype<usize>(table) != 0) freeTable(thread, table);
  freeItems(thread, items);
  if (count > 0) isStored = endSortedChange(thread, target, tree, members, isStored, entries);
  thread.length = count;
  return isStored ? PROCEED : failOutOfMemory(thread);
}

/** Makes an entry of a list for an element. */
export function listScored(list: usize, index: u32, element: usize): void {
  const scored = scoredAt(list, index);
  const score = itemEnd(element);
  scored.item = element;
  scored.bytes = <u32>(score - element);
  scored.score = scoreOfItem(score);
}

/**
 * Removes `count` elements from a rank on. Returns PROCEED, or what the command must return. Nothing has changed if that is
 * an error.
 */
export function removeRanks(thread: Thread, target: Target, first: u32, count: u32): i32 {
  const entries = changetype<Shard>(target.shard).logEntries;
  const tree = treeOf(target, WIDTH);
  const rest = tree.count - count;
  thread.work += min(count, rest);
  if (count > REMOVED_MEMBERS_MAX && rest > 0) {
    if (rest > REMOVED_MEMBERS_MAX) return fail(thread, MESSAGE_LONG_REMOVAL, MESSAGE_LONG_REMOVAL_LENGTH);
    return keepOthers(thread, target, tree, first, count);
  }
  const members = membersOf(target, tree);
  collectionAt(tree.collection).isShrinking = 1;
  let isStored: bool = true;
  if (rest == 0) {
    // The pages become garbage when the head is removed.
    tree.count = 0;
  } else {
    const list = makeBuffer(thread, count * SCORED_BYTES);
    if (list == 0) return failOutOfMemory(thread);
    let at = seekRank(tree, first);
    for (let index: u32 = 0; index < count; index++) {
      listScored(list, index, at);
      if (index + 1 < count) at = nextScored(tree, at);
    }
    isStored = changeMembers(thread, tree, members, list, count, true) && cutElements(tree, first, first + count);
    dropBlob(thread, list);
  }
  return endSortedChange(thread, target, tree, members, isStored, entries) ? PROCEED : failOutOfMemory(thread);
}

/** Does the same if only few elements stay. They become a new collection. */
function keepOthers(thread: Thread, target: Target, tree: OrderTree, first: u32, count: u32): i32 {
  const behind = first + count;
  const bytes = bytesOfRanks(tree, 0, first) + bytesOfRanks(tree, behind, tree.count - behind);
  const built = buildPage(thread, target, bytes);
  if (built == 0) return failOutOfMemory(thread);
  const middle = copyRanksTo(tree, 0, first, built);
  copyRanksTo(tree, behind, tree.count - behind, middle);
  return storePageWithExpiry(thread, target, expiryOrNone(target.record)) ? PROCEED : failOutOfMemory(thread);
}

/** Returns the rank of a member with this element in the member pages. */
export function rankInLarge(thread: Thread, tree: OrderTree, found: usize): u32 {
  return seekPosition(thread, tree, AT_MEMBER, scoreOfItem(itemEnd(found)), found);
}

/** Whether one command can return `count` elements from a rank on. Stores the length of the reply in `thread.number`. */
export function canReplyRanks(thread: Thread, target: Target, first: u32, count: u32): bool {
  if (count > LISTED_ELEMENTS_MAX / WIDTH) return false;
  const tree = treeOf(target, WIDTH);
  let bytes: u64 = 0;
  let at = count == 0 ? 0 : seekRank(tree, first);
  for (let left = count; left > 0; left--) {
    bytes += replyBytesOfItem(at) + replyBytesOfItem(itemEnd(at)) + 4;
    if (left > 1) at = nextScored(tree, at);
  }
  thread.number = <i64>bytes;
  if (bytes <= LISTED_BYTES_MAX) return true;
  countRefusedReply(thread, count, bytes);
  return false;
}

/** Replies with elements from a rank on. Returns false if there is no memory. */
export function replyRanks(
  thread: Thread,
  target: Target,
  first: u32,
  count: u32,
  isReverse: bool,
  withScores: bool,
): bool {
  if (count == 0) return true;
  const tree = treeOf(target, WIDTH);
  const list = isReverse ? takeList(thread, count) : 0;
  if (isReverse && list == 0) return false;
  let at = seekRank(tree, first);
  for (let left = count; left > 0; left--) {
    if (isReverse) store<usize>(list + <usize>(left - 1) * sizeof<usize>(), at);
    else replyMember(thread, at, withScores);
    if (left > 1) at = nextScored(tree, at);
  }
  if (!isReverse) return true;
  for (let index: u32 = 0; index < count; index++) {
    replyMember(thread, load<usize>(list + <usize>index * sizeof<usize>()), withScores);
  }
  freeList(thread, list);
  return true;
}

function bytesOfRanks(tree: OrderTree, first: u32, count: u32): u32 {
  let bytes: u32 = 0;
  let at = count == 0 ? 0 : seekRank(tree, first);
  for (let left = count; left > 0; left--) {
    bytes += <u32>(elementEnd(at, WIDTH) - at);
    if (left > 1) at = nextScored(tree, at);
  }
  return bytes;
}

/** Copies elements, and returns the end of the copy. */
function copyRanksTo(tree: OrderTree, first: u32, count: u32, to: usize): usize {
  let end = to;
  let at = count == 0 ? 0 : seekRank(tree, first);
  for (let left = count; left > 0; left--) {
    const bytes = <u32>(elementEnd(at, WIDTH) - at);
    copyBytes(end, at, bytes);
    end += bytes;
    if (left > 1) at = nextScored(tree, at);
  }
  return end;
}

/**
 * Copies elements from a rank on to a new buffer. Returns its address, and their length in `thread.length`. Returns 0 if
 * there is no memory. The caller frees it with `dropBlob`.
 */
export function copyRanks(thread: Thread, target: Target, first: u32, count: u32): usize {
  const tree = treeOf(target, WIDTH);
  const bytes = bytesOfRanks(tree, first, count);
  const buffer = makeBuffer(thread, bytes);
  if (buffer != 0) copyRanksTo(tree, first, count, buffer);
  thread.length = bytes;
  return buffer;
}
