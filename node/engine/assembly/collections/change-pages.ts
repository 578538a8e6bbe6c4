/**
 * Changes of several elements by one command: fields get values, members are added, or elements are removed. The
 * elements are the entries of a table. In a large collection, each page changes only once.
 */
import { COLLECTION_BYTES_MAX, WALK_SEARCHES } from '../generated/constants';
import { Thread } from '../arena-layout';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import { dropBlob } from '../twin/record';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { findElements } from './change-elements';
import { buildPage, failLongCollection, storePage, Target } from './collection-access';
import { hasGone, plainValue, removeGone, storeChangedHead, writeFieldExpiry } from './field-expiry';
import { fieldOptionsOf, keepsExpiry } from './field-options';
import { selectPage, storeGained } from './hash-pages';
import { appendToList, entryAt, findEntry, ItemEntry, ItemTable } from './item-table';
import { elementEnd, FIELD_EXPIRY_BYTES, findElement, itemBytes, itemEnd, widthOf, writeItem } from './page';
import { endOfPageInList, listPages, pageInList, touchPages } from './touch-pages';
import { toAddress } from '../memory/references';

/** Sets `found` of all entries whose elements the collection contains. Returns false if there is no memory. */
export function findEntries(thread: Thread, table: ItemTable, target: Target, width: u32): bool {
  if (target.collection == 0) {
    findElements(table, target.page, target.end, width);
    return true;
  }
  const list = listPages(thread, target, table);
  if (list == 0) return false;
  const ordered = toAddress(load<u32>(list));
  let touched: u32 = 0;
  for (let first: u32 = 0; first < table.count; ) {
    if (first >= touched) touched = touchPages(thread, target.collection, ordered, first, table.count);
    const end = endOfPageInList(ordered, first, table.count);
    selectPage(target, pageInList(ordered, first));
    findGroup(target, table, ordered + (<usize>first << 3), end - first, width);
    first = end;
  }
  dropBlob(thread, list);
  return true;
}

/** Sets `found` of the entries of a group, which all belong to the selected page. */
function findGroup(target: Target, table: ItemTable, group: usize, count: u32, width: u32): void {
  const walks = count > WALK_SEARCHES;
  for (let index: u32 = 0; index < count; index++) {
    const entry = entryIn(table, group, index);
    entry.found = walks ? 0 : findElement(target.page, target.end, width, entry.item, entry.bytes);
  }
  for (let at = target.page; walks && at < target.end; at = elementEnd(at, width)) {
    const entry = findEntry(table, at, <u32>(itemEnd(at) - at));
    if (changetype<usize>(entry) != 0) entry.found = at;
  }
}

/**
 * Adds the elements to a hash or set. The value of a field is the argument behind the one in its entry. Stores the number
 * of new elements in `thread.length`. Returns PROCEED, or what the command must return.
 */
export function putEntries(thread: Thread, target: Target, table: ItemTable): i32 {
  const width = widthOf(target.type);
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    const bytes = <u64>entry.bytes + (width == 2 ? valueBytesOf(thread, entry) : 0);
    if (bytes > COLLECTION_BYTES_MAX) return failLongCollection(thread);
  }
  return changeEntries(thread, target, table, false) ? PROCEED : failOutOfMemory(thread);
}

/** Removes the elements. Stores their number in `thread.length`. Returns false if there is no memory. */
export function removeEntries(thread: Thread, target: Target, table: ItemTable): bool {
  return changeEntries(thread, target, table, true);
}

function changeEntries(thread: Thread, target: Target, table: ItemTable, removes: bool): bool {
  thread.length = 0;
  if (target.collection == 0) return changePage(thread, target, table, 0, table.count, removes);
  const count = table.count;
  const list = listPages(thread, target, table);
  if (list == 0) return false;
  const ordered = toAddress(load<u32>(list));
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  let done: bool = true;
  let touched: u32 = 0;
  for (let first: u32 = 0; first < count && done; ) {
    if (first >= touched) touched = touchPages(thread, target.collection, ordered, first, count);
    const end = endOfPageInList(ordered, first, count);
    selectPage(target, pageInList(ordered, first));
    if (hasGone(thread, target) && !removeGone(thread, target)) done = false;
    else done = changePage(thread, target, table, ordered + (<usize>first << 3), end - first, removes);
    first = end;
  }
  dropBlob(thread, list);
  if (done && shard.logEntries != entries) done = storeChangedHead(thread, target, removes && thread.length == 0);
  if (!done) rollbackEntries(thread, shard, entries);
  return done;
}

/** Returns an entry of a group: a part of an ordered list. Without a list, the group contains the whole table. */
// @ts-ignore: decorator
@inline
function entryIn(table: ItemTable, group: usize, index: u32): ItemEntry {
  return entryAt(table, group == 0 ? index + 1 : load<u32>(group + (<usize>index << 3)));
}

function valueBytesOf(thread: Thread, entry: ItemEntry): u32 {
  return itemBytes(argumentAt(thread, entry.argument + 1), argumentLength(thread, entry.argument + 1));
}

/** Changes the selected page. All entries of the group belong to it. */
function changePage(
  thread: Thread,
  target: Target,
  table: ItemTable,
  group: usize,
  count: u32,
  removes: bool,
): bool {
  const width = widthOf(target.type);
  const hasValues = width == 2 && !removes;
  const expiryBytes: u32 = target.hasExpiry != 0 ? FIELD_EXPIRY_BYTES : 0;
  table.first = 0;
  table.last = 0;
  if (count > 1 || group == 0) findElements(table, target.page, target.end, width);
  else findSingle(target, table, entryIn(table, group, 0), width);
  let bytes: u64 = target.end - target.page;
  let changed: u32 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const entry = entryIn(table, group, index);
    const found = entry.found;
    if (hasValues) bytes += valueBytesOf(thread, entry) + expiryBytes;
    if (removes) {
      if (found != 0) bytes -= elementEnd(found, width) - found;
    } else if (found == 0) {
      bytes += entry.bytes;
    } else if (hasValues) {
      const value = replacedValue(thread, found);
      bytes -= itemEnd(value) - value;
    }
    if (removes == (found != 0)) changed++;
  }
  thread.length += changed;
  if (changed == 0 && !hasValues) return true;
  if (bytes > <u64>i32.MAX_VALUE) return false;
  const built = buildPage(thread, target, <u32>bytes);
  if (built == 0) return false;
  const to = copyFound(thread, target, table, built, width, removes);
  if (!removes) appendNew(thread, target, table, group, count, to, hasValues);
  if (target.collection == 0) return storePage(thread, target);
  return storeGained(target, removes ? -<i32>changed : <i32>changed);
}

/** Does the same as `findElements` for a page that contains at most one of the elements. */
function findSingle(target: Target, table: ItemTable, entry: ItemEntry, width: u32): void {
  entry.found = findElement(target.page, target.end, width, entry.item, entry.bytes);
  if (entry.found != 0) appendToList(table, entry);
}

/** Copies the page without the removed elements, or with the new values. Returns the end of the copy. */
function copyFound(thread: Thread, target: Target, table: ItemTable, built: usize, width: u32, removes: bool): usize {
  let to = built;
  let from = target.page;
  for (let number = table.first; number != 0 && (removes || width == 2); number = entryAt(table, number).next) {
    const entry = entryAt(table, number);
    const found = entry.found;
    const end = removes ? found : replacedValue(thread, found);
    copyBytes(to, from, <u32>(end - from));
    to += end - from;
    from = elementEnd(found, width);
    if (!removes) to += writeValue(thread, target, entry, to);
  }
  copyBytes(to, from, <u32>(target.end - from));
  return to + (target.end - from);
}

function appendNew(
  thread: Thread,
  target: Target,
  table: ItemTable,
  group: usize,
  count: u32,
  end: usize,
  hasValues: bool,
): void {
  let to = end;
  for (let index: u32 = 0; index < count; index++) {
    const entry = entryIn(table, group, index);
    if (entry.found != 0) continue;
    copyBytes(to, entry.item, entry.bytes);
    to += entry.bytes;
    if (hasValues) to += writeValue(thread, target, entry, to);
  }
}

/** Returns what a new value replaces. With KEEPTTL, the expiry in front of the old value stays. */
function replacedValue(thread: Thread, element: usize): usize {
  const value = itemEnd(element);
  return keepsExpiry(thread) ? plainValue(value) : value;
}

function writeValue(thread: Thread, target: Target, entry: ItemEntry, to: usize): u32 {
  let at = to;
  if (target.hasExpiry != 0) {
    writeFieldExpiry(at, fieldOptionsOf(thread).expiryMs);
    at += FIELD_EXPIRY_BYTES;
  }
  at += writeItem(at, argumentAt(thread, entry.argument + 1), argumentLength(thread, entry.argument + 1));
  return <u32>(at - to);
}
