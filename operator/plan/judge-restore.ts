/** Judges the restore with which a cluster begins. */
import { type NewCondition, newCondition } from '../condition-format.ts';
import { describeWriterPod } from '../jobs/filling-jobs.ts';
import { isRunning, readJobState } from '../jobs/job-state.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';

/** Clusters without `spec.restoreFrom` don't have this condition. */
export function judgeRestore({ findings, cluster }: Context): NewCondition[] {
  if (cluster.spec.restoreFrom === undefined) return [];
  const { restoreJob: job, restoreObstacle } = findings;
  if (wasRestored(cluster) || hasEnded(job, 'complete')) {
    return [newCondition('Restored', 'RestoreComplete')];
  }
  if (!hasEnded(job, 'failed')) return [newCondition('Restored', 'Restoring', restoreObstacle)];
  const text = `Job ${job?.metadata.name} has failed, and its logs have the reason, unless its pod was deleted. If it has written no key, correct the cause and delete the Job. Otherwise remove spec.restoreFrom to keep the cluster as it is, or delete the cluster and its volume claims, and create it again, with more nodes if memory was full`;
  return [newCondition('Restored', 'RestoreFailed', text)];
}

/** True if the restore was complete before. Somebody can have deleted its Job since. */
export function wasRestored({ status }: RDbCluster): boolean {
  return (
    status?.conditions?.some((one) => one.type === 'Restored' && one.status === 'True') ?? false
  );
}

/**
 * True while `spec.restoreFrom` lacks keys, or an earlier Job can still write. A backup would then replace
 * good ones, and even the one that the restore needs.
 */
export function lacksRestore({ cluster, findings }: Context): boolean {
  const { restoreJob: job, awaitedPod } = findings;
  if (wasRestored(cluster) || hasEnded(job, 'complete')) return false;
  return cluster.spec.restoreFrom !== undefined || isRunning(job) || awaitedPod !== undefined;
}

/** Returns why clients, backups and imports wait for a restore. Undefined: they don't. */
export function explainRestoreWait(context: Context): string | undefined {
  if (!lacksRestore(context)) return undefined;
  if (context.cluster.spec.restoreFrom !== undefined) {
    return 'The cluster does not have all keys of spec.restoreFrom yet';
  }
  const { awaitedPod, restoreJob } = context.findings;
  return awaitedPod === undefined
    ? `Job ${restoreJob?.metadata.name} of a cancelled restore has not ended`
    : describeWriterPod(awaitedPod);
}

function hasEnded(job: KubernetesObject | undefined, how: 'complete' | 'failed'): boolean {
  return job !== undefined && readJobState(job, []).kind === how;
}
