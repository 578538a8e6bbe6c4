/** Replies with entries. A command first measures them, so that it changes nothing if the reply has no room. */
import { LISTED_BYTES_MAX, STREAM_REPLY_ITEMS_MAX } from '../generated/constants';
import { otherScratch, Thread } from '../arena-layout';
import { replyArrayHeader, replyBytesOfItem, replyItem } from '../collections/collection-reply';
import { itemEnd } from '../collections/page';
import { EntryCursor, moveNext, movePrevious } from './stream-entries';
import { isLower, replyId, StreamId } from './stream-id';

/** The headers and the ID of an entry. */
const ENTRY_REPLY_BYTES: u32 = 80;

/** The reply of a command, as far as it is measured. */
@unmanaged
export class Measure {
  bytes: u64;
  /** The part of these bytes that belongs to entries. It is the same in each pass of a command. */
  entryBytes: u64;
  /** Fields, values and IDs of all entries. */
  items: u32;
  /** Entries of the last range. */
  entries: u32;
  /** The last range has more entries than a reply can contain. */
  isLong: u32;
  /** The groups that XREADGROUP has searched. */
  groupBytes: u32;
}

// @ts-ignore: decorator
@inline
export function measureOf(thread: Thread): Measure {
  return changetype<Measure>(otherScratch(thread) + 384);
}

export function beginMeasure(thread: Thread): Measure {
  const measure = measureOf(thread);
  memory.fill(changetype<usize>(measure), 0, offsetof<Measure>());
  return measure;
}

/** Adds an entry. */
export function measureEntry(measure: Measure, cursor: EntryCursor): void {
  let bytes: u64 = ENTRY_REPLY_BYTES;
  let items: u32 = 1;
  for (let at = cursor.fields; at < cursor.fieldsEnd; at = itemEnd(at)) {
    bytes += replyBytesOfItem(at);
    items++;
  }
  measure.bytes += bytes;
  measure.entryBytes += bytes;
  measure.items += items;
}

/**
 * Whether a command that can return fewer entries must end its reply. The port `any` would refuse a much longer reply,
 * although its entries already count as delivered.
 */
export function isReplyFull(measure: Measure): bool {
  return measure.items >= STREAM_REPLY_ITEMS_MAX || measure.entryBytes >= LISTED_BYTES_MAX;
}

/** Adds up to `most` entries from the cursor on, until the reply is full. */
export function measureNext(measure: Measure, cursor: EntryCursor, most: u64): void {
  measure.entries = 0;
  while (cursor.at != 0 && measure.entries < most && !isReplyFull(measure)) {
    measureEntry(measure, cursor);
    measure.entries++;
    moveNext(cursor);
  }
}

/** Adds up to `most` entries from the cursor to `last`, which has the lowest ID if `isBackward`. */
export function measureRange(
  measure: Measure,
  cursor: EntryCursor,
  last: StreamId,
  most: u64,
  isBackward: bool,
): void {
  measure.entries = 0;
  measure.isLong = 0;
  while (cursor.at != 0 && measure.entries < most) {
    const isOver = isBackward
      ? isLower(cursor.ms, cursor.seq, last.ms, last.seq)
      : isLower(last.ms, last.seq, cursor.ms, cursor.seq);
    if (isOver) return;
    if (measure.items >= STREAM_REPLY_ITEMS_MAX) {
      measure.isLong = 1;
      return;
    }
    measureEntry(measure, cursor);
    measure.entries++;
    if (isBackward) movePrevious(cursor);
    else moveNext(cursor);
  }
}

/** Counts the work of a command that fails after it has measured entries. Returns `failure`. */
export function abandonMeasure(thread: Thread, failure: i32): i32 {
  thread.work += measureOf(thread).items >> 5;
  return failure;
}

/** Appends an entry: its ID, and an array of fields and values. */
export function replyEntry(thread: Thread, cursor: EntryCursor): void {
  let items: u32 = 0;
  for (let at = cursor.fields; at < cursor.fieldsEnd; at = itemEnd(at)) items++;
  replyArrayHeader(thread, 2);
  replyId(thread, cursor.ms, cursor.seq);
  replyArrayHeader(thread, items);
  for (let at = cursor.fields; at < cursor.fieldsEnd; at = itemEnd(at)) replyItem(thread, at);
}

/** Appends an array of entries from the cursor on. */
export function replyEntries(thread: Thread, cursor: EntryCursor, count: u32, isBackward: bool): void {
  // A short entry takes as long as several items.
  thread.work += count >> 3;
  replyArrayHeader(thread, count);
  for (let left = count; left > 0; left--) {
    replyEntry(thread, cursor);
    if (isBackward) movePrevious(cursor);
    else moveNext(cursor);
  }
}
