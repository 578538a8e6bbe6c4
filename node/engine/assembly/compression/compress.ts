/**
 * Compression of stored values, in slices between which clients are served. One thread works at a time.
 *
 *   REST -> SAMPLE -> LEARN -> RESAMPLE -> JUDGE -> WALK -> REST
 *     '--------------- enough new data ---------------^
 *
 * - SAMPLE and LEARN make a dictionary.
 * - RESAMPLE and JUDGE compare it with the current one. With its own sample, it would always seem better.
 * - WALK visits all cells and compresses their values. New values are stored as they are written, so writes
 *   cost the same as without compression. When there are enough of them, the next walk begins.
 *
 * All shards of a node share a dictionary. Their keys differ only in their hash, so their values are of the same
 * kinds. A common dictionary stays in the processor's caches.
 */
import { CELL_COUNT, COMPRESS_EAGERLY, COMPRESS_TRIES_MAX } from '../generated/constants';
import { COMPRESSION, header, KIND_BUFFERS, snapshotOf, Thread, threadAt } from '../arena-layout';
import { free } from '../memory/allocator';
import { cellAt, shardOfCell, sideOf } from '../twin/cell';
import { tryLock, unlockUnchanged } from '../twin/lock';
import { endMoving, freeMoved } from '../twin/moved';
import { hasDrained, takeSnapshot } from '../twin/sections';
import { EXISTS, Shard, STATE_IDLE, STATE_SWAPPED } from '../twin/shard';
import { hashBehind, tableOf } from '../twin/table-directory';
import { finishReplay } from '../twin/replay';
import { DICTIONARY_BYTES } from './dictionary';
import {
  beginJudging,
  beginLearning,
  closeWorkshop,
  judgeSlice,
  learnSlice,
  openWorkshop,
} from './learn';
import { isWalkAwaited, noteWalkBegin, noteWalkEnd } from './pace-loads';
import { packTable } from './pack-records';
import { beginSample, sampleSlice } from './sample-values';
import {
  Compression,
  compression,
  DICTIONARIES,
  dictionaryAt,
  dictionarySnapshot,
  isUnused,
  packedLengths,
  setDictionary,
} from './state';

const REST: u32 = 0;
const SAMPLE: u32 = 1;
const LEARN: u32 = 2;
const RESAMPLE: u32 = 3;
const JUDGE: u32 = 4;
const WALK: u32 = 5;

/** Bytes of records from which on a dictionary is worth its memory. */
const LEARN_BYTES_MIN: f64 = 2097152;
/** A smaller sample would not represent later values. */
const SAMPLE_BYTES_MIN: u32 = 65536;
/** A walk begins when records have grown by this part, and by at least this number of bytes. */
const WALK_PARTS: f64 = 32;
const WALK_BYTES_MIN: f64 = 262144;
/** The same while more than seven eighths of the memory are used. */
const WALK_PARTS_SHORT: f64 = 256;
const WALK_BYTES_MIN_SHORT: f64 = 65536;
/** A dictionary is learned again when the data has this many times its size. */
const LEARN_GROWTH: f64 = 1.25;
/** It is also learned again when new values of at least this length have codes that are longer by this factor. */
const WORSE_BYTES_MIN: f64 = 524288;
const WORSE_FACTOR: f64 = 1.25;
/** Calls after which learning is tried again, even if the data hasn't grown. Each thread makes ten a second. */
const LEARN_PAUSE: u32 = 6000;
/** A new dictionary must save this part, because all values are written again. A waiting load needs smaller gains, too. */
const GAIN_PARTS: u32 = 8;
const GAIN_PARTS_AWAITED: u32 = 64;
/** Groups that a slice visits. */
const GROUPS_MAX: u32 = 256;

/** Does one slice of work. Returns true if there is more to do soon. */
export function compressValues(thread: Thread): bool {
  const state = compression();
  // Some readers can still see an old copy.
  if (!freeMoved(thread)) return true;
  const lock = COMPRESSION + offsetof<Compression>('worker');
  if (atomic.cmpxchg<u32>(lock, 0, thread.id + 1) != 0) return false;
  runSlice(thread, state);
  const more = state.phase == WALK ? state.tries == 0 : state.phase != REST;
  atomic.store<u32>(lock, 0);
  return more;
}

export function isCompressionWalking(): bool {
  return compression().phase == WALK;
}

/** Any thread can ask, so the answer is only a hint. */
export function isCompressionAt(shard: Shard): bool {
  const cell = compression().cell;
  return isCompressionWalking() && cell >= shard.firstCell && cell < shard.endCell;
}

function runSlice(thread: Thread, state: Compression): void {
  if (!state.enabled) {
    disable(thread, state);
  } else if (state.phase == REST) {
    chooseWork(thread, state);
  } else if (state.phase == SAMPLE) {
    if (!collectSample(thread, state)) return;
    beginLearning(state);
    state.phase = LEARN;
  } else if (state.phase == LEARN) {
    if (!learnSlice(state)) return;
    beginSample(state);
    state.phase = RESAMPLE;
  } else if (state.phase == RESAMPLE) {
    if (!collectSample(thread, state)) return;
    beginJudging(state);
    state.phase = JUDGE;
  } else if (state.phase == JUDGE) {
    if (judgeSlice(state)) adoptDictionary(thread, state);
  } else {
    walkCells(thread, state);
  }
}

/** Does one slice. Returns true when the sample is complete and long enough. */
function collectSample(thread: Thread, state: Compression): bool {
  if (!sampleSlice(thread, state)) return false;
  if (state.sampleEnd - state.workshop >= SAMPLE_BYTES_MIN || COMPRESS_EAGERLY) return true;
  giveUpLearning(thread, state);
  return false;
}

/** No value gets the current dictionary any more. When no value uses it, it is freed. */
function disable(thread: Thread, state: Compression): void {
  closeWorkshop(thread, state);
  state.current = 0;
  state.learnBytes = 0;
  state.walkedBytes = 0;
  state.phase = REST;
  freeOldDictionaries(thread, state);
}

/** Values keep the last dictionary while compression is disabled. As an old one, it would prevent all learning. */
function resumeDictionary(state: Compression): void {
  state.current = dictionaryAt(state.number);
  if (state.draining == state.number + 1) state.draining = 0;
}

function recordBytes(): f64 {
  let bytes: i64 = 0;
  for (let id: u32 = 0; id <= header().threads; id++) bytes += threadAt(id).recordBytes;
  return <f64>bytes;
}

function chooseWork(thread: Thread, state: Compression): void {
  if (state.current == 0) resumeDictionary(state);
  const bytes = recordBytes();
  const isAlone = freeOldDictionaries(thread, state);
  if (state.pause > 0) state.pause--;
  // A load brings one shard after the other, so each of its parts can contain new kinds of values.
  const isDue =
    bytes >= LEARN_BYTES_MIN && (isWalkAwaited() || bytes >= state.learnBytes || state.pause == 0 || isWorse(state));
  if (!isAlone || !(isDue || COMPRESS_EAGERLY)) return walkIfDue(state);
  state.learnBytes = bytes * LEARN_GROWTH;
  state.pause = LEARN_PAUSE;
  if (!openWorkshop(thread, state)) return walkIfDue(state);
  beginSample(state);
  state.phase = SAMPLE;
}

function walkIfDue(state: Compression): void {
  const bytes = recordBytes();
  state.walkedBytes = min(state.walkedBytes, bytes);
  const isShort = header().usedUnits > header().budgetUnits - (header().budgetUnits >> 3);
  const part = state.walkedBytes / (isShort ? WALK_PARTS_SHORT : WALK_PARTS);
  const enough = max(isShort ? WALK_BYTES_MIN_SHORT : WALK_BYTES_MIN, part);
  // In a full cache, records don't grow, because new values take the memory of compressed ones.
  const replaced = <f64>max<i64>(state.walkedCodes - packedLengths(true), 0);
  if (bytes - state.walkedBytes + replaced >= enough || isWalkAwaited()) beginWalk(state);
}

/** Whether new values are of other kinds than those from which the dictionary was learned. */
function isWorse(state: Compression): bool {
  if (state.seenBytes < WORSE_BYTES_MIN) return false;
  const worse = state.seenCoded > state.seenBytes * state.learnedRatio * WORSE_FACTOR;
  state.seenBytes = 0;
  state.seenCoded = 0;
  return worse;
}

function giveUpLearning(thread: Thread, state: Compression): void {
  closeWorkshop(thread, state);
  state.phase = REST;
  walkIfDue(state);
}

/** Uses the new dictionary if it saves clearly more than the current one, or than none. */
function adoptDictionary(thread: Thread, state: Compression): void {
  const best = state.current == 0 ? state.rawBytes : state.currentBytes;
  let number: u32 = 0;
  while (number < DICTIONARIES && dictionaryAt(number) != 0) number++;
  // The data has changed since the last time. So remember what the used dictionary achieves now.
  state.learnedRatio = <f64>best / <f64>max<u32>(state.rawBytes, 1);
  const gainMin = best / (isWalkAwaited() ? GAIN_PARTS_AWAITED : GAIN_PARTS);
  const isBetter = state.codedBytes <= best - gainMin || COMPRESS_EAGERLY;
  if (!isBetter || number == DICTIONARIES) return giveUpLearning(thread, state);
  setDictionary(number, state.learned);
  state.number = number;
  state.mark = (state.mark + 1) % 3;
  state.learnedRatio = <f64>state.codedBytes / <f64>max<u32>(state.rawBytes, 1);
  state.current = state.learned;
  state.learned = 0;
  closeWorkshop(thread, state);
  beginWalk(state);
}

/**
 * Frees a dictionary that no value uses any more. Readers can still be unpacking the last one, so it waits until
 * they have left. Returns whether only the current dictionary is left.
 */
function freeOldDictionaries(thread: Thread, state: Compression): bool {
  for (let number: u32 = 0; number < DICTIONARIES; number++) {
    const address = dictionaryAt(number);
    if (address == 0 || address == state.current) continue;
    if (!isUnused(number)) {
      state.draining = 0;
    } else if (state.draining != number + 1) {
      takeSnapshot(thread);
      memory.copy(dictionarySnapshot(), snapshotOf(thread), 65 * 4);
      state.draining = number + 1;
    } else if (hasDrained(dictionarySnapshot())) {
      setDictionary(number, 0);
      free(thread, address, DICTIONARY_BYTES, KIND_BUFFERS);
      state.draining = 0;
      continue;
    }
    return false;
  }
  return true;
}

function beginWalk(state: Compression): void {
  noteWalkBegin();
  state.walkedBytes = recordBytes();
  state.phase = WALK;
  state.cell = 0;
  state.hash = 0;
  state.tries = 0;
  state.skipped = 0;
}

function walkCells(thread: Thread, state: Compression): void {
  if (state.cell >= CELL_COUNT) {
    // If shards or tables were skipped, the next walk begins when there is a little more data.
    if (state.skipped != 0) state.walkedBytes = 0;
    state.walkedCodes = packedLengths(true);
    noteWalkEnd(state);
    state.phase = REST;
    return;
  }
  const shard = shardOfCell(cellAt(state.cell));
  if (shard.exists != EXISTS) return skipShard(state, shard);
  state.sliceBytes = 0;
  if (packShard(thread, state, shard)) {
    state.tries = 0;
  } else if (++state.tries >= COMPRESS_TRIES_MAX) {
    state.skipped++;
    skipShard(state, shard);
  }
  if (thread.moved != 0) endMoving(thread);
}

function skipShard(state: Compression, shard: Shard): void {
  state.tries = 0;
  state.hash = 0;
  // A split can have changed the range of the shard in the meantime.
  state.cell = max(state.cell + 1, shard.endCell);
}

/** Compresses a slice of a shard. Returns false if it is being written. */
function packShard(thread: Thread, state: Compression, shard: Shard): bool {
  if (!tryLock(thread, shard)) return false;
  const isIdle =
    shard.exists == EXISTS &&
    (shard.state == STATE_IDLE || (shard.state == STATE_SWAPPED && finishReplay(thread, shard)));
  if (isIdle) {
    thread.copies = 1;
    packCells(thread, state, shard);
    thread.copies = 0;
  }
  unlockUnchanged(shard);
  return isIdle;
}

function packCells(thread: Thread, state: Compression, shard: Shard): void {
  let groups: u32 = 0;
  while (state.cell < shard.endCell && groups < GROUPS_MAX) {
    const cell = cellAt(state.cell);
    const one = sideOf(cell, 0);
    const table = tableOf(one, state.hash);
    groups += table.groups + 1;
    // The next slice does the rest of this table.
    if (!packTable(thread, state, cell, table, sideOf(cell, 1))) return;
    state.hash = hashBehind(one, state.hash);
    if (state.hash == 0) state.cell++;
  }
}
