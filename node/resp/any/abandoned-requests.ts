/**
 * Notifies other nodes of forwarded requests whose clients have given up: it repeats their numbers
 * without commands (incoming-requests.ts).
 */
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestNetwork } from './request-router.ts';
import type { RoutedRequest } from './routed-request.ts';

type SentRequests = ReadonlyMap<RequestConnection, ReadonlyMap<number, RoutedRequest>>;

const notice = { firstSlot: 0, lastSlot: 0, commands: new Uint8Array(0), id: undefined };

export class AbandonedRequests {
  readonly #sent: SentRequests;
  readonly #network: RequestNetwork | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(sent: SentRequests, network: RequestNetwork | undefined) {
    this.#sent = sent;
    this.#network = network;
  }

  /** Checks the sent requests regularly, until all have their answers. */
  watchRequests(): void {
    this.#timer ??= setTimeout(
      () => this.#sendNotices(),
      forwardingLimits.abandonedCheckMs,
    ).unref();
  }

  #sendNotices(): void {
    this.#timer = undefined;
    for (const [connection, sent] of this.#sent) {
      if (sent.size > 0) this.watchRequests();
      for (const [number, routed] of sent) {
        const isAbandoned = routed.request.writes
          ? connection.canCancelWrites && (routed.isGone || routed.isOutdated)
          : routed.isGone;
        if (!isAbandoned || routed.cancelledNumber === number) continue;
        routed.cancelledNumber = number;
        const { shard, protocol, database } = routed;
        connection.forward(number, { ...notice, shard, protocol, database });
        this.#network?.requestFlush(connection);
      }
    }
  }
}
