/** Output of `rdb`: text for people, JSON for programs, colour only on a terminal. */
import { once } from 'node:events';
import { Writable } from 'node:stream';
import { styleText } from 'node:util';

export interface Stream {
  write(chunk: string | Uint8Array): unknown;
  readonly isTTY?: boolean;
}

export type Style = 'bold' | 'dim' | 'red' | 'green' | 'yellow';

export class Output {
  readonly json: boolean;
  readonly terminal: boolean;
  readonly #colour: boolean;
  readonly #stdout: Stream;
  readonly #stderr: Stream;
  #isRefreshing = false;
  #hasReader = true;

  constructor({
    stdout,
    stderr,
    json,
    colour,
  }: { stdout: Stream; stderr: Stream; json: boolean; colour: boolean }) {
    this.#stdout = stdout;
    this.#stderr = stderr;
    this.json = json;
    this.terminal = stdout.isTTY === true;
    this.#colour = colour && this.terminal && !json;
    if (stdout instanceof Writable) {
      stdout.once('error', () => {
        this.#hasReader = false;
      });
    }
  }

  /** False after the reader has closed the pipe. Commands that only print should then end. */
  get hasReader(): boolean {
    return this.#hasReader;
  }

  line(text: string): void {
    this.#stdout.write(this.#isRefreshing ? `${text}\u001b[K\n` : `${text}\n`);
  }

  /**
   * Replaces what the last call has written, if the output is a terminal. Otherwise writes the texts
   * one after the other.
   */
  refresh(write: () => void): void {
    if (!this.terminal || this.json) {
      write();
      return;
    }
    // To clear the whole screen first would flicker. So each line end clears the rest of its line.
    this.#isRefreshing = true;
    this.#stdout.write('\u001b[H');
    write();
    this.#stdout.write('\u001b[J');
    this.#isRefreshing = false;
  }

  /** Waits while a pipe is full. Otherwise all further output would collect in memory. */
  async waitForReader(signal: AbortSignal): Promise<void> {
    const stdout = this.#stdout;
    if (this.#hasReader && stdout instanceof Writable && stdout.writableNeedDrain) {
      await once(stdout, 'drain', { signal }).catch((error: unknown) => {
        if (this.#hasReader) throw error;
      });
    }
  }

  /** Writes the bytes unchanged, then a line end. */
  bytes(bytes: Uint8Array): void {
    this.#stdout.write(bytes);
    this.#stdout.write('\n');
  }

  /** Writes one JSON value on one line. */
  value(value: unknown): void {
    this.line(JSON.stringify(value));
  }

  error(text: string): void {
    this.#stderr.write(`${printableLines(text)}\n`);
  }

  style(style: Style, text: string): string {
    return this.#colour ? styleText(style, text, { validateStream: false }) : text;
  }

  /**
   * Writes a table. Each column is as wide as its widest cell. `right` lists the columns to align
   * right.
   */
  table(
    head: readonly string[],
    rows: readonly (readonly string[])[],
    right: readonly number[] = [],
  ): void {
    const widths = head.map((title, i) =>
      rows.reduce((width, row) => Math.max(width, row[i]?.length ?? 0), title.length),
    );
    const format = (row: readonly string[]): string =>
      row
        .map((cell, i) => {
          const width = widths[i] ?? 0;
          return right.includes(i) ? cell.padStart(width) : cell.padEnd(width);
        })
        .join('  ')
        .trimEnd();
    this.line(this.style('bold', format(head)));
    for (const row of rows) this.line(format(row));
  }
}

const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Decodes bytes as UTF-8; undefined if they are not valid UTF-8. */
export function utf8(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

/**
 * `{ [name]: text }`, or `{ [name]Base64: … }` if the bytes are not valid UTF-8. JSON then loses no
 * byte.
 */
export function jsonBytes(name: string, bytes: Uint8Array): Record<string, string> {
  const text = utf8(bytes);
  return text === undefined
    ? { [`${name}Base64`]: Buffer.from(bytes).toString('base64') }
    : { [name]: text };
}

/**
 * Text on one line that is harmless to a terminal: control characters and invalid UTF-8 become
 * `\xNN`.
 */
export function printable(bytes: Uint8Array): string {
  const text = utf8(bytes);
  const escaped = (code: number): string => `\\x${code.toString(16).padStart(2, '0')}`;
  if (text === undefined) {
    return [...bytes]
      .map((byte) => (byte >= 32 && byte < 127 ? String.fromCharCode(byte) : escaped(byte)))
      .join('');
  }
  return text.replace(/\p{Cc}/gu, (character) => escaped(character.charCodeAt(0)));
}

/** Like `printable`, but line ends stay. Errors need this, because they quote servers and keys. */
export const printableLines = (text: string): string =>
  text.replace(/[^\n]+/g, (line) => printable(Buffer.from(line)));

/** A duration in its two largest units: `3d 4h`, `5m 1s`. */
export function formatDuration(ms: number): string {
  const seconds = Math.floor(ms / 1000);
  const parts: [number, string][] = [
    [Math.floor(seconds / 86_400), 'd'],
    [Math.floor(seconds / 3600) % 24, 'h'],
    [Math.floor(seconds / 60) % 60, 'm'],
    [seconds % 60, 's'],
  ];
  const first = parts.findIndex(([count]) => count > 0);
  if (first < 0) return '0s';
  return parts
    .slice(first, first + 2)
    .map(([count, unit]) => `${count}${unit}`)
    .join(' ');
}
