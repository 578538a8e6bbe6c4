/**
 * The sources of all scripts that a node knows, in memory that its threads share. So a client can load a script over
 * one connection and run it over another.
 *
 * Entries are appended: the SHA-1 in hexadecimal digits, the length of the source, whether it is wanted, and the source.
 * If there is no room, all are dropped. Clients then get NOSCRIPT, and send the source again.
 */
import { scriptLimits } from './limits.ts';

const headerBytes = 16;
/** Positions in the header. */
const lock = 0;
const generation = 1;
const used = 2;
const wantedCount = 3;
const shaBytes = 40;
const lengthBytes = 3;
const wantedOffset = shaBytes + lengthBytes;
const entryBytes = wantedOffset + 1;

export function makeScriptMemory(): SharedArrayBuffer {
  return new SharedArrayBuffer(headerBytes + scriptLimits.knownSourceBytesMax);
}

export class SharedScripts {
  readonly #header: Int32Array;
  readonly #bytes: Buffer;
  readonly #capacity: number;
  /** Where each source begins. */
  readonly #places = new Map<string, number>();
  /** The wanted entries that this thread has seen. */
  readonly #wanted = new Set<string>();
  /** The entries up to here are in `places`. */
  #seen = 0;
  #generation = 0;

  constructor(memory: SharedArrayBuffer) {
    this.#header = new Int32Array(memory, 0, headerBytes / 4);
    this.#bytes = Buffer.from(memory, headerBytes);
    this.#capacity = this.#bytes.length;
  }

  /** Returns a number that changes when the scripts are dropped. */
  get generation(): number {
    return Atomics.load(this.#header, generation);
  }

  /** The scripts that clients of any thread run by their SHA-1, or load for that. */
  get wanted(): ReadonlySet<string> {
    return this.#withLock(() => {
      if (this.#wanted.size === this.#header[wantedCount]) return this.#wanted;
      for (const [sha, place] of this.#places) {
        if (this.#bytes[place + wantedOffset] === 1) this.#wanted.add(sha);
      }
      return this.#wanted;
    });
  }

  /** Returns true if all other scripts were dropped to make room. Needs no lock if nothing changes. */
  add(sha: string, source: string, isWanted: boolean): boolean {
    const known = isWanted ? this.#wanted : this.#places;
    if (this.generation === this.#generation && known.has(sha)) return false;
    return this.#withLock(() => {
      const before = this.#generation;
      const place = this.#places.get(sha) ?? this.#append(sha, source);
      if (isWanted) {
        if (this.#bytes[place + wantedOffset] === 0) Atomics.add(this.#header, wantedCount, 1);
        this.#bytes[place + wantedOffset] = 1;
        this.#wanted.add(sha);
      }
      return this.#generation !== before;
    });
  }

  /** Returns where the new entry begins. */
  #append(sha: string, source: string): number {
    if (this.#seen + entryBytes + source.length > this.#capacity) this.#drop();
    const at = this.#seen;
    const bytes = this.#bytes;
    bytes.write(sha, at, 'latin1');
    bytes.writeUIntLE(source.length, at + shaBytes, lengthBytes);
    bytes[at + wantedOffset] = 0;
    bytes.write(source, at + entryBytes, 'latin1');
    this.#header[used] = at + entryBytes + source.length;
    this.#readNew();
    return at;
  }

  find(sha: string): string | undefined {
    return this.#withLock(() => {
      const place = this.#places.get(sha);
      if (place === undefined) return undefined;
      const start = place + entryBytes;
      const length = this.#bytes.readUIntLE(place + shaBytes, lengthBytes);
      return this.#bytes.toString('latin1', start, start + length);
    });
  }

  clear(): void {
    this.#withLock(() => this.#drop());
  }

  #drop(): void {
    this.#header[used] = 0;
    this.#header[wantedCount] = 0;
    Atomics.add(this.#header, generation, 1);
    this.#readNew();
  }

  /** Other threads hold the lock for microseconds only. */
  #withLock<T>(task: () => T): T {
    const header = this.#header;
    while (Atomics.compareExchange(header, lock, 0, 1) !== 0) Atomics.wait(header, lock, 1, 1);
    try {
      this.#readNew();
      return task();
    } finally {
      Atomics.store(header, lock, 0);
      Atomics.notify(header, lock, 1);
    }
  }

  #readNew(): void {
    const current = this.generation;
    if (current !== this.#generation) {
      this.#generation = current;
      this.#places.clear();
      this.#wanted.clear();
      this.#seen = 0;
    }
    const end = this.#header[used] ?? 0;
    while (this.#seen < end) {
      const sha = this.#bytes.toString('latin1', this.#seen, this.#seen + shaBytes);
      this.#places.set(sha, this.#seen);
      this.#seen += entryBytes + this.#bytes.readUIntLE(this.#seen + shaBytes, lengthBytes);
    }
  }
}
