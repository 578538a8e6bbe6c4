/**
 * Resets a stream whose socket can be full.
 *
 * Node.js 24 postpones such a reset until the socket's write ends. Then it first completes the next writes, and forgets the
 * resets of streams that are destroyed meanwhile. For these it makes empty frames until the process has no memory left.
 * So a stream with a postponed reset must neither finish nor be destroyed in the callback of a write.
 */
import type { ServerHttp2Stream } from 'node:http2';

export function resetStream(stream: ServerHttp2Stream, code: number): void {
  // A closed stream can still wait until its client has read the last bytes.
  if (stream.closed) {
    setImmediate(() => stream.destroy());
    return;
  }
  const finish = stream._final.bind(stream);
  stream._final = (done) => void setImmediate(() => (stream.destroyed ? done() : finish(done)));
  stream.close(code);
}
