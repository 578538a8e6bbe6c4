/**
 * Splits a stream into frames. Each frame begins with the length of its content (4 bytes, big
 * endian).
 */

import { limits } from './limits.ts';

/** A peer has sent something that can't be read. The connection ends. */
export class BrokenFrame extends Error {
  override readonly name = 'BrokenFrame';
}

/** Size of the length before each frame. */
export const headerBytes = 4;
const nothing = Buffer.alloc(0);

/**
 * `isOwn`: the memory of the frame is not reused, so parts of it can be kept. Otherwise the frame
 * is valid only during the call.
 */
type OnFrame = (frame: Buffer, isOwn: boolean) => void;

export class FrameReader {
  readonly #bytesMax: number;
  readonly #onFrame: OnFrame;
  /**
   * Buffer for an incomplete frame, including its header. It has the exact length of the frame,
   * unless an older buffer is reused.
   */
  #room = nothing;
  /** Bytes of the incomplete frame that have arrived. */
  #held = 0;
  /** Length of the incomplete frame, including its header. Undefined: the header is incomplete. */
  #wanted: number | undefined;
  /** Bytes of a skipped frame that have not arrived yet. */
  #skipped = 0;

  constructor(bytesMax: number, onFrame: OnFrame) {
    this.#bytesMax = bytesMax;
    this.#onFrame = onFrame;
  }

  /** Size of the buffer for an incomplete frame. */
  get heldBytes(): number {
    return this.#room.length;
  }

  /** The incomplete frame, once much of it has arrived. Its last `missingBytes` have no valid content. */
  get longFrame(): { readonly frame: Buffer; readonly missingBytes: number } | undefined {
    if (this.#held <= limits.frameRoomBytesKept) return undefined;
    return {
      frame: this.#room.subarray(headerBytes),
      missingBytes: this.#room.length - this.#held,
    };
  }

  /** Drops `longFrame`, including the bytes that arrive later. */
  skipFrame(): void {
    this.#skipped = this.#room.length - this.#held;
    this.#room = nothing;
    this.#held = 0;
    this.#wanted = undefined;
  }

  /** Frees the buffer, unless it contains an incomplete frame. */
  releaseBuffer(): void {
    if (this.#held === 0) this.#room = nothing;
  }

  /** Processes bytes of the stream. The caller can overwrite them afterwards. */
  readChunk(chunk: Uint8Array): void {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    let at = Math.min(this.#skipped, bytes.length);
    this.#skipped -= at;
    while (this.#held > 0 && at < bytes.length) at += this.#complete(bytes.subarray(at));
    while (bytes.length - at >= headerBytes) {
      const end = at + this.#lengthOf(bytes, at);
      if (end > bytes.length) break;
      this.#onFrame(bytes.subarray(at + headerBytes, end), false);
      at = end;
    }
    if (at < bytes.length) this.#begin(bytes.subarray(at));
  }

  /** Returns the length of the frame that begins at `at`, including its header. */
  #lengthOf(bytes: Buffer, at: number): number {
    const length = bytes.readUInt32BE(at);
    if (length > this.#bytesMax) {
      throw new BrokenFrame(
        `a frame of ${length} bytes is too long: at most ${this.#bytesMax} are allowed`,
      );
    }
    return headerBytes + length;
  }

  #begin(bytes: Buffer): void {
    this.#wanted = bytes.length < headerBytes ? undefined : this.#lengthOf(bytes, 0);
    this.#grow(this.#wanted ?? headerBytes);
    this.#room.set(bytes);
    this.#held = bytes.length;
  }

  /**
   * Adds bytes to the incomplete frame, and passes it on when it is complete. Returns the number of
   * bytes used.
   */
  #complete(bytes: Buffer): number {
    const taken = bytes.subarray(0, (this.#wanted ?? headerBytes) - this.#held);
    this.#room.set(taken, this.#held);
    this.#held += taken.length;
    if (this.#wanted === undefined && this.#held === headerBytes) {
      this.#wanted = this.#lengthOf(this.#room, 0);
      this.#grow(this.#wanted);
    }
    if (this.#held === this.#wanted) this.#finish(this.#wanted);
    return taken.length;
  }

  #finish(end: number): void {
    const room = this.#room;
    // New memory for each part of a snapshot would force V8 to scan its whole heap very often.
    const isKept = room.length <= limits.frameRoomBytesKept;
    if (!isKept) this.#room = nothing;
    this.#held = 0;
    this.#wanted = undefined;
    this.#onFrame(room.subarray(headerBytes, end), !isKept);
  }

  #grow(bytes: number): void {
    if (bytes <= this.#room.length) return;
    const room = Buffer.allocUnsafeSlow(bytes);
    room.set(this.#room.subarray(0, this.#held));
    this.#room = room;
  }
}
