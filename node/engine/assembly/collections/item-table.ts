/**
 * A temporary hash table of items, for commands with many arguments or with several collections. It refers to the
 * items where they are. So a command that changes many elements walks through a page only once.
 *
 * Memory: the header, `slots` words with the number of an entry (0: none), and the entries.
 */
import { otherScratch, SCRATCH_BYTES, textScratch, Thread } from '../arena-layout';
import { argumentAt, argumentLength } from '../commands/names';
import { equalBytes } from '../memory/bytes';
import { hashKey } from '../memory/hash';
import { dropBlob, makeBuffer } from '../twin/record';
import { itemBytes, writeItem } from './page';

@unmanaged
export class ItemTable {
  /** Number of slots minus 1. */
  mask: u32;
  count: u32;
  entries: usize;
  /** First and last entry of a list that the command builds, by their numbers (0: none). */
  first: u32;
  last: u32;
}

@unmanaged
export class ItemEntry {
  hash: u32;
  bytes: u32;
  item: usize;
  /** The command decides about the meaning of these fields. They are 0 at first. */
  found: usize;
  argument: u32;
  /** The next entry in the list. */
  next: u32;
}

const HEADER_BYTES: u32 = 24;
const ENTRY_BYTES: u32 = <u32>offsetof<ItemEntry>();

/** Returns temporary memory: the given scratch memory if that is sufficient. Returns 0 if there is none. */
function takeMemory(thread: Thread, bytes: u32, scratch: usize): usize {
  return bytes <= SCRATCH_BYTES ? scratch : makeBuffer(thread, bytes);
}

function freeMemory(thread: Thread, memory: usize, scratch: usize): void {
  if (memory != scratch && memory != 0) dropBlob(thread, memory);
}

/**
 * Makes a table for up to `entries` items. Returns 0 if there is no memory. Only one table or list at a time can use the
 * scratch memory.
 */
export function makeTable(thread: Thread, entries: u32, usesScratch: bool = true): ItemTable {
  let slots: u32 = 8;
  while (slots < entries * 2) slots <<= 1;
  const bytes = HEADER_BYTES + slots * 4 + (entries + 1) * ENTRY_BYTES;
  const table = changetype<ItemTable>(usesScratch ? takeMemory(thread, bytes, otherScratch(thread)) : makeBuffer(thread, bytes));
  if (changetype<usize>(table) == 0) return table;
  memory.fill(changetype<usize>(table), 0, HEADER_BYTES + slots * 4);
  table.mask = slots - 1;
  table.entries = changetype<usize>(table) + HEADER_BYTES + slots * 4;
  return table;
}

export function freeTable(thread: Thread, table: ItemTable): void {
  freeMemory(thread, changetype<usize>(table), otherScratch(thread));
}

// @ts-ignore: decorator
@inline
export function entryAt(table: ItemTable, number: u32): ItemEntry {
  return changetype<ItemEntry>(table.entries + <usize>number * ENTRY_BYTES);
}

// @ts-ignore: decorator
@inline
function slotAt(table: ItemTable, index: u32): usize {
  return changetype<usize>(table) + HEADER_BYTES + ((<usize>index & table.mask) << 2);
}

/** Returns the entry of an item, or 0. */
export function findEntry(table: ItemTable, item: usize, bytes: u32): ItemEntry {
  const hash = <u32>hashKey(item, bytes);
  let index = hash;
  let number = load<u32>(slotAt(table, index));
  while (number != 0) {
    const entry = entryAt(table, number);
    if (entry.hash == hash && entry.bytes == bytes && equalBytes(entry.item, item, bytes)) return entry;
    number = load<u32>(slotAt(table, ++index));
  }
  return changetype<ItemEntry>(<usize>0);
}

/** Returns the entry of an item, and adds it if the table has none. */
export function addEntry(table: ItemTable, item: usize, bytes: u32): ItemEntry {
  const hash = <u32>hashKey(item, bytes);
  let index = hash;
  let number = load<u32>(slotAt(table, index));
  while (number != 0) {
    const entry = entryAt(table, number);
    if (entry.hash == hash && entry.bytes == bytes && equalBytes(entry.item, item, bytes)) return entry;
    number = load<u32>(slotAt(table, ++index));
  }
  number = ++table.count;
  store<u32>(slotAt(table, index), number);
  const entry = entryAt(table, number);
  entry.hash = hash;
  entry.item = item;
  entry.bytes = bytes;
  entry.found = 0;
  entry.argument = 0;
  entry.next = 0;
  return entry;
}

/** Appends an entry to the list of the table. An entry can be in it only once. */
export function appendToList(table: ItemTable, entry: ItemEntry): void {
  const number = <u32>(changetype<usize>(entry) - table.entries) / ENTRY_BYTES;
  if (table.last == 0) table.first = number;
  else entryAt(table, table.last).next = number;
  table.last = number;
}

/**
 * Encodes arguments as items, one after the other: every argument from `first` on that is a multiple of `step` away.
 * Returns their address, or 0 if there is no memory. The caller frees them with `freeItems`.
 */
export function encodeArguments(thread: Thread, first: u32, step: u32): usize {
  let bytes: u64 = 0;
  for (let index = first; index < thread.argc; index += step) {
    bytes += itemBytes(argumentAt(thread, index), argumentLength(thread, index));
  }
  if (bytes > <u64>i32.MAX_VALUE) return 0;
  const items = takeMemory(thread, <u32>bytes + 16, textScratch(thread));
  if (items == 0) return 0;
  let at = items;
  for (let index = first; index < thread.argc; index += step) {
    at += writeItem(at, argumentAt(thread, index), argumentLength(thread, index));
  }
  return items;
}

/** Does the same for a single argument. */
export function encodeArgument(thread: Thread, index: u32): usize {
  const bytes = argumentLength(thread, index) + 16;
  const item = takeMemory(thread, bytes, textScratch(thread));
  if (item != 0) writeItem(item, argumentAt(thread, index), argumentLength(thread, index));
  return item;
}

export function freeItems(thread: Thread, items: usize): void {
  freeMemory(thread, items, textScratch(thread));
}

/** Returns temporary memory for other data, or 0. It can't be used together with encoded arguments. */
export function takeTemporary(thread: Thread, bytes: u32): usize {
  return takeMemory(thread, bytes, textScratch(thread));
}

export function freeTemporary(thread: Thread, memory: usize): void {
  freeMemory(thread, memory, textScratch(thread));
}

/** Returns memory for a list of numbers or addresses (usize), or 0. It can't be used together with a table of items. */
export function takeList(thread: Thread, entries: u32): usize {
  return takeMemory(thread, entries * <u32>sizeof<usize>(), otherScratch(thread));
}

export function freeList(thread: Thread, list: usize): void {
  freeMemory(thread, list, otherScratch(thread));
}
