/**
 * Collects random values, with which a dictionary is learned or judged. Each record has about the same chance.
 * So cells are chosen by their number of records: a single cell can contain a whole database.
 */
import { CELL_COUNT, COMPRESS_EAGERLY } from '../generated/constants';
import { textScratch, Thread } from '../arena-layout';
import { Cell, cellAt, countersOf, shardOfCell, sideOf } from '../twin/cell';
import { recordAt } from '../twin/hash-table';
import { tryLock, unlockUnchanged } from '../twin/lock';
import { valueBytes, valueLength } from '../twin/record';
import { EXISTS, Shard, visibleSide } from '../twin/shard';
import { tableOf } from '../twin/table-directory';
import { SAMPLE_BYTES_MAX, SAMPLE_HEADER_BYTES } from './learn';
import { fitsDictionary } from './pack-records';
import { Compression } from './state';

/** A longer value contributes only its beginning, so that it doesn't displace the others. */
const VALUE_BYTES: u32 = 1024;
/** Records that one visit of a table looks at. More would leave fewer cells in the sample. */
const VISIT_RECORDS: u32 = 4;
const SLICE_VISITS: u32 = 16;
/** Visits after which the sample is as good as it gets. Most records can be unsuitable. */
const VISITS_MAX: u32 = COMPRESS_EAGERLY ? 16 : 32768;
/** The golden ratio of 2^32. Such steps spread even a few visits evenly. */
const SPOT_STEP: u32 = 0x9e3779b1;

function random(state: Compression): u32 {
  state.random = state.random * 1664525 + 1013904223;
  return state.random >> 8;
}

export function beginSample(state: Compression): void {
  state.visits = 0;
  state.sampleEnd = state.workshop;
}

/** Adds values of some tables. Returns true when the sample is complete. */
export function sampleSlice(thread: Thread, state: Compression): bool {
  let records: u32 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) records += recordsIn(id);
  for (let visit: u32 = 0; visit < SLICE_VISITS; visit++) {
    if (state.visits++ > min(VISITS_MAX, records)) return true;
    state.spot += SPOT_STEP;
    const cell = cellOfRank(<u32>((<u64>state.spot * records) >> 32));
    const shard = shardOfCell(cell);
    // Nobody frees a record of the shard while its mutex is held.
    if (!tryLock(thread, shard)) continue;
    if (shard.exists == EXISTS && shardOfCell(cell) == shard) sampleTable(thread, state, shard, cell);
    unlockUnchanged(shard);
    if (isFull(state)) return true;
  }
  return false;
}

/** This needs no mutex, because an outdated number only changes the chance of the cell. */
// @ts-ignore: decorator
@inline
function recordsIn(id: u32): u32 {
  const counters = countersOf(cellAt(id));
  return counters.keys + counters.pages;
}

/** Returns the cell of the record that has `rank` others before it. */
function cellOfRank(rank: u32): Cell {
  let id: u32 = 0;
  let records = recordsIn(0);
  while (records <= rank && id < CELL_COUNT - 1) records += recordsIn(++id);
  return cellAt(id);
}

function sampleTable(thread: Thread, state: Compression, shard: Shard, cell: Cell): void {
  const hash = (<u64>random(state) << 40) | <u64>random(state);
  const from = tableOf(sideOf(cell, visibleSide(shard)), hash);
  const slots = from.groups << 4;
  const first = slots == 0 ? 0 : random(state) % slots;
  let records: u32 = 0;
  for (let index: u32 = 0; index < slots && records < VISIT_RECORDS; index++) {
    const record = <usize>recordAt(from, (first + index) % slots);
    if (record == 0) continue;
    records++;
    if (fitsDictionary(record)) addValue(thread, state, record);
  }
}

// @ts-ignore: decorator
@inline
function isFull(state: Compression): bool {
  return state.sampleEnd - state.workshop + VALUE_BYTES + SAMPLE_HEADER_BYTES > SAMPLE_BYTES_MAX;
}

function addValue(thread: Thread, state: Compression, record: usize): void {
  if (isFull(state)) return;
  const length = min(valueLength(record, textScratch(thread)), VALUE_BYTES);
  store<u16>(state.sampleEnd, <u16>length);
  memory.copy(state.sampleEnd + SAMPLE_HEADER_BYTES, valueBytes(record, textScratch(thread)), length);
  state.sampleEnd += SAMPLE_HEADER_BYTES + length;
}
