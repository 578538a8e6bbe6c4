/**
 * Requested hand-overs that have not begun yet. Each core reports the result within
 * `handOverAskMs`. Identical requests share the same answer.
 */

import type { Incarnation } from './core/identity.ts';
import type { CoreEvent } from './core/inputs-and-effects.ts';

/** A request to make `node` the leader. `withinMs`: the hand-over must begin within this time. */
export interface HandOverOrder {
  readonly shard: number;
  readonly node: string;
  readonly withinMs: number;
}

/**
 * The reason why a hand-over doesn't begin. INVALID: the request is wrong. SHARD_MOVING: it is not
 * possible now.
 */
export interface HandOverRefusal {
  readonly reason: 'INVALID' | 'SHARD_MOVING';
  readonly message: string;
}

interface Order {
  readonly shard: number;
  readonly to: Incarnation;
}

interface Waiting extends Order {
  readonly answer: PromiseWithResolvers<HandOverRefusal | undefined>;
}

export class HandOverOrders {
  /** At most one for each shard and member. */
  #waiting: Waiting[] = [];

  /**
   * Call this before the core gets the request, because the core can answer at once. Resolves with
   * undefined when the hand-over has begun.
   */
  addOrder({ shard, to }: Order): Promise<HandOverRefusal | undefined> {
    const same = this.#waiting.find((one) => one.shard === shard && one.to === to);
    if (same !== undefined) return same.answer.promise;
    const answer = Promise.withResolvers<HandOverRefusal | undefined>();
    this.#waiting.push({ shard, to, answer });
    return answer.promise;
  }

  /** Answers the requests that an event of a core concerns. */
  answerOrders(shard: number, event: CoreEvent): void {
    if (event.kind === 'hand-over-begun') this.#answerWaiting({ shard, to: event.to }, undefined);
    if (event.kind === 'hand-over-refused') {
      const { to, message } = event;
      this.#answerWaiting({ shard, to }, { reason: 'SHARD_MOVING', message });
    }
  }

  #answerWaiting({ shard, to }: Order, refusal: HandOverRefusal | undefined): void {
    const answered = this.#waiting.filter((one) => one.shard === shard && one.to === to);
    this.#waiting = this.#waiting.filter((one) => !answered.includes(one));
    for (const { answer } of answered) answer.resolve(refusal);
  }
}
