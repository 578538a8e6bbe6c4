/** Reads a long sequence of bytes in bounded memory, and knows the position for error messages. */
import { Crc64 } from './crc64.ts';
import { stringBytesMax } from './limits.ts';

/** The data ends before it is complete, or contradicts its format. */
export class FormatError extends Error {}

export class ByteReader {
  readonly #source: AsyncIterator<Uint8Array>;
  #crc = new Crc64();
  #chunk: Buffer = Buffer.alloc(0);
  #at = 0;
  /** The checksum includes the bytes of the chunk before this index. */
  #summed = 0;
  /** Position of the chunk in the whole. */
  #chunkStart = 0;
  /** Bytes from this index on stay in the chunk. */
  #mark: number | undefined;
  #isRecordTooLong = false;

  constructor(source: AsyncIterable<Uint8Array>) {
    this.#source = source[Symbol.asyncIterator]();
  }

  /** Number of bytes that were read. */
  get position(): number {
    return this.#chunkStart + this.#at;
  }

  /** Whether `bytes` can be read without waiting. */
  has(bytes: number): boolean {
    return this.#chunk.length - this.#at >= bytes;
  }

  /** Waits for so many bytes. Throws FormatError if the data ends before. */
  async need(bytes: number): Promise<void> {
    if (this.has(bytes)) return;
    if (this.#mark !== undefined && this.#at - this.#mark > stringBytesMax) {
      this.#mark = undefined;
      this.#isRecordTooLong = true;
    }
    const keep = this.#mark ?? this.#at;
    this.#updateChecksum();
    const chunks: Uint8Array[] = [this.#chunk.subarray(keep)];
    let length = this.#chunk.length - this.#at;
    while (length < bytes) {
      const { done, value } = await this.#source.next();
      if (done === true) {
        const end = this.position + length;
        throw new FormatError(`the data ends at byte ${end}, in the middle of a value`);
      }
      chunks.push(value);
      length += value.length;
    }
    this.#chunk = Buffer.concat(chunks);
    this.#chunkStart += keep;
    this.#at -= keep;
    this.#summed = this.#at;
    if (this.#mark !== undefined) this.#mark = 0;
  }

  /** Returns the next bytes, which must have arrived. They stay valid. */
  take(bytes: number): Buffer {
    const taken = this.#chunk.subarray(this.#at, this.#at + bytes);
    this.#at += bytes;
    return taken;
  }

  /** Returns the next byte, which must have arrived. */
  byte(): number {
    return this.#chunk[this.#at++] as number;
  }

  async read(bytes: number): Promise<Buffer> {
    if (!this.has(bytes)) await this.need(bytes);
    return this.take(bytes);
  }

  /** Returns the next bytes, which stay unread. */
  async peek(bytes: number): Promise<Buffer> {
    await this.need(bytes);
    return this.#chunk.subarray(this.#at, this.#at + bytes);
  }

  async skip(bytes: number): Promise<void> {
    for (let left = bytes; left > 0;) {
      if (!this.has(1)) await this.need(1);
      const some = Math.min(left, this.#chunk.length - this.#at);
      this.#at += some;
      left -= some;
    }
  }

  /** `endRecording` will return all bytes that are read from now on. */
  startRecording(): void {
    this.#isRecordTooLong = false;
    this.#mark = this.#at;
  }

  /** Returns undefined if there were more than `stringBytesMax`. */
  endRecording(): Buffer | undefined {
    const recorded = this.#chunk.subarray(this.#mark ?? this.#at, this.#at);
    this.#mark = undefined;
    return this.#isRecordTooLong ? undefined : recorded;
  }

  /** The next checksum begins with the next byte. */
  restartChecksum(): void {
    this.#crc = new Crc64();
    this.#summed = this.#at;
  }

  /** Returns everything that was not read, in chunks. */
  async *remaining(): AsyncGenerator<Buffer> {
    if (this.has(1)) yield this.take(this.#chunk.length - this.#at);
    for (;;) {
      const { done, value } = await this.#source.next();
      if (done === true) return;
      yield Buffer.from(value.buffer, value.byteOffset, value.length);
    }
  }

  /** CRC-64 of the bytes that were read. */
  checksum(): bigint {
    this.#updateChecksum();
    return this.#crc.value;
  }

  #updateChecksum(): void {
    this.#crc.update(this.#chunk.subarray(this.#summed, this.#at));
    this.#summed = this.#at;
  }
}
