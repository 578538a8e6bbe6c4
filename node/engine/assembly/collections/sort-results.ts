/** The result of SORT: a reply, or a list that is stored. */
import { COLLECTION_BYTES_MAX, SORTED_BYTES_MAX } from '../generated/constants';
import { exchangeWindow, Thread } from '../arena-layout';
import { failOutOfMemory, PROCEED } from '../commands/command-access';
import { replyInteger, replyNull, writeBulk } from '../resp/write-reply';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { buildPage, failLongCollection, storePageWithExpiry, Target } from './collection-access';
import { beginReply, replyArrayHeader } from './collection-reply';
import { hasPassedTooMany } from './crowded-pages';
import { itemBytes, textLength, textOf, writeItem } from './page';
import { failLongSort, sortedElement } from './sort-elements';
import { findByPattern, nextGet, sorterOf } from './sort-options';

/**
 * Finds output number `output` for an element: the value that a pattern of GET names, or the element itself. `argument`
 * is the pattern. Stores the text in `thread.address` and `thread.length`. Returns false if there is none.
 */
function findOutput(thread: Thread, shard: Shard, side: Side, argument: u32, element: usize): bool {
  if (argument != 0) return findByPattern(thread, shard, side, argument, element);
  const scratch = exchangeWindow(thread);
  thread.length = textLength(element, scratch);
  thread.address = textOf(element, scratch);
  return true;
}

/** Replies with the result. The caller ends the reply. Returns PROCEED, or what the command must return. */
export function replySorted(thread: Thread, shard: Shard, side: Side): i32 {
  const sorter = sorterOf(thread);
  const outputs = max<u32>(sorter.gets, 1);
  const first = <u32>sorter.first;
  const end = first + <u32>sorter.count;
  let bytes: u64 = 32;
  for (let index = first; index < end; index++) {
    const element = sortedElement(thread, index);
    let argument: u32 = 1;
    for (let output: u32 = 0; output < outputs; output++) {
      argument = sorter.gets == 0 ? 0 : nextGet(thread, argument);
      bytes += findOutput(thread, shard, side, argument, element) ? thread.length + 16 : 5;
      if (hasPassedTooMany(thread)) return failLongSort(thread);
    }
  }
  if (bytes > SORTED_BYTES_MAX) return failLongSort(thread);
  const room = beginReply(thread, bytes);
  if (room != PROCEED) return room;
  // The address of a long reply must be kept, because each output overwrites it.
  const buffer = thread.address;
  replyArrayHeader(thread, (end - first) * outputs);
  for (let index = first; index < end; index++) {
    const element = sortedElement(thread, index);
    let argument: u32 = 1;
    for (let output: u32 = 0; output < outputs; output++) {
      argument = sorter.gets == 0 ? 0 : nextGet(thread, argument);
      if (findOutput(thread, shard, side, argument, element)) {
        thread.out += writeBulk(thread.out, thread.address, thread.length);
      } else {
        replyNull(thread);
      }
    }
  }
  thread.address = buffer;
  return PROCEED;
}

/** Stores the result as a list. Returns PROCEED, or what the command must return. */
export function storeSorted(thread: Thread, shard: Shard, side: Side, target: Target): i32 {
  const sorter = sorterOf(thread);
  const outputs = max<u32>(sorter.gets, 1);
  const first = <u32>sorter.first;
  const end = first + <u32>sorter.count;
  let bytes: u64 = 0;
  for (let index = first; index < end; index++) {
    const element = sortedElement(thread, index);
    let argument: u32 = 1;
    for (let output: u32 = 0; output < outputs; output++) {
      argument = sorter.gets == 0 ? 0 : nextGet(thread, argument);
      // An absent value is stored as an empty text.
      const added: u32 = findOutput(thread, shard, side, argument, element) ? itemBytes(thread.address, thread.length) : 1;
      if (added > COLLECTION_BYTES_MAX) return failLongCollection(thread);
      if (hasPassedTooMany(thread)) return failLongSort(thread);
      bytes += added;
    }
  }
  const elements = (end - first) * outputs;
  if (bytes > SORTED_BYTES_MAX) return failLongSort(thread);
  let to = buildPage(thread, target, <u32>bytes);
  if (to == 0) return failOutOfMemory(thread);
  for (let index = first; index < end; index++) {
    const element = sortedElement(thread, index);
    let argument: u32 = 1;
    for (let output: u32 = 0; output < outputs; output++) {
      argument = sorter.gets == 0 ? 0 : nextGet(thread, argument);
      const isThere = findOutput(thread, shard, side, argument, element);
      to += writeItem(to, thread.address, isThere ? thread.length : 0);
    }
  }
  if (!storePageWithExpiry(thread, target, -1)) return failOutOfMemory(thread);
  replyInteger(thread, elements);
  return PROCEED;
}
