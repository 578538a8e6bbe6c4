/**
 * Connects the replication home with the other data threads. These threads report the shards that
 * they have written to, or request a turn with `~shard`. The home reports the outcomes of the batches.
 * Messages are arrays of numbers, and each side sends at most one per event-loop turn.
 */

import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { BatchTurns } from './batch-turns.ts';
import type { Outcome } from './batches.ts';
import type { BatchInFlight } from './shard-batches.ts';

const outcomes: readonly Outcome[] = ['committed', 'unknown', 'not-taken', 'no-memory'];
/** Used instead of an outcome if the whole shard is abandoned. */
const abandonedOutcome = outcomes.length;

/**
 * The ports of one data thread. The home has one port for each other thread, indexed by its number.
 * Each other thread has one port, to the home.
 */
export interface ThreadLinks {
  readonly ports: readonly (MessagePort | undefined)[];
}

/** The data thread that runs the cores of all shards and the connections to other nodes. */
export const replicationHome = 0;

export function makeThreadLinks(threads: number): ThreadLinks[] {
  const channels = Array.from({ length: threads - 1 }, () => new MessageChannel());
  return [
    { ports: [undefined, ...channels.map(({ port1 }) => port1)] },
    ...channels.map(({ port2 }) => ({ ports: [port2] })),
  ];
}

export const portsOf = ({ ports }: ThreadLinks): MessagePort[] =>
  ports.filter((port) => port !== undefined);

/** The side of the replication home. */
export class HomeEnd {
  readonly #lines: { readonly thread: bigint; readonly line: Line }[] = [];

  constructor({ ports }: ThreadLinks, turns: Pick<BatchTurns, 'handleGathered' | 'requestTurn'>) {
    ports.forEach((port, thread) => {
      if (port === undefined) return;
      port.on('message', (shards: readonly number[]) => {
        for (const shard of shards) {
          if (shard < 0) turns.requestTurn(~shard, thread);
          else turns.handleGathered(shard, thread);
        }
      });
      this.#lines.push({ thread: 1n << BigInt(thread), line: new Line(port) });
    });
  }

  /** Other threads must give up all writes that they have gathered in this shard. */
  abandoned(shard: number): void {
    for (const { line } of this.#lines) line.add(shard, 0, abandonedOutcome);
  }

  resolved({ shard, batch, writers }: BatchInFlight, outcome: Outcome): void {
    for (const { thread, line } of this.#lines) {
      if ((writers & thread) !== 0n) line.add(shard, batch, outcomes.indexOf(outcome));
    }
  }
}

/** The side of every other data thread. */
export class AwayEnd {
  readonly #line: Line;
  readonly #reported = new Set<number>();

  constructor(
    { ports: [port] }: ThreadLinks,
    handlers: {
      readonly onResolved: (shard: number, batch: number, outcome: Outcome) => void;
      readonly onAbandoned: (shard: number) => void;
    },
  ) {
    if (port === undefined) throw new Error('this data thread has no port to the replication home');
    this.#line = new Line(port, () => this.#reported.clear());
    port.on('message', (numbers: readonly number[]) => {
      for (let at = 0; at + 2 < numbers.length; at += 3) {
        const [shard = 0, batch = 0, outcome = 0] = numbers.slice(at, at + 3);
        if (outcome === abandonedOutcome) handlers.onAbandoned(shard);
        else handlers.onResolved(shard, batch, outcomes[outcome] ?? 'unknown');
      }
    });
  }

  gathered(shard: number): void {
    this.#reportOnce(shard);
  }

  requestTurn(shard: number): void {
    // After its turn, a late request would delay a batch in vain.
    if (!this.#reported.has(shard)) this.#reportOnce(~shard);
  }

  #reportOnce(number: number): void {
    if (this.#reported.has(number)) return;
    this.#reported.add(number);
    this.#line.add(number);
  }
}

/** Collects numbers and posts them at the end of the turn. */
class Line {
  readonly #port: MessagePort;
  readonly #onPosted: () => void;
  #numbers: number[] = [];

  constructor(port: MessagePort, onPosted: () => void = () => {}) {
    this.#port = port;
    this.#onPosted = onPosted;
  }

  add(...numbers: number[]): void {
    if (this.#numbers.length === 0) setImmediate(() => this.#post());
    this.#numbers.push(...numbers);
  }

  #post(): void {
    this.#port.postMessage(this.#numbers);
    this.#numbers = [];
    this.#onPosted();
  }
}
