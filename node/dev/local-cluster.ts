/**
 * A cluster on this machine, for `npm start` and tests. Nodes are processes instead of pods. This
 * process replaces the operator and the kubelet, and keeps the Leases in its memory instead of an
 * API server.
 *
 *     await using cluster = await startLocalCluster({ ports: await freePorts(3) });
 */

import { randomBytes, randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { get } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { serveLeasesOnSocket } from '@r-db/leases/channel-socket.ts';
import type { LeaseStore } from '@r-db/leases/lease-store.ts';
import {
  type MemoryFault,
  MemoryLeases,
  type MemoryRequest,
  type Outage,
} from '@r-db/leases/memory-leases.ts';
import {
  leaseSelector,
  parseShardLease,
  type ShardLeaseContent,
  shardLeaseName,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import { shardsDefault } from '@r-db/proto/limits.ts';
import { slotRangesOfLeases } from '@r-db/proto/slot-ranges.ts';
import { middleOf } from '@r-db/proto/slots.ts';
import { checkPorts, localhost, type NodePorts } from './cluster-ports.ts';
import { LocalClusterError } from './errors.ts';
import { limits } from './limits.ts';
import {
  type LocalClusterOptions,
  minInSyncOf,
  replicationFactorOf,
} from './local-cluster-options.ts';
import { LostSets } from './lost-sets.ts';
import { type ClusterShape, makeLeases, makePlannedShard } from './make-leases.ts';
import { MemoryCgroup } from './memory-cgroup.ts';
import { followMoveRequests } from './move-copies.ts';
import { environmentOf, type NodeEnvironment } from './node-environment.ts';
import { StoredCluster } from './stored-cluster.ts';
import { SupervisedNode } from './supervised-node.ts';

/**
 * Starts a cluster and waits until it is ready. Throws LocalClusterError if a port is in use or if
 * a node doesn't start.
 */
export async function startLocalCluster(options: LocalClusterOptions): Promise<LocalCluster> {
  await checkPorts(options.ports);
  const cluster = await LocalCluster.create(options);
  try {
    await cluster.ready({ timeoutMs: cluster.startTimeoutMs, signal: options.signal });
  } catch (error) {
    await cluster[Symbol.asyncDispose]();
    throw error;
  }
  return cluster;
}

export class LocalCluster implements AsyncDisposable {
  readonly name: string;
  readonly shards: number;
  readonly nodes: readonly SupervisedNode[];
  readonly ports: readonly NodePorts[];
  /** The cgroup of each node. Empty without `inMemoryCgroups`. */
  readonly memoryCgroups: readonly MemoryCgroup[];
  /** The nodes must be ready after this time. It depends on the amount of stored data. */
  readonly startTimeoutMs: number;
  readonly #minInSync: number;
  readonly #isStored: boolean;
  readonly #shape: ClusterShape;
  readonly #leases: MemoryLeases;
  readonly #ending: AsyncDisposableStack;
  #ended: Promise<void> | undefined;

  static async create(options: LocalClusterOptions): Promise<LocalCluster> {
    const { cluster = 'local', shards = shardsDefault, ports } = options;
    const ending = new AsyncDisposableStack();
    const replicationFactor = replicationFactorOf(options);
    const nodeNames = ports.map((_, ordinal) => `${cluster}-${ordinal}`);
    const stored =
      options.data === undefined
        ? undefined
        : ending.use(
            await StoredCluster.open({
              folder: options.data,
              nodes: nodeNames,
              shards,
              replicationFactor,
            }),
          );
    const leases = new MemoryLeases({
      scheduler: realScheduler,
      ...(stored && { beforeStore: (lease) => stored.recordLease(cluster, lease) }),
    });
    const shape = {
      cluster,
      clusterId: stored?.identity.clusterId ?? randomUUID(),
      nodes: ports.length,
      shards,
      replicationFactor,
      leader: options.leader,
    };
    await makeLeases(leases.client('supervisor'), { ...shape, ports }, stored?.earlier);
    ending.use(followMoveRequests(leases.client('supervisor'), shape));
    const directory = await mkdtemp(join(tmpdir(), 'rdb-'));
    ending.defer(() => rm(directory, { recursive: true, force: true }));
    const secrets = {
      RDB_HASH_SEED: stored?.identity.hashSeed ?? randomBytes(8).toString('hex'),
      RDB_PEER_KEY: randomBytes(32).toString('hex'),
    };
    const ways: Pick<NodeEnvironment, 'name' | 'socket' | 'own'>[] = [];
    for (const [ordinal, own] of ports.entries()) {
      const name = nodeNames[ordinal] as string;
      const socket = join(directory, `${ordinal}.sock`);
      ending.use(await serveLeasesOnSocket({ path: socket, store: leases.client(name) }));
      ways.push({ name, socket, own });
    }
    const limitBytes = options.memoryLimitBytes ?? limits.memoryLimitBytes;
    const memoryCgroups = options.inMemoryCgroups
      ? ways.map(() => ending.use(MemoryCgroup.create({ limitBytes })))
      : [];
    const lostSets =
      stored &&
      new LostSets({
        ...{ leases: leases.client('supervisor'), shape, stored },
        leaseOf: (name) => leases.objects.get(name),
        onProblem: (message) => options.onLine?.(cluster, message),
      });
    const nodes = ways.map((way, ordinal) => {
      const { name } = way;
      return new SupervisedNode({
        name,
        memoryCgroup: memoryCgroups[ordinal],
        nodeOptions: options.nodeOptions?.(ordinal) ?? [],
        environment: {
          ...environmentOf(options, { ...shape, secrets, ...way }),
          ...stored?.settingsOf(name),
        },
        onLine: (line) => options.onLine?.(name, line),
        onDeath: (how) => {
          lostSets?.handleEnd(ordinal);
          options.onDeath?.(name, how);
        },
      });
    });
    ending.defer(async () => {
      // Nodes with a volume can end at any time. A shutdown would hand over their shards first.
      const end = (node: SupervisedNode) =>
        stored === undefined ? node[Symbol.asyncDispose]() : node.kill();
      await Promise.all(nodes.map(end));
    });
    const startTimeoutMs =
      limits.readyTimeoutMs + shards * limits.readyShardTimeoutMs + (stored?.loadTimeoutMs ?? 0);
    const made = { shape, leases, nodes, memoryCgroups, ending, startTimeoutMs };
    return new LocalCluster(options, made);
  }

  private constructor(
    options: LocalClusterOptions,
    made: {
      readonly shape: ClusterShape;
      readonly leases: MemoryLeases;
      readonly nodes: readonly SupervisedNode[];
      readonly memoryCgroups: readonly MemoryCgroup[];
      readonly ending: AsyncDisposableStack;
      readonly startTimeoutMs: number;
    },
  ) {
    this.name = options.cluster ?? 'local';
    this.shards = options.shards ?? shardsDefault;
    this.#minInSync = minInSyncOf(options);
    this.#isStored = options.data !== undefined;
    this.ports = options.ports;
    this.nodes = made.nodes;
    this.memoryCgroups = made.memoryCgroups;
    this.#shape = made.shape;
    this.startTimeoutMs = made.startTimeoutMs;
    this.#leases = made.leases;
    this.#ending = made.ending;
  }

  /** The cluster's Leases, as its nodes see them. */
  get leases(): LeaseStore {
    return this.#leases.client('observer');
  }

  /**
   * Makes the store unavailable for the nodes: `frozen` doesn't answer, and `refusing` rejects
   * connections.
   */
  setOutage(outage: Outage): void {
    for (const { name } of this.nodes) this.#leases.setOutage(outage, name);
  }

  /** Injects faults into requests to the store. `client` of a request is the name of the node. */
  setFault(fault: (request: MemoryRequest) => MemoryFault | undefined): void {
    this.#leases.setFault(fault);
  }

  /** Returns the current content of a shard's Lease. */
  shard(shard: number): ShardLeaseContent {
    const lease = this.#leases.objects.get(shardLeaseName(this.name, shard));
    const parsed = lease === undefined ? undefined : parseShardLease(lease);
    if (!parsed?.ok) throw new LocalClusterError(`shard ${shard} has no readable Lease`);
    return parsed.content;
  }

  /**
   * Plans to split a shard in the middle, as the operator does. The nodes then split it. Returns the
   * number of the new shard.
   */
  async planSplit(parent: number): Promise<number> {
    if (this.#isStored) {
      throw new LocalClusterError('a cluster with stored data can not split shards');
    }
    const leases = new Map<number, ShardLeaseContent>();
    for (let shard = 0; shard < this.#leaseCount; shard++) leases.set(shard, this.shard(shard));
    const slots = slotRangesOfLeases(this.shards, leases).slotsOf(parent);
    const firstSlot = slots && middleOf(slots);
    if (firstSlot === undefined) throw new LocalClusterError(`shard ${parent} can't be split`);
    const { assignment } = this.shard(parent);
    const split = { shard: leases.size, parent, firstSlot, assignment };
    await makePlannedShard(this.#leases.client('supervisor'), this.#shape, split);
    return split.shard;
  }

  /** Resolves when `test` returns true for the content of all shard Leases. Index: shard. */
  async until(
    test: (shards: readonly ShardLeaseContent[]) => boolean,
    {
      timeoutMs,
      signal,
    }: { readonly timeoutMs: number; readonly signal?: AbortSignal | undefined },
  ): Promise<void> {
    const contents = new Map<number, ShardLeaseContent>();
    const held = Promise.withResolvers<void>();
    await using _watch = this.leases.watch(leaseSelector(this.name, 'Shard'), ({ lease }) => {
      const shard = shardOfLeaseName(this.name, lease.name);
      const parsed = parseShardLease(lease);
      if (shard === undefined || !parsed.ok) return;
      contents.set(shard, parsed.content);
      if (contents.size < this.#leaseCount) return;
      const byShard = [...contents].sort(([left], [right]) => left - right);
      if (test(byShard.map(([, content]) => content))) held.resolve();
    });
    const limit = deadline(timeoutMs, signal);
    await Promise.race([held.promise, aborted(limit)]);
  }

  /**
   * Resolves when every node is ready, and every shard has a leader and the replicas that writes
   * need.
   */
  async ready({
    timeoutMs,
    signal,
  }: {
    readonly timeoutMs: number;
    readonly signal?: AbortSignal | undefined;
  }): Promise<void> {
    // After one failure, the other polls must end, too. They would keep the process running.
    const failed = new AbortController();
    const limit = AbortSignal.any([deadline(timeoutMs, signal), failed.signal]);
    try {
      const led = this.until(
        (shards) =>
          shards.every(
            ({ leader, inSync }) => leader !== undefined && inSync.length >= this.#minInSync,
          ),
        { timeoutMs, signal: limit },
      );
      const up = this.ports.map((ports, ordinal) => this.#nodeReady(ordinal, ports, limit));
      await Promise.all([led, ...up]);
    } catch (error) {
      failed.abort();
      if (signal?.aborted) throw signal.reason;
      if (error instanceof LocalClusterError) throw error;
      throw new LocalClusterError(
        `the cluster was not ready in ${timeoutMs} ms${this.#lastLines()}`,
      );
    }
  }

  /** Ends every process, and removes all files. */
  [Symbol.asyncDispose](): Promise<void> {
    this.#ended ??= this.#ending.disposeAsync();
    return this.#ended;
  }

  /** Number of shards, including new ones. */
  get #leaseCount(): number {
    let count = this.shards;
    while (this.#leases.objects.get(shardLeaseName(this.name, count)) !== undefined) count++;
    return count;
  }

  async #nodeReady(ordinal: number, { metrics }: NodePorts, signal: AbortSignal): Promise<void> {
    const node = this.nodes[ordinal];
    const starts = node?.starts ?? 0;
    while (!(await isReady(metrics, signal))) {
      // A node that ends right after its start would fail again.
      if (node !== undefined && node.starts > starts + 1) {
        throw new LocalClusterError(`${node.name} does not start${this.#lastLines()}`);
      }
      await wait(limits.readyPollMs, undefined, { signal });
    }
  }

  #lastLines(): string {
    const lines = this.nodes.flatMap(({ name, lines }) => lines.map((line) => `${name}: ${line}`));
    return lines.length === 0 ? '' : `:\n${lines.join('\n')}`;
  }
}

function isReady(port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const options = { host: localhost, port, path: '/readyz', agent: false, signal };
    const request = get(options, (response) => {
      response.resume();
      resolve(response.statusCode === 200);
    });
    request.once('error', () => resolve(false));
  });
}

function deadline(timeoutMs: number, signal: AbortSignal | undefined): AbortSignal {
  const timeout = AbortSignal.timeout(timeoutMs);
  return signal === undefined ? timeout : AbortSignal.any([timeout, signal]);
}

function aborted(signal: AbortSignal): Promise<never> {
  return new Promise((_, reject) => {
    const fail = (): void => reject(signal.reason as Error);
    if (signal.aborted) fail();
    else signal.addEventListener('abort', fail, { once: true });
  });
}
