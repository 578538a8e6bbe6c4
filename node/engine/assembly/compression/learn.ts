/**
 * Learns a dictionary from a sample of the stored values.
 *
 * Each pass encodes the sample with the texts of the previous one. It counts how often each text occurs, and
 * each pair of neighbours. The next dictionary contains the texts and joined pairs that save the most. So texts
 * grow to useful lengths within a few passes. The last pass adds no pairs, and only removes unused texts.
 *
 * All this happens in slices of less than a millisecond. The memory for it exists only in the meantime.
 */
import { COMPRESS_EAGERLY } from '../generated/constants';
import { KIND_BUFFERS, Thread } from '../arena-layout';
import { allocate, free } from '../memory/allocator';
import { copyBytes } from '../memory/bytes';
import {
  addText,
  clearDictionary,
  CODES,
  DICTIONARY_BYTES,
  EDGES_MAX,
  encode,
  findText,
  SINGLE_BYTES,
  TEXT_BYTES_MAX,
  textLength,
  textOf,
} from './dictionary';
import { Compression } from './state';

/** The memory for learning: the sample, the counters of texts and pairs, and a text that is being joined. */
export const SAMPLE_BYTES_MAX: u32 = 262144;
const USES: usize = 262144;
const BUCKETS: usize = USES + 16384;
const JOINED: usize = BUCKETS + 4096;
const PAIRS: usize = JOINED + 8192;
const PAIR_COUNT: u32 = 65536;
const WORKSHOP_BYTES: u32 = 815104;

const PASSES: u32 = COMPRESS_EAGERLY ? 2 : 8;
/** Pairs that occur less often are not worth a text. */
const PAIR_USES_MIN: u32 = 3;
/** A pair that finds no room in this number of places isn't counted. */
const PLACES_MAX: u32 = 8;
/** Length of the sample that a slice encodes. */
const SLICE_BYTES: u32 = 16384;
/** The length of a value precedes it in the sample. */
export const SAMPLE_HEADER_BYTES: u32 = 2;
const NONE: u32 = 0xffffffff;

/** Allocates the memory for learning. Returns false if there is none. */
export function openWorkshop(thread: Thread, state: Compression): bool {
  // This is as important as compaction, so it can also use a part of the reserve.
  thread.copies = 1;
  state.workshop = allocate(thread, WORKSHOP_BYTES, KIND_BUFFERS, false);
  state.learned = allocate(thread, DICTIONARY_BYTES, KIND_BUFFERS, false);
  state.next = allocate(thread, DICTIONARY_BYTES, KIND_BUFFERS, false);
  thread.copies = 0;
  if (state.workshop != 0 && state.learned != 0 && state.next != 0) return true;
  closeWorkshop(thread, state);
  return false;
}

/** Frees the memory for learning. The caller can keep `learned` by setting it to 0 before. */
export function closeWorkshop(thread: Thread, state: Compression): void {
  if (state.workshop != 0) free(thread, state.workshop, WORKSHOP_BYTES, KIND_BUFFERS);
  if (state.learned != 0) free(thread, state.learned, DICTIONARY_BYTES, KIND_BUFFERS);
  if (state.next != 0) free(thread, state.next, DICTIONARY_BYTES, KIND_BUFFERS);
  state.workshop = 0;
  state.learned = 0;
  state.next = 0;
}

/** Begins the first pass over the sample, which is complete. */
export function beginLearning(state: Compression): void {
  clearDictionary(state.learned);
  state.pass = 0;
  beginPass(state);
}

function beginPass(state: Compression): void {
  memory.fill(state.workshop + USES, 0, PAIRS - USES + <usize>PAIR_COUNT * 8);
  state.position = state.workshop;
}

/** Does one slice. Returns true when `learned` is finished. */
export function learnSlice(state: Compression): bool {
  if (state.position < state.sampleEnd) {
    countTexts(state);
    return false;
  }
  chooseTexts(state, state.pass + 1 == PASSES);
  const last = state.learned;
  state.learned = state.next;
  state.next = last;
  if (++state.pass == PASSES) return true;
  beginPass(state);
  return false;
}

function countTexts(state: Compression): void {
  const dictionary = state.learned;
  const uses = state.workshop + USES;
  const stop = min(state.sampleEnd, state.position + SLICE_BYTES);
  let at = state.position;
  while (at < stop) {
    const end = at + SAMPLE_HEADER_BYTES + load<u16>(at);
    at += SAMPLE_HEADER_BYTES;
    let before = NONE;
    while (at < end) {
      const found = findText(dictionary, at, end);
      const code = found & 0xffff;
      at += found >> 16;
      const use = uses + (<usize>code << 2);
      store<u32>(use, load<u32>(use) + 1);
      if (before != NONE && textLength(dictionary, before) + (found >> 16) <= TEXT_BYTES_MAX) {
        countPair(state, (before << 12) | code);
      }
      before = code;
    }
  }
  state.position = at;
}

// @ts-ignore: decorator
@inline
function pairAt(state: Compression, place: u32): usize {
  return state.workshop + PAIRS + (<usize>(place & (PAIR_COUNT - 1)) << 3);
}

/** An entry contains the pair plus 1, and how often it occurs. */
function countPair(state: Compression, pair: u32): void {
  const place = (pair * 0x9e3779b1) >> 16;
  for (let index: u32 = 0; index < PLACES_MAX; index++) {
    const entry = pairAt(state, place + index);
    const there = load<u32>(entry);
    if (there != 0 && there != pair + 1) continue;
    store<u32>(entry, pair + 1);
    store<u32>(entry, load<u32>(entry, 4) + 1, 4);
    return;
  }
}

/**
 * Returns a number from 0 to 511 that grows with the bytes that a text saves: 16 steps for each power of two.
 */
// @ts-ignore: decorator
@inline
function bucketOf(uses: u32, length: u32): u32 {
  const saved = (uses * (length - 1)) << 4;
  const power = 31 - <u32>clz(saved);
  return (power << 4) | ((saved >> (power - 4)) & 15);
}

/** Returns the bucket of a pair, or 0 if it is not worth a text. */
// @ts-ignore: decorator
@inline
function bucketOfPair(state: Compression, entry: usize): u32 {
  const uses = load<u32>(entry, 4);
  if (uses < PAIR_USES_MIN) return 0;
  const pair = load<u32>(entry) - 1;
  const dictionary = state.learned;
  return bucketOf(uses, textLength(dictionary, pair >> 12) + textLength(dictionary, pair & 0xfff));
}

/** Fills `next` with the best texts and pairs of this pass. */
function chooseTexts(state: Compression, isLast: bool): void {
  const buckets = state.workshop + BUCKETS;
  const uses = state.workshop + USES;
  const dictionary = state.learned;
  const pairs: u32 = isLast ? 0 : PAIR_COUNT;
  for (let code = SINGLE_BYTES; code < CODES; code++) {
    const count = load<u32>(uses + (<usize>code << 2));
    if (count != 0) countBucket(buckets, bucketOf(count, textLength(dictionary, code)));
  }
  for (let place: u32 = 0; place < pairs; place++) {
    const bucket = bucketOfPair(state, pairAt(state, place));
    if (bucket != 0) countBucket(buckets, bucket);
  }
  let room = CODES - SINGLE_BYTES;
  let lowest: u32 = 511;
  while (lowest > 0 && load<u32>(buckets + (<usize>lowest << 2)) <= room) {
    room -= load<u32>(buckets + (<usize>lowest << 2));
    lowest--;
  }
  clearDictionary(state.next);
  // The codes of good texts come first, so that they share the cache lines of the processor.
  state.nextCode = SINGLE_BYTES;
  state.nextEdges = 0;
  addTexts(state, pairs, lowest + 32, 512);
  addTexts(state, pairs, lowest + 1, lowest + 32);
  addTexts(state, pairs, lowest, lowest + 1);
}

// @ts-ignore: decorator
@inline
function countBucket(buckets: usize, bucket: u32): void {
  const at = buckets + (<usize>bucket << 2);
  store<u32>(at, load<u32>(at) + 1);
}

/** Adds the texts and pairs of some buckets, until the dictionary is full. */
function addTexts(state: Compression, pairs: u32, first: u32, end: u32): void {
  const uses = state.workshop + USES;
  const joined = state.workshop + JOINED;
  const dictionary = state.learned;
  for (let code = SINGLE_BYTES; code < CODES; code++) {
    const count = load<u32>(uses + (<usize>code << 2));
    const length = textLength(dictionary, code);
    if (count == 0 || bucketOf(count, length) - first >= end - first) continue;
    addNext(state, textOf(dictionary, code), length);
  }
  for (let place: u32 = 0; place < pairs; place++) {
    const entry = pairAt(state, place);
    const bucket = bucketOfPair(state, entry);
    if (bucket == 0 || bucket - first >= end - first) continue;
    const pair = load<u32>(entry) - 1;
    const length = textLength(dictionary, pair >> 12);
    copyBytes(joined, textOf(dictionary, pair >> 12), length);
    copyBytes(joined + length, textOf(dictionary, pair & 0xfff), textLength(dictionary, pair & 0xfff));
    addNext(state, joined, length + textLength(dictionary, pair & 0xfff));
  }
}

function addNext(state: Compression, text: usize, length: u32): void {
  if (state.nextCode == CODES || state.nextEdges + length > EDGES_MAX) return;
  const edges = addText(state.next, state.nextCode, text, length);
  state.nextEdges += edges;
  if (edges != 0) state.nextCode++;
}

/** Begins to measure the new dictionary, and the current one, with the sample. */
export function beginJudging(state: Compression): void {
  state.position = state.workshop;
  state.rawBytes = 0;
  state.codedBytes = 0;
  state.currentBytes = 0;
}

/** Measures a slice. Returns true when the whole sample is measured. */
export function judgeSlice(state: Compression): bool {
  const stop = min(state.sampleEnd, state.position + SLICE_BYTES);
  const codes = state.workshop + PAIRS;
  let at = state.position;
  while (at < stop) {
    const length = <u32>load<u16>(at);
    at += SAMPLE_HEADER_BYTES;
    state.rawBytes += length;
    state.codedBytes += codedLength(state.learned, at, length, codes);
    if (state.current != 0) state.currentBytes += codedLength(state.current, at, length, codes);
    at += length;
  }
  state.position = at;
  return at >= state.sampleEnd;
}

function codedLength(dictionary: usize, from: usize, length: u32, codes: usize): u32 {
  const coded = encode(dictionary, from, length, codes, length);
  return coded == 0 ? length : coded;
}
