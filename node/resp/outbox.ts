/**
 * Collects the replies of one event-loop turn and writes them with one call for each socket. The
 * replies of all connections are copied into one shared buffer. The outbox uses the buffer again if
 * the kernel accepted all writes. Otherwise the operating system may still read from it, so the
 * unfinished writes keep it and the outbox allocates another.
 */
import { copyOfShared, copyShared } from '../engine/copy-shared.ts';
import { serverLimits } from '../runtime/limits.ts';
import { Turn } from '../runtime/turn.ts';
import { copyChunks } from '../sockets/compact-chunks.ts';

/** The part of a connection that the outbox uses. */
export interface Recipient {
  /**
   * Range [outStart, outEnd) of the replies in the outbox that are not written yet; equal: there
   * are none.
   */
  outStart: number;
  outEnd: number;
  /**
   * An unfinished write of this recipient uses a buffer of the outbox. Set by the outbox; cleared
   * by `letGo`.
   */
  holdsOutbox: boolean;
  /** Writes bytes to the socket. Returns false if the socket still uses them. */
  write(bytes: Uint8Array): boolean;
}

export class Outbox {
  #buffer = Buffer.allocUnsafeSlow(serverLimits.outboxBytes);
  #end = 0;
  #dirty: Recipient[] = [];
  #scheduled = false;
  /** Unfinished writes still use the current buffer, so it must not be overwritten. */
  #leaked = false;
  /** Number of recipients whose unfinished writes use a buffer. */
  #holders = 0;
  readonly #requestFlush: () => void;

  constructor(turn = new Turn()) {
    this.#requestFlush = turn.on('reply', () => this.#flush());
  }

  /** Adds bytes [0, length) of `source` to the replies of a connection. */
  append(to: Recipient, source: Uint8Array, length: number): void {
    if (length > this.#buffer.length - this.#end) {
      this.flush();
      if (length > this.#buffer.length) {
        to.write(copyOfShared(source, 0, length));
        return;
      }
    }
    if (to.outStart === to.outEnd) {
      to.outStart = this.#end;
      this.#dirty.push(to);
    } else if (to.outEnd !== this.#end) {
      // Replies of another connection follow the earlier replies of this one, so write the earlier
      // ones first.
      this.#write(to);
      to.outStart = this.#end;
      this.#dirty.push(to);
    }
    this.#copy(source, length);
    to.outEnd = this.#end;
    if (!this.#scheduled) {
      this.#scheduled = true;
      this.#requestFlush();
    }
  }

  /**
   * Schedules no flush until `release`, so that the replies to all chunks of one turn leave
   * together.
   */
  holdFlush(): void {
    this.#scheduled = true;
  }

  releaseFlush(): void {
    this.#flush();
  }

  #flush(): void {
    this.#scheduled = false;
    this.flush();
  }

  /**
   * Writes the replies of one connection now, because output that bypasses the outbox follows them.
   */
  flushOne(to: Recipient): void {
    if (to.outStart !== to.outEnd) {
      this.#write(to);
    }
  }

  /** Writes the replies of all connections. */
  flush(): void {
    const dirty = this.#dirty;
    for (let index = 0; index < dirty.length; index++) {
      const to = dirty[index];
      if (to !== undefined && to.outStart !== to.outEnd) {
        this.#write(to);
      }
    }
    dirty.length = 0;
    this.#end = 0;
    if (this.#leaked) {
      this.#leaked = false;
      this.#buffer = Buffer.allocUnsafeSlow(serverLimits.outboxBytes);
    }
  }

  /** The unfinished writes of a recipient are complete, or its connection is closed. */
  releaseBuffer(from: Recipient): void {
    if (from.holdsOutbox) {
      from.holdsOutbox = false;
      this.#holders--;
    }
  }

  #copy(source: Uint8Array, length: number): void {
    const end = this.#end;
    if (length <= serverLimits.loopCopyBytesMax) {
      const buffer = this.#buffer;
      for (let index = 0; index < length; index++) {
        buffer[end + index] = source[index] ?? 0;
      }
    } else {
      copyShared(source, { to: this.#buffer, at: end, from: 0, end: length });
    }
    this.#end = end + length;
  }

  #write(to: Recipient): void {
    const { outStart, outEnd } = to;
    to.outStart = 0;
    to.outEnd = 0;
    const bytes = this.#buffer.subarray(outStart, outEnd);
    if (this.#holders >= serverLimits.outboxesHeldMax) {
      // There are many slow readers. Copy the replies, so that each reader keeps only its own and
      // not a whole buffer.
      to.write(copyChunks([bytes]));
    } else if (!to.write(bytes)) {
      this.#leaked = true;
      if (!to.holdsOutbox) {
        to.holdsOutbox = true;
        this.#holders++;
      }
    }
  }
}
