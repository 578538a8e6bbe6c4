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

  get isFull(): boolean {
    return this.#readers.size > 0 && this.#bytes > this.#bytesMax();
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

  /** The key that was read first. */
  get oldest(): string | undefined {
    return this.#readers.keys().next().value;
  }

  clear(): void {
    this.#readers.clear();
    this.#bytes = 0;
  }
}
