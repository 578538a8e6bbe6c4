/** Starts r_db with several nodes on this machine. Each node has one data thread. */
import { connect, RdbError } from '@r-db/client';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { LocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { shardsDefault } from '@r-db/proto/limits.ts';
import { shardToSlots } from '@r-db/proto/slots.ts';
import { BenchError } from '../errors.ts';
import { limits } from '../limits.ts';
import type { Contender } from './contender.ts';
import { projectVersion } from './rdb.ts';

export interface RdbShape {
  readonly nodes: number;
  readonly factor: number;
  /** `one`: one node leads all shards. `spread`: all nodes share them. */
  readonly leaders: 'one' | 'spread';
  /** The nodes store their data in this folder. Undefined: only in memory. */
  readonly data?: string;
  /** Default: that of the product. */
  readonly shards?: number;
}

/**
 * Resolves when the first node of each assignment leads, and all copies are in sync.
 * `memoryLimitBytes` is the limit of each node.
 */
export async function startLocalRdb(
  { nodes, factor, leaders, data, shards = shardsDefault }: RdbShape,
  memoryLimitBytes: number = limits.nodeMemoryBytes,
  settings: Readonly<Record<string, string>> = {},
): Promise<LocalCluster> {
  const options = {
    ports: await freePorts(nodes),
    threads: 1,
    logLevel: 'warn' as const,
    memoryLimitBytes,
    settings,
    replicationFactor: factor,
    data,
    shards,
    ...(leaders === 'one' ? { leader: 0 } : {}),
  };
  const cluster = await LocalCluster.create(options);
  try {
    await untilInSync(cluster, factor);
    await until(cluster, 'led by the first of its assignment', ({ leader, assignment }) => {
      return leader?.node === assignment[0];
    });
  } catch (error) {
    const output = cluster.nodes.flatMap((node) => node.lines).join('\n');
    await cluster[Symbol.asyncDispose]();
    throw new BenchError(`r_db is not ready: ${String(error)}\n${output}`, { cause: error });
  }
  return cluster;
}

export function untilInSync(cluster: LocalCluster, factor: number): Promise<void> {
  return until(cluster, `led, with ${factor} copies in sync`, ({ leader, inSync }) => {
    return leader !== undefined && inSync.length === factor;
  });
}

/** Ends a node in order, and resolves when its next process has all copies again. */
export async function replaceNode(
  cluster: LocalCluster,
  { ordinal, factor }: { readonly ordinal: number; readonly factor: number },
): Promise<void> {
  const node = cluster.nodes[ordinal];
  const { name = '' } = node ?? {};
  const all = Array.from({ length: cluster.shards }, (_, shard) => cluster.shard(shard).inSync);
  const earlier = new Set(all.flat().map(({ incarnation }) => incarnation));
  if (node?.signal('SIGTERM') !== true) throw new BenchError(`${name} has no process to end`);
  await until(cluster, `in sync on the next process of ${name}`, ({ leader, inSync }) => {
    const hasOld = inSync.some((one) => one.node === name && earlier.has(one.incarnation));
    return leader !== undefined && inSync.length === factor && !hasOld;
  });
}

async function until(
  cluster: LocalCluster,
  what: string,
  test: (shard: ReturnType<LocalCluster['shard']>) => boolean,
): Promise<void> {
  const timeoutMs = limits.wholeTimeoutMs;
  try {
    await cluster.until((shards) => shards.every(test), { timeoutMs });
  } catch (error) {
    const all = Array.from({ length: cluster.shards }, (_, shard) => cluster.shard(shard));
    const missing = all.filter((shard) => !test(shard)).length;
    throw new BenchError(`r_db: ${missing} shards are not ${what} after ${timeoutMs} ms`, {
      cause: error,
    });
  }
}

/**
 * Returns every shard to the first node of its assignment. Without this, the nodes do it after
 * half a minute. If that node is not in sync, as on an overloaded machine, the shard stays where
 * it is.
 */
export async function handBack(cluster: LocalCluster): Promise<void> {
  const addresses = cluster.ports.map(({ grpc }) => `127.0.0.1:${grpc}`);
  await using client = await connect({ addresses, timeoutMs: limits.readyTimeoutMs });
  for (let shard = 0; shard < cluster.shards; shard++) {
    const { leader, assignment } = cluster.shard(shard);
    const [first] = assignment;
    if (first === undefined || leader?.node === first) continue;
    try {
      await client.transferLeadership(shard, first);
    } catch (error) {
      if (!(error instanceof RdbError)) throw error;
    }
  }
}

export async function startRdbCluster(shape: RdbShape): Promise<Contender> {
  const cluster = await startLocalRdb(shape);
  const { nodes, factor, leaders } = shape;
  const where = leaders === 'one' ? 'one leads' : 'leaders spread';
  return {
    title: `r_db ${await projectVersion()}, ${nodes} nodes, factor ${factor}, ${where}`,
    // Computed for each use, because leaders can move on an overloaded machine.
    get load() {
      return { route: routeOf(cluster), protocol: 'resp' as const };
    },
    pids: cluster.nodes.flatMap(({ pid }) => pid ?? []),
    [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose](),
  };
}

/** Returns which node leads which slots, for the load generator. */
export function routeOf(cluster: LocalCluster): string {
  return Array.from({ length: cluster.shards }, (_, shard) => {
    const { firstSlot, lastSlot } = shardToSlots(shard, cluster.shards);
    const leader = cluster.shard(shard).leader?.node;
    const port = cluster.ports[cluster.nodes.findIndex(({ name }) => name === leader)]?.resp;
    if (port === undefined) throw new BenchError(`nobody leads shard ${shard}`);
    return `${firstSlot}-${lastSlot}:${port}`;
  }).join(',');
}
