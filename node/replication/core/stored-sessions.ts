/** The committed sessions of one shard, and their memory. `session-table.ts` decides what is stored and forgotten. */
import type { Section, SessionRecord, SessionState } from './session-codec.ts';
import { resultBytes, type SessionMemory, sessionBytes, sizeOf } from './session-memory.ts';

export class StoredSessions {
  /** By `sessionKey`. The session that wrote least recently comes first. */
  readonly #table = new Map<string, SessionState>();
  readonly #memory: SessionMemory | undefined;
  #ownBytes = 0;

  /** `memory`: shared by the shards of a node. */
  constructor(memory: SessionMemory | undefined) {
    this.#memory = memory;
  }

  get table(): ReadonlyMap<string, SessionState> {
    return this.#table;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get #bytes(): number {
    return this.#ownBytes;
  }

  set #bytes(bytes: number) {
    if (this.#memory !== undefined) this.#memory.bytes += bytes - this.#ownBytes;
    this.#ownBytes = bytes;
  }

  /** Adds a session of a snapshot, or of the parent shard. Its key must be new. */
  addSession(key: string, state: SessionState): void {
    this.#table.set(key, state);
    this.#bytes += sizeOf(state);
  }

  clear(): void {
    this.#table.clear();
    this.#bytes = 0;
  }

  /** Removes the sessions that a committed entry ends, and stores its answers. */
  applyChanges({ ended, records }: Section): void {
    for (const key of ended) {
      const state = this.#table.get(key);
      if (state === undefined) continue;
      this.#bytes -= sizeOf(state);
      this.#table.delete(key);
    }
    // Sessions move in the order of their last records. Moving one key repeatedly is slow in a large map.
    const bySession = Map.groupBy(records.toReversed(), ({ key }) => key);
    for (const own of [...bySession.values()].reverse()) this.#storeRecords(own.reverse());
  }

  /** Stores all records that one session has in an entry. */
  #storeRecords(records: readonly SessionRecord[]): void {
    const { key, session } = records[0] as SessionRecord;
    const known = this.#table.get(key);
    // The ID can be a view that would keep its whole request alive.
    const state: SessionState = known ?? {
      session: new Uint8Array(session),
      answeredBelow: 0,
      results: new Map(),
    };
    if (known === undefined) this.#bytes += sessionBytes;
    // The session wrote last, so it moves to the end.
    this.#table.delete(key);
    this.#table.set(key, state);
    const { results, answeredBelow: before } = state;
    for (const { number, answeredBelow, result } of records) {
      state.answeredBelow = Math.max(state.answeredBelow, answeredBelow);
      // After a snapshot, entries can come again that its table already includes. Answers that were
      // forgotten since stay forgotten.
      if (results.has(number) || number < state.answeredBelow) continue;
      this.#bytes += resultBytes + (result?.length ?? 0);
      results.set(number, result);
    }
    // A client can send its numbers in any order, and with any gaps. So search the shorter list.
    const below = state.answeredBelow;
    if (below - before <= results.size) {
      for (let number = before; number < below; number++) this.#forgetAnswer(state, number);
    } else {
      for (const number of results.keys()) if (number < below) this.#forgetAnswer(state, number);
    }
  }

  #forgetAnswer({ results }: SessionState, number: number): void {
    const bytes = resultBytes + (results.get(number)?.length ?? 0);
    if (results.delete(number)) this.#bytes -= bytes;
  }
}
