/**
 * Changes of the expiry of fields, one after the other:
 *
 *   const entries = shard.logEntries;
 *   changeFieldExpiry(...) for each field
 *   endFieldChanges(thread, target, entries, isChanged)
 */
import { Thread } from '../arena-layout';
import { Shard } from '../twin/shard';
import { rollbackEntries } from '../twin/twin';
import { reopenTarget, replaceRange, storePage, Target } from './collection-access';
import { refusesSearches, searchPage } from './crowded-pages';
import { expiryOfValue, hasGone, isGone, plainValue, removeGone, storeChangedHead, writeFieldExpiry } from './field-expiry';
import {
  FieldOptions,
  IF_ANY,
  IF_GREATER,
  IF_LESS,
  IF_NONE,
  REMOVES_EXPIRY,
} from './field-options';
import { selectPageOf, storeGained } from './hash-pages';
import { encodeArgument, freeItems } from './item-table';
import { FIELD_EXPIRY_BYTES, itemEnd } from './page';
import { collectionAt, storedPageExpiry } from './page-records';

/** What happened to a field. These are replies of HEXPIRE and HPERSIST. */
export const NO_FIELD: i32 = -2;
const NO_EXPIRY: i32 = -1;
const NOT_MET: i32 = 0;
export const CHANGED: i32 = 1;
export const DELETED: i32 = 2;
/** There is no memory, or the command is refused. */
export const FAILED: i32 = -3;

/** Returns the element of a field, or 0. Removes expired fields of its page first. */
function fieldToChange(thread: Thread, target: Target, field: usize): usize {
  const bytes = <u32>(itemEnd(field) - field);
  selectPageOf(target, field, bytes);
  if (hasGone(thread, target)) removeGone(thread, target);
  const element = searchPage(thread, target, 2, field, bytes);
  // Without memory, expired fields are still in the page.
  return element == 0 || isGone(thread, itemEnd(element)) ? 0 : element;
}

/** Stores the page that a change of one field has built. `expiryMs`: the new expiry of this field; -1: none. */
function storeChange(thread: Thread, target: Target, gained: i32, expiryMs: i64): bool {
  if (target.collection != 0) {
    const state = collectionAt(target.collection);
    if (target.hasExpiry != 0) state.isExpiring = 1;
    // This shortens the search for the earliest expiry. Without a sign, -1 is the latest time.
    state.expiryFloorMs = <i64>min(<u64>storedPageExpiry(target.collection, target.number), <u64>expiryMs);
    const isStored = storeGained(target, gained);
    state.expiryFloorMs = 0;
    return isStored;
  }
  if (!storePage(thread, target)) return false;
  reopenTarget(thread, target);
  return true;
}

function removeField(thread: Thread, target: Target, element: usize): i32 {
  const isStored =
    replaceRange(thread, target, element, itemEnd(itemEnd(element)), 0) != 0 && storeChange(thread, target, -1, -1);
  return isStored ? DELETED : FAILED;
}

/** As in Redis, a field without an expiry counts as one that expires in the infinite future. */
function meetsConditions(options: FieldOptions, before: i64): bool {
  const has = before >= 0;
  if (options.conditions & IF_NONE && has) return false;
  if (options.conditions & IF_ANY && !has) return false;
  if (options.conditions & IF_GREATER && (!has || options.expiryMs <= before)) return false;
  return !(options.conditions & IF_LESS && has && options.expiryMs >= before);
}

/** Changes the expiry of the field in an argument. */
export function changeFieldExpiry(thread: Thread, target: Target, options: FieldOptions, index: u32): i32 {
  const field = encodeArgument(thread, index);
  if (field == 0) return FAILED;
  const element = fieldToChange(thread, target, field);
  freeItems(thread, field);
  if (refusesSearches(thread)) return FAILED;
  if (element == 0) return NO_FIELD;
  const value = itemEnd(element);
  const before = expiryOfValue(value);
  if (options.expiry == REMOVES_EXPIRY) {
    if (before < 0) return NO_EXPIRY;
    const isStored = replaceRange(thread, target, value, plainValue(value), 0) != 0 && storeChange(thread, target, 0, -1);
    return isStored ? CHANGED : FAILED;
  }
  if (!meetsConditions(options, before)) return NOT_MET;
  if (options.expiryMs <= thread.nowMs) return removeField(thread, target, element);
  const to = replaceRange(thread, target, value, plainValue(value), FIELD_EXPIRY_BYTES);
  if (to == 0) return FAILED;
  writeFieldExpiry(to, options.expiryMs);
  target.hasExpiry = 1;
  return storeChange(thread, target, 0, options.expiryMs) ? CHANGED : FAILED;
}

/** Stores the head of a large hash if the log of its shard had `entries` entries before the changes. */
export function endFieldChanges(thread: Thread, target: Target, entries: u32, isChanged: bool): bool {
  const shard = changetype<Shard>(<usize>target.shard);
  if (target.collection == 0 || shard.logEntries == entries) return true;
  return storeChangedHead(thread, target, !isChanged);
}

/** Undoes the changes of a command that fails. */
export function undoFieldChanges(thread: Thread, target: Target, entries: u32): void {
  rollbackEntries(thread, changetype<Shard>(<usize>target.shard), entries);
}
