/** The commands for hashes. An element consists of a field and its value. hash-numbers.ts changes numbers. */
import { CMD_HMSET, COLLECTION_BYTES_MAX, LISTED_BYTES_MAX } from '../generated/constants';
import { failArity, failOutOfMemory, PROCEED } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { otherScratch, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { replyInteger, replyNull, replyOk } from '../resp/write-reply';
import { TYPE_HASH } from '../twin/record-type';
import { failChange, growRange, removeElements, tableOfArguments } from './change-elements';
import { findEntries, putEntries } from './change-pages';
import {
  beginCollectionRead,
  beginCollectionWrite,
  canList,
  elementsOf,
  endCollectionRead,
  failLongCollection,
  failLongList,
  storePage,
  Target,
  targetOf,
} from './collection-access';
import {
  beginReply,
  countRefusedReply,
  replyArrayHeader,
  replyBytesOfAll,
  replyBytesOfItem,
  replyItem,
  replyMapHeader,
} from './collection-reply';
import { countGone, encodeForWrite, hideGone, isGone, plainValue } from './field-expiry';
import { selectFirst, selectNext, selectPageOf } from './hash-pages';
import {
  encodeArgument,
  encodeArguments,
  findEntry,
  freeItems,
  freeTable,
  ItemTable,
} from './item-table';
import { needsPieces, replyInPieces } from './page-pieces';
import { findElement, itemBytes, itemEnd, textLength, writeItem } from './page';

const WIDTH: u32 = 2;

/** Returns the element of a field that `encodeArgument` has written, or 0. Its page stays selected. */
export function findField(target: Target, field: usize): usize {
  const bytes = <u32>(itemEnd(field) - field);
  selectPageOf(target, field, bytes);
  return findElement(target.page, target.end, WIDTH, field, bytes);
}

/**
 * Gives a field a value. `element`: the field in the current page, or 0 if it is new. `keepsExpiry`: whether the new value
 * expires like the old one. Returns PROCEED, or what the command must return.
 */
export function putField(
  thread: Thread,
  target: Target,
  element: usize,
  field: usize,
  value: usize,
  length: u32,
  keepsExpiry: bool = false,
): i32 {
  const bytes = itemBytes(value, length);
  const fieldBytes = <u32>(itemEnd(field) - field);
  if (<u64>fieldBytes + bytes > COLLECTION_BYTES_MAX) return failLongCollection(thread);
  let to: usize;
  if (element == 0) {
    to = growRange(thread, target, target.end, target.end, <u64>fieldBytes + bytes);
    if (to == 0) return failChange(thread, target);
    copyBytes(to, field, fieldBytes);
    to += fieldBytes;
  } else {
    const from = keepsExpiry ? plainValue(itemEnd(element)) : itemEnd(element);
    to = growRange(thread, target, from, itemEnd(from), bytes);
    if (to == 0) return failChange(thread, target);
  }
  writeItem(to, value, length);
  return storePage(thread, target) ? PROCEED : failOutOfMemory(thread);
}

/** HSET and HMSET. */
export function setFields(thread: Thread): i32 {
  if (thread.argc & 1) return failArity(thread);
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const done = thread.argc == 4 ? setSingleField(thread, false) : setManyFields(thread, targetOf(thread));
  if (done != PROCEED) return done;
  if (thread.command == CMD_HMSET) replyOk(thread);
  else replyInteger(thread, thread.length);
  return PROCEED;
}

export function setFieldIfAbsent(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const done = setSingleField(thread, true);
  if (done == PROCEED) replyInteger(thread, thread.length);
  return done;
}

/** Stores the number of new fields in `thread.length`. */
function setSingleField(thread: Thread, onlyNew: bool): i32 {
  const target = targetOf(thread);
  const field = encodeForWrite(thread, target, 2);
  if (field == 0) return failOutOfMemory(thread);
  const element = findField(target, field);
  thread.length = element == 0 ? 1 : 0;
  const done =
    element != 0 && onlyNew
      ? PROCEED
      : putField(thread, target, element, field, argumentAt(thread, 3), argumentLength(thread, 3));
  freeItems(thread, field);
  return done;
}

function setManyFields(thread: Thread, target: Target): i32 {
  const fields = encodeArguments(thread, 2, 2);
  if (fields == 0) return failOutOfMemory(thread);
  const table = tableOfArguments(thread, fields, 2, 2);
  const hasTable = changetype<usize>(table) != 0;
  const done = hasTable ? putEntries(thread, target, table) : failOutOfMemory(thread);
  if (hasTable) freeTable(thread, table);
  freeItems(thread, fields);
  return done;
}

export function deleteFields(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const done = removeElements(thread, targetOf(thread), WIDTH, 2);
  if (done == PROCEED) replyInteger(thread, thread.length);
  return done;
}

/**
 * Begins a command that reads the field in its second argument. Stores the address of its value in `thread.address`,
 * or 0.
 */
function beginFieldRead(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const field = encodeArgument(thread, 2);
  if (field == 0) return failOutOfMemory(thread);
  const element = findField(targetOf(thread), field);
  freeItems(thread, field);
  thread.address = element == 0 || isGone(thread, itemEnd(element)) ? 0 : itemEnd(element);
  return PROCEED;
}

export function getField(thread: Thread): i32 {
  const started = beginFieldRead(thread);
  if (started != PROCEED) return started;
  const start = thread.out;
  const value = thread.address;
  if (value == 0) {
    replyNull(thread);
  } else {
    const room = beginReply(thread, replyBytesOfItem(value));
    if (room != PROCEED) return room;
    replyItem(thread, value);
  }
  return endCollectionRead(thread, start);
}

export function fieldExists(thread: Thread): i32 {
  const started = beginFieldRead(thread);
  if (started != PROCEED) return started;
  const start = thread.out;
  replyInteger(thread, thread.address == 0 ? 0 : 1);
  return endCollectionRead(thread, start);
}

export function fieldLength(thread: Thread): i32 {
  const started = beginFieldRead(thread);
  if (started != PROCEED) return started;
  const start = thread.out;
  replyInteger(thread, thread.address == 0 ? 0 : textLength(thread.address, otherScratch(thread)));
  return endCollectionRead(thread, start);
}

/** HMGET. */
export function getFields(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const start = thread.out;
  const room = replyFields(thread, targetOf(thread), 2);
  return room == PROCEED ? endCollectionRead(thread, start) : room;
}

/**
 * Replies with the values of the fields in the arguments from `first` on. Returns PROCEED, or what the command must return.
 * The caller ends the reply. `deletes`: whether it then deletes them. So the same field has a value only once.
 */
export function replyFields(thread: Thread, target: Target, first: u32, deletes: bool = false): i32 {
  const fields = encodeArguments(thread, first, 1);
  if (fields == 0) return failOutOfMemory(thread);
  const table = tableOfArguments(thread, fields, first, 1);
  if (changetype<usize>(table) == 0) {
    freeItems(thread, fields);
    return failOutOfMemory(thread);
  }
  const isFound = findEntries(thread, table, target, WIDTH);
  hideGone(thread, target, table);
  const room = isFound ? beginValues(thread, bytesOfFields(thread, table, fields, first), deletes) : failOutOfMemory(thread);
  if (room == PROCEED) {
    replyArrayHeader(thread, thread.argc - first);
    let field = fields;
    for (let index = first; index < thread.argc; index++) {
      const entry = findEntry(table, field, <u32>(itemEnd(field) - field));
      if (entry.found == 0) replyNull(thread);
      else replyItem(thread, itemEnd(entry.found));
      if (deletes) entry.found = 0;
      field = itemEnd(field);
    }
  }
  freeTable(thread, table);
  freeItems(thread, fields);
  return room;
}

/** Makes room for values. Deleted ones have a bound, because they would be lost if the port `any` refused the reply. */
function beginValues(thread: Thread, bytes: u64, deletes: bool): i32 {
  if (!deletes || bytes <= LISTED_BYTES_MAX) return beginReply(thread, bytes);
  countRefusedReply(thread, thread.argc, bytes);
  return failLongList(thread);
}

/** Returns how many bytes the reply can have. A field can be requested several times. */
function bytesOfFields(thread: Thread, table: ItemTable, fields: usize, first: u32): u64 {
  let bytes: u64 = 0;
  let field = fields;
  for (let index = first; index < thread.argc; index++) {
    const next = itemEnd(field);
    const found = findEntry(table, field, <u32>(next - field)).found;
    bytes += found == 0 ? 5 : replyBytesOfItem(itemEnd(found));
    field = next;
  }
  return bytes;
}

export function countFields(thread: Thread): i32 {
  const started = beginCollectionRead(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  replyInteger(thread, elementsOf(target, WIDTH));
  return endCollectionRead(thread, start);
}

export function getAllFields(thread: Thread): i32 {
  return listFields(thread, true, true);
}

/** HGETALL, HKEYS and HVALS. */
export function listFields(thread: Thread, withFields: bool, withValues: bool): i32 {
  const started = beginCollectionRead(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const target = targetOf(thread);
  const start = thread.out;
  if (needsPieces(thread, target)) return replyInPieces(thread, target);
  if (!canList(target, WIDTH)) return failLongList(thread);
  const room = beginReply(thread, replyBytesOfAll(thread, target));
  if (room != PROCEED) return room;
  const gone = countGone(thread, target);
  const count = elementsOf(target, WIDTH) - gone;
  if (withFields && withValues) replyMapHeader(thread, count);
  else replyArrayHeader(thread, count);
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end; ) {
      const value = itemEnd(at);
      if (gone == 0 || !isGone(thread, value)) {
        if (withFields) replyItem(thread, at);
        if (withValues) replyItem(thread, value);
      }
      at = itemEnd(value);
    }
  } while (selectNext(target));
  return endCollectionRead(thread, start);
}
