/**
 * Reports the subscriber counts of this node to all others (remote-subscribers.ts). Only the thread with the port `any`
 * does this. It compares bounded lists, so neither many subscriptions nor many changes need more memory or traffic.
 */
import { nodeOf } from '../../replication/core/identity.ts';
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { callNode } from '../any/call-node.ts';
import type { RequestRouter } from '../any/request-router.ts';
import { reportLimits } from './limits.ts';
import type { NodeInterest } from './node-interest.ts';
import { inSlices } from './pubsub.ts';
import {
  bytesOfName,
  makeCounts,
  type ReportedKind,
  reportedKinds,
  type SubscriberCounts,
} from './remote-subscribers.ts';
import { subscriberCountsCommand } from './subscriber-counts-command.ts';

export interface SubscriberSharingOptions {
  readonly router: Pick<RequestRouter, 'connections' | 'send' | 'release'>;
  readonly interest: NodeInterest;
  readonly time: Pick<ClientTime, 'isOver' | 'nextTurn'>;
  readonly monotonicMs: () => number;
}

interface CountList {
  readonly counts: SubscriberCounts;
  readonly bytes: number;
}

const emptyList: CountList = { counts: makeCounts(), bytes: 0 };

interface Receiver {
  /** The list that the node has confirmed. Undefined: a report has failed. */
  known: CountList | undefined;
  /** The list that is on its way. */
  next?: CountList | undefined;
  /** It gets no report until this time, because the last one has failed or is on its way. */
  busyUntilMs: number;
}

export class SubscriberSharing {
  readonly #options: SubscriberSharingOptions;
  /** The other node keeps the counts with the connection, so a new one begins without any. */
  readonly #receivers = new Map<RequestConnection, Receiver>();
  #latest: { list: CountList; changes: number; nodes: number } | undefined;
  #isListing = false;

  constructor(options: SubscriberSharingOptions) {
    this.#options = options;
  }

  /** Sends the counts that have changed. Call it at each tick. */
  async share(): Promise<void> {
    if (this.#isListing) return;
    const { router, monotonicMs } = this.#options;
    const { connections } = router;
    for (const to of this.#receivers.keys()) if (to.closed) this.#receivers.delete(to);
    const list = await this.#updateList(connections.length);
    if (list === undefined) return;
    for (const to of connections) {
      const receiver = this.#receivers.get(to) ?? { known: emptyList, busyUntilMs: 0 };
      this.#receivers.set(to, receiver);
      if (monotonicMs() < receiver.busyUntilMs) continue;
      if (receiver.known !== list) void this.#reportCounts(to, receiver, list);
    }
  }

  /** Returns undefined if no node needs a list, or if there is no room for it yet. */
  async #updateList(nodes: number): Promise<CountList | undefined> {
    const { changes } = this.#options.interest;
    if (changes === this.#latest?.changes && nodes === this.#latest.nodes) return this.#latest.list;
    this.#latest = undefined;
    const bytesMax = Math.floor(reportLimits.bytesMax / nodes);
    if (nodes === 0 || !this.#makeRoomForList(bytesMax)) return undefined;
    this.#isListing = true;
    const list = await listCounts(this.#options, bytesMax);
    this.#isListing = false;
    this.#latest = { list, changes, nodes };
    return list;
  }

  /** Returns false if a report must end first. Room is only short if all nodes are slow, or if their number has changed. */
  #makeRoomForList(bytes: number): boolean {
    const receivers = [...this.#receivers.values()];
    const lists = new Set(receivers.flatMap(({ known, next }) => [known, next]));
    const heldBytes = lists.values().reduce((sum, list) => sum + (list?.bytes ?? 0), 0);
    if (heldBytes + bytes <= reportLimits.listBytesMax) return true;
    if (receivers.some(({ next }) => next !== undefined)) return false;
    // No report will free a list, so all nodes get a whole one.
    for (const receiver of receivers) receiver.known = undefined;
    return true;
  }

  async #reportCounts(to: RequestConnection, receiver: Receiver, list: CountList): Promise<void> {
    const { time } = this.#options;
    receiver.busyUntilMs = Number.POSITIVE_INFINITY;
    receiver.next = list;
    for (const words of describeChanges({ known: receiver.known?.counts, counts: list.counts })) {
      if (time.isOver) await time.nextTurn();
      if (words.length === 0 || (await this.#sendSlice(to, words))) continue;
      receiver.known = undefined;
      receiver.next = undefined;
      receiver.busyUntilMs = this.#options.monotonicMs() + serverLimits.lostNodeMs;
      return;
    }
    receiver.known = list;
    receiver.next = undefined;
    receiver.busyUntilMs = 0;
  }

  /** Returns false if the node doesn't answer, has no room, or has an older build. */
  async #sendSlice(to: RequestConnection, words: readonly string[]): Promise<boolean> {
    if (to.closed) return false;
    const { router } = this.#options;
    // The router must not repeat the slice on the next connection.
    const called = { router, node: nodeOf(to.peer), isGone: () => to.closed };
    const reply = await callNode(called, [subscriberCountsCommand.name, ...words]);
    return Buffer.from(reply).toString('latin1') === '+OK\r\n';
  }
}

/** Returns the oldest names that fit. The next list corrects those that change meanwhile. */
async function listCounts(
  { interest, time }: SubscriberSharingOptions,
  bytesMax: number,
): Promise<CountList> {
  const counts = makeCounts();
  let bytes = 0;
  for (const kind of reportedKinds) {
    const room = (bytesMax - bytes) * reportLimits.shareOfKind[kind];
    const end = bytes + room;
    for (const names of inSlices(interest.names(kind).take(room / bytesOfName(kind, '')))) {
      for (const name of names) {
        const next = bytes + bytesOfName(kind, name);
        if (next > end) continue;
        bytes = next;
        counts[kind].set(name, interest.countClients(kind, name));
      }
      if (time.isOver) await time.nextTurn();
    }
  }
  return { counts, bytes };
}

/** Yields the arguments of each command, or none for a slice without changes. Removals come first, because they make room. */
function* describeChanges(lists: {
  readonly known: SubscriberCounts | undefined;
  readonly counts: SubscriberCounts;
}): Generator<readonly string[]> {
  const { known = makeCounts(), counts } = lists;
  const describeNames = (kind: ReportedKind, names: readonly string[]): string[] => {
    const pairs = names.flatMap((name) => [name, String(counts[kind].get(name) ?? 0)]);
    return pairs.length === 0 ? [] : [kind, ...pairs];
  };
  if (lists.known === undefined) yield ['reset'];
  for (const kind of reportedKinds) {
    for (const names of inSlices(known[kind].keys())) {
      yield describeNames(
        kind,
        names.filter((name) => !counts[kind].has(name)),
      );
    }
  }
  for (const kind of reportedKinds) {
    const isChanged = (name: string): boolean => counts[kind].get(name) !== known[kind].get(name);
    for (const names of inSlices(counts[kind].keys())) {
      yield describeNames(kind, names.filter(isChanged));
    }
  }
}
