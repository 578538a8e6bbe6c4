/**
 * Evicts keys in short slices. An eviction is a removal like any other: it joins the batch of the shard,
 * and followers receive it through the log.
 */
import { CELL_COUNT, CHANGE_EVICTION } from '../generated/constants';
import { Thread } from '../arena-layout';
import { bytesOfPages } from '../collections/page-records';
import { canWrite, publishQuietly, removeRecord, sweepCell } from '../sweep';
import { cellAt, countersOf, shardOfCell, sideOf } from '../twin/cell';
import { findRecord } from '../twin/hash-table';
import { footprint } from '../twin/record';
import { isLarge } from '../twin/record-type';
import { enterSection, leaveSection } from '../twin/sections';
import { tableOf } from '../twin/table-directory';
import { hiddenSide, shouldPublish } from '../twin/twin';
import { Candidate, candidateAt, findCandidates } from './candidates';
import { scoreMinOf } from './early-eviction';
import { isEvictable } from './memory-need';

/** Keys that take as long as the garbage that a slice removes. */
const GARBAGE_MAX: u32 = 512;
/** Samples of a slice, which takes about half a millisecond. */
const SAMPLES_MAX: u32 = 16;

/**
 * Evicts keys until `bytes` are free, or until the slice ends. Returns the number of bytes. 0: no key can
 * be evicted now, because none is left or because their shards have batches in flight.
 */
export function evictRecords(thread: Thread, bytes: f64, random: u64): f64 {
  let evicted = removeGarbage(thread);
  if (evicted > 0) {
    publishQuietly(thread);
    return evicted;
  }
  enterSection(thread);
  for (let sample: u32 = 0; sample < SAMPLES_MAX && evicted < bytes && !shouldPublish(thread); sample++) {
    const candidates = findCandidates(thread, random + sample);
    for (let index: u32 = 0; index < candidates && evicted < bytes; index++) {
      evicted += <f64>evictRecord(thread, candidateAt(thread, index));
    }
    if (candidates == 0) break;
  }
  leaveSection(thread);
  publishQuietly(thread);
  return evicted;
}

/**
 * Removes the pages of large collections that were deleted or evicted, because then fewer keys have to be evicted.
 * Returns their bytes.
 */
function removeGarbage(thread: Thread): f64 {
  let removed: u32 = 0;
  let bytes: u64 = 0;
  for (let id: u32 = 0; id < CELL_COUNT && removed < GARBAGE_MAX; id++) {
    const cell = cellAt(id);
    const counters = countersOf(cell);
    if (counters.purges == 0) continue;
    const shard = shardOfCell(cell);
    if (!isEvictable(shard) || !canWrite(thread, shard) || shardOfCell(cell) != shard) continue;
    const before = counters.bytes;
    removed += sweepCell(thread, shard, cell, GARBAGE_MAX - removed);
    bytes += before - min(counters.bytes, before);
  }
  return <f64>bytes;
}

/** Returns the bytes of the removed record. 0: it is too important or was changed, or its shard can't be written now. */
function evictRecord(thread: Thread, candidate: Candidate): u32 {
  const cell = cellAt(candidate.cell);
  const shard = shardOfCell(cell);
  if (candidate.score < scoreMinOf(shard)) {
    // Further samples would find few such keys, so they leave out this shard until the next check.
    shard.followerMissing = 0;
    return 0;
  }
  if (!canWrite(thread, shard)) return 0;
  const record = candidate.record;
  // An earlier sample, or a write that isn't committed yet, can have removed it from this side.
  if (findRecord(tableOf(sideOf(cell, hiddenSide(shard)), candidate.hash), candidate.hash, record) == 0) return 0;
  const bytes = footprint(record) + (isLarge(record) ? bytesOfPages(record) : 0);
  thread.changeKind = CHANGE_EVICTION;
  const removed = removeRecord(thread, shard, cell, candidate.hash, record);
  thread.changeKind = 0;
  if (removed == 0) return 0;
  thread.evicted++;
  return bytes;
}
