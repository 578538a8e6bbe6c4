/**
 * Builds the permissions of the pods. They may only read and update the Leases of their cluster,
 * which the operator creates.
 */
import type { V1PolicyRule } from '@kubernetes/client-node';
import { nodeLeaseName, shardLeaseName } from '@r-db/proto/leases.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { objectNames } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import { buildOwnedObject } from './owned-object.ts';

export function buildServiceAccount(cluster: RDbCluster): KubernetesObject {
  return buildOwnedObject(cluster, {
    apiVersion: 'v1',
    kind: 'ServiceAccount',
    name: objectNames(cluster.metadata.name).serviceAccount,
    component: 'node',
    body: {},
  });
}

export interface LeaseNumbers {
  /** Ordinals of the nodes. */
  readonly ordinals: readonly number[];
  readonly shards: number;
  /** The pods can't change the Leases of shards. The default is false. */
  readonly areShardsReadOnly?: boolean;
}

/** RBAC can restrict get and update to names, but not list and watch. */
export function buildRole(cluster: RDbCluster, names: LeaseNumbers): KubernetesObject {
  const leases = { apiGroups: ['coordination.k8s.io'], resources: ['leases'] };
  const all = leaseNames(cluster, names);
  const byName = names.areShardsReadOnly
    ? [
        { verbs: ['get'], resourceNames: all },
        { verbs: ['update'], resourceNames: leaseNames(cluster, { ...names, shards: 0 }) },
      ]
    : [{ verbs: ['get', 'update'], resourceNames: all }];
  const rules: V1PolicyRule[] = [
    ...byName.map((rule) => ({ ...leases, ...rule })),
    { ...leases, verbs: ['list', 'watch'] },
  ];
  return buildOwnedObject(cluster, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'Role',
    name: objectNames(cluster.metadata.name).role,
    component: 'node',
    body: { rules },
  });
}

export function buildRoleBinding(cluster: RDbCluster): KubernetesObject {
  const names = objectNames(cluster.metadata.name);
  return buildOwnedObject(cluster, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'RoleBinding',
    name: names.roleBinding,
    component: 'node',
    body: {
      roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: names.role },
      subjects: [
        {
          kind: 'ServiceAccount',
          name: names.serviceAccount,
          namespace: cluster.metadata.namespace,
        },
      ],
    },
  });
}

function leaseNames(cluster: RDbCluster, { ordinals, shards }: LeaseNumbers): string[] {
  const { name } = cluster.metadata;
  return [
    ...ordinals.map((ordinal) => nodeLeaseName(name, ordinal)),
    ...Array.from({ length: shards }, (_, shard) => shardLeaseName(name, shard)),
  ];
}
