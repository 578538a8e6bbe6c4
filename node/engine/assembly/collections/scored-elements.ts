/**
 * Members with scores that a command adds to a sorted set. They are a list in temporary memory, which is ordered and
 * then merged into the page.
 */
import { LISTED_BYTES_MAX } from '../generated/constants';
import { numberScratch, Thread } from '../arena-layout';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { copyBytes } from '../memory/bytes';
import { buildPage, failLongList, storePage, storePageWithExpiry, Target } from './collection-access';
import { elementEnd, itemEnd, scoreItemBytes, scoreOfItem, textLength, textOf, writeScoreItem } from './page';
import { compareTexts } from './sort-elements';

@unmanaged
export class Scored {
  score: f64;
  /** Address and length of the member's item. */
  item: usize;
  bytes: u32;
}
export const SCORED_BYTES: u32 = sizeof<usize>() == 8 ? 24 : 16;

// @ts-ignore: decorator
@inline
export function scoredAt(list: usize, index: u32): Scored {
  return changetype<Scored>(list + <usize>index * SCORED_BYTES);
}

/** Compares members as texts. */
export function compareMembers(thread: Thread, a: usize, b: usize): i32 {
  const scratch = numberScratch(thread);
  const length = textLength(a, scratch);
  const otherLength = textLength(b, scratch + 32);
  // Long members can have a long common prefix.
  thread.work += min(length, otherLength) >> 11;
  return compareTexts(textOf(a, scratch), length, textOf(b, scratch + 32), otherLength);
}

/** Whether the member belongs in front of another one with this score. */
// @ts-ignore: decorator
@inline
function precedes(thread: Thread, scored: Scored, member: usize, score: f64): bool {
  return scored.score == score ? compareMembers(thread, scored.item, member) < 0 : scored.score < score;
}

/** Orders a list by scores and members. `spare` has room for the same number of elements. Returns the ordered list. */
export function orderScored(thread: Thread, list: usize, spare: usize, count: u32): usize {
  let from = list;
  let to = spare;
  for (let width: u32 = 1; width < count; width *= 2) {
    for (let start: u32 = 0; start < count; start += width * 2) {
      mergeRuns(thread, from, to, start, min(start + width, count), min(start + width * 2, count));
    }
    const next = to;
    to = from;
    from = next;
  }
  return from;
}

/** A call of `memory.copy` would take longer than the comparison. */
// @ts-ignore: decorator
@inline
function copyScored(to: usize, from: usize): void {
  v128.store(to, v128.load(from));
  if (SCORED_BYTES == 24) store<u64>(to, load<u64>(from, 16), 16);
}

function mergeRuns(thread: Thread, from: usize, to: usize, start: u32, middle: u32, end: u32): void {
  let left = start;
  let right = middle;
  for (let index = start; index < end; index++) {
    const other = scoredAt(from, left);
    const takesRight =
      left == middle || (right < end && precedes(thread, scoredAt(from, right), other.item, other.score));
    const next = scoredAt(from, takesRight ? right++ : left++);
    copyScored(changetype<usize>(scoredAt(to, index)), changetype<usize>(next));
  }
}

function bytesOfScored(list: usize, count: u32): u64 {
  let bytes: u64 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const scored = scoredAt(list, index);
    bytes += scored.bytes + scoreItemBytes(scored.score);
  }
  return bytes;
}

/** Writes a member and its score. Returns their end. */
export function writeScored(to: usize, scored: Scored): usize {
  copyBytes(to, scored.item, scored.bytes);
  return to + scored.bytes + writeScoreItem(to + scored.bytes, scored.score);
}

/**
 * Merges an ordered list into the page. `removed`: the addresses (usize) of elements that it replaces, in the order of
 * the page, and a 0. Returns PROCEED, or what the command must return.
 */
export function mergeScored(thread: Thread, target: Target, list: usize, count: u32, removed: usize): i32 {
  const before = <u32>(target.end - target.page);
  let bytes = <u64>before + bytesOfScored(list, count);
  for (let at = removed; load<usize>(at) != 0; at += sizeof<usize>()) {
    const element = load<usize>(at);
    bytes -= elementEnd(element, 2) - element;
  }
  if (bytes > before && bytes > LISTED_BYTES_MAX) return failLongList(thread);
  const page = buildPage(thread, target, <u32>bytes);
  if (page == 0) return failOutOfMemory(thread);
  mergeInto(thread, page, target, list, count, removed);
  return storePage(thread, target) ? PROCEED : failOutOfMemory(thread);
}

function mergeInto(thread: Thread, page: usize, target: Target, list: usize, count: u32, removed: usize): void {
  const end = target.end;
  let to = page;
  let skipped = removed;
  // What precedes `from` is copied, and what precedes `at` belongs in front of the next new element.
  let from = target.page;
  let at = from;
  for (let index: u32 = 0; index <= count; index++) {
    while (at < end) {
      if (at == load<usize>(skipped)) {
        copyBytes(to, from, <u32>(at - from));
        to += at - from;
        at = elementEnd(at, 2);
        from = at;
        skipped += sizeof<usize>();
      } else if (index == count) {
        at = load<usize>(skipped) == 0 ? end : load<usize>(skipped);
      } else if (precedes(thread, scoredAt(list, index), at, scoreOfItem(itemEnd(at)))) {
        break;
      } else {
        at = elementEnd(at, 2);
      }
    }
    copyBytes(to, from, <u32>(at - from));
    to += at - from;
    from = at;
    if (index < count) to = writeScored(to, scoredAt(list, index));
  }
}

/** Replaces the whole value of the target by an ordered list. `expiryMs`: -1 for none. */
export function storeScored(thread: Thread, target: Target, list: usize, count: u32, expiryMs: i64): i32 {
  const bytes = bytesOfScored(list, count);
  if (bytes > LISTED_BYTES_MAX) return failLongList(thread);
  // Storing members takes at least as long as returning them.
  thread.work += count >> 4;
  let to = buildPage(thread, target, <u32>bytes);
  if (to == 0) return failOutOfMemory(thread);
  for (let index: u32 = 0; index < count; index++) to = writeScored(to, scoredAt(list, index));
  return storePageWithExpiry(thread, target, expiryMs) ? PROCEED : failOutOfMemory(thread);
}
