/** Combines short messages into few frames, in one buffer. */

import { headerBytes } from './frame-reader.ts';
import { limits } from './limits.ts';
import { WireWriter } from './wire-writer.ts';

export class FrameWriter {
  readonly #firstBytes: number;
  #out: WireWriter;
  /** Start of the current frame in the buffer. */
  #frameStart = 0;

  constructor(firstBytes: number) {
    this.#firstBytes = firstBytes;
    this.#out = new WireWriter(firstBytes);
  }

  get length(): number {
    return this.#out.end;
  }

  /** Returns the writer for one more field of a PeerFrame. */
  beginMessage(): WireWriter {
    if (this.#out.end - this.#frameStart > limits.frameBytesGoal) this.#finishFrame();
    if (this.#out.end === this.#frameStart) {
      this.#out.reserve(headerBytes);
      this.#out.end += headerBytes;
    }
    return this.#out;
  }

  /** Removes and returns all frames. The next message overwrites them, unless `replaceBuffer` is called. */
  takeFrames(): Buffer {
    this.#finishFrame();
    const frames = this.#out.buffer.subarray(0, this.#out.end);
    this.#out.end = 0;
    this.#frameStart = 0;
    if (this.#out.buffer.length > this.#firstBytes * limits.writerGrowthKept) this.replaceBuffer();
    return frames;
  }

  replaceBuffer(): void {
    this.#out = new WireWriter(this.#firstBytes);
  }

  #finishFrame(): void {
    const { end, buffer } = this.#out;
    if (end === this.#frameStart) return;
    buffer.writeUInt32BE(end - this.#frameStart - headerBytes, this.#frameStart);
    this.#frameStart = end;
  }
}

/** Returns a frame that contains only the fields of `write`, in parts. It doesn't copy long bytes. */
export function encodeFrame(write: (to: WireWriter) => void): Uint8Array[] {
  const to = new WireWriter(limits.frameHeadBytes);
  to.end = headerBytes;
  write(to);
  to.buffer.writeUInt32BE(to.length - headerBytes);
  return to.parts;
}
