/**
 * Reads the names of changed keys from the arena, for clients that cache values. assembly/twin/changed-keys.ts writes
 * them while anybody listens.
 */
import { unitBytes } from './exports.ts';
import { engineLimits } from './limits.ts';
import { controlBlock } from './serving.ts';
import { addressOfWord, keyRingsAddress } from './shared-words.ts';
import type { Arena } from './types.ts';

/** The addresses and the structure of assembly/twin/changed-keys.ts, in words. */
const committedListeners = addressOfWord('committedListeners') >> 2;
const copyListeners = addressOfWord('copyListeners') >> 2;
const firstRing = keyRingsAddress >> 2;
const ringWords = 4;
const ringField = { unit: 0, begun: 1, end: 2, lost: 3 } as const;
const jump = 0xffff_ffff;
/** The first shard and the size of a shard (assembly/arena-layout.ts), in words. The first word is the leadership. */
const firstShard = 65_536 >> 2;
const shardWords = 512 >> 2;

const { changedKeysBytes: ringBytes } = engineLimits;

export interface ChangedKeyList {
  /** Names of keys, with one character for each byte. A name can occur several times. */
  readonly keys: readonly string[];
  /** More keys have changed than the arena keeps, so any key can have changed. */
  readonly isIncomplete: boolean;
}

/** Where a reader continues in the ring of a thread. */
interface Position {
  at: number;
  lost: number;
}

/** One reader. It gets the keys of all writes that become visible while it listens. */
export class ChangedKeys {
  readonly #words: Uint32Array;
  readonly #bytes: Buffer;
  readonly #positions: Position[];
  /** By shard: an even number means that this node leads. It rises with each change. */
  readonly #leaderships = new Uint32Array(engineLimits.shardsMax);
  /** By shard: 1 if clients can read the copy of this node. */
  readonly #readable = new Uint8Array(engineLimits.shardsMax);
  /** The next read begins with the keys of this thread, so that a busy one can't delay the keys of the others. */
  #nextThread = 0;
  #listens = false;
  #listensToCopies = false;

  constructor({ memory, options }: Arena) {
    this.#words = new Uint32Array(memory.buffer);
    this.#bytes = Buffer.from(memory.buffer);
    this.#positions = Array.from({ length: options.threads + 1 }, () => ({ at: 0, lost: 0 }));
  }

  /** Begins to listen. Keys that are read from now on can't change unnoticed. */
  listen(): void {
    if (this.#listens) return;
    this.#listens = true;
    Atomics.add(this.#words, committedListeners, 1);
    this.hasLostShard();
    this.skipUnread();
  }

  /** Forgets the keys that have changed until now. */
  skipUnread(): void {
    for (const [thread, position] of this.#positions.entries()) this.#skipAll(thread, position);
  }

  /** Whether this node has lost a shard since the last call. Another node can have changed its keys. */
  hasLostShard(): boolean {
    let isLost = this.#listensToCopies && this.#hasLostCopy();
    for (let shard = 0; shard < engineLimits.shardsMax; shard++) {
      const before = this.#leaderships[shard] as number;
      const now = Atomics.load(this.#words, firstShard + shard * shardWords);
      if (now === before) continue;
      this.#leaderships[shard] = now;
      // From an odd number, the first step begins a leadership.
      isLost ||= now - before > 1 || before % 2 === 0;
    }
    return isLost;
  }

  #hasLostCopy(): boolean {
    const first = firstShard + (controlBlock.replicaReadable >> 2);
    let isLost = false;
    for (let shard = 0; shard < engineLimits.shardsMax; shard++) {
      const now = Atomics.load(this.#words, first + shard * shardWords);
      isLost ||= now === 0 && this.#readable[shard] === 1;
      this.#readable[shard] = now;
    }
    return isLost;
  }

  /** Also reports the loss of copies, and writes that this node applies to its copies of other nodes' shards. */
  listenToCopies(): void {
    if (this.#listensToCopies || !this.#listens) return;
    this.#listensToCopies = true;
    this.#hasLostCopy();
    Atomics.add(this.#words, copyListeners, 1);
  }

  /** Ends listening. Call it before the thread ends. */
  close(): void {
    if (this.#listens) Atomics.sub(this.#words, committedListeners, 1);
    if (this.#listensToCopies) Atomics.sub(this.#words, copyListeners, 1);
    this.#listens = false;
    this.#listensToCopies = false;
  }

  /** Returns the next changed keys, about `keysMax` at most. Call it again until there are none. */
  read(keysMax: number): ChangedKeyList {
    const keys: string[] = [];
    let isIncomplete = false;
    const rings = this.#positions.length;
    let step = 0;
    for (; step < rings && keys.length < keysMax; step++) {
      const thread = (this.#nextThread + step) % rings;
      const position = this.#positions[thread] as Position;
      const earlierKeys = keys.length;
      if (this.#readRing(thread, position, keys, keysMax)) continue;
      // Overwritten names can consist of any bytes of the ring.
      keys.length = earlierKeys;
      this.#skipAll(thread, position);
      isIncomplete = true;
    }
    this.#nextThread = (this.#nextThread + step) % rings;
    return { keys, isIncomplete };
  }

  #field(thread: number, field: keyof typeof ringField): number {
    return Atomics.load(this.#words, firstRing + thread * ringWords + ringField[field]);
  }

  #skipAll(thread: number, position: Position): void {
    position.lost = this.#field(thread, 'lost');
    position.at = this.#field(thread, 'end');
  }

  /** Returns false if the thread has overwritten keys that were not read yet. It never goes around the ring twice. */
  #readRing(thread: number, position: Position, keys: string[], keysMax: number): boolean {
    const end = this.#field(thread, 'end');
    if (position.lost !== this.#field(thread, 'lost')) return false;
    const first = position.at;
    if (first === end) return true;
    const unreadBytes = (end - first) >>> 0;
    if (unreadBytes > ringBytes) return false;
    const address = this.#field(thread, 'unit') * unitBytes;
    // The length of an overwritten name can lead beyond the end.
    while ((position.at - first) >>> 0 < unreadBytes && keys.length < keysMax) {
      const start = position.at % ringBytes;
      const length = this.#words[(address + start) / 4] as number;
      if (length === jump) {
        position.at = (position.at + ringBytes - start) >>> 0;
        continue;
      }
      // The thread is writing here.
      if (start + length + 4 > ringBytes) return false;
      const from = address + start + 4;
      keys.push(this.#bytes.toString('latin1', from, from + length));
      position.at = (position.at + ((length + 7) & ~3)) >>> 0;
    }
    return (this.#field(thread, 'begun') - first) >>> 0 <= ringBytes;
  }
}
