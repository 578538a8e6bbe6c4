/**
 * The changes of keys that have just become visible, for keyspace notifications. The engine reports them while it holds the
 * mutex of a shard (assembly/twin/key-events.ts). So they are only kept here, and the thread takes them soon.
 */
import { engineLimits } from './limits.ts';

export interface KeyChange {
  /** The command and what it did to the key (event-codes.ts). */
  readonly event: number;
  /** One character for each byte. */
  readonly key: string;
  readonly database: number;
}

/** Changes that were committed together. */
export interface KeyChanges {
  readonly list: readonly KeyChange[];
  /** The memory that they need. */
  readonly bytes: number;
  /** Number of further changes that were dropped, because their long names had no room. */
  readonly dropped: number;
}

/** Memory of a change, in addition to the name of its key. */
const changeBytes = 100;
const lengthMask = 2 ** engineLimits.keyLengthBits - 1;

export class KeptEvents {
  /** Called for the first change after `takeChanges`. It must not call the engine. */
  onChange: () => void = () => {};
  readonly #bytes: Buffer;
  #changes: KeyChange[] = [];
  #keyBytes = 0;
  #dropped = 0;

  constructor(memory: WebAssembly.Memory) {
    this.#bytes = Buffer.from(memory.buffer);
  }

  /** The engine calls this. `length` also contains the number of the database. */
  keepEvent(event: number, address: number, length: number): void {
    const name = this.#bytes.subarray(address, address + (length & lengthMask));
    const { shortEventNameBytesMax, eventNamesBytesMax } = engineLimits;
    const isLong = name.length > shortEventNameBytesMax;
    if (isLong && this.#keyBytes + name.length > eventNamesBytesMax) {
      this.#dropped++;
      return;
    }
    const key = name.toString('latin1');
    this.#changes.push({ event, key, database: length >>> engineLimits.keyLengthBits });
    this.#keyBytes += key.length;
    if (this.#changes.length === 1) this.onChange();
  }

  takeChanges(): KeyChanges {
    const list = this.#changes;
    const bytes = this.#keyBytes + changeBytes * list.length;
    const dropped = this.#dropped;
    this.#changes = [];
    this.#keyBytes = 0;
    this.#dropped = 0;
    return { list, bytes, dropped };
  }
}
