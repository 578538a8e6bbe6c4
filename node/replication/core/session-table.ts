/**
 * The sessions of one shard, with stored answers for repeated requests. A write can be sent again
 * and is executed once (rule: retry-executed-again).
 *
 * A write with a request ID goes through `beginRequest`, its execution, and `recordAnswer`. The
 * record is part of the batch's log entry, beside the engine's bytes (session-codec.ts). When the
 * entry commits, every replica stores the answer. So each later leader knows the answers of all
 * committed writes, and nothing of others. A write that changes nothing uses `deferAnswer`.
 *
 * The leader decides which sessions and answers are forgotten, and writes this into the entry.
 * Replicas with the same entries therefore have equal tables, even if their limits differ. A
 * forgotten session has ended: `endedBefore` rises above its start time. An unknown session that is
 * older than `endedBefore` can't begin, because it can have written before.
 *
 * Sessions are in the order of their last write. The results in a session are in the order of their
 * entries.
 */

import { assert } from './assert.ts';
import { DeferredAnswers } from './deferred-answers.ts';
import { limits } from './limits.ts';
import {
  decodeTable,
  encodeTable,
  frame,
  type RequestId,
  type Section,
  type SessionRecord,
  type SessionState,
  sessionKey,
  startMsOf,
  unframe,
} from './session-codec.ts';
import { resultBytes, type SessionMemory, sessionBytes, sizeOf } from './session-memory.ts';
import { StoredSessions } from './stored-sessions.ts';

export type { RequestId } from './session-codec.ts';

/** The state of a request ID. */
export type Found =
  /**
   * Nobody has executed it. The caller executes it, then calls `recordAnswer` or `abandonRequest`.
   */
  | { readonly kind: 'new' }
  /** It is being executed, or its batch is not resolved yet. Ask again after that. */
  | { readonly kind: 'pending' }
  | { readonly kind: 'answered'; readonly result: Uint8Array }
  /** Its result is no longer known, or the session can't begin: SESSION_ENDED. */
  | { readonly kind: 'ended' };

export type SessionBounds = {
  readonly [K in
    | 'sessionsMax'
    | 'sessionResultsMax'
    | 'sessionResultBytesMax'
    | 'sessionBytesMax'
    | 'sessionAheadMaxMs']: number;
};

export class Sessions {
  readonly #bounds: SessionBounds;
  readonly #stored: StoredSessions;
  /** By session, then by request number: requests that are neither committed nor rolled back. */
  readonly #pending = new Map<string, Map<number, 'begun' | 'gathered' | 'out'>>();
  /** The start times of the early sessions, by their keys. Undefined: they must be searched in the table. */
  #early: Map<string, number> | undefined;
  /** When `#early` was last searched for sessions that have begun. */
  #earlySearchedMs = 0;
  /** Whether a session could end at this time. Otherwise each write of a batch would search the table. */
  #room: { readonly wallMs: number; readonly exists: boolean } | undefined;
  #gathered: SessionRecord[] = [];
  readonly #deferred: DeferredAnswers;
  #out: Section | undefined;
  #endedBeforeMs = 0;
  /** The value of `endedBefore` in the last entry. Followers know no newer one. */
  #endedBeforeSentMs = 0;
  readonly #memory: SessionMemory | undefined;

  /** `memory`: shared by the shards of a node. */
  constructor(bounds: SessionBounds = limits, memory?: SessionMemory) {
    this.#bounds = bounds;
    this.#memory = memory;
    this.#stored = new StoredSessions(memory);
    this.#deferred = new DeferredAnswers(bounds.sessionResultsMax, memory);
  }

  get #bytesMax(): number {
    const { sessionBytesMax } = this.#bounds;
    return this.#memory?.boundOf(sessionBytesMax) ?? sessionBytesMax;
  }

  get size(): number {
    return this.#stored.table.size;
  }

  /** The memory that sessions and their answers use. */
  get bytes(): number {
    return this.#stored.bytes;
  }

  /** Milliseconds since 1970. Unknown sessions that began before this time have ended. */
  get endedBeforeMs(): number {
    return this.#endedBeforeMs;
  }

  /**
   * This node begins to lead. After a total loss, the sessions of the lost generation end, because
   * their writes are unknown.
   */
  beginLeadership({
    generation,
    wallMs,
  }: {
    readonly generation: number;
    readonly wallMs: number;
  }): void {
    if (generation > 1 && this.#endedBeforeMs === 0) this.#endedBeforeMs = wallMs;
  }

  /**
   * Looks up a request ID. With the result `new`, the ID is pending until `recordAnswer`,
   * `abandonRequest` or `dropGathered`.
   */
  beginRequest({ session, number, answeredBelow }: RequestId, wallMs: number): Found {
    const key = sessionKey(session);
    if (this.#pending.get(key)?.has(number) === true) return { kind: 'pending' };
    // The session is about to be forgotten. If it began again now, it would lack its earlier
    // writes.
    if (this.#out?.ended.includes(key) === true) return { kind: 'pending' };
    const known = this.#stored.table.get(key);
    if (number < answeredBelow || !this.#mayBegin(session, known, wallMs)) return { kind: 'ended' };
    const found = findAnswer(known, number) ?? findAnswer(this.#deferred.findSession(key), number);
    if (found !== undefined) return found;
    if (isEarly(session, wallMs) && !this.#admitEarly(key, session, wallMs)) {
      return { kind: 'ended' };
    }
    this.#setPending(key, number, 'begun');
    return { kind: 'new' };
  }

  /**
   * A session can't be forgotten before its start time. So early sessions must leave places for the
   * others, and their answers must not grow without a bound.
   */
  #admitEarly(key: string, session: Uint8Array, wallMs: number): boolean {
    this.#early ??= new Map(
      [...this.#stored.table]
        .filter(([, state]) => isEarly(state.session, wallMs))
        .map(([known, state]) => [known, startMsOf(state.session)]),
    );
    const early = this.#early;
    const isFull = this.#stored.bytes > 2 * this.#bytesMax;
    if (!isFull && early.has(key)) return true;
    // Only a write makes room. So a full table admits one early session if it can forget all others.
    const countMax = isFull ? 1 : this.#bounds.sessionsMax / 2;
    if (early.size >= countMax && this.#earlySearchedMs !== wallMs) {
      this.#earlySearchedMs = wallMs;
      for (const [other, startMs] of early) if (startMs <= wallMs) early.delete(other);
    }
    if (early.size >= countMax) return false;
    early.set(key, startMsOf(session));
    return true;
  }

  /**
   * Records the answer of a write that was executed on the hidden side. Returns false if the
   * leadership has ended since, which undid the write.
   */
  recordAnswer(id: RequestId, result: Uint8Array): boolean {
    const key = sessionKey(id.session);
    if (this.#pending.get(key)?.get(id.number) !== 'begun') return false;
    this.#setPending(key, id.number, 'gathered');
    this.#gathered.push({ ...id, key, result: this.keepsAnswer(result) ? result : undefined });
    return true;
  }

  /**
   * Records the answer of a write that changed nothing, and saw only committed data. It is final at once.
   * Without a result, a repetition of the request is refused.
   */
  deferAnswer(id: RequestId, result: Uint8Array | undefined): void {
    const key = sessionKey(id.session);
    if (this.#pending.get(key)?.get(id.number) !== 'begun') return;
    this.#clearPending(key, id.number);
    const isKept = result !== undefined && this.keepsAnswer(result);
    this.#deferRecord({ ...id, key, result: isKept ? result : undefined });
  }

  #deferRecord(record: SessionRecord): void {
    this.#deferred.addRecord(record, this.#bytesMax * limits.deferredAnswersShare);
  }

  /** Whether an answer is short enough to be stored for a repeated request. */
  keepsAnswer(result: Uint8Array): boolean {
    return result.length <= this.#bounds.sessionResultBytesMax;
  }

  /** Forgets a request without storing an answer, so that it can be executed again. */
  abandonRequest({ session, number }: RequestId): void {
    const key = sessionKey(session);
    if (this.#pending.get(key)?.get(number) === 'begun') this.#clearPending(key, number);
  }

  /**
   * Returns the content of the batch's entry: the engine's bytes, and the answers since the last
   * entry.
   */
  sealEntry(engine: Uint8Array, wallMs: number): Uint8Array {
    assert(this.#out === undefined, 'the sessions of one batch are in flight at a time');
    // The normal case: there are no new answers, and followers know `endedBefore`.
    if (
      this.#gathered.length === 0 &&
      this.#deferred.isEmpty &&
      this.#endedBeforeSentMs === this.#endedBeforeMs &&
      !this.#exceedsBounds
    ) {
      return frame(engine, undefined);
    }
    return this.#sealRecords(engine, wallMs);
  }

  get #exceedsBounds(): boolean {
    return (
      this.#stored.table.size > this.#bounds.sessionsMax || this.#stored.bytes > this.#bytesMax
    );
  }

  #sealRecords(engine: Uint8Array, wallMs: number): Uint8Array {
    const section = this.#sealGathered(wallMs);
    const { records, ended, endedBeforeMs } = section;
    this.#out = section;
    for (const { key, number } of records) this.#setPending(key, number, 'out');
    // `endedBefore` doesn't rise if a session ends after a younger one.
    const isEmpty =
      records.length + ended.length === 0 && this.#endedBeforeSentMs === endedBeforeMs;
    return frame(engine, isEmpty ? undefined : section);
  }

  /** The sealed batch is committed. */
  commitSealed(): void {
    const out = this.#out;
    if (out === undefined) return;
    this.#out = undefined;
    this.#commitSection(out);
  }

  #commitSection(section: Section): void {
    this.#applySection(section);
    for (const { key, number } of section.records) {
      this.#clearPending(key, number);
      this.#deferred.removeRecord(key, number);
    }
  }

  /**
   * The sealed batch is rolled back. If another leader commits it, it returns as an entry to apply.
   */
  rollBackSealed(): void {
    for (const { key, number } of this.#out?.records ?? []) this.#clearPending(key, number);
    this.#out = undefined;
  }

  /** A leadership ended. Requests that are in no sealed batch were never executed. */
  dropGathered(): void {
    this.#deferred.clear();
    this.#gathered = [];
    for (const [key, numbers] of this.#pending) {
      for (const [number, state] of numbers) if (state !== 'out') this.#clearPending(key, number);
    }
  }

  /** The engine commits alone, so all recorded answers are committed as well. */
  commitAlone(wallMs: number): void {
    this.#commitSection(this.#sealGathered(wallMs));
  }

  /**
   * Applies a committed entry of another leader, or an inherited one. Returns the engine's part of
   * its content.
   */
  applyEntry(content: Uint8Array): Uint8Array {
    const { engine, section } = unframe(content);
    this.#early = undefined;
    // Another leader can have ended a session, which a deferred answer would revive.
    if (!this.#deferred.isEmpty) this.#deferred.clear();
    if (section !== undefined) this.#applySection(section);
    return engine;
  }

  /** Encodes all committed sessions, for the end of a snapshot. */
  encode(): Uint8Array {
    return encodeTable(this.#endedBeforeMs, this.#stored.table);
  }

  /** Replaces the table with that of a snapshot. Throws RangeError for invalid bytes. */
  replaceTable(encoded: Uint8Array): void {
    const { endedBeforeMs, sessions } = decodeTable(encoded);
    this.clear();
    this.#endedBeforeMs = endedBeforeMs;
    this.#endedBeforeSentMs = endedBeforeMs;
    for (const [key, state] of sessions) {
      this.#stored.addSession(key, state);
    }
  }

  /**
   * Copies the committed sessions of the shard from which this one was split off. Clients number
   * their requests across all shards, so both shards need all answers. The answers are shared.
   */
  inherit(parent: Sessions): void {
    this.clear();
    this.#endedBeforeMs = parent.#endedBeforeMs;
    this.#endedBeforeSentMs = parent.#endedBeforeSentMs;
    for (const [key, { session, answeredBelow, results }] of parent.#stored.table) {
      const state = { session, answeredBelow, results: new Map(results) };
      this.#stored.addSession(key, state);
    }
    for (const record of parent.#deferred.listRecords()) this.#deferRecord(record);
  }

  /** The copy is replaced, so all sessions are removed. */
  clear(): void {
    this.#stored.clear();
    this.#pending.clear();
    this.#room = undefined;
    this.#deferred.clear();
    this.#early = undefined;
    this.#gathered = [];
    this.#out = undefined;
    this.#endedBeforeMs = 0;
    this.#endedBeforeSentMs = 0;
  }

  #mayBegin(session: Uint8Array, known: SessionState | undefined, wallMs: number): boolean {
    if (known !== undefined) return true;
    const startMs = startMsOf(session);
    if (startMs < this.#endedBeforeMs) return false;
    // A session that claims to begin later would, once forgotten, end all sessions that begin
    // before that time.
    if (startMs > wallMs + this.#bounds.sessionAheadMaxMs) return false;
    if (this.#stored.table.size < this.#bounds.sessionsMax) return true;
    if (this.#room?.wallMs !== wallMs) {
      this.#room = { wallMs, exists: this.#listIdleSessions(wallMs).next().done !== true };
    }
    return this.#room.exists;
  }

  /** Returns the gathered answers, and the sessions that must end to make room for them. */
  #sealGathered(wallMs: number): Section {
    let endedBeforeMs = this.#endedBeforeMs;
    const deferred = this.#deferred.listRecords();
    // Their sessions must not end in the entry that stores them.
    for (const { key, number } of deferred) this.#setPending(key, number, 'gathered');
    const records = this.#boundResults([...deferred, ...this.#gathered]);
    this.#gathered = [];
    const fresh = new Set<string>();
    let bytes = this.#stored.bytes;
    for (const { key, result } of records) {
      if (!this.#stored.table.has(key) && !fresh.has(key)) {
        fresh.add(key);
        bytes += sessionBytes;
      }
      bytes += resultBytes + (result?.length ?? 0);
    }
    const ended: string[] = [];
    let size = this.#stored.table.size + fresh.size;
    const bytesMax = this.#bytesMax;
    const idle = this.#listIdleSessions(wallMs);
    while (size > this.#bounds.sessionsMax || bytes > bytesMax) {
      // The next entry ends more sessions.
      if (ended.length >= limits.sessionsEndedAtOnce) break;
      const oldest = idle.next().value;
      if (oldest === undefined) break;
      ended.push(oldest);
      size--;
      const state = this.#stored.table.get(oldest) as SessionState;
      bytes -= sizeOf(state);
      endedBeforeMs = Math.max(endedBeforeMs, startMsOf(state.session) + 1);
    }
    return { endedBeforeMs, ended, records };
  }

  /** If a session has too many answers, the quarter with the lowest numbers is forgotten. */
  #boundResults(records: readonly SessionRecord[]): SessionRecord[] {
    const sorted = new Map<string, Float64Array>();
    return records.map((record) => {
      const results = this.#stored.table.get(record.key)?.results;
      if (results === undefined || results.size < this.#bounds.sessionResultsMax) return record;
      const numbers = sorted.get(record.key) ?? new Float64Array(results.keys()).sort();
      sorted.set(record.key, numbers);
      const below = Math.min(numbers[Math.ceil(numbers.length / 4)] ?? Infinity, record.number);
      return below > record.answeredBelow ? { ...record, answeredBelow: below } : record;
    });
  }

  /** Sessions without pending writes and without a start in the future. The least recent one comes first. */
  *#listIdleSessions(wallMs: number): Generator<string, undefined> {
    for (const [key, { session }] of this.#stored.table) {
      if (!this.#pending.has(key) && startMsOf(session) <= wallMs) yield key;
    }
  }

  #applySection(section: Section): void {
    this.#endedBeforeMs = Math.max(this.#endedBeforeMs, section.endedBeforeMs);
    this.#endedBeforeSentMs = this.#endedBeforeMs;
    this.#stored.applyChanges(section);
    this.#room = undefined;
  }

  #setPending(key: string, number: number, state: 'begun' | 'gathered' | 'out'): void {
    if (this.#room !== undefined && this.#stored.table.has(key)) this.#room = undefined;
    const numbers = this.#pending.get(key);
    if (numbers === undefined) this.#pending.set(key, new Map([[number, state]]));
    else numbers.set(number, state);
  }

  #clearPending(key: string, number: number): void {
    if (this.#room !== undefined && this.#stored.table.has(key)) this.#room = undefined;
    const numbers = this.#pending.get(key);
    if (numbers?.delete(number) === true && numbers.size === 0) this.#pending.delete(key);
  }
}

const isEarly = (session: Uint8Array, wallMs: number): boolean =>
  startMsOf(session) > wallMs + limits.sessionEarlyMs;

/** Returns undefined if the session knows nothing about the number. */
function findAnswer(state: SessionState | undefined, number: number): Found | undefined {
  if (state === undefined) return undefined;
  if (number < state.answeredBelow) return { kind: 'ended' };
  const result = state.results.get(number);
  if (result !== undefined) return { kind: 'answered', result };
  return state.results.has(number) ? { kind: 'ended' } : undefined;
}
