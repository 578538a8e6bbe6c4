/** Changes of the member pages of a large sorted set. Each page changes only once, however many of its members are concerned. */
import { CROWDED_PAGE_BYTES, WALK_SEARCHES } from '../generated/constants';
import { Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { dropBlob, makeBuffer } from '../twin/record';
import { Target } from './collection-access';
import { pageOfItem, selectPage } from './hash-pages';
import { addEntry, entryAt, findEntry, freeTable, makeTable } from './item-table';
import { freeLeafBuffer, leafBuffer, OrderTree } from './order-tree';
import { elementEnd, findElement, itemEnd, scoreItemBytes, writeScoreItem } from './page';
import { clearPage, collectionAt, putPage } from './page-records';
import { Scored, scoredAt, writeScored } from './scored-elements';
import { endOfPageInList, orderWords, pageInList, touchPages } from './touch-pages';

const WIDTH: u32 = 2;

/**
 * Gives members their scores in a list, or removes them. Returns false if there is no memory. The command then undoes all
 * of its changes.
 */
export function changeMembers(
  thread: Thread,
  tree: OrderTree,
  members: Target,
  list: usize,
  count: u32,
  removes: bool,
): bool {
  // Each word contains a page, and the number of a member in the list.
  const bytes = count << 4;
  const words = makeBuffer(thread, bytes);
  if (words == 0) return false;
  for (let index: u32 = 0; index < count; index++) {
    const next = scoredAt(list, index);
    store<u64>(words + (<usize>index << 3), ((<u64>pageOfItem(members, next.item, next.bytes)) << 32) | index);
  }
  const ordered = orderWords(thread, words, words + (<usize>count << 3), count);
  let isStored: bool = true;
  let touched: u32 = 0;
  for (let first: u32 = 0; first < count && isStored; ) {
    if (first >= touched) touched = touchPages(thread, members.collection, ordered, first, count);
    const page = pageInList(ordered, first);
    const last = endOfPageInList(ordered, first, count);
    const from = ordered + (<usize>first << 3);
    isStored = changePage(thread, tree, members, page, list, from, ordered + (<usize>last << 3), removes);
    first = last;
  }
  dropBlob(thread, words);
  return isStored;
}

/** Changes the members of a page. The words between two addresses name them. */
function changePage(
  thread: Thread,
  tree: OrderTree,
  members: Target,
  page: u32,
  list: usize,
  from: usize,
  end: usize,
  removes: bool,
): bool {
  selectPage(members, page);
  const before = <u32>(members.end - members.page);
  let room = before;
  for (let word = from; !removes && word < end; word += 8) {
    const next = scoredAt(list, load<u32>(word));
    room += next.bytes + scoreItemBytes(next.score);
  }
  const buffer = leafBuffer(thread, tree, room);
  if (buffer == 0) return false;
  const own = collectionAt(members.collection);
  const walks = room > CROWDED_PAGE_BYTES && end - from > <usize>WALK_SEARCHES << 3;
  const last = walks
    ? changeInOneWalk(thread, members, buffer, list, from, end, removes)
    : changeEach(members, buffer, list, from, end, removes);
  let isStored: bool = last != 0;
  if (isStored) {
    const bytes = <u32>(last - buffer);
    own.isShrinking = bytes <= before ? 1 : 0;
    own.bytes += bytes - before;
    if (bytes == 0) clearPage(members.collection, page);
    else isStored = putPage(members.collection, page, buffer, bytes);
  }
  freeLeafBuffer(thread, tree, buffer);
  return isStored;
}

/** Writes the new version of the selected page to `buffer`, and counts its members. Returns its end. */
function changeEach(members: Target, buffer: usize, list: usize, from: usize, end: usize, removes: bool): usize {
  const own = collectionAt(members.collection);
  const before = <u32>(members.end - members.page);
  copyBytes(buffer, members.page, before);
  let last = buffer + before;
  for (let word = from; word < end; word += 8) {
    const next = scoredAt(list, load<u32>(word));
    const found = findElement(buffer, last, WIDTH, next.item, next.bytes);
    if (removes) {
      last = replacePart(found, elementEnd(found, WIDTH), last, 0);
      own.elements--;
    } else if (found != 0) {
      last = replaceScore(itemEnd(found), last, next);
    } else {
      last = writeScored(last, next);
      own.elements++;
    }
  }
  return last;
}

/** Does the same for many members of a crowded page. Returns 0 if there is no memory. */
function changeInOneWalk(
  thread: Thread,
  members: Target,
  buffer: usize,
  list: usize,
  from: usize,
  end: usize,
  removes: bool,
): usize {
  const table = makeTable(thread, <u32>((end - from) >> 3), false);
  if (changetype<usize>(table) == 0) return 0;
  for (let word = from; word < end; word += 8) {
    const next = scoredAt(list, load<u32>(word));
    addEntry(table, next.item, next.bytes).argument = load<u32>(word);
  }
  const own = collectionAt(members.collection);
  let to = buffer;
  for (let at = members.page; at < members.end; ) {
    const next = elementEnd(at, WIDTH);
    const entry = findEntry(table, at, <u32>(itemEnd(at) - at));
    if (changetype<usize>(entry) == 0) {
      copyBytes(to, at, <u32>(next - at));
      to += next - at;
    } else if (removes) {
      own.elements--;
    } else {
      entry.found = at;
      to = writeScored(to, scoredAt(list, entry.argument));
    }
    at = next;
  }
  for (let number: u32 = 1; !removes && number <= table.count; number++) {
    const entry = entryAt(table, number);
    if (entry.found != 0) continue;
    to = writeScored(to, scoredAt(list, entry.argument));
    own.elements++;
  }
  freeTable(thread, table);
  return to;
}

/** Replaces a part of a page by a gap of `bytes` bytes. Returns the new end of the page. */
function replacePart(from: usize, to: usize, end: usize, bytes: u32): usize {
  memory.copy(from + bytes, to, end - to);
  return end - (to - from) + bytes;
}

function replaceScore(at: usize, end: usize, scored: Scored): usize {
  const last = replacePart(at, itemEnd(at), end, scoreItemBytes(scored.score));
  writeScoreItem(at, scored.score);
  return last;
}
