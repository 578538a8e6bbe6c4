/** XREAD: reads new entries of several streams, or waits for them. */
import {
  CMD_XREAD,
  COMMAND_ARGUMENTS_MAX,
  MESSAGE_GROUP_OPTION,
  MESSAGE_GROUP_OPTION_LENGTH,
  MESSAGE_LONG_XREAD,
  MESSAGE_LONG_XREAD_LENGTH,
  MESSAGE_NEGATIVE_TIMEOUT,
  MESSAGE_NEGATIVE_TIMEOUT_LENGTH,
  MESSAGE_NEW_ENTRIES_ID,
  MESSAGE_NEW_ENTRIES_ID_LENGTH,
  MESSAGE_NOACK_OPTION,
  MESSAGE_NOACK_OPTION_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  MESSAGE_TIMEOUT_INTEGER,
  MESSAGE_TIMEOUT_INTEGER_LENGTH,
  MESSAGE_UNBALANCED_GROUP_STREAMS,
  MESSAGE_UNBALANCED_GROUP_STREAMS_LENGTH,
  MESSAGE_UNBALANCED_STREAMS,
  MESSAGE_UNBALANCED_STREAMS_LENGTH,
  STOP_OUTPUT_FULL,
  WORD_BLOCK,
  WORD_COUNT,
  WORD_GROUP,
  WORD_NOACK,
  WORD_STREAMS,
} from '../generated/constants';
import { outputWindow, Thread } from '../arena-layout';
import { mayWait, waitForElements } from '../collections/blocking';
import { setPage, targetOf } from '../collections/collection-access';
import { beginReply, dropReply, endReply, replyArrayHeader, replyMapHeader } from '../collections/collection-reply';
import { isIntegerArgument, numberAt } from '../commands/bits';
import {
  cellOfArgument,
  fail,
  failCrossSlot,
  lookUp,
  parkRead,
  PROCEED,
  refuseType,
  sameSlotUntil,
  sideToRead,
  startRead,
  startWrite,
} from '../commands/command-access';
import { failNotAnInteger } from '../commands/increments';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { mayAnswer } from '../gate';
import { hashKey } from '../memory/hash';
import { keyBytesOf } from '../memory/key-length';
import { isResp3, replyNullArray, writeArrayHeader, writeBulk } from '../resp/write-reply';
import { shardOfCell } from '../twin/cell';
import { TYPE_STREAM, typeOf } from '../twin/record-type';
import { Shard } from '../twin/shard';
import { Side } from '../twin/table-directory';
import { cursorOf, headAt, idAt, openCursor, openRoot, optionsOf, seekFrom, seekLast } from './stream-entries';
import { decreaseId, failStreamId, ID_TEXT_BYTES, increaseId, isLetter, parseId, setId, StreamId, writeId } from './stream-id';
import { abandonMeasure, beginMeasure, measureNext, measureOf, replyEntries } from './stream-reply';

const DOLLAR: u32 = 36;
const PLUS: u32 = 43;
const GREATER: u32 = 62;
const ZERO: u32 = 48;
/** The letters of BLOCK. */
const BLOCK: u64 = 0x4b434f4c42;
/** Headers around the entries of a stream. */
const STREAM_REPLY_BYTES: u32 = 64;

@unmanaged
export class ReadOptions {
  /** Entries of each stream. */
  most: u64;
  /** -1: the command doesn't wait. */
  timeoutMs: i64;
  /** The argument with the first key, and the number of streams. */
  first: u32;
  streams: u32;
  /** The argument with the name of the group, or 0. */
  group: u32;
  noAck: u32;
  /** 1: the client waits already, and runs the command again. */
  isWaiting: u32;
}

// @ts-ignore: decorator
@inline
export function readOptionsOf(thread: Thread): ReadOptions {
  return changetype<ReadOptions>(optionsOf(thread));
}

/** Returns PROCEED, or what the command must return. */
export function parseRead(thread: Thread): i32 {
  const options = readOptionsOf(thread);
  const isPlain = thread.command == CMD_XREAD;
  memory.fill(changetype<usize>(options), 0, offsetof<ReadOptions>());
  options.timeoutMs = -1;
  for (let index: u32 = 1; index < thread.argc && options.first == 0; index++) {
    const word = optionAt(thread, index);
    const more = thread.argc - 1 - index;
    if (word == WORD_BLOCK && more >= 1) {
      // `replaceCommand` has added the second BLOCK.
      if (options.timeoutMs >= 0) options.isWaiting = 1;
      if (!isIntegerArgument(thread, ++index)) return fail(thread, MESSAGE_TIMEOUT_INTEGER, MESSAGE_TIMEOUT_INTEGER_LENGTH);
      options.timeoutMs = numberAt(thread, index);
      if (options.timeoutMs < 0) return fail(thread, MESSAGE_NEGATIVE_TIMEOUT, MESSAGE_NEGATIVE_TIMEOUT_LENGTH);
    } else if (word == WORD_COUNT && more >= 1) {
      if (!isIntegerArgument(thread, ++index)) return failNotAnInteger(thread);
      options.most = max<i64>(numberAt(thread, index), 0);
    } else if (word == WORD_STREAMS && more >= 1) {
      if (more & 1) {
        if (isPlain) return fail(thread, MESSAGE_UNBALANCED_STREAMS, MESSAGE_UNBALANCED_STREAMS_LENGTH);
        return fail(thread, MESSAGE_UNBALANCED_GROUP_STREAMS, MESSAGE_UNBALANCED_GROUP_STREAMS_LENGTH);
      }
      options.first = index + 1;
      options.streams = more >> 1;
    } else if (word == WORD_GROUP && more >= 2) {
      if (isPlain) return fail(thread, MESSAGE_GROUP_OPTION, MESSAGE_GROUP_OPTION_LENGTH);
      options.group = index + 1;
      index += 2;
    } else if (word == WORD_NOACK) {
      if (isPlain) return fail(thread, MESSAGE_NOACK_OPTION, MESSAGE_NOACK_OPTION_LENGTH);
      options.noAck = 1;
    } else {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
  }
  if (options.most == 0) options.most = u64.MAX_VALUE;
  return options.first == 0 ? fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH) : PROCEED;
}

export function readStreams(thread: Thread): i32 {
  const parsed = parseRead(thread);
  if (parsed != PROCEED) return parsed;
  const options = readOptionsOf(thread);
  const first = options.first;
  const cell = cellOfArgument(thread, first);
  if (!sameSlotUntil(thread, first, 1, first + options.streams)) return failCrossSlot(thread);
  const shard = shardOfCell(cell);
  // A command that can wait opens the shard, so that no entry arrives before it waits.
  const waits = options.timeoutMs >= 0 && mayWait(thread);
  const started = waits ? startWrite(thread, shard) : startRead(thread, shard);
  if (started != PROCEED) return started;
  const side = sideToRead(thread, shard, cell);
  const measure = beginMeasure(thread);
  let served: u32 = 0;
  for (let index = first; index < first + options.streams; index++) {
    const found = findNewEntries(thread, shard, side, index);
    if (found != PROCEED) return abandonMeasure(thread, found);
    if (measure.entries == 0) continue;
    served++;
    measure.bytes += keyBytesOf(argumentLength(thread, index)) + STREAM_REPLY_BYTES;
  }
  const start = thread.out;
  if (served == 0) {
    if (waits) {
      const replaced = replaceCommand(thread, shard, side);
      if (replaced != PROCEED) return replaced;
      thread.number = options.timeoutMs;
      return waitForElements(thread, shard, cell);
    }
    replyNullArray(thread);
  } else {
    const room = beginReply(thread, measure.bytes);
    if (room != PROCEED) return room;
    replyStreams(thread, shard, side, served);
  }
  if (!waits && !mayAnswer(thread, shard)) {
    dropReply(thread, start);
    return parkRead(thread, shard);
  }
  return endReply(thread, start);
}

/** Measures the new entries of a stream. Returns PROCEED, or what the command must return. */
function findNewEntries(thread: Thread, shard: Shard, side: Side, index: u32): i32 {
  const options = readOptionsOf(thread);
  const measure = measureOf(thread);
  const cursor = cursorOf(thread);
  const from = idAt(thread, 0);
  if (!openStream(thread, shard, side, index)) {
    if (!options.isWaiting) return refuseType(thread, shard);
    // As in Redis, the client continues to wait for a stream.
    measure.entries = 0;
    return PROCEED;
  }
  openCursor(cursor, targetOf(thread));
  const known = index + options.streams;
  if (isLetter(thread, known, GREATER)) return fail(thread, MESSAGE_NEW_ENTRIES_ID, MESSAGE_NEW_ENTRIES_ID_LENGTH);
  if (!findKnownId(thread, known, from)) return failStreamId(thread);
  if (increaseId(from)) seekFrom(cursor, from.ms, from.seq);
  measureNext(measure, cursor, options.most);
  return PROCEED;
}

/** Makes a stream the target of the command. Returns false if the key has another type. */
function openStream(thread: Thread, shard: Shard, side: Side, index: u32): bool {
  const key = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  const record = lookUp(thread, shard, side, hashKey(key, length), key, length);
  thread.pageSide = changetype<usize>(side);
  const target = targetOf(thread);
  setPage(thread, target, record);
  if (record != 0 && typeOf(record) != TYPE_STREAM) return false;
  openRoot(target);
  return true;
}

/** Returns the last ID that the client knows: `$` means all entries, and `+` all but the last one. */
function findKnownId(thread: Thread, index: u32, id: StreamId): bool {
  const end = <usize>targetOf(thread).end;
  if (isLetter(thread, index, DOLLAR)) {
    if (end == 0) setId(id, 0, 0);
    else setId(id, headAt(end).lastMs, headAt(end).lastSeq);
    return true;
  }
  if (!isLetter(thread, index, PLUS)) return parseId(thread, index, id, 0);
  const cursor = cursorOf(thread);
  seekLast(cursor);
  setId(id, 0, 0);
  if (cursor.at == 0) return true;
  setId(id, cursor.ms, cursor.seq);
  decreaseId(id);
  return true;
}

function isRelativeId(thread: Thread, index: u32): bool {
  return isLetter(thread, index, DOLLAR) || isLetter(thread, index, PLUS);
}

/** Appends the streams that have new entries. */
function replyStreams(thread: Thread, shard: Shard, side: Side, served: u32): void {
  const options = readOptionsOf(thread);
  const cursor = cursorOf(thread);
  const from = idAt(thread, 0);
  const isMap = isResp3(thread);
  if (isMap) replyMapHeader(thread, served);
  else replyArrayHeader(thread, served);
  // The same limits apply to the same entries again.
  const measure = beginMeasure(thread);
  for (let index = options.first; index < options.first + options.streams; index++) {
    findNewEntries(thread, shard, side, index);
    if (measure.entries == 0) continue;
    if (!isMap) replyArrayHeader(thread, 2);
    thread.out += writeBulk(thread.out, argumentAt(thread, index), keyBytesOf(argumentLength(thread, index)));
    seekFrom(cursor, from.ms, from.seq);
    replyEntries(thread, cursor, measure.entries, false);
  }
}

/**
 * Writes the command behind the output that JavaScript runs from now on while the client waits. It has a second BLOCK, which
 * marks that the client waits. IDs replace `$` and `+`, which would have another meaning later.
 */
function replaceCommand(thread: Thread, shard: Shard, side: Side): i32 {
  const options = readOptionsOf(thread);
  if (options.isWaiting) return PROCEED;
  const ids = options.first + options.streams;
  let hasNewest = false;
  let bytes: u64 = 64;
  for (let index: u32 = 0; index < thread.argc; index++) {
    if (index >= ids && isRelativeId(thread, index)) hasNewest = true;
    bytes += keyBytesOf(argumentLength(thread, index)) + ID_TEXT_BYTES + 32;
  }
  if (thread.out + bytes > thread.outLimit) {
    if (thread.out != outputWindow(thread)) return STOP_OUTPUT_FULL;
    return hasNewest ? fail(thread, MESSAGE_LONG_XREAD, MESSAGE_LONG_XREAD_LENGTH) : PROCEED;
  }
  const id = idAt(thread, 0);
  const text = changetype<usize>(idAt(thread, 2));
  const isMarked = thread.argc + 2 <= COMMAND_ARGUMENTS_MAX;
  let at = thread.out;
  at += writeArrayHeader(at, thread.argc + (isMarked ? 2 : 0));
  for (let index: u32 = 0; index < thread.argc; index++) {
    if (index >= ids && isRelativeId(thread, index)) {
      openStream(thread, shard, side, index - options.streams);
      openCursor(cursorOf(thread), targetOf(thread));
      findKnownId(thread, index, id);
      at += writeBulk(at, text, writeId(text, id.ms, id.seq));
    } else {
      at += writeBulk(at, argumentAt(thread, index), keyBytesOf(argumentLength(thread, index)));
    }
    if (index == 0 && isMarked) {
      store<u64>(text, BLOCK);
      at += writeBulk(at, text, 5);
      store<u8>(text, ZERO);
      at += writeBulk(at, text, 1);
    }
  }
  thread.needed = <u32>(at - thread.out);
  return PROCEED;
}
