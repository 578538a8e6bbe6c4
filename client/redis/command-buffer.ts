/** Collects commands of the Redis protocol in blocks that are long enough for a fast transfer. */

/** A command's words. Numbers are sent as texts. */
export type Words = readonly (string | number | bigint | Uint8Array)[];

const blockBytes = 64 * 1024;

export class CommandBuffer {
  #block: Buffer = Buffer.allocUnsafe(blockBytes);
  #used = 0;
  #full: Buffer[] = [];
  #fullBytes = 0;

  /** Bytes that `takeAll` would return. */
  get bytes(): number {
    return this.#fullBytes + this.#used;
  }

  add(words: Words): void {
    this.#addText(`*${words.length}\r\n`);
    for (const word of words) {
      if (word instanceof Uint8Array) this.#addBytes(word);
      else {
        const text = String(word);
        this.#addText(`$${Buffer.byteLength(text)}\r\n${text}\r\n`);
      }
    }
  }

  /** Returns all commands, and begins again. */
  takeAll(): Buffer[] {
    this.#endBlock();
    const all = this.#full;
    this.#full = [];
    this.#fullBytes = 0;
    return all;
  }

  #addText(text: string): void {
    const most = text.length * 3;
    if (this.#used + most > this.#block.length) this.#startBlock(most);
    this.#used += this.#block.write(text, this.#used);
  }

  #addBytes(bytes: Uint8Array): void {
    this.#addText(`$${bytes.length}\r\n`);
    if (this.#used + bytes.length > this.#block.length) this.#startBlock(bytes.length);
    this.#block.set(bytes, this.#used);
    this.#used += bytes.length;
    this.#addText('\r\n');
  }

  #startBlock(bytes: number): void {
    this.#endBlock();
    if (bytes > this.#block.length) this.#block = Buffer.allocUnsafe(Math.max(blockBytes, bytes));
  }

  #endBlock(): void {
    if (this.#used === 0) return;
    this.#full.push(this.#block.subarray(0, this.#used));
    this.#fullBytes += this.#used;
    const rest = this.#block.subarray(this.#used);
    this.#block = rest.length > blockBytes / 4 ? rest : Buffer.allocUnsafe(blockBytes);
    this.#used = 0;
  }
}
