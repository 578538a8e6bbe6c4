/**
 * Stores the applied entries that a replica keeps for others, as bytes. A busy node has hundreds of
 * thousands of them, and objects that live for minutes cost a garbage collector the most.
 */

import { InvariantError } from './assert.ts';
import type { Epoch } from './identity.ts';
import { limits } from './limits.ts';
import { type LogEntry, type Position, positionText } from './position.ts';

/** Consecutive entries. `ends[i]` is the end of the content of entry i. */
interface Segment {
  /** Sequence of the first entry. */
  readonly first: number;
  count: number;
  readonly bytes: Uint8Array;
  readonly epochs: Float64Array;
  readonly checksums: Uint32Array;
  readonly ends: Uint32Array;
}

export class History {
  /** Oldest first. */
  readonly #segments: Segment[] = [];
  /** The position before the first kept entry. */
  #base: Position;
  #last: Position;
  #bytes = 0;

  constructor(base: Position) {
    this.#base = base;
    this.#last = base;
  }

  get base(): Position {
    return this.#base;
  }

  get last(): Position {
    return this.#last;
  }

  /** The memory that the entries use. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds the next entry. Its content is copied, unless it is long. */
  push({ epoch, sequence, content, checksum }: LogEntry): void {
    const isLong = content.length >= limits.longEntryBytes;
    const segment = isLong
      ? segmentOf(sequence, 1, content)
      : this.#segmentFor(sequence, content.length);
    if (isLong) this.#segments.push(segment);
    const { count } = segment;
    const from = endOf(segment, count - 1);
    if (!isLong) segment.bytes.set(content, from);
    segment.epochs[count] = epoch;
    segment.checksums[count] = checksum;
    segment.ends[count] = from + content.length;
    segment.count = count + 1;
    this.#bytes += historyBytesOf(content.length);
    this.#last = { epoch, sequence };
  }

  /** Returns the position of a kept entry, or of the one before the first. */
  position(sequence: number): Position {
    // The normal case: followers are at the last entry.
    if (sequence === this.#last.sequence) return this.#last;
    if (sequence === this.#base.sequence) return this.#base;
    const segment = this.#segmentWith(sequence);
    return { epoch: segment.epochs[sequence - segment.first] as Epoch, sequence };
  }

  /** Returns a kept entry. Its content is a view of the segment, which never changes. */
  entry(sequence: number): LogEntry {
    const segment = this.#segmentWith(sequence);
    const index = sequence - segment.first;
    return {
      epoch: segment.epochs[index] as Epoch,
      sequence,
      content: segment.bytes.subarray(endOf(segment, index - 1), endOf(segment, index)),
      checksum: segment.checksums[index] as number,
    };
  }

  /**
   * Forgets the oldest entries, but none after `most`. It drops a whole segment if there are
   * others, else one entry. Old entries are in no processor cache, and a busy node would otherwise
   * have to load one for each new entry.
   */
  dropOldest(most: number): void {
    const segment = this.#segments[0];
    if (segment === undefined) throw new InvariantError('no entry is kept');
    const from = this.#base.sequence + 1 - segment.first;
    const last = segment.count - 1;
    const isWhole = this.#segments.length > 1 && segment.first + last <= most;
    const to = isWhole ? last : from;
    const contentBytes = endOf(segment, to) - endOf(segment, from - 1);
    this.#bytes -= contentBytes + (to - from + 1) * limits.entryBytesExtra;
    if (to === last) this.#segments.shift();
    this.#base = { epoch: segment.epochs[to] as Epoch, sequence: segment.first + to };
  }

  /** Returns the memory that stays in use while the entries after `sequence` are kept. It counts whole segments. */
  bytesAfter(sequence: number): number {
    let bytes = 0;
    for (let index = this.#segments.length - 1; index >= 0; index--) {
      const segment = this.#segments[index] as Segment;
      const { first, count } = segment;
      if (first + count - 1 <= sequence) break;
      bytes += endOf(segment, count - 1) + count * limits.entryBytesExtra;
    }
    return Math.min(bytes, this.#bytes);
  }

  #segmentWith(sequence: number): Segment {
    if (sequence > this.#base.sequence && sequence <= this.#last.sequence) {
      // Nearly all requests are for new entries.
      for (let index = this.#segments.length - 1; index >= 0; index--) {
        const segment = this.#segments[index] as Segment;
        if (segment.first <= sequence) return segment;
      }
    }
    throw new InvariantError(`no entry ${sequence} is kept after ${positionText(this.#base)}`);
  }

  /**
   * Returns a segment with room for an entry. Segments grow, so that a shard with few writes needs
   * little memory.
   */
  #segmentFor(sequence: number, bytes: number): Segment {
    const last = this.#segments.at(-1);
    if (last !== undefined) {
      const room = last.bytes.length - endOf(last, last.count - 1);
      if (last.count < last.ends.length && bytes <= room) return last;
    }
    const { segmentEntriesFirst, segmentEntries } = limits;
    const before = last?.ends.length ?? segmentEntriesFirst / 2;
    const entries = Math.min(before * 2, segmentEntries);
    const room = new Uint8Array(Math.max(entries * limits.segmentEntryBytes, bytes));
    const segment = segmentOf(sequence, entries, room);
    this.#segments.push(segment);
    return segment;
  }
}

const segmentOf = (first: number, entries: number, bytes: Uint8Array): Segment => ({
  first,
  count: 0,
  bytes,
  epochs: new Float64Array(entries),
  checksums: new Uint32Array(entries),
  ends: new Uint32Array(entries),
});

export const historyBytesOf = (contentBytes: number): number =>
  contentBytes + limits.entryBytesExtra;

/** The end of the entry at `index`. For -1, the start of the first one. */
const endOf = ({ ends }: Segment, index: number): number =>
  index < 0 ? 0 : (ends[index] as number);
