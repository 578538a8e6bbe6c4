/**
 * Answers of writes that changed nothing, which only the leader knows so far. They need no log entry
 * of their own. The next entry contains them, so no replica has a later change without them.
 */

import type { SessionRecord, SessionState } from './session-codec.ts';
import { resultBytes, type SessionMemory, sessionBytes, sizeOf } from './session-memory.ts';

export class DeferredAnswers {
  /** By `sessionKey`. The session that wrote least recently comes first. */
  readonly #sessions = new Map<string, SessionState>();
  readonly #resultsMax: number;
  readonly #memory: SessionMemory | undefined;
  #bytes = 0;

  /** `resultsMax`: for each session. Beyond it, the oldest numbers end. */
  constructor(resultsMax: number, memory: SessionMemory | undefined) {
    this.#resultsMax = resultsMax;
    this.#memory = memory;
  }

  get isEmpty(): boolean {
    return this.#sessions.size === 0;
  }

  findSession(key: string): SessionState | undefined {
    return this.#sessions.get(key);
  }

  /** Above `bytesMax`, other sessions are forgotten. Their requests can then run again. */
  addRecord(
    { key, session, number, answeredBelow, result }: SessionRecord,
    bytesMax: number,
  ): void {
    // The ID can be a view that would keep its whole request alive.
    const state: SessionState = this.#sessions.get(key) ?? {
      session: new Uint8Array(session),
      answeredBelow: 0,
      results: new Map(),
    };
    if (!this.#sessions.delete(key)) this.#countBytes(sessionBytes);
    this.#sessions.set(key, state);
    state.results.set(number, result);
    this.#countBytes(resultBytes + (result?.length ?? 0));
    state.answeredBelow = Math.max(state.answeredBelow, answeredBelow);
    for (const oldest of state.results.keys()) {
      if (oldest === number) break;
      if (oldest >= state.answeredBelow && state.results.size <= this.#resultsMax) break;
      state.answeredBelow = Math.max(state.answeredBelow, oldest + 1);
      this.removeRecord(key, oldest);
    }
    for (const [other, otherState] of this.#sessions) {
      if (this.#bytes <= bytesMax || other === key) break;
      this.#removeSession(other, otherState);
    }
  }

  listRecords(): SessionRecord[] {
    if (this.isEmpty) return [];
    return [...this.#sessions].flatMap(([key, { session, answeredBelow, results }]) =>
      [...results].map(([number, result]) => ({ key, session, number, answeredBelow, result })),
    );
  }

  removeRecord(key: string, number: number): void {
    const state = this.#sessions.get(key);
    if (state === undefined || !state.results.has(number)) return;
    this.#countBytes(-resultBytes - (state.results.get(number)?.length ?? 0));
    state.results.delete(number);
    if (state.results.size === 0) this.#removeSession(key, state);
  }

  clear(): void {
    this.#sessions.clear();
    this.#countBytes(-this.#bytes);
  }

  #removeSession(key: string, state: SessionState): void {
    this.#sessions.delete(key);
    this.#countBytes(-sizeOf(state));
  }

  #countBytes(bytes: number): void {
    this.#bytes += bytes;
    if (this.#memory !== undefined) this.#memory.bytes += bytes;
  }
}
