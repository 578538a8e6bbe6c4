/**
 * KEYS and SCAN in a transaction or a script. Like all their commands, they are executed in one step and see the writes before
 * them. So all keys that can match must be in one slot, and there can't be too many. SCAN returns all of them and the cursor 0.
 */
import {
  CMD_KEYS,
  CMD_SCAN,
  LISTED_KEYS_MAX,
  MESSAGE_INVALID_CURSOR,
  MESSAGE_INVALID_CURSOR_LENGTH,
  MESSAGE_LONG_KEYS,
  MESSAGE_LONG_KEYS_IN_SCRIPT,
  MESSAGE_LONG_KEYS_IN_SCRIPT_LENGTH,
  MESSAGE_LONG_KEYS_LENGTH,
  MESSAGE_SYNTAX,
  MESSAGE_SYNTAX_LENGTH,
  SCRIPT_LISTED_KEYS_MAX,
  STOP_OUTPUT_FULL,
  WORD_COUNT,
  WORD_HASH,
  WORD_LIST,
  WORD_MATCH,
  WORD_SET,
  WORD_STREAM,
  WORD_STRING,
  WORD_TYPE,
  WORD_ZSET,
} from '../generated/constants';
import { Thread } from '../arena-layout';
import {
  countMatchWork,
  countSearchWork,
  fail,
  parkRead,
  PROCEED,
  REPLIED,
  sideToRead,
  startRead,
} from '../commands/command-access';
import { argumentAt, argumentLength, optionAt } from '../commands/names';
import { mayAnswer } from '../gate';
import { equalBytes } from '../memory/bytes';
import { slotOf } from '../memory/hash';
import { databaseOf, keyBytesOf, slotOfDatabase } from '../memory/key-length';
import { exceedsMatchSteps, isPlainByte, matchesGlob } from '../memory/match-glob';
import { toAddress } from '../memory/references';
import { isInteger, parsedInteger } from '../resp/numbers';
import { writeArrayHeader, writeBulk } from '../resp/write-reply';
import { cellOfSlot, countersOf, shardOfCell } from '../twin/cell';
import { addressOfTable, nextTable, recordAt, Table, tableAt } from '../twin/hash-table';
import { isExpired, keyLength, keyOf } from '../twin/record';
import {
  TYPE_HASH,
  TYPE_LIST,
  TYPE_MAX,
  TYPE_SET,
  TYPE_SORTED_SET,
  TYPE_STREAM,
  TYPE_STRING,
  typeOf,
} from '../twin/record-type';
import { tablesOf } from '../twin/table-directory';

const STAR: u32 = 42;
const OPEN: u32 = 123;
const CLOSE: u32 = 125;

/** Room for the header of the reply, whose length is known at the end. */
const HEADER_BYTES: u32 = 16;
/** Length of the reply of SCAN before its keys. */
const PAGE_HEADER_BYTES: u32 = 11;
/** Keys of all types. */
const ANY_TYPE: u32 = TYPE_MAX + 1;
/** No key has this type. */
const NO_TYPE: u32 = TYPE_MAX + 2;
/** Room for the header and the end of a key. */
const KEY_SLACK: u32 = 48;

/**
 * Returns the slot of all keys that can match the pattern in the first argument; -1 if they can be in several ones. In
 * database 0, the pattern must begin with a complete `{tag}`, perhaps behind other plain text.
 */
export function slotOfPattern(thread: Thread): i32 {
  if (thread.database != 0) return <i32>slotOfDatabase(thread.database);
  const pattern = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  const plain = plainLength(pattern, length);
  if (plain == length) return <i32>slotOf(pattern, length);
  let open: u32 = 0;
  while (open < plain && load<u8>(pattern + open) != OPEN) open++;
  let close = open + 1;
  while (close < plain && load<u8>(pattern + close) != CLOSE) close++;
  // Without a text between the braces, the whole key decides about its slot.
  return close < plain && close > open + 1 ? <i32>slotOf(pattern, length) : -1;
}

/** Returns the length of the text before the first special character. */
function plainLength(pattern: usize, length: u32): u32 {
  let at: u32 = 0;
  while (at < length && isPlainByte(load<u8>(pattern + at))) at++;
  return at;
}

/** Whether `listKeys` executes the current command in a transaction or a script. */
export function listsKeys(thread: Thread): bool {
  return thread.command == CMD_KEYS || (thread.command == CMD_SCAN && thread.database != 0);
}

/** Replies with the matching keys. `slotOfPattern` has returned their slot. */
export function listKeys(thread: Thread, isInScript: bool): i32 {
  if (thread.command == CMD_KEYS) return listMatching(thread, 1, ANY_TYPE, isInScript);
  let pattern: u32 = 0;
  let type = ANY_TYPE;
  const cursor = argumentAt(thread, 1);
  const length = argumentLength(thread, 1);
  if (!isInteger(cursor, length) || parsedInteger(cursor, length) < 0) {
    return fail(thread, MESSAGE_INVALID_CURSOR, MESSAGE_INVALID_CURSOR_LENGTH);
  }
  for (let index: u32 = 2; index < thread.argc; index += 2) {
    const word = optionAt(thread, index);
    if (index + 1 == thread.argc || (word != WORD_MATCH && word != WORD_COUNT && word != WORD_TYPE)) {
      return fail(thread, MESSAGE_SYNTAX, MESSAGE_SYNTAX_LENGTH);
    }
    if (word == WORD_MATCH) pattern = index + 1;
    if (word == WORD_TYPE) type = typeAt(thread, index + 1);
  }
  const start = thread.out;
  const result = listMatching(thread, pattern, type, isInScript);
  if (result != PROCEED) return result;
  memory.copy(start + PAGE_HEADER_BYTES, start, thread.out - start);
  // An array of two elements, whose first one is the cursor 0.
  store<u32>(start, 0x0a0d322a);
  store<u32>(start, 0x0a0d3124, 4);
  store<u8>(start, 48, 8);
  store<u16>(start, 0x0a0d, 9);
  thread.out += PAGE_HEADER_BYTES;
  return PROCEED;
}

function typeAt(thread: Thread, index: u32): u32 {
  const word = optionAt(thread, index);
  if (word == WORD_STRING) return TYPE_STRING;
  if (word == WORD_LIST) return TYPE_LIST;
  if (word == WORD_SET) return TYPE_SET;
  if (word == WORD_ZSET) return TYPE_SORTED_SET;
  if (word == WORD_HASH) return TYPE_HASH;
  return word == WORD_STREAM ? TYPE_STREAM : NO_TYPE;
}

/** `pattern`: the argument with the pattern; 0: all keys. */
function listMatching(thread: Thread, pattern: u32, type: u32, isInScript: bool): i32 {
  thread.slot = <u32>slotOfPattern(thread);
  const cell = cellOfSlot(thread.slot);
  const shard = shardOfCell(cell);
  const started = startRead(thread, shard);
  if (started != PROCEED) return started;
  const plain = plainLength(argumentAt(thread, pattern), argumentLength(thread, pattern));
  countMatchWork(thread, plain);
  const counters = countersOf(cell);
  const records = counters.keys + counters.pages;
  if (records > (isInScript ? SCRIPT_LISTED_KEYS_MAX : LISTED_KEYS_MAX)) return failLongSearch(thread, isInScript);
  // The longest search counts as half of the work of a transaction.
  countSearchWork(thread, records >> 2);
  const side = sideToRead(thread, shard, cell);
  const start = thread.out;
  thread.out += HEADER_BYTES;
  thread.length = 0;
  thread.number = 0;
  const entries: u32 = 1 << side.depth;
  let index: u32 = 0;
  while (index < entries) {
    let table = tableAt(toAddress(load<u32>(tablesOf(side) + (<usize>index << 2))));
    index += <u32>1 << (side.depth - table.depth);
    while (addressOfTable(table) != 0) {
      const stop = listTable(thread, table, pattern, plain, type);
      if (stop != PROCEED) {
        countMatchWork(thread, thread.number);
        thread.out = start;
        return stop == STOP_OUTPUT_FULL ? stop : failLongSearch(thread, isInScript);
      }
      table = nextTable(table);
    }
  }
  countMatchWork(thread, thread.number);
  if (!mayAnswer(thread, shard)) {
    thread.out = start;
    return parkRead(thread, shard);
  }
  const header = writeArrayHeader(start, thread.length);
  memory.copy(start + header, start + HEADER_BYTES, thread.out - start - HEADER_BYTES);
  thread.out -= HEADER_BYTES - header;
  return PROCEED;
}

function failLongSearch(thread: Thread, isInScript: bool): i32 {
  if (isInScript) return fail(thread, MESSAGE_LONG_KEYS_IN_SCRIPT, MESSAGE_LONG_KEYS_IN_SCRIPT_LENGTH);
  return fail(thread, MESSAGE_LONG_KEYS, MESSAGE_LONG_KEYS_LENGTH);
}

/**
 * Adds the matching keys of one table. Counts them in `thread.length`, and the steps of comparisons in
 * `thread.number`. Returns STOP_OUTPUT_FULL without room for them, and REPLIED after too many steps.
 * `plain`: the `plainLength` of the pattern.
 */
function listTable(thread: Thread, table: Table, argument: u32, plain: u32, type: u32): i32 {
  if (table.live == 0) return PROCEED;
  const pattern = argumentAt(thread, argument);
  const length = argumentLength(thread, argument);
  const isAll = argument == 0 || (length == 1 && load<u8>(pattern) == STAR);
  const slots = table.groups << 4;
  for (let index: u32 = 0; index < slots; index++) {
    const record = recordAt(table, index);
    if (record == 0 || databaseOf(keyLength(record)) != thread.database) continue;
    if (isExpired(record, thread.nowMs) || (type != ANY_TYPE && typeOf(record) != type)) continue;
    const key = keyOf(record);
    const bytes = keyBytesOf(keyLength(record));
    if (!isAll) {
      if (bytes < plain) continue;
      const hasStart = equalBytes(key, pattern, plain);
      thread.number += <i64>(plain >> 3);
      const matches = hasStart && matchesGlob(thread, pattern, length, key, bytes, plain);
      if (exceedsMatchSteps(thread)) return REPLIED;
      if (!matches) continue;
    }
    if (thread.out + bytes + KEY_SLACK > thread.outLimit) return STOP_OUTPUT_FULL;
    thread.out += writeBulk(thread.out, key, bytes);
    thread.length++;
  }
  return PROCEED;
}
