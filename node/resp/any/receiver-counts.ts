/**
 * Asks the other nodes how many of their clients get a message. All publishers of an event-loop turn share one question
 * to each node. It follows their messages on the same connection, so the answer counts the clients that get them.
 */
import { countReceiversCommand } from '../pubsub/count-receivers-command.ts';
import type { SubscriptionKind } from '../pubsub/subscriptions.ts';
import { askOtherNodes, errorIn } from './cluster-call.ts';
import { forwardingLimits } from './limits.ts';
import { elementsOf } from './reply-end.ts';
import type { RequestRouter } from './request-router.ts';
import { numberOf } from './split-command.ts';

export interface CountedChannel {
  readonly kind: SubscriptionKind;
  readonly name: string;
}

/** Undefined: a connected node could not count its subscribers. */
type CountListener = (counts: readonly number[] | undefined) => void;

/** A question that waits for the end of the current work, or for its answers. */
interface Question {
  readonly words: string[];
  /** By kind and name of the channel: its place in the answers. */
  readonly places: Map<string, number>;
  nameBytes: number;
  /** Called with the sums of all other nodes, by place. */
  readonly listeners: CountListener[];
}

export class ReceiverCounts {
  readonly #router: RequestRouter;
  #next: Question | undefined;

  constructor(router: RequestRouter) {
    this.#router = router;
  }

  /** Calls `listener` once, with the subscribers of each channel at all other nodes. */
  countAtOthers(channels: readonly CountedChannel[], listener: CountListener): void {
    if (this.#next !== undefined && !hasRoomFor(this.#next, channels)) this.#ask(this.#next);
    const question = this.#question();
    const places = channels.map((channel) => this.#addChannel(question, channel));
    question.listeners.push((sums) => listener(sums && places.map((place) => sums[place] ?? 0)));
  }

  /** Returns the place of the channel in the answers. */
  #addChannel(question: Question, { kind, name }: CountedChannel): number {
    const key = `${kind} ${name}`;
    const known = question.places.get(key);
    if (known !== undefined) return known;
    const place = question.places.size;
    question.places.set(key, place);
    question.words.push(kind, name);
    question.nameBytes += name.length;
    return place;
  }

  #question(): Question {
    if (this.#next !== undefined) return this.#next;
    const question = { words: [], places: new Map(), nameBytes: 0, listeners: [] };
    this.#next = question;
    queueMicrotask(() => this.#ask(question));
    return question;
  }

  #ask(question: Question): void {
    if (this.#next !== question) return;
    this.#next = undefined;
    const { words, places, listeners } = question;
    const call = { router: this.#router, protocol: 2, database: 0, isGone: () => false } as const;
    void askOtherNodes(call, [countReceiversCommand.name, ...words]).then((answers) => {
      const sums = Array.from({ length: places.size }, () => 0);
      for (const answer of answers) {
        for (const [place, element] of [...elementsOf(answer)].entries()) {
          sums[place] = (sums[place] ?? 0) + Math.max(0, numberOf(element));
        }
      }
      const isComplete = errorIn(answers) === undefined;
      for (const listener of listeners) listener(isComplete ? sums : undefined);
    });
  }
}

function hasRoomFor({ places, nameBytes }: Question, channels: readonly CountedChannel[]): boolean {
  const { countedChannelsMax, countedNameBytesMax } = forwardingLimits;
  const bytes = channels.reduce((sum, { name }) => sum + name.length, nameBytes);
  return places.size + channels.length <= countedChannelsMax && bytes <= countedNameBytesMax;
}
