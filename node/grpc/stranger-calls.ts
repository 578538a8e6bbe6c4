/**
 * Closes connections without a login that send a flood of calls. Node.js begins all calls that have arrived in one turn of the
 * event loop, and so they would delay heartbeats. The interceptors of grpc-js see no calls of unknown methods, so this
 * listens to Node.js.
 */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { strangerCallsMax, strangerCallsOfConnection, strangerPeriodMs } from './limits.ts';

const channel = 'http2.server.stream.created';

export interface StrangerCallsOptions {
  /** Whether this is a connection of the server that needs a login, and has none. */
  readonly isStranger: (session: Http2Session) => boolean;
  /** Closes the other connections of the sender, whose calls Node.js would read in the same turn. */
  readonly onFlood: (address: string) => void;
  readonly monotonicMs: () => number;
}

export class StrangerCalls implements Disposable {
  readonly #options: StrangerCallsOptions;
  #counts = new WeakMap<Http2Session, number>();
  #total = 0;
  #periodEndMs = 0;

  constructor(options: StrangerCallsOptions) {
    this.#options = options;
    subscribe(channel, this.#onCall);
  }

  readonly #onCall = (message: unknown): void => {
    const { session } = (message as { readonly stream: ServerHttp2Stream }).stream;
    if (session === undefined || !this.#isStranger(session)) return;
    // grpc-js gets the call in the next tick. It then checks the login, and throws if it can't answer.
    queueMicrotask(() => {
      if (this.#isStranger(session) && this.#countCall(session)) this.#close(session);
    });
  };

  #isStranger(session: Http2Session): boolean {
    return !session.destroyed && this.#options.isStranger(session);
  }

  /** Returns true if the call is a part of a flood. */
  #countCall(session: Http2Session): boolean {
    const nowMs = this.#options.monotonicMs();
    if (nowMs >= this.#periodEndMs) {
      this.#periodEndMs = nowMs + strangerPeriodMs;
      this.#counts = new WeakMap();
      this.#total = 0;
    }
    const count = (this.#counts.get(session) ?? 0) + 1;
    this.#counts.set(session, count);
    return ++this.#total > strangerCallsMax && count > strangerCallsOfConnection;
  }

  #close(session: Http2Session): void {
    const { remoteAddress = '' } = session.socket;
    session.destroy();
    this.#options.onFlood(remoteAddress);
  }

  [Symbol.dispose](): void {
    unsubscribe(channel, this.#onCall);
  }
}
