/** Scans the keys of a shard, and decodes the entries that WebAssembly writes to the output window. */
import { copyOfShared } from './copy-shared.ts';
import type { EngineExports, EngineInstance } from './exports.ts';
import type { Glob } from './glob.ts';
import { engineLimits } from './limits.ts';
import type { ExecuteResult } from './types.ts';
import { type ValueType, valueTypes } from './value-types.ts';

export interface ScanOptions {
  readonly keysMax: number;
  readonly bytesMax: number;
  readonly match?: Glob;
  readonly withValues: boolean;
  /** Returns only keys of this type. */
  readonly type?: ValueType;
  /** Only keys of this database are returned. The default is 0. */
  readonly database?: number;
}

export interface ScanResult {
  readonly status: 'ok' | 'not-leader' | 'park';
  readonly cursor: bigint;
  /** Number of keys that were visited, whether they match or not. */
  readonly looked: number;
  readonly entries: readonly {
    readonly key: Uint8Array;
    readonly type: ValueType;
    /** The value of a string, or the page of a collection (assembly/collections/page.ts). */
    readonly value?: Uint8Array;
    readonly version?: bigint;
    readonly expireAtMs?: bigint;
    /** Matching this key would have taken too long. So the caller matches it, in slices. */
    readonly undecided?: true;
  }[];
}

/** Statuses that a scan can return. The keys are indexes of `operationStatuses`. */
const scanStatuses: Readonly<Record<number, ScanResult['status']>> = {
  0: 'ok',
  8: 'not-leader',
  9: 'park',
};
const scanEntryBytes = 32;

export class ShardScanner {
  readonly #exports: EngineExports;
  readonly #thread: number;
  readonly #result: ExecuteResult;
  readonly #bytes: Uint8Array;
  readonly #data: DataView;
  readonly #outputAddress: number;

  constructor({ exports, memory, thread }: EngineInstance, result: ExecuteResult) {
    this.#exports = exports;
    this.#thread = thread;
    this.#result = result;
    this.#bytes = new Uint8Array(memory.buffer);
    this.#data = new DataView(memory.buffer);
    this.#outputAddress = exports.outputAddress(thread);
  }

  /** `Engine.scan` */
  scan(
    shard: number,
    cursor: bigint,
    options: ScanOptions,
    nowMs: number,
    monotonicMs: number,
  ): ScanResult {
    const status = this.#exports.scan(
      this.#thread,
      shard,
      cursor,
      options.keysMax,
      Math.min(options.bytesMax, engineLimits.outputWindowBytes),
      options.withValues ? 1 : 0,
      options.database ?? 0,
      nowMs,
      monotonicMs,
    );
    const word = scanStatuses[status];
    if (word === undefined) throw new Error(`engine: unknown scan status ${status}`);
    if (word !== 'ok') return { status: word, cursor, looked: 0, entries: [] };
    const entries: ScanResult['entries'][number][] = [];
    const end = this.#outputAddress + this.#result.outputEnd;
    let looked = 0;
    let steps: number = engineLimits.scanMatchStepsMax;
    for (let at = this.#outputAddress; at < end; looked++) {
      const isWanted = options.type === undefined || options.type === this.#typeAt(at);
      const matched = isWanted && this.#matchScanned(at, options.match, steps);
      if (isWanted) steps -= options.match?.steps ?? 0;
      at = this.#readScanned(at, options, matched, entries);
    }
    return { status: word, cursor: this.#exports.scanCursor(this.#thread), looked, entries };
  }

  #typeAt(at: number): ValueType {
    return valueTypes[this.#data.getUint32(at + 28, true)] ?? 'string';
  }

  /** Returns undefined if the number of steps wasn't sufficient. */
  #matchScanned(at: number, match: Glob | undefined, steps: number): boolean | undefined {
    if (match === undefined) return true;
    const keyAt = at + scanEntryBytes;
    match.begin(this.#bytes, keyAt, keyAt + this.#data.getUint32(at, true));
    return match.advance(steps);
  }

  #readScanned(
    at: number,
    options: ScanOptions,
    matched: boolean | undefined,
    entries: ScanResult['entries'][number][],
  ): number {
    const data = this.#data;
    const bytes = this.#bytes;
    const keyLength = data.getUint32(at, true);
    const valueLength = data.getUint32(at + 4, true);
    const expireAtMs = data.getBigInt64(at + 16, true);
    const reference = data.getUint32(at + 24, true);
    const pinned = reference === 0 ? 0 : this.#exports.addressOf(reference);
    const keyAt = at + scanEntryBytes;
    if (matched !== false) {
      const valueAt = pinned === 0 ? keyAt + keyLength : pinned;
      entries.push({
        key: copyOfShared(bytes, keyAt, keyAt + keyLength),
        type: this.#typeAt(at),
        version: data.getBigUint64(at + 8, true),
        ...(options.withValues
          ? { value: copyOfShared(bytes, valueAt, valueAt + valueLength) }
          : {}),
        ...(expireAtMs >= 0n ? { expireAtMs } : {}),
        ...(matched === undefined ? { undecided: true } : {}),
      });
    }
    if (pinned !== 0) this.#exports.unpin(this.#thread, pinned);
    return keyAt + ((keyLength + (pinned === 0 ? valueLength : 0) + 7) & ~7);
  }
}
