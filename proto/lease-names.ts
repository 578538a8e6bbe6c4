/** Names, labels and annotations of Leases. */

export const labelNames = {
  cluster: 'rdb.dev/cluster',
  kind: 'rdb.dev/kind',
  name: 'app.kubernetes.io/name',
  instance: 'app.kubernetes.io/instance',
  component: 'app.kubernetes.io/component',
  managedBy: 'app.kubernetes.io/managed-by',
} as const;

export const annotationNames = {
  assignment: 'rdb.dev/assignment',
  inSync: 'rdb.dev/in-sync',
  eligible: 'rdb.dev/eligible',
  generation: 'rdb.dev/generation',
  revision: 'rdb.dev/revision',
  lastFailover: 'rdb.dev/last-failover',
  firstSlot: 'rdb.dev/first-slot',
  lastSlot: 'rdb.dev/last-slot',
  parent: 'rdb.dev/parent',
  splitEpoch: 'rdb.dev/split-epoch',
  recoverFrom: 'rdb.dev/recover-from',
  requestedMove: 'rdb.dev/requested-move',
  refusedMove: 'rdb.dev/refused-move',
  pinnedUntil: 'rdb.dev/pinned-until',
  addresses: 'rdb.dev/addresses',
  podUid: 'rdb.dev/pod-uid',
  ended: 'rdb.dev/ended-incarnations',
  version: 'rdb.dev/version',
  zone: 'rdb.dev/zone',
  host: 'rdb.dev/host',
} as const;

export const appName = 'r-db';
export const managedBy = 'r-db-operator';

/** A node renews its Lease every 20 s. The Lease counts as outdated after 60 s. */
export const nodeLeaseRenewMs = 20_000;
export const nodeLeaseDurationSeconds = 60;

export type LeaseKind = 'Node' | 'Shard';

export function nodeLeaseName(cluster: string, ordinal: number): string {
  return `${cluster}-node-${ordinal}`;
}

export function shardLeaseName(cluster: string, shard: number): string {
  return `${cluster}-shard-${shard}`;
}

/**
 * Returns the ordinal in the name of a node Lease of this cluster; undefined for any other name.
 */
export function nodeOfLeaseName(cluster: string, name: string): number | undefined {
  return numberAfter(`${cluster}-node-`, name);
}

/** Returns the shard in the name of a shard Lease of this cluster; undefined for any other name. */
export function shardOfLeaseName(cluster: string, name: string): number | undefined {
  return numberAfter(`${cluster}-shard-`, name);
}

/** Labels that select all Leases of one kind in a cluster. */
export function leaseSelector(cluster: string, kind: LeaseKind): Record<string, string> {
  return { [labelNames.cluster]: cluster, [labelNames.kind]: kind };
}

/** All labels of a Lease that the operator creates. */
export function leaseLabels(cluster: string, kind: LeaseKind): Record<string, string> {
  return {
    [labelNames.name]: appName,
    [labelNames.instance]: cluster,
    [labelNames.component]: kind.toLowerCase(),
    [labelNames.managedBy]: managedBy,
    ...leaseSelector(cluster, kind),
  };
}

function numberAfter(prefix: string, name: string): number | undefined {
  if (!name.startsWith(prefix)) return undefined;
  const digits = name.slice(prefix.length);
  return /^(0|[1-9][0-9]{0,8})$/.test(digits) ? Number(digits) : undefined;
}
