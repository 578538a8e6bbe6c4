/** Finds out whether the nodes keep an image of version 0.1, and what the spec can't ask of them. Pure. */
import type { JsonObject } from '../canonical-json.ts';
import type { Observed } from '../observe-cluster.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { certificateSecretOf } from '../specs/certificates.ts';
import { needsSeedInConfigMap, templateSpecIn } from '../specs/settings-mounts.ts';
import { containerImage, imageOf } from './node-image.ts';

type Input = Pick<Context, 'cluster' | 'observed' | 'tools'>;

/**
 * Nodes of version 0.1 refuse to start with an unknown setting. Their pods therefore keep their
 * template until they get another image. The operator's own image is known to be newer.
 */
export function isEarlierImage({ observed, tools }: Input, image: string): boolean {
  if (image === tools.image) return false;
  return podSpecsOf(observed).some(
    (spec) => needsSeedInConfigMap(spec) && containerImage(spec) === image,
  );
}

/** Returns an error of the spec if such nodes would ignore some of its fields, or fail to start with them. */
export function findVersionProblems(input: Input): string[] {
  const fields = isEarlierImage(input, imageOf(input)) ? listNewerFields(input.cluster) : [];
  if (fields.length === 0) return [];
  return [
    `nodes of version 0.1 can't apply ${fields.join(', ')}: undo the change, or copy the data into a new cluster`,
  ];
}

function listNewerFields(cluster: RDbCluster): string[] {
  const { spec } = cluster;
  const isUsed = {
    authentication: spec.authentication === 'Password',
    users: (spec.users ?? []).length > 0,
    tls: certificateSecretOf(cluster) !== undefined,
    persistence: spec.persistence?.mode === 'Log',
    'memory.whenFull': spec.memory.whenFull !== 'Refuse',
    compression: spec.compression.mode === 'Automatic',
    transactions: spec.transactions === 'PerSlot',
    notifyKeyspaceEvents: (spec.notifyKeyspaceEvents ?? '') !== '',
    'rebalance.maxBandwidth': spec.rebalance.maxBandwidth !== undefined,
    'service.externalHost': spec.service.externalHost !== undefined,
    'service.perNode': spec.service.perNode,
    'clients.subscriptionMebibytes': spec.clients?.subscriptionMebibytes !== undefined,
    'monitoring.perShardMetrics': spec.monitoring?.perShardMetrics === false,
    scriptLimitFactor: spec.scriptLimitFactor !== undefined,
    logLevel: (spec.logLevel ?? 'info') !== 'info',
  };
  return Object.entries(isUsed).flatMap(([field, used]) => (used ? [field] : []));
}

/** Returns the spec of the StatefulSet's template, and then that of each pod. */
export function podSpecsOf({ statefulSet, nodes }: Observed): readonly (JsonObject | undefined)[] {
  return [templateSpecIn(statefulSet), ...nodes.map(({ pod }) => pod?.spec)];
}
