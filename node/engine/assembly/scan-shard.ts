/**
 * SCAN of one shard. It visits cell after cell, and each in hash order. The cursor contains the cell
 * and the leading 52 bits of a hash. All keys below it have been returned. The cursor doesn't
 * contain the shard, so it stays valid when a shard splits.
 *
 * Home groups are in hash order, too. One step returns all records with the same home group. They
 * are in this group or in the following ones, up to the first group with an empty byte. A record
 * that exists during the whole scan has its hash in exactly one step. This remains true if tables
 * split, grow or move in the meantime.
 *
 * The output window then contains for each record: u32 key length, u32 value length, u64 version,
 * i64 expiry (-1: none), u32 pinned, u32 type. Then the key follows, and the value unless it is
 * pinned, padded to 8.
 */
import {
  OUTPUT_WINDOW_BYTES,
  STATUS_NOT_LEADER,
  STATUS_OK,
  STATUS_PARK,
} from './generated/constants';
import { admitScan, LED_ELSEWHERE, MAY_RUN, mayAnswer } from './gate';
import { outputWindow, textScratch, Thread } from './arena-layout';
import { copyBytes } from './memory/bytes';
import { databaseOf, keyBytesOf } from './memory/key-length';
import { hashBehind, tableOf } from './twin/table-directory';
import { EFFECT_PUT, appendEffect } from './twin/effects';
import {
  blobOf,
  dropBlob,
  expiryOrNone,
  FORM_POINTER,
  formOf,
  holdBlob,
  isExpired,
  keyLength,
  keyOf,
  valueBytes,
  valueLength,
  versionOf,
} from './twin/record';
import { enterSection, leaveSection } from './twin/sections';
import {
  cellAt,
  cellOfPosition,
  HASH_STEP,
  hashOfPosition,
  endInDatabase,
  positionBehind,
  sideOf,
  startInDatabase,
} from './twin/cell';
import { Shard, shardAt, visibleSide } from './twin/shard';
import {
  endsSearch,
  hashOfRecord,
  homeGroup,
  recordAt,
  Table,
  nextTable,
} from './twin/hash-table';
import { typeOf } from './twin/record-type';
import { toAddress, toReference } from './memory/references';

const ENTRY_BYTES: u32 = 32;
/**
 * The form of a scanned record: the key, key and value, or an effect for a snapshot (cut.ts).
 * Effects include expired records.
 */
export const SCAN_KEYS: i32 = 0;
export const SCAN_VALUES: i32 = 1;
export const SCAN_EFFECTS: i32 = 2;
/** A scan pins longer values, so that a step fits into the window with all its keys. */
const SCANNED_VALUE_BYTES_MAX: u32 = 1024;
/** How many groups a call visits in addition to one for each requested key. */
const GROUPS_BEYOND_KEYS: u32 = 64;
/** A group counts as much work as this number of empty tables. */
const GROUP_WORK: u32 = 16;

// @ts-ignore: decorator
@inline
function padded(bytes: u32): u32 {
  return (bytes + 7) & ~7;
}

/**
 * Returns records of a database from `cursor` on, until there are `keysMax` of them or `bytesMax` in the window.
 * Pinned values have at most `bytesMax` together, unless the page can't be divided.
 * Stores the next cursor in the thread (0: the end), and the number of records in `thread.length`.
 */
export function scanShard(
  thread: Thread,
  id: u32,
  cursor: u64,
  keysMax: u32,
  bytesMax: u32,
  withValues: bool,
  database: u32,
): i32 {
  const window = outputWindow(thread);
  const shard = shardAt(id);
  thread.out = window;
  thread.length = 0;
  thread.database = database;
  // The section must begin first. Otherwise, the copy could be dropped in between.
  enterSection(thread);
  const reason = admitScan(thread, shard);
  if (reason != MAY_RUN) {
    leaveSection(thread);
    return reason == LED_ELSEWHERE ? STATUS_NOT_LEADER : STATUS_PARK;
  }
  const form = withValues ? SCAN_VALUES : SCAN_KEYS;
  const next = walkGroups(thread, shard, cursor, keysMax, bytesMax, form);
  const valid = mayAnswer(thread, shard);
  leaveSection(thread);
  if (!valid) {
    dropPins(thread, window);
    return STATUS_PARK;
  }
  thread.scanCursor = next;
  thread.outputEnd = <u32>(thread.out - window);
  return STATUS_OK;
}

/** Visits home groups from `cursor` on. Returns the position to continue with, or 0 at the end. */
function walkGroups(
  thread: Thread,
  shard: Shard,
  cursor: u64,
  keysMax: u32,
  bytesMax: u32,
  form: i32,
): u64 {
  const window = outputWindow(thread);
  const visible = visibleSide(shard);
  const end = endInDatabase(shard, thread.database);
  let position = startInDatabase(shard, cursor, thread.database);
  // Groups without a live key also count, because a shard can be full of expired keys.
  let work = (keysMax + GROUPS_BEYOND_KEYS) * GROUP_WORK;
  let pinned: u64 = 0;
  while (position < end) {
    if (work < GROUP_WORK) return position;
    const cell = cellOfPosition(position);
    const hash = hashOfPosition(position);
    const side = sideOf(cellAt(cell), visible);
    const table = tableOf(side, hash);
    if (table.live == 0 && table.next == 0) {
      position = positionBehind(cell, hashBehind(side, hash));
      work--;
      continue;
    }
    if (thread.length >= keysMax || thread.out - window >= bytesMax) return position;
    let next = endOfStep(table, hash);
    const before = thread.out;
    const scanned = thread.length;
    while (true) {
      if (appendStep(thread, table, hash, next, form)) {
        // The caller copies all pinned values of a page at once.
        const total = form == SCAN_VALUES ? pinned + countPinnedBytes(thread, before) : pinned;
        const isSmallest = thread.length == 1 || (before == window && halfOfStep(hash, next) < HASH_STEP);
        if (total <= <u64>bytesMax || isSmallest) {
          pinned = total;
          break;
        }
      }
      dropPins(thread, before);
      thread.out = before;
      thread.length = scanned;
      // The step doesn't fit behind the earlier ones. The next call returns it.
      if (before != window) return position;
      next = halveStep(hash, next);
    }
    position = positionBehind(cell, next);
    work -= GROUP_WORK;
  }
  return 0;
}

/**
 * Returns the end of the first half of a step. With long keys or values, a step can be too large
 * for the window. The smallest step that positions distinguish always fits.
 */
export function halveStep(hash: u64, next: u64): u64 {
  const half = halfOfStep(hash, next);
  if (half < HASH_STEP) unreachable();
  return hash + (half & ~(HASH_STEP - 1));
}

function halfOfStep(hash: u64, next: u64): u64 {
  // A step over all hashes ends where it begins.
  return next == hash ? <u64>1 << 63 : (next - hash) >> 1;
}

/** Returns the first hash behind the home group of `hash` in its table; 0 behind the last one. */
export function endOfStep(table: Table, hash: u64): u64 {
  const depth = table.depth;
  // A chain is one step, because each of its tables has its own groups.
  if (table.next == 0) {
    const group = homeGroup(hash, depth, table.groups) + 1;
    if (group < table.groups) {
      const low = (((<u64>group << 32) + table.groups - 1) / table.groups) << (32 - depth);
      const prefix = depth == 0 ? 0 : (hash >> (64 - depth)) << (64 - depth);
      return prefix | low;
    }
  }
  if (depth == 0) return 0;
  return ((hash >> (64 - depth)) + 1) << (64 - depth);
}

export function appendStep(thread: Thread, table: Table, from: u64, next: u64, form: i32): bool {
  if (table.next == 0) return appendGroup(thread, table, from, next, form);
  let link = table;
  while (true) {
    const slots = link.groups << 4;
    for (let index: u32 = 0; index < slots; index++) {
      const record = recordAt(link, index);
      if (record == 0) continue;
      const hash = hashOfRecord(record);
      if (hash < from || (next != 0 && hash >= next)) continue;
      if (!appendRecord(thread, record, form)) return false;
    }
    if (link.next == 0) return true;
    link = nextTable(link);
  }
}

function appendGroup(thread: Thread, table: Table, from: u64, next: u64, form: i32): bool {
  const groups = table.groups;
  const home = homeGroup(from, table.depth, groups);
  let group = home;
  while (true) {
    for (let index: u32 = 0; index < 16; index++) {
      const record = recordAt(table, (group << 4) + index);
      if (record == 0) continue;
      const hash = hashOfRecord(record);
      if (hash < from || (next != 0 && hash >= next)) continue;
      if (homeGroup(hash, table.depth, groups) != home) continue;
      if (!appendRecord(thread, record, form)) return false;
    }
    if (endsSearch(table, group)) return true;
    if (++group == groups) group = 0;
    if (group == home) return true;
  }
}

/** Appends one record. Returns false if it has no room. */
function appendRecord(thread: Thread, record: usize, form: i32): bool {
  if (form == SCAN_EFFECTS) return appendEffect(thread, EFFECT_PUT, record, versionOf(record), true);
  if (databaseOf(keyLength(record)) != thread.database || isExpired(record, thread.nowMs)) return true;
  const limit = outputWindow(thread) + OUTPUT_WINDOW_BYTES;
  const scratch = textScratch(thread);
  const key = keyBytesOf(keyLength(record));
  const length = form == SCAN_VALUES ? valueLength(record, scratch) : 0;
  const pins = length > SCANNED_VALUE_BYTES_MAX && formOf(record) == FORM_POINTER;
  const bytes = ENTRY_BYTES + padded(key + (pins ? 0 : length));
  if (thread.out + bytes > limit) return false;
  const entry = thread.out;
  const blob: usize = pins ? blobOf(record) : 0;
  store<u32>(entry, key);
  store<u32>(entry, length, 4);
  store<u64>(entry, versionOf(record), 8);
  store<i64>(entry, expiryOrNone(record), 16);
  store<u32>(entry, toReference(blob), 24);
  store<u32>(entry, typeOf(record), 28);
  copyBytes(entry + ENTRY_BYTES, keyOf(record), key);
  if (pins) holdBlob(blob);
  else if (length > 0) copyBytes(entry + ENTRY_BYTES + key, valueBytes(record, scratch), length);
  thread.out += bytes;
  thread.length++;
  return true;
}

function countPinnedBytes(thread: Thread, from: usize): u64 {
  let bytes: u64 = 0;
  let at = from;
  while (at < thread.out) {
    const length = load<u32>(at, 4);
    const isPinned = load<u32>(at, 24) != 0;
    if (isPinned) bytes += length;
    at += ENTRY_BYTES + padded(load<u32>(at) + (isPinned ? 0 : length));
  }
  return bytes;
}

function dropPins(thread: Thread, from: usize): void {
  let at = from;
  while (at < thread.out) {
    const key = load<u32>(at);
    const length = load<u32>(at, 4);
    const pinned = toAddress(load<u32>(at, 24));
    if (pinned != 0) dropBlob(thread, pinned);
    at += ENTRY_BYTES + padded(key + (pinned != 0 ? 0 : length));
  }
}
