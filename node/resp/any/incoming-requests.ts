/** Executes the requests that other nodes forward to this one, and sends their answers. */
import type {
  ForwardedRequest,
  RequestConnection,
} from '../../replication/peers/forwarded-messages.ts';
import { mustAwaitBacklog } from './peer-backlog.ts';
import type { RouterOptions } from './request-router.ts';

type IncomingOptions = Pick<RouterOptions, 'executor' | 'network'>;

const nothing = new Uint8Array(0);

export class IncomingRequests {
  readonly #options: IncomingOptions;
  /** Unfinished requests of other nodes, by their numbers, and whether their clients have given up. */
  readonly #unfinished = new WeakMap<RequestConnection, Map<number, boolean>>();

  constructor(options: IncomingOptions) {
    this.#options = options;
  }

  /** A request with the number of an unfinished one cancels it. A write only stops if it waits for a leader. */
  serveRequest(from: RequestConnection, number: number, request: ForwardedRequest): void {
    const { executor, network } = this.#options;
    const unfinished = this.#unfinished.get(from) ?? new Map<number, boolean>();
    if (unfinished.has(number)) {
      unfinished.set(number, true);
      return;
    }
    if (mustAwaitBacklog(from, request.commands)) {
      from.answerRequest(number, { outcome: 'not-executed', replies: nothing });
      network?.requestFlush(from);
      return;
    }
    let isAnswered = false;
    executor.execute(request, {
      peer: from,
      get isGone() {
        return from.closed || (request.id === undefined && this.isOutdated === true);
      },
      get isOutdated() {
        return unfinished.get(number) === true;
      },
      hasBacklog: () => mustAwaitBacklog(from, request.commands),
      onAnswer: (outcome, replies) => {
        isAnswered = true;
        unfinished.delete(number);
        if (from.closed) return;
        from.answerRequest(number, { outcome, replies });
        network?.requestFlush(from);
      },
      onArrival: this.#makeArrivalNotice(from, number),
      onFault: () => {
        from.answerRequest(number, { outcome: 'fault', replies: nothing });
        from.flush();
      },
    });
    if (!isAnswered) this.#unfinished.set(from, unfinished.set(number, false));
  }

  /** The function outlives the request. It has its own scope, so that it doesn't keep the frame of the request. */
  #makeArrivalNotice(from: RequestConnection, number: number): () => void {
    return () => {
      if (from.closed) return;
      from.answerRequest(number, { outcome: 'arrival', replies: nothing });
      this.#options.network?.requestFlush(from);
    };
  }
}
