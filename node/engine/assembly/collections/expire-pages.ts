/**
 * Removes expired fields of hashes, for the sweep. It finds the pages with such fields. An internal record of the hash
 * names its key, because the head must change with the pages.
 */
import { INLINE_VALUE_BYTES_MAX } from '../generated/constants';
import { joinScratch, KIND_RECORDS, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import { mayPassBudget } from '../memory/runs';
import { Cell, sideOf } from '../twin/cell';
import { expiryOf, expiryOrNone, keyOf, makeBlob } from '../twin/record';
import { isLarge, TYPE_HASH, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { hiddenSide, rollbackEntries } from '../twin/twin';
import { openTargetOf, removeTarget, storeHead, targetOf } from './collection-access';
import { removeGone } from './field-expiry';
import { hasHashPages, selectPage } from './hash-pages';
import { beginCollection, clearPage, collectionAt, HEAD_BYTES, pageAt, putBuiltPage, storedLength, storedValue } from './page-records';

/** The page number of the record that contains the key of a hash. No page has it. */
export const OWNER: u32 = u32.MAX_VALUE - 2;
/** The head of a hash whose fields can expire is longer by this number of bytes. */
export const EXPIRING_FIELD_BYTES: u32 = 8;
/** The state of the collection that is swept (purge.ts). */
const SWEPT: u32 = 3;

/** Notes which form the pages of a large collection have. Its type and its head determine it. */
export function noteForm(collection: usize, type: u32): void {
  const state = collectionAt(collection);
  state.isTree = hasHashPages(type) ? 0 : 1;
  state.isExpiring = type == TYPE_HASH && state.fields != 0 ? 1 : 0;
}

/** Whether a record is the head of a hash whose fields can expire. */
export function isExpiringHead(record: usize): bool {
  return isLarge(record) && typeOf(record) == TYPE_HASH && storedLength(record) > HEAD_BYTES;
}

/** Stores the key of a hash when its first field can expire. Returns false if there is no memory. */
export function keepOwner(collection: usize, key: usize, length: u32): bool {
  if (collectionAt(collection).fields != 0) return true;
  collectionAt(collection).fields = 1;
  return putOwner(collection, key, length);
}

function putOwner(collection: usize, key: usize, length: u32): bool {
  const state = collectionAt(collection);
  const thread = changetype<Thread>(<usize>state.thread);
  const bytes = keyBytesOf(length) + 4;
  const isShort = bytes <= INLINE_VALUE_BYTES_MAX;
  const built = isShort ? joinScratch(thread) : makeBlob(thread, bytes, KIND_RECORDS, mayPassBudget(bytes));
  if (built == 0) return false;
  store<u32>(built, length);
  copyBytes(built + 4, key, keyBytesOf(length));
  // This record isn't a page, so it has no expiry.
  state.isExpiring = 0;
  state.isShrinking = 1;
  const stored = putBuiltPage(collection, OWNER, built, bytes);
  state.isExpiring = 1;
  return stored;
}

/** Must be called after a head was stored for another key. Returns false if there is no memory. */
export function moveOwner(thread: Thread, shard: Shard, cell: Cell, head: usize, key: usize, length: u32): bool {
  if (!isExpiringHead(head)) return true;
  const collection = beginCollection(thread, SWEPT, load<u64>(storedValue(head)), sideOf(cell, hiddenSide(shard)));
  return putOwner(collection, key, length);
}

/** Whether an expired internal record is a page with expired fields. The others are garbage (purge.ts). */
export function isExpiredPage(record: usize): bool {
  return expiryOf(record) != 0;
}

/** Removes the expired fields of a page. This can move the slots of other records. False: no room for the new page. */
export function expirePage(thread: Thread, shard: Shard, cell: Cell, record: usize): bool {
  const number = load<u64>(keyOf(record));
  const page = load<u32>(keyOf(record), 8);
  const collection = beginCollection(thread, SWEPT, number, sideOf(cell, hiddenSide(shard)));
  const owner = pageAt(collection, OWNER);
  const target = targetOf(thread);
  const entries = shard.logEntries;
  if (owner != 0) {
    openTargetOf(thread, target, shard, cell, owner + 4, load<u32>(owner), TYPE_HASH);
    if (target.collection != 0 && collectionAt(target.collection).number == number) {
      selectPage(target, page);
      const isStored = removeGone(thread, target) && storeHead(thread, target, expiryOrNone(target.record));
      if (!isStored) rollbackEntries(thread, shard, entries);
      return isStored;
    }
    // An expired key must leave before its pages, because it is still alive for a node whose clock is behind.
    if (target.record == 0 && target.slot != 0) {
      removeTarget(thread, target);
      thread.expired++;
    }
  }
  // The key has been deleted or has expired, so the page is garbage.
  clearPage(collection, page);
  shard.sequence++;
  return true;
}
