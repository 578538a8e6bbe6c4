/** HEXPIRE and its relatives, HTTL and its relatives, HPERSIST, HGETEX, HSETEX, HGETDEL. */
import { CHANGE_EXPIRING_FIELDS, CMD_HDEL, CMD_HPERSIST, WORD_FXX } from '../generated/constants';
import { Thread } from '../arena-layout';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { replyInteger } from '../resp/write-reply';
import { keepLastEvent } from '../twin/key-events';
import { TYPE_HASH } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { endChange, removeElements, tableOfArguments } from './change-elements';
import { findEntries, putEntries, removeEntries } from './change-pages';
import { beginCollectionRead, beginCollectionWrite, endCollectionRead, Target, targetOf } from './collection-access';
import { beginReply, endReply, replyArrayHeader } from './collection-reply';
import {
  CHANGED,
  changeFieldExpiry,
  DELETED,
  endFieldChanges,
  FAILED,
  NO_FIELD,
  undoFieldChanges,
} from './field-changes';
import { expiryOfValue, hideGone, isGone } from './field-expiry';
import {
  FieldOptions,
  fieldOptionsOf,
  LEAVES_EXPIRY,
  parseFieldChange,
  parseFieldExpiry,
  parseFields,
  REMOVES_EXPIRY,
  SETS_EXPIRY,
} from './field-options';
import { replyFields } from './hash';
import { encodeArguments, entryAt, findEntry, freeItems, freeTable, ItemTable } from './item-table';
import { itemEnd } from './page';
import { collectionAt } from './page-records';
import { touchArguments } from './touch-pages';

const WIDTH: u32 = 2;
/** The longest integer in these replies is a time in milliseconds. */
const INTEGER_REPLY_BYTES: u64 = 20;

/** HEXPIRE, HPEXPIRE, HEXPIREAT and HPEXPIREAT. `kind` describes the time (commands/expiry-options.ts). */
export function expireFields(thread: Thread, kind: u32): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const parsed = parseFieldExpiry(thread, kind);
  return parsed == PROCEED ? replyChanges(thread, fieldOptionsOf(thread)) : parsed;
}

export function persistFields(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const parsed = parseFields(thread);
  if (parsed != PROCEED) return parsed;
  fieldOptionsOf(thread).expiry = REMOVES_EXPIRY;
  return replyChanges(thread, fieldOptionsOf(thread));
}

/** Changes the expiry of each field, and replies what happened to it. */
function replyChanges(thread: Thread, options: FieldOptions): i32 {
  const start = thread.out;
  const room = beginReply(thread, INTEGER_REPLY_BYTES * options.count);
  if (room != PROCEED) return room;
  replyArrayHeader(thread, options.count);
  return changeFields(thread, options, start, true);
}

/** Changes the expiry of each field. The reply began at `start`. `replies`: whether it contains what happened. */
function changeFields(thread: Thread, options: FieldOptions, start: usize, replies: bool): i32 {
  const target = targetOf(thread);
  const shard = changetype<Shard>(target.shard);
  const entries = shard.logEntries;
  let done: i32 = 0;
  let isChanged = false;
  const end = options.first + options.count;
  let touched: u32 = 0;
  if (options.expiry == REMOVES_EXPIRY) thread.changeKind = CMD_HPERSIST;
  else if (options.expiryMs <= thread.nowMs) thread.changeKind = CMD_HDEL;
  for (let index = options.first; index < end && done != FAILED; index++) {
    if (index >= touched) touched = touchArguments(thread, target, index, end);
    done = changeFieldExpiry(thread, target, options, index);
    if (done == CHANGED || done == DELETED) isChanged = true;
    if (replies) replyInteger(thread, done);
  }
  const isStored = done != FAILED && endFieldChanges(thread, target, entries, isChanged);
  thread.changeKind = 0;
  if (isStored) keepLastEvent(shard, entries);
  else undoFieldChanges(thread, target, entries);
  return endChange(thread, start, isStored);
}

/** HTTL and its relatives. `unit`: that of the reply, in ms. `since`: the time that it counts from. */
export function fieldTimes(thread: Thread, unit: i64, since: i64): i32 {
  const started = beginCollectionRead(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const parsed = parseFields(thread);
  if (parsed != PROCEED) return parsed;
  const fields = encodeArguments(thread, 4, 1);
  if (fields == 0) return failOutOfMemory(thread);
  const table = tableOfArguments(thread, fields, 4, 1);
  const start = thread.out;
  const isFound = changetype<usize>(table) != 0 && findEntries(thread, table, targetOf(thread), WIDTH);
  const room = isFound ? beginReply(thread, INTEGER_REPLY_BYTES * (thread.argc - 4)) : failOutOfMemory(thread);
  if (room == PROCEED) replyTimes(thread, table, fields, unit, since);
  freeTable(thread, table);
  freeItems(thread, fields);
  return room == PROCEED ? endCollectionRead(thread, start) : room;
}

/** `fields`: the encoded arguments, whose elements are in the table. */
function replyTimes(thread: Thread, table: ItemTable, fields: usize, unit: i64, since: i64): void {
  replyArrayHeader(thread, thread.argc - 4);
  let field = fields;
  for (let index: u32 = 4; index < thread.argc; index++) {
    const element = findEntry(table, field, <u32>(itemEnd(field) - field)).found;
    let time: i64 = NO_FIELD;
    if (element != 0 && !isGone(thread, itemEnd(element))) time = expiryOfValue(itemEnd(element));
    // As in Redis, seconds are rounded up.
    replyInteger(thread, time < 0 ? time : (max<i64>(time - since, 1) + unit - 1) / unit);
    field = itemEnd(field);
  }
}

export function getAndExpireFields(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const parsed = parseFieldChange(thread);
  if (parsed != PROCEED) return parsed;
  const options = fieldOptionsOf(thread);
  // Options can follow the fields. They have been parsed.
  thread.argc = options.first + options.count;
  const deletes = options.expiry == SETS_EXPIRY && options.expiryMs <= thread.nowMs;
  const start = thread.out;
  const room = replyFields(thread, targetOf(thread), options.first, deletes);
  if (room != PROCEED) return room;
  return options.expiry == LEAVES_EXPIRY ? endReply(thread, start) : changeFields(thread, options, start, false);
}

export function getAndDeleteFields(thread: Thread): i32 {
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const parsed = parseFields(thread);
  if (parsed != PROCEED) return parsed;
  const start = thread.out;
  const room = replyFields(thread, targetOf(thread), 4, true);
  if (room != PROCEED) return room;
  const removed = removeElements(thread, targetOf(thread), WIDTH, 4);
  return endChange(thread, start, removed == PROCEED);
}

export function setAndExpireFields(thread: Thread): i32 {
  const parsed = parseFieldChange(thread);
  if (parsed != PROCEED) return parsed;
  const started = beginCollectionWrite(thread, TYPE_HASH);
  if (started != PROCEED) return started;
  const options = fieldOptionsOf(thread);
  // Options can follow the fields. They have been parsed.
  thread.argc = options.first + options.count * 2;
  const fields = encodeArguments(thread, options.first, 2);
  if (fields == 0) return failOutOfMemory(thread);
  const table = tableOfArguments(thread, fields, options.first, 2);
  const hasTable = changetype<usize>(table) != 0;
  const done = hasTable ? putFields(thread, targetOf(thread), options, table) : failOutOfMemory(thread);
  if (hasTable) freeTable(thread, table);
  freeItems(thread, fields);
  return done;
}

function putFields(thread: Thread, target: Target, options: FieldOptions, table: ItemTable): i32 {
  if (options.exists != 0 && !findEntries(thread, table, target, WIDTH)) return failOutOfMemory(thread);
  if (options.exists != 0 && !meetsExistence(thread, target, options, table)) {
    replyInteger(thread, 0);
    return PROCEED;
  }
  const sets = options.expiry == SETS_EXPIRY;
  if (sets && options.expiryMs <= thread.nowMs) {
    // Redis sets the fields, and deletes them at once.
    thread.changeKind = CMD_HDEL;
    const isRemoved = removeEntries(thread, target, table);
    thread.changeKind = 0;
    if (!isRemoved) return failOutOfMemory(thread);
  } else {
    target.hasExpiry = sets ? 1 : 0;
    if (sets && target.collection != 0) collectionAt(target.collection).isExpiring = 1;
    thread.changeKind = sets ? CHANGE_EXPIRING_FIELDS : 0;
    const done = putEntries(thread, target, table);
    thread.changeKind = 0;
    if (done != PROCEED) return done;
  }
  replyInteger(thread, 1);
  return PROCEED;
}

/** Whether all fields exist (FXX), or none of them (FNX). `findEntries` has searched for them. */
function meetsExistence(thread: Thread, target: Target, options: FieldOptions, table: ItemTable): bool {
  const must = options.exists == WORD_FXX;
  hideGone(thread, target, table);
  let isMet: bool = true;
  for (let number: u32 = 1; number <= table.count; number++) {
    const entry = entryAt(table, number);
    if ((entry.found != 0) != must) isMet = false;
    // The change finds the fields again.
    entry.found = 0;
    entry.next = 0;
  }
  return isMet;
}
