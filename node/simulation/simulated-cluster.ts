/** A whole cluster: processes, network, API server and checkers. */

import {
  type Generation,
  generation,
  type Incarnation,
  incarnation,
  nodeOf,
} from '../replication/core/identity.ts';
import type { TotalLoss } from '../replication/core/inputs-and-effects.ts';
import type { NodeAddresses } from '../runtime/topology.ts';
import { type KeyHistory, ShardChecker } from './checkers.ts';
import { cellOfKey, firstCellOf } from './simulated-cells.ts';
import { Connections } from './simulated-connections.ts';
import { SimulatedNetwork } from './simulated-network.ts';
import { Process } from './simulated-process.ts';
import { SimulatedStore } from './simulated-store.ts';
import { SimulatedVolumes } from './simulated-volumes.ts';
import { Violation, type World } from './simulation-world.ts';

export interface ClusterOptions {
  readonly nodes: number;
  readonly shards: number;
  readonly replicationFactor: number;
  readonly minInSync: number;
  readonly promiseMs: number;
  readonly logBytesMax: number;
  /** Memory for frames between nodes. The default is so small that short values fill it. */
  readonly peerBytes?: number;
  readonly datagrams: boolean;
  /**
   * Largest difference between the rates of two clocks. `extremeRates`: each clock has the lowest
   * or the highest rate.
   */
  readonly ratesApart: number;
  readonly extremeRates: boolean;
  /** The reaction of a node if it has lost the only copy of a shard. */
  readonly totalLoss: TotalLoss;
  /** Approximate number of client sessions per shard. */
  readonly sessionsMax: number;
  /** Nodes store their data. Then the death of a whole in-sync set loses nothing. */
  readonly hasVolumes?: boolean;
  /** Leaders wait for a sync of their volume. */
  readonly syncsAlways?: boolean;
  /** Milliseconds between two full lists of a watch. */
  readonly relistMs?: number;
}

/** Longest time until a node gets new settings. */
const settingsMs = 500;

export class Cluster {
  readonly world: World;
  readonly options: ClusterOptions;
  readonly store: SimulatedStore;
  readonly network: SimulatedNetwork;
  readonly connections: Connections;
  readonly volumes: SimulatedVolumes | undefined;
  readonly names: readonly string[];
  readonly addresses: ReadonlyMap<string, NodeAddresses>;
  /** Settings that can change at run time. */
  readonly settings: { minInSync: number; replicationFactor: number; promiseMs: number };
  readonly #checkers: ShardChecker[] = [];
  /** The parent and the first cell of each shard that the operator has planned. */
  readonly #splits = new Map<number, { readonly parent: number; readonly firstCell: number }>();
  /** The shard that has each cell, according to the committed splits. */
  readonly #owners: number[] = [];
  readonly #processes = new Map<string, Process>();
  /** Processes that continue after their pods are gone. */
  readonly #orphans: Process[] = [];
  /** Earlier processes of a node's pod. They have certainly ended. */
  readonly #gone = new Map<string, Incarnation[]>();
  readonly #minInSyncBefore: { readonly minInSync: number; readonly sinceMs: number }[];
  #starts = 0;
  failure: Violation | undefined;
  /** Shards whose copies differed at the last check for rest. */
  readonly differing = new Set<number>();
  /** Number of shards that lost their whole in-sync set. */
  lost = 0;
  /** How often a shard continued with a stored copy. */
  recovered = 0;

  constructor(world: World, options: ClusterOptions) {
    this.world = world;
    this.options = options;
    const { minInSync, replicationFactor, promiseMs, datagrams } = options;
    this.settings = { minInSync, replicationFactor, promiseMs };
    this.#minInSyncBefore = [{ minInSync, sinceMs: 0 }];
    this.names = Array.from({ length: options.nodes }, (_, ordinal) => `demo-${ordinal}`);
    this.addresses = new Map(
      this.names.map((host) => {
        const address = { host, port: 1 };
        return [host, { resp: address, grpc: address, peer: address }];
      }),
    );
    const { hasVolumes, syncsAlways = false } = options;
    this.volumes = hasVolumes ? new SimulatedVolumes({ syncsAlways }) : undefined;
    this.network = new SimulatedNetwork(world);
    this.store = new SimulatedStore(world, this.network);
    this.connections = new Connections({
      world,
      network: this.network,
      datagrams,
      newest: (node) => this.#processes.get(node),
    });
    this.store.onReset = (shard, of) => this.guarded(() => this.startGeneration(shard, of));
    for (let shard = 0; shard < options.shards; shard++) {
      this.store.create(shard, { assignment: this.assignmentOf(shard) });
      this.#checkers.push(new ShardChecker(shard, generation(1), 0));
      const end = firstCellOf(shard + 1, options.shards);
      while (this.#owners.length < end) this.#owners.push(shard);
    }
  }

  /** Returns the shard that has a key. `root`: the one that had it when the cluster began. */
  shardOf(root: number, key: string): number {
    return this.#owners[cellOfKey(root, this.options.shards, key)] as number;
  }

  history(root: number, key: string): KeyHistory {
    return this.checker(this.shardOf(root, key)).history(key);
  }

  /** The number of the next new shard. */
  get nextShard(): number {
    return this.#checkers.length;
  }

  /** Plans a split in the middle of a shard. Returns its first cell; undefined if it is too small. */
  planSplit(parent: number): number | undefined {
    const first = this.#owners.indexOf(parent);
    const end = this.#owners.lastIndexOf(parent) + 1;
    const firstCell = (first + end) >> 1;
    if (firstCell === first) return undefined;
    this.#splits.set(this.nextShard, { parent, firstCell });
    return firstCell;
  }

  /** Called when a split was committed, with the in-sync set of the parent. */
  onSplit: (members: readonly Incarnation[]) => void = () => {};

  /**
   * Called before each node moves the slots of a split. The first time, the split was committed. A restarted
   * node can move them from another shard than the parent.
   */
  recordSplit(child: number): void {
    const split = this.#splits.get(child);
    if (split === undefined || this.#checkers[child] !== undefined) return;
    const { parent } = split;
    const { inSync = [] } = this.store.lease(parent) ?? {};
    const members = this.store.lease(child)?.inSync ?? [];
    const missing = inSync.find((one) => !members.includes(one));
    const { lost, hasLostWrites } = this.checker(parent);
    if (missing !== undefined && !lost && !hasLostWrites) {
      throw new Violation('copies', `shard ${child} begins without its copy on ${missing}`);
    }
    const checker = new ShardChecker(child, generation(1), this.world.clock.nowMs, inSync);
    this.#checkers[child] = checker;
    for (let cell = split.firstCell; this.#owners[cell] === parent; cell++) {
      this.#owners[cell] = child;
    }
    const root = this.#rootOf(parent);
    this.onSplit(inSync);
    this.checker(parent).moveHistories(checker, (key) => this.shardOf(root, key) === child);
  }

  /** A member of the in-sync set that had a copy from the split must keep it. */
  checkDrop(self: Incarnation, shard: number): void {
    const { firstMembers = [], generation: of } = this.#checkers[shard] ?? {};
    const lease = this.store.lease(shard);
    if (!firstMembers.includes(self) || lease?.generation !== of) return;
    if (lease?.inSync.includes(self)) {
      throw new Violation('copies', `${self} drops its copy of shard ${shard}, which is in sync`);
    }
  }

  #rootOf(shard: number): number {
    const split = this.#splits.get(shard);
    return split === undefined ? shard : this.#rootOf(split.parent);
  }

  checker(shard: number): ShardChecker {
    return this.#checkers[shard] as ShardChecker;
  }

  get checkers(): readonly ShardChecker[] {
    return this.#checkers;
  }

  get processes(): readonly Process[] {
    return [...this.#processes.values(), ...this.#orphans].filter(({ alive }) => alive);
  }

  process(node: string): Process | undefined {
    const process = this.#processes.get(node);
    return process?.alive ? process : undefined;
  }

  /** Returns the leader that the Lease names. */
  leaderOf(shard: number): Process | undefined {
    const leader = this.store.lease(shard)?.leader;
    return this.processes.find(({ self }) => self === leader);
  }

  assignmentOf(shard: number): string[] {
    const { replicationFactor } = this.settings;
    return Array.from(
      { length: replicationFactor },
      (_, index) => this.names[(shard + index) % this.names.length] as string,
    );
  }

  /**
   * Changes the settings. Nodes get them within half a second, so old and new settings apply at the
   * same time.
   */
  changeSettings(settings: { readonly minInSync: number; readonly promiseMs: number }): void {
    const { clock, random, note } = this.world;
    note(() => `settings: ${JSON.stringify(settings)}`);
    Object.assign(this.settings, settings);
    this.#minInSyncBefore.push({ minInSync: settings.minInSync, sinceMs: clock.nowMs });
    for (const process of this.processes) {
      clock.after(random() * settingsMs, () =>
        process.run(() => process.host.setReplication(this.settings)),
      );
    }
  }

  /**
   * Returns the fewest copies with which a leader can acknowledge a write now. A leader can use old
   * settings after a long pause.
   */
  get fewestCopies(): number {
    const longAgoMs = this.world.clock.nowMs - 10_000;
    const held = this.#minInSyncBefore;
    const from = held.findLastIndex(({ sinceMs }) => sinceMs <= longAgoMs);
    return Math.min(...held.slice(Math.max(from, 0)).map(({ minInSync }) => minInSync));
  }

  /** Runs a callback. A failure in it ends the simulation, not the caller of the callback. */
  guarded(what: () => void): void {
    if (this.failure !== undefined) return;
    try {
      what();
    } catch (error) {
      const known = error instanceof Violation;
      const violation = known ? error : new Violation('invariant', String(error));
      violation.cause = error;
      this.failure = violation;
    }
  }

  start(node: string): Process {
    const before = this.#gone.get(node) ?? [];
    const reused = this.world.broken === 'names-not-incarnations' ? before[0] : undefined;
    const self =
      reused ?? incarnation(`${node}/${(++this.#starts).toString(16).padStart(16, '0')}`);
    const process = new Process(this, self, reused === undefined ? before : []);
    this.#processes.set(node, process);
    this.#gone.set(node, [...before, self]);
    this.world.note(() => `${self} starts`);
    return process;
  }

  /** The pod is deleted by force. The next pod starts, and this process doesn't notice. */
  orphan(process: Process): void {
    if (this.process(process.node) !== process) return;
    this.world.note(() => `${process.self} outlives its pod`);
    this.#orphans.push(process);
    this.#gone.delete(process.node);
    this.start(process.node);
  }

  endOrphans(): void {
    for (const process of this.#orphans.splice(0)) if (process.alive) this.kill(process, true);
  }

  /**
   * Kills a process. Either its machine refuses connections afterwards, or the machine has crashed
   * too and doesn't answer.
   */
  kill(process: Process, refuses = this.world.random() < 0.5): void {
    this.world.note(() => `${process.self} dies`);
    process.kill(refuses);
    this.loseSets();
    this.connections.ended(process);
  }

  /**
   * Called when a process that was asked to end is about to exit. It must not take the only copy of
   * a shard with it if another assigned node is alive, stays, and is connected.
   */
  checkEnding(process: Process): void {
    const { self } = process;
    for (const { shard } of this.#checkers) {
      const { inSync = [] } = this.store.lease(shard) ?? {};
      const { lastKnown: known, lost } = process.core(shard)?.known ?? {};
      // If the Lease is missing for some time, the process assumes that its cluster was deleted.
      if (lost !== undefined) continue;
      if (!inSync.includes(self) || known?.inSync.includes(self) !== true) continue;
      if (inSync.some((one) => one !== self && this.lives(one))) continue;
      const heir = known.assignment
        .map((node) => this.process(node))
        .find(
          (one) =>
            one !== undefined &&
            !one.stopping &&
            this.connections.isConnected(process, one) &&
            // Such a node leaves the sets, too.
            this.volumes?.hasFailed(one.node) !== true,
        );
      if (heir === undefined) continue;
      throw new Violation('durability', `${self} ends with the only copy, and ${heir.self} lives`);
    }
  }

  /** Returns whether this process can die without a shard losing its whole in-sync set. */
  isSpared(process: Process): boolean {
    return this.checkers.every(({ shard }) => {
      const { inSync = [] } = this.store.lease(shard) ?? {};
      return inSync.some((member) => member !== process.self && this.lives(member));
    });
  }

  /** The node gets an empty volume, or the last backup of its own one. Its process has ended. */
  replaceVolume(node: string, isEmpty: boolean): void {
    for (const shard of this.needingVolume(node)) this.#checkers[shard]?.loseWrites();
    this.volumes?.replace(node, { writers: this.#gone.get(node) ?? [], isEmpty });
  }

  /** Returns the shards that lose writes with the volume of a node, because no other one has them. */
  needingVolume(node: string): number[] {
    const { store, volumes, nextShard } = this;
    const isKept = (one: Incarnation) => nodeOf(one) !== node && volumes?.isKept(one) === true;
    return Array.from({ length: nextShard + 1 }, (_, shard) => shard).filter((shard) => {
      const { inSync = [], recoverFrom } = store.lease(shard) ?? {};
      const needed = recoverFrom === undefined ? inSync : [recoverFrom];
      // A late request could remove all other members.
      return needed.length > 0 && (store.isWriting(node) || !needed.some(isKept));
    });
  }

  lives(member: Incarnation): boolean {
    return this.processes.some(({ self }) => self === member);
  }

  /**
   * Marks shards whose members and eligible replicas are all dead. Their data is lost, and the next
   * generation gets a new checker.
   */
  loseSets(): void {
    if (this.volumes !== undefined) return;
    for (const checker of this.checkers) {
      if (checker.lost) continue;
      const { inSync = [], eligible = [] } = this.store.lastLease(checker.shard) ?? {};
      if (inSync.length === 0 || [...inSync, ...eligible].some((one) => this.lives(one))) continue;
      checker.lost = true;
      this.lost++;
    }
  }

  /** Starts the next generation of a lost shard. */
  startGeneration(shard: number, of: Generation): void {
    // A late request can have named members that were already dead.
    this.loseSets();
    const split = this.#splits.get(shard);
    if (split !== undefined) this.recordSplit(shard);
    if (this.volumes !== undefined) {
      this.recovered++;
      this.checker(shard).continueAs(of);
      return;
    }
    this.#checkers[shard] = new ShardChecker(shard, of, this.world.clock.nowMs);
  }
}
