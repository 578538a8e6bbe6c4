/**
 * The allocator. Allocations have no header. The caller that frees one knows its size, from the
 * header of the record or from the number of groups of the table.
 *
 * Each thread keeps a small magazine of free objects for each size class (classes.ts). So most
 * allocations touch no memory that threads share. A thread can free an object that another thread
 * has allocated.
 */
import { POISON_FREED } from '../generated/constants';
import {
  header,
  KIND_BUFFERS,
  KIND_INDEX,
  KIND_RECORDS,
  magazineOf,
  SIZE_CLASSES,
  Thread,
  UNIT_BITS,
  UNIT_BYTES,
} from '../arena-layout';
import {
  classBytes,
  CLASSED_MAX,
  classOf,
  CONNECTION_BYTES,
  CONNECTION_CLASS,
  objectsPerRefill,
} from './classes';
import {
  allocateRun,
  COPY,
  freeRun,
  lockAllocator,
  MUST,
  ORDINARY,
  unlockAllocator,
} from './runs';
import { toAddress, toReference } from './references';
import { refillMagazine, releaseObjects } from './slabs';

// @ts-ignore: decorator
@inline
function countBytes(thread: Thread, kind: i32, bytes: i64): void {
  if (kind == KIND_INDEX) thread.indexBytes += bytes;
  else if (kind == KIND_BUFFERS) thread.bufferBytes += bytes;
  else thread.recordBytes += bytes;
}

function levelOf(thread: Thread, must: bool): i32 {
  if (thread.copies) return COPY;
  return must ? MUST : ORDINARY;
}

/** Returns memory of at least `size` bytes, or 0. runs.ts explains `must`. */
export function allocate(thread: Thread, size: u32, kind: i32, must: bool): usize {
  if (size > CLASSED_MAX) {
    const units = (size + <u32>UNIT_BYTES - 1) >> UNIT_BITS;
    lockAllocator();
    const run = allocateRun(units, levelOf(thread, must), kind != KIND_INDEX);
    unlockAllocator();
    if (run != 0) countBytes(thread, kind, <i64>units << UNIT_BITS);
    else noteRefusal(thread);
    return run;
  }
  const sizeClass = classOf(size);
  const object = takeObject(thread, sizeClass, must);
  if (object != 0) countBytes(thread, kind, classBytes(sizeClass));
  else noteRefusal(thread);
  return object;
}

/** It can be negative, because a thread also frees the memory of others. */
function takenBytes(thread: Thread): i64 {
  return thread.recordBytes + thread.bufferBytes;
}

function noteRefusal(thread: Thread): void {
  thread.takenAtRefusal = max(thread.takenAtRefusal, takenBytes(thread));
}

// @ts-ignore: decorator
@inline
export function forgetRefusals(thread: Thread): void {
  thread.takenAtRefusal = i64.MIN_VALUE;
}

/** The units that the current command has freed since an allocation was refused; 0 if none was. */
export function undoneUnits(thread: Thread): u32 {
  const taken = takenBytes(thread);
  return thread.takenAtRefusal > taken ? <u32>((thread.takenAtRefusal - taken) >> UNIT_BITS) : 0;
}

// @ts-ignore: decorator
@inline
function takeObject(thread: Thread, sizeClass: i32, must: bool): usize {
  const magazine = magazineOf(thread, sizeClass);
  let object = toAddress(load<u32>(magazine));
  if (object == 0) {
    refillMagazine(magazine, sizeClass, levelOf(thread, must));
    object = toAddress(load<u32>(magazine));
    if (object == 0) return 0;
  }
  store<u32>(magazine, load<u32>(object));
  store<u32>(magazine, load<u32>(magazine, 4) - 1, 4);
  return object;
}

/**
 * Allocates the state of a connection. This also succeeds on a full node, because a client must
 * connect before it can delete something.
 */
export function allocateConnection(thread: Thread): usize {
  const object = takeObject(thread, CONNECTION_CLASS, true);
  if (object != 0) countBytes(thread, KIND_BUFFERS, CONNECTION_BYTES);
  return object;
}
export function freeConnection(thread: Thread, address: usize): void {
  countBytes(thread, KIND_BUFFERS, -<i64>CONNECTION_BYTES);
  giveObject(thread, address, CONNECTION_CLASS, CONNECTION_BYTES);
}

/** Counts a run that compaction has allocated for a long value. */
export function countRun(thread: Thread, units: i64): void {
  countBytes(thread, KIND_RECORDS, units << UNIT_BITS);
}

export function free(thread: Thread, address: usize, size: u32, kind: i32): void {
  if (POISON_FREED) memory.fill(address, 0xdd, size);
  if (size > CLASSED_MAX) {
    const units = (size + <u32>UNIT_BYTES - 1) >> UNIT_BITS;
    lockAllocator();
    freeRun(address, units);
    unlockAllocator();
    countBytes(thread, kind, -(<i64>units << UNIT_BITS));
    return;
  }
  const sizeClass = classOf(size);
  const bytes = classBytes(sizeClass);
  countBytes(thread, kind, -<i64>bytes);
  giveObject(thread, address, sizeClass, bytes);
}

// @ts-ignore: decorator
@inline
function giveObject(thread: Thread, address: usize, sizeClass: i32, bytes: u32): void {
  const magazine = magazineOf(thread, sizeClass);
  const held = load<u32>(magazine, 4) + 1;
  store<u32>(address, load<u32>(magazine));
  store<u32>(magazine, toReference(address));
  store<u32>(magazine, held, 4);
  if (held > objectsPerRefill(bytes) << 1) releaseObjects(magazine, sizeClass, held - objectsPerRefill(bytes));
}

/** Returns all objects in the thread's magazines to the slabs. */
export function flushMagazines(thread: Thread): void {
  for (let sizeClass = 0; sizeClass < SIZE_CLASSES; sizeClass++) {
    const magazine = magazineOf(thread, sizeClass);
    releaseObjects(magazine, sizeClass, load<u32>(magazine, 4));
  }
}

/** Bytes of all runs and slabs, including free objects in slabs. */
export function usedBytes(): f64 {
  return <f64>header().usedUnits * <f64>UNIT_BYTES;
}
