/**
 * How many bytes can be on their way to a peer: as many as it has recently read in a small part of a
 * promise. So a heartbeat waits about equally long on slow and fast links.
 */

import { limits } from './limits.ts';

export interface SendWindowOptions {
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  readonly promiseMs: () => number;
}

export class SendWindow {
  readonly #options: SendWindowOptions;
  #bytes: number = limits.windowBytesMin;
  /** The peer has confirmed `#countedBytes` since this time. */
  #sinceMs: number;
  #countedBytes = 0;

  constructor(options: SendWindowOptions) {
    this.#options = options;
    this.#sinceMs = options.nowMs();
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The longest piece. One can exceed the window. */
  get pieceBytes(): number {
    return Math.min(this.#bytes >>> 1, limits.pieceBytesMax);
  }

  /** The peer has read so many further bytes. */
  countConfirmed(bytes: number): void {
    const nowMs = this.#options.nowMs();
    const periodMs = this.#options.promiseMs() * limits.windowPromises;
    const periods = (nowMs - this.#sinceMs) / periodMs;
    this.#countedBytes += bytes;
    if (periods < 1) return;
    const wanted = Math.floor(this.#countedBytes / periods);
    this.#bytes = Math.min(Math.max(wanted, limits.windowBytesMin), limits.windowBytesMax);
    this.#sinceMs = nowMs;
    this.#countedBytes = 0;
  }
}
