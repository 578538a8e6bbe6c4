/** Reads the leaders and the in-sync sets of all shards from their Leases. */

import { type KubernetesObject, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { apiServer, listObjects } from './api-server.ts';

export interface Shard {
  readonly shard: number;
  /** The incarnation that leads, such as `demo-0/ab12`. Undefined if there is none. */
  readonly leader: string | undefined;
  /** Incarnations that are in sync. */
  readonly inSync: readonly string[];
  /** Names of the assigned nodes. */
  readonly assignment: readonly string[];
  readonly epoch: number;
  readonly generation: number;
  /** Describes the last failover. Undefined before the first one. */
  readonly lastFailover: string | undefined;
}

interface Lease extends KubernetesObject {
  readonly spec?: { readonly holderIdentity?: string; readonly leaseTransitions?: number };
}

/** Returns the shards in the order of their numbers. */
export async function shardsOf(namespace: string, cluster: string): Promise<readonly Shard[]> {
  return (await leases(namespace, cluster, 'Shard'))
    .map(({ metadata, spec }): Shard => {
      const annotations = metadata?.annotations ?? {};
      return {
        shard: Number(/-shard-(\d+)$/.exec(metadata?.name ?? '')?.[1]),
        leader: spec?.holderIdentity || undefined,
        inSync: listOf(annotations[annotationNames.inSync]),
        assignment: listOf(annotations[annotationNames.assignment]),
        epoch: spec?.leaseTransitions ?? 0,
        generation: Number(annotations[annotationNames.generation]),
        lastFailover: annotations[annotationNames.lastFailover],
      };
    })
    .sort((a, b) => a.shard - b.shard);
}

/** Returns the running incarnations of a cluster's nodes, as their own Leases name them. */
export async function incarnationsOf(
  namespace: string,
  cluster: string,
): Promise<ReadonlySet<string>> {
  const found = await leases(namespace, cluster, 'Node');
  return new Set(found.flatMap(({ spec }) => spec?.holderIdentity || []));
}

/** Returns `demo-0` for `demo-0/ab12`. */
export function nodeOf(member: string | undefined): string {
  return member?.split('/')[0] ?? '';
}

/** Returns how many shards a node leads. */
export const ledBy = (shards: readonly Shard[], node: string): number =>
  shards.filter(({ leader }) => nodeOf(leader) === node).length;

/** Reads the Lease of the first shard. Throws KubernetesError if there is no answer in time. */
export async function readFirstShard(
  namespace: string,
  cluster: string,
  timeoutMs: number,
): Promise<void> {
  const name = `${cluster}-shard-0`;
  await apiServer().get(resourceTypes.Lease, { namespace, name }, { timeoutMs });
}

async function leases(namespace: string, cluster: string, kind: string): Promise<readonly Lease[]> {
  const labelSelector = `rdb.dev/cluster=${cluster},rdb.dev/kind=${kind}`;
  return await listObjects<Lease>('Lease', { namespace, labelSelector });
}

function listOf(text: string | undefined): readonly string[] {
  return text === undefined || text === '' ? [] : text.split(',');
}
