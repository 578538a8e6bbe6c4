/**
 * Parses requests of the Redis protocol: multi-bulk frames and inline commands, with the limits and
 * errors of Redis.
 *
 * The result depends only on the bytes, never on how they are split into chunks. If a command with
 * many arguments is incomplete, its connection stores a checkpoint. So the next call parses only
 * the new bytes.
 */
import {
  ARGUMENTS_MAX,
  COMMAND_ARGUMENTS_MAX,
  LINE_BYTES_MAX,
  MESSAGE_EXPECTED_DOLLAR,
  MESSAGE_EXPECTED_DOLLAR_LENGTH,
  MESSAGE_INVALID_BULK,
  MESSAGE_INVALID_BULK_LENGTH,
  MESSAGE_INVALID_MULTIBULK,
  MESSAGE_INVALID_MULTIBULK_LENGTH,
  MESSAGE_OUT_OF_MEMORY,
  MESSAGE_OUT_OF_MEMORY_LENGTH,
  MESSAGE_QUOTE_END,
  MESSAGE_QUOTE_END_LENGTH,
  MESSAGE_TOO_BIG_BULK,
  MESSAGE_TOO_BIG_BULK_LENGTH,
  MESSAGE_TOO_BIG_INLINE,
  MESSAGE_TOO_BIG_INLINE_LENGTH,
  MESSAGE_TOO_BIG_MULTIBULK,
  MESSAGE_TOO_BIG_MULTIBULK_LENGTH,
  MESSAGE_UNBALANCED,
  MESSAGE_UNBALANCED_LENGTH,
  PAYLOAD_OVERHEAD_BYTES,
} from '../generated/constants';
import { ARGUMENT_BYTES, header, INLINE_ARGUMENTS, inlineArguments, KIND_BUFFERS, numberScratch, Thread } from '../arena-layout';
import { setArgument } from '../commands/names';
import { allocate, free } from '../memory/allocator';
import { mayUseReserve } from '../memory/runs';
import { splitLine } from './inline';
import { isInteger, parsedInteger } from './numbers';
import { replyText } from './write-reply';

export const PARSED: i32 = 0;
/** An empty line or frame. `thread.next` is behind it. */
export const NOTHING: i32 = 1;
export const INCOMPLETE: i32 = 2;
export const BROKEN: i32 = 3;

/** An incomplete command stores a checkpoint from this number of arguments on. */
const CHECKPOINT_ARGUMENTS: u32 = 16;

/** The state of a connection in the arena. */
@unmanaged
export class Connection {
  /** Version of the Redis protocol: 2 or 3. */
  protocol: u32;
  /**
   * Where the next argument of an incomplete command begins, counted from its first byte; 0 if
   * there is no checkpoint.
   */
  checkpoint: u32;
  /** Number of arguments after the checkpoint. */
  argumentsLeft: u32;
  /** Reference to a reply that is sent in pieces (resp/pieces.ts), and the length of its command. */
  pieces: u32;
  piecesCommandBytes: u32;
  /** 1: the connection can read copies of shards that other nodes lead. */
  readOnly: u8;
  /** 1: long commands run in slices (slices.ts). */
  runsSlices: u8;
  /** The database that SELECT has chosen. */
  database: u16;
  /** 1: some writes of the connection are unresolved, so its reads must see them. */
  unresolved: u16;
  /** Number of the shard that the connection holds between two slices, plus 1; 0 if there is none. */
  held: u16;
  /** Reference to the state of MULTI and WATCH (transactions/transaction.ts), or 0. */
  transaction: u32;
}

// @ts-ignore: decorator
@inline
export function connectionOf(thread: Thread): Connection {
  return changetype<Connection>(thread.connection);
}

/** Parses the command at `thread.position`. */
export function parseCommand(thread: Thread): i32 {
  const start = thread.position;
  if (load<u8>(start) != 42) return parseInline(thread);
  const connection = connectionOf(thread);
  // End of the command, if a checkpoint has found it.
  let behind: usize = 0;
  if (connection.checkpoint != 0) {
    const seen = checkRest(thread, connection);
    if (seen != PARSED) return seen;
    behind = thread.next;
  }
  // Most commands have fewer than ten arguments.
  let count: u32 = 0;
  let at = start + 1;
  const digit = <u32>load<u8>(start, 1) - 48;
  if (start + 4 <= thread.end && digit <= 9 && load<u16>(start, 2) == 0x0a0d) {
    count = digit;
    at = start + 4;
  } else {
    const read = readCount(thread, at);
    if (read != PARSED) return read;
    const value = <i64>load<i64>(numberScratch(thread));
    at = thread.next;
    if (value > <i64>ARGUMENTS_MAX) return failProtocol(thread, MESSAGE_INVALID_MULTIBULK, MESSAGE_INVALID_MULTIBULK_LENGTH);
    count = value <= 0 ? 0 : <u32>value;
  }
  if (count == 0) {
    thread.next = at;
    return NOTHING;
  }
  if (count > thread.argvCapacity) {
    if (behind == 0) {
      const whole = firstLook(thread, at, count);
      if (whole != PARSED) return whole;
      behind = thread.next;
    }
    if (count > COMMAND_ARGUMENTS_MAX) {
      // This command will be refused or packed, so its arguments aren't needed.
      thread.argc = count;
      thread.next = behind;
      return PARSED;
    }
    if (!growArguments(thread, count)) {
      return failProtocol(thread, MESSAGE_OUT_OF_MEMORY, MESSAGE_OUT_OF_MEMORY_LENGTH);
    }
  }
  return parseArguments(thread, at, count);
}

/**
 * For a parsed command with too many arguments. `argv` gets two entries: the name, and the rest of the frame.
 * Returns false for an inline command.
 */
export function packArguments(thread: Thread): bool {
  let at = thread.position;
  if (load<u8>(at) != 42) return false;
  const count = thread.argc;
  const behind = thread.next;
  while (load<u8>(at) != 13) at++;
  parseArguments(thread, at + 2, 1);
  setArgument(thread, 1, thread.next, <u32>(behind - thread.next));
  thread.argc = count;
  thread.next = behind;
  return true;
}

/** Fills `argv` with `count` arguments. The first one begins at `from`. */
function parseArguments(thread: Thread, from: usize, count: u32): i32 {
  const end = thread.end;
  let at = from;
  for (let index: u32 = 0; index < count; index++) {
    let length: u32;
    // Most lengths have one or two digits.
    const head = at + 6 <= end ? load<u32>(at) : 0;
    const first = ((head >> 8) & 255) - 48;
    const second = ((head >> 16) & 255) - 48;
    if ((head & 0xff0000ff) == 0x0d000024 && first - 1 <= 8 && second <= 9 && load<u8>(at, 4) == 10) {
      length = first * 10 + second;
      at += 5;
    } else if ((head & 0xffff00ff) == 0x0a0d0024 && first <= 9) {
      length = first;
      at += 4;
    } else {
      const read = readBulkHead(thread, at);
      if (read != PARSED) {
        if (read == INCOMPLETE) leaveCheckpoint(thread, at, index, count);
        return read;
      }
      length = load<u32>(numberScratch(thread));
      at = thread.next;
    }
    if (length + 2 > end - at) {
      thread.needed = <u32>(at + length + 2 - thread.position);
      const headBytes = headBytesOf(at);
      leaveCheckpoint(thread, at - headBytes, index, count);
      return INCOMPLETE;
    }
    setArgument(thread, index, at, length);
    at += length + 2;
  }
  thread.argc = count;
  thread.next = at;
  return PARSED;
}

/** Length of the header line that ends before `at`. */
function headBytesOf(at: usize): usize {
  let start = at - 3;
  while (load<u8>(start) != 36) start--;
  return at - start;
}

function leaveCheckpoint(thread: Thread, at: usize, index: u32, count: u32): void {
  if (index < CHECKPOINT_ARGUMENTS) return;
  const connection = connectionOf(thread);
  connection.checkpoint = <u32>(at - thread.position);
  connection.argumentsLeft = count - index;
}

/** Checks whether all arguments have arrived, before memory for many of them is allocated. */
function firstLook(thread: Thread, at: usize, count: u32): i32 {
  const connection = connectionOf(thread);
  connection.checkpoint = <u32>(at - thread.position);
  connection.argumentsLeft = count;
  return checkRest(thread, connection);
}

/**
 * Continues at the checkpoint. If the command is complete, returns PARSED, sets `thread.next` to
 * its end and removes the checkpoint.
 */
function checkRest(thread: Thread, connection: Connection): i32 {
  const end = thread.end;
  let at = thread.position + connection.checkpoint;
  let left = connection.argumentsLeft;
  while (left > 0) {
    let result = PARSED;
    let next: usize = 0;
    if (at >= end) {
      thread.needed = <u32>(at + 1 - thread.position);
      result = INCOMPLETE;
    } else {
      result = readBulkHead(thread, at);
      if (result == PARSED) {
        const bytes = load<u32>(numberScratch(thread)) + 2;
        next = thread.next + bytes;
        if (bytes > end - thread.next) {
          thread.needed = <u32>(next - thread.position);
          result = INCOMPLETE;
        }
      }
    }
    if (result != PARSED) {
      connection.checkpoint = result == INCOMPLETE ? <u32>(at - thread.position) : 0;
      connection.argumentsLeft = left;
      return result;
    }
    at = next;
    left--;
  }
  connection.checkpoint = 0;
  thread.next = at;
  return PARSED;
}

/**
 * Reads the number of arguments after the `*` at `at - 1`. Sets `thread.next` to the end of the
 * line.
 */
function readCount(thread: Thread, at: usize): i32 {
  const line = lineEnd(thread, at - 1);
  if (line == 0) return incompleteLine(thread, at - 1, MESSAGE_TOO_BIG_MULTIBULK, MESSAGE_TOO_BIG_MULTIBULK_LENGTH);
  const length = <u32>(line - at);
  if (!isNumberLine(at, length)) return failProtocol(thread, MESSAGE_INVALID_MULTIBULK, MESSAGE_INVALID_MULTIBULK_LENGTH);
  store<i64>(numberScratch(thread), parsedInteger(at, length));
  thread.next = line + 2;
  return PARSED;
}

/**
 * Reads the length of the bulk string whose header line begins at `at`. Sets `thread.next` to its
 * first byte.
 */
function readBulkHead(thread: Thread, at: usize): i32 {
  const line = lineEnd(thread, at);
  if (line == 0) return incompleteLine(thread, at, MESSAGE_TOO_BIG_BULK, MESSAGE_TOO_BIG_BULK_LENGTH);
  if (load<u8>(at) != 36) return failExpectedDollar(thread, load<u8>(at));
  const length = <u32>(line - at) - 1;
  if (!isNumberLine(at + 1, length)) return failProtocol(thread, MESSAGE_INVALID_BULK, MESSAGE_INVALID_BULK_LENGTH);
  const value = parsedInteger(at + 1, length);
  const most = <i64>max(header().valueBytesMax, header().keyBytesMax) + PAYLOAD_OVERHEAD_BYTES;
  if (value < 0 || value > most) return failProtocol(thread, MESSAGE_INVALID_BULK, MESSAGE_INVALID_BULK_LENGTH);
  store<u32>(numberScratch(thread), <u32>value);
  thread.next = line + 2;
  return PARSED;
}

/** Redis 7 accepts any byte behind the CR. But the parsers in JavaScript must see the same commands. */
function isNumberLine(at: usize, length: u32): bool {
  return isInteger(at, length) && load<u8>(at + length, 1) == 10;
}

/** Returns the address of the CR that ends the line, or 0 if the CR or its LF is missing. */
function lineEnd(thread: Thread, from: usize): usize {
  const end = min(thread.end, from + LINE_BYTES_MAX + 1);
  for (let at = from; at < end; at++) {
    if (load<u8>(at) == 13) return at + 2 <= thread.end ? at : 0;
  }
  return 0;
}

function incompleteLine(thread: Thread, from: usize, offset: u32, length: u32): i32 {
  const there = thread.end - from;
  // A line that only lacks its LF isn't too long.
  if (there > LINE_BYTES_MAX + 1) return failProtocol(thread, offset, length);
  if (there == LINE_BYTES_MAX + 1 && load<u8>(thread.end - 1) != 13) {
    return failProtocol(thread, offset, length);
  }
  thread.needed = <u32>(thread.end + 1 - thread.position);
  return INCOMPLETE;
}

function failProtocol(thread: Thread, offset: u32, length: u32): i32 {
  connectionOf(thread).checkpoint = 0;
  replyText(thread, offset, length);
  return BROKEN;
}

function failExpectedDollar(thread: Thread, byte: u8): i32 {
  failProtocol(thread, MESSAGE_EXPECTED_DOLLAR, MESSAGE_EXPECTED_DOLLAR_LENGTH);
  // A line break would end the reply too early.
  store<u8>(thread.out++, byte == 13 || byte == 10 ? 32 : byte);
  return failProtocol(thread, MESSAGE_QUOTE_END, MESSAGE_QUOTE_END_LENGTH);
}

function parseInline(thread: Thread): i32 {
  const start = thread.position;
  const end = min(thread.end, start + LINE_BYTES_MAX + 1);
  let at = start;
  while (at < end && load<u8>(at) != 10) at++;
  if (at == end) {
    if (end - start > LINE_BYTES_MAX) return failProtocol(thread, MESSAGE_TOO_BIG_INLINE, MESSAGE_TOO_BIG_INLINE_LENGTH);
    thread.needed = <u32>(thread.end + 1 - start);
    return INCOMPLETE;
  }
  thread.next = at + 1;
  const stop = at > start && load<u8>(at - 1) == 13 ? at - 1 : at;
  const words = splitLine(thread, start, stop);
  if (words < 0) return failProtocol(thread, MESSAGE_UNBALANCED, MESSAGE_UNBALANCED_LENGTH);
  thread.argc = <u32>words;
  return words == 0 ? NOTHING : PARSED;
}

/** Makes room for `count` arguments in `argv`. Returns false if there is no memory. */
export function growArguments(thread: Thread, count: u32): bool {
  if (count <= thread.argvCapacity) return true;
  dropArguments(thread);
  const bytes = count * <u32>ARGUMENT_BYTES;
  const argv = allocate(thread, bytes, KIND_BUFFERS, mayUseReserve(bytes));
  if (argv == 0) return false;
  thread.argv = argv;
  thread.argvCapacity = count;
  return true;
}

/** Frees a long list of arguments, and returns to the thread's own list. */
export function dropArguments(thread: Thread): void {
  if (thread.argvCapacity > INLINE_ARGUMENTS) {
    free(thread, thread.argv, thread.argvCapacity * <u32>ARGUMENT_BYTES, KIND_BUFFERS);
  }
  thread.argv = inlineArguments(thread);
  thread.argvCapacity = INLINE_ARGUMENTS;
}
