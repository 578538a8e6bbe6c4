/**
 * Patches: effects with only the changed bytes of a long value. A write of a few bytes makes a new record, and
 * its log entry would otherwise contain the whole value.
 *
 *   value of a patch: u48 version before, u32 length of the new value, u32 position, u32 removed bytes,
 *                     [u32 number of edits, edits] new bytes
 *   edit:             u32 position, 8 new bytes
 *
 * The new value keeps the bytes before and behind the changed ones. A follower copies them from its own record,
 * so the record must have exactly that version. Edits then overwrite places in the first kept bytes. So the
 * scattered bits of a Bloom filter don't need everything between them.
 */
import {
  INLINE_VALUE_BYTES_MAX,
  PATCH_EDITED_BYTES_MIN,
  PATCH_EDITS_LOSS_BYTES_MAX,
  PATCH_EDITS_MAX,
  PATCH_KEPT_BYTES_MIN,
} from '../generated/constants';
import { KIND_RECORDS, otherScratch, textScratch, Thread } from '../arena-layout';
import { copyBytes, sameBytesAtEnd, sameBytesAtStart } from '../memory/bytes';
import { keyBytesOf } from '../memory/key-length';
import { dropBlob, makeBlob, recordOfBlob, valueBytes, valueLength, versionOf } from './record';
import { setType, fullTypeOf } from './record-type';

const FIXED_BYTES: u32 = 18;
const FIRST_EDIT: u32 = FIXED_BYTES + 4;
const EDIT_BYTES: u32 = 12;
const EDITED_BYTES: u32 = 8;

/** Length of a patch without its new bytes. */
// @ts-ignore: decorator
@inline
export function patchHeaderBytes(edits: u32): u32 {
  return edits == 0 ? FIXED_BYTES : FIRST_EDIT + edits * EDIT_BYTES;
}

/**
 * Finds the bytes that the new value of a key keeps, and stores their numbers and that of the edits in the thread.
 * Returns false if they are too few for a patch.
 */
export function findKeptBytes(thread: Thread, before: usize, after: usize, mayEdit: bool): bool {
  if (fullTypeOf(before) != fullTypeOf(after)) return false;
  const length = valueLength(after, textScratch(thread));
  const lengthBefore = valueLength(before, otherScratch(thread));
  const most = min(length, lengthBefore);
  if (length <= INLINE_VALUE_BYTES_MAX || most < PATCH_KEPT_BYTES_MIN) return false;
  const value = valueBytes(after, textScratch(thread));
  const valueBefore = valueBytes(before, otherScratch(thread));
  const start = sameBytesAtStart(value, valueBefore, most);
  const end = sameBytesAtEnd(value + length, valueBefore + lengthBefore, most - start);
  thread.keptStart = start;
  thread.keptEnd = end;
  thread.patchEdits = 0;
  if (mayEdit && most - end - start >= PATCH_EDITED_BYTES_MIN) findEdits(thread, value, valueBefore, most - end);
  return thread.keptStart + end + FIXED_BYTES >= PATCH_KEPT_BYTES_MIN + patchHeaderBytes(thread.patchEdits);
}

/** Extends the first kept bytes up to `limit`, with the number of edits that makes the shortest patch. */
function findEdits(thread: Thread, value: usize, valueBefore: usize, limit: u32): void {
  const start = thread.keptStart;
  let at = start;
  let mostSaved: i32 = 0;
  for (let edits: u32 = 1; edits <= PATCH_EDITS_MAX && at + EDITED_BYTES <= limit; edits++) {
    at += EDITED_BYTES;
    at += sameBytesAtStart(value + at, valueBefore + at, limit - at);
    const saved = <i32>(at - start) - <i32>(patchHeaderBytes(edits) - FIXED_BYTES);
    if (saved < mostSaved - <i32>PATCH_EDITS_LOSS_BYTES_MAX) return;
    if (saved <= mostSaved) continue;
    mostSaved = saved;
    thread.keptStart = at;
    thread.patchEdits = edits;
  }
}

/** Length of the patch that makes the value of `after`. `findKeptBytes` was called before. */
export function patchBytes(thread: Thread, after: usize): u32 {
  const length = valueLength(after, textScratch(thread));
  return patchHeaderBytes(thread.patchEdits) + length - thread.keptStart - thread.keptEnd;
}

/** Writes everything of a patch except the new bytes. */
export function writePatchHeader(thread: Thread, to: usize, before: usize, after: usize): void {
  const version = versionOf(before);
  const kept = thread.keptStart + thread.keptEnd;
  store<u32>(to, <u32>version);
  store<u16>(to, <u16>(version >> 32), 4);
  store<u32>(to, valueLength(after, textScratch(thread)), 6);
  store<u32>(to, thread.keptStart, 10);
  store<u32>(to, valueLength(before, otherScratch(thread)) - kept, 14);
  if (thread.patchEdits != 0) writeEdits(thread, to, before, after);
}

/** Repeats the search of `findEdits`, because the thread has no room for its results. */
function writeEdits(thread: Thread, patch: usize, before: usize, after: usize): void {
  const value = valueBytes(after, textScratch(thread));
  const valueBefore = valueBytes(before, otherScratch(thread));
  store<u32>(patch, thread.patchEdits, FIXED_BYTES);
  let at: u32 = 0;
  for (let index: u32 = 0; index < thread.patchEdits; index++) {
    at += sameBytesAtStart(value + at, valueBefore + at, thread.keptStart - at);
    const edit = editAt(patch, index);
    store<u32>(edit, at);
    store<u64>(edit, load<u64>(value + at), 4);
    at += EDITED_BYTES;
  }
}

// @ts-ignore: decorator
@inline
function editAt(patch: usize, index: u32): usize {
  return patch + FIRST_EDIT + index * EDIT_BYTES;
}

/**
 * Returns the number of edits of a patch whose effect has their flag. `there`: how many of its bytes are in the window.
 * Returns 0 if the number is not among them, or invalid.
 */
export function editsOf(patch: usize, there: u32): u32 {
  const edits: u32 = there < FIRST_EDIT ? 0 : load<u32>(patch, FIXED_BYTES);
  return edits > PATCH_EDITS_MAX ? 0 : edits;
}

/** Returns how many bytes the new value keeps, or 0 if the patch is malformed. `bytes`: its whole length. */
export function keptBytesOf(patch: usize, bytes: u32, edits: u32): u32 {
  if (bytes < patchHeaderBytes(edits)) return 0;
  const length = load<u32>(patch, 6);
  const position = <u64>load<u32>(patch, 10);
  for (let index: u32 = 0; index < edits; index++) {
    if (<u64>load<u32>(editAt(patch, index)) + EDITED_BYTES > position) return 0;
  }
  const added = bytes - patchHeaderBytes(edits);
  return length > INLINE_VALUE_BYTES_MAX && position + added <= length ? length - added : 0;
}

/** Whether a record is the one from which the patch was made. `kept`: the result of `keptBytesOf`. */
export function isPatchOf(thread: Thread, patch: usize, kept: u32, type: u32, before: usize): bool {
  const version = <u64>load<u32>(patch) | (<u64>load<u16>(patch, 4) << 32);
  const removed = <u64>load<u32>(patch, 14);
  return (
    versionOf(before) == version &&
    fullTypeOf(before) == type &&
    valueLength(before, otherScratch(thread)) == kept + removed
  );
}

/**
 * Makes the record with the new value. `there`: how many bytes of the patch are in the window. The thread's `fill`
 * is the address for the rest. Returns 0 if there is no memory.
 */
export function recordOfPatch(
  thread: Thread,
  key: usize,
  keyLength: u32,
  before: usize,
  bytes: u32,
  edits: u32,
  there: u32,
  expiryMs: i64,
  must: bool,
): usize {
  const patch = key + keyBytesOf(keyLength);
  const length = load<u32>(patch, 6);
  const position = load<u32>(patch, 10);
  const blob = makeBlob(thread, length, KIND_RECORDS, must);
  if (blob == 0) return 0;
  const lengthBefore = valueLength(before, otherScratch(thread));
  const valueBefore = valueBytes(before, otherScratch(thread));
  const header = patchHeaderBytes(edits);
  const end = length - position - (bytes - header);
  copyBytes(blob, valueBefore, position);
  for (let index: u32 = 0; index < edits; index++) {
    const edit = editAt(patch, index);
    store<u64>(blob + load<u32>(edit), load<u64>(edit, 4));
  }
  copyBytes(blob + position, patch + header, there - header);
  copyBytes(blob + length - end, valueBefore + lengthBefore - end, end);
  const record = recordOfBlob(thread, key, keyLength, blob, length, expiryMs, must);
  if (record == 0) {
    dropBlob(thread, blob);
    return 0;
  }
  setType(record, fullTypeOf(before));
  if (there < bytes) thread.fill = blob + position + there - header;
  return record;
}
