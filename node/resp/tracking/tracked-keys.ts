/** Which clients of a thread cache which keys. Its memory is bounded. */
import type { Subscriber } from '../pubsub/subscriptions.ts';

/** Memory of an entry in addition to the name: the map, the set of clients, and the text. */
const entryBytes = 250;

export class TrackedKeys {
  /** Names have one character for each byte. In the order in which they were read first. */
  readonly #readers = new Map<string, Set<Subscriber>>();
  readonly #bytesMax: () => number;
  #bytes = 0;

  constructor(bytesMax: () => number) {
    this.#bytesMax = bytesMax;
  }

  get isFull(): boolean {
    return this.#readers.size > 0 && this.#bytes > this.#bytesMax();
  }

  add(key: string, reader: Subscriber): void {
    const readers = this.#readers.get(key);
    if (readers === undefined) {
      this.#readers.set(key, new Set([reader]));
      this.#bytes += entryBytes + key.length;
    } else if (!readers.has(reader)) {
      readers.add(reader);
      this.#bytes += entryBytes;
    }
  }

  has(key: string, reader: Subscriber): boolean {
    return this.#readers.get(key)?.has(reader) === true;
  }

  /** Forgets a key, and returns the clients that cache it. */
  take(key: string): Iterable<Subscriber> {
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
