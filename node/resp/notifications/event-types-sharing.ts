/** Lets all nodes know the latest change of `notify-keyspace-events`. Only the thread with the port `any` does this. */
import { type Incarnation, nodeOf } from '../../replication/core/identity.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { callNode } from '../any/call-node.ts';
import type { RequestRouter } from '../any/request-router.ts';
import {
  type EventTypesChange,
  formatChange,
  parseChange,
  type SharedEventTypes,
} from './shared-event-types.ts';

export interface EventTypesSharingOptions {
  readonly router: Pick<RequestRouter, 'connected' | 'send' | 'release'>;
  readonly eventTypes: SharedEventTypes;
  readonly monotonicMs: () => number;
  /** Another node knows a later change. All threads must merge it. */
  readonly onChange: (change: EventTypesChange) => void;
}

/** What another node knows, as far as this one knows. */
interface Receiver {
  known: string | undefined;
  /** The result of the last request, which can still be on its way. */
  isConfirmed?: Promise<boolean>;
  /** It didn't answer, so it is not asked until this time. */
  silentUntilMs: number;
}

export class EventTypesSharing {
  readonly #options: EventTypesSharingOptions;
  readonly #receivers = new Map<Incarnation, Receiver>();

  constructor(options: EventTypesSharingOptions) {
    this.#options = options;
  }

  /**
   * Sends the latest change to the nodes that don't know it. Call it after each change, and from time to time, because a node can
   * be new. Returns whether all nodes that are still connected have confirmed it.
   * `isUrgent`: also asks those that didn't answer just now.
   */
  async share(isUrgent = false): Promise<boolean> {
    const { router, eventTypes, monotonicMs } = this.#options;
    const { connected } = router;
    for (const node of this.#receivers.keys()) {
      if (!connected.includes(node)) this.#receivers.delete(node);
    }
    const latest = formatChange(eventTypes.latest);
    const results = await Promise.all(
      connected.map(async (node) => {
        const receiver = this.#receivers.get(node) ?? { known: undefined, silentUntilMs: 0 };
        this.#receivers.set(node, receiver);
        const isSilent = !isUrgent && monotonicMs() < receiver.silentUntilMs;
        if (receiver.known !== latest && !isSilent) {
          receiver.isConfirmed = this.#exchangeChanges(node, receiver, latest);
        }
        return (await receiver.isConfirmed) === true || !router.connected.includes(node);
      }),
    );
    return !results.includes(false);
  }

  async #exchangeChanges(node: Incarnation, receiver: Receiver, latest: string): Promise<boolean> {
    const { eventTypes, monotonicMs, onChange } = this.#options;
    receiver.known = latest;
    const answer = await this.#send(node, latest);
    if (answer === undefined) {
      receiver.known = undefined;
      receiver.silentUntilMs = monotonicMs() + serverLimits.lostNodeMs;
    } else if (formatChange(answer) !== latest) {
      receiver.known = formatChange(answer);
      eventTypes.merge(answer);
      onChange(answer);
    }
    return answer !== undefined;
  }

  /** Undefined: the node doesn't answer, or has an older build. */
  async #send(node: Incarnation, change: string): Promise<EventTypesChange | undefined> {
    const { router } = this.#options;
    const reply = await callNode({ router, node: nodeOf(node) }, ['EVENTTYPES', change]);
    return parseChange(Buffer.from(reply).toString('latin1').split('\r\n')[1] ?? '');
  }
}
