/**
 * The subscriber counts that other nodes have reported (subscriber-sharing.ts). A script or a transaction can't wait for
 * these nodes, so its PUBLISH on the port `any` adds these counts. They never decide where a message goes.
 */
import { Glob } from '../../engine/glob.ts';
import { reportLimits } from './limits.ts';
import { stepsOfPattern } from './node-interest.ts';

export const reportedKinds = ['pattern', 'shard', 'channel'] as const;
export type ReportedKind = (typeof reportedKinds)[number];

/** Number of subscribers by kind and name. */
export type SubscriberCounts = Readonly<Record<ReportedKind, Map<string, number>>>;

/** The connection to the node that has sent a report. */
export interface Reporter {
  readonly closed: boolean;
}

interface ReportedNode {
  readonly counts: SubscriberCounts;
  readonly globs: Map<string, Glob>;
  bytes: number;
}

export class RemoteSubscribers {
  readonly #nodes = new Map<Reporter, ReportedNode>();
  readonly #onMatched: (steps: number) => void;
  /** The subscribers of patterns by channel, in the current call. The steps bound its size. */
  readonly #matched = new Map<string, number>();
  #bytes = 0;
  #isInCall = false;
  #stepsLeft = 0;

  /** `onMatched` gets the work of each match with the patterns. */
  constructor(onMatched: (steps: number) => void) {
    this.#onMatched = onMatched;
  }

  /** Call this before the engine executes commands of the port `any`, and `endCounting` after it. */
  beginCounting(): void {
    this.#isInCall = true;
    this.#stepsLeft = reportLimits.matchStepsMax;
  }

  endCounting(): void {
    this.#isInCall = false;
    if (this.#matched.size > 0) this.#matched.clear();
  }

  /** Returns how many clients of other nodes get a message, or 0 for a command of the port `direct`. */
  countReceivers(channel: string, isSharded: boolean): number {
    if (!this.#isInCall) return 0;
    this.forgetClosedNodes();
    let count = 0;
    let patterns = 0;
    for (const { counts } of this.#nodes.values()) {
      count += counts[isSharded ? 'shard' : 'channel'].get(channel) ?? 0;
      patterns += counts.pattern.size;
    }
    if (isSharded || patterns === 0) return count;
    return count + (this.#matched.get(channel) ?? this.#matchPatterns(channel, patterns));
  }

  /** All patterns get equal shares of the steps, so that a slow one leaves some for the others. */
  #matchPatterns(channel: string, patterns: number): number {
    let steps = channel.length + patterns * stepsOfPattern;
    const share = Math.floor((this.#stepsLeft - steps) / patterns);
    if (share <= 0) return 0;
    const text = Buffer.from(channel, 'latin1');
    let count = 0;
    for (const { counts, globs } of this.#nodes.values()) {
      for (const [name, glob] of globs) {
        glob.begin(text, 0, text.length);
        if (glob.advance(share) === true) count += counts.pattern.get(name) ?? 0;
        steps += glob.steps;
      }
    }
    this.#stepsLeft -= steps;
    this.#onMatched(steps);
    this.#matched.set(channel, count);
    return count;
  }

  /** The count 0 removes the name. Returns false if a new name has no room. */
  setCount(from: Reporter, kind: ReportedKind, name: string, count: number): boolean {
    const node = this.#nodes.get(from) ?? { counts: makeCounts(), globs: new Map(), bytes: 0 };
    this.#nodes.set(from, node);
    const counts = node.counts[kind];
    const added = Number(count > 0) - Number(counts.has(name));
    const bytes = added * bytesOfName(kind, name);
    if (this.#bytes + bytes > reportLimits.bytesMax) return false;
    this.#bytes += bytes;
    node.bytes += bytes;
    if (count > 0) counts.set(name, count);
    else counts.delete(name);
    if (kind !== 'pattern') return true;
    if (added > 0) node.globs.set(name, new Glob(Buffer.from(name, 'latin1')));
    if (added < 0) node.globs.delete(name);
    return true;
  }

  forgetNode(from: Reporter): void {
    this.#bytes -= this.#nodes.get(from)?.bytes ?? 0;
    this.#nodes.delete(from);
  }

  forgetClosedNodes(): void {
    for (const from of this.#nodes.keys()) if (from.closed) this.forgetNode(from);
  }
}

export function makeCounts(): SubscriberCounts {
  return { pattern: new Map(), shard: new Map(), channel: new Map() };
}

/** Returns the memory of a reported name. */
export function bytesOfName(kind: ReportedKind, { length }: string): number {
  const { channelBytes, patternBytes, patternBytesOfCharacter } = reportLimits;
  if (kind === 'pattern') return patternBytes + length * patternBytesOfCharacter;
  return channelBytes + length;
}
