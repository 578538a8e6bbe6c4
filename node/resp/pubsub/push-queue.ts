/** The messages of one client that wait for the end of a long reply, and the limits for a client that reads slowly. */
import { serverLimits } from '../../runtime/limits.ts';
import { copyChunks } from '../../sockets/compact-chunks.ts';
import { limits } from '../../sockets/limits.ts';
import type { PushFrame } from './push-frames.ts';

const nothing: readonly PushFrame[] = [];

export function bytesOf(frame: PushFrame): number {
  let bytes = 0;
  for (const part of frame) bytes += part.length;
  return bytes;
}

/** Returns the bytes of the parts and of their objects. */
export const memoryOf = (parts: PushFrame): number =>
  bytesOf(parts) + parts.length * limits.chunkObjectBytes;

export class PushQueue {
  /** Memory of all waiting messages. */
  memoryBytes = 0;
  #frames: PushFrame[] = [];
  #bytes = 0;
  /** Since when the client has been late, monotonic milliseconds; 0: it isn't. */
  #lateSinceMs = 0;

  add(frame: PushFrame): void {
    // A short part would keep a whole pool of buffers alive.
    this.#frames.push(
      frame.map((part) =>
        part.length < serverLimits.sharedPushBytesMin ? copyChunks([part]) : part,
      ),
    );
    this.memoryBytes += memoryOf(frame);
    this.#bytes += bytesOf(frame);
  }

  take(): readonly PushFrame[] {
    if (this.#bytes === 0) return nothing;
    const frames = this.#frames;
    this.#frames = [];
    this.#bytes = 0;
    this.memoryBytes = 0;
    return frames;
  }

  /** Whether the client must be disconnected. `unsentBytes`: what it has not read, without this queue. */
  isTooSlow(unsentBytes: number, nowMs: number): boolean {
    const bytes = this.#bytes + unsentBytes;
    if (bytes <= serverLimits.latePushBytesMax) {
      this.#lateSinceMs = 0;
      return false;
    }
    if (this.#lateSinceMs === 0) this.#lateSinceMs = nowMs;
    const isLate = nowMs - this.#lateSinceMs >= serverLimits.latePushMs;
    return isLate || bytes > serverLimits.unreadPushBytesMax;
  }
}
