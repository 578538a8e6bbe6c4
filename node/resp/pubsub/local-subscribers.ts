/** The clients of one thread by the names that they listen to. Delivers messages to them in slices. */
import type { ClientTime } from '../../runtime/client-time.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { aliasOfEvent, databaseOfEvent, keyOfEvent } from './event-channels.ts';
import type { NodeInterest, Pattern } from './node-interest.ts';
import { PushFrames } from './push-frames.ts';
import type { LocalPublication, Subscriber, SubscriptionKind } from './subscriptions.ts';

/** The cost of a message for one client, expressed in bytes of commands. */
const costOfPush = 128;

/** By client: the number of the last message before the subscription. */
type Listeners = Map<Subscriber, number>;

export interface LocalSubscribersOptions {
  readonly interest: NodeInterest;
  readonly time: ClientTime;
  /** All clients of this thread have the message. */
  readonly onDelivered: (publication: LocalPublication) => void;
  /** Some patterns took too long, so their clients can miss a message. */
  readonly onSkipped: () => void;
}

export class LocalSubscribers {
  readonly #options: LocalSubscribersOptions;
  readonly #tables: Readonly<Record<SubscriptionKind, Map<string, Listeners>>> = {
    channel: new Map(),
    pattern: new Map(),
    shard: new Map(),
    monitor: new Map(),
  };
  /** Messages in their order. The first one can be on its way. */
  readonly #queue: Delivery[] = [];
  /** Those who wait until the message with this number is delivered. */
  readonly #waiting: { readonly number: number; readonly resolve: () => void }[] = [];
  /** Number of the last message. */
  #number = 0;
  #isWaiting = false;
  /** Sockets that must be written to since the last pause. */
  #writes = 0;

  constructor(options: LocalSubscribersOptions) {
    this.#options = options;
  }

  add(kind: SubscriptionKind, name: string, subscriber: Subscriber): void {
    const table = this.#tables[kind];
    const listeners = table.get(name);
    if (listeners === undefined) table.set(name, new Map([[subscriber, this.#number]]));
    else listeners.set(subscriber, this.#number);
  }

  delete(kind: SubscriptionKind, name: string, subscriber: Subscriber): void {
    const table = this.#tables[kind];
    const listeners = table.get(name);
    listeners?.delete(subscriber);
    if (listeners?.size === 0) table.delete(name);
  }

  /** Sends a message to all clients that listen to its channel, now or in the next turns. */
  deliver(publication: LocalPublication): void {
    const number = ++this.#number;
    this.#queue.push({ publication, number, recipients: this.#recipients(publication) });
    if (!this.#isWaiting) this.#run();
  }

  *#recipients(publication: LocalPublication): Generator<Recipients> {
    const { channel, isSharded, isForMonitors = false } = publication;
    const patterns = isSharded || isForMonitors ? [] : this.#findPatterns(channel);
    yield* this.#findListeners(publication, patterns, false);
    const alias = aliasOfEvent(publication);
    if (alias === undefined) return;
    // A pattern that matches both channels gets the event once.
    const others = new Set(this.#findPatterns(alias)).difference(new Set(patterns));
    yield* this.#findListeners({ ...publication, channel: alias }, others, true);
  }

  #findPatterns(channel: string): readonly Pattern[] {
    const { patterns, isComplete } = this.#options.interest.matchingPatterns(channel);
    if (!isComplete) this.#options.onSkipped();
    return patterns;
  }

  *#findListeners(
    publication: LocalPublication,
    patterns: Iterable<Pattern>,
    isAlias: boolean,
  ): Generator<Recipients> {
    const { channel, isSharded, isForMonitors = false } = publication;
    const kind = isSharded ? 'shard' : 'channel';
    const listeners = this.#tables[isForMonitors ? 'monitor' : kind].get(channel)?.entries();
    if (listeners !== undefined) yield { listeners, frames: new PushFrames(publication), isAlias };
    for (const { name } of patterns) {
      const matching = this.#tables.pattern.get(name)?.entries();
      if (matching === undefined) continue;
      yield { listeners: matching, frames: new PushFrames(publication, name), isAlias };
    }
  }

  /** Resolves when all messages up to now are delivered. */
  async finishDeliveries(): Promise<void> {
    if (this.#queue.length === 0) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push({ number: this.#number, resolve });
    await promise;
  }

  #run(): void {
    const queue = this.#queue;
    let done = 0;
    while (done < queue.length && this.#advance(queue[done] as Delivery)) done++;
    const delivered = queue.splice(0, done);
    if (queue.length > 0) {
      this.#isWaiting = true;
      this.#options.time.runLater(this.#resume);
    }
    for (const { publication } of delivered) this.#options.onDelivered(publication);
    const next = queue[0]?.number ?? Number.POSITIVE_INFINITY;
    while ((this.#waiting[0]?.number ?? next) < next) this.#waiting.shift()?.resolve();
  }

  readonly #resume = (): void => {
    this.#isWaiting = false;
    this.#writes = 0;
    this.#run();
  };

  /** Returns false if the rest must wait for the next turn. */
  #advance(delivery: Delivery): boolean {
    const { interest, time } = this.#options;
    for (;;) {
      if (delivery.current === undefined) {
        // Patterns take their time also if none of them matches.
        if (interest.size('pattern') > 0 && time.isOverAfter(0)) return false;
        const next = delivery.recipients.next();
        if (next.done === true) return true;
        delivery.current = next.value;
      }
      const { listeners, frames, isAlias } = delivery.current;
      const isOver = time.isOverAfter(frames.bytes + costOfPush);
      if (isOver || this.#writes >= serverLimits.pushWritesMax) return false;
      const next = listeners.next();
      if (next.done === true) {
        delivery.current = undefined;
        continue;
      }
      const [subscriber, since] = next.value;
      if (since >= delivery.number || !mayReceive(subscriber, delivery.publication)) continue;
      if (isAlias && subscriber.client.user.database === undefined) continue;
      if (subscriber.push(frames.for(subscriber.client.protocol))) this.#writes++;
    }
  }
}

/** Whether the user of a client can get a message. One that was removed gets no more messages. */
function mayReceive(
  { client: { user }, isDirect }: Subscriber,
  publication: LocalPublication,
): boolean {
  const { channel, eventOf, isForMonitors } = publication;
  // MONITOR shows all keys.
  if (isForMonitors) return user.isUnlimited;
  if (eventOf === undefined || !user.isLoggedIn) return user.isLoggedIn;
  if (eventOf === 'other-node' && isDirect) return false;
  return user.mayUseDatabase(databaseOfEvent(channel)) && user.mayAccess(keyOfEvent(publication));
}

/** The listeners of one name that don't have the message yet, and the form in which they get it. */
interface Recipients {
  readonly listeners: MapIterator<[Subscriber, number]>;
  readonly frames: PushFrames;
  /** They listen to the result of `aliasOfEvent`. Only users with one database get the event there. */
  readonly isAlias: boolean;
}

interface Delivery {
  readonly publication: LocalPublication;
  readonly number: number;
  readonly recipients: Generator<Recipients>;
  current?: Recipients | undefined;
}
