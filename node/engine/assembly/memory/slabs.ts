/**
 * Slabs contain the objects of one size class. A slab counts its objects. When the last one is
 * freed, the slab becomes free runs, so that other classes can use the memory. The allocator's lock
 * protects all of this.
 *
 * Compaction closes slabs. A closed slab provides no more objects, and compaction moves its objects
 * elsewhere.
 */
import { COMPACT_EAGERLY } from '../generated/constants';
import {
  header,
  keptOf,
  objectsOf,
  partialHead,
  SIZE_CLASSES,
  UNIT_BITS,
} from '../arena-layout';
import { mustReturnReserve } from '../compression/borrowed-memory';
import { classBytes, objectsPerRefill, slabUnits } from './classes';
import {
  allocateRun,
  FREE,
  freeRun,
  HELD,
  LENGTH_MASK,
  lockAllocator,
  mapEntry,
  ORDINARY,
  unlockAllocator,
} from './runs';
import { toAddress, toReference } from './references';

/**
 * The description of a slab. It isn't stored in the slab itself, so that objects can fill the slab
 * exactly. A slab has at least 8 units, so there is one description for each 8 units.
 */
@unmanaged
class Slab {
  next: u32;
  previous: u32;
  /** References: the list of objects that were freed, and the first byte that was never allocated. */
  free: u32;
  bump: u32;
  used: u32;
  /** Number of the first unit. */
  unit: u32;
  sizeClass: u32;
  /**
   * LISTED: in the list of slabs with room. CLOSED: compaction empties the slab, and it provides no
   * objects.
   */
  listed: u32;
}
const LISTED: u32 = 1;
const CLOSED: u32 = 2;

/**
 * The word in the map for each unit of a slab: the class, and the number of the slab's first unit.
 */
const CLASS_SHIFT: u32 = 22;
const UNIT_MASK: u32 = 0x003fffff;

/** Returns the slab that begins at a unit. */
// @ts-ignore: decorator
@inline
function slabAt(unit: u32): Slab {
  return changetype<Slab>(header().slabStart + (<usize>(unit >> 3) << 5));
}
/** Returns the slab that contains an object. */
// @ts-ignore: decorator
@inline
function slabOf(object: usize): Slab {
  return slabAt(load<u32>(mapEntry(object)) & UNIT_MASK);
}
// @ts-ignore: decorator
@inline
function endOf(slab: Slab, bytes: u32): usize {
  return <usize>(slab.unit + slabUnits(bytes)) << UNIT_BITS;
}
// @ts-ignore: decorator
@inline
function hasRoom(slab: Slab, bytes: u32): bool {
  return slab.free != 0 || toAddress(slab.bump) + bytes <= endOf(slab, bytes);
}

/** Whether a slab that compaction empties contains this object. */
// @ts-ignore: decorator
@inline
export function isClosed(object: usize): bool {
  return !(load<u32>(mapEntry(object)) & HELD) && slabOf(object).listed == CLOSED;
}

/**
 * Units of the slab or run that a word of the map describes. The word must not be from the middle
 * of a free run.
 */
export function unitsOfWord(word: u32): u32 {
  if (word & (FREE | HELD)) return word & LENGTH_MASK;
  return slabUnits(classBytes(<i32>(word >> CLASS_SHIFT)));
}

/** Fills an empty magazine. */
export function refillMagazine(magazine: usize, sizeClass: i32, level: i32): void {
  if (level == ORDINARY && mustReturnReserve()) return;
  const bytes = classBytes(sizeClass);
  const wanted = objectsPerRefill(bytes);
  let first: usize = 0;
  let last: usize = 0;
  let taken: u32 = 0;
  lockAllocator();
  while (taken < wanted) {
    let slab = changetype<Slab>(<usize>load<u32>(partialHead(sizeClass)));
    if (changetype<usize>(slab) == 0) {
      // Make a new slab only if the magazine would stay empty.
      if (taken > 0) break;
      slab = makeSlab(sizeClass, level);
      if (changetype<usize>(slab) == 0) break;
    }
    let object = toAddress(slab.free);
    if (object != 0) {
      slab.free = load<u32>(object);
    } else {
      object = toAddress(slab.bump);
      slab.bump = toReference(object + bytes);
    }
    slab.used++;
    taken++;
    if (last != 0) store<u32>(last, toReference(object));
    else first = object;
    last = object;
    if (!hasRoom(slab, bytes)) unlistSlab(slab);
  }
  const inUse = objectsOf(sizeClass);
  store<u32>(inUse, load<u32>(inUse) + taken);
  unlockAllocator();
  if (last != 0) store<u32>(last, 0);
  store<u32>(magazine, toReference(first));
  store<u32>(magazine, taken, 4);
}

/** Returns the first objects of a magazine to their slabs. */
export function releaseObjects(magazine: usize, sizeClass: i32, objects: u32): void {
  if (objects == 0) return;
  lockAllocator();
  for (let i: u32 = 0; i < objects; i++) {
    const object = toAddress(load<u32>(magazine));
    store<u32>(magazine, load<u32>(object));
    const slab = slabOf(object);
    store<u32>(object, slab.free);
    slab.free = toReference(object);
    slab.used--;
    if (slab.used == 0) {
      if (slab.listed == LISTED) unlistSlab(slab);
      dropSlab(slab);
    } else if (slab.listed == 0) {
      listSlab(slab);
    }
  }
  const inUse = objectsOf(sizeClass);
  store<u32>(inUse, load<u32>(inUse) - objects);
  unlockAllocator();
  store<u32>(magazine, load<u32>(magazine, 4) - objects, 4);
}

function makeSlab(sizeClass: i32, level: i32): Slab {
  const bytes = classBytes(sizeClass);
  const units = slabUnits(bytes);
  const address = allocateRun(units, level, false);
  if (address == 0) return changetype<Slab>(<usize>0);
  const first = <u32>(address >> UNIT_BITS);
  const slab = slabAt(first);
  const word = (<u32>sizeClass << CLASS_SHIFT) | first;
  for (let unit: u32 = 0; unit < units; unit++) {
    store<u32>(mapEntry(address + (<usize>unit << UNIT_BITS)), word);
  }
  header().slabUnits += units;
  slab.free = 0;
  slab.bump = toReference(address);
  slab.unit = first;
  slab.used = 0;
  slab.sizeClass = sizeClass;
  listSlab(slab);
  return slab;
}

function dropSlab(slab: Slab): void {
  const units = slabUnits(classBytes(slab.sizeClass));
  header().slabUnits -= units;
  freeRun(<usize>slab.unit << UNIT_BITS, units);
}

function listSlab(slab: Slab): void {
  const head = partialHead(slab.sizeClass);
  const first = load<u32>(head);
  slab.next = first;
  slab.previous = 0;
  slab.listed = LISTED;
  if (first != 0) changetype<Slab>(<usize>first).previous = <u32>changetype<usize>(slab);
  store<u32>(head, <u32>changetype<usize>(slab));
}

function unlistSlab(slab: Slab): void {
  if (slab.previous != 0) changetype<Slab>(<usize>slab.previous).next = slab.next;
  else store<u32>(partialHead(slab.sizeClass), slab.next);
  if (slab.next != 0) changetype<Slab>(<usize>slab.next).previous = slab.previous;
  slab.listed = 0;
}

/**
 * Closes the slabs that a class wouldn't need if its objects were packed. Compaction then moves the
 * objects in them. The slabs nearest to the start of the heap stay open. `packs`: also close all
 * slabs behind the place where all slabs would end if they were packed.
 */
export function closeSlabs(packs: bool): void {
  lockAllocator();
  const arena = header();
  const last = arena.top;
  const boundary = packs ? arena.heapStart + (<usize>neededSlabUnits() << UNIT_BITS) : last;
  let at = arena.heapStart;
  while (at < last) {
    const word = load<u32>(mapEntry(at));
    if (word & (FREE | HELD)) {
      at += <usize>(word & LENGTH_MASK) << UNIT_BITS;
      continue;
    }
    const sizeClass = <i32>(word >> CLASS_SHIFT);
    const slab = slabAt(<u32>(at >> UNIT_BITS));
    const kept = keptOf(sizeClass);
    if (!COMPACT_EAGERLY && load<u32>(kept) < slabsNeeded(sizeClass) && at < boundary) {
      store<u32>(kept, load<u32>(kept) + 1);
    } else {
      if (slab.listed == LISTED) unlistSlab(slab);
      slab.listed = CLOSED;
    }
    at += <usize>slabUnits(classBytes(sizeClass)) << UNIT_BITS;
  }
  for (let sizeClass = 0; sizeClass < SIZE_CLASSES; sizeClass++) store<u32>(keptOf(sizeClass), 0);
  unlockAllocator();
}

/** Units of all slabs, if the objects of every class were packed. */
export function neededSlabUnits(): u32 {
  let units: u32 = 0;
  for (let sizeClass = 0; sizeClass < SIZE_CLASSES; sizeClass++) {
    units += slabsNeeded(sizeClass) * slabUnits(classBytes(sizeClass));
  }
  return units;
}

/** Slabs that the objects of a class would fill, plus a small margin. */
function slabsNeeded(sizeClass: i32): u32 {
  const objects = load<u32>(objectsOf(sizeClass));
  if (objects == 0) return 0;
  const bytes = classBytes(sizeClass);
  const each = (slabUnits(bytes) << UNIT_BITS) / bytes;
  const slabs = (objects + each - 1) / each;
  return slabs + (slabs >> 5);
}

/** Reopens closed slabs that compaction couldn't empty. */
export function openSlabs(): void {
  lockAllocator();
  const last = header().top;
  let at = header().heapStart;
  while (at < last) {
    const word = load<u32>(mapEntry(at));
    if (word & (FREE | HELD)) {
      at += <usize>(word & LENGTH_MASK) << UNIT_BITS;
      continue;
    }
    const slab = slabAt(<u32>(at >> UNIT_BITS));
    const bytes = classBytes(slab.sizeClass);
    if (slab.listed == CLOSED) {
      slab.listed = 0;
      if (hasRoom(slab, bytes)) listSlab(slab);
    }
    at += <usize>slabUnits(bytes) << UNIT_BITS;
  }
  unlockAllocator();
}
