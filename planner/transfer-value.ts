/** Judges how much a transfer of data and load between two nodes evens them out. */
import { limits } from './limits.ts';

/** What a node has, or the mean of all nodes. */
export interface Usage {
  readonly size: number;
  readonly load: number;
}

/** The amounts that a search wants to even out. The other one must not get worse. */
export interface Wanted {
  readonly size: boolean;
  readonly load: boolean;
}

export interface Transfer {
  readonly from: Usage;
  readonly to: Usage;
  /** Amounts that `to` gets from `from`. Negative if a swap gives more back. */
  readonly size: number;
  readonly load: number;
  /** Data to copy, in the unit of sizes. */
  readonly copied: number;
}

/**
 * Returns the value of a transfer, to compare it with others, or -Infinity if it gains too little. A
 * gain strictly reduces the sum of `unevenness` over all nodes and both amounts.
 */
export function transferValue(
  { from, to, size, load, copied }: Transfer,
  { mean, wanted }: { readonly mean: Usage; readonly wanted: Wanted },
): number {
  const sizeFrom = from.size / mean.size;
  const sizeTo = to.size / mean.size;
  const loadFrom = from.load / mean.load;
  const loadTo = to.load / mean.load;
  const sizeMoved = size / mean.size;
  const loadMoved = load / mean.load;
  const sizeGain = gainOf(sizeFrom, sizeTo, sizeMoved);
  const loadGain = gainOf(loadFrom, loadTo, loadMoved);
  const gain =
    (wanted.size ? sizeGain : Math.min(0, sizeGain)) +
    (wanted.load ? loadGain : Math.min(0, loadGain));
  const cost = copied / mean.size;
  // NaN must not count as a gain, or the search would never end.
  if (!(gain >= limits.gainMin + cost * limits.gainPerCopyMin)) return -Infinity;
  const overshoot =
    (wanted.size ? overshootOf(sizeFrom, sizeTo, sizeMoved) : 0) +
    (wanted.load ? overshootOf(loadFrom, loadTo, loadMoved) : 0);
  return gain - overshoot * limits.overshootPrice - cost * limits.copyPrice;
}

function gainOf(from: number, to: number, amount: number): number {
  if (amount === 0) return 0;
  return unevenness(from) + unevenness(to) - unevenness(from - amount) - unevenness(to + amount);
}

/** Squared, so that it is better to relieve the busiest node than two others by half of it. */
function unevenness(part: number): number {
  const excess = Math.max(0, part - 1, limits.evenRatio - part);
  return excess * excess;
}

/** Returns how far a transfer takes nodes beyond the mean. Other transfers would take that back. */
function overshootOf(from: number, to: number, amount: number): number {
  const lowest = 1 - limits.meanTolerance;
  const highest = 1 + limits.meanTolerance;
  return Math.max(0, lowest - (from - amount)) + Math.max(0, to + amount - highest);
}
