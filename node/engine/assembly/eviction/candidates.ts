/**
 * Chooses the keys that are evicted: the worst ones of a random sample of all keys that this node leads.
 *
 * A sample consists of whole groups of the index. Their number in a cell is proportional to its keys, so
 * every key has the same chance, in whatever shard it is. The pages of large collections share these groups and
 * hide the keys among them. So their cells get further groups, at most as many again.
 */
import { CELL_COUNT, POLICY_EVICTTTL } from '../generated/constants';
import { lineScratch, Thread } from '../arena-layout';
import { Cell, cellAt, countersOf, idOfCell, shardOfCell, sideOf } from '../twin/cell';
import { hashOfRecord, nextTable, recordAt, Table } from '../twin/hash-table';
import { expires, expiryOf, isExpired } from '../twin/record';
import { isInternalRecord } from '../twin/record-type';
import { visibleSide } from '../twin/shard';
import { tableOf } from '../twin/table-directory';
import { unimportance } from './access-bits';
import { evictableKeys, missingFor } from './memory-need';
import { evictionState } from './state';

/** Groups of a sample. Each has up to 16 keys, and 12 on average. */
const GROUPS: u32 = 64;
/** One of this number of keys is evicted. With more, the choice is better but takes longer. */
const KEYS_FOR_EACH: u32 = 16;
const CANDIDATES_MAX: u32 = (GROUPS * 16) / KEYS_FOR_EACH;
/** Further groups that are searched if none of the keys can be evicted, because they have no expiry. */
const MORE_GROUPS: u32 = 7;

/** The candidates follow in memory. They are sorted, and the first one is evicted first. */
@unmanaged
export class Sample {
  candidates: u32;
  /** Number of keys that were compared. */
  keys: u32;
}

@unmanaged
export class Candidate {
  hash: u64;
  record: usize;
  cell: u32;
  score: u32;
  /** A random number. Without it, the first cells would lose all their keys among equal scores. */
  tieBreaker: u32;
}

// @ts-ignore: decorator
@inline
function sampleOf(thread: Thread): Sample {
  return changetype<Sample>(lineScratch(thread));
}
// @ts-ignore: decorator
@inline
export function candidateAt(thread: Thread, index: u32): Candidate {
  return changetype<Candidate>(
    lineScratch(thread) + offsetof<Sample>() + <usize>index * offsetof<Candidate>(),
  );
}

/** The output function of splitmix64. */
function mixed(seed: u64): u64 {
  let word = seed;
  word = (word ^ (word >> 30)) * 0xbf58476d1ce4e5b9;
  word = (word ^ (word >> 27)) * 0x94d049bb133111eb;
  return word ^ (word >> 31);
}

/**
 * The weight of a cell in the sample: its keys or its pages, multiplied by the memory that is missing for them.
 * So shards with a full follower lose more keys.
 */
function weightOf(cell: Cell, isOfPages: bool): f64 {
  const keys = evictableKeys(cell);
  const records = isOfPages && keys != 0 ? countersOf(cell).pages : keys;
  return records == 0 ? 0 : <f64>records * <f64>missingFor(shardOfCell(cell));
}

function sumWeights(isOfPages: bool): f64 {
  let weight: f64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) weight += weightOf(cellAt(id), isOfPages);
  return weight;
}

/**
 * Makes the list of candidates, and returns its length. 0: there is nothing to evict. The caller is in a read
 * section. The records are valid until it leaves.
 */
export function findCandidates(thread: Thread, random: u64): u32 {
  const sample = sampleOf(thread);
  sample.candidates = 0;
  sample.keys = 0;
  const ofKeys = sumWeights(false);
  if (ofKeys == 0) return 0;
  visitCells(thread, random, false, ofKeys, ofKeys / <f64>GROUPS);
  const ofPages = sumWeights(true);
  if (ofPages != 0) visitCells(thread, ~random, true, ofPages, max(ofKeys, ofPages) / <f64>GROUPS);
  return min(sample.candidates, max<u32>(sample.keys / KEYS_FOR_EACH, 1));
}

/** Visits one group for each `step` of the `weight` of all cells. */
function visitCells(thread: Thread, random: u64, isOfPages: bool, weight: f64, step: f64): void {
  let seed = random;
  let next = (step * <f64>(mixed(seed) >> 32)) / 4294967296.0;
  let passed: f64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT; id++) {
    const cell = cellAt(id);
    // Other threads change the weights in the meantime, but the number of groups is limited.
    passed = min(passed + weightOf(cell, isOfPages), weight);
    while (next < passed) {
      seed += 0x9e3779b97f4a7c15;
      visitGroup(thread, cell, mixed(seed), isOfPages ? 0 : MORE_GROUPS);
      next += step;
    }
  }
}

/** Compares the keys of a random group. `place` selects the table and the group. */
function visitGroup(thread: Thread, cell: Cell, place: u64, moreGroups: u32): void {
  const side = sideOf(cell, visibleSide(shardOfCell(cell)));
  let table = tableOf(side, place);
  // A chain has several tables at the same place.
  for (let more = <u32>place & 3; more > 0 && table.next != 0; more--) table = nextTable(table);
  const groups = table.groups;
  let group = <u32>(((place & 0xffffffff) * <u64>groups) >> 32);
  const sample = sampleOf(thread);
  const before = sample.keys;
  for (let visits = min(groups, moreGroups + 1); visits > 0 && sample.keys == before; visits--) {
    compareGroup(thread, cell, table, group << 4, place);
    if (++group == groups) group = 0;
  }
}

function compareGroup(thread: Thread, cell: Cell, table: Table, first: u32, random: u64): void {
  const sample = sampleOf(thread);
  for (let index = first; index < first + 16; index++) {
    const record = recordAt(table, index);
    if (record == 0 || isInternalRecord(record)) continue;
    const score = scoreOf(thread, record);
    if (score == 0) continue;
    sample.keys++;
    const rank = (<u64>score << 32) | (mixed(random + index) >> 32);
    if (sample.candidates < CANDIDATES_MAX || rank > rankAt(thread, CANDIDATES_MAX - 1)) {
      addCandidate(thread, sample, cell, record, rank);
    }
  }
}

/** Keys with the highest score are evicted first. 0: the key isn't evicted. */
// @ts-ignore: decorator
@inline
function scoreOf(thread: Thread, record: usize): u32 {
  if (isExpired(record, thread.nowMs)) return u32.MAX_VALUE;
  if (evictionState().policy == POLICY_EVICTTTL) {
    if (!expires(record)) return 0;
    return u32.MAX_VALUE - <u32>min<i64>(expiryOf(record) - thread.nowMs, u32.MAX_VALUE - 1);
  }
  return unimportance(thread, record) + 1;
}

function rankAt(thread: Thread, index: u32): u64 {
  const candidate = candidateAt(thread, index);
  return (<u64>candidate.score << 32) | candidate.tieBreaker;
}

function addCandidate(thread: Thread, sample: Sample, cell: Cell, record: usize, rank: u64): void {
  let at = sample.candidates < CANDIDATES_MAX ? sample.candidates++ : CANDIDATES_MAX - 1;
  while (at > 0 && rankAt(thread, at - 1) < rank) {
    const from = changetype<usize>(candidateAt(thread, at - 1));
    memory.copy(changetype<usize>(candidateAt(thread, at)), from, offsetof<Candidate>());
    at--;
  }
  const candidate = candidateAt(thread, at);
  candidate.hash = hashOfRecord(record);
  candidate.record = record;
  candidate.cell = idOfCell(cell);
  candidate.score = <u32>(rank >> 32);
  candidate.tieBreaker = <u32>rank;
}
