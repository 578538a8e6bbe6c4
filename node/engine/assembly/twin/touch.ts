/**
 * Prefetches memory for effects that a copy applies. If the data is larger than the processor's
 * caches, each pass loads one kind of data for many effects. So the waits for memory overlap, as in
 * runs of commands (resp/command-runs.ts).
 */
import { header, RUN_COMMANDS, runEntries, Thread, TOUCH_UNITS } from '../arena-layout';
import { hashKey } from '../memory/hash';
import { toAddress, toReference } from '../memory/references';
import { tableOf } from './table-directory';
import { EFFECT_BYTES, EFFECT_EXPIRES } from './effects';
import { cellAt, cellOfKey, idOfCell, shardOfCell, sideOf } from './cell';
import { Shard, visibleSide } from './shard';
import { addressOfTable, guessSlot, homeControl, guessFreeSlot, recordIn, Table, tableAt } from './hash-table';
import { hiddenSide } from './twin';

/** For each effect: u64 hash, references to the table and the slot, u32 cell, u32 0. */
const ENTRY_BYTES: usize = 24;

/** Prefetches the data for effects from `at` on. Returns the end of the last one. */
export function touchAhead(thread: Thread, shard: Shard, at: usize, end: usize): usize {
  if (header().usedUnits <= TOUCH_UNITS) return end;
  const entries = runEntries(thread);
  const hidden = hiddenSide(shard);
  let count: u32 = 0;
  let sum: u32 = 0;
  let next = at;
  while (count < RUN_COMMANDS && next + EFFECT_BYTES <= end) {
    const keyBytes = <u32>load<u8>(next, 1);
    const valueBytes = <u32>load<u16>(next, 2);
    const key = next + EFFECT_BYTES + (<u32>load<u8>(next) & EFFECT_EXPIRES ? 8 : 0);
    // Long keys and values are rare, and copying them takes longer than the wait for memory.
    if (keyBytes == 255 || valueBytes == 65535 || key + keyBytes > end) break;
    const hash = hashKey(key, keyBytes);
    const cell = cellOfKey(key, keyBytes);
    // After a split, another thread can free the tables of this cell.
    if (shardOfCell(cell) != shard) break;
    const table = tableOf(sideOf(cell, hidden), hash);
    const entry = entries + <usize>count * ENTRY_BYTES;
    store<u64>(entry, hash);
    store<u32>(entry, toReference(addressOfTable(table)), 8);
    store<u32>(entry, idOfCell(cell), 16);
    sum += load<u8>(homeControl(table, hash));
    count++;
    next = key + keyBytes + valueBytes;
  }
  if (count < 2) return next == at ? end : next;
  const visible = visibleSide(shard);
  for (let index: u32 = 0; index < count; index++) {
    const entry = entries + <usize>index * ENTRY_BYTES;
    const hash = load<u64>(entry);
    const table = tableAt(toAddress(load<u32>(entry, 8)));
    const slot = guessSlot(table, hash);
    const other = tableOf(sideOf(cellAt(load<u32>(entry, 16)), visible), hash);
    store<u32>(entry, toReference(slot), 12);
    if (slot != 0) sum += load<u32>(slot) + load<u32>(sameSlot(table, other, slot));
    else sum += openWord(table, hash) + openWord(other, hash);
  }
  for (let index: u32 = 0; index < count; index++) {
    const slot = toAddress(load<u32>(entries + <usize>index * ENTRY_BYTES, 12));
    if (slot != 0) sum += load<u32>(recordIn(slot));
  }
  thread.touched = sum;
  return next;
}

/**
 * Returns the slot at the same place of the other side's table, which the replay will change. If
 * the tables differ, returns the slot itself.
 */
// @ts-ignore: decorator
@inline
function sameSlot(table: Table, other: Table, slot: usize): usize {
  return other.groups == table.groups ? addressOfTable(other) + (slot - addressOfTable(table)) : slot;
}

// @ts-ignore: decorator
@inline
function openWord(table: Table, hash: u64): u32 {
  const slot = guessFreeSlot(table, hash);
  return slot == 0 ? 0 : load<u32>(slot);
}
