/** Bounds of the subscriber counts that nodes report to each other. */
import { mebibyte } from '../../config/limits.ts';

export const reportLimits = {
  /**
   * The names that a node keeps of all others together. Each sender uses an equal share.
   * More: each tick with a change compares longer lists.
   */
  bytesMax: 2 * mebibyte,
  /** The lists of its own names that a node keeps: the last and the next one for each receiver. Less: a slow node delays the others. */
  listBytesMax: 4 * mebibyte,
  /** The part of the remaining bytes that each kind can use, in this order. So no kind displaces the others. */
  shareOfKind: { pattern: 1 / 4, shard: 1 / 2, channel: 1 },
  /** Memory of a channel in addition to its name. We measured 50 to 75, and up to 135 after many changes. */
  channelBytes: 128,
  /** Memory of a compiled pattern, and of each character. A class needs 36 bytes for two characters. */
  patternBytes: 1024,
  patternBytesOfCharacter: 20,
  /** Steps of matching the patterns of other nodes in one engine call: about 0.5 ms. Unfinished patterns don't count. */
  matchStepsMax: 250_000,
} as const;
