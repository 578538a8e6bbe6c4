/**
 * Bounds the memory of received chunks that wait. Streams count only their bytes, but the sender chooses their
 * lengths. Each chunk needs `chunkObjectBytes` more, and a view keeps its whole read buffer alive.
 */
import { Readable } from 'node:stream';
import { limits } from './limits.ts';
import { inputMeter } from './traffic-meters.ts';

/** Makes a stream of bytes merge the chunks that wait for its reader. A second call changes nothing. */
export function compactInput(stream: Readable): void {
  stream.push = pushCompactly;
}

/** Node.js doesn't document the shape of this queue, so a test checks it. Null marks a chunk that was read. */
export const waitingChunksOf = (stream: Readable): (Buffer | null)[] =>
  Reflect.get(stream, 'readableBuffer');

/** Like `Readable.push`, for a stream of bytes. */
export function pushCompactly(this: Readable, chunk: Buffer | null): boolean {
  const wantsMore = Readable.prototype.push.call(this, chunk);
  if (this.readableLength > 0) compactLastChunk(waitingChunksOf(this));
  inputMeter.countBytes(chunk?.length ?? 0);
  return wantsMore;
}

/**
 * Call this after each new chunk. Each short chunk is then at least twice as long as the next one. So few
 * remain, and each byte is copied only a few times.
 */
export function compactLastChunk(chunks: (Buffer | null)[]): void {
  const last = chunks.at(-1);
  if (last === undefined || last === null) return;
  let bytes = last.length;
  let count = 1;
  for (;;) {
    const earlier = chunks.at(-count - 1);
    if (!earlier || earlier.length >= Math.min(limits.shortChunkBytes, 2 * bytes)) break;
    bytes += earlier.length;
    count++;
  }
  if (count === 1 && last.buffer.byteLength === bytes) return;
  chunks.push(copyChunks(chunks.splice(-count) as Buffer[]));
}

/** Like `Buffer.concat`, but the result keeps no shared buffer alive. */
export function copyChunks(chunks: readonly Uint8Array[]): Buffer {
  const copy = Buffer.allocUnsafeSlow(chunks.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const chunk of chunks) {
    copy.set(chunk, at);
    at += chunk.length;
  }
  return copy;
}

/**
 * Returns all bytes that wait, or null. `read()` returns only one chunk, and no event may report the others.
 * `read(bytes)` could raise the limit of the stream for good.
 */
export function readWaiting(stream: Readable): Buffer | null {
  const first: Buffer | null = stream.read();
  if (first === null || stream.readableLength === 0) return first;
  const chunks = [first];
  while (stream.readableLength > 0) chunks.push(stream.read());
  return copyChunks(chunks);
}

/** Discards the bytes that wait in a destroyed stream. No listener gets them. */
export function dropWaiting(stream: Readable): void {
  stream.removeAllListeners('data');
  while (stream.read() !== null);
}

/** The stream stops reading when this many bytes wait in it. Node.js has that option only for new streams. */
export function limitReadAhead(stream: Readable, bytes: number): void {
  Object.assign(Reflect.get(stream, '_readableState'), { highWaterMark: bytes });
}
