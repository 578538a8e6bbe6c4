/**
 * Decides whether long replies can grow. They borrow the memory that the other parts of the budget don't use
 * at the moment (docs/adr/0019-long-replies-borrow-memory.md).
 */
import type { Clock } from './clock.ts';
import type { ProcessMemory } from './process-memory.ts';
import { spareLimits } from './spare-limits.ts';

const { borrowingReplyBytes, reserveBytes, replyCopies } = spareLimits;
const { garbageBytesMin, collectionTimeShare } = spareLimits;

/** The replies to one request, while a leader collects them or another node receives them. */
export interface GrowingReplies {
  /** Their length as far as it is known, including `missingBytes`. */
  readonly bytes: number;
  /** The part that uses no memory yet. */
  readonly missingBytes: number;
  /** The commands only read, so they can run again later. */
  readonly isRead: boolean;
}

export class SpareMemory {
  readonly #memory: ProcessMemory;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  /** Free bytes after the last collection. */
  #collectedFreeBytes = 0;
  #nextCollectionMs = 0;
  #collections = 0;

  constructor(memory: ProcessMemory, clock: Pick<Clock, 'monotonicMs'>) {
    this.#memory = memory;
    this.#clock = clock;
  }

  /** The number of garbage collections that this object has forced. */
  get collections(): number {
    return this.#collections;
  }

  /**
   * Whether the replies fit, together with their later copies. Reads leave room for the copies of the longest replies.
   * So they fail before writes, whose replies can contain the only copy of removed elements.
   */
  canGrow({ bytes, missingBytes, isRead }: GrowingReplies): boolean {
    if (bytes <= borrowingReplyBytes) return true;
    const copiedBytes = Math.max(replyCopies * bytes, isRead ? reserveBytes : 0);
    return this.#makeRoom(missingBytes + copiedBytes, { isUrgent: !isRead });
  }

  /**
   * Returns a check whether waiting reads with replies of a known length should run again now. Otherwise their leaders
   * would send them in vain. It remembers refusals, because hundreds of measurements would take milliseconds.
   */
  makeReadCheck(): (bytes: number) => boolean {
    let refusedBytes = Number.POSITIVE_INFINITY;
    return (bytes) => {
      if (bytes >= refusedBytes) return false;
      if (this.canGrow({ bytes, missingBytes: bytes, isRead: true })) return true;
      refusedBytes = bytes;
      return false;
    };
  }

  /** Frees the garbage of earlier copies, if another copy of so many bytes needs its memory. */
  prepareCopy(bytes: number): void {
    if (bytes > borrowingReplyBytes) this.#makeRoom(bytes + garbageBytesMin, { isUrgent: false });
  }

  /** Frees garbage if it uses the memory that reads must leave. Returns whether the process can still grow a little. */
  keepReserve(): boolean {
    const isKept = this.#makeRoom(reserveBytes, { isUrgent: false });
    return isKept || this.#memory.freeBytes() >= garbageBytesMin;
  }

  /** Whether less than `garbageBytesMin` is free. Only then does it try to collect garbage, so frequent calls are cheap. */
  isProcessFull(): boolean {
    return this.#memory.freeBytes() < garbageBytesMin && !this.keepReserve();
  }

  #makeRoom(bytes: number, { isUrgent }: { readonly isUrgent: boolean }): boolean {
    const freeBytes = this.#memory.freeBytes();
    if (bytes <= freeBytes) return true;
    const startMs = this.#clock.monotonicMs();
    const hasGrown = this.#collectedFreeBytes - freeBytes >= garbageBytesMin;
    if (!isUrgent && !hasGrown && startMs < this.#nextCollectionMs) return false;
    this.#memory.collectGarbage();
    this.#collections++;
    this.#nextCollectionMs = startMs + (this.#clock.monotonicMs() - startMs) / collectionTimeShare;
    this.#collectedFreeBytes = this.#memory.freeBytes();
    return bytes <= this.#collectedFreeBytes;
  }
}
