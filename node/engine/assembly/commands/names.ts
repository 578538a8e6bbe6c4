/** Encodes command names and option words as numbers, and finds commands by name. */
import {
  KEYS_BEHIND_STREAMS,
  WORD_BLOCK,
  WORD_COUNT,
  WORD_GROUP,
  WORD_NOACK,
  WORD_STREAMS,
} from '../generated/constants';
import { ARGUMENT_BYTES, COMMAND_ENTRY_BYTES, COMMAND_TABLE, COMMAND_TABLE_ENTRIES, Thread } from '../arena-layout';
import { keyBytesOf, lengthInDatabase } from '../memory/key-length';
import { isInteger, parsedInteger } from '../resp/numbers';
import { commandName } from '../resp/texts';

/** Clears the bit that distinguishes lower-case letters from upper-case ones. */
const UPPER: u64 = 0xdfdfdfdfdfdfdfdf;

/** The entry of an argument in the list: its address (usize), and its length with its database (u32). */
// @ts-ignore: decorator
@inline
function argumentPlace(thread: Thread, index: u32): usize {
  return thread.argv + <usize>index * ARGUMENT_BYTES;
}
// @ts-ignore: decorator
@inline
export function setArgument(thread: Thread, index: u32, from: usize, length: u32): void {
  store<usize>(argumentPlace(thread, index), from);
  store<u32>(argumentPlace(thread, index), length, sizeof<usize>());
}
// @ts-ignore: decorator
@inline
export function argumentAt(thread: Thread, index: u32): usize {
  return load<usize>(argumentPlace(thread, index));
}
// @ts-ignore: decorator
@inline
export function argumentLength(thread: Thread, index: u32): u32 {
  return load<u32>(argumentPlace(thread, index), sizeof<usize>());
}

/** Returns the first 8 letters of a word in upper case, padded with zeros. */
// @ts-ignore: decorator
@inline
export function lettersOf(from: usize, length: u32): u64 {
  const bytes = load<u64>(from);
  // A byte whose five low bits are set keeps its sixth one. Otherwise 0x7f would become `_`.
  const letters = bytes & (UPPER | ((bytes & 0x1f1f1f1f1f1f1f1f) + 0x0101010101010101));
  return length >= 8 ? letters : letters & (((<u64>1) << (<u64>length << 3)) - 1);
}

/** Zeros and spaces look like padding. So a word that ends in one can't be a known word. */
// @ts-ignore: decorator
@inline
function endsInLetter(word: usize, length: u32): bool {
  return (load<u8>(word + length - 1) & 0xdf) >= 65;
}

/** Returns an option word of at most 8 letters as a number; 0 if no option has this form. */
export function optionAt(thread: Thread, index: u32): u64 {
  const length = argumentLength(thread, index);
  const word = argumentAt(thread, index);
  return length == 0 || length > 8 || !endsInLetter(word, length) ? 0 : lettersOf(word, length);
}

/** Whether an argument is an option of 9 to 16 letters. `low` and `high` contain 8 letters each. */
export function isLongOption(thread: Thread, index: u32, low: u64, high: u64): bool {
  const length = argumentLength(thread, index);
  const word = argumentAt(thread, index);
  if (length <= 8 || length > 16 || !endsInLetter(word, length)) return false;
  return lettersOf(word, 8) == low && lettersOf(word + 8, length - 8) == high;
}

// @ts-ignore: decorator
@inline
function placeOf(low: u64, high: u64): u32 {
  return <u32>(((low ^ (high * 31)) * 0x9e3779b97f4a7c15) >> 48) & (COMMAND_TABLE_ENTRIES - 1);
}

/** Flags of an entry. */
export const ENTRY_RUNS_HERE: u32 = 1;
export const ENTRY_WRITES: u32 = 2;
/** JavaScript runs some subcommands. */
export const ENTRY_CALLS: u32 = 4;
/** Scripts can't call the command. */
export const ENTRY_NO_SCRIPT: u32 = 8;
/** Three bits of the flags: the argument that contains the number of keys behind it, or 0. */
const COUNT_SHIFT: u32 = 4;
const COUNT_MASK: u32 = 7;
/** The keys are channels, which don't belong to a database. */
const ENTRY_CHANNELS: u32 = 128;

// An entry: letters 1 to 8, letters 9 to 16 (or those of `longNameEnd`), number + 1 (u16), arity (i16), flags (u8), positions of
// the first key (u8) and the last one (i8), distance between keys (u8).
export function defineCommand(command: u32, low: u64, high: u64, arity: i32, details: u32): void {
  let place = placeOf(low, high);
  let entry = COMMAND_TABLE + <usize>place * COMMAND_ENTRY_BYTES;
  while (load<u16>(entry, 16) != 0) {
    place = (place + 1) & (COMMAND_TABLE_ENTRIES - 1);
    entry = COMMAND_TABLE + <usize>place * COMMAND_ENTRY_BYTES;
  }
  store<u64>(entry, low);
  store<u64>(entry, high, 8);
  store<u16>(entry, <u16>(command + 1), 16);
  store<i16>(entry, <i16>arity, 18);
  store<u32>(entry, details, 20);
}

/** The last 8 letters of a name with more than 16. They are inverted, so they differ from those of shorter names. */
// @ts-ignore: decorator
@inline
function longNameEnd(name: usize, length: u32): u64 {
  return ~lettersOf(name + length - 8, 8);
}

/** Whether a name with more than 16 letters is that of a command with the same first and last ones. */
function hasMiddle(name: usize, length: u32, command: i32): bool {
  const known = commandName(command);
  if (<u32>load<u8>(known - 1) != length) return false;
  for (let at: u32 = 8; at < length - 8; at++) {
    if ((load<u8>(name + at) ^ load<u8>(known + at)) & 0xdf) return false;
  }
  return true;
}

/** Returns the entry of the command that the first argument names, or 0. */
export function findCommand(thread: Thread): usize {
  const length = argumentLength(thread, 0);
  if (length == 0) return 0;
  const name = argumentAt(thread, 0);
  if (!endsInLetter(name, length)) return 0;
  const isLong = length > 16;
  const low = lettersOf(name, length);
  const high = isLong ? longNameEnd(name, length) : length > 8 ? lettersOf(name + 8, length - 8) : 0;
  let place = placeOf(low, high);
  while (true) {
    const entry = COMMAND_TABLE + <usize>place * COMMAND_ENTRY_BYTES;
    if (load<u16>(entry, 16) == 0) return 0;
    if (load<u64>(entry) == low && load<u64>(entry, 8) == high) {
      return isLong && !hasMiddle(name, length, <i32>load<u16>(entry, 16) - 1) ? 0 : entry;
    }
    place = (place + 1) & (COMMAND_TABLE_ENTRIES - 1);
  }
}

/**
 * Adds the database of the connection to the lengths of all keys of the current command
 * (memory/key-length.ts). `entry` is the command's place in the table. So commands need no code for
 * databases. Only keys behind an option, such as STORE, need `addDatabaseAt`.
 */
// @ts-ignore: decorator
@inline
export function addDatabase(thread: Thread, entry: usize): void {
  if (thread.database != 0) addDatabaseToKeys(thread, entry);
}

/**
 * Returns the argument with the first key at a fixed position, or behind the word STREAMS; 0 if there is none. `entry` is
 * the command's place in the table. A command with an invalid number of keys has none, and replies with its error on any node.
 */
export function firstKeyOf(thread: Thread, entry: usize): u32 {
  const first = <u32>load<u8>(entry, 21);
  if (first == KEYS_BEHIND_STREAMS) return firstStreamOf(thread);
  const counter = counterOf(entry);
  return counter != 0 && first == counter + 1 && countedKeys(thread, counter) <= 0 ? 0 : first;
}

/** Returns the argument that contains the number of keys behind it, or 0. */
// @ts-ignore: decorator
@inline
export function counterOf(entry: usize): u32 {
  return (<u32>load<u8>(entry, 20) >> COUNT_SHIFT) & COUNT_MASK;
}

/** Returns the number of keys that a command names; 0: it is no number. */
export function countedKeys(thread: Thread, counter: u32): i64 {
  if (counter >= thread.argc) return 0;
  const from = argumentAt(thread, counter);
  const length = argumentLength(thread, counter);
  return isInteger(from, length) ? parsedInteger(from, length) : 0;
}

/** Returns the argument with the last of these keys. */
export function lastKeyOf(thread: Thread, entry: usize, first: u32): i32 {
  if (load<u8>(entry, 21) == KEYS_BEHIND_STREAMS) return <i32>(first + ((thread.argc - first) >> 1)) - 1;
  const last = <i32>load<i8>(entry, 22);
  return last < 0 ? <i32>thread.argc + last : last;
}

/** Finds the first key of XREAD and XREADGROUP, as command-table/stream-keys.ts does. */
function firstStreamOf(thread: Thread): u32 {
  for (let index: u32 = 1; index + 2 < thread.argc; index++) {
    const word = optionAt(thread, index);
    if (word == WORD_STREAMS) return index + 1;
    if (word == WORD_GROUP) index += 2;
    else if (word == WORD_BLOCK || word == WORD_COUNT) index++;
    else if (word != WORD_NOACK) return 0;
  }
  return 0;
}

function addDatabaseToKeys(thread: Thread, entry: usize): void {
  const flags = <u32>load<u8>(entry, 20);
  if (flags & ENTRY_CHANNELS) return;
  const counter = counterOf(entry);
  const first = firstKeyOf(thread, entry);
  const step = max<u32>(load<u8>(entry, 23), 1);
  // Without keys at fixed positions, the first one is behind their number.
  if (first != 0 && (counter == 0 || first < counter)) {
    const end = lastKeyOf(thread, entry, first);
    for (let index = first; <i32>index <= end; index += step) addDatabaseAt(thread, index);
  }
  if (counter == 0) return;
  const keys = countedKeys(thread, counter);
  for (let key: i64 = 0, index = counter + 1; key < keys && index < thread.argc; key++, index += step) {
    addDatabaseAt(thread, index);
  }
}

export function addDatabaseAt(thread: Thread, index: u32): void {
  if (index >= thread.argc) return;
  const length = lengthInDatabase(keyBytesOf(argumentLength(thread, index)), thread.database);
  setArgument(thread, index, argumentAt(thread, index), length);
}
