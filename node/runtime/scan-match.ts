/**
 * Matches names with a pattern that a client has chosen. One match can take longer than a client may
 * hold up a thread.
 */
import type { Glob } from '../engine/glob.ts';
import { engineLimits } from '../engine/limits.ts';
import type { ScanResult } from '../engine/shard-scanner.ts';
import type { ClientTime } from './client-time.ts';

type Entry = ScanResult['entries'][number];

interface Patience {
  readonly time: ClientTime;
  isGone(): boolean;
}

/**
 * Returns whether a text matches. Uses as many event-loop turns as necessary. The text must not change
 * meanwhile. Returns false when `isGone` returns true.
 */
export async function matchInSlices(
  match: Glob,
  text: Uint8Array,
  { time, isGone }: Patience,
): Promise<boolean> {
  match.begin(text, 0, text.length);
  let matches = match.advance(engineLimits.scanMatchStepsMax);
  while (matches === undefined && !isGone()) {
    if (time.isOver) await time.nextTurn();
    matches = match.advance(engineLimits.scanMatchStepsMax);
  }
  return matches === true;
}

/**
 * Returns the entries that match. Uses as many event-loop turns as necessary, and stops when
 * `isGone` returns true.
 */
export async function matchingEntries(
  entries: readonly Entry[],
  match: Glob | undefined,
  patience: Patience,
): Promise<readonly Entry[]> {
  if (match === undefined || !entries.some(({ undecided }) => undecided)) {
    return entries;
  }
  const matching: Entry[] = [];
  for (const entry of entries) {
    if (patience.isGone()) break;
    if (!entry.undecided || (await matchInSlices(match, entry.key, patience))) {
      matching.push(entry);
    }
    if (patience.time.isOver) await patience.time.nextTurn();
  }
  return matching;
}
