/** Adds and removes entries of streams. */
import {
  CHANGE_TRIMMED_ADDITION,
  MESSAGE_FULL_STREAM,
  MESSAGE_FULL_STREAM_LENGTH,
  MESSAGE_LONG_STREAM_ENTRY,
  MESSAGE_LONG_STREAM_ENTRY_LENGTH,
  STREAM_ENTRY_OFFSET_BYTES_MAX,
  STREAM_EXACT_SEGMENTS_MAX,
  STREAM_SEGMENT_ENTRIES_MAX,
  STREAM_SEGMENTS_MAX,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import { Target } from '../collections/collection-access';
import { integerItemBytes, itemBytes, writeIntegerItem, writeItem } from '../collections/page';
import { fail, failOutOfMemory, PROCEED } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { copyBytes } from '../memory/bytes';
import {
  buildBareRoot,
  buildRoot,
  buildSegment,
  dropSegment,
  enlargeStream,
  entryFits,
  newSegmentPage,
  putSegment,
  storeStream,
  undoChange,
} from './store-stream';
import {
  entryEnd,
  FIRST_SEGMENT_PAGE,
  headAt,
  indexAt,
  LONG,
  SEGMENT_BYTES,
  segmentAt,
  segmentBytes,
  segmentStart,
  opensSegment,
} from './stream-entries';
import { isLower, StreamId } from './stream-id';
import { planCut, StreamCut } from './trim-stream';

/** Copies the index behind the segments of a cut to a new root. */
function copyIndex(target: Target, end: usize, cut: StreamCut): void {
  const kept = headAt(target.end).segments - cut.segments;
  if (kept == 0) return;
  copyBytes(indexAt(end), indexAt(target.end) + <usize>cut.segments * SEGMENT_BYTES, kept * SEGMENT_BYTES);
  segmentAt(end, 0).entries -= cut.partial;
}

/** Removes the pages of the segments of a cut. */
function dropSegments(target: Target, count: u32): void {
  if (target.collection == 0) return;
  for (let number: u32 = 0; number < count; number++) {
    dropSegment(target.collection, segmentAt(target.end, number).page);
  }
}

/** Adds `bytes` bytes to a segment of a large stream, without its first `cut` ones. Returns their address, or 0. */
function growSegment(thread: Thread, target: Target, number: u32, cut: u32, bytes: u32): usize {
  const from = segmentStart(target, number) + cut;
  const kept = segmentBytes(target, number) - cut;
  const built = buildSegment(thread, target.collection, segmentAt(target.end, number).page, kept + bytes);
  if (built == 0) return 0;
  copyBytes(built, from, kept);
  return built + kept;
}

/**
 * A stream that has lost no entry can be the copy of a full one. It needs more segments than that, because its first ones
 * can be half empty (`opensSegment`), and the original has lost those.
 */
function segmentsMaxOf(target: Target): u32 {
  if (target.record == 0) return STREAM_SEGMENTS_MAX;
  const head = headAt(target.end);
  const mayBeCopy = head.added == <u64>head.length && head.length < STREAM_SEGMENTS_MAX * STREAM_SEGMENT_ENTRIES_MAX;
  return STREAM_SEGMENTS_MAX + (mayBeCopy ? STREAM_EXACT_SEGMENTS_MAX : 0);
}

/**
 * Adds an entry with the arguments from `first` on, and trims the stream by its options. Returns PROCEED, or what
 * the command must return.
 */
export function appendEntry(thread: Thread, target: Target, id: StreamId, first: u32): i32 {
  let fieldBytes: u64 = 0;
  for (let index = first; index < thread.argc; index++) {
    fieldBytes += itemBytes(argumentAt(thread, index), argumentLength(thread, index));
  }
  if (!entryFits(thread.argc - first, fieldBytes)) return fail(thread, MESSAGE_LONG_STREAM_ENTRY, MESSAGE_LONG_STREAM_ENTRY_LENGTH);
  const segments: u32 = target.record == 0 ? 0 : headAt(target.end).segments;
  const idBytes = integerItemBytes(<i64>id.seq);
  let opens: bool = segments == 0;
  let base = id.ms;
  if (!opens) {
    const last = segmentAt(target.end, segments - 1);
    const added = integerItemBytes(<i64>(id.ms - last.ms)) + idBytes + <u32>fieldBytes;
    opens = opensSegment(segments, last, segmentBytes(target, segments - 1), added);
    if (!opens) base = last.ms;
  }
  const cut = planCut(thread, target, id, opens);
  const bytes = integerItemBytes(<i64>(id.ms - base)) + idBytes + <u32>fieldBytes;
  const whole = bytes + (bytes < LONG ? 2 : 10);
  const kept = segments - cut.segments;
  const more: u32 = opens ? 1 : 0;
  if (kept + more > segmentsMaxOf(target)) return fail(thread, MESSAGE_FULL_STREAM, MESSAGE_FULL_STREAM_LENGTH);
  if (cut.isAll) return storeAdded(thread, target, id, cut, buildEmpty(thread, target, cut));
  const grows = kept > 0 && opens && target.collection == 0;
  if (grows && !enlargeStream(thread, target)) return undoChange(thread, target);
  if (target.collection == 0) {
    const old: u32 = kept == 0 ? 0 : segmentBytes(target, 0) - cut.bytes;
    const end = buildRoot(thread, target, old + whole, 1);
    if (end == 0) return failOutOfMemory(thread);
    if (segments > 0) copyIndex(target, end, cut);
    copyBytes(target.built, target.page + cut.bytes, old);
    writeEntry(thread, target.built + old, bytes, <i64>(id.ms - base), id.seq, first);
    if (opens) openSegment(end, 0, id, FIRST_SEGMENT_PAGE);
    else segmentAt(end, 0).entries++;
    return storeAdded(thread, target, id, cut, end);
  }
  return appendToPages(thread, target, id, cut, opens, bytes, whole, base, first);
}

function appendToPages(
  thread: Thread,
  target: Target,
  id: StreamId,
  cut: StreamCut,
  opens: bool,
  bytes: u32,
  whole: u32,
  base: u64,
  first: u32,
): i32 {
  const collection = target.collection;
  const segments = headAt(target.end).segments;
  const last = segments - 1;
  // A partly removed segment has a new page, unless the entry is added to it, too.
  const cutsLast = !opens && cut.segments == last;
  if (cut.bytes != 0 && !cutsLast && !cutSegment(thread, target, cut)) return undoChange(thread, target);
  let page: u32;
  let to: usize;
  let length = whole;
  if (opens) {
    page = newSegmentPage(collection);
    to = buildSegment(thread, collection, page, whole);
  } else {
    const removed: u32 = cutsLast ? cut.bytes : 0;
    page = segmentAt(target.end, last).page;
    to = growSegment(thread, target, last, removed, whole);
    length += segmentBytes(target, last) - removed;
  }
  if (to == 0) return undoChange(thread, target);
  writeEntry(thread, to, bytes, <i64>(id.ms - base), id.seq, first);
  if (!putSegment(collection, page, to + whole - length, length)) return undoChange(thread, target);
  const kept = segments - cut.segments;
  const end = buildRoot(thread, target, 0, kept + (opens ? 1 : 0));
  if (end == 0) return undoChange(thread, target);
  copyIndex(target, end, cut);
  if (opens) openSegment(end, kept, id, page);
  else segmentAt(end, kept - 1).entries++;
  dropSegments(target, cut.segments);
  return storeAdded(thread, target, id, cut, end);
}

function openSegment(end: usize, number: u32, id: StreamId, page: u32): void {
  const segment = segmentAt(end, number);
  segment.ms = id.ms;
  segment.seq = id.seq;
  segment.page = page;
  segment.entries = 1;
}

/** Stores a new root for a stream that has got an entry. */
function storeAdded(thread: Thread, target: Target, id: StreamId, cut: StreamCut, end: usize): i32 {
  if (end == 0) return undoChange(thread, target);
  const head = headAt(end);
  head.lastMs = id.ms;
  head.lastSeq = id.seq;
  head.added++;
  head.length += 1 - cut.entries;
  thread.changeKind = cut.entries == 0 ? 0 : CHANGE_TRIMMED_ADDITION;
  const stored = storeStream(thread, target);
  thread.changeKind = 0;
  return stored;
}

function writeEntry(thread: Thread, to: usize, bytes: u32, ms: i64, seq: u64, first: u32): void {
  const isLong = bytes >= LONG;
  store<u8>(to, <u8>min(bytes, LONG));
  if (isLong) store<u32>(to, bytes, 1);
  let at = to + (isLong ? 5 : 1);
  at += writeIntegerItem(at, ms);
  at += writeIntegerItem(at, <i64>seq);
  for (let index = first; index < thread.argc; index++) {
    at += writeItem(at, argumentAt(thread, index), argumentLength(thread, index));
  }
  if (isLong) {
    store<u32>(at, bytes);
    at += 4;
  }
  store<u8>(at, <u8>min(bytes, LONG));
}

/** Removes all segments, and builds a root without any. */
function buildEmpty(thread: Thread, target: Target, cut: StreamCut): usize {
  const end = buildRoot(thread, target, 0, 0);
  if (end != 0) dropSegments(target, cut.segments);
  return end;
}

/** Removes the first entries of the first segment that remains in a large stream. */
function cutSegment(thread: Thread, target: Target, cut: StreamCut): bool {
  const end = growSegment(thread, target, cut.segments, cut.bytes, 0);
  const bytes = segmentBytes(target, cut.segments) - cut.bytes;
  return end != 0 && putSegment(target.collection, segmentAt(target.end, cut.segments).page, end - bytes, bytes);
}

/** Removes the entries of a cut. Returns PROCEED, or what the command must return. */
export function storeCut(thread: Thread, target: Target, cut: StreamCut): i32 {
  if (cut.entries == 0) return PROCEED;
  let end: usize;
  if (cut.isAll) {
    end = buildEmpty(thread, target, cut);
  } else if (target.collection == 0) {
    const bytes = segmentBytes(target, 0) - cut.bytes;
    end = buildRoot(thread, target, bytes, 1);
    if (end != 0) copyBytes(target.built, target.page + cut.bytes, bytes);
  } else {
    if (cut.bytes != 0 && !cutSegment(thread, target, cut)) return undoChange(thread, target);
    end = buildRoot(thread, target, 0, headAt(target.end).segments - cut.segments);
  }
  if (end == 0) return undoChange(thread, target);
  if (!cut.isAll) {
    copyIndex(target, end, cut);
    dropSegments(target, cut.segments);
  }
  headAt(end).length -= cut.entries;
  return storeStream(thread, target);
}

/** Place of an entry in a list: its segment, and its offset there, which `opensSegment` limits. */
export function placeOfEntry(segment: u32, offset: u32): u32 {
  return segment * STREAM_ENTRY_OFFSET_BYTES_MAX + offset;
}

/**
 * Removes entries. `list` contains the places of `count` ones, in their order. Returns the end of the new root, or 0 if
 * there is no memory. The caller writes `groupBytes` bytes of groups into the root, and stores it.
 */
export function buildWithout(thread: Thread, target: Target, list: usize, count: u32, groupBytes: u32): usize {
  const segments = headAt(target.end).segments;
  const emptied = countEmptied(target, list, count);
  const isSmall = target.collection == 0;
  const inlined: u32 = isSmall ? bytesWithout(target, 0, list, count) : 0;
  // The pages of a large stream come first, because both use the same scratch memory.
  for (let next: u32 = 0; !isSmall && next < count; ) {
    const number = load<u32>(list + (<usize>next << 2)) / STREAM_ENTRY_OFFSET_BYTES_MAX;
    const removed = countInSegment(list, next, count, number);
    if (!removeFromPage(thread, target, number, list + (<usize>next << 2), removed)) return 0;
    next += removed;
  }
  const end = buildBareRoot(thread, target, inlined, segments - emptied, groupBytes);
  if (end == 0) return 0;
  if (isSmall) copyWithout(target.built, target, 0, list, count);
  let next: u32 = 0;
  let filled: u32 = 0;
  for (let number: u32 = 0; number < segments; number++) {
    const removed = countInSegment(list, next, count, number);
    next += removed;
    const segment = segmentAt(target.end, number);
    if (removed == segment.entries) {
      if (!isSmall) dropSegment(target.collection, segment.page);
      continue;
    }
    const copy = segmentAt(end, filled++);
    copyBytes(changetype<usize>(copy), changetype<usize>(segment), SEGMENT_BYTES);
    copy.entries -= removed;
  }
  headAt(end).length -= count;
  return end;
}

/** Notes the highest ID that a command has removed in the new root. */
export function noteDeleted(end: usize, highest: StreamId): void {
  const head = headAt(end);
  if (!isLower(head.deletedMs, head.deletedSeq, highest.ms, highest.seq)) return;
  head.deletedMs = highest.ms;
  head.deletedSeq = highest.seq;
}

/** Returns how many entries of the list, from `first` on, are in a segment. */
function countInSegment(list: usize, first: u32, count: u32, number: u32): u32 {
  let next = first;
  while (next < count && load<u32>(list + (<usize>next << 2)) / STREAM_ENTRY_OFFSET_BYTES_MAX == number) next++;
  return next - first;
}

function countEmptied(target: Target, list: usize, count: u32): u32 {
  let emptied: u32 = 0;
  for (let next: u32 = 0; next < count; ) {
    const number = load<u32>(list + (<usize>next << 2)) / STREAM_ENTRY_OFFSET_BYTES_MAX;
    const removed = countInSegment(list, next, count, number);
    if (removed == segmentAt(target.end, number).entries) emptied++;
    next += removed;
  }
  return emptied;
}

/** Returns the length of a segment without `count` entries. */
function bytesWithout(target: Target, number: u32, list: usize, count: u32): u32 {
  let bytes = segmentBytes(target, number);
  const start = segmentStart(target, number);
  for (let index: u32 = 0; index < count; index++) {
    const at = start + load<u32>(list + (<usize>index << 2)) % STREAM_ENTRY_OFFSET_BYTES_MAX;
    bytes -= <u32>(entryEnd(at) - at);
  }
  return bytes;
}

function copyWithout(to: usize, target: Target, number: u32, list: usize, count: u32): void {
  const start = segmentStart(target, number);
  let from = start;
  let at = to;
  for (let index: u32 = 0; index < count; index++) {
    const removed = start + load<u32>(list + (<usize>index << 2)) % STREAM_ENTRY_OFFSET_BYTES_MAX;
    copyBytes(at, from, <u32>(removed - from));
    at += removed - from;
    from = entryEnd(removed);
  }
  copyBytes(at, from, <u32>(start + segmentBytes(target, number) - from));
}

/** Stores a page without `count` entries. Empty ones are removed later. */
function removeFromPage(thread: Thread, target: Target, number: u32, list: usize, count: u32): bool {
  const page = segmentAt(target.end, number).page;
  if (count == segmentAt(target.end, number).entries) return true;
  const bytes = bytesWithout(target, number, list, count);
  const built = buildSegment(thread, target.collection, page, bytes);
  if (built == 0) return false;
  copyWithout(built, target, number, list, count);
  return putSegment(target.collection, page, built, bytes);
}
