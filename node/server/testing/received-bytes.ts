const carriageReturn = 13;
const lineFeed = 10;

/** The unread input of a test's client. Its room doubles, because replies can arrive in thousands of chunks. */
export class ReceivedBytes {
  #bytes: Buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;

  get length(): number {
    return this.#end - this.#start;
  }

  append(chunk: Buffer): void {
    const { length } = this;
    if (this.#end + chunk.length <= this.#bytes.length) {
      this.#end += chunk.copy(this.#bytes, this.#end);
      return;
    }
    this.#bytes = Buffer.concat([this.view(), chunk], 2 * length + chunk.length);
    this.#start = 0;
    this.#end = length + chunk.length;
  }

  view(): Buffer {
    return this.#bytes.subarray(this.#start, this.#end);
  }

  /** Returns the length of the first line with its end, or -1 if it is incomplete. */
  lineLength(): number {
    const bytes = this.#bytes;
    for (let at = this.#start + 1; at < this.#end; at++) {
      if (bytes[at] === lineFeed && bytes[at - 1] === carriageReturn) return at + 1 - this.#start;
    }
    return -1;
  }

  /** Removes the first `length` bytes, and returns them as Latin-1. */
  takeText(length: number): string {
    this.#start += length;
    return this.#bytes.toString('latin1', this.#start - length, this.#start);
  }
}
