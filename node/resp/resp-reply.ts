/** Encodes one reply of a command that runs in JavaScript, in RESP2 or RESP3. */
import { errorCodeIndex } from '../runtime/error-codes.ts';

/** Initial buffer size, in bytes. Most replies fit. */
const firstBytes = 256;
const nothing = Buffer.alloc(0);

export class Reply {
  #protocol: 2 | 3;
  /**
   * One growing buffer, so that a reply with thousands of keys does not need an object for each.
   * The first write allocates it, so a command that waits keeps no pool of buffers alive.
   */
  #bytes = nothing;
  #length = 0;
  #failed = false;
  #errorCode = -1;

  constructor(protocol: 2 | 3) {
    this.#protocol = protocol;
  }

  /**
   * Switches the protocol for the rest of the reply: HELLO replies in the protocol that it selects.
   */
  as(protocol: 2 | 3): this {
    this.#protocol = protocol;
    return this;
  }

  /** Whether the reply contains an error. Used by the metrics. */
  get failed(): boolean {
    return this.#failed;
  }

  /** Index of the error's code in `errorCodes`; -1: no error, or a code that is not listed. */
  get errorCode(): number {
    return this.#errorCode;
  }

  ok(): void {
    this.simple('OK');
  }

  simple(text: string): void {
    this.#write(`+${text}\r\n`);
  }

  /**
   * Writes an error. `text` begins with its code, for example `ERR ...`. Line ends become spaces,
   * because they would break the protocol. Each character is written as one byte, because errors
   * quote arguments, which are arbitrary bytes.
   */
  error(text: string): void {
    this.#failed = true;
    this.#errorCode = errorCodeIndex(text);
    this.#copy(Buffer.from(`-${text.replace(/[\r\n]/g, ' ')}\r\n`, 'latin1'));
  }

  integer(value: number | bigint): void {
    this.#write(`:${value}\r\n`);
  }

  /** A number with decimals: a bulk string in RESP2. */
  double(value: number): void {
    if (this.#protocol === 3) this.#write(`,${value}\r\n`);
    else this.bulk(String(value));
  }

  bulk(value: string | Uint8Array): void {
    if (typeof value === 'string') {
      this.#write(`$${Buffer.byteLength(value)}\r\n${value}\r\n`);
    } else {
      this.#write(`$${value.length}\r\n`);
      this.#copy(value);
      this.#write('\r\n');
    }
  }

  /** Text for people: `txt` in RESP3, a bulk string in RESP2. */
  verbatim(text: string): void {
    if (this.#protocol === 3) {
      this.#write(`=${Buffer.byteLength(text) + 4}\r\ntxt:${text}\r\n`);
    } else {
      this.bulk(text);
    }
  }

  null(): void {
    this.#write(this.#protocol === 3 ? '_\r\n' : '$-1\r\n');
  }

  nullArray(): void {
    this.#write(this.#protocol === 3 ? '_\r\n' : '*-1\r\n');
  }

  /** `length` elements follow. */
  array(length: number): void {
    this.#write(`*${length}\r\n`);
  }

  /** A message that is not a reply, with `length` elements. */
  push(length: number): void {
    this.#write(`${this.#protocol === 3 ? '>' : '*'}${length}\r\n`);
  }

  set(length: number): void {
    this.#write(`${this.#protocol === 3 ? '~' : '*'}${length}\r\n`);
  }

  /** `length` pairs follow. */
  map(length: number): void {
    this.#write(this.#protocol === 3 ? `%${length}\r\n` : `*${length * 2}\r\n`);
  }

  bulks(values: readonly (string | Uint8Array)[]): void {
    this.array(values.length);
    for (const value of values) {
      this.bulk(value);
    }
  }

  /** Adds replies that are already encoded. */
  raw(bytes: Uint8Array): void {
    this.#copy(bytes);
  }

  /** Returns the encoded reply. The view is valid until the next write. */
  bytes(): Buffer {
    return this.#bytes.subarray(0, this.#length);
  }

  #write(text: string): void {
    // A character takes at most three bytes. For long texts an exact count is worth its time.
    this.#reserve(text.length < firstBytes ? text.length * 3 : Buffer.byteLength(text));
    this.#length += this.#bytes.write(text, this.#length);
  }

  #copy(bytes: Uint8Array): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#length);
    this.#length += bytes.length;
  }

  #reserve(more: number): void {
    const length = this.#length + more;
    if (length > this.#bytes.length) {
      const longer = Buffer.allocUnsafe(Math.max(length, this.#bytes.length * 2, firstBytes));
      if (this.#length > 0) longer.set(this.bytes());
      this.#bytes = longer;
    }
  }
}
