/** Builds the ConfigMap `<cluster>-config`, with the settings that running nodes reload. */
import { formatExternalAddresses } from '@r-db/proto/external-addresses.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { hashSeedEntry, objectNames } from '../object-names.ts';
import { unitsRoundedUp } from '../quantity.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Resolved } from '../resolve-spec.ts';
import { tlsSetting } from './certificates.ts';
import { buildOwnedObject } from './owned-object.ts';
import { userSetting } from './passwords.ts';

export const minInSync = 'RDB_MIN_IN_SYNC_REPLICAS';
export const externalAddressEntry = 'RDB_EXTERNAL_ADDRESSES';

/** Fields of a resolved spec that nodes reload. */
export type Reloadable = Pick<Resolved, 'totalLoss' | 'minInSyncReplicas' | 'externalAddresses'>;

/**
 * Returns the reloadable settings, by the name of the node's setting. Each one is a file in the
 * pods.
 */
export function settingFiles(
  cluster: Pick<RDbCluster, 'spec' | 'status'>,
  resolved: Reloadable,
): Record<string, string> {
  const { spec } = cluster;
  const { maxBandwidth } = spec.rebalance;
  const { notifyKeyspaceEvents: events = '' } = spec;
  const bandwidth = maxBandwidth === undefined ? undefined : unitsRoundedUp(maxBandwidth);
  return {
    ...(spec.logLevel === undefined ? {} : { RDB_LOG_LEVEL: spec.logLevel }),
    ...(spec.monitoring?.perShardMetrics === false ? { RDB_PER_SHARD_METRICS: 'false' } : {}),
    // Without a limit, the file is missing, because older nodes don't know this setting.
    ...(bandwidth === undefined
      ? {}
      : { RDB_COPY_BANDWIDTH: String(Math.min(bandwidth, limits.copyBandwidthBytesMax)) }),
    // The same applies here.
    ...(spec.compression.mode === 'Automatic' ? { RDB_COMPRESSION: 'Automatic' } : {}),
    ...(spec.transactions === 'PerSlot' ? { RDB_TRANSACTIONS: 'PerSlot' } : {}),
    ...(events === '' ? {} : { RDB_NOTIFY_KEYSPACE_EVENTS: events }),
    ...(resolved.externalAddresses === undefined
      ? {}
      : { [externalAddressEntry]: formatExternalAddresses(resolved.externalAddresses) }),
    [minInSync]: String(resolved.minInSyncReplicas),
    RDB_PROMISE_MILLISECONDS: String(spec.failover.promiseMilliseconds),
    RDB_TOTAL_LOSS: resolved.totalLoss,
    RDB_WHEN_FULL: spec.memory.whenFull,
    ...userSetting(cluster),
    ...tlsSetting(spec),
  };
}

/** `seed`: the hash seed, if pods of version 0.1 still need it here. */
export function buildConfigMap(
  cluster: RDbCluster,
  files: Readonly<Record<string, string>>,
  seed?: string,
): KubernetesObject {
  const old = seed === undefined ? {} : { [hashSeedEntry]: seed };
  return buildOwnedObject(cluster, {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    name: objectNames(cluster.metadata.name).configMap,
    component: 'config',
    body: { data: { ...old, ...files } },
  });
}

/** Returns the current value of a setting. */
export function settingIn(
  configMap: KubernetesObject | undefined,
  name: string,
): string | undefined {
  return configMap?.data?.[name];
}

/** Returns the hash seed that version 0.1 keep in the ConfigMap. */
export function seedOf(configMap: KubernetesObject | undefined): string | undefined {
  const seed = configMap?.data?.[hashSeedEntry];
  return seed !== undefined && /^[0-9a-f]{16}$/.test(seed) ? seed : undefined;
}
