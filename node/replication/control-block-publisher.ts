/**
 * Publishes the control block of one shard to all threads, and the redirect target of its clients.
 *
 * The core decides what the control block contains. This file adds what the core doesn't publish
 * itself: how fresh the data of a follower is, and whether followers lack memory for more writes.
 */

import type { Serving } from '../engine/shard-functions.ts';
import type { Engine } from '../engine/types.ts';
import type { Incarnation } from './core/identity.ts';
import type { CoreServing } from './core/inputs-and-effects.ts';
import type { ShardCore } from './core/shard-core.ts';
import type { FollowerMemory } from './follower-memory.ts';
import { limits } from './limits.ts';

export interface ControlBlockPublisherOptions {
  readonly shard: number;
  readonly engine: Pick<Engine, 'publish'>;
  readonly followerMemory: Pick<FollowerMemory, 'least'>;
  /**
   * Another node leads now, or no other leader is known. Called before clients are redirected, and
   * after this node accepts clients again.
   */
  readonly onOtherLeader: (shard: number, leader: Incarnation | undefined) => void;
}

type PublishedCore = Pick<
  ShardCore,
  'serving' | 'otherLeader' | 'otherMembers' | 'freshAsOfMs' | 'holding'
>;

export class ControlBlockPublisher {
  readonly #options: ControlBlockPublisherOptions;
  readonly #core: PublishedCore;
  /** Writes that need memory are rejected. */
  #refuseMemory = false;
  /** Bookkeeping, such as that of XREADGROUP, is rejected too. */
  #refuseReserve = false;
  /** The time for which the published copy is known to be fresh. */
  #publishedAsOfMs: number | undefined;
  #otherLeader: Incarnation | undefined;

  constructor(core: PublishedCore, options: ControlBlockPublisherOptions) {
    this.#core = core;
    this.#options = options;
  }

  publish(serving: CoreServing): void {
    // A new leadership begins with the present memory of its followers. They can have been full when
    // this node led the shard before.
    this.#refuseMemory = serving.role === 'leader' && this.#isFollowerFull;
    if (serving.role === 'elsewhere') this.reportOtherLeader();
    this.#publishComplete(serving);
    if (serving.role === 'leader') this.reportOtherLeader();
  }

  reportOtherLeader(): void {
    const { otherLeader } = this.#core;
    if (otherLeader === this.#otherLeader) return;
    this.#otherLeader = otherLeader;
    this.#options.onOtherLeader(this.#options.shard, otherLeader);
  }

  /** Publishes how old the data of this copy can be. Until then, clients can't read from it. */
  updateFreshness(): void {
    const { serving, freshAsOfMs } = this.#core;
    if (serving.role !== 'elsewhere' || freshAsOfMs === this.#publishedAsOfMs) return;
    this.#publishComplete(serving);
  }

  /**
   * Rejects writes that need memory before a batch must wait for a full follower
   * (rule: full-member-removed).
   */
  updateMemory(): void {
    const { serving } = this.#core;
    if (serving.role !== 'leader') return;
    const refuse = this.#isFollowerFull;
    if (refuse === this.#refuseMemory && this.#isReserveUsed === this.#refuseReserve) return;
    this.#refuseMemory = refuse;
    this.#publishComplete(serving);
  }

  get #isReserveUsed(): boolean {
    return this.#followerFreeBytes === 0;
  }

  get #isFollowerFull(): boolean {
    const enough = this.#refuseMemory ? limits.followerFreeBytesAgain : limits.followerFreeBytesMin;
    return this.#followerFreeBytes < enough;
  }

  /** The free memory of the fullest follower. Infinity: it is not known. */
  get #followerFreeBytes(): number {
    return this.#options.followerMemory.least(this.#core.otherMembers());
  }

  #publishComplete(serving: CoreServing): void {
    this.#options.engine.publish(this.#options.shard, this.#complete(serving));
  }

  #complete(serving: CoreServing): Serving {
    this.#publishedAsOfMs = undefined;
    if (serving.role === 'leader') {
      // Writes wait for a short time, and the server then explains the reason.
      const writable = serving.writable && serving.isDiskFailing !== true;
      this.#refuseReserve = this.#isReserveUsed;
      return {
        ...serving,
        writable,
        refuseMemory: this.#refuseMemory,
        refuseReserve: this.#refuseReserve,
      };
    }
    const { freshAsOfMs, holding } = this.#core;
    if (serving.role !== 'elsewhere' || freshAsOfMs === undefined) return serving;
    if (holding.generation === undefined) return serving;
    this.#publishedAsOfMs = freshAsOfMs;
    return { ...serving, replicaReadable: true, generation: holding.generation, freshAsOfMs };
  }
}
