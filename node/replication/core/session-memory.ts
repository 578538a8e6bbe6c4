import type { SessionState } from './session-codec.ts';

/** The approximate memory of a session and of a result, in addition to their bytes. */
export const sessionBytes = 200;
export const resultBytes = 64;

export function sizeOf({ results }: SessionState): number {
  let bytes = sessionBytes;
  for (const result of results.values()) bytes += resultBytes + (result?.length ?? 0);
  return bytes;
}

/**
 * The memory that the sessions of all shards of a node share. While they use more, each shard may
 * keep only its share.
 */
export class SessionMemory {
  /** The memory that all sessions use now. */
  bytes = 0;
  readonly #bytesMax: number;
  /** The number of shards, which rises when one splits. */
  shards: number;

  constructor({ bytesMax, shards }: { readonly bytesMax: number; readonly shards: number }) {
    this.#bytesMax = bytesMax;
    this.shards = shards;
  }

  /** How much a shard may keep now. `bytesMax` is its limit while there is enough memory. */
  boundOf(bytesMax: number): number {
    return this.bytes > this.#bytesMax
      ? Math.min(bytesMax, this.#bytesMax / this.shards)
      : bytesMax;
  }
}
