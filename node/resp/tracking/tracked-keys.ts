/** Which clients of a thread cache which keys. Its memory is bounded: entries can outlive a connection, so they contain only its ID. */

/** Memory of an entry in addition to the name: the map, the set of clients, and the text. */
const entryBytes = 250;

export class TrackedKeys {
  /** Names have one character for each byte. In the order in which they were read first. */
  readonly #readers = new Map<string, Set<number>>();
  readonly #bytesMax: () => number;
  #bytes = 0;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  /** The memory above the bound. */
  get excessBytes(): number {
    return Math.max(0, Math.min(this.#bytes, this.#bytes - this.#bytesMax()));
  }

  add(key: string, reader: number): void {
    const readers = this.#readers.get(key);
    if (readers === undefined) {
      this.#readers.set(key, new Set([reader]));
      this.#bytes += entryBytes + key.length;
    } else if (!readers.has(reader)) {
      readers.add(reader);
      this.#bytes += entryBytes;
    }
  }

  has(key: string, reader: number): boolean {
    return this.#readers.get(key)?.has(reader) === true;
  }

  /** Forgets a key, and returns the clients that cache it. */
  take(key: string): Iterable<number> {
    const readers = this.#readers.get(key);
    if (readers === undefined) return [];
    this.#readers.delete(key);
    this.#bytes -= entryBytes * readers.size + key.length;
    return readers;
  }

  /**
   * Yields the oldest keys until `bytes` of the excess are gone. The caller must `take` each. One iterator serves all,
   * because a new one would pass all deleted entries again.
   */
  *listExcess(bytes = this.excessBytes): Generator<string> {
    let leftBytes = bytes;
    for (const [key, readers] of this.#readers) {
      if (leftBytes <= 0 || this.excessBytes === 0) return;
      leftBytes -= entryBytes * readers.size + key.length;
      yield key;
    }
  }

  clear(): void {
    this.#readers.clear();
    this.#bytes = 0;
  }
}
