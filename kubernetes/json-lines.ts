/** Parses a stream of bytes with one JSON text on each line. */
import { BoundedJson, type ObjectBound } from './bounded-json.ts';
import { watchLineBytesMax } from './limits.ts';

const newline = 0x0a;

export class BadLineError extends Error {
  override readonly name = 'BadLineError';
}

/** Throws BadLineError if a line is invalid JSON or longer than `lineBytesMax`. */
export async function* jsonLines(
  chunks: AsyncIterable<Buffer>,
  lineBytesMax = watchLineBytesMax,
): AsyncGenerator<unknown> {
  let parts: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of chunks) {
    let start = 0;
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, start)) {
      parts.push(chunk.subarray(start, end));
      const text = Buffer.concat(parts).toString('utf8').trim();
      parts = [];
      bytes = 0;
      start = end + 1;
      if (text !== '') yield parseLine(text);
    }
    const rest = chunk.subarray(start);
    bytes += rest.length;
    if (bytes > lineBytesMax) throw new BadLineError(`a line of more than ${lineBytesMax} bytes`);
    if (rest.length > 0) parts.push(rest);
  }
  // The connection broke in the middle of the last line. Ignore the incomplete event.
}

/** Parses the events of a watch, whose lines can have any length. Throws BadLineError. */
export async function* boundedEvents(
  chunks: AsyncIterable<Buffer>,
  bound: ObjectBound,
): AsyncGenerator<unknown> {
  let line = new BoundedJson('watch', bound);
  try {
    for await (const chunk of chunks) {
      let start = 0;
      for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, start)) {
        line.addChunk(chunk.subarray(start, end));
        const event = line.finishText();
        line = new BoundedJson('watch', bound);
        start = end + 1;
        if (event !== undefined) yield event;
      }
      line.addChunk(chunk.subarray(start));
    }
  } catch (cause) {
    if (!(cause instanceof SyntaxError)) throw cause;
    throw new BadLineError(`a line is not valid JSON: ${cause.message}`, { cause });
  }
}

function parseLine(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch (cause) {
    throw new BadLineError(`a line is not valid JSON: ${text.slice(0, 80)}`, { cause });
  }
}
