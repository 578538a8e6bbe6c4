/** Replies of one connection that wait until the writes of its commands are committed. */
import { copyOfShared } from '../engine/copy-shared.ts';
import { messages } from '../engine/reply-texts.ts';
import type { Gathered } from '../engine/types.ts';
import type { Outcome } from '../replication/batches.ts';

const outOfMemory = Buffer.from(messages.OUT_OF_MEMORY);
const ok = Buffer.from('+OK\r\n');

/** Most writes get this reply, so it is shared and not copied each time. */
function isOk(bytes: Uint8Array, length: number): boolean {
  return length === ok.length && bytes[0] === ok[0] && bytes[1] === ok[1] && bytes[2] === ok[2];
}

export class HeldReplies {
  /** When the first of the commands arrived, monotonic milliseconds. */
  readonly arrivedMs: number;
  /** Number of commands whose duration ends with these replies. The first ones can have their replies already. */
  commands = 0;
  /** The bytes begin or end inside of a reply, so errors can't replace them. */
  hasPart = false;
  endsInReply = false;
  /** The connection closes after these replies. */
  last = false;
  readonly #bytes: Buffer[] = [];
  /** Number of replies of the engine call, and of the buffers that contain them. */
  #callReplies = 0;
  #callBuffers = 0;
  #batches = 0;
  #lost = false;
  #refused = 0;
  #committed = 0;

  constructor(arrivedMs: number) {
    this.arrivedMs = arrivedMs;
  }

  /** The outcome of at least one batch is unknown, only some were committed, or errors can't replace the replies. */
  get lost(): boolean {
    return this.#lost || (this.#refused > 0 && (this.#committed > 0 || this.hasPart));
  }

  /** No write was kept, because a replica has no memory for them. */
  get refused(): boolean {
    return this.#refused > 0 && !this.lost;
  }

  /** The bytes to send. A refusal replaces the replies of the engine call, but not later ones, such as a time-out. */
  get replies(): readonly Buffer[] {
    if (!this.refused) return this.#bytes;
    return [...Array(this.#callReplies).fill(outOfMemory), ...this.#bytes.slice(this.#callBuffers)];
  }

  /** Call this after the output of the engine call. `replies` includes a long value that isn't sent yet. */
  endCall(replies: number, { hasFinalWrites }: Gathered): void {
    this.#callReplies += replies;
    this.#callBuffers = this.#bytes.length;
    if (hasFinalWrites === true) this.#committed++;
  }

  /** Adds `batches` to the number of batches that these replies wait for. */
  waitFor(batches: number): void {
    this.#batches += batches;
  }

  append(bytes: Uint8Array, length: number): void {
    this.#bytes.push(isOk(bytes, length) ? ok : copyOfShared(bytes, 0, length));
  }

  /** Records the outcome of one batch. Returns true if it was the last one. */
  resolved(outcome: Outcome): boolean {
    this.#batches--;
    if (outcome === 'committed') this.#committed++;
    else if (outcome === 'no-memory') this.#refused++;
    else this.#lost = true;
    return this.#batches === 0;
  }
}
