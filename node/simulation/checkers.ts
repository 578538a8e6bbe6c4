/** The guarantees, checked from the outside. The checkers don't use the rules of the core. */

import type { Generation, Incarnation } from '../replication/core/identity.ts';
import { decodeChanges, firstVersionOf } from './change-codec.ts';
import { type CounterOperation, counterFault } from './counter-history.ts';
import { linearizabilityFault, type RegisterOperation } from './linearizability.ts';
import { Violation } from './simulation-world.ts';

export class ShardChecker {
  readonly shard: number;
  generation: Generation;
  readonly #leaders = new Map<number, Incarnation>();
  /** The first committed batch that begins with each version. */
  readonly #log = new Map<number, Uint8Array>();
  /** The last epoch in which a leader has sealed each batch, by its text. */
  readonly #sealedIn = new Map<string, number>();
  readonly #histories = new Map<string, KeyHistory>();
  #acknowledged = 0;
  /** The whole in-sync set has died. According to the guarantees, its data is lost. */
  lost = false;

  /** Volumes with acknowledged writes were lost. So each earlier write can be there or not. */
  hasLostWrites = false;

  /** True time when this generation of the shard began. */
  readonly sinceMs: number;

  /** The members that got a copy when the shard was split off. */
  readonly firstMembers: readonly Incarnation[];

  constructor(
    shard: number,
    generation: Generation,
    sinceMs: number,
    firstMembers: readonly Incarnation[] = [],
  ) {
    this.firstMembers = firstMembers;
    this.shard = shard;
    this.generation = generation;
    this.sinceMs = sinceMs;
  }

  checkLeader(self: Incarnation, epoch: number): void {
    const before = this.#leaders.get(epoch) ?? self;
    if (before !== self) {
      throw new Violation('one-leader', `${before} and ${self} led epoch ${epoch}`);
    }
    this.#leaders.set(epoch, self);
  }

  recordSealed(batch: Uint8Array, epoch: number): void {
    this.#sealedIn.set(text(batch), Math.max(epoch, this.#sealedIn.get(text(batch)) ?? 0));
  }

  /** Clients of a later leader have seen that the writes of this batch are missing, and can rely on that. */
  #checkFirstCommit(self: Incarnation, batch: Uint8Array): void {
    const epoch = this.#sealedIn.get(text(batch)) ?? Number.POSITIVE_INFINITY;
    const later = [...this.#leaders.keys()].find((one) => one > epoch);
    if (later === undefined) return;
    const problem = `of epoch ${epoch}, after the leader of epoch ${later} has served without it`;
    throw new Violation('no-return', `${self} commits ${text(batch)} ${problem}`);
  }

  /** Number of leaderships in this generation. */
  get epochs(): number {
    return this.#leaders.size;
  }

  /** Clients follow the leader of the highest epoch, and they remember leaders that nobody else knows. */
  checkRecreated(before: number, after: number): void {
    if (after > before) return;
    throw new Violation(
      'one-leader',
      `a Lease of epoch ${before} was created again at epoch ${after}`,
    );
  }

  /** A replica that doesn't know the new generation yet can still apply entries of the lost one. */
  checkCommitted(self: Incarnation, of: Generation, batches: readonly Uint8Array[]): void {
    if (this.lost || of < this.generation) return;
    if (of > this.generation) {
      throw new Violation('one-log', `${self} commits in generation ${of}, which has not begun`);
    }
    for (const batch of batches) {
      // The first entry of a leader has no changes.
      if (text(batch) === '') continue;
      const version = firstVersionOf(batch);
      const before = this.#log.get(version);
      if (before === undefined) {
        this.#checkFirstCommit(self, batch);
        this.#log.set(version, batch);
      } else if (Buffer.compare(before, batch) !== 0) {
        throw new Violation('one-log', `${self} commits ${text(batch)}, not ${text(before)}`);
      }
    }
  }

  recordAcknowledged(of: Generation, sequence: number): void {
    if (of < this.generation) return;
    this.#acknowledged = Math.max(this.#acknowledged, sequence);
  }

  checkCopies(self: Incarnation, copies: number, minimum: number): void {
    if (this.lost || copies >= minimum) return;
    throw new Violation(
      'copies',
      `${self} acknowledged with ${copies} copies in sync, not ${minimum}`,
    );
  }

  /** A stored copy has all data of the last generation. Only the log begins again. */
  continueAs(of: Generation): void {
    this.generation = of;
    this.#sealedIn.clear();
    this.#acknowledged = 0;
    for (const history of this.#histories.values()) history.generations.set(this.shard, of);
  }

  /**
   * Volumes with acknowledged writes are lost, and an older copy can continue. Answers from before the next
   * generation prove nothing.
   */
  loseWrites(): void {
    this.hasLostWrites = true;
    this.#acknowledged = 0;
    this.#log.clear();
    this.#sealedIn.clear();
    for (const [key, history] of this.#histories) {
      this.#histories.set(key, history.withoutAnswers());
    }
  }

  /** Returns the operations on a key in this generation. */
  history(key: string): KeyHistory {
    const known = this.#histories.get(key);
    if (known !== undefined) return known;
    const history = new KeyHistory(this, this);
    this.#histories.set(key, history);
    return history;
  }

  /** Gives the histories of the keys that a split has moved to the checker of the new shard. */
  moveHistories(to: ShardChecker, isMoved: (key: string) => boolean): void {
    for (const [key, history] of [...this.#histories]) {
      if (!isMoved(key)) continue;
      this.#histories.delete(key);
      history.generations.set(to.shard, to.generation);
      to.#histories.set(key, history);
    }
  }

  checkHistories(): void {
    if (this.lost) return;
    for (const [key, history] of this.#histories) history.check(key);
  }

  checkNothingLost(applied: number): void {
    if (this.lost || applied >= this.#acknowledged) return;
    throw new Violation(
      'durability',
      `the shard ends at ${applied}, but ${this.#acknowledged} was acknowledged`,
    );
  }
}

/** The operations on one key, until its data is lost. Splits don't interrupt it. */
export class KeyHistory {
  readonly #registers: RegisterOperation[] = [];
  readonly #counts: CounterOperation[] = [];
  /** The generations of the shards that had the key. */
  readonly generations: Map<number, Generation>;
  /** True time when the history began. */
  readonly sinceMs: number;

  constructor({ sinceMs }: { readonly sinceMs: number }, first?: ShardChecker) {
    this.generations = new Map(first === undefined ? [] : [[first.shard, first.generation]]);
    this.sinceMs = sinceMs;
  }

  record(operation: RegisterOperation): void {
    this.#registers.push(operation);
  }

  count(operation: CounterOperation): void {
    this.#counts.push(operation);
  }

  /** Returns a history in which each write can have taken effect or not. */
  withoutAnswers(): KeyHistory {
    const next = new KeyHistory(this);
    const endMs = Number.POSITIVE_INFINITY;
    for (const one of this.#registers) if (one.kind === 'write') next.record({ ...one, endMs });
    for (const one of this.#counts) if (one.kind === 'increment') next.count({ ...one, endMs });
    return next;
  }

  check(key: string): void {
    const miscounted = counterFault(this.#counts);
    if (miscounted !== undefined) throw new Violation('exactly-once', `the counter: ${miscounted}`);
    const fault = linearizabilityFault(this.#registers);
    if (fault !== undefined) throw new Violation('linearizability', `key ${key}: ${fault}`);
  }
}

const text = (batch: Uint8Array): string =>
  decodeChanges('batch', batch)
    .map(({ key, value, version }) => `${key}:${value}:${version}`)
    .join(';');
