/**
 * Connects the cores of shards that split, and moves their slots in the engine (core/split.ts).
 *
 * A new shard has no slots on this node at first. While its Lease names a parent, both cores get the
 * state of the other. The slots move when the core of the parent applies the split. A node without a
 * copy of the parent moves them when the Lease no longer names a parent.
 */

import { crc32 } from 'node:zlib';
import { slotsPerCell } from '@r-db/proto/limits.ts';
import type { Input } from './core/inputs-and-effects.ts';
import type { ShardLease } from './core/lease.ts';
import { start } from './core/position.ts';
import type { BreakableRule } from './core/rules.ts';
import { type AppliedSplit, encodeSplit } from './core/split-entry.ts';
import type { Redirects } from './redirects.ts';
import type { ShardRunner } from './shard-runner.ts';
import type { ShardEngine, SplitEffect } from './shard-runner-options.ts';

export interface ShardSplitsOptions {
  readonly engine: Pick<ShardEngine, 'splitShard' | 'cellsOf'>;
  /** All shards of the node, which can become more. */
  readonly runners: readonly ShardRunner[];
  /** Returns the runner of a shard, which this node may not know yet. */
  readonly runnerOf: (shard: number) => ShardRunner;
  readonly redirects: Pick<Redirects, 'leader' | 'setEarlyLeader'>;
  /** Only the simulation sets this. */
  readonly broken: BreakableRule | undefined;
}

interface NewShard {
  readonly runner: ShardRunner;
  readonly lease: ShardLease & { readonly firstSlot: number };
}

export class ShardSplits {
  readonly #options: ShardSplitsOptions;
  /** New shards without slots on this node. */
  readonly #waiting = new Set<ShardRunner>();
  /** The planned child by parent. */
  #children = new Map<ShardRunner, ShardRunner>();
  /** The last input that each core got from here, as text. */
  readonly #lastInputs = new Map<ShardRunner, string>();

  constructor(options: ShardSplitsOptions) {
    this.#options = options;
  }

  /** Whether a shard waits for its slots. Then call `update` after each change of a core. */
  get isWaiting(): boolean {
    return this.#waiting.size > 0 || this.#children.size > 0;
  }

  add(runner: ShardRunner): void {
    this.#waiting.add(runner);
  }

  /**
   * Moves slots whose owner is known from Leases, and connects the other new shards to their parents.
   * Returns false if the engine was busy. Then call this again.
   */
  update(): boolean {
    let isDone = true;
    const children = new Map<ShardRunner, ShardRunner>();
    for (const one of this.#newShards()) {
      const parent = this.#parentOf(one);
      if (parent === undefined) isDone = this.#moveWithoutCopy(one) && isDone;
      else this.#connect(one, this.#options.runners[parent], children);
    }
    for (const [parent, child] of this.#children) {
      if (children.get(parent) === child) continue;
      if (!children.has(parent)) this.#pass(parent, { kind: 'child', child: undefined });
      if (this.#waiting.has(child)) this.#pass(child, { kind: 'parent', parent: undefined });
    }
    this.#children = children;
    return isDone;
  }

  /**
   * Call this before a shard gets its next Lease, which can end the copy of a lost shard. Earlier
   * Leases can prove that its log holds a committed split. Then the new shard needs that data.
   */
  updateBeforeLease({ core }: ShardRunner): void {
    if (this.isWaiting && core.hasPending) this.update();
  }

  /**
   * Call this after a shard got a Lease. If it plans a split of a lost shard that this node wants to begin
   * again, that shard must know it at once. Otherwise a retry could begin it with all its slots.
   */
  updateAfterLease(runner: ShardRunner): void {
    if (!this.#waiting.has(runner)) return;
    const { parent } = runner.core.known.lastKnown ?? {};
    if (parent !== undefined && this.#options.runners[parent]?.core.hasNewCopy) this.update();
  }

  /** Moves slots after the core of the parent has applied a split. Returns false if the engine is busy. */
  split(parent: ShardRunner, { split, isComplete }: SplitEffect): boolean {
    const child = this.#options.runnerOf(split.child);
    if (!this.#waiting.has(child)) return true;
    // The split can arrive before the Lease that names the leader of the child. Clients need a redirect at once.
    if ((child.core.known.lastKnown?.epoch ?? 0) === 0 && child.core.otherLeader === undefined) {
      const { redirects } = this.#options;
      redirects.setEarlyLeader(child.shard, redirects.leader(parent.shard));
    }
    const owner = this.#ownerOf(split.firstSlot);
    // Another new shard got these slots too, from its Lease. It has no data of them.
    if (owner !== undefined && owner !== parent) return this.#moveWithoutData(owner, child, split);
    if (!this.#moveCells(parent, child, split.firstSlot)) return false;
    // If this node no longer leads the parent, it must not begin to lead the child
    // (rule: planned-leader-kept).
    child.input({ kind: 'parent', parent: parent.core.parentState });
    child.receiveSlots(parent, { split, copy: isComplete ? 'complete' : 'incomplete' });
    return true;
  }

  /** New shards with a valid Lease. The highest slots come first, because they were split off first. */
  #newShards(): NewShard[] {
    return [...this.#waiting]
      .flatMap((runner) => {
        const { lastKnown, lost } = runner.core.known;
        const firstSlot = lastKnown?.firstSlot;
        if (lastKnown === undefined || firstSlot === undefined || lost !== undefined) return [];
        return [{ runner, lease: { ...lastKnown, firstSlot } }];
      })
      .sort((a, b) => b.lease.firstSlot - a.lease.firstSlot);
  }

  #parentOf({ lease }: NewShard): number | undefined {
    if (this.#options.broken !== 'prepare-after-split') return lease.parent;
    return lease.parent ?? this.#ownerOf(lease.firstSlot)?.shard;
  }

  #connect(
    { runner, lease }: NewShard,
    parent: ShardRunner | undefined,
    children: Map<ShardRunner, ShardRunner>,
  ): void {
    // A shard splits once at a time. It may still have to apply an earlier split.
    if (parent === undefined || children.has(parent)) return;
    if (this.#ownerOf(lease.firstSlot) !== parent) return;
    children.set(parent, runner);
    const { firstSlot, generation, epoch } = lease;
    const content = encodeSplit({ child: runner.shard, generation, firstSlot });
    const entry = { content, checksum: crc32(content) };
    const { preparation: prepared } = runner.core;
    const child = { shard: runner.shard, entry, leaseEpoch: epoch, prepared };
    this.#pass(parent, { kind: 'child', child });
    this.#pass(runner, { kind: 'parent', parent: parent.core.parentState });
  }

  #pass(runner: ShardRunner, input: Input): void {
    const text = JSON.stringify(input);
    if (this.#lastInputs.get(runner) === text) return;
    this.#lastInputs.set(runner, text);
    runner.input(input);
  }

  /**
   * A copy of the parent keeps the slots until it has applied the split itself. Another shard can
   * have them too, if it was split off later and its Lease arrived earlier. Its copy lacks their keys.
   */
  #moveWithoutCopy({ runner, lease }: NewShard): boolean {
    const { firstSlot, generation, splitEpoch } = lease;
    let owner = this.#ownerOf(firstSlot);
    if (splitEpoch !== undefined) {
      const committed = { child: runner.shard, generation, epoch: splitEpoch };
      if (owner?.core.holdsCommittedSplit(committed) === true) {
        owner.input({ kind: 'split-committed', split: committed });
        owner = this.#ownerOf(firstSlot);
      }
    }
    if (owner === undefined) return true;
    const mayHaveKeys = owner.core.hasData && owner.shard < runner.shard;
    if (mayHaveKeys && !this.#hasMissedSplit(owner, lease)) return true;
    const split = { child: runner.shard, generation, firstSlot, at: start };
    if (!this.#moveWithoutData(owner, runner, split)) return false;
    owner.input({ kind: 'slots-given', split });
    return true;
  }

  /**
   * True if a copy will never apply the split, because its log has passed that epoch without it. This happens if
   * a later generation began on this node while the Lease of the new shard was missing.
   */
  #hasMissedSplit({ core }: ShardRunner, { splitEpoch }: ShardLease): boolean {
    if (splitEpoch === undefined || core.holding.generation === undefined) return false;
    if (core.positions.applied.epoch <= splitEpoch) return false;
    return !this.#waiting.values().some(({ shard }) => core.hasSplit(shard));
  }

  #moveWithoutData(from: ShardRunner, to: ShardRunner, split: AppliedSplit): boolean {
    // An empty copy of the cells moves with them, and is dropped.
    const copy = from.core.hasData ? 'incomplete' : 'none';
    if (!this.#moveCells(from, to, split.firstSlot)) return false;
    to.receiveSlots(from, { split, copy });
    return true;
  }

  #moveCells(from: ShardRunner, to: ShardRunner, firstSlot: number): boolean {
    const { engine } = this.#options;
    if (!engine.splitShard(from.shard, to.shard, firstSlot / slotsPerCell)) return false;
    this.#waiting.delete(to);
    this.#lastInputs.delete(to);
    return true;
  }

  /** The shard that has this slot on this node, but doesn't begin with it. */
  #ownerOf(slot: number): ShardRunner | undefined {
    const { engine, runners } = this.#options;
    const cell = slot / slotsPerCell;
    return runners.find(({ shard }) => {
      const { first, end } = engine.cellsOf(shard);
      return first < cell && cell < end;
    });
  }
}
