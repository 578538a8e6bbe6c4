/**
 * How many clients of each data thread listen to each name. Every thread has the same table, so PUBLISH knows at once
 * how many clients of the node get the message, and which threads must send it.
 */
import { Glob } from '../../engine/glob.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { isSentinelEvent } from './sentinel-events.ts';
import type { SubscriptionKind } from './subscriptions.ts';

/** One change of a client's subscriptions. */
export interface InterestChange {
  readonly kind: SubscriptionKind;
  readonly name: string;
  readonly by: 1 | -1;
}

interface Listeners {
  /** Number of clients by thread. */
  readonly counts: number[];
  total: number;
  /** The value of `changes` when the name began. */
  readonly since: number;
}

export interface Pattern extends Listeners {
  readonly name: string;
  readonly glob: Glob;
}

/** The fixed cost of a pattern. */
export const stepsOfPattern = 20;

export interface Matches {
  readonly patterns: readonly Pattern[];
  /** False: some patterns took too long, so they are missing although they can match. */
  readonly isComplete: boolean;
}

const noMatches: Matches = { patterns: [], isComplete: true };

export class NodeInterest {
  /** Steps of matching patterns since the last reset. */
  matchSteps = 0;
  /** Number of all changes so far. */
  changes = 0;
  readonly #threads: number;
  readonly #onMatched: (steps: number) => void;
  readonly #channels = new Map<string, Listeners>();
  readonly #shardChannels = new Map<string, Listeners>();
  readonly #monitors = new Map<string, Listeners>();
  readonly #patterns = new Map<string, Pattern>();
  /** The patterns that match a channel, for channels with recent messages. */
  readonly #matches = new Map<string, Matches>();
  /** Number of patterns in all of `#matches`. */
  #matchedPatterns = 0;

  /** `onMatched` gets the work of each match with the patterns, also of one that took too long. */
  constructor(threads: number, onMatched: (steps: number) => void) {
    this.#threads = threads;
    this.#onMatched = onMatched;
  }

  change(thread: number, { kind, name, by }: InterestChange): void {
    this.changes++;
    const table = this.#table(kind);
    const listeners = table.get(name) ?? this.#add(kind, name);
    listeners.counts[thread] = (listeners.counts[thread] ?? 0) + by;
    listeners.total += by;
    if (listeners.total > 0) return;
    table.delete(name);
    if (kind === 'pattern') this.#forgetMatches();
  }

  #add(kind: SubscriptionKind, name: string): Listeners {
    const counts = Array.from({ length: this.#threads }, () => 0);
    const listeners = { counts, total: 0, since: this.changes };
    if (kind !== 'pattern') {
      this.#table(kind).set(name, listeners);
      return listeners;
    }
    const pattern = { ...listeners, name, glob: new Glob(Buffer.from(name, 'latin1')) };
    this.#patterns.set(name, pattern);
    this.#forgetMatches();
    return pattern;
  }

  #table(kind: SubscriptionKind): Map<string, Listeners> {
    if (kind === 'pattern') return this.#patterns as Map<string, Listeners>;
    if (kind === 'monitor') return this.#monitors;
    return kind === 'shard' ? this.#shardChannels : this.#channels;
  }

  /** All names that clients of this node listen to. */
  names(kind: SubscriptionKind): MapIterator<string> {
    return this.#table(kind).keys();
  }

  /** Like `names`, but without those that begin after the first step. So a slow caller gets bounded bytes. */
  *listPresentNames(kind: SubscriptionKind): Generator<string> {
    const { changes } = this;
    for (const [name, { since }] of this.#table(kind)) {
      if (since > changes) return;
      yield name;
    }
  }

  /** Number of names that clients of this node listen to. */
  size(kind: SubscriptionKind): number {
    return this.#table(kind).size;
  }

  /** Number of clients of this node that listen to a name. */
  countClients(kind: SubscriptionKind, name: string): number {
    return this.#table(kind).get(name)?.total ?? 0;
  }

  /** Number of clients of this node that get a message. -1: the patterns take too long. */
  countReceivers(channel: string, isSharded: boolean): number {
    if (isSentinelEvent(channel, isSharded)) return 0;
    if (isSharded) return this.countClients('shard', channel);
    const { patterns, isComplete } = this.matchingPatterns(channel);
    if (!isComplete) return -1;
    let count = this.countClients('channel', channel);
    for (const { total } of patterns) count += total;
    return count;
  }

  /** Whether clients of a thread use MONITOR. */
  hasMonitors(thread: number): boolean {
    return (this.#monitors.get('')?.counts[thread] ?? 0) > 0;
  }

  /** Whether clients of a thread get a message, or can miss it because of a slow pattern. */
  hasReceivers(thread: number, channel: string, isSharded: boolean): boolean {
    const listeners = this.#table(isSharded ? 'shard' : 'channel').get(channel);
    if ((listeners?.counts[thread] ?? 0) > 0) return true;
    if (isSharded) return false;
    const { patterns, isComplete } = this.matchingPatterns(channel);
    const possible = isComplete ? patterns : this.#patterns.values();
    return possible.some(({ counts }) => (counts[thread] ?? 0) > 0);
  }

  matchingPatterns(channel: string): Matches {
    if (this.#patterns.size === 0) return noMatches;
    const known = this.#matches.get(channel);
    if (known !== undefined) return known;
    const found = this.#matchPatterns(Buffer.from(channel, 'latin1'));
    if (found.isComplete) this.#rememberMatches(channel, found);
    return found;
  }

  #rememberMatches(channel: string, matches: Matches): void {
    const { matchedChannelBytesMax, matchedChannelsKept, matchedPatternsKept } = serverLimits;
    if (channel.length > matchedChannelBytesMax) return;
    const isFull =
      this.#matches.size >= matchedChannelsKept ||
      this.#matchedPatterns + matches.patterns.length > matchedPatternsKept;
    if (isFull) this.#forgetMatches();
    this.#matches.set(channel, matches);
    this.#matchedPatterns += matches.patterns.length;
  }

  #forgetMatches(): void {
    this.#matches.clear();
    this.#matchedPatterns = 0;
  }

  /** All patterns get equal shares of the steps, so that slow ones can't take the messages of others away. */
  #matchPatterns(text: Uint8Array): Matches {
    const patterns: Pattern[] = [];
    let unfinished = [...this.#patterns.values()];
    for (const { glob } of unfinished) glob.begin(text, 0, text.length);
    let steps: number = serverLimits.publishMatchStepsMax;
    while (unfinished.length > 0 && steps >= unfinished.length) {
      const share = Math.floor(steps / unfinished.length);
      unfinished = unfinished.filter((pattern) => {
        const matches = pattern.glob.advance(share);
        steps -= pattern.glob.steps + stepsOfPattern;
        if (matches === true) patterns.push(pattern);
        return matches === undefined;
      });
    }
    this.#addSteps(serverLimits.publishMatchStepsMax - steps);
    return { patterns, isComplete: unfinished.length === 0 };
  }

  #addSteps(steps: number): void {
    this.matchSteps += steps;
    this.#onMatched(steps);
  }
}
