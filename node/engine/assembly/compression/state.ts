/**
 * The state of compression, which all threads share. Only the thread that holds `worker` changes it, except
 * `enabled` and the fields of loads. Other threads read the addresses of dictionaries.
 */
import { COMPRESSION, header, packedCounters, Thread, threadAt } from '../arena-layout';
import { toAddress, toReference } from '../memory/references';

/** Numbers of dictionaries. New ones are made only while at most one old one is in use. */
export const DICTIONARIES: u32 = 4;

@unmanaged
export class Compression {
  /** 1: values are compressed. 0: compressed values stay until they are written. */
  enabled: u32;
  /** The number of the thread that works at present, plus 1. */
  worker: u32;
  phase: u32;
  /** Address of the dictionary for new values, or 0. */
  current: usize;
  /** Its number, and the mark for values that it doesn't make smaller, minus 1 (0 to 2). */
  number: u32;
  mark: u32;

  // The walk through all cells.
  cell: u32;
  tries: u32;
  hash: u64;
  /** Bytes of values that the current slice has encoded. */
  sliceBytes: u32;
  /** Length of the values that the last walks have encoded, and of their codes. */
  seenBytes: f64;
  seenCoded: f64;
  /** Length of codes for each byte of the sample with which the dictionary was judged. */
  learnedRatio: f64;
  /** What the walk has skipped: busy shards, and tables for whose copies there was no memory. */
  skipped: u32;
  /** Calls until the next walk or the next attempt to learn. */
  pause: u32;
  /** Bytes of all records when the last walk began, minus its savings. It can have missed later values. */
  walkedBytes: f64;
  /** Length of all codes when the last walk ended. */
  walkedCodes: i64;
  /** Bytes of all records that the next dictionary needs. */
  learnBytes: f64;

  // Learning (learn.ts).
  /** Address of the memory for learning, or 0. */
  workshop: usize;
  /** Two dictionaries: each pass uses the first one and fills the second one. */
  learned: usize;
  next: usize;
  pass: u32;
  position: usize;
  sampleEnd: usize;
  /** Codes and edges that `next` has. */
  nextCode: u32;
  nextEdges: u32;
  /** Tables that the sample has visited, and the state of the generator that chooses them. */
  visits: u32;
  random: u32;
  /** Where the last visit was among all records, as a part of 2^32. */
  spot: u32;
  /** Bytes of the sample before and after compression. */
  rawBytes: u32;
  codedBytes: u32;
  /** What the current dictionary needs for the same sample. */
  currentBytes: u32;

  /** Number of the old dictionary that waits for its last readers, plus 1. */
  draining: u32;

  // Loads (pace-loads.ts).
  loadWait: u32;
  /** The fewest used units since the last walk for which a load has waited. */
  settledUnits: i32;
}

const ADDRESSES: usize = 512;
const SNAPSHOT: usize = 576;

// @ts-ignore: decorator
@inline
export function compression(): Compression {
  return changetype<Compression>(COMPRESSION);
}
// @ts-ignore: decorator
@inline
export function dictionaryAt(number: u32): usize {
  return toAddress(load<u32>(COMPRESSION + ADDRESSES + (<usize>number << 2)));
}
export function setDictionary(number: u32, address: usize): void {
  store<u32>(COMPRESSION + ADDRESSES + (<usize>number << 2), toReference(address));
}
/** Section counters of all threads, as they were when a dictionary had no values any more. */
export function dictionarySnapshot(): usize {
  return COMPRESSION + SNAPSHOT;
}

/**
 * Counters of compressed values. Each thread has its own, so only their sums are meaningful. For each of 8
 * numbers of dictionaries: how many values were made and how many were freed, as u32. Then two i64: the length of the values
 * that exist, and the length of their codes.
 */
const NUMBERS: u32 = 8;
const FREED: usize = 32;
const LENGTHS: usize = 64;

export function notePacked(thread: Thread, number: u32, length: u32, coded: u32): void {
  const counters = packedCounters(thread);
  const made = counters + (<usize>number << 2);
  atomic.store<u32>(made, load<u32>(made) + 1);
  store<i64>(counters, load<i64>(counters, LENGTHS) + length, LENGTHS);
  store<i64>(counters, load<i64>(counters, LENGTHS + 8) + coded, LENGTHS + 8);
}

export function noteUnpacked(thread: Thread, number: u32, length: u32, coded: u32): void {
  const counters = packedCounters(thread);
  const freed = counters + FREED + (<usize>number << 2);
  atomic.store<u32>(freed, load<u32>(freed) + 1);
  store<i64>(counters, load<i64>(counters, LENGTHS) - length, LENGTHS);
  store<i64>(counters, load<i64>(counters, LENGTHS + 8) - coded, LENGTHS + 8);
}

function sumOf(offset: usize): u32 {
  let sum: u32 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) {
    sum += atomic.load<u32>(packedCounters(threadAt(id)) + offset);
  }
  return sum;
}

/**
 * Whether no value needs a dictionary. New values come only from copies of others, and a copy is made before
 * the other value is freed. So the freed values must be counted first.
 */
export function isUnused(number: u32): bool {
  const freed = sumOf(FREED + (<usize>number << 2));
  return sumOf(<usize>number << 2) == freed;
}

export function packedValues(): u32 {
  let values: u32 = 0;
  for (let number: u32 = 0; number < NUMBERS; number++) {
    values += sumOf(<usize>number << 2) - sumOf(FREED + (<usize>number << 2));
  }
  return values;
}

/** `coded`: the length of the codes instead of that of the values. */
export function packedLengths(coded: bool): i64 {
  let bytes: i64 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) {
    bytes += load<i64>(packedCounters(threadAt(id)) + LENGTHS + (coded ? 8 : 0));
  }
  return bytes;
}
