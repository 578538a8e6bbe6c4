/** Copies large collections, for COPY. */
import { joinScratch, Thread } from '../arena-layout';
import { Cell, idOfCell, shardOfCell, sideOf } from '../twin/cell';
import { recordOfBytes } from '../twin/record';
import { fullTypeOf, setType, TYPE_SORTED_SET, typeOf } from '../twin/record-type';
import { hiddenSide } from '../twin/twin';
import { noteForm } from './expire-pages';
import {
  beginCollection,
  Collection,
  collectionAt,
  HEAD_BYTES,
  MEMBER_PAGES,
  MEMBER_PAGES_PLACE,
  openCollection,
  pageAt,
  pageLength,
  putPage,
  storedLength,
  storedValue,
  writeHead,
} from './page-records';
import { copyCutTrees } from './purge-trees';

/**
 * Copies the pages of a large collection for another key. Both are in cells whose shards are open. Returns the head for
 * the key, or 0 if there is no memory. If the head isn't stored, the caller undoes the changes of the shard.
 */
export function copyPages(
  thread: Thread,
  cell: Cell,
  head: usize,
  to: Cell,
  key: usize,
  length: u32,
  expiryMs: i64,
): usize {
  const source = openCollection(thread, 0, head, sideOf(cell, hiddenSide(shardOfCell(cell))));
  const shard = shardOfCell(to);
  const number = ((shard.sequence + 1) << 16) | idOfCell(to);
  const copy = beginCollection(thread, 1, number, sideOf(to, hiddenSide(shard)));
  const fields = offsetof<Collection>('nextPage');
  memory.copy(copy + fields, source + fields, storedLength(head) - 8);
  noteForm(copy, typeOf(head));
  if (!copyEach(source, copy, collectionAt(source).nextPage)) return 0;
  copyCutTrees(source, copy);
  if (typeOf(head) == TYPE_SORTED_SET) {
    const from = beginCollection(thread, 2, collectionAt(source).number | MEMBER_PAGES, sideOf(cell, hiddenSide(shardOfCell(cell))));
    const members = beginCollection(thread, 3, number | MEMBER_PAGES, sideOf(to, hiddenSide(shard)));
    if (!copyEach(from, members, load<u32>(storedValue(head) + MEMBER_PAGES_PLACE))) return 0;
  }
  const value = joinScratch(thread);
  const valueBytes = writeHead(copy, value, storedLength(head) - HEAD_BYTES);
  const record = recordOfBytes(thread, key, length, value, valueBytes, expiryMs);
  if (record != 0) setType(record, fullTypeOf(head));
  return record;
}

function copyEach(source: usize, copy: usize, pages: u32): bool {
  for (let page: u32 = 0; page < pages; page++) {
    const bytes = pageLength(source, page);
    if (bytes != 0 && !putPage(copy, page, pageAt(source, page), bytes)) return false;
  }
  return true;
}
