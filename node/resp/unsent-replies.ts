/**
 * Replies of a thread that are in memory, because clients have not read them or because their
 * writes are not committed. If they take too much memory, the clients that have read nothing for
 * the longest time are disconnected at once.
 */
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { FlowingReplies } from './flowing-replies.ts';

/** The output of a connection, as far as this file uses it. */
export interface SlowReader {
  /** When the client stopped reading replies, monotonic milliseconds. */
  readonly chokedSinceMs: number;
  /** Whether its reply takes room of the router of the port `any`. */
  readonly holdsReplyRoom: boolean;
  /** Whether its reply keeps a buffer or values in the arena. */
  readonly holdsArena: boolean;
  /** Lets the client send the rest of its pipeline. */
  spoolInput(): void;
  /** Drops the connection and its replies. */
  destroy(): void;
}

export interface UnsentRepliesOptions {
  /** Bound for this thread. */
  readonly bytesMax: number;
  readonly statistics: ThreadStatistics;
}

export class UnsentReplies {
  readonly flowing: FlowingReplies;
  readonly #options: UnsentRepliesOptions;
  /** Unsent bytes by reader, longest wait first. */
  readonly #readers = new Map<SlowReader, number>();
  /** The number of readers of each shared part. */
  readonly #shared = new Map<Uint8Array, number>();
  #bytes = 0;
  /** The part of them that waits for commits. */
  #heldBytes = 0;
  /** Bytes of the readers that were cut off in this turn of the event loop. Their sockets keep them until its end. */
  #droppedBytes = 0;

  constructor(options: UnsentRepliesOptions) {
    this.#options = options;
    this.flowing = new FlowingReplies(options.bytesMax);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the readers that were cut off in this turn keep more than the bound. Only its end frees that memory. */
  get isFlooded(): boolean {
    return this.#droppedBytes > this.#options.bytesMax;
  }

  /**
   * Sets the number of unsent bytes of a client that does not read now. Disconnects slow readers if
   * the bound is exceeded.
   */
  set(reader: SlowReader, bytes: number): void {
    this.#count(bytes - (this.#readers.get(reader) ?? 0));
    this.#readers.set(reader, bytes);
    this.#makeRoom(0);
  }

  #makeRoom(bytes: number): void {
    for (const [slowest, waiting] of this.#readers) {
      if (this.#bytes + bytes <= this.#options.bytesMax) break;
      if (waiting > 0) this.cutOff(slowest);
    }
  }

  /** Adds or removes one reader of bytes that several clients get. They count while they have any. */
  share(bytes: Uint8Array, by: 1 | -1): void {
    const before = this.#shared.get(bytes) ?? 0;
    if (before + by === 0) this.#shared.delete(bytes);
    else this.#shared.set(bytes, before + by);
    if (before === 0 || before + by === 0) this.#count(by * bytes.length);
  }

  /** The client has read everything, or its connection is closed. */
  delete(reader: SlowReader): void {
    this.#count(-(this.#readers.get(reader) ?? 0));
    this.#readers.delete(reader);
  }

  /**
   * Counts replies that wait for a commit. Slow readers must make room for them. Returns false if they
   * exceed the bound on their own; then nothing is counted.
   */
  hold(bytes: number): boolean {
    if (this.#heldBytes + bytes > this.#options.bytesMax) return false;
    this.#makeRoom(bytes);
    this.#heldBytes += bytes;
    this.#count(bytes);
    return true;
  }

  release(bytes: number): void {
    this.#heldBytes -= bytes;
    this.#count(-bytes);
  }

  /** Disconnects clients that have read nothing since `sinceMs`. */
  cutOffLate(sinceMs: number): void {
    for (const reader of this.#readers.keys()) {
      if (reader.chokedSinceMs < sinceMs) this.cutOff(reader);
    }
  }

  /** Spools the input of clients that have read nothing since `sinceMs`. */
  spoolInput(sinceMs: number): void {
    for (const reader of this.#readers.keys()) {
      if (reader.chokedSinceMs < sinceMs) reader.spoolInput();
    }
  }

  /** Disconnects clients with a reply in the arena that have read nothing since `sinceMs`. */
  freeArena(sinceMs: number): void {
    for (const reader of this.#readers.keys()) {
      if (reader.holdsArena && reader.chokedSinceMs < sinceMs) this.cutOff(reader);
    }
  }

  /** Disconnects the slowest client with room of the router, if it has read nothing since `sinceMs`. */
  freeReplyRoom(sinceMs: number): void {
    const slowest = this.#readers.keys().find((reader) => reader.holdsReplyRoom);
    if (slowest !== undefined && slowest.chokedSinceMs < sinceMs) this.cutOff(slowest);
  }

  /** Disconnects a client because it reads too slowly. */
  cutOff(reader: SlowReader): void {
    this.#countDropped(this.#readers.get(reader) ?? 0);
    this.delete(reader);
    this.#options.statistics.add('slowConsumers', 1);
    reader.destroy();
  }

  #countDropped(bytes: number): void {
    if (this.#droppedBytes === 0 && bytes > 0) {
      setImmediate(() => {
        this.#droppedBytes = 0;
      });
    }
    this.#droppedBytes += bytes;
  }

  #count(bytes: number): void {
    this.#bytes += bytes;
  }
}
