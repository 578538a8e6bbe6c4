/**
 * Replaces the addresses in the redirects of one connection, because the engine knows only those inside of Kubernetes.
 * It follows the framing of all replies, because a value can look like a redirect.
 */
import { copyOfShared } from '../engine/copy-shared.ts';

const [lineFeed, minus, bulk, verbatim] = Buffer.from('\n-$=');
const zero = 0x30;
const redirect = /^(-MOVED \d+ )(\S+)\r\n$/;

export class RedirectRewriter {
  readonly #translate: (address: string) => string;
  #isInLine = false;
  /** The length that the current line announces, as far as it was read. Negative: it announces no value. */
  #announcedBytes = -1;
  /** The rest of the current value, with its line end. */
  #valueBytes = 0;

  constructor(translate: (address: string) => string) {
    this.#translate = translate;
  }

  /**
   * Reads the next `length` bytes of the output. They can end anywhere, except inside of a redirect.
   * Returns the bytes to send instead, or undefined if they contain no error.
   */
  rewriteRedirects(bytes: Uint8Array, length: number): Uint8Array | undefined {
    let errors: Line[] | undefined;
    let errorStart = -1;
    let at = this.#valueBytes;
    while (at < length) {
      const byte = bytes[at++] ?? 0;
      if (!this.#isInLine) {
        this.#isInLine = true;
        this.#announcedBytes = byte === bulk || byte === verbatim ? 0 : -1;
        errorStart = byte === minus ? at - 1 : -1;
      } else if (byte === lineFeed) {
        this.#isInLine = false;
        if (this.#announcedBytes >= 0) at += this.#announcedBytes + 2;
        if (errorStart >= 0) {
          errors ??= [];
          errors.push({ start: errorStart, end: at });
        }
      } else if (byte === minus) {
        this.#announcedBytes = -1;
      } else if (this.#announcedBytes >= 0 && byte >= zero) {
        this.#announcedBytes = this.#announcedBytes * 10 + byte - zero;
      }
    }
    this.#valueBytes = at - length;
    return errors && this.#rewriteErrors(copyOfShared(bytes, 0, length).toString('latin1'), errors);
  }

  /** The rest of the current value and its line end were sent in another way. */
  endValue(): void {
    this.#valueBytes = 0;
  }

  #rewriteErrors(output: string, errors: readonly Line[]): Uint8Array {
    // A pipeline can get a thousand redirects, and each translation reads all nodes.
    const targets = new Map<string, string>();
    let changed = '';
    let copied = 0;
    for (const { start, end } of errors) {
      const [, prefix, address] = redirect.exec(output.slice(start, end)) ?? [];
      if (address === undefined) continue;
      const target = targets.get(address) ?? this.#translate(address);
      targets.set(address, target);
      changed += `${output.slice(copied, start)}${prefix}${target}\r\n`;
      copied = end;
    }
    return Buffer.from(changed + output.slice(copied), 'latin1');
  }
}

interface Line {
  readonly start: number;
  readonly end: number;
}
