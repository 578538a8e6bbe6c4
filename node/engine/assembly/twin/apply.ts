/**
 * Applies log entries and cuts of snapshots to a copy of a shard that another node leads.
 * JavaScript passes the bytes through the exchange window, in pieces. All changes become visible at
 * once, at the end. If the content is malformed or there is no memory, everything is rolled back.
 *
 * An effect changes nothing if the copy already has the same version of the key, or a later one. So
 * entries can be older than a cut that came before them, and can arrive twice.
 */
import { INLINE_VALUE_BYTES_MAX } from '../generated/constants';
import { leadershipOf } from '../control';
import { exchangeWindow, KIND_RECORDS, snapshotOf, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { isValidLength, keyBytesOf } from '../memory/key-length';
import {
  Cell,
  cellAt,
  cellOfKey,
  cellOfPosition,
  countArrival,
  firstHashIn,
  idOfCell,
  lastHashIn,
  shardOfCell,
  sideOf,
} from './cell';
import { hasCopyListeners, reportChangedKeys } from './changed-keys';
import { FORMAT_OF_EDITS, FORMAT_OF_PATCHES, formatOfRecord, noteFormat } from './content-format';
import { markRemoval, markUnknownRemovals } from './removal-marks';
import { findSlot, raiseRemovals } from './table-directory';
import {
  BATCH_HEADER_BYTES,
  EFFECT_BYTES,
  EFFECT_EDITS,
  EFFECT_EXPIRE,
  EFFECT_EXPIRES,
  EFFECT_INTEGER,
  EFFECT_PATCH,
  EFFECT_PUT,
  EFFECT_REMOVE,
  EFFECT_TYPE_SHIFT,
  keptKibibytes,
  KIND_MASK,
} from './effects';
import { tryLock, unlock } from './lock';
import { editsOf, isPatchOf, keptBytesOf, patchHeaderBytes, recordOfPatch } from './patch';
import {
  dropBlob,
  freeRecord,
  makeBlob,
  recordOfBlob,
  recordOfBytes,
  recordOfInteger,
  recordOfShort,
  recordWithExpiry,
  setVersion,
  versionOf,
} from './record';
import { isAwaited, isKnownType, isStreamType, setType, TYPE_STRING } from './record-type';
import { takeSnapshot, waitForDrain } from './sections';
import {
  EXISTS,
  Shard,
  STATE_IDLE,
  STATE_OPEN,
  STATE_SWAPPED,
} from './shard';
import { recordIn } from './hash-table';
import { touchAhead } from './touch';
import { finishWholeReplay } from './replay';
import { hiddenSide, keepDrainSnapshot, rollbackEntries, swapSides, changeReference } from './twin';

export const BEGUN: i32 = 1;
export const NOT_NOW: i32 = 0;
export const NOT_A_COPY: i32 = -1;
/** Returned instead of a number of bytes. */
export const MALFORMED: i32 = -1;
export const OUT_OF_MEMORY: i32 = -2;
/** A patch belongs to another value than the one in the copy. */
export const DIVERGED: i32 = -3;

/**
 * Makes this thread the writer of a copy. `isPartial`: the copy lacks keys that later cuts of a snapshot
 * contain.
 */
export function beginApply(thread: Thread, shard: Shard, isPartial: bool): i32 {
  if (!tryLock(thread, shard)) return NOT_NOW;
  if (shard.state == STATE_SWAPPED && !finishWholeReplay(thread, shard)) {
    unlock(shard);
    return NOT_NOW;
  }
  if (shard.exists != EXISTS || !(leadershipOf(shard) & 1) || shard.state != STATE_IDLE) {
    unlock(shard);
    return NOT_A_COPY;
  }
  shard.state = STATE_OPEN;
  shard.batchSequence = shard.sequence;
  thread.effects = 0;
  thread.keptBytes = 0;
  thread.isPartial = isPartial ? 1 : 0;
  return BEGUN;
}

/** Further results of `applyWhole`, in addition to BEGUN, NOT_NOW and NOT_A_COPY. */
export const WHOLE_MALFORMED: i32 = -2;
export const WHOLE_OUT_OF_MEMORY: i32 = -3;

/**
 * Applies a content of `length` bytes that is completely in the window. Returns BEGUN, or the
 * reason why nothing was applied.
 */
export function applyWhole(thread: Thread, shard: Shard, length: u32, isPartial: bool): i32 {
  const window = exchangeWindow(thread);
  const sequence = load<u64>(window, 8);
  const effects = load<u32>(window, 4);
  const kept = load<u32>(window) >> 8;
  const begun = beginApply(thread, shard, isPartial);
  if (begun != BEGUN) return begun;
  const from = window + BATCH_HEADER_BYTES;
  const taken = applyEffects(thread, shard, from, length - BATCH_HEADER_BYTES, 0, true);
  if (taken == OUT_OF_MEMORY) {
    giveUpApply(thread, shard);
    return WHOLE_OUT_OF_MEMORY;
  }
  const isWhole = <u32>taken == length - BATCH_HEADER_BYTES;
  if (!isWhole || thread.effects != effects || keptKibibytes(thread) != kept) {
    giveUpApply(thread, shard);
    return WHOLE_MALFORMED;
  }
  endApply(thread, shard, sequence);
  return BEGUN;
}

/** Makes all changes visible, raises the sequence and unlocks the shard. */
export function endApply(thread: Thread, shard: Shard, sequence: u64): void {
  thread.heldEntries = 0;
  thread.heldGarbage = 0;
  thread.heldNewBytes = 0;
  shard.sequence = max(shard.sequence, sequence);
  if (shard.logEntries == 0) {
    shard.state = STATE_IDLE;
  } else {
    swapSides(shard);
    shard.state = STATE_SWAPPED;
    if (hasCopyListeners()) reportChangedKeys(thread, shard);
  }
  shard.committedSequence = shard.sequence;
  if (shard.state == STATE_SWAPPED) {
    takeSnapshot(thread);
    keepDrainSnapshot(thread, shard);
    // No sweep continues the replay of a copy, and its free memory decides about writes. So this frees all replaced records.
    if (waitForDrain(snapshotOf(thread))) finishWholeReplay(thread, shard);
  }
  unlock(shard);
}

/** Rolls all changes back and unlocks the shard. */
export function giveUpApply(thread: Thread, shard: Shard): void {
  thread.heldEntries = 0;
  thread.heldGarbage = 0;
  thread.heldNewBytes = 0;
  rollbackEntries(thread, shard, 0);
  shard.state = STATE_IDLE;
  unlock(shard);
}

/**
 * Applies the effects in the first `length` bytes of the window. `behind`: the number of bytes of
 * the content that follow later.
 *
 * Returns the number of bytes that were applied. An incomplete effect waits for the next piece,
 * except if only the end of a long value is missing. Then `fill` is the address for the rest.
 */
export function applyPiece(
  thread: Thread,
  shard: Shard,
  length: u32,
  behind: u32,
  must: bool,
): i32 {
  return applyEffects(thread, shard, exchangeWindow(thread), length, behind, must);
}

function applyEffects(
  thread: Thread,
  shard: Shard,
  start: usize,
  length: u32,
  behind: u32,
  must: bool,
): i32 {
  const end = start + length;
  let at = start;
  thread.fill = 0;
  thread.fillBytes = 0;
  let touched = at;
  while (at < end) {
    if (at >= touched) touched = touchAhead(thread, shard, at, end);
    const left = <u32>(end - at);
    const taken = applyEffect(thread, shard, at, left, behind, must);
    if (taken < 0) return taken;
    if (taken == 0) break;
    thread.effects++;
    at += taken;
    if (thread.fillBytes != 0) break;
  }
  return <i32>(at - start);
}

/**
 * Applies the effect at `at`, and returns its length. Returns 0 if it is incomplete in the `left`
 * bytes there. The end of a long value may be missing.
 */
function applyEffect(
  thread: Thread,
  shard: Shard,
  at: usize,
  left: u32,
  behind: u32,
  must: bool,
): i32 {
  if (left < EFFECT_BYTES) return incompleteEffect(behind);
  const head = <u32>load<u8>(at);
  const kind = head & KIND_MASK;
  const type = head >> EFFECT_TYPE_SHIFT;
  if (!isKnownType(type)) return MALFORMED;
  if (type != TYPE_STRING && (kind == EFFECT_REMOVE || kind == EFFECT_EXPIRE)) return MALFORMED;
  if (type != TYPE_STRING && kind != EFFECT_PATCH && head & EFFECT_INTEGER) return MALFORMED;
  const version = <u64>load<u32>(at, 4) | (<u64>load<u16>(at, 8) << 32);
  let length = <u32>load<u8>(at, 1);
  let valueBytes = <u32>load<u16>(at, 2);
  const longKey = length == 255;
  const longValue = valueBytes == 65535;
  const header =
    EFFECT_BYTES +
    (head & EFFECT_EXPIRES ? 8 : 0) +
    (longKey ? 4 : 0) +
    (longValue ? 4 : 0);
  if (left < header) return incompleteEffect(behind);
  let expiryMs: i64 = -1;
  let from = at + EFFECT_BYTES;
  if (head & EFFECT_EXPIRES) {
    expiryMs = load<i64>(from);
    from += 8;
    if (expiryMs < 0) return MALFORMED;
  }
  if (longKey) {
    length = load<u32>(from);
    from += 4;
  }
  if (longValue) {
    valueBytes = load<u32>(from);
    from += 4;
  }
  const keyBytes = keyBytesOf(length);
  const whole = <u64>header + <u64>keyBytes + <u64>valueBytes;
  if (!isValidLength(length) || whole > <u64>left + <u64>behind) return MALFORMED;
  if ((kind == EFFECT_REMOVE || kind == EFFECT_EXPIRE) && valueBytes != 0) return MALFORMED;
  if (header + keyBytes > left) return 0;
  const there = min<u32>(valueBytes, left - header - keyBytes);
  let edits: u32 = 0;
  let kept: u32 = 0;
  if (kind == EFFECT_PATCH) {
    if (head & EFFECT_EDITS) edits = editsOf(from + keyBytes, there);
    if (there < valueBytes && isTooShort(valueBytes, there, patchHeaderBytes(edits))) return 0;
    kept = keptBytesOf(from + keyBytes, valueBytes, edits);
    if (kept == 0 || (head & EFFECT_EDITS && edits == 0)) return MALFORMED;
    thread.keptBytes += kept;
    noteFormat(edits == 0 ? FORMAT_OF_PATCHES : FORMAT_OF_EDITS);
  }
  const cell = cellOfKey(from, length);
  // The mutex of this shard doesn't protect the cells of other shards.
  if (shardOfCell(cell) != shard) {
    // These slots were split off, but the leader has not applied the split yet. Skip the effect.
    if (idOfCell(cell) < shard.endCell) return MALFORMED;
    thread.fillBytes = valueBytes - there;
    return <i32>(header + keyBytes + there);
  }
  const hash = hashKey(from, length);
  const slot = findSlot(sideOf(cell, hiddenSide(shard)), hash, from, length);
  const before: usize = slot == 0 ? 0 : recordIn(slot);
  const isNews = before == 0 || versionOf(before) < version;
  if (kind == EFFECT_PATCH) {
    const patch = from + keyBytes;
    if (before == 0) {
      // A later cut contains the key, or the copy already contains its removal.
      if (!thread.isPartial && version > shard.sequence) return DIVERGED;
    } else if (isNews) {
      if (!isPatchOf(thread, patch, kept, type, before)) return DIVERGED;
      const record = recordOfPatch(thread, from, length, before, valueBytes, edits, there, expiryMs, must);
      if (record == 0 || !storeEffect(thread, shard, cell, hash, slot, record, version, must)) return OUT_OF_MEMORY;
      if (isStreamType(type)) countArrival(cell, hash);
    }
    thread.fillBytes = valueBytes - there;
    return <i32>(header + keyBytes + there);
  }
  if (kind == EFFECT_PUT) {
    if (there < valueBytes && isTooShort(valueBytes, there, 0)) return 0;
    if (head & EFFECT_INTEGER && !isIntegerLength(valueBytes)) return MALFORMED;
    const stored = isNews
      ? putEffect(thread, shard, cell, hash, slot, from, length, valueBytes, there, expiryMs, version, head, must)
      : true;
    if (!stored) return OUT_OF_MEMORY;
    if (isAwaited(type) && (before == 0 || isStreamType(type))) countArrival(cell, hash);
    thread.fillBytes = valueBytes - there;
    return <i32>(header + keyBytes + there);
  }
  if (kind == EFFECT_REMOVE) {
    if (before != 0 && isNews) {
      if (!changeReference(thread, shard, cell, hash, before, 0, version, must, slot)) return OUT_OF_MEMORY;
    } else if (before == 0) {
      markRemoval(length, hash, version);
      raiseRemovals(sideOf(cell, 0), hash, hash, version);
      raiseRemovals(sideOf(cell, 1), hash, hash, version);
    }
  } else if (before != 0 && isNews) {
    const record = recordWithExpiry(thread, before, expiryMs, must);
    if (record == 0 || !storeEffect(thread, shard, cell, hash, slot, record, version, must)) return OUT_OF_MEMORY;
  }
  return <i32>(header + keyBytes);
}

/** If no bytes follow, an incomplete effect is malformed. */
// @ts-ignore: decorator
@inline
function incompleteEffect(behind: u32): i32 {
  return behind == 0 ? MALFORMED : 0;
}

/**
 * Only long values are applied in pieces. Other values wait until they are complete. The first piece contains
 * the first four bytes behind `header`, because the record needs them.
 */
// @ts-ignore: decorator
@inline
function isTooShort(valueBytes: u32, there: u32, header: u32): bool {
  return valueBytes <= 65535 || there < header + 4;
}

// @ts-ignore: decorator
@inline
function isIntegerLength(bytes: u32): bool {
  return bytes == 1 || bytes == 2 || bytes == 4 || bytes == 8;
}

function storeEffect(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  record: usize,
  version: u64,
  must: bool,
): bool {
  const before: usize = slot == 0 ? 0 : recordIn(slot);
  setVersion(record, version);
  noteFormat(formatOfRecord(record));
  if (changeReference(thread, shard, cell, hash, before, record, version, must, slot)) return true;
  freeRecord(thread, record);
  return false;
}

/**
 * `there`: how many bytes of the value are in the window. The thread's `fill` is the address for
 * the rest.
 */
function putEffect(
  thread: Thread,
  shard: Shard,
  cell: Cell,
  hash: u64,
  slot: usize,
  key: usize,
  length: u32,
  bytes: u32,
  there: u32,
  expiryMs: i64,
  version: u64,
  head: u32,
  must: bool,
): bool {
  const value = key + keyBytesOf(length);
  let record: usize;
  if (head & EFFECT_INTEGER) {
    record = recordOfInteger(thread, key, length, integerAt(value, bytes), expiryMs, must);
  } else if (length < 255 && bytes <= INLINE_VALUE_BYTES_MAX && expiryMs < 0) {
    record = recordOfShort(thread, key, length, value, bytes, must);
  } else if (bytes <= INLINE_VALUE_BYTES_MAX) {
    record = recordOfBytes(thread, key, length, value, bytes, expiryMs, must);
  } else {
    record = recordOfLong(thread, key, length, bytes, there, expiryMs, must);
  }
  if (record == 0) return false;
  setType(record, head >> EFFECT_TYPE_SHIFT);
  return storeEffect(thread, shard, cell, hash, slot, record, version, must);
}

function recordOfLong(
  thread: Thread,
  key: usize,
  length: u32,
  bytes: u32,
  there: u32,
  expiryMs: i64,
  must: bool,
): usize {
  const blob = makeBlob(thread, bytes, KIND_RECORDS, must);
  if (blob == 0) return 0;
  copyBytes(blob, key + keyBytesOf(length), there);
  const record = recordOfBlob(thread, key, length, blob, bytes, expiryMs, must);
  if (record == 0) dropBlob(thread, blob);
  else if (there < bytes) thread.fill = blob + there;
  return record;
}

function integerAt(at: usize, bytes: u32): i64 {
  if (bytes == 1) return <i64>load<i8>(at);
  if (bytes == 2) return <i64>load<i16>(at);
  if (bytes == 4) return <i64>load<i32>(at);
  return load<i64>(at);
}

/**
 * Called after a cut: notes the last removal that the leader knows between two positions. Readers
 * can use the shard in the meantime.
 */
export function noteRemovals(shard: Shard, first: u64, last: u64, sequence: u64): void {
  const end = min(cellOfPosition(last) + 1, shard.endCell);
  for (let id = max(cellOfPosition(first), shard.firstCell); id < end; id++) {
    const from = firstHashIn(id, first);
    const to = lastHashIn(id, last);
    markUnknownRemovals(cellAt(id), sequence);
    raiseRemovals(sideOf(cellAt(id), 0), from, to, sequence);
    raiseRemovals(sideOf(cellAt(id), 1), from, to, sequence);
  }
}
