/** Judges the conditions of a cluster that is stopped by `spec.hibernate`. */
import { type NewCondition, newCondition } from '../condition-format.ts';
import { isRunning } from '../jobs/job-state.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { hasDeletedClaim } from './deleted-claims.ts';

/**
 * True if the pods should stop, or have stopped. Pods without a volume would lose their data, so the
 * operator first replaces them. It also waits for a restore, because that never runs twice, and for new
 * volumes in the place of deleted ones.
 */
export function isHibernating(context: Context): boolean {
  const { cluster, observed, resolved, findings } = context;
  if (cluster.spec.hibernate !== true || resolved.persistence === undefined) return false;
  const isStopped = observed.statefulSet?.spec?.['replicas'] === 0;
  if (!isStopped && isRunning(findings.restoreJob)) return false;
  if (!isStopped && observed.nodes.some((node) => hasDeletedClaim(observed, node))) return false;
  return observed.nodes.every(({ pod }) => pod === undefined || usesVolume(pod.spec));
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
