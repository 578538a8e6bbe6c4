/**
 * The part of a node that reads and writes Leases. It renews the Lease of the node and watches the
 * Leases of the shards. It starts and stops the replication home, and derives the topology that
 * clients see.
 *
 * The process has one store and one watch. The replication home uses them over message ports
 * (`openHostLink`). While the store does not answer, nothing changes: leaders continue to lead, and
 * the topology stays the same.
 */

import { MessageChannel, type MessagePort } from 'node:worker_threads';
import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { LeaseEvent, LeaseStore, LeaseWatch } from '@r-db/leases/lease-store.ts';
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import {
  leaseSelector,
  listHolders,
  parseShardLease,
  type ShardLeaseContent,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { FollowerState, FromHost, HostLink, Order } from '../replication/agent-link.ts';
import { explainForeignLease } from '../replication/shard-lease.ts';
import type { ShardReport } from '../replication/shard-reports.ts';
import type { NodeIdentity, Topology } from '../runtime/topology.ts';
import type { Log } from './agent-log.ts';
import { deriveTopology } from './derive-topology.ts';
import { EventCounters, type EventStatistics, logEvent } from './event-counters.ts';
import { IsolationWatch } from './isolation-watch.ts';
import { KnownNodes } from './known-nodes.ts';
import { limits } from './limits.ts';
import { findMissingLeases } from './missing-leases.ts';
import { NodeLease, type NodeLeaseState } from './node-lease.ts';
import { PacedTask } from './paced-task.ts';
import type { Readiness } from './readiness.ts';
import { ReadinessHistory } from './readiness-history.ts';
import { type RequestMeasure, SharedStore } from './shared-store.ts';

export interface AgentOptions {
  readonly identity: NodeIdentity;
  /** Number of shards at the creation of the cluster. */
  readonly shards: number;
  /** Current setting: the copies that must be in sync for a shard to accept writes. */
  readonly minInSyncReplicas: () => number;
  /** The node is only ready after its shard host has opened the volume. */
  readonly hasVolume?: boolean;
  readonly store: LeaseStore;
  readonly scheduler: Scheduler;
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  /** Numbers in [0, 1). */
  readonly random: () => number;
  readonly log: Log;
  /** Serves the store to a data thread over a port. Disposing the result ends it. */
  readonly serveLeases: (port: MessagePort, store: LeaseStore) => Disposable | AsyncDisposable;
  readonly onRequest?: (measure: RequestMeasure) => void;
}

export interface AgentStatistics extends EventStatistics {
  /** Milliseconds since the last sign of life of the watch on shard Leases. */
  readonly watchAgeMs: number;
  readonly nodeLease: NodeLeaseState;
  /** Milliseconds since the node's Lease was last renewed; undefined before that. */
  readonly nodeLeaseAgeMs: number | undefined;
  /** By shard: the last report of this process, and the in-sync set of the Lease. */
  readonly shards: readonly ShardStatistics[];
}

export interface ShardStatistics {
  readonly shard: number;
  readonly leading: boolean;
  readonly epoch: number;
  readonly generation: number;
  readonly inSyncReplicas: number;
}

type HostAnswer = Extract<FromHost, { kind: 'replicas' }>;

interface Thread {
  readonly orders: MessagePort;
  readonly serving: Disposable | AsyncDisposable;
  stopped: boolean;
}

export class Agent implements AsyncDisposable {
  readonly #options: AgentOptions;
  readonly #store: SharedStore;
  readonly #nodeLease: NodeLease;
  readonly #nodes: KnownNodes;
  readonly #isolation: IsolationWatch;
  readonly #counters = new EventCounters();
  readonly #threads: Thread[] = [];
  readonly #leases = new Map<number, ShardLeaseContent>();
  readonly #reports = new Map<number, ShardReport>();
  readonly #listeners = new Set<() => void>();
  /** Callbacks of queries to the replication home that are not answered yet, by number. */
  readonly #questions = new Map<number, (answer: HostAnswer | undefined) => void>();
  readonly #allStopped = Promise.withResolvers<void>();
  #watch: LeaseWatch | undefined;
  #watchReady = false;
  #isOpeningVolume: boolean;
  #lastQuestion = 0;
  #ended: readonly string[] | undefined;
  /** Shards assigned to this node when it first knew the Leases of all shards. */
  #assigned: readonly number[] = [];
  #missingLeases: readonly string[] = [];
  #topology: Topology | undefined;
  /** The topology without its version, as JSON. */
  #topologyText: string | undefined;
  readonly #topologyUpdate: PacedTask;
  readonly #readiness = new ReadinessHistory();
  #stopping = false;

  constructor(options: AgentOptions) {
    this.#options = options;
    this.#isOpeningVolume = options.hasVolume ?? false;
    const { store, scheduler, identity, log, wallMs, random } = options;
    const onRequest = options.onRequest ?? (() => {});
    this.#store = new SharedStore({
      store,
      scheduler,
      onRequest,
      onStored: (lease) => {
        const shard = shardOfLeaseName(identity.cluster, lease.name);
        if (shard !== undefined) this.#handleLeaseEvent({ kind: 'put', lease });
      },
    });
    this.#topologyUpdate = new PacedTask({
      scheduler,
      run: () => this.#updateTopology(),
      leastMs: limits.topologyBatchMs,
      mostMs: limits.topologyBatchMostMs,
      timeShare: limits.topologyTimeShare,
    });
    this.#nodeLease = new NodeLease({
      store: this.#store,
      identity,
      scheduler,
      wallMs,
      random,
      log,
    });
    this.#isolation = new IsolationWatch({
      store: this.#store,
      identity,
      shardLeases: this.#leases,
      minInSyncReplicas: options.minInSyncReplicas,
      connectedNodes: async () => (await this.#askHost())?.connectedNodes,
      scheduler,
      log,
    });
    this.#nodes = new KnownNodes({
      store: this.#store,
      identity,
      scheduler,
      log,
      onChange: () => this.#scheduleTopology(),
      onIgnored: (message) => this.#reportIgnoredLease(message),
    });
  }

  /**
   * Starts the agent. Does not wait for the store, because the node must answer probes and report
   * why it is not ready.
   */
  start(): void {
    const { identity } = this.#options;
    this.#watch = this.#store.watch(leaseSelector(identity.cluster, 'Shard'), (event) =>
      this.#handleLeaseEvent(event),
    );
    void this.#watch.ready.then(() => {
      this.#watchReady = true;
      this.#recordAssignedShards();
      this.#scheduleTopology();
    });
    this.#nodes.start();
    void this.#nodeLease.start().then((ended) => {
      this.#ended = ended;
      this.#isolation.start();
      for (const thread of this.#threads) sendOrder(thread, { kind: 'start', ended });
    });
  }

  /**
   * Creates the connection to the shard host of the replication home. Returns its ports for the
   * other thread.
   */
  openHostLink(): HostLink {
    const leases = new MessageChannel();
    const orders = new MessageChannel();
    const serving = this.#options.serveLeases(leases.port1, this.#store);
    const added: Thread = { orders: orders.port1, serving, stopped: false };
    added.orders.on('message', (message: FromHost) => this.#handleHostMessage(added, message));
    this.#threads.push(added);
    if (this.#ended !== undefined) sendOrder(added, { kind: 'start', ended: this.#ended });
    return { leases: leases.port2, orders: orders.port2 };
  }

  /** Undefined until all shard Leases were listed once. */
  current(): Topology | undefined {
    return this.#topology;
  }

  /** Calls `listener` after each change of the topology. The returned function unsubscribes it. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  readiness(): Readiness {
    const { identity, minInSyncReplicas, scheduler, hasVolume = false } = this.#options;
    const present = {
      stopping: this.#stopping,
      isolation: this.#isolation.problem,
      nodeLease: this.#nodeLease.state,
      watchReady: this.#watchReady,
      missingLeases: this.#missingLeases,
      hasVolume,
      isOpeningVolume: this.#isOpeningVolume,
      self: identity,
      minInSyncReplicas: minInSyncReplicas(),
      ended: new Set(this.#ended),
      assigned: new Map(this.#assigned.map((shard) => [shard, this.#leases.get(shard)] as const)),
    };
    return this.#readiness.judgeReadiness(present, scheduler.nowMs());
  }

  get isIsolated(): boolean {
    return this.#isolation.problem !== undefined;
  }

  statistics(): AgentStatistics {
    return {
      ...this.#counters.statistics(),
      watchAgeMs: this.#watch?.ageMs() ?? 0,
      nodeLease: this.#nodeLease.state,
      nodeLeaseAgeMs: this.#nodeLease.ageMs,
      shards: this.#shardNumbers().map((shard) => {
        const report = this.#reports.get(shard);
        const lease = this.#leases.get(shard);
        return {
          shard,
          leading: report?.role === 'leader',
          epoch: lease?.epoch ?? report?.epoch ?? 0,
          generation: lease?.generation ?? report?.generation ?? 0,
          inSyncReplicas: lease?.inSync.length ?? 0,
        };
      }),
    };
  }

  /**
   * Returns the current state of the replicas on this node; undefined: the replication home did not
   * answer in time.
   */
  async replicas(): Promise<readonly ReplicaState[] | undefined> {
    return (await this.#askHost())?.replicas;
  }

  /**
   * Returns how far the followers of the shards led here have come. Empty if the replication home
   * did not answer in time.
   */
  async followers(): Promise<readonly FollowerState[]> {
    return (await this.#askHost())?.followers ?? [];
  }

  async #askHost(): Promise<HostAnswer | undefined> {
    const [thread] = this.#threads;
    if (thread === undefined || this.#questions.size >= limits.questionsMax) return undefined;
    const question = ++this.#lastQuestion;
    const { promise, resolve } = Promise.withResolvers<HostAnswer | undefined>();
    this.#questions.set(question, resolve);
    const { scheduler } = this.#options;
    const cancel = scheduler.after(limits.questionTimeoutMs, () => resolve(undefined));
    sendOrder(thread, { kind: 'report-replicas', question });
    const answer = await promise;
    cancel();
    this.#questions.delete(question);
    return answer;
  }

  /**
   * Ends all leaderships of this node, as soon as the store answers, and releases the Leases that
   * may be released. Resolves when that is done, or after `graceMs` milliseconds. Returns true if
   * it is done.
   */
  async shutdown(graceMs: number): Promise<boolean> {
    this.#stopping = true;
    for (const thread of this.#threads) sendOrder(thread, { kind: 'shutdown' });
    this.#checkStopped();
    const { promise: late, resolve } = Promise.withResolvers<void>();
    const { scheduler, log } = this.#options;
    const cancel = scheduler.after(graceMs, resolve);
    const cancelWarning = scheduler.after(Math.min(limits.slowShutdownMs, graceMs / 2), () =>
      log.warn(
        { graceMs },
        'still handing over shards: this needs the API server, and other nodes that are in sync. ' +
          'Without a volume, a shard whose only copy is here is lost when the grace period ends',
      ),
    );
    const ended = this.#allStopped.promise.then(() => this.#nodeLease.recordEnd());
    await Promise.race([ended, late]);
    cancel();
    cancelWarning();
    return this.#threads.every(({ stopped }) => stopped);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#nodeLease[Symbol.dispose]();
    this.#nodes[Symbol.dispose]();
    this.#isolation[Symbol.dispose]();
    for (const { orders, serving } of this.#threads) {
      orders.close();
      if (Symbol.asyncDispose in serving) await serving[Symbol.asyncDispose]();
      else serving[Symbol.dispose]();
    }
    await this.#store[Symbol.asyncDispose]();
  }

  #handleLeaseEvent({ kind, lease }: LeaseEvent): void {
    const { identity, shards } = this.#options;
    const shard = shardOfLeaseName(identity.cluster, lease.name);
    const problem = explainForeignLease(lease, identity, 'Shard');
    const parsed = parseShardLease(lease);
    // Only the Lease of a shard that was split off contains its first slot.
    const isShard =
      shard !== undefined &&
      parsed.ok &&
      (shard < shards || parsed.content.firstSlot !== undefined);
    if (!isShard || problem !== undefined) {
      const reason = problem ?? (parsed.ok ? 'no such shard' : parsed.error.message);
      if (kind === 'put') this.#reportIgnoredLease(`Lease ${lease.name}: ${reason}`);
      return;
    }
    // Clients need not know that a Lease was deleted: its leader continues to lead
    // (rule: lost-lease-acted-on).
    if (kind === 'deleted') return;
    const { content } = parsed;
    const known = this.#leases.get(shard);
    if (known !== undefined && !isLaterLease(content, known)) return;
    this.#leases.set(shard, content);
    for (const member of listHolders(content)) this.#nodes.lookUpMember(member);
    this.#scheduleTopology();
  }

  #handleHostMessage(thread: Thread, message: FromHost): void {
    switch (message.kind) {
      case 'stopped':
        thread.stopped = true;
        this.#checkStopped();
        return;
      case 'volume-open':
        this.#isOpeningVolume = false;
        return;
      case 'replicas':
        this.#questions.get(message.question)?.(message);
        return;
      case 'report':
        this.#handleReport(message.report);
        return;
      default:
        unreachable(message);
    }
  }

  #handleReport(report: ShardReport): void {
    this.#reports.set(report.shard, report);
    for (const event of report.events) {
      this.#counters.count(event);
      logEvent(this.#options.log, report, event);
    }
  }

  /** All known shards, including planned ones, in ascending order. */
  #shardNumbers(): readonly number[] {
    const initial = Array.from({ length: this.#options.shards }, (_, shard) => shard);
    return [...new Set([...initial, ...this.#leases.keys()])].sort((a, b) => a - b);
  }

  #reportIgnoredLease(message: string): void {
    this.#counters.countIgnored();
    this.#options.log.error({}, `Lease ignored: ${message}`);
  }

  #scheduleTopology(): void {
    if (this.#watchReady) this.#topologyUpdate.request();
  }

  #recordAssignedShards(): void {
    const { identity, shards } = this.#options;
    this.#missingLeases = findMissingLeases(shards, this.#leases);
    this.#assigned = [...this.#leases]
      .filter(([, { assignment }]) => assignment.includes(identity.node))
      .map(([shard]) => shard);
  }

  #updateTopology(): void {
    const { identity, shards } = this.#options;
    if (this.#missingLeases.length > 0) this.#recordAssignedShards();
    const named = [...this.#leases.values()].flatMap((lease) => [
      ...lease.assignment,
      ...listHolders(lease).map(({ node }) => node),
    ]);
    this.#nodes.setNamed(new Set(named));
    const derived = deriveTopology({
      clusterId: identity.clusterId,
      shards,
      shardLeases: this.#leases,
      nodeLeases: this.#nodes.known,
    });
    const text = JSON.stringify(derived);
    if (text === this.#topologyText) return;
    this.#topologyText = text;
    this.#topology = { ...derived, version: (this.#topology?.version ?? 0) + 1 };
    for (const listener of [...this.#listeners]) listener();
  }

  #checkStopped(): void {
    if (this.#threads.every(({ stopped }) => stopped)) this.#allStopped.resolve();
  }
}

function sendOrder({ orders }: Thread, message: Order): void {
  orders.postMessage(message);
}
