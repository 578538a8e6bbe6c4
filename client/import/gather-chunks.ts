/** Each batch of an import costs some commits and round trips. So the next one gathers meanwhile. */
import { Readable } from 'node:stream';
import { readAheadBytes } from './limits.ts';

/** Reads about `readAheadBytes` ahead of the caller, and returns them as one chunk. */
export async function* gatherChunks(
  source: AsyncIterable<Buffer> | Iterable<Buffer>,
): AsyncGenerator<Buffer> {
  const chunks = Readable.from(source, { objectMode: false, highWaterMark: readAheadBytes });
  for await (const first of chunks as AsyncIterable<Buffer>) {
    // Node.js doesn't join the gathered chunks.
    // A longer read would raise `highWaterMark` for good.
    const bytes = Math.min(chunks.readableLength, readAheadBytes);
    yield bytes > 0 ? Buffer.concat([first, chunks.read(bytes)]) : first;
  }
}
