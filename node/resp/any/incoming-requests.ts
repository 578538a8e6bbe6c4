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
  /** Unfinished reads of other nodes, by their numbers, and whether they are cancelled. */
  readonly #reads = new WeakMap<RequestConnection, Map<number, boolean>>();

  constructor(options: IncomingOptions) {
    this.#options = options;
  }

  /** A request with the number of an unfinished read cancels that read. */
  serveRequest(from: RequestConnection, number: number, request: ForwardedRequest): void {
    const { executor, network } = this.#options;
    const reads = this.#reads.get(from) ?? new Map<number, boolean>();
    if (reads.has(number)) {
      reads.set(number, true);
      return;
    }
    if (mustAwaitBacklog(from, request.commands)) {
      from.answerRequest(number, { outcome: 'not-executed', replies: nothing });
      network?.requestFlush(from);
      return;
    }
    let isAnswered = false;
    executor.execute(request, {
      get isGone() {
        return from.closed || reads.get(number) === true;
      },
      hasBacklog: () => mustAwaitBacklog(from, request.commands),
      onAnswer: (outcome, replies) => {
        isAnswered = true;
        reads.delete(number);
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
    if (!isAnswered && request.id === undefined) this.#reads.set(from, reads.set(number, false));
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
