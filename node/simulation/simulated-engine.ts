/**
 * The engine of a simulated node. Each shard has a committed copy with the versions of its keys, and a batch that is gathered or sealed.
 * Contents have the binary form of the real engine, since peers check it. Some calls fail because "another thread" holds the mutex.
 */

import type { CellRange, Serving } from '../engine/shard-functions.ts';
import type { Gathered, SealedBatch, SnapshotCut } from '../engine/types.ts';
import type { ShardEngine } from '../replication/shard-runner-options.ts';
import { type Change, copyVersionOf, decodeChanges, encodeChanges } from './change-codec.ts';
import { cellOfKey, firstCellOf } from './simulated-cells.ts';

export interface Cell {
  readonly value: string;
  readonly version: number;
}

export type Command =
  | { readonly kind: 'set'; readonly key: string; readonly value: string }
  | { readonly kind: 'increment' | 'remove'; readonly key: string };

export interface EngineOptions {
  /** Number of shards with which the cluster began. */
  readonly shards: number;
  readonly random: () => number;
  /** Share of calls that find the mutex held by another thread. */
  readonly busy: number;
  readonly isFull: () => boolean;
  readonly onPublish: (shard: number, serving: Serving) => void;
  /** Called before slots of `shard` move to `newShard`. */
  readonly onSplit: (shard: number, newShard: number, firstCell: number) => void;
  /** Called before a copy is dropped. */
  readonly onDrop: (shard: number) => void;
  /** Breaks the rule `split-ignored`: a leader still serves slots that it has given away. */
  readonly isSplitIgnored: boolean;
  readonly onSeal: (shard: number, content: Uint8Array) => void;
  /** Called before a batch of this node becomes visible (`onCommit`), or entries of another leader (`onApply`). */
  readonly onCommit: (shard: number, content: Uint8Array) => void;
  readonly onApply: (shard: number, contents: readonly Uint8Array[]) => void;
}

interface Copy {
  readonly data: Map<string, Cell>;
  version: number;
}

interface Batch {
  number: number;
  gathered: Change[];
  sealed: Uint8Array | undefined;
}

const megabyte = 2 ** 20;
const budgetBytes = 1_024 * megabyte;
/** Each record counts as this many bytes. So a full follower has no room for another one. */
const recordBytes = 1.5 * megabyte;
const recordsACut = 2;

export class SimulatedEngine implements ShardEngine {
  readonly gathered: Gathered & { count: number };
  readonly #options: EngineOptions;
  readonly #copies: (Copy | undefined)[] = [];
  readonly #serving: Serving[] = [];
  readonly #replicated: boolean[] = [];
  readonly #batches: Batch[] = [];
  /** The cells of each shard, and the shard that had them when the cluster began. */
  readonly #cells: ((CellRange & { readonly root: number }) | undefined)[] = [];

  constructor(options: EngineOptions) {
    this.#options = options;
    this.gathered = { count: 0, shards: new Uint32Array(1), batches: new Uint32Array(1) };
    const { shards } = options;
    for (let root = 0; root < shards; root++) {
      this.#cells.push({
        root,
        first: firstCellOf(root, shards),
        end: firstCellOf(root + 1, shards),
      });
    }
  }

  cellsOf(shard: number): CellRange {
    return this.#cells[shard] ?? { first: 0, end: 0 };
  }

  /** Returns the shard that had the keys of this one when the cluster began. */
  rootOf(shard: number): number | undefined {
    return this.#cells[shard]?.root;
  }

  /** Returns the shard that has a key on this node. */
  shardOf(root: number, key: string): number {
    const { shards, isSplitIgnored } = this.#options;
    if (isSplitIgnored && this.serving(root).role === 'leader') return root;
    const cell = cellOfKey(root, shards, key);
    return this.#cells.findIndex((one) => one !== undefined && one.first <= cell && cell < one.end);
  }

  splitShard(shard: number, newShard: number, firstCell: number): boolean {
    const cells = this.#cells[shard];
    if (cells === undefined || firstCell <= cells.first || firstCell >= cells.end) {
      throw new Error(`shard ${shard} can't split at cell ${firstCell}`);
    }
    if (this.#isBusy() || this.#batch(shard).gathered.length > 0) return false;
    this.#options.onSplit(shard, newShard, firstCell);
    const { root } = cells;
    this.#cells[newShard] = { root, first: firstCell, end: cells.end };
    this.#cells[shard] = { root, first: cells.first, end: firstCell };
    this.#replicated[newShard] = this.#replicated[shard] ?? false;
    const copy = this.#copies[shard];
    if (copy === undefined) return true;
    const moved: Copy = { data: new Map(), version: copy.version };
    for (const [key, cell] of copy.data) {
      if (this.#owns(shard, key)) continue;
      moved.data.set(key, cell);
      if (!this.#options.isSplitIgnored) copy.data.delete(key);
    }
    this.#copies[newShard] = moved;
    return true;
  }

  #owns(shard: number, key: string): boolean {
    const cells = this.#cells[shard];
    if (cells === undefined) return false;
    const cell = cellOfKey(cells.root, this.#options.shards, key);
    return cells.first <= cell && cell < cells.end;
  }

  /**
   * Like the real engine, this ignores keys of slots that were split off. A change of any other key
   * that the shard doesn't have would damage another shard.
   */
  #apply(shard: number, copy: Copy, changes: readonly Change[]): void {
    if (this.#options.isSplitIgnored) {
      applyChanges(copy, changes);
      return;
    }
    const { root = 0, first = 0, end = 0 } = this.#cells[shard] ?? {};
    const cellOf = ({ key }: Change) => cellOfKey(root, this.#options.shards, key);
    const stray = changes.find((change) => end === 0 || cellOf(change) < first);
    if (stray !== undefined) throw new Error(`shard ${shard} doesn't have the key ${stray.key}`);
    applyChanges(
      copy,
      changes.filter((change) => cellOf(change) < end),
    );
  }

  /** The committed data. */
  data(shard: number): ReadonlyMap<string, Cell> {
    return this.#copies[shard]?.data ?? new Map();
  }

  serving(shard: number): Serving {
    return this.#serving[shard] ?? { role: 'elsewhere' };
  }

  /** Returns whether a batch is in flight. Writers wait for it. */
  isSealed(shard: number): boolean {
    return this.#batches[shard]?.sealed !== undefined;
  }

  /**
   * Executes a client's command on a shard that this node leads. Afterwards, `gathered` contains
   * the batch to wait for.
   */
  execute(shard: number, command: Command): string {
    const copy = this.#copies[shard];
    if (copy === undefined) throw new Error(`shard ${shard} is led without a copy`);
    const batch = this.#batch(shard);
    const change = changeOf(command, copy, batch.gathered);
    if (this.#replicated[shard] === true) {
      batch.gathered.push(change);
      this.gathered.count = 1;
      this.gathered.shards[0] = shard;
      this.gathered.batches[0] = batch.number;
    } else {
      this.#apply(shard, copy, [change]);
      this.gathered.count = 0;
    }
    return change.value;
  }

  createShard(shard: number): void {
    this.#copies[shard] ??= { data: new Map(), version: 0 };
  }

  dropShard(shard: number): boolean {
    if (this.#isBusy()) return false;
    this.#options.onDrop(shard);
    this.#copies[shard] = undefined;
    this.#endBatch(shard);
    return true;
  }

  publish(shard: number, serving: Serving): void {
    this.#serving[shard] = serving;
    this.#options.onPublish(shard, serving);
  }

  setRedirect(): void {}

  limitContentFormat(): void {}

  setReplicated(shard: number, replicated: boolean): boolean {
    if (this.isSealed(shard) || this.#isBusy()) return false;
    this.#replicated[shard] = replicated;
    return true;
  }

  seal(shard: number): SealedBatch | 'busy' | undefined {
    if (this.#isBusy()) return 'busy';
    const batch = this.#batch(shard);
    const commands = batch.gathered.length;
    if (commands === 0 || batch.sealed !== undefined) return undefined;
    const content = encodeChanges('batch', batch.gathered);
    batch.sealed = content;
    this.#options.onSeal(shard, content);
    return { batch: batch.number, content, writers: 1n, commands };
  }

  commit(shard: number): boolean {
    if (this.#isBusy()) return false;
    const copy = this.#copies[shard];
    const { sealed, gathered } = this.#batch(shard);
    if (copy === undefined || sealed === undefined) return true;
    this.#options.onCommit(shard, sealed);
    this.#apply(shard, copy, gathered);
    this.#endBatch(shard);
    return true;
  }

  rollback(shard: number): boolean {
    if (this.#isBusy()) return false;
    this.#endBatch(shard);
    return true;
  }

  apply(shard: number, contents: readonly Uint8Array[]): boolean {
    if (this.#isBusy()) return false;
    const copy = this.#copies[shard];
    if (copy === undefined || this.isSealed(shard)) {
      throw new Error(`entries for shard ${shard}, which can't take them`);
    }
    this.#options.onApply(shard, contents);
    for (const content of contents) {
      this.#apply(shard, copy, decodeChanges('batch', content));
      copy.version = Math.max(copy.version, copyVersionOf(content));
    }
    return true;
  }

  costOf(content: Uint8Array): number {
    const form = content[0] === 1 ? 'batch' : 'cut';
    return decodeChanges(form, content).filter(({ value }) => value !== '').length * recordBytes;
  }

  /** It evicts nothing. */
  spareBytes(): number {
    return 0;
  }

  /** It has no slabs. */
  reusableBytes(): number {
    return 0;
  }

  awaitsCompression(): boolean {
    return false;
  }

  /** A key counts as a large part of the budget, so that volumes store a shard again after few removals. */
  shardStatistics(shard: number): ReturnType<ShardEngine['shardStatistics']> {
    const keys = this.data(shard).size;
    return { keys, bytes: (keys * budgetBytes) / 16, expiring: 0, sequence: 0n };
  }

  memoryStatistics(): ReturnType<ShardEngine['memoryStatistics']> {
    return {
      budget: budgetBytes,
      // This exceeds the share by which entries can pass the budget.
      used: this.#options.isFull() ? budgetBytes * 1.25 : 0,
      ...{ touched: 0, records: 0, index: 0, buffers: 0, reserved: budgetBytes },
    };
  }

  /** The order depends only on the keys, as in the real engine. */
  takeCut(shard: number, cursor: bigint): SnapshotCut {
    const rest = [...this.data(shard)]
      .map(([key, cell]) => ({ key, ...cell, place: placeOf(key) }))
      .filter(({ place }) => place > cursor)
      .sort((a, b) => Number(a.place - b.place));
    const taken = rest.slice(0, recordsACut);
    const isEnd = taken.length === rest.length;
    return {
      cut: encodeChanges('cut', taken, this.#copies[shard]?.version),
      cursor: isEnd ? 0n : (taken.at(-1)?.place ?? 0n),
    };
  }

  installCut(shard: number, cut: Uint8Array): 'installed' | 'busy' {
    const copy = this.#copies[shard];
    if (copy === undefined) {
      throw new Error(`a part of a snapshot for shard ${shard}, without copy`);
    }
    if (this.#isBusy()) return 'busy';
    this.#apply(shard, copy, decodeChanges('cut', cut));
    copy.version = Math.max(copy.version, copyVersionOf(cut));
    return 'installed';
  }

  #isBusy(): boolean {
    const { busy, random } = this.#options;
    return busy > 0 && random() < busy;
  }

  #batch(shard: number): Batch {
    this.#batches[shard] ??= { number: 1, gathered: [], sealed: undefined };
    return this.#batches[shard];
  }

  #endBatch(shard: number): void {
    const batch = this.#batch(shard);
    if (batch.gathered.length > 0) batch.number++;
    batch.gathered = [];
    batch.sealed = undefined;
  }
}

/** Returns the effect of a command. For an increment, it contains the new number. */
function changeOf(command: Command, { data, version }: Copy, already: readonly Change[]): Change {
  const { key } = command;
  const next = (already.at(-1)?.version ?? version) + 1;
  if (command.kind === 'set') return { key, value: command.value, version: next };
  if (command.kind === 'remove') return { key, value: '', version: next };
  const hidden = already.findLast((change) => change.key === key);
  const { value } = hidden ?? data.get(key) ?? { value: '0' };
  return { key, value: String(Number(value) + 1), version: next };
}

/** Skips changes that are older than the key's version in the copy. */
function applyChanges(copy: Copy, changes: readonly Change[]): void {
  const { data } = copy;
  for (const { key, value, version } of changes) {
    if (version > copy.version) copy.version = version;
    const before = data.get(key);
    if (before !== undefined && before.version >= version) continue;
    // The engine keeps no version of a removed key.
    if (value === '') data.delete(key);
    else data.set(key, { value, version });
  }
}

/** Positive and unique for each key, because keys are short. */
const placeOf = (key: string): bigint =>
  [...key].reduce((place, letter) => place * 256n + BigInt(letter.charCodeAt(0)), 0n);
