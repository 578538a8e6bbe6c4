/**
 * What commands share that wait until a collection has elements, as BLPOP does. Such a command first runs like one
 * that doesn't wait. If it finds nothing, it calls `waitForElements`, and JavaScript runs it again after elements
 * have arrived (node/resp/waiting-clients.ts). Commands in transactions and scripts don't wait.
 */
import {
  MESSAGE_LONG_TIMEOUT,
  MESSAGE_LONG_TIMEOUT_LENGTH,
  MESSAGE_NEGATIVE_TIMEOUT,
  MESSAGE_NEGATIVE_TIMEOUT_LENGTH,
  MESSAGE_TIMEOUT,
  MESSAGE_TIMEOUT_LENGTH,
  PARK_EMPTY,
  STOP_OUTPUT_FULL,
  STOP_PARK,
} from '../generated/constants';
import { numberScratch, outputWindow, Thread } from '../arena-layout';
import { fail, PROCEED } from '../commands/command-access';
import { argumentAt, argumentLength } from '../commands/names';
import { keyBytesOf } from '../memory/key-length';
import { parseDouble } from '../resp/double';
import { writeArrayHeader, writeBulk } from '../resp/write-reply';
import { arrivalsIn, Cell } from '../twin/cell';
import { addressOfShard, Shard } from '../twin/shard';

/** Redis accepts as many seconds as fit into 63 bits in milliseconds. */
const SECONDS_MAX: u64 = 9223372036854775;
const DOT: u32 = 46;
const MINUS: u32 = 45;
const LETTER_X: u32 = 120;
/** Longest time-out with an exponent. A double needs no more characters. */
const EXPONENT_TIMEOUT_BYTES_MAX: u32 = 32;
/** The port `any` reads only so many bytes of a time-out (`timeoutBytesMax` in node/runtime/limits.ts). */
const TIMEOUT_BYTES_MAX: u32 = 5119;

/**
 * Parses a time-out in seconds, which can have decimals. Stores it in `thread.number` as milliseconds, rounded up
 * (0: wait without a limit). Returns PROCEED, or what the command must return.
 */
export function parseTimeout(thread: Thread, index: u32): i32 {
  if (argumentLength(thread, index) > TIMEOUT_BYTES_MAX) return fail(thread, MESSAGE_TIMEOUT, MESSAGE_TIMEOUT_LENGTH);
  const end = argumentAt(thread, index) + argumentLength(thread, index);
  let at = argumentAt(thread, index);
  const isNegative = at < end && load<u8>(at) == MINUS;
  if (isNegative) at++;
  let seconds: u64 = 0;
  let thousandths: u64 = 0;
  /** What the next decimal is worth, in thousandths. */
  let worth: u64 = 0;
  let hasDot = false;
  let digits: u32 = 0;
  let rest: u32 = 0;
  for (; at < end; at++) {
    const byte = <u32>load<u8>(at);
    if (byte == DOT && !hasDot) {
      hasDot = true;
      worth = 100;
      continue;
    }
    const digit = byte - 48;
    if (digit > 9) return parseOtherTimeout(thread, index);
    digits++;
    if (!hasDot) {
      seconds = min<u64>(seconds * 10 + digit, SECONDS_MAX + 1);
    } else {
      thousandths += worth * digit;
      if (worth == 0) rest |= digit;
      worth /= 10;
    }
  }
  if (digits == 0) return fail(thread, MESSAGE_TIMEOUT, MESSAGE_TIMEOUT_LENGTH);
  if (seconds > SECONDS_MAX) return fail(thread, MESSAGE_LONG_TIMEOUT, MESSAGE_LONG_TIMEOUT_LENGTH);
  const milliseconds = seconds * 1000 + thousandths + (rest == 0 ? 0 : 1);
  if (isNegative && milliseconds > 0) {
    return fail(thread, MESSAGE_NEGATIVE_TIMEOUT, MESSAGE_NEGATIVE_TIMEOUT_LENGTH);
  }
  thread.number = milliseconds;
  return PROCEED;
}

/** Parses a time-out such as `5e-05`, which is how many languages print small numbers. The port `any` can't read hexadecimal ones. */
function parseOtherTimeout(thread: Thread, index: u32): i32 {
  const from = argumentAt(thread, index);
  const length = argumentLength(thread, index);
  let isDecimal = length <= EXPONENT_TIMEOUT_BYTES_MAX;
  for (let at: u32 = 0; isDecimal && at < length; at++) isDecimal = (<u32>load<u8>(from + at) | 32) != LETTER_X;
  const seconds = isDecimal ? parseDouble(from, length, false, numberScratch(thread)) : NaN;
  if (isNaN(seconds)) return fail(thread, MESSAGE_TIMEOUT, MESSAGE_TIMEOUT_LENGTH);
  if (seconds < 0) return fail(thread, MESSAGE_NEGATIVE_TIMEOUT, MESSAGE_NEGATIVE_TIMEOUT_LENGTH);
  if (seconds >= <f64>SECONDS_MAX) return fail(thread, MESSAGE_LONG_TIMEOUT, MESSAGE_LONG_TIMEOUT_LENGTH);
  thread.number = <i64>ceil(seconds * 1000);
  return PROCEED;
}

/** Whether a command can wait here. Otherwise it replies that there is nothing. */
// @ts-ignore: decorator
@inline
export function mayWait(thread: Thread): bool {
  return thread.transaction == 0;
}

/**
 * Whether the client waits already, and runs the command again. Keys of other types are then like absent ones, as in
 * Redis. `index`: the time-out, which `parseTimeout` has accepted.
 */
// @ts-ignore: decorator
@inline
export function isWaiting(thread: Thread, index: u32): bool {
  return load<u8>(argumentAt(thread, index)) == MINUS;
}

/**
 * Lets a command with a time-out at `index` wait. From now on, JavaScript runs it with the time-out `-0`, which marks
 * that the client waits. All versions of r_db accept this number.
 */
export function waitAndMark(thread: Thread, shard: Shard, cell: Cell, index: u32): i32 {
  if (!isWaiting(thread, index)) {
    const mark = numberScratch(thread);
    store<u16>(mark, 0x302d);
    const replaced = replaceCommand(thread, index, mark, 2);
    if (replaced != PROCEED) return replaced;
  }
  return waitForElements(thread, shard, cell);
}

/**
 * Writes the command behind the output, with another text as argument `changed`. JavaScript runs this command when
 * the client has waited. Without room, the command stays as it is.
 */
function replaceCommand(thread: Thread, changed: u32, text: usize, length: u32): i32 {
  let bytes: u64 = 64;
  for (let index: u32 = 0; index < thread.argc; index++) bytes += keyBytesOf(argumentLength(thread, index)) + 16;
  if (thread.out + bytes > thread.outLimit) return thread.out == outputWindow(thread) ? PROCEED : STOP_OUTPUT_FULL;
  let at = thread.out;
  at += writeArrayHeader(at, thread.argc);
  for (let index: u32 = 0; index < thread.argc; index++) {
    if (index == changed) at += writeBulk(at, text, length);
    else at += writeBulk(at, argumentAt(thread, index), keyBytesOf(argumentLength(thread, index)));
  }
  thread.needed = <u32>(at - thread.out);
  return PROCEED;
}

/**
 * Lets a command wait that has found no elements. `parseTimeout` has stored its time-out. The shard must still be
 * open, so that no elements can arrive before their number is read.
 */
export function waitForElements(thread: Thread, shard: Shard, cell: Cell): i32 {
  thread.shardAddress = addressOfShard(shard);
  thread.reason = PARK_EMPTY;
  thread.address = <usize>thread.slot;
  thread.length = <u32>min<i64>(thread.number, u32.MAX_VALUE);
  thread.offset = arrivalsIn(cell);
  return STOP_PARK;
}
