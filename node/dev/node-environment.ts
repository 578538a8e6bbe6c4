/** Sets the environment of the nodes of a local cluster. On Kubernetes, the operator does this. */
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { localhost, type NodePorts } from './cluster-ports.ts';
import { limits } from './limits.ts';
import { type LocalClusterOptions, minInSyncOf } from './local-cluster-options.ts';

/** Folder for compiled code. Node.js works without it if the folder isn't writable. */
export const compileCache = fileURLToPath(
  new URL('../../node_modules/.cache/node-compile', import.meta.url),
);

export interface NodeEnvironment {
  readonly cluster: string;
  readonly clusterId: string;
  readonly shards: number;
  readonly socket: string;
  readonly secrets: Readonly<Record<string, string>>;
  readonly name: string;
  readonly own: NodePorts;
}

export function environmentOf(
  options: LocalClusterOptions,
  { cluster, clusterId, shards, socket, secrets, name, own }: NodeEnvironment,
): Record<string, string> {
  const inherited = Object.entries(options.environment ?? {}).filter(
    ([key, value]) => value !== undefined && !key.startsWith('RDB_'),
  );
  return {
    // A node mostly spends its start on compiling, so the compiled code is kept.
    NODE_COMPILE_CACHE: compileCache,
    ...(Object.fromEntries(inherited) as Record<string, string>),
    RDB_CLUSTER: cluster,
    RDB_CLUSTER_ID: clusterId,
    RDB_NODE: name,
    // Like the UID of a pod, this stays the same when the process is started again.
    RDB_POD_UID: randomUUID(),
    RDB_SHARDS: String(shards),
    RDB_THREADS: String(options.threads ?? 1),
    RDB_BIND_ADDRESS: localhost,
    RDB_ADVERTISE_HOST: localhost,
    RDB_ANY_PORT: String(own.any),
    RDB_RESP_PORT: String(own.resp),
    RDB_SENTINEL_PORT: String(own.sentinel),
    RDB_GRPC_PORT: String(own.grpc),
    RDB_PEER_PORT: String(own.peer),
    RDB_METRICS_PORT: String(own.metrics),
    RDB_MEMORY_LIMIT: String(options.memoryLimitBytes ?? limits.memoryLimitBytes),
    ...(options.memoryBudgetPercent === undefined
      ? {}
      : { RDB_MEMORY_BUDGET_PERCENT: String(options.memoryBudgetPercent) }),
    RDB_COMPRESSION: options.compresses === true ? 'Automatic' : 'Disabled',
    RDB_MIN_IN_SYNC_REPLICAS: String(minInSyncOf(options)),
    RDB_PROMISE_MILLISECONDS: String(options.promiseMilliseconds ?? 1_000),
    RDB_TOTAL_LOSS: options.totalLoss ?? 'Reset',
    RDB_WHEN_FULL: options.whenFull ?? 'Refuse',
    ...secrets,
    RDB_LEASES: `socket:${socket}`,
    RDB_LOG_LEVEL: options.logLevel ?? 'info',
    RDB_SHUTDOWN_GRACE_SECONDS: String(limits.stopGraceMs / 1_000 - 1),
    ...options.settings,
  };
}
