/**
 * V8 doesn't know the memory limit, and lets each thread keep more garbage than its budget covers. The C library
 * often keeps that memory afterwards, so the collection must come early (docs/adr/0019-long-replies-borrow-memory.md).
 */
import { getHeapStatistics } from 'node:v8';
import { spareLimits } from './spare-limits.ts';
import type { SpareMemory } from './spare-memory.ts';

/** Keeps the garbage of this thread out of the reserve, until the thread ends. Returns the check for further calls. */
export function watchGarbage(spare: SpareMemory): () => void {
  const check = makeGarbageCheck(spare);
  setInterval(check, spareLimits.garbageCheckMs).unref();
  return check;
}

/** Returns a check that does nothing unless the thread has grown. So a node that is only full has no pauses. */
export function makeGarbageCheck(
  spare: Pick<SpareMemory, 'keepReserve' | 'collections'>,
  measureBytes: () => number = measureThread,
): () => void {
  let leastBytes = measureBytes();
  return () => {
    const bytes = measureBytes();
    leastBytes = Math.min(leastBytes, bytes);
    if (bytes - leastBytes < spareLimits.threadGrowthBytes) return;
    const { collections } = spare;
    spare.keepReserve();
    // The rest is in use, so it justifies no further collection.
    if (spare.collections > collections) leastBytes = measureBytes();
  };
}

function measureThread(): number {
  const heap = getHeapStatistics();
  return heap.used_heap_size + heap.external_memory;
}
