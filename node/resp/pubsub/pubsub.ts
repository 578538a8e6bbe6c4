/**
 * Publish/subscribe of one data thread.
 *
 * A message goes directly to the clients of this thread, to each other thread with subscribers, and to all other
 * nodes. The replication home has the connections to the nodes, so the other threads send through it. All these ways
 * keep the order, so the messages of one publisher arrive in order.
 */
import { limits, mebibyte } from '../../config/limits.ts';
import type { KeyChanges } from '../../engine/kept-events.ts';
import type { Publication, PublishingEngine } from '../../engine/kept-messages.ts';
import type { Batches, Outcome } from '../../replication/batches.ts';
import { replicationHome } from '../../replication/thread-links.ts';
import type { ClientTime } from '../../runtime/client-time.ts';
import { serverLimits } from '../../runtime/limits.ts';
import type { ProcessStatistics, ThreadStatistics } from '../../runtime/statistics.ts';
import type { Client } from '../client-state.ts';
import { aliasOfEvent } from './event-channels.ts';
import { LocalSubscribers } from './local-subscribers.ts';
import { type InterestChange, NodeInterest } from './node-interest.ts';
import { RemoteSubscribers } from './remote-subscribers.ts';
import { isSentinelEvent, switchMasterChannel } from './sentinel-events.ts';
import {
  ClientSubscriptions,
  type Subscriber,
  type SubscriptionKind,
  subscribeAtSentinel,
} from './subscriptions.ts';
import { type MeshPorts, ThreadMesh } from './thread-mesh.ts';
import type { RoutedPublication } from './thread-messages.ts';
import { UncommittedMessages } from './uncommitted-messages.ts';

/** Sends messages to all other nodes. */
export interface PublicationNetwork {
  /** Returns how many nodes lose the message. */
  broadcast(publication: Publication): number;
  /** Other nodes take their messages too slowly. */
  readonly isSlow: boolean;
}

export interface PubSubOptions {
  readonly engine: PublishingEngine;
  readonly batches: Batches;
  readonly time: ClientTime;
  readonly statistics: ProcessStatistics;
  readonly thread: number;
  readonly ports: MeshPorts;
  /** Bytes of messages that wait for delivery, in all threads of the node. */
  readonly queuedBytesMax: number;
  /** All threads share these bytes for subscriptions, because one thread has all clients of the port `any`. */
  readonly subscriptionBytesMax: number;
}

/** Steps of matching patterns that take as long as an argument of a command. */
const stepsOfWork = 128;
/** The same for a byte of commands. */
const stepsOfByte = 16;
/** Memory of a message in a queue, in addition to its text. */
const publicationBytes = 200;
/**
 * Memory of a subscription: for the client, and in each thread in addition to the name.
 * We measured up to 280 and 181 with two threads.
 */
const subscriptionBytes = 300;
const interestBytes = 200;
/** Compiled patterns are longer than their names. */
const patternBytesOfCharacter = 5;

const noMemory =
  'OOM this node has no memory for more subscriptions: end some, use another node, or raise the memory limit or clients.subscriptionMebibytes';
const tooManyPatterns = `ERR the clients of a node may subscribe to ${serverLimits.patternsMax} patterns`;

const bytesOf = ({ channel, message }: Publication): number =>
  publicationBytes + channel.length + message.length;

/** Divides names into parts of at most `subscriptionsSlice`, which are shorter if the names are long. */
export function* inSlices(names: Iterable<string>): Generator<readonly string[]> {
  let part: string[] = [];
  let bytes = 0;
  for (const name of names) {
    part.push(name);
    bytes += name.length;
    const isFull = part.length >= serverLimits.subscriptionsSlice;
    if (!isFull && bytes < serverLimits.subscriptionBytesSlice) continue;
    yield part;
    part = [];
    bytes = 0;
  }
  if (part.length > 0) yield part;
}

/** Returns the error if a name is too long for a subscription. */
export function findLongName(kind: SubscriptionKind, names: readonly string[]): string | undefined {
  const isPattern = kind === 'pattern';
  const bytesMax = isPattern ? serverLimits.patternBytesMax : serverLimits.hashedNameBytesMax;
  if (names.some(({ length }) => length > bytesMax)) {
    return `ERR a ${isPattern ? 'pattern' : 'channel'} may have at most ${bytesMax} bytes`;
  }
  return undefined;
}

export class PubSub {
  /** Called when the first client of this node begins to use MONITOR, or the last one ends it. */
  onMonitors: () => void = () => {};
  /** Only the replication home has one. */
  network: PublicationNetwork | undefined;
  readonly interest: NodeInterest;
  /** Only that of the replication home gets reports. */
  readonly remote: RemoteSubscribers;
  readonly #options: PubSubOptions;
  readonly #local: LocalSubscribers;
  readonly #mesh: ThreadMesh;
  #hasBurst = false;
  readonly #uncommitted: UncommittedMessages;

  constructor(options: PubSubOptions) {
    const { engine, time, ports } = options;
    const interest = new NodeInterest(ports.length, (steps) =>
      time.isOverAfter(steps / stepsOfByte),
    );
    this.#options = options;
    this.#uncommitted = new UncommittedMessages(options.queuedBytesMax);
    this.interest = interest;
    this.remote = new RemoteSubscribers((steps) => time.isOverAfter(steps / stepsOfByte));
    this.#local = new LocalSubscribers({
      ...{ interest, time },
      onDelivered: (publication) => this.#count('deliveredBytes', publication),
      onSkipped: () => this.#row?.add('droppedMessages', 1),
    });
    this.#mesh = new ThreadMesh(ports, {
      onChanges: (thread, changes) => this.#changeInterest(thread, changes),
      onPublication: (publication) => this.#receiveFromThread(publication),
    });
    const { keptMessages } = engine;
    keptMessages.countReceivers = (channel, isSharded) => {
      // The counts of other nodes would include subscribers that get nothing.
      if (isSentinelEvent(channel, isSharded)) return 0;
      interest.matchSteps = 0;
      const receivers = interest.countReceivers(channel, isSharded);
      keptMessages.work += interest.matchSteps / stepsOfWork;
      // The patterns of other nodes have their own bound. As work of the call, they could let a script fail.
      return receivers < 0 ? receivers : receivers + this.remote.countReceivers(channel, isSharded);
    };
  }

  /** Too many messages wait for delivery, here or at other nodes, so clients must not publish more now. */
  get isFull(): boolean {
    return this.hasFullQueues || this.#options.statistics.sum('slowNodes') > 0;
  }

  /** This thread's part of the memory for subscriptions that isn't used. */
  get freeBytes(): number {
    return this.#freeBytesOfNode / this.#options.ports.length;
  }

  /** Threads that subscribe at the same moment can exceed the bound, by one slice each. */
  get #freeBytesOfNode(): number {
    const { subscriptionBytesMax, statistics } = this.#options;
    return Math.max(0, subscriptionBytesMax - statistics.sum('subscriptionBytes'));
  }

  #hasRoomFor(bytes: number): boolean {
    const ownBytes = bytes + (this.#row?.get('subscriptionBytes') ?? 0);
    return bytes <= this.#freeBytesOfNode && ownBytes <= limits.subscriptionMebibytesMax * mebibyte;
  }

  get #waitingBytes(): number {
    const { statistics } = this.#options;
    return statistics.sum('queuedBytes') - statistics.sum('deliveredBytes');
  }

  /** Too many messages wait for delivery at this node, so clients must not cause more events now. */
  get hasFullQueues(): boolean {
    return this.#waitingBytes > this.#options.queuedBytesMax;
  }

  /** After a burst of messages, all commands of this thread wait, because any script or transaction can add megabytes. */
  get pausesCommands(): boolean {
    this.#hasBurst &&= this.#isOverloaded;
    return this.#hasBurst || this.#uncommitted.isFull;
  }

  get #isOverloaded(): boolean {
    return this.#waitingBytes > this.#options.queuedBytesMax * serverLimits.overloadedQueueTimes;
  }

  /**
   * Publishes the messages of the engine's last call, as soon as the writes of the call are committed. Call this
   * directly after `execute`. `client`: the client of this node that has published them. Returns whether there are any.
   */
  publishKept(client?: Client): boolean {
    const { engine, batches } = this.#options;
    const kept = engine.keptMessages.takeMessages();
    if (kept.length === 0) return false;
    if (client !== undefined) client.publishes = true;
    let release: (() => void) | undefined;
    let isKept = true;
    const holder = {
      resolved: (outcome: Outcome): void => {
        isKept &&= outcome === 'committed';
        if (--waiting > 0) return;
        release?.();
        if (isKept) this.#publishAll(kept);
      },
    };
    let waiting = batches.hold(holder);
    if (waiting === 0) this.#publishAll(kept);
    else release = this.#uncommitted.addBytes(kept.reduce((sum, one) => sum + bytesOf(one), 0));
    return true;
  }

  #publishAll(kept: readonly Publication[]): void {
    for (const publication of kept) this.#send(publication);
    this.#hasBurst = this.#isOverloaded;
  }

  /**
   * Publishes a message now, and returns its subscribers on this node. -1: as for `CountReceivers`.
   * `isDropped`: a connected node doesn't get it. Only the replication home knows that.
   */
  publish(publication: Publication): { receivers: number; isDropped: boolean } {
    const { channel, isSharded } = publication;
    const receivers = this.interest.countReceivers(channel, isSharded);
    const isDropped = receivers >= 0 && !this.#send(publication);
    return { receivers, isDropped };
  }

  #send(publication: Publication): boolean {
    this.#sendToThreads(publication, this.#options.thread !== replicationHome);
    return this.#broadcast(publication);
  }

  /** Publishes the event of a key that this node leads. `channel` has one character for each byte. */
  publishEvent(channel: string, message: Uint8Array): void {
    this.#send({ channel, message, isSharded: false, eventOf: 'this-node' });
  }

  /**
   * Counts changes whose events will be published soon like messages that wait for delivery. Returns false if there are far
   * too many. Then the events are lost.
   */
  reserve({ list, bytes, dropped }: KeyChanges): boolean {
    this.#row?.add('droppedMessages', dropped);
    if (this.#isOverloaded) {
      this.#row?.add('droppedMessages', list.length);
      return false;
    }
    this.#row?.add('queuedBytes', bytes);
    return true;
  }

  /** The events are published. */
  release(bytes: number): void {
    this.#row?.add('deliveredBytes', bytes);
  }

  /** Returns false if the message is dropped for a connected node. */
  #broadcast(publication: Publication): boolean {
    const { network } = this;
    if (network === undefined) return true;
    // Clients that write don't wait for slow nodes, so their events must leave room for other messages.
    if (publication.eventOf !== undefined && network.isSlow) {
      this.#row?.add('droppedMessages', 1);
      return false;
    }
    const lost = network.broadcast(publication);
    if (lost > 0) this.#row?.add('droppedMessages', lost);
    if (network.isSlow && this.#row?.get('slowNodes') === 0) this.#awaitNodes(network);
    return lost === 0;
  }

  /** Lets all publishers of this node wait until the other nodes have taken their messages. */
  #awaitNodes(network: PublicationNetwork): void {
    this.#row?.set('slowNodes', network.isSlow ? 1 : 0);
    if (!network.isSlow) return;
    setTimeout(() => this.#awaitNodes(network), serverLimits.slowNodesMs).unref();
  }

  get #row(): ThreadStatistics | undefined {
    return this.#options.statistics.rows[this.#options.thread];
  }

  /** Delivers a message of another node. Without room, it is lost. */
  receiveFromNode(publication: Publication): void {
    if (!this.hasFullQueues) this.#sendToThreads(publication, false);
    else this.#row?.add('droppedMessages', 1);
  }

  /** `isForNodes`: the replication home must send the message to the other nodes. */
  #sendToThreads(publication: Publication, isForNodes: boolean): void {
    const { ports, thread, time } = this.#options;
    const { channel, isSharded } = publication;
    if (isSentinelEvent(channel, isSharded)) return;
    const hasPatterns = !isSharded && this.interest.size('pattern') > 0;
    for (let to = 0; to < ports.length; to++) {
      const goesToNodes = isForNodes && to === replicationHome;
      // Without time for the patterns, the thread gets the message, and matches them when it delivers it.
      const isSent = goesToNodes || (hasPatterns && time.isOverAfter(0));
      if (!isSent && !this.#hasReceivers(to, publication)) continue;
      this.#count('queuedBytes', publication);
      if (to === thread) this.#local.deliver(publication);
      else this.#mesh.send(to, { ...publication, isForNodes: goesToNodes });
    }
  }

  #hasReceivers(thread: number, publication: Publication): boolean {
    if (this.interest.hasReceivers(thread, publication.channel, publication.isSharded)) return true;
    const alias = aliasOfEvent(publication);
    return alias !== undefined && this.interest.hasReceivers(thread, alias, false);
  }

  /** Whether a client of this node uses MONITOR. */
  get hasMonitors(): boolean {
    return this.interest.size('monitor') > 0;
  }

  /** Sends lines to all clients that use MONITOR. Returns false if too many messages wait, and nothing was sent. */
  showCommands(lines: string): boolean {
    if (this.hasFullQueues) return false;
    const { ports, thread } = this.#options;
    const message = Buffer.from(lines, 'latin1');
    const publication = { channel: '', message, isSharded: false, isForMonitors: true };
    for (let to = 0; to < ports.length; to++) {
      if (!this.interest.hasMonitors(to)) continue;
      this.#count('queuedBytes', publication);
      if (to === thread) this.#local.deliver(publication);
      else this.#mesh.send(to, { ...publication, isForNodes: false });
    }
    return true;
  }

  #receiveFromThread(publication: RoutedPublication): void {
    if (publication.isForNodes) this.#broadcast(publication);
    this.#local.deliver(publication);
  }

  #count(name: 'queuedBytes' | 'deliveredBytes', publication: Publication): void {
    this.#row?.add(name, bytesOf(publication));
  }

  // Subscriptions.

  /**
   * Subscribes a client to names, at most `subscriptionsSlice`. When the result resolves, messages of all threads and
   * nodes reach the client. Returns an error if the client can't subscribe.
   */
  async subscribe(
    subscriber: Subscriber,
    kind: SubscriptionKind,
    names: readonly string[],
  ): Promise<string | undefined> {
    const problem = findLongName(kind, names);
    if (problem !== undefined) return problem;
    const { client } = subscriber;
    const has = client.subscriptions?.names[kind];
    const added = [...new Set(names)].filter((name) => has?.has(name) !== true);
    if (client.isSentinel) return subscribeAtSentinel(client, kind, added);
    const bytes = added.reduce((sum, name) => sum + this.#costOf(kind, name), 0);
    if (!this.#hasRoomFor(bytes)) return noMemory;
    const isNew = (name: string): boolean => this.interest.countClients(kind, name) === 0;
    const patterns = kind === 'pattern' ? added.filter(isNew).length + this.interest.size(kind) : 0;
    if (patterns > serverLimits.patternsMax) return tooManyPatterns;
    this.#row?.add('subscriptionBytes', bytes);
    await this.#announce(added.map((name) => ({ kind, name, by: 1 })));
    client.subscriptions ??= new ClientSubscriptions();
    for (const name of added) {
      client.subscriptions.names[kind].add(name);
      this.#local.add(kind, name, subscriber);
    }
    if (subscriber.isClosed) void this.removeClient(subscriber);
    return undefined;
  }

  /**
   * Ends subscriptions, at most `subscriptionsSlice`. When the result resolves, the client has all earlier messages,
   * and gets no more.
   */
  async unsubscribe(
    subscriber: Subscriber,
    kind: SubscriptionKind,
    names: readonly string[],
  ): Promise<void> {
    const own = subscriber.client.subscriptions?.names[kind];
    if (!names.some((name) => own?.has(name) === true)) return;
    // Messages of other threads can still be on their way, or wait for delivery.
    await this.#mesh.announce([]);
    await this.#local.finishDeliveries();
    await this.#announce(this.#remove(subscriber, kind, names));
  }

  /** Ends all subscriptions of a client. */
  async removeClient(subscriber: Subscriber): Promise<void> {
    const { subscriptions } = subscriber.client;
    if (subscriptions === undefined) return;
    for (const kind of ['channel', 'pattern', 'shard', 'monitor'] as const) {
      for (const names of inSlices([...subscriptions.names[kind]])) {
        await this.#announce(this.#remove(subscriber, kind, names));
        if (this.#options.time.isOver) await this.#options.time.nextTurn();
      }
    }
  }

  #remove(
    subscriber: Subscriber,
    kind: SubscriptionKind,
    names: readonly string[],
  ): InterestChange[] {
    const own = subscriber.client.subscriptions?.names[kind];
    return names.flatMap((name) => {
      if (own?.delete(name) !== true || subscriber.client.isSentinel) return [];
      this.#local.delete(kind, name, subscriber);
      this.#row?.add('subscriptionBytes', -this.#costOf(kind, name));
      return [{ kind, name, by: -1 }];
    });
  }

  async #announce(changes: InterestChange[]): Promise<void> {
    if (changes.length === 0) return;
    const { thread } = this.#options;
    this.#changeInterest(thread, changes);
    await this.#mesh.announce(changes);
  }

  #changeInterest(thread: number, changes: readonly InterestChange[]): void {
    const { hasMonitors } = this;
    for (const change of changes) this.interest.change(thread, change);
    if (this.hasMonitors !== hasMonitors) this.onMonitors();
  }

  /** Every thread remembers the name. */
  #costOf(kind: SubscriptionKind, name: string): number {
    // This channel needs no login, so it must not take the memory of users. The number of connections bounds its cost.
    if (kind === 'channel' && name === switchMasterChannel) return 0;
    const nameBytes = name.length * (kind === 'pattern' ? patternBytesOfCharacter : 1);
    return subscriptionBytes + (interestBytes + nameBytes) * this.#options.ports.length;
  }
}
