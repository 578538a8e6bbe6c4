/** A small cluster for tests of autoscaling. */
import type { ObjectReference } from '@r-db/kubernetes/resources.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from './api-server.ts';

/** The operator waits up to 150 s before it adds a node, and other tests share the processors. */
export const scaledMs = 270_000;
export const scaledSpec = {
  ...{ nodes: 2, shards: 12, replicationFactor: 2, minInSyncReplicas: 1 },
  resources: { requests: { cpu: '100m', memory: '256Mi' }, limits: { memory: '512Mi' } },
};

interface Scaled {
  readonly spec: { readonly nodes: number };
  readonly status: {
    readonly nodes: number;
    readonly readyNodes: number;
    readonly targetNodes: number;
    readonly autoscaling?: { readonly lastChange?: string };
  };
}

export function readScaled(cluster: ObjectReference): Promise<Scaled> {
  return readObject<Scaled>('RDbCluster', cluster);
}

/** Resolves when the cluster has this number of ready nodes, and wants no other number. */
export async function waitForNodes(cluster: ObjectReference, nodes: number): Promise<void> {
  await waitUntil(`${cluster.name} has ${nodes} nodes`, scaledMs, async () => {
    const { status } = await readScaled(cluster);
    return [status.nodes, status.readyNodes, status.targetNodes].every((one) => one === nodes);
  });
}
