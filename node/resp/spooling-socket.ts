/**
 * Synchronous clients send a whole pipeline before they read a reply. A connection pauses while its replies
 * are unread, so both sides would wait for each other.
 *
 * This socket can continue to read into a spool while it is paused. To its listener, that looks like a
 * larger receive buffer of the kernel (docs/adr/0020-unread-pipelines-are-spooled.md).
 */
import type { ByteSocket, SocketListener } from '../sockets/byte-socket.ts';
import { limits } from '../sockets/limits.ts';
import { StreamSocket } from '../sockets/stream-socket.ts';
import { InputSpool } from './input-spool.ts';
import { inputLimits } from './limits.ts';
import type { SpoolMemory } from './spool-memory.ts';

export class SpoolingSocket implements ByteSocket, SocketListener {
  readonly #socket: ByteSocket;
  readonly #listener: SocketListener;
  /** While it exists, all input passes through it. */
  #spool: InputSpool | undefined;
  #isPaused = false;
  #isReplayDue = false;
  #hasEnded = false;

  /** `open` opens the socket that does the reading and writing. */
  constructor(listener: SocketListener, open: (listener: SocketListener) => ByteSocket) {
    this.#listener = listener;
    this.#socket = open(this);
  }

  get unsentBytes(): number {
    return this.#socket.unsentBytes;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get destroyed(): boolean {
    return this.#socket.destroyed;
  }

  get isStream(): boolean {
    return this.#socket instanceof StreamSocket;
  }

  write(bytes: Uint8Array): boolean {
    return this.#socket.write(bytes);
  }

  pause(): void {
    this.#isPaused = true;
    this.#socket.pause();
  }

  resume(): void {
    this.#isPaused = false;
    if (this.#spool === undefined) this.#socket.resume();
    else this.#scheduleReplay();
  }

  end(): void {
    this.#socket.end();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /** Lets a paused socket read until the client has taken its replies, or the memory has no room. */
  spoolInput(memory: SpoolMemory): void {
    if (!this.#isPaused || this.#hasEnded || this.destroyed) return;
    const spool = this.#spool ?? new InputSpool(memory, this);
    if (!spool.reserveBytes(inputLimits.spoolReadBytes)) return;
    this.#spool = spool;
    this.#socket.resume();
  }

  /** Other clients get their turn between two chunks. */
  #scheduleReplay(): void {
    if (this.#isReplayDue) return;
    this.#isReplayDue = true;
    this.#socket.pause();
    setImmediate(() => {
      this.#isReplayDue = false;
      this.#replayChunk();
    });
  }

  #replayChunk(): void {
    const spool = this.#spool;
    if (spool === undefined || this.#isPaused || this.destroyed) return;
    if (spool.length > 0) {
      spool.removeChunk(limits.inputBytes, (chunk) => this.#listener.received(chunk));
      this.#scheduleReplay();
      return;
    }
    this.#freeSpool();
    if (this.#hasEnded) this.#listener.ended();
    else this.#socket.resume();
  }

  #freeSpool(): void {
    this.#spool?.free();
    this.#spool = undefined;
  }

  // Events of the inner socket.

  received(chunk: Uint8Array): void {
    const spool = this.#spool;
    if (spool === undefined) this.#listener.received(chunk);
    else if (!spool.appendChunk(chunk)) this.destroy();
    else if (!spool.reserveBytes(inputLimits.spoolReadBytes)) this.#socket.pause();
  }

  sent(): void {
    if (this.#spool !== undefined) this.#socket.pause();
    this.#listener.sent();
  }

  ended(): void {
    this.#hasEnded = true;
    if (this.#spool === undefined) this.#listener.ended();
  }

  closed(error: NodeJS.ErrnoException | undefined): void {
    this.#freeSpool();
    this.#listener.closed(error);
  }
}
