/**
 * Runs of plain GETs and SETs. These commands are the most frequent, so they have a shorter code
 * path.
 *
 * A run reads up to 32 commands ahead and opens the shards that they write to. If the data is
 * larger than the processor's caches, it then prefetches. Each pass loads one kind of data for all
 * commands, so that the waits for memory overlap. Then the run executes the commands in order.
 *
 * Any other command ends the run, and so does an incomplete frame, an expired key, a long value, or
 * a lack of memory. That command then takes the general path. The same happens if the gate refuses
 * a command (gate.ts). So only execute.ts handles errors, redirects and waits.
 */
import {
  CHECK_RUNS,
  CMD_GET,
  CMD_SET,
  COPIED_VALUE_BYTES_MAX,
  NAME_GET,
  NAME_SET,
  PAUSE_READERS,
} from '../generated/constants';
import { findForWriting, sideToRead } from '../commands/command-access';
import { noteAccess } from '../eviction/access-bits';
import { argumentAt, argumentLength } from '../commands/names';
import { setKey } from '../commands/write';
import { admitRead, admitWrite, MAY_RUN, mayAnswer, mayLookAhead } from '../gate';
import {
  counterOf,
  header,
  RUN_COMMANDS,
  RUN_ENTRY_BYTES,
  runEntries,
  textScratch,
  Thread,
  TOUCH_UNITS,
} from '../arena-layout';
import { hashKey, slotOf } from '../memory/hash';
import { lengthInDatabase } from '../memory/key-length';
import { toAddress, toReference } from '../memory/references';
import { findSlot, Side, tableOf } from '../twin/table-directory';
import { holdsMutex } from '../twin/lock';
import {
  blobOf,
  FORM_INTEGER,
  FORM_PACKED,
  FORM_POINTER,
  formOf,
  inlineLength,
  integerOf,
  isExpired,
  isInline,
  valueFieldOf,
} from '../twin/record';
import { isCollection } from '../twin/record-type';
import { pauseReader } from '../twin/sections';
import { Cell, cellOfSlot, shardOfCell, shardOfSlot, sideOf } from '../twin/cell';
import { addressOfShard, Shard, visibleSide } from '../twin/shard';
import { addressOfTable, guessSlot, homeControl, guessFreeSlot, recordIn, Table, tableAt } from '../twin/hash-table';
import { hiddenSide, shouldPublish } from '../twin/twin';
import { writeInteger } from './numbers';
import { connectionOf } from './parse';
import { countMiss, countOperation } from '../engine-counters';
import { packedHasRoom, writePacked } from './packed-reply';
import { writeBulk, writeNull } from './write-reply';

/** Room that every command finds in the output, for its short replies. */
export const REPLY_ROOM: u32 = 1024;
/** Length of the shortest command of a run: a GET with a key of one byte. */
const SHORTEST: usize = 20;
/** From this number of arguments on, prefetching is worth hashing the keys twice. */
const MANY_ARGUMENTS: u32 = 4;
/**
 * `*2\r\n$3\r\n` and `*3\r\n$3\r\n`. A name of three letters in any case follows, and then `\r\n`.
 */
const FRAME_OF_TWO: u64 = 0x0a0d33240a0d322a;
const FRAME_OF_THREE: u64 = 0x0a0d33240a0d332a;
const NAME_MASK: u64 = 0xffffdfdfdf;
const LINE_BREAK: u64 = 0x0a0d000000;

@unmanaged
class Entry {
  hash: u64;
  key: usize;
  /** Address of the value; 0 for a GET. */
  value: usize;
  /** End of the command. */
  next: usize;
  length: u32;
  bytes: u32;
  // The following fields are references.
  shard: u32;
  cell: u32;
  /** Used while prefetching: a table, a slot or a record; 0 if there is none. */
  place: u32;
  /** For a write: the table on the visible side, which the replay will change. */
  otherTable: u32;
}

// @ts-ignore: decorator
@inline
function entryAt(thread: Thread, index: u32): Entry {
  return changetype<Entry>(runEntries(thread) + <usize>index * RUN_ENTRY_BYTES);
}

/**
 * Parses the header line of a bulk string. Returns the length of the line in bits 24 and up, and
 * the length of the string in the others. Returns 0 for an unusual line.
 */
// @ts-ignore: decorator
@inline
export function bulkHead(at: usize): u32 {
  const head = load<u32>(at);
  const first = ((head >> 8) & 255) - 48;
  const second = ((head >> 16) & 255) - 48;
  if ((head & 0xff0000ff) == 0x0d000024 && first - 1 <= 8 && second <= 9 && load<u8>(at, 4) == 10) {
    return (5 << 24) | (first * 10 + second);
  }
  if ((head & 0xffff00ff) == 0x0a0d0024 && first <= 9) return (4 << 24) | first;
  return longerHead(at);
}

/** Does the same for lengths of 3 to 7 digits. */
function longerHead(at: usize): u32 {
  let length = <u32>load<u8>(at, 1) - 48;
  if (load<u8>(at) != 36 || length - 1 > 8) return 0;
  for (let index: u32 = 2; index <= 8; index++) {
    const digit = <u32>load<u8>(at + index) - 48;
    if (digit > 9) return load<u16>(at + index) == 0x0a0d ? ((index + 2) << 24) | length : 0;
    if (index < 8) length = length * 10 + digit;
  }
  return 0;
}

/**
 * Whether a run can begin here. The command must have two or three arguments, and the first must
 * have three letters.
 */
// @ts-ignore: decorator
@inline
export function mayRun(thread: Thread): bool {
  const start = load<u64>(thread.position);
  return start == FRAME_OF_TWO || start == FRAME_OF_THREE;
}

/**
 * Executes a run at `thread.position`. Returns false if the first command must take the general
 * path.
 */
export function executeRun(thread: Thread): bool {
  const connection = connectionOf(thread);
  if ((connection.checkpoint | connection.transaction) != 0) return false;
  const commands = readRun(thread);
  if (commands == 0) return false;
  if (commands > 1 && header().usedUnits > TOUCH_UNITS) touchRun(thread, commands);
  return runCommands(thread, commands) != 0;
}

/**
 * Reads commands ahead, and returns their number. Asks the gate for each write, which opens its
 * shard.
 */
function readRun(thread: Thread): u32 {
  const end = thread.end;
  const keyMax = header().keyBytesMax;
  const valueMax = header().valueBytesMax;
  const database = thread.database;
  let at = thread.position;
  let count: u32 = 0;
  while (count < RUN_COMMANDS && at + SHORTEST <= end) {
    const start = load<u64>(at);
    const name = load<u64>(at, 8) & NAME_MASK;
    const isSet = start == FRAME_OF_THREE && name == (NAME_SET | LINE_BREAK);
    if (!isSet && (start != FRAME_OF_TWO || name != (NAME_GET | LINE_BREAK))) break;
    const keyHead = bulkHead(at + 13);
    const keyBytes = keyHead & 0xffffff;
    const key = at + 13 + (keyHead >> 24);
    // Compare lengths, not end addresses, because an address plus a length can exceed 32 bits.
    if (keyHead == 0 || keyBytes > keyMax || key > end || keyBytes + 2 > end - key) break;
    let next = key + keyBytes + 2;
    let value: usize = 0;
    let bytes: u32 = 0;
    if (isSet) {
      if (next + 6 > end) break;
      const valueHead = bulkHead(next);
      bytes = valueHead & 0xffffff;
      value = next + (valueHead >> 24);
      if (valueHead == 0 || bytes > valueMax || value > end || bytes + 2 > end - value) break;
      next = value + bytes + 2;
    }
    const length = lengthInDatabase(keyBytes, database);
    const slot = slotOf(key, length);
    const shard = shardOfSlot(slot);
    if (isSet ? admitWrite(thread, shard) != MAY_RUN : !mayLookAhead(shard)) break;
    const entry = entryAt(thread, count++);
    entry.hash = hashKey(key, length);
    entry.key = key;
    entry.length = length;
    entry.value = value;
    entry.bytes = bytes;
    entry.shard = toReference(addressOfShard(shard));
    entry.cell = toReference(changetype<usize>(cellOfSlot(slot)));
    entry.next = next;
    at = next;
  }
  return count;
}

// @ts-ignore: decorator
@inline
function shardOf(entry: Entry): Shard {
  return changetype<Shard>(toAddress(entry.shard));
}

// @ts-ignore: decorator
@inline
function cellOf(entry: Entry): Cell {
  return changetype<Cell>(toAddress(entry.cell));
}

/** Returns the side that a command searches. This thread can read it until its section ends. */
// @ts-ignore: decorator
@inline
function sideOfEntry(thread: Thread, entry: Entry): Side {
  const shard = shardOf(entry);
  return sideOf(cellOf(entry), holdsMutex(thread, shard) ? hiddenSide(shard) : visibleSide(shard));
}

/** Prefetches the data that the commands need, one kind of data after the other. */
function touchRun(thread: Thread, commands: u32): void {
  let sum: u32 = 0;
  for (let index: u32 = 0; index < commands; index++) {
    const entry = entryAt(thread, index);
    const table = tableOf(sideOfEntry(thread, entry), entry.hash);
    entry.place = toReference(addressOfTable(table));
    sum += table.groups;
    if (entry.value == 0) continue;
    const other = tableOf(sideOf(cellOf(entry), visibleSide(shardOf(entry))), entry.hash);
    entry.otherTable = toReference(addressOfTable(other));
    sum += other.groups;
  }
  for (let index: u32 = 0; index < commands; index++) {
    const entry = entryAt(thread, index);
    sum += load<u8>(homeControl(tableAt(toAddress(entry.place)), entry.hash));
  }
  for (let index: u32 = 0; index < commands; index++) {
    const entry = entryAt(thread, index);
    const table = tableAt(toAddress(entry.place));
    const slot = guessSlot(table, entry.hash);
    entry.place = toReference(slot);
    if (slot == 0) {
      if (entry.value != 0) sum += touchOpen(tableAt(toAddress(entry.otherTable)), table, entry.hash);
      continue;
    }
    sum += load<u32>(slot);
    if (entry.value != 0) sum += touchOther(tableAt(toAddress(entry.otherTable)), table, slot);
  }
  for (let index: u32 = 0; index < commands; index++) {
    const entry = entryAt(thread, index);
    if (entry.place == 0) continue;
    const record = recordIn(toAddress(entry.place));
    // A record of the usual size can extend into a second cache line. The record can belong to
    // another key and be shorter.
    sum += load<u32>(record) + load<u8>(record + 12 + min<u32>(entry.length, 64));
  }
  for (let index: u32 = 0; index < commands; index++) {
    const place = entryAt(thread, index).place;
    if (place != 0) sum += touchBlob(recordIn(toAddress(place)));
  }
  thread.touched = sum;
}

/**
 * Prefetches the next keys of a single command, for example DEL or MGET. Call it for each key at
 * argument `index`; the keys are `step` arguments apart. It acts once for each 32 keys.
 */
export function touchKeys(thread: Thread, cell: Cell, index: u32, step: u32, writes: bool): void {
  const isNext = (index - 1) % (RUN_COMMANDS * step) == 0;
  if (!isNext || thread.argc - index < MANY_ARGUMENTS || header().usedUnits <= TOUCH_UNITS) return;
  let count: u32 = 0;
  for (let at = index; at < thread.argc && count < RUN_COMMANDS; at += step) {
    const entry = entryAt(thread, count++);
    entry.key = argumentAt(thread, at);
    entry.length = argumentLength(thread, at);
    entry.hash = hashKey(entry.key, entry.length);
    entry.value = writes ? 1 : 0;
    entry.shard = toReference(addressOfShard(shardOfCell(cell)));
    entry.cell = toReference(changetype<usize>(cell));
  }
  touchRun(thread, count);
}

/** Loads the beginning of a long value. The processor itself loads what follows. */
// @ts-ignore: decorator
@inline
function touchBlob(record: usize): u32 {
  if (formOf(record) != FORM_POINTER) return 0;
  const blob = blobOf(record);
  return load<u32>(blob - 8) + load<u8>(blob + 64) + load<u8>(blob + 128);
}

/**
 * Loads the slot that the replay will change on the other side. It is usually at the same place.
 */
// @ts-ignore: decorator
@inline
function touchOther(other: Table, table: Table, slot: usize): u32 {
  if (other.groups != table.groups) return 0;
  return load<u32>(addressOfTable(other) + (slot - addressOfTable(table)));
}

/** Loads the slots that a new key will use on both sides. */
// @ts-ignore: decorator
@inline
function touchOpen(other: Table, table: Table, hash: u64): u32 {
  const slot = guessFreeSlot(table, hash);
  const otherSlot = guessFreeSlot(other, hash);
  return (slot == 0 ? 0 : load<u32>(slot)) + (otherSlot == 0 ? 0 : load<u32>(otherSlot));
}

/**
 * Executes commands in order, and returns how many. Advances `thread.position` and `thread.out`.
 */
function runCommands(thread: Thread, commands: u32): u32 {
  let gets: u32 = 0;
  let sets: u32 = 0;
  let out = thread.out;
  const limit = thread.outLimit - REPLY_ROOM;
  for (let index: u32 = 0; index < commands; index++) {
    if (out > limit) break;
    const entry = entryAt(thread, index);
    const shard = shardOf(entry);
    if (entry.value == 0) {
      const end = executeGet(thread, shard, entry, out);
      if (end == 0) break;
      out = end;
      gets++;
    } else {
      if (!executeSet(thread, shard, entry)) break;
      store<u32>(out, 0x0d4b4f2b);
      store<u8>(out, 10, 4);
      out += 5;
      sets++;
    }
    countOperation(thread, shard);
    thread.position = entry.next;
    if (shouldPublish(thread)) break;
  }
  thread.out = out;
  if (gets != 0) addCalls(thread, CMD_GET, gets);
  if (sets != 0) addCalls(thread, CMD_SET, sets);
  thread.commands += gets + sets;
  thread.work += gets + sets;
  return gets + sets;
}

// @ts-ignore: decorator
@inline
function addCalls(thread: Thread, command: i32, calls: u32): void {
  const counter = counterOf(thread, command);
  store<u64>(counter, load<u64>(counter) + calls);
}

/** Writes the reply at `out` and returns its end; 0 if the command must take the general path. */
// @ts-ignore: decorator
@inline
function executeGet(thread: Thread, shard: Shard, entry: Entry, out: usize): usize {
  if (admitRead(thread, shard, connectionOf(thread).readOnly != 0) != MAY_RUN) return 0;
  const slot = findSlot(sideToRead(thread, shard, cellOf(entry)), entry.hash, entry.key, entry.length);
  let end = out;
  if (slot == 0) {
    end += writeNull(thread, out);
    countMiss(thread);
  } else {
    const record = recordIn(slot);
    const isShort = isInline(record);
    if ((!isShort && !longHasRoom(thread, record, out)) || isExpired(record, thread.nowMs)) return 0;
    noteAccess(thread, record);
    if (PAUSE_READERS && !holdsMutex(thread, shard)) pauseReader(thread);
    end += isShort ? writeBulk(out, valueFieldOf(record), inlineLength(record)) : writeLong(thread, out, record);
  }
  return mayAnswer(thread, shard) ? end : 0;
}

/** Whether a value that isn't inline is a string, and the output has room for a copy of it. */
function longHasRoom(thread: Thread, record: usize, out: usize): bool {
  const form = formOf(record);
  if (form == FORM_INTEGER) return true;
  if (form == FORM_PACKED) return packedHasRoom(thread, record, out, REPLY_ROOM);
  if (form != FORM_POINTER || isCollection(record)) return false;
  const length = load<u32>(valueFieldOf(record));
  return length <= COPIED_VALUE_BYTES_MAX && out + length + REPLY_ROOM <= <usize>thread.outLimit;
}

/** Writes a value that isn't inline as a bulk string, and returns its length. */
function writeLong(thread: Thread, to: usize, record: usize): u32 {
  if (formOf(record) == FORM_PACKED) return writePacked(to, record);
  if (formOf(record) == FORM_INTEGER) {
    return writeBulk(to, textScratch(thread), writeInteger(textScratch(thread), integerOf(record)));
  }
  return writeBulk(to, blobOf(record), load<u32>(valueFieldOf(record)));
}

// @ts-ignore: decorator
@inline
function executeSet(thread: Thread, shard: Shard, entry: Entry): bool {
  // `readRun` has already asked the gate. Test builds check that the answer is still the same.
  if (CHECK_RUNS && admitWrite(thread, shard) != MAY_RUN) unreachable();
  const cell = cellOf(entry);
  const slot = findForWriting(thread, shard, cell, entry.hash, entry.key, entry.length);
  thread.command = CMD_SET;
  return setKey(thread, shard, cell, entry.hash, slot, entry.key, entry.length, entry.value, entry.bytes, -1);
}
