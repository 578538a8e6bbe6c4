/**
 * Effects describe changes of keys. Batches on their way to followers consist of them, and so do
 * snapshots.
 *
 *   content of a batch: u8 form (1), u24 kept KiB, u32 number of effects, u64 highest version, effects
 *   cut of a snapshot:  u8 form (2), 3 bytes 0, u32 number of effects, u64 committed sequence,
 *                       u64 first and u64 last position (cell.ts),
 *                       u64 highest removal in that range, effects
 *   effect:             u8 kind (2 bits), flags (2) and type of the value (4), u8 length of the key (255: see below),
 *                       u16 length of the value (65535: see below), u48 version,
 *                       [i64 expiry] [u32 length of the key] [u32 length of the value] key value
 *
 * The three bytes behind the form of a batch contain the KiB that its patches keep of old values (patch.ts).
 *
 * The length of a key also contains its database (memory/key-length.ts).
 *
 * All numbers are little-endian and not aligned. A value consists of bytes. With the flag for
 * integers, it is a number of 1, 2, 4 or 8 bytes, as in its record.
 *
 * The effects pass through the exchange window of a thread, in pieces. Long values don't. The end
 * of the window contains a list of their addresses, and JavaScript copies them directly.
 */
import { EXCHANGE_WINDOW_BYTES, EXCHANGED_VALUE_BYTES_MAX, SEALED_ENTRIES_MAX } from '../generated/constants';
import { exchangeWindow, textScratch, Thread } from '../arena-layout';
import { copyBytes } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import {
  blobOf,
  valueFieldOf,
  expires,
  expiryOf,
  FORM_INTEGER,
  FORM_PACKED,
  FORM_POINTER,
  formOf,
  holdBlob,
  inlineLength,
  keyLength,
  keyOf,
  valueBytes,
  valueLength,
} from './record';
import { packedLength, samePacked } from './packed';
import { FORMAT_OF_EDITS, FORMAT_OF_PATCHES, useFormat } from './content-format';
import { findKeptBytes, patchBytes, patchHeaderBytes, writePatchHeader } from './patch';
import { fullTypeOf } from './record-type';
import { findSlot, tableOf } from './table-directory';
import { sideOf } from './cell';
import { addressOfShard, Shard, STATE_FROZEN, visibleSide } from './shard';
import { findRecord, recordIn } from './hash-table';
import { slotInEntry } from './replay';
import { cellOfEntry, ENTRY_KIND, entryAt, hiddenSide, recordAfter, recordBefore } from './twin';

export const FORM_BATCH: u8 = 1;
export const FORM_CUT: u8 = 2;
export const BATCH_HEADER_BYTES: u32 = 16;
export const CUT_HEADER_BYTES: u32 = 40;

export const EFFECT_PUT: u32 = 0;
export const EFFECT_REMOVE: u32 = 1;
export const EFFECT_EXPIRE: u32 = 2;
export const EFFECT_PATCH: u32 = 3;
export const KIND_MASK: u32 = 3;
export const EFFECT_EXPIRES: u32 = 4;
export const EFFECT_INTEGER: u32 = 8;
/** In a patch, the same flag means that it has edits. */
export const EFFECT_EDITS: u32 = 8;
/** Puts and patches contain the full type of the value (record-type.ts) in these bits. */
export const EFFECT_TYPE_SHIFT: u32 = 4;
export const EFFECT_BYTES: u32 = 10;
/** Marks a log entry that a later entry of the same batch replaces. */
const SUPERSEDED: u32 = 4;
/** u32 position in the window, u32 length, u64 address. */
const LONG_ENTRY_BYTES: u32 = 16;

/** Length of a value in an effect. */
// @ts-ignore: decorator
@inline
function carriedLength(record: usize): u32 {
  const form = formOf(record);
  if (form == FORM_PACKED) return packedLength(record);
  return form == FORM_POINTER ? valueLength(record, 0) : inlineLength(record);
}

/** Returns the committed record of the key that a log entry changes, or 0. */
function committedRecord(shard: Shard, entry: usize): usize {
  const side = sideOf(cellOfEntry(entry), visibleSide(shard));
  // Usually this entry is the first change of its key in the batch, and the key is at the same place on both sides.
  const before = recordBefore(entry);
  const known = slotInEntry(tableOf(side, load<u64>(entry)), entry);
  if (known != 0 && before != 0 && recordIn(known) == before) return before;
  const record = recordOfEntry(entry);
  const slot = findSlot(side, load<u64>(entry), keyOf(record), keyLength(record));
  return slot == 0 ? 0 : recordIn(slot);
}

/** Whether two records have the same long or compressed value. EXPIRE makes such records. */
function sharesValue(other: usize, record: usize): bool {
  if (formOf(other) != formOf(record)) return false;
  return formOf(other) == FORM_POINTER ? blobOf(other) == blobOf(record) : samePacked(other, record);
}

/**
 * Returns the kind of effect for a log entry. If a batch changes a key several times, only the last
 * change is an effect. Other changes return SUPERSEDED.
 */
function kindOfEntry(thread: Thread, shard: Shard, entry: usize): u32 {
  const hash = load<u64>(entry);
  const after = recordAfter(entry);
  const cell = cellOfEntry(entry);
  const hidden = sideOf(cell, hiddenSide(shard));
  if (after == 0) {
    const before = recordBefore(entry);
    const again = findSlot(hidden, hash, keyOf(before), keyLength(before)) != 0;
    return again ? SUPERSEDED : EFFECT_REMOVE;
  }
  const table = tableOf(hidden, hash);
  const known = slotInEntry(table, entry);
  const isLast = (known != 0 && recordIn(known) == after) || findRecord(table, hash, after) != 0;
  if (!isLast) return SUPERSEDED;
  if (formOf(after) != FORM_POINTER && formOf(after) != FORM_PACKED) return EFFECT_PUT;
  const before = committedRecord(shard, entry);
  if (before == 0) return EFFECT_PUT;
  if (sharesValue(before, after)) return EFFECT_EXPIRE;
  thread.patchedEntry = entry;
  if (!findKeptBytes(thread, before, after, true)) return EFFECT_PUT;
  const needsOlderFormat = thread.patchEdits != 0 && !useFormat(FORMAT_OF_EDITS);
  if (needsOlderFormat && !findKeptBytes(thread, before, after, false)) return EFFECT_PUT;
  return useFormat(FORMAT_OF_PATCHES) ? EFFECT_PATCH : EFFECT_PUT;
}

// @ts-ignore: decorator
@inline
function valueBytesOfEffect(thread: Thread, kind: u32, record: usize): u32 {
  if (kind == EFFECT_PUT) return carriedLength(record);
  return kind == EFFECT_PATCH ? patchBytes(thread, record) : 0;
}

/** `findKeptBytes` was called before, if it is a patch. */
// @ts-ignore: decorator
@inline
function flagOfEdits(thread: Thread, kind: u32): u32 {
  return kind == EFFECT_PATCH && thread.patchEdits != 0 ? EFFECT_EDITS : 0;
}

function effectBytes(kind: u32, record: usize, value: u32): u32 {
  const key = keyLength(record);
  return (
    EFFECT_BYTES +
    (kind != EFFECT_REMOVE && expires(record) ? 8 : 0) +
    (key >= 255 ? 4 : 0) +
    (value >= 65535 ? 4 : 0) +
    keyBytesOf(key) +
    value
  );
}

/** Returns the record that contains the key of a log entry. */
// @ts-ignore: decorator
@inline
function recordOfEntry(entry: usize): usize {
  const after = recordAfter(entry);
  return after != 0 ? after : recordBefore(entry);
}

/** Whether a log entry changes a record, but not its long or compressed value. */
export function keepsValue(entry: usize): bool {
  const after = recordAfter(entry);
  const before = recordBefore(entry);
  if (after == 0 || before == 0 || (formOf(after) != FORM_POINTER && formOf(after) != FORM_PACKED)) return false;
  return sharesValue(before, after);
}

/** The most bytes that a log entry can use in a content. */
export function effectBytesMax(entry: usize): u32 {
  const record = recordOfEntry(entry);
  if (load<u32>(entry, 16) == 0) return effectBytes(EFFECT_REMOVE, record, 0);
  return effectBytes(EFFECT_PUT, record, carriedLength(record));
}

/** Returns how many bytes the log entries from index `first` on can add to the batch. */
export function writtenBytes(shard: Shard, first: u32): u64 {
  let bytes: u64 = 0;
  for (let index = first; index < shard.logEntries; index++) {
    const entry = entryAt(shard, index);
    // EXPIRE makes a record with the same value.
    if (!keepsValue(entry)) bytes += effectBytesMax(entry);
  }
  return bytes;
}

/**
 * Stores the kind of effect in the next log entries of a frozen batch. Returns whether they were the last ones. Then the length
 * of the content, the number of effects and the kept bytes are in the thread.
 */
export function markEntries(thread: Thread, shard: Shard): bool {
  const first = shard.marked;
  const end = min(shard.logEntries, first + SEALED_ENTRIES_MAX);
  let bytes = first == 0 ? BATCH_HEADER_BYTES : shard.markedBytes;
  let effects: u32 = first == 0 ? 0 : shard.markedEffects;
  thread.keptBytes = first == 0 ? 0 : shard.markedKept;
  for (let index = first; index < end; index++) {
    const entry = entryAt(shard, index);
    const kind = kindOfEntry(thread, shard, entry);
    store<u8>(entry, <u8>(kind | flagOfEdits(thread, kind)), ENTRY_KIND);
    if (kind == SUPERSEDED) continue;
    const record = recordOfEntry(entry);
    bytes += effectBytes(kind, record, valueBytesOfEffect(thread, kind, record));
    if (kind == EFFECT_PATCH) thread.keptBytes += thread.keptStart + thread.keptEnd;
    effects++;
  }
  shard.marked = end;
  if (end < shard.logEntries) {
    shard.markedBytes = bytes;
    shard.markedEffects = effects;
    shard.markedKept = thread.keptBytes;
    return false;
  }
  thread.sealBytes = bytes;
  thread.effects = effects;
  return true;
}

/** Empties the window. The caller fills the first `bytes` bytes. */
export function beginExchange(thread: Thread, bytes: u32): void {
  thread.exchangeEnd = bytes;
  thread.exchangeLong = 0;
}

/**
 * Appends an effect. Returns false if it has no room. `pins`: whether long values are pinned until
 * JavaScript has copied them. `before`: for a patch, the committed record. `findKeptBytes` was called for it.
 */
export function appendEffect(
  thread: Thread,
  kind: u32,
  record: usize,
  version: u64,
  pins: bool,
  before: usize = 0,
): bool {
  const key = keyLength(record);
  const value = valueBytesOfEffect(thread, kind, record);
  const header = kind == EFFECT_PATCH ? patchHeaderBytes(thread.patchEdits) : 0;
  const bytes = value - header;
  const long = bytes > EXCHANGED_VALUE_BYTES_MAX;
  const list = (thread.exchangeLong + 1) * LONG_ENTRY_BYTES;
  const most = thread.exchangeEnd + EFFECT_BYTES + 16 + keyBytesOf(key) + (long ? header : value) + list;
  if (most > EXCHANGE_WINDOW_BYTES) return false;
  const window = exchangeWindow(thread);
  const effect = window + thread.exchangeEnd;
  const hasExpiry = kind != EFFECT_REMOVE && expires(record);
  const flags =
    (hasExpiry ? EFFECT_EXPIRES : 0) |
    flagOfEdits(thread, kind) |
    (kind == EFFECT_PUT && formOf(record) == FORM_INTEGER ? EFFECT_INTEGER : 0) |
    (kind == EFFECT_PUT || kind == EFFECT_PATCH ? fullTypeOf(record) << EFFECT_TYPE_SHIFT : 0);
  store<u8>(effect, <u8>(kind | flags));
  store<u8>(effect, <u8>min<u32>(key, 255), 1);
  store<u16>(effect, <u16>min<u32>(value, 65535), 2);
  store<u32>(effect, <u32>version, 4);
  store<u16>(effect, <u16>(version >> 32), 8);
  let at = effect + EFFECT_BYTES;
  if (hasExpiry) {
    store<i64>(at, expiryOf(record));
    at += 8;
  }
  if (key >= 255) {
    store<u32>(at, key);
    at += 4;
  }
  if (value >= 65535) {
    store<u32>(at, value);
    at += 4;
  }
  copyBytes(at, keyOf(record), keyBytesOf(key));
  at += keyBytesOf(key);
  let first: u32 = 0;
  if (kind == EFFECT_PATCH) {
    writePatchHeader(thread, at, before, record);
    at += header;
    first = thread.keptStart;
  }
  if (long) {
    const blob = blobOf(record) + first;
    if (pins) holdBlob(blob);
    const entry = window + EXCHANGE_WINDOW_BYTES - list;
    store<u32>(entry, <u32>(at - window));
    store<u32>(entry, bytes, 4);
    store<u64>(entry, blob, 8);
    thread.exchangeLong++;
  } else if (bytes != 0) {
    // An integer is sent as in its record. Compressed values are sent as they were written, because every copy
    // has its own dictionaries.
    const from = formOf(record) == FORM_INTEGER ? valueFieldOf(record) : valueBytes(record, textScratch(thread));
    copyBytes(at, from + first, bytes);
    at += bytes;
  }
  thread.exchangeEnd = <u32>(at - window);
  thread.effects++;
  return true;
}

/** Bytes of all long values in the window's list. */
export function longBytes(thread: Thread): u64 {
  let bytes: u64 = 0;
  const end = exchangeWindow(thread) + EXCHANGE_WINDOW_BYTES;
  for (let index: u32 = 1; index <= thread.exchangeLong; index++) {
    bytes += load<u32>(end - <usize>index * LONG_ENTRY_BYTES, 4);
  }
  return bytes;
}

/** Returns the blob of long value number `index` in the list. */
export function longBlob(thread: Thread, index: u32): usize {
  const end = exchangeWindow(thread) + EXCHANGE_WINDOW_BYTES;
  return <usize>load<u64>(end - <usize>(index + 1) * LONG_ENTRY_BYTES, 8);
}

/** The kept bytes of all patches, in whole KiB. */
// @ts-ignore: decorator
@inline
export function keptKibibytes(thread: Thread): u32 {
  return (thread.keptBytes + 1023) >> 10;
}

/** Writes the header of a frozen batch, and as many effects as fit. */
export function beginEncoding(thread: Thread, shard: Shard): void {
  const window = exchangeWindow(thread);
  store<u32>(window, FORM_BATCH | (keptKibibytes(thread) << 8));
  store<u32>(window, thread.effects, 4);
  store<u64>(window, shard.sequence, 8);
  beginExchange(thread, BATCH_HEADER_BYTES);
  thread.sealNext = 0;
  thread.sealEntries = shard.logEntries;
  appendEffects(thread, shard);
}

/**
 * Encodes the rest of a batch from log entry `next` on, after other work of this thread. Returns false if the batch is no
 * longer in flight.
 */
export function resumeEncoding(thread: Thread, shard: Shard, batch: u32, next: u32): bool {
  const isCurrent = atomic.load<u32>(addressOfShard(shard)) == shard.batchLeadership;
  if (shard.state != STATE_FROZEN || shard.batch != batch || !isCurrent) return false;
  thread.sealNext = next;
  thread.sealEntries = shard.logEntries;
  thread.patchedEntry = 0;
  continueEncoding(thread, shard);
  return true;
}

/** Empties the window and writes the next effects. */
export function continueEncoding(thread: Thread, shard: Shard): void {
  beginExchange(thread, 0);
  appendEffects(thread, shard);
}

function appendEffects(thread: Thread, shard: Shard): void {
  let index = thread.sealNext;
  for (; index < shard.logEntries; index++) {
    const entry = entryAt(shard, index);
    const marked = <u32>load<u8>(entry, ENTRY_KIND);
    if (marked == SUPERSEDED) continue;
    const kind = marked & KIND_MASK;
    const record = recordOfEntry(entry);
    let before: usize = 0;
    if (kind == EFFECT_PATCH) {
      before = committedRecord(shard, entry);
      // With a single patch, `markEntries` has just found them.
      if (thread.patchedEntry != entry) findKeptBytes(thread, before, record, (marked & EFFECT_EDITS) != 0);
      thread.patchedEntry = entry;
    }
    if (!appendEffect(thread, kind, record, load<u64>(entry, 8), false, before)) break;
  }
  thread.sealNext = index;
}
