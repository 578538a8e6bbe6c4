/**
 * Closes connections without a login that send a flood of calls, messages or frames. Node.js handles everything that has
 * arrived in one turn of the event loop, and so a flood would delay heartbeats. The interceptors of grpc-js see no frames, and
 * no calls of unknown methods. So this listens to Node.js.
 */
import type { Http2Session, ServerHttp2Session, ServerHttp2Stream } from 'node:http2';
import {
  strangerBytesOfCall,
  strangerCallsMax,
  strangerCallsOfConnection,
  strangerFramesOfCall,
  strangerPeriodMs,
} from './limits.ts';

const frameEvents = ['goaway', 'ping', 'remoteSettings'] as const;
const callsOfFrame = 1 / strangerFramesOfCall;

export interface StrangerFloodsOptions {
  /** Whether this connection needs a login, and has none. */
  readonly isStranger: (session: Http2Session) => boolean;
  /** Whether the messages of a method are decoded without a login. Other bytes cost nearly nothing. */
  readonly readsRequests: (path: string) => boolean;
  /** Closes the other connections of the sender, whose frames Node.js would read in the same turn. */
  readonly onFlood: (address: string) => void;
  readonly monotonicMs: () => number;
}

export class StrangerFloods {
  readonly #options: StrangerFloodsOptions;
  /** The work of this period. Its unit is the begin of a call. */
  #calls = new WeakMap<Http2Session, number>();
  #totalCalls = 0;
  #periodEndMs = 0;

  constructor(options: StrangerFloodsOptions) {
    this.#options = options;
  }

  /** Call this for each new connection. */
  watchSession(session: ServerHttp2Session): void {
    for (const event of frameEvents) {
      session.on(event, () => this.#admitWork(session, callsOfFrame));
    }
    // The listener of grpc-js comes first, so it has already checked the login of this call.
    session.on('stream', (stream, headers) => {
      if (this.#isStranger(session)) this.#watchCall(session, stream, headers[':path'] ?? '');
    });
  }

  /** Node.js pushes each frame into its stream. A paused stream emits no event for it. */
  #watchCall(session: Http2Session, stream: ServerHttp2Stream, path: string): void {
    const callsOfByte = this.#options.readsRequests(path) ? 1 / strangerBytesOfCall : 0;
    // Frames from the first read of a connection are already there.
    const { length: frames } = (stream as unknown as { readableBuffer: Buffer[] }).readableBuffer;
    this.#admitWork(session, 1 + frames * callsOfFrame + stream.readableLength * callsOfByte);
    const push = stream.push.bind(stream);
    stream.push = (chunk: Buffer | null) => {
      if (chunk === null) return push(chunk);
      return this.#admitWork(session, callsOfFrame + chunk.length * callsOfByte) && push(chunk);
    };
  }

  #isStranger(session: Http2Session): boolean {
    return !session.destroyed && this.#options.isStranger(session);
  }

  /** Returns false, and closes the connection, if the work is a part of a flood. */
  #admitWork(session: Http2Session, calls: number): boolean {
    if (!this.#isStranger(session)) return true;
    const nowMs = this.#options.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + strangerPeriodMs;
      this.#calls = new WeakMap();
      this.#totalCalls = 0;
    }
    const own = (this.#calls.get(session) ?? 0) + calls;
    this.#calls.set(session, own);
    this.#totalCalls += calls;
    if (this.#totalCalls <= strangerCallsMax || own <= strangerCallsOfConnection) return true;
    // Node.js and grpc-js still use the connection in this tick.
    queueMicrotask(() => this.#closeSender(session));
    return false;
  }

  #closeSender(session: Http2Session): void {
    if (session.destroyed) return;
    const { remoteAddress = '' } = session.socket;
    session.destroy();
    this.#options.onFlood(remoteAddress);
  }
}
