/**
 * Parses the frames of gRPC requests in a stream of bytes, and estimates the memory of each
 * request. A frame has one byte of flags, four bytes of length, and the message.
 */
import { compressedMessageBytes, gzipRatioMax, messageObjectsBytes } from './limits.ts';

export class RequestMemory {
  readonly #messageBytesMax: number;
  /**
   * Estimated bytes of each message without an answer, oldest first. An incomplete message counts
   * as far as it was received.
   */
  readonly #weights: number[] = [];
  #compressed = false;
  /** Received bytes of the frame's header. */
  #header = 0;
  #length = 0;
  /** Missing bytes of the message. */
  #missing = 0;

  constructor(messageBytesMax: number) {
    this.#messageBytesMax = messageBytesMax;
  }

  /** True if a message was received only in part. */
  get isBegun(): boolean {
    return this.#missing > 0 || this.#header > 0;
  }

  /** Returns the memory that these bytes need, in bytes. */
  add(chunk: Uint8Array): number {
    let weight = 0;
    for (let at = 0; at < chunk.length;) {
      if (this.#missing > 0) {
        const taken = Math.min(this.#missing, chunk.length - at);
        const before = this.#bytesWhenDecompressed(this.#length - this.#missing);
        this.#missing -= taken;
        at += taken;
        weight += this.#weigh(this.#bytesWhenDecompressed(this.#length - this.#missing) - before);
        continue;
      }
      const byte = chunk[at++] ?? 0;
      if (this.#header === 0) {
        this.#compressed = byte === 1;
        this.#length = 0;
      } else {
        this.#length = this.#length * 256 + byte;
      }
      this.#header++;
      if (this.#header === 5) {
        this.#header = 0;
        this.#missing = this.#length;
        this.#weights.push(0);
        weight += this.#weigh(this.#compressed ? compressedMessageBytes : messageObjectsBytes);
      }
    }
    return weight;
  }

  /** Called when the oldest message is answered. Returns its memory in bytes. */
  removeOldest(): number {
    return this.#weights.shift() ?? 0;
  }

  /** The largest size that these bytes can have after decompression. */
  #bytesWhenDecompressed(bytes: number): number {
    return this.#compressed ? Math.min(bytes * gzipRatioMax, this.#messageBytesMax) : bytes;
  }

  #weigh(bytes: number): number {
    const last = this.#weights.length - 1;
    this.#weights[last] = (this.#weights[last] ?? 0) + bytes;
    return bytes;
  }
}
