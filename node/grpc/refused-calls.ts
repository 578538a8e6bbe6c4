/**
 * Bounds the calls that have no share of the memory for calls, because they were refused. Their objects stay until their
 * errors are sent, and hundreds of connections can begin calls much faster.
 */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { hasShare } from './held-calls.ts';
import { refusedCallsMax, refusedCallsOfConnection } from './limits.ts';

export class RefusedCalls {
  readonly #ofSessions = new WeakMap<Http2Session, number>();
  readonly #closing = new WeakSet<Http2Session>();
  #count = 0;

  /** Whether the connection is about to close. Its other calls of the same packet must not get objects in grpc-js. */
  isClosing({ session }: ServerHttp2Stream): boolean {
    return session !== undefined && this.#closing.has(session);
  }

  /** Call this for each new stream, after grpc-js has handled it. It can close the connection. */
  watchStream(stream: ServerHttp2Stream): void {
    const { session } = stream;
    if (hasShare(stream) || session === undefined) return;
    const own = this.#changeCount(session, 1);
    // Node.js keeps a closed stream until the end of the turn.
    stream.once('close', () => setImmediate(() => this.#changeCount(session, -1)));
    if (this.#count <= refusedCallsMax || own <= refusedCallsOfConnection) return;
    this.#closing.add(session);
    // Node.js and grpc-js still use the connection in this tick.
    queueMicrotask(() => session.destroy());
  }

  #changeCount(session: Http2Session, change: number): number {
    const own = (this.#ofSessions.get(session) ?? 0) + change;
    this.#ofSessions.set(session, own);
    this.#count += change;
    return own;
  }
}
