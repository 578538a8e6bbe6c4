/**
 * Finds the end of one command. The engine normally does this. JavaScript needs it to skip a
 * command, or to run exactly one.
 * It doesn't validate the frame. The engine executes or refuses each one that is complete here.
 */
const star = 0x2a;
const dollar = 0x24;
const carriageReturn = 0x0d;
const lineFeed = 0x0a;

/**
 * Returns the offset after the command that begins at `start`, or -1 if the command is not complete
 * before `end`.
 */
export function frameEnd(bytes: Uint8Array, start: number, end: number): number {
  if (bytes[start] !== star) {
    const newline = bytes.indexOf(lineFeed, start);
    return newline < 0 || newline >= end ? -1 : newline + 1;
  }
  const header = numberLine(bytes, start, end);
  if (header === undefined) {
    return -1;
  }
  let at = header.next;
  for (let left = header.value; left > 0; left--) {
    const bulk = bytes[at] === dollar ? numberLine(bytes, at, end) : undefined;
    if (bulk === undefined || bulk.value < 0 || bulk.next + bulk.value + 2 > end) {
      return -1;
    }
    at = bulk.next + bulk.value + 2;
  }
  return at;
}

/** Returns the offset of the last command. From `start` on, the bytes must be whole commands. */
export function startOfLastFrame(bytes: Uint8Array, start: number): number {
  for (let at = start; ;) {
    const next = frameEnd(bytes, at, bytes.length);
    if (next < 0 || next === bytes.length) return at;
    at = next;
  }
}

/** Parses a `*3` or `$5` line. Returns its number and the offset of the next line. */
function numberLine(
  bytes: Uint8Array,
  start: number,
  end: number,
): { readonly value: number; readonly next: number } | undefined {
  let value = 0;
  let negative = false;
  for (let at = start + 1; at < end; at++) {
    const byte = bytes[at] ?? 0;
    // As in the engine, a line feed alone doesn't end the line.
    if (byte === carriageReturn) {
      return at + 2 > end ? undefined : { value: negative ? -value : value, next: at + 2 };
    }
    if (byte === 0x2d) {
      negative = true;
    } else if (byte >= 0x30 && byte <= 0x39) {
      value = value * 10 + (byte - 0x30);
    }
  }
  return undefined;
}
