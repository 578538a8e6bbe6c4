/** Compares this machine with the one on which the limits of the stall tests were chosen. */
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { threadMicroseconds } from '../../scripts/processor-time.ts';

/** Processor time of one sort on that machine. */
const referenceMs = 9;
const numbers = Float64Array.from({ length: 100_000 }, seededRandom(1));
const sorts = 5;

/**
 * Returns how many times longer the same work takes on this machine now, and at least 1. It sorts random numbers,
 * which depends on the processor and on its caches, as the work of a node does.
 */
export function machineSlowness(): number {
  let shortestMs = Number.POSITIVE_INFINITY;
  for (let count = 0; count < sorts; count++) {
    const list = numbers.slice();
    const before = threadMicroseconds();
    list.sort();
    shortestMs = Math.min(shortestMs, (threadMicroseconds() - before) / 1000);
  }
  return Math.max(1, shortestMs / referenceMs);
}
