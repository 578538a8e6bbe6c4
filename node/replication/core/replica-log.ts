/**
 * The log of one replica: applied entries, then pending ones (rule: applied-entry-replaced).
 *
 * Applied entries are committed and never change. The log keeps the last ones, within a limit, to
 * bring followers up to date. Pending entries are not known to be committed, and a newer leader can
 * replace them. An epoch and a sequence identify an entry forever. If two entries with the same
 * position have different checksums, the process stops.
 */

import { InvariantError } from './assert.ts';
import { History, historyBytesOf } from './entry-history.ts';
import { limits } from './limits.ts';
import type { LogMemory } from './log-memory.ts';
import { type LogEntry, type Position, positionText, samePosition, start } from './position.ts';

/** Consecutive entries, and the position before the first one. */
export interface LogPart {
  readonly previous: Position;
  readonly entries: readonly LogEntry[];
}

/** The entries up to the sequence `last`. The range ends earlier with the entry that reaches `bytesMax` or `messageCopiedBytesMax`. */
export interface LogRange {
  readonly after: Position;
  readonly last: number;
  readonly bytesMax: number;
}

/** Returns how many bytes of old values a follower copies for the patches of an entry. */
export type CopiedBytesOf = (entry: LogEntry) => number;

export class Log {
  readonly #memory: LogMemory;
  readonly #copiedBytesOf: CopiedBytesOf;
  #history = new History(start);
  /** The pending entries. They follow the applied ones without a gap. */
  #pending: LogEntry[] = [];

  constructor(memory: LogMemory, copiedBytesOf: CopiedBytesOf = () => 0) {
    this.#memory = memory;
    this.#copiedBytesOf = copiedBytesOf;
  }

  /** The last entry that is known to be committed. */
  get applied(): Position {
    return this.#history.last;
  }

  get last(): Position {
    const pending = this.#pending;
    return pending.length === 0 ? this.#history.last : (pending[pending.length - 1] as LogEntry);
  }

  /** The memory that the applied entries use. */
  get bytes(): number {
    return this.#history.bytes;
  }

  get hasPending(): boolean {
    return this.#pending.length > 0;
  }

  get pending(): readonly LogEntry[] {
    return this.#pending;
  }

  /**
   * Whether this log contains `position`. Applied entries that are no longer kept count as
   * contained.
   */
  holds(position: Position): boolean {
    const { sequence } = position;
    if (sequence > this.last.sequence) return false;
    if (sequence < this.#history.base.sequence) return true;
    const own = this.at(sequence);
    const same = own.epoch === position.epoch;
    if (!same && sequence <= this.applied.sequence) {
      throw new InvariantError(
        `the applied ${text(own)} differs from the leader's ${text(position)}`,
      );
    }
    return same;
  }

  /**
   * Whether this log still has all entries after this position. Otherwise the replica needs a
   * snapshot.
   */
  hasEntriesAfter({ epoch, sequence }: Position): boolean {
    if (sequence < this.#history.base.sequence || sequence > this.last.sequence) return false;
    return this.at(sequence).epoch === epoch;
  }

  /** Whether this position is in the older half of the log. False while the log uses under half of its own share. */
  canForgetSoon({ sequence }: Position): boolean {
    const middle = (this.#history.base.sequence + this.applied.sequence) / 2;
    return sequence < middle && this.bytes > this.#memory.shardBytes / 2;
  }

  /** Whether the log can forget an entry after this position when it applies the pending ones. */
  canForgetAtCommit({ sequence }: Position): boolean {
    if (sequence >= this.applied.sequence) return false;
    const added = this.#pending.reduce(
      (sum, { content }) => sum + historyBytesOf(content.length),
      0,
    );
    return this.#history.bytesAfter(sequence) + added > this.#memory.roomFor(this.bytes);
  }

  /**
   * Returns the entries after a position for which `hasEntriesAfter` is true. It returns whole
   * entries, up to the limit of a message.
   */
  entriesAfter(position: Position): readonly LogEntry[] {
    const last = this.last.sequence;
    // The normal case.
    if (position.sequence + 1 === last) return [this.#entry(last)];
    return this.#collect({ after: position, last, bytesMax: limits.messageBytesMax });
  }

  /** Returns the first entries of a range that is applied. Undefined: the log no longer has them. */
  appliedIn(range: LogRange): readonly LogEntry[] | undefined {
    const isKept = range.last <= this.applied.sequence && this.hasEntriesAfter(range.after);
    return isKept ? this.#collect(range) : undefined;
  }

  #collect({ after, last, bytesMax }: LogRange): readonly LogEntry[] {
    const entries: LogEntry[] = [];
    let bytes = 0;
    let copiedBytes = 0;
    for (let at = after.sequence + 1; at <= last && bytes < bytesMax; at++) {
      const entry = this.#entry(at);
      bytes += entry.content.length;
      copiedBytes += this.#copiedBytesOf(entry);
      entries.push(entry);
      if (copiedBytes >= limits.messageCopiedBytesMax) break;
    }
    return entries;
  }

  /** Explains why a leader's entries contradict the applied ones; undefined if they don't. */
  contradiction({ previous, entries }: LogPart): string | undefined {
    const { last, applied } = this;
    const { base } = this.#history;
    const at = previous.sequence;
    // The normal case.
    if (at === last.sequence && previous.epoch === last.epoch) return undefined;
    if (at > last.sequence) return undefined;
    if (at >= base.sequence && this.at(at).epoch !== previous.epoch) {
      if (at > applied.sequence) return undefined;
      return `the applied ${text(this.at(at))} differs from the leader's ${text(previous)}`;
    }
    for (const entry of entries) {
      const { sequence } = entry;
      if (sequence <= base.sequence) continue;
      if (sequence > last.sequence) return undefined;
      const own = this.#entry(sequence);
      if (!samePosition(own, entry)) {
        return sequence <= applied.sequence
          ? `the applied ${text(own)} would be replaced`
          : undefined;
      }
      if (own.checksum !== entry.checksum) {
        return `two entries ${positionText(own)} have other checksums`;
      }
    }
    return undefined;
  }

  /** Whether these entries, if accepted, would replace pending ones. */
  isReplacedBy(entries: readonly LogEntry[]): boolean {
    const [first] = entries;
    if (first === undefined || first.sequence > this.last.sequence) return false;
    return entries.some(
      (entry) =>
        entry.sequence > this.applied.sequence &&
        entry.sequence <= this.last.sequence &&
        !samePosition(this.#entry(entry.sequence), entry),
    );
  }

  /**
   * Adds consecutive entries. Entries that the log already holds stay; others replace pending ones.
   */
  merge(entries: readonly LogEntry[]): void {
    for (const entry of entries) {
      const { sequence } = entry;
      if (sequence <= this.#history.base.sequence) continue;
      if (sequence <= this.last.sequence) {
        const own = this.#entry(sequence);
        if (samePosition(own, entry)) {
          if (own.checksum === entry.checksum) continue;
          throw new InvariantError(`two entries ${positionText(own)} have other checksums`);
        }
        if (sequence <= this.applied.sequence) {
          throw new InvariantError(`the applied ${text(own)} would be replaced`);
        }
        this.#cut(sequence - 1);
      }
      this.append(entry);
    }
  }

  append(entry: LogEntry): void {
    if (entry.sequence !== this.last.sequence + 1) {
      throw new InvariantError(`a gap before ${text(entry)}`);
    }
    // An array that grows reserves room for seventeen elements.
    if (this.#pending.length === 0) this.#pending = [entry];
    else this.#pending.push(entry);
  }

  /**
   * Marks all entries up to `sequence` as committed and returns the new ones. `isNeeded`: a joining
   * replica or a backup still lacks them.
   */
  apply(sequence: number, isNeeded = false): readonly LogEntry[] {
    const from = this.applied.sequence;
    if (sequence <= from) return none;
    if (sequence > this.last.sequence) throw new InvariantError(`nothing is held at ${sequence}`);
    let newly = this.#pending;
    if (newly.length > sequence - from) newly = newly.splice(0, sequence - from);
    else this.#pending = [];
    const before = this.bytes;
    for (const entry of newly) this.#history.push(entry);
    this.#memory.bytes += this.bytes - before;
    this.#trim(isNeeded ? from : sequence, isNeeded);
    return newly;
  }

  /** The position of a kept entry, or of the one before the first. */
  at(sequence: number): Position {
    const applied = this.applied.sequence;
    return sequence > applied ? this.#pendingAt(sequence) : this.#history.position(sequence);
  }

  /** Forgets all entries. The log starts after `position`, where a snapshot begins. */
  reset(position: Position): void {
    this.#memory.bytes -= this.bytes;
    this.#history = new History(position);
    this.#pending = [];
  }

  /** Forgets pending entries. Only for a rule that the simulation breaks. */
  dropPending(): void {
    this.#pending = [];
  }

  /** Returns a kept entry. */
  #entry(sequence: number): LogEntry {
    const applied = this.applied.sequence;
    return sequence > applied ? this.#pendingAt(sequence) : this.#history.entry(sequence);
  }

  #pendingAt(sequence: number): LogEntry {
    const entry = this.#pending[sequence - this.applied.sequence - 1];
    if (entry === undefined) throw new InvariantError(`nothing is held at ${sequence}`);
    return entry;
  }

  /** Removes the entries after `sequence`, because another leader's entries replace them. */
  #cut(sequence: number): void {
    this.#pending = this.#pending.slice(0, sequence - this.applied.sequence);
  }

  /**
   * Members of the set already hold committed entries, and need only the commit index. A joining
   * replica must still get the batch that was just applied, even if it is long.
   */
  #trim(keepAfter: number, isNeeded: boolean): void {
    const history = this.#history;
    const memory = this.#memory;
    while (history.base.sequence < keepAfter && memory.isOver(history.bytes, isNeeded)) {
      const before = history.bytes;
      history.dropOldest(keepAfter);
      memory.bytes += history.bytes - before;
    }
  }
}

const none: readonly LogEntry[] = [];

const text = (position: Position): string => `entry ${positionText(position)}`;
