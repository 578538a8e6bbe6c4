/**
 * Closes connections without a login that send a flood of calls, messages or frames. A flood would
 * take the time of users. The interceptors of grpc-js see no frames, and
 * no calls of unknown methods. So this listens to Node.js.
 */
import type {
  Http2Session,
  IncomingHttpHeaders,
  ServerHttp2Session,
  ServerHttp2Stream,
} from 'node:http2';
import { waitingChunksOf } from '../sockets/compact-chunks.ts';
import {
  strangerCallsMax,
  strangerCallsOfConnection,
  strangerCostOfCallMax,
  strangerCosts,
  strangerPeriodMs,
  strangerSweepMs,
} from './limits.ts';
import { frameEvents } from './read-pace.ts';

export interface StrangerFloodsOptions {
  /** Whether this connection needs a login, and has none. */
  readonly isStranger: (session: Http2Session) => boolean;
  /** Whether the messages of a method are decoded without a login. Other bytes cost nearly nothing. */
  readonly readsRequests: (path: string) => boolean;
  /** Closes the other connections of the sender, whose frames Node.js would read in the same turn. */
  readonly onFlood: (address: string) => void;
  readonly monotonicMs: () => number;
}

interface Sender {
  readonly session: Http2Session;
  /** Node.js can report the calls of a connection after its end, when it has no socket. */
  readonly address: string;
  countedBytes: number;
}

export class StrangerFloods {
  readonly #options: StrangerFloodsOptions;
  readonly #strangers = new Set<Sender>();
  #sweep: NodeJS.Timeout | undefined;
  /** The work of this period, in calls (`strangerCosts`). */
  #calls = new WeakMap<Sender, number>();
  #totalCalls = 0;
  #periodEndMs = 0;

  constructor(options: StrangerFloodsOptions) {
    this.#options = options;
  }

  /** Call this for each new connection. */
  watchSession(session: ServerHttp2Session): void {
    const sender = { session, address: session.socket.remoteAddress ?? '', countedBytes: 0 };
    for (const event of frameEvents) {
      session.on(event, () => this.#admitWork(sender, strangerCosts.frame));
    }
    session.on('error', ({ code }: NodeJS.ErrnoException) => {
      if (code?.startsWith('ERR_HTTP2')) this.#admitWork(sender, strangerCosts.protocolError);
    });
    // The listener of grpc-js comes first, so it has already checked the login of this call.
    session.on('stream', (stream, headers) => {
      if (this.#options.isStranger(session)) {
        this.#watchCall(sender, stream, this.#costOfByte(headers));
      }
    });
    this.#strangers.add(sender);
    this.#sweep ??= setInterval(() => this.#countBytes(), strangerSweepMs).unref();
  }

  #costOfByte(headers: IncomingHttpHeaders): number {
    if (!this.#options.readsRequests(headers[':path'] ?? '')) return 0;
    const isPlain = (headers['grpc-encoding'] ?? 'identity') === 'identity';
    return isPlain ? strangerCosts.decodedByte : strangerCosts.compressedByte;
  }

  /** Node.js pushes each frame into its stream. A paused stream emits no event for it. */
  #watchCall(sender: Sender, stream: ServerHttp2Stream, costOfByte: number): void {
    // Frames from the first read of a connection are already there.
    const frames = waitingChunksOf(stream).length;
    let total = 0;
    const admitFrames = (count: number, bytes: number): boolean => {
      const calls = count * strangerCosts.frame + bytes * costOfByte;
      total += calls;
      const isTooLong = total > strangerCostOfCallMax && this.#options.isStranger(sender.session);
      if (isTooLong) this.#closeSender(sender);
      return !isTooLong && this.#admitWork(sender, calls);
    };
    this.#admitWork(sender, 1);
    admitFrames(frames, stream.readableLength);
    const push = stream.push.bind(stream);
    stream.push = (chunk: Buffer | null) =>
      (chunk === null || admitFrames(1, chunk.length)) && push(chunk);
  }

  /** Some frames have no event at all, such as WINDOW_UPDATE. */
  #countBytes(): void {
    for (const sender of this.#strangers) {
      const { session, countedBytes } = sender;
      if (session.destroyed || !this.#options.isStranger(session)) {
        this.#strangers.delete(sender);
        continue;
      }
      sender.countedBytes = session.socket.bytesRead;
      const bytes = sender.countedBytes - countedBytes;
      if (bytes > 0) this.#admitWork(sender, bytes * strangerCosts.receivedByte);
    }
    if (this.#strangers.size > 0) return;
    clearInterval(this.#sweep);
    this.#sweep = undefined;
  }

  /** Returns false, and closes the connection, if the work is a part of a flood. */
  #admitWork(sender: Sender, calls: number): boolean {
    if (!this.#options.isStranger(sender.session)) return true;
    const nowMs = this.#options.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + strangerPeriodMs;
      this.#calls = new WeakMap();
      this.#totalCalls = 0;
    }
    const own = (this.#calls.get(sender) ?? 0) + calls;
    this.#calls.set(sender, own);
    this.#totalCalls += calls;
    if (this.#totalCalls <= strangerCallsMax || own <= strangerCallsOfConnection) return true;
    this.#closeSender(sender);
    return false;
  }

  #closeSender({ session, address }: Sender): void {
    // Node.js and grpc-js still use the connection in this tick.
    queueMicrotask(() => {
      session.destroy();
      this.#options.onFlood(address);
    });
  }
}
