/**
 * The clusters for fault tests. They are created once and shared. Each test leaves its cluster
 * complete.
 */
import { makeCluster, nodePods } from './demo.ts';
import { testEnvironment } from './environment.ts';
import type { FaultCluster } from './fault-scenario.ts';
import { deleteNamespace, makeNamespace } from './kubectl.ts';
import { requireOperator } from './operator.ts';

const namespace = 'e2e-histories';

/** Three copies on three nodes, so that every node has a copy of every shard. */
const three: FaultCluster = {
  ...{ namespace, name: 'three', nodes: 3, shards: 12, replicationFactor: 3 },
};
/** Five copies on five nodes, so that two can be lost at once. */
const five: FaultCluster = {
  ...{ namespace, name: 'five', nodes: 5, shards: 10, replicationFactor: 5 },
};

/**
 * Bound on the failover time in CI, where clients, three or five nodes and a whole Kubernetes
 * share two processors. It is several times the measured time in docs/guarantees.md. The checks of
 * safety have no such tolerance.
 */
export const againWithinMs = 8 * testEnvironment().promiseMs;

/**
 * `spec.failover` for nodes that get about a fifth of a processor. A new one still compiles its code, and on a slow
 * machine it pauses for over a second. With the usual promise, its followers then rightly replace it.
 */
export const patientFailover = { promiseMilliseconds: 4 * testEnvironment().promiseMs };

/**
 * Nodes transfer their leaderships before they end, if another node can take them. If they are not
 * gone when Kubernetes checks, it checks again after half of their grace period, 151 s.
 */
const emptyMs = 200_000;

/**
 * Time for five nodes on two processors that other clusters also use. It is not a measured value.
 */
const madeSeconds = 90;

let emptied: Promise<void> | undefined;
const made = new Map<string, Promise<FaultCluster>>();

export function requireThree(): Promise<FaultCluster> {
  return required(three);
}

export function requireFive(): Promise<FaultCluster> {
  return required(five);
}

/** Creates a cluster in the same namespace. The caller must delete it. */
export async function makeFaultCluster(cluster: FaultCluster, spec: object = {}): Promise<void> {
  await requireOperator();
  emptied ??= empty();
  await emptied;
  const { name, nodes, shards, replicationFactor } = cluster;
  const failover = { promiseMilliseconds: testEnvironment().promiseMs };
  await makeCluster(
    namespace,
    name,
    { nodes, shards, replicationFactor, failover, ...spec },
    madeSeconds,
  );
}

function required(cluster: FaultCluster): Promise<FaultCluster> {
  const { name } = cluster;
  const making = made.get(name) ?? make(cluster);
  made.set(name, making);
  return making;
}

async function make(cluster: FaultCluster): Promise<FaultCluster> {
  await makeFaultCluster(cluster);
  const hosts = (await nodePods(namespace, cluster.name)).map(({ spec }) => spec.nodeName);
  if (new Set(hosts).size < 3) throw new Error(`the pods are on ${hosts.join(', ')} only`);
  return cluster;
}

/** Deletes the objects of an earlier run, if its cluster was kept. */
async function empty(): Promise<void> {
  await deleteNamespace(namespace, emptyMs);
  await makeNamespace(namespace);
}
