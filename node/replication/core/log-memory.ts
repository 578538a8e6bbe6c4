/**
 * The memory that the logs of all shards of a node share for applied entries. A log may keep more
 * than its share while others keep less. Half of the memory is reserved for logs that a joining
 * replica needs now. That replica gets entries in addition to its snapshot. If the log forgets one
 * too early, the snapshot starts again.
 */
export class LogMemory {
  /** The memory that all logs use now. */
  bytes = 0;
  readonly #bytesMax: number;
  /** The amount that each shard may always keep. It falls when a shard splits. */
  shardBytes: number;

  constructor({
    bytesMax,
    shardBytes,
  }: { readonly bytesMax: number; readonly shardBytes: number }) {
    this.#bytesMax = bytesMax;
    this.shardBytes = shardBytes;
  }

  /** Whether a log of this size must forget entries. */
  isOver(logBytes: number, isNeeded: boolean): boolean {
    const bytesMax = isNeeded ? this.#bytesMax : this.#bytesMax / 2;
    return logBytes > this.shardBytes && this.bytes > bytesMax;
  }

  /** Returns the size up to which a needed log can grow, if it now has `logBytes`. */
  roomFor(logBytes: number): number {
    return Math.max(this.shardBytes, this.#bytesMax - (this.bytes - logBytes));
  }
}
