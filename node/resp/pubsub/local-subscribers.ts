/** The clients of one thread by the names that they listen to. Delivers messages to them in slices. */
import type { ClientTime } from '../../runtime/client-time.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { NodeInterest } from './node-interest.ts';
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

  *#recipients(publication: LocalPublication): Generator<readonly [Listeners, PushFrames]> {
    const { channel, isSharded, isForMonitors = false } = publication;
    const kind = isSharded ? 'shard' : 'channel';
    const listeners = this.#tables[isForMonitors ? 'monitor' : kind].get(channel);
    if (listeners !== undefined) yield [listeners, new PushFrames(publication)];
    if (isSharded || isForMonitors) return;
    for (const { name } of this.#options.interest.matchingPatterns(channel) ?? []) {
      const matching = this.#tables.pattern.get(name);
      if (matching !== undefined) yield [matching, new PushFrames(publication, name)];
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
      const { listeners, frames } = delivery;
      if (listeners === undefined || frames === undefined) {
        // Patterns take their time also if none of them matches.
        if (interest.size('pattern') > 0 && time.isOverAfter(0)) return false;
        const next = delivery.recipients.next();
        if (next.done === true) return true;
        delivery.listeners = next.value[0].entries();
        delivery.frames = next.value[1];
        continue;
      }
      const isOver = time.isOverAfter(delivery.publication.message.length + costOfPush);
      if (isOver || this.#writes >= serverLimits.pushWritesMax) return false;
      const next = listeners.next();
      if (next.done === true) {
        delivery.listeners = undefined;
        continue;
      }
      const [subscriber, since] = next.value;
      if (since >= delivery.number || !mayReceive(subscriber, delivery.publication)) continue;
      if (subscriber.push(frames.for(subscriber.client.protocol))) this.#writes++;
    }
  }
}

/** Whether the user of a client can get a message. One that was removed gets no more messages. */
function mayReceive(
  { client: { user }, isDirect }: Subscriber,
  publication: LocalPublication,
): boolean {
  const { channel, eventOf, isForMonitors, message } = publication;
  // MONITOR shows all keys.
  if (isForMonitors) return user.isUnlimited;
  if (eventOf === undefined || !user.isLoggedIn) return user.isLoggedIn;
  if (eventOf === 'other-node' && isDirect) return false;
  // An event names its database, as in `__keyevent@3__:set`, and its key.
  const database = Number.parseInt(channel.slice(channel.indexOf('@') + 1), 10);
  if (!user.mayUseDatabase(database)) return false;
  const isOfKey = channel.startsWith('__keyspace');
  const key = isOfKey ? Buffer.from(channel.slice(channel.indexOf(':') + 1), 'latin1') : message;
  return user.mayAccess(key);
}

interface Delivery {
  readonly publication: LocalPublication;
  readonly number: number;
  readonly recipients: Generator<readonly [Listeners, PushFrames]>;
  /** The listeners that don't have the message yet, and the form in which they get it. */
  listeners?: MapIterator<[Subscriber, number]> | undefined;
  frames?: PushFrames;
}
