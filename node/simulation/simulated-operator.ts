/**
 * The operator's writes to shard Leases: assignments, the next generation of a certainly lost shard
 * (rule: loss-assumed), and new Leases for deleted ones (rule: lease-recreated-by-some).
 *
 * Before it replaces a deleted Lease, the operator asks every node for its state. The new in-sync
 * set contains only members of the newest set that any node knows, because a living leader can
 * still commit with them. Among these, it takes the members with the longest log. They have
 * everything that an unknown later set may have committed. The new Lease names no leader, because
 * followers must keep their promises first.
 */

import { slotsPerCell } from '@r-db/proto/limits.ts';
import { recreatedEpoch } from '@r-db/proto/recreated-epoch.ts';
import {
  type Epoch,
  epoch,
  type Generation,
  generation,
  type Incarnation,
  nextEpoch,
  nextGeneration,
} from '../replication/core/identity.ts';
import { listHolders, type ShardLease } from '../replication/core/lease.ts';
import type { Position } from '../replication/core/position.ts';
import { incarnationOf } from '../replication/shard-lease.ts';
import { epochMs } from './session-client.ts';
import type { Cluster } from './simulated-cluster.ts';
import type { Process } from './simulated-process.ts';
import { Violation } from './simulation-world.ts';

/** A run ends with at most this many times the shards that it began with. */
const splitsMax = 5;

interface Answer {
  readonly self: Incarnation;
  readonly generation: Generation | undefined;
  readonly epoch: number;
  readonly last: Position;
  readonly isLeading: boolean;
  readonly lease: ShardLease | undefined;
}

export class Operator {
  readonly #cluster: Cluster;
  /** The assignment of each shard that the operator has written last. */
  readonly #assignments: (readonly string[])[] = [];
  readonly #asking = new Map<number, Map<Incarnation, Answer>>();
  /** The last Lease of each shard that the operator has seen. */
  readonly #seen = new Map<number, ShardLease>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    for (const { shard } of cluster.checkers) this.#assignments.push(cluster.assignmentOf(shard));
  }

  assign(shard: number, assignment: readonly string[]): void {
    const { store } = this.#cluster;
    // The assignment of a shard without a leader doesn't change. Otherwise the last copy could be
    // removed.
    if (store.lease(shard)?.leader === undefined) return;
    this.#assignments[shard] = assignment;
    this.#cluster.world.note(() => `operator: shard ${shard} to ${assignment}`);
    store.put(shard, { assignment });
  }

  /** Plans to split a shard. The next split can be planned once the Lease of this one names no parent. */
  planSplit(shard: number): void {
    const { store, world, nextShard, options } = this.#cluster;
    const assignment = this.#assignments[shard];
    if (assignment === undefined || store.lease(shard)?.leader === undefined) return;
    if (store.lease(nextShard) !== undefined || nextShard >= options.shards * splitsMax) return;
    if (store.lease(nextShard - 1)?.parent !== undefined) return;
    const firstCell = this.#cluster.planSplit(shard);
    if (firstCell === undefined) return;
    world.note(() => `operator: shard ${shard} must split off shard ${nextShard}`);
    this.#assignments[nextShard] = assignment;
    store.create(nextShard, { assignment, firstSlot: firstCell * slotsPerCell, parent: shard });
  }

  /** Checks all shards once. */
  reconcile(): void {
    const { store, checkers, world } = this.#cluster;
    if (store.faults.outage !== 'none') return;
    this.#cluster.loseSets();
    for (const { shard } of checkers) {
      const lease = store.lease(shard);
      if (lease === undefined) {
        this.#remake(shard);
        continue;
      }
      this.#asking.delete(shard);
      this.#seen.set(shard, lease);
      const { inSync, assignment } = lease;
      const assigned = this.#assignments[shard] ?? [];
      if (assigned.join() !== assignment.join()) store.put(shard, { assignment: assigned });
      if (inSync.length === 0 || inSync.some((member) => this.#cluster.lives(member))) continue;
      if (lease.eligible?.some((one) => this.#cluster.lives(one))) {
        world.note(() => `operator: the eligible replicas of shard ${shard} return`);
        store.put(shard, { leader: undefined, inSync: listHolders(lease), eligible: undefined });
        continue;
      }
      if (this.#cluster.volumes !== undefined) {
        this.#recover(shard, lease).catch((error: unknown) =>
          this.#cluster.guarded(() => {
            throw error;
          }),
        );
        continue;
      }
      if (!this.#endPlan(shard)) continue;
      world.note(() => `operator: shard ${shard} is lost`);
      this.#reset(shard, lease);
    }
  }

  /**
   * Before a lost shard begins again, its planned child must be an own shard, because nobody knows
   * whether the split was committed. Returns false while a node with the child's data can lead it.
   */
  #endPlan(shard: number): boolean {
    const { store, processes, nextShard } = this.#cluster;
    for (const child of [nextShard - 1, nextShard]) {
      const lease = store.lease(child);
      if (lease?.parent !== shard) continue;
      if (store.lease(shard)?.leader !== undefined) {
        // After this change, late requests of the old leader fail. They could add a living member.
        store.put(shard, { leader: undefined });
        return false;
      }
      const holds = (one: Process) => one.core(child)?.holding.generation !== undefined;
      if (processes.some((one) => lease.inSync.includes(one.self) && holds(one))) return false;
      this.#reset(child, lease);
      // The nodes must see this change before that of the parent.
      return false;
    }
    return true;
  }

  /** Chooses the best stored copy. Its node continues with it. */
  async #recover(shard: number, lease: ShardLease): Promise<void> {
    const { store, names, volumes, world } = this.#cluster;
    const { recoverFrom } = lease;
    if (volumes === undefined || (recoverFrom && volumes.isKept(recoverFrom))) return;
    world.clock.runReactions();
    const { replacements } = volumes;
    const best =
      world.broken === 'recover-outside-set'
        ? await volumes.findWriter(shard, names)
        : await volumes.chooseMember(shard, lease, names);
    // A node can have continued with the only copy meanwhile.
    if (store.lease(shard)?.version !== lease.version) return;
    if (best === undefined) {
      this.#acceptLoss(shard, lease);
      return;
    }
    // The volume can have been replaced since it was read. Then the next reconcile chooses again.
    if (volumes.replacements !== replacements || best === recoverFrom) return;
    world.note(() => `operator: shard ${shard} continues with the copy of ${best}`);
    store.put(shard, { leader: undefined, eligible: undefined, recoverFrom: best });
  }

  /**
   * No volume has the copy of a member. A person accepts the loss, and the newest copy of all nodes continues. If
   * there is none, the shard begins empty.
   */
  #acceptLoss(shard: number, lease: ShardLease): void {
    const { store, names, checkers, world } = this.#cluster;
    if (checkers[shard]?.hasLostWrites !== true) {
      throw new Violation('durability', `no volume has the copy of a member of shard ${shard}`);
    }
    const replicas = names.map((node) =>
      this.#cluster
        .process(node)
        ?.host.replicas()
        .find((one) => one.shard === shard),
    );
    const copies = replicas.flatMap((one) => one?.storedCopy ?? []);
    // A node that still reads its volume can have the newest copy.
    if (replicas.some((one) => one?.storedCopy === undefined)) return;
    const [newest] = copies.sort((a, b) => b.epoch - a.epoch || b.sequence - a.sequence);
    world.note(() => `operator: the loss of shard ${shard} is accepted`);
    if (newest !== undefined) {
      const next = {
        eligible: undefined,
        epoch: epoch(Math.max(lease.epoch, newest.epoch)),
        generation: generation(Math.max(lease.generation, newest.generation)),
      };
      store.put(shard, { ...next, leader: undefined, recoverFrom: incarnationOf(newest.member) });
    } else if (this.#endPlan(shard)) {
      this.#reset(shard, lease);
    }
  }

  #reset(shard: number, lease: ShardLease): void {
    const generation = nextGeneration(lease.generation);
    this.#cluster.startGeneration(shard, generation);
    this.#cluster.store.put(shard, {
      generation,
      leader: undefined,
      inSync: [],
      eligible: undefined,
      parent: undefined,
    });
  }

  #remake(shard: number): void {
    const { processes, world } = this.#cluster;
    const answers = this.#asking.get(shard) ?? new Map<Incarnation, Answer>();
    this.#asking.set(shard, answers);
    // Dead nodes are missing here, because their data is certainly gone.
    const missing = processes.filter(({ self }) => !answers.has(self));
    const enough =
      world.broken === 'lease-recreated-by-some' ? answers.size > 0 : missing.length === 0;
    if (enough) {
      this.#create(shard, answers);
      return;
    }
    for (const process of missing) {
      world.clock.after(world.random() * 20, () =>
        process.run(() => {
          const answer = answerOf(process, shard);
          if (answer !== undefined) answers.set(process.self, answer);
        }),
      );
    }
  }

  #create(shard: number, answers: ReadonlyMap<Incarnation, Answer>): void {
    this.#asking.delete(shard);
    const { store, world, checkers } = this.#cluster;
    const assignment = this.#assignments[shard] ?? [];
    const alive = [...answers.values()].filter(({ self }) => this.#cluster.lives(self));
    const newest = [this.#seen.get(shard), ...alive.map(({ lease }) => lease)]
      .filter((lease) => lease !== undefined)
      .sort((a, b) => b.epoch - a.epoch || b.revision - a.revision)[0];
    if (newest === undefined) return;
    const highest = epoch(Math.max(newest.epoch, ...alive.map((one) => one.epoch)));
    const next = this.#epochAfter(highest);
    checkers[shard]?.checkRecreated(store.lastLease(shard)?.epoch ?? 0, next);
    const members = alive.filter(
      (one) =>
        (newest.inSync.includes(one.self) || world.broken === 'lease-anew-outside-set') &&
        one.generation === newest.generation,
    );
    const order = (a: Position, b: Position) => a.epoch - b.epoch || a.sequence - b.sequence;
    const [best] = members.map(({ last }) => last).sort((a, b) => order(b, a));
    // As in the real operator, a leader stays. It still commits, so the logs in the answers can be outdated.
    const leader = members.find((one) => one.isLeading && one.epoch === highest);
    const holders = members.filter(({ self, last }) =>
      leader === undefined
        ? best !== undefined && order(last, best) === 0
        : world.broken === 'lease-anew-outside-set' || leader.lease?.inSync.includes(self),
    );
    const inSync = holders.map(({ self }) => self);
    world.note(() => `operator: Lease of shard ${shard} created again, set=${inSync}`);
    // No node has data. The newest known Lease may have had no leader. But a later one, which no
    // living node has seen, can have had one. So the generation always rises.
    const isLost = inSync.length === 0;
    const ofData = generation(newest.generation + (isLost ? 1 : 0));
    if (isLost) {
      const checker = checkers[shard];
      if (checker !== undefined && !checker.lost) this.#cluster.lost++;
      this.#cluster.startGeneration(shard, ofData);
    }
    store.create(shard, {
      assignment,
      epoch: next,
      generation: ofData,
      leader: leader?.self,
      inSync,
      firstSlot: newest.firstSlot,
    });
  }

  #epochAfter(highest: Epoch): Epoch {
    const { clock, broken } = this.#cluster.world;
    if (broken === 'epoch-used-again') return nextEpoch(highest);
    return epoch(recreatedEpoch({ highest, nowMs: epochMs + clock.nowMs * clockRate }));
  }
}

/**
 * The clock of the operator is that much faster, because simulated shards change their leaders more
 * often than once a second.
 */
const clockRate = 100;

function answerOf(process: Process, shard: number): Answer | undefined {
  const core = process.core(shard);
  if (core === undefined) return undefined;
  const { lost, lastKnown } = core.known;
  // The node has not noticed yet that the Lease is missing, so it would continue with it.
  if (lastKnown !== undefined && lost === undefined) return undefined;
  const { generation, epoch } = core.holding;
  const { last } = core.positions;
  const isLeading = core.leading !== undefined;
  return { self: process.self, generation, epoch, last, isLeading, lease: lastKnown };
}
