/**
 * Replies with items. Most replies fit into the output window. A longer one is written into a buffer of its own,
 * and JavaScript sends it like a long value. In a transaction, EXEC has such a buffer for all replies.
 */
import { CMD_BZMPOP, CMD_ZMPOP, STOP_LONG_VALUE, STOP_OUTPUT_FULL } from '../generated/constants';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { numberScratch, outputWindow, Thread } from '../arena-layout';
import { writeDouble } from '../resp/double';
import { isResp3, replyDouble, writeArrayHeader, writeBulk } from '../resp/write-reply';
import { dropBlob, makeBuffer } from '../twin/record';
import { Target } from './collection-access';
import { selectFirst, selectNext } from './hash-pages';
import { itemEnd, scoreOfItem, textLength, textOf } from './page';

/** An item with one byte becomes up to 6: `$0` and two line breaks. */
const GROWTH_MAX: u64 = 6;
/** Room for headers, for copies in steps of 16 bytes, and for the error of a write that fails behind its reply. */
const REPLY_SLACK: u32 = 512;
/** The longest bulk string with a number. */
const NUMBER_REPLY_BYTES: u32 = 32;

/** Returns how many bytes a reply needs for all items between two addresses. */
export function replyBytesOf(thread: Thread, from: usize, end: usize): u64 {
  const most = <u64>(end - from) * GROWTH_MAX;
  if (most < thread.outLimit - thread.out) return most;
  let bytes: u64 = 0;
  for (let at = from; at < end; at = itemEnd(at)) bytes += replyBytesOfItem(at);
  return bytes;
}

/** Returns how many bytes a reply needs for all items of a collection. */
export function replyBytesOfAll(thread: Thread, target: Target): u64 {
  if (target.collection == 0) return replyBytesOf(thread, target.page, target.end);
  let bytes: u64 = 0;
  selectFirst(target);
  do {
    for (let at = target.page; at < target.end; at = itemEnd(at)) bytes += replyBytesOfItem(at);
  } while (selectNext(target));
  return bytes;
}

/** Returns how many bytes a reply needs for an item. */
export function replyBytesOfItem(at: usize): u32 {
  return max<u32>(<u32>(itemEnd(at) - at) + 14, NUMBER_REPLY_BYTES);
}

/**
 * Makes room for a reply of at most `bytes` bytes at `thread.out`. Returns PROCEED, or what the command must return
 * before it changes anything. The reply then ends with `endReply` or `dropReply`.
 */
export function beginReply(thread: Thread, bytes: u64): i32 {
  if (<u64>thread.out + bytes + REPLY_SLACK <= <u64>thread.outLimit) return PROCEED;
  if (thread.transaction != 0 || thread.out != outputWindow(thread)) return STOP_OUTPUT_FULL;
  if (bytes > <u64>i32.MAX_VALUE) return failOutOfMemory(thread);
  const length = <u32>bytes + REPLY_SLACK;
  const buffer = makeBuffer(thread, length);
  if (buffer == 0) return failOutOfMemory(thread);
  thread.address = buffer;
  thread.out = buffer;
  return PROCEED;
}

/** Counts the work of measuring a reply that is too long. Each long element is in another page. */
export function countRefusedReply(thread: Thread, elements: u32, bytes: u64): void {
  thread.work += (elements >> 4) + <u32>(bytes >> 13);
}

/** Returns how many bytes the reply that began at `start` can have. Call this directly after `beginReply(bytes)`. */
export function roomOfReply(thread: Thread, start: usize, bytes: u64): u64 {
  return hasBuffer(thread, start) ? bytes : <u64>(thread.outLimit - start) - REPLY_SLACK;
}

/** Whether the reply that began at `start` is in a buffer of its own. */
// @ts-ignore: decorator
@inline
function hasBuffer(thread: Thread, start: usize): bool {
  return thread.out - start > thread.outLimit - start;
}

/** Ends the reply that began at `start`. Returns what the command must return. */
export function endReply(thread: Thread, start: usize): i32 {
  if (!hasBuffer(thread, start)) return PROCEED;
  // JavaScript appends the last line break.
  thread.length = <u32>(thread.out - thread.address) - 2;
  thread.offset = 0;
  thread.out = start;
  return STOP_LONG_VALUE;
}

/** Removes the reply that began at `start`. */
export function dropReply(thread: Thread, start: usize): void {
  if (hasBuffer(thread, start)) dropBlob(thread, thread.address);
  thread.out = start;
}

/** Appends an item as a bulk string. */
export function replyItem(thread: Thread, at: usize): void {
  const scratch = numberScratch(thread);
  const length = textLength(at, scratch);
  thread.out += writeBulk(thread.out, textOf(at, scratch), length);
}

/** Appends a score: a bulk string, or a double in RESP3. */
export function replyScore(thread: Thread, score: f64): void {
  const scratch = numberScratch(thread);
  replyDouble(thread, scratch, writeDouble(scratch, score));
}

/** Appends a member of a sorted set, and its score if `withScore`. In RESP3, and for ZMPOP, both are an array then. */
export function replyMember(thread: Thread, at: usize, withScore: bool): void {
  const isPair = isResp3(thread) || thread.command == CMD_ZMPOP || thread.command == CMD_BZMPOP;
  if (withScore && isPair) replyArrayHeader(thread, 2);
  replyItem(thread, at);
  if (withScore) replyScore(thread, scoreOfItem(itemEnd(at)));
}

/** Appends the header of an array of members. */
export function replyMembersHeader(thread: Thread, count: u32, withScores: bool): void {
  replyArrayHeader(thread, withScores && !isResp3(thread) ? count * 2 : count);
}

/** Appends the header of an array. Also counts the work for its elements: 16 take about as long as an argument. */
// @ts-ignore: decorator
@inline
export function replyArrayHeader(thread: Thread, count: u32): void {
  thread.work += count >> 4;
  thread.out += writeArrayHeader(thread.out, count);
}

/** Appends the header of a set, which is an array in RESP2. */
export function replySetHeader(thread: Thread, count: u32): void {
  const at = thread.out;
  replyArrayHeader(thread, count);
  if (isResp3(thread)) store<u8>(at, 126);
}

/** Appends the header of a map, which is an array of keys and values in RESP2. */
export function replyMapHeader(thread: Thread, pairs: u32): void {
  const at = thread.out;
  const isMap = isResp3(thread);
  replyArrayHeader(thread, isMap ? pairs : pairs * 2);
  if (isMap) store<u8>(at, 37);
}
