/** Judges the conditions of a cluster that is stopped by `spec.hibernate`. */
import { type NewCondition, newCondition } from '../condition-format.ts';
import { isRunning } from '../jobs/job-state.ts';
import { annotations } from '../object-names.ts';
import type { Context } from '../reconcile-context.ts';
import { isForeignClaim, keptClaims, usesVolume } from '../specs/volumes.ts';
import { isNewCluster } from './current-assignments.ts';
import { hasDeletedClaim } from './deleted-claims.ts';
import { isTerminating } from './pod-health.ts';

/**
 * True if the pods should stop, or have stopped. Pods without a volume would lose their data, so the
 * operator first replaces them. It also waits for a restore, because that never runs twice, for the repair
 * of Secrets and Leases, and for new volumes in the place of deleted ones.
 */
export function isHibernating(context: Context): boolean {
  const { cluster, observed, resolved, findings } = context;
  if (cluster.spec.hibernate !== true || resolved.persistence === undefined) return false;
  if (hasPodsWithoutSet(context) || awaitsFirstData(context)) return false;
  const isStopped = observed.statefulSet?.spec?.['replicas'] === 0;
  if (!isStopped && (cluster.spec.paused || resolved.problems.length > 0)) return false;
  if (!isStopped && (isRestoreDue(context) || findings.needsRunningNodes)) return false;
  if (!isStopped && observed.nodes.some((node) => hasDeletedClaim(observed, node))) return false;
  return observed.nodes.every(({ pod }) => pod === undefined || usesVolume(pod.spec));
}

/** A cluster can be available before its Job begins, and the cache can lack a new Job. */
function isRestoreDue({ findings: { restoreJob, awaitsRestore } }: Context): boolean {
  return restoreJob === undefined ? awaitsRestore === true : isRunning(restoreJob);
}

/** Only a StatefulSet can stop pods. */
function hasPodsWithoutSet({ observed: { statefulSet, nodes } }: Context): boolean {
  return statefulSet === undefined && nodes.some(({ pod }) => pod && !isTerminating(pod));
}

/** Only a new cluster adopts volumes or closes its Services for a restore. After a hibernation, it is not new. */
function awaitsFirstData({ cluster, observed, findings }: Context): boolean {
  return (
    isNewCluster(cluster) &&
    (cluster.spec.restoreFrom !== undefined ||
      cluster.metadata.annotations?.[annotations.adoptVolumes] !== undefined ||
      findings.foreignVolumes.length > 0 ||
      findings.apiErrors.length > 0 ||
      keptClaims(observed.claims).some((claim) => isForeignClaim(cluster, claim)))
  );
}

export function judgeHibernation({ observed }: Context): NewCondition[] {
  const pods = observed.nodes.filter(({ pod }) => pod !== undefined).length;
  const text = 'spec.hibernate is true. The data is on the volumes';
  return [
    newCondition('Ready', 'Hibernating', text),
    newCondition('Available', 'Hibernating', text),
    pods === 0
      ? newCondition('Progressing', 'Stable')
      : newCondition('Progressing', 'StoppingNodes', `${pods} pods are stopping`),
  ];
}
