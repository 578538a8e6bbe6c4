/**
 * Prefetches memory for commands that will run soon. These are the first commands of all short chunks
 * that arrived in one turn of the event loop, or the next commands of a pipeline.
 *
 * A single command waits for memory about five times, and each address depends on the previous
 * load. Here, each pass loads one kind of data for many commands, so that these waits overlap. Runs
 * (command-runs.ts) do the same for GET and SET.
 *
 * This code changes nothing and decides nothing. It enters no section, so another thread can change
 * a side in the meantime, and any word can be garbage. Therefore every address is limited to the
 * end of the arena before it is used.
 */
import { NAME_GET, TABLE_GROUPS_MAX } from '../generated/constants';
import { header, RUN_COMMANDS, RUN_ENTRY_BYTES, runEntries, Thread, TOUCH_UNITS } from '../arena-layout';
import { hashKey, slotOf } from '../memory/hash';
import { lengthInDatabase } from '../memory/key-length';
import { toAddress } from '../memory/references';
import { directoryIndex, tablesOf } from '../twin/table-directory';
import { Cell, cellOfSlot, shardOfSlot, sideOf } from '../twin/cell';
import { visibleSide } from '../twin/shard';
import { bytesOfTable, homeGroup, recordIn, Table, tableAt } from '../twin/hash-table';
import { FORM_POINTER, formOf, inlineLength, keyOf } from '../twin/record';
import { bulkHead } from './command-runs';

/** Longer keys are skipped, because hashing them twice would cost more than it gains. */
const KEY_BYTES_MAX: u32 = 256;
/** `\r\n$`, and `GET\r` in upper or lower case. */
const BULK: u32 = 0x240a0d;
const GET: u32 = <u32>NAME_GET | 0x0d000000;
const CASE: u32 = 0xffdfdfdf;

@unmanaged
class Ahead {
  hash: u64;
  length: u32;
  /** The side that the command searches: 0 or 1. */
  side: u32;
  cell: usize;
  /** 1: perhaps a write, which uses both sides. */
  writes: u32;
  place: usize;
  otherPlace: usize;
}

// @ts-ignore: decorator
@inline
function aheadAt(thread: Thread, index: u32): Ahead {
  return changetype<Ahead>(runEntries(thread) + <usize>index * RUN_ENTRY_BYTES);
}

/** `starts`: a list (u32) of the starts of adjacent chunks, and the end of the last one, counted from `base`. */
export function loadAhead(thread: Thread, base: usize, starts: usize, chunks: u32): void {
  if (header().usedUnits <= TOUCH_UNITS) return;
  let index: u32 = 0;
  while (index < chunks) {
    let count: u32 = 0;
    while (index < chunks && count < RUN_COMMANDS) {
      const at = starts + (<usize>index << 2);
      index++;
      if (readAhead(aheadAt(thread, count), base + load<u32>(at), base + load<u32>(at, 4), 0)) count++;
    }
    touchAhead(thread, count);
  }
}

/**
 * Prefetches for the command that was just parsed, and for those behind it in the same chunk. Returns the end of the last
 * command that it has looked at.
 */
export function loadPipelineAhead(thread: Thread): usize {
  const end = thread.end;
  if (header().usedUnits <= TOUCH_UNITS) return end;
  let count: u32 = 0;
  let at = thread.position;
  for (let frames: u32 = 0; frames < RUN_COMMANDS && at < end; frames++) {
    const next = frames == 0 ? thread.next : frameEnd(at, end);
    if (next == 0) break;
    if (readAhead(aheadAt(thread, count), at, next, thread.database)) count++;
    at = next;
  }
  if (count > 1) touchAhead(thread, count);
  return at;
}

/** Returns the end of a command with up to 9 arguments, or 0 if it is unusual or incomplete. */
function frameEnd(start: usize, end: usize): usize {
  let left = <u32>load<u8>(start, 1) - 48;
  if (load<u8>(start) != 42 || left > 9 || load<u8>(start, 2) != 13) return 0;
  let at = start + 4;
  for (; left > 0; left--) {
    if (at >= end) return 0;
    const head = bulkHead(at);
    const bytes = <usize>(head >> 24) + (head & 0xffffff) + 2;
    if (head == 0 || bytes > end - at) return 0;
    at += bytes;
  }
  return at <= end ? at : 0;
}

/**
 * Reads the name and the key of the first command in [start, end). Returns false if there is no key
 * of usual length.
 */
function readAhead(entry: Ahead, start: usize, end: usize, database: u32): bool {
  // For example `*3\r\n$3\r\nSET\r\n$1\r\nk`: up to 9 arguments, and a name of up to 9 letters.
  if (start + 20 > end || load<u8>(start) != 42 || load<u32>(start, 1) >> 8 != BULK) return false;
  const nameLength = <u32>load<u8>(start, 5) - 48;
  if (nameLength > 9 || load<u16>(start, 6) != 0x0a0d) return false;
  const bulk = start + 8 + nameLength;
  if (bulk + 8 > end || (load<u32>(bulk) & 0xffffff) != BULK) return false;
  let length: u32 = 0;
  let at = bulk + 3;
  for (; at < end; at++) {
    const digit = <u32>load<u8>(at) - 48;
    if (digit > 9) break;
    length = length * 10 + digit;
    if (length > KEY_BYTES_MAX) return false;
  }
  at += 2;
  if (length == 0 || at > end || length > end - at) return false;
  const named = lengthInDatabase(length, database);
  const slot = slotOf(at, named);
  const shard = shardOfSlot(slot);
  entry.hash = hashKey(at, named);
  entry.length = length;
  entry.cell = changetype<usize>(cellOfSlot(slot));
  entry.writes = nameLength != 3 || (load<u32>(start, 8) & CASE) != GET ? 1 : 0;
  entry.side = entry.writes ? 1 - visibleSide(shard) : visibleSide(shard);
  return true;
}

function touchAhead(thread: Thread, count: u32): void {
  let sum: u32 = 0;
  for (let index: u32 = 0; index < count; index++) {
    const entry = aheadAt(thread, index);
    entry.place = tableAhead(entry, entry.side);
    sum += load<u32>(entry.place);
    if (!entry.writes) continue;
    entry.otherPlace = tableAhead(entry, 1 - entry.side);
    sum += load<u32>(entry.otherPlace);
  }
  for (let index: u32 = 0; index < count; index++) {
    const entry = aheadAt(thread, index);
    sum += load<u8>(homeAhead(entry.place, entry.hash));
    if (entry.writes) sum += load<u8>(homeAhead(entry.otherPlace, entry.hash));
  }
  for (let index: u32 = 0; index < count; index++) {
    const entry = aheadAt(thread, index);
    const slot = slotAhead(entry.place, entry.hash);
    // A replay usually finds its slot at the same place of the other side's table.
    if (entry.writes) sum += load<u32>(slot - entry.place + entry.otherPlace);
    entry.place = slot;
    sum += load<u32>(slot);
  }
  for (let index: u32 = 0; index < count; index++) {
    const entry = aheadAt(thread, index);
    const record = inArena(recordIn(entry.place));
    // A record of the usual size can extend into a second cache line. The record can belong to
    // another key and be shorter.
    sum += load<u32>(record) + load<u8>(record + 12 + min<u32>(entry.length, 64));
    entry.place = record;
  }
  for (let index: u32 = 0; index < count; index++) sum += touchValue(aheadAt(thread, index));
  thread.touched = sum;
}

/** Loads the first cache lines of a longer value, such as a small collection. `entry.place` is its record. */
// @ts-ignore: decorator
@inline
function touchValue(entry: Ahead): u32 {
  const record = entry.place;
  let value = keyOf(record) + entry.length;
  if (formOf(record) == FORM_POINTER) value = inArena(toAddress(load<u32>(value, 8)));
  else if (inlineLength(record) < 64) return 0;
  return load<u32>(value) + load<u8>(value, 64) + load<u8>(value, 128) + load<u8>(value, 192);
}

/** Limits an address, so that loads of up to 4 KiB from there stay inside the memory. */
// @ts-ignore: decorator
@inline
function inArena(address: usize): usize {
  return min<usize>(address, header().heapEnd);
}

/** Returns the table for a hash, or another valid address. */
// @ts-ignore: decorator
@inline
function tableAhead(entry: Ahead, number: u32): usize {
  const side = sideOf(changetype<Cell>(entry.cell), number);
  const place = tablesOf(side) + (<usize>directoryIndex(entry.hash, side.depth) << 2);
  const last = header().heapEnd - bytesOfTable(TABLE_GROUPS_MAX);
  return min<usize>(toAddress(load<u32>(inArena(place))), last);
}

// @ts-ignore: decorator
@inline
function homeAhead(address: usize, hash: u64): usize {
  const table = tableAt(address);
  const group = homeGroup(hash, table.depth, groupsAhead(table));
  return address + bytesOfTable(0) + (<usize>group << 4);
}

/**
 * Returns the first slot of the home group with a matching control byte, or else one that a new key
 * could use.
 */
// @ts-ignore: decorator
@inline
function slotAhead(address: usize, hash: u64): usize {
  const table = tableAt(address);
  const groups = groupsAhead(table);
  const group = homeGroup(hash, table.depth, groups);
  const controls = address + bytesOfTable(0);
  const control = v128.load(controls + (<usize>group << 4));
  const hits = i8x16.bitmask(i8x16.eq(control, i8x16.splat(<i8>(hash & 127))));
  const found = hits != 0 ? hits : i8x16.bitmask(control);
  const slots = controls + (<usize>groups << 4) + (<usize>group << 6);
  return slots + (<usize>(ctz(found) & 15) << 2);
}

// @ts-ignore: decorator
@inline
function groupsAhead(table: Table): u32 {
  return min<u32>(table.groups, TABLE_GROUPS_MAX);
}
