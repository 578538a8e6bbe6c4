/**
 * Where the copies of all shards are in the log. Reading the log and writing it feed the same index,
 * frame by frame.
 */

import type { StoredName } from '../replication/core/stored-copy.ts';
import { limits } from './limits.ts';
import { duplicateOffset, type FrameHeader, headerBytes } from './log-frame.ts';

export interface StoredCopy {
  /** The newest one comes last. */
  readonly names: readonly StoredName[];
  /** The frames of the copy begin here. */
  readonly from: number;
  /** Before this position, its frames are those of a duplicate. */
  readonly movedAt?: number;
}

/** Whether a frame belongs to this copy of a shard, or to a later one. */
export function isFrameOf(header: FrameHeader, shard: number, copy: StoredCopy): boolean {
  const { kind, position } = header;
  if (position < copy.from || kind === 'synced' || kind === 'moved') return false;
  return header.shard === (position < (copy.movedAt ?? 0) ? shard + duplicateOffset : shard);
}

interface Extent extends StoredCopy {
  names: readonly StoredName[];
  /** Length of the parts from the engine. For a moved copy: of all its frames. */
  cutBytes: number;
  /** The memory that a load of its entries writes, as far as this process has stored or loaded them. */
  replayBytes: number;
  /** The most memory that its data has used, as far as this process has seen. A load needs that again. */
  peakBytes: number;
}

interface ShardCopies {
  /** The end of the last frame. */
  end: number;
  /** Length of the frames since the last `drop`. */
  bytes: number;
  /** The newest complete copy. */
  complete?: Extent | undefined;
  /** A later copy without its end. `isRewrite`: the complete copy still gets all entries. */
  begun?: (Extent & { readonly isRewrite: boolean }) | undefined;
  /** Files after `from` are needed until the log is synced up to `until`. */
  replaced?: { readonly from: number; readonly until: number } | undefined;
}

export class CopyIndex {
  readonly #shards = new Map<number, ShardCopies>();

  /** Records a frame. `names`: only for frames that contain names. */
  add(header: FrameHeader, names: readonly StoredName[]): void {
    const { kind, shard, position } = header;
    if (kind === 'synced') return;
    const copies = this.#copiesOf(shard);
    const { complete, begun } = copies;
    copies.end = position + headerBytes + header.length;
    copies.bytes += headerBytes + header.length;
    switch (kind) {
      case 'begin':
      case 'rewrite':
        copies.begun = {
          ...{ names, from: position, cutBytes: 0, replayBytes: 0, peakBytes: 0 },
          isRewrite: kind === 'rewrite',
        };
        break;
      case 'entry':
        if (begun?.isRewrite !== false) noteEntry(complete, header);
        noteEntry(begun, header);
        break;
      case 'cut':
        if (begun !== undefined) begun.cutBytes += header.length;
        break;
      case 'end':
        if (begun === undefined) break;
        this.#replace(copies, position);
        copies.complete = begun;
        copies.begun = undefined;
        break;
      case 'name':
      case 'join':
        if (complete !== undefined) complete.names = [...complete.names, ...names];
        // An earlier process has not completed it.
        copies.begun = undefined;
        break;
      case 'drop':
        this.#replace(copies, position);
        copies.complete = undefined;
        copies.begun = undefined;
        copies.bytes = 0;
        break;
      case 'moved':
        this.#adoptDuplicate(shard, position);
        break;
      default:
        kind satisfies never;
    }
  }

  complete(shard: number): StoredCopy | undefined {
    return this.#shards.get(shard)?.complete;
  }

  /** Whether a later copy of this shard is being stored. */
  hasBegun(shard: number): boolean {
    return this.#shards.get(shard)?.begun !== undefined;
  }

  /** The end of the last frame of a shard. */
  endOf(shard: number): number {
    return this.#shards.get(shard)?.end ?? 0;
  }

  /** Call this after reading the log. Nobody continues the work of an earlier process, so it needs no files. */
  forgetIncomplete(): void {
    for (const [shard, copies] of this.#shards) {
      copies.begun = undefined;
      if (shard >= duplicateOffset) this.#shards.delete(shard);
    }
  }

  /** The shard whose copy begins first. An incomplete one counts, because storing the others again would free no file. */
  get oldest(): number | undefined {
    let oldest: { readonly shard: number; readonly from: number } | undefined;
    for (const [shard, { complete, begun }] of this.#shards) {
      const from = (complete ?? begun)?.from;
      if (from === undefined || shard >= duplicateOffset) continue;
      if (oldest === undefined || from < oldest.from) oldest = { shard, from };
    }
    return oldest?.shard;
  }

  /** Adds the cost of entries that were just stored or loaded. */
  countReplay(shard: number, bytes: number): void {
    const { complete, begun } = this.#copiesOf(shard);
    if (complete !== undefined && begun?.isRewrite !== false) complete.replayBytes += bytes;
    if (begun !== undefined) begun.replayBytes += bytes;
  }

  /** Records the memory of all copies. Returns by how many bytes each one has shrunk since its peak, by shard. */
  measureShrinkage(bytesOf: (shard: number) => number): Map<number, number> {
    const shrinkage = new Map<number, number>();
    for (const [shard, { complete, begun }] of this.#shards) {
      if (shard >= duplicateOffset) continue;
      const bytes = bytesOf(shard);
      if (begun !== undefined) begun.peakBytes = Math.max(begun.peakBytes, bytes);
      // The data of a snapshot doesn't belong to the older copy.
      if (complete === undefined || begun?.isRewrite === false) continue;
      complete.peakBytes = Math.max(complete.peakBytes, bytes);
      shrinkage.set(shard, complete.peakBytes - bytes);
    }
    return shrinkage;
  }

  /** The shards whose entries would take much longer to load than a new copy. */
  get slowShards(): number[] {
    const isSlow = ({ replayBytes, cutBytes }: Extent): boolean =>
      replayBytes > Math.max(limits.compactReplayBytesMin, cutBytes * limits.compactReplayTimes);
    return [...this.#shards].flatMap(([shard, { complete }]) =>
      complete !== undefined && isSlow(complete) ? [shard] : [],
    );
  }

  /** The approximate length of the log if all copies were stored again. */
  get cutBytes(): number {
    let bytes = 0;
    for (const { complete } of this.#shards.values()) bytes += complete?.cutBytes ?? 0;
    return bytes;
  }

  /** All complete copies, by shard. */
  *copies(): Iterable<readonly [number, StoredCopy]> {
    for (const [shard, { complete }] of this.#shards) {
      if (complete !== undefined && shard < duplicateOffset) yield [shard, complete];
    }
  }

  /** The log is synced up to `synced`. Returns the position before which nothing is needed. */
  neededFrom(synced: number): number {
    let from = Number.POSITIVE_INFINITY;
    for (const copies of this.#shards.values()) {
      if (copies.replaced !== undefined && copies.replaced.until < synced) {
        copies.replaced = undefined;
      }
      for (const copy of [copies.complete, copies.begun, copies.replaced]) {
        if (copy !== undefined) from = Math.min(from, copy.from);
      }
    }
    return from;
  }

  #adoptDuplicate(shard: number, movedAt: number): void {
    const { complete, bytes } = this.#copiesOf(shard + duplicateOffset);
    this.#shards.delete(shard + duplicateOffset);
    // Its first files were removed after a later copy.
    if (complete === undefined) return;
    const copies = this.#copiesOf(shard);
    this.#replace(copies, movedAt);
    copies.complete = { ...complete, movedAt, cutBytes: bytes };
    copies.begun = undefined;
  }

  #replace(copies: ShardCopies, until: number): void {
    const from = Math.min(
      copies.complete?.from ?? Number.POSITIVE_INFINITY,
      copies.replaced?.from ?? Number.POSITIVE_INFINITY,
    );
    copies.replaced = { from, until };
  }

  #copiesOf(shard: number): ShardCopies {
    let copies = this.#shards.get(shard);
    if (copies === undefined) {
      copies = { end: 0, bytes: 0 };
      this.#shards.set(shard, copies);
    }
    return copies;
  }
}

function noteEntry(copy: Extent | undefined, { epoch, sequence }: FrameHeader): void {
  const name = copy?.names.at(-1);
  if (copy === undefined || name === undefined) return;
  copy.names = [...copy.names.slice(0, -1), { ...name, epoch, sequence }];
}
