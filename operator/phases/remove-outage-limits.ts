/**
 * Keeps Kubernetes from deleting running pods during an outage of their hosts. Policies and webhooks
 * can reject this update of every pod. So it is a separate write, and follows all repairs.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { beginWriteSeries, recordRefusal } from '../apply-object.ts';
import { messageOf } from '../errors.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { eachBounded, isApiError } from '../object-api.ts';
import { isReady } from '../plan/pod-health.ts';
import { withoutOutageLimits } from '../plan/tolerations.ts';
import type { Context } from '../reconcile-context.ts';

const refusalAdvice =
  'Allow the removal of tolerationSeconds, or list the taints of lost hosts in scheduling.tolerations (docs/operations.md)';

/**
 * Also runs while the spec is invalid, because pods restart then, too. `failures` counts the
 * consecutive failed reconciles. Throws ApiError if a retry may help.
 */
export async function removeOutageLimits(context: Context, failures: number): Promise<void> {
  const { cluster, observed, findings } = context;
  if (cluster.spec.paused || observed.statefulSet === undefined) return;
  const mayWrite = beginWriteSeries(context);
  try {
    await eachBounded(observed.nodes, limits.requestsAtOnce, async ({ pod }) => {
      // While a pod starts, this write would often conflict with those of the kubelet.
      const changed = pod && isReady(pod) ? withoutOutageLimits(pod, cluster) : undefined;
      if (changed !== undefined && (await mayWrite())) await writeTolerations(context, changed);
    });
  } catch (error) {
    if (isApiError(error) && failures >= limits.failuresUnreported) {
      findings.apiErrors.push(messageOf(error));
    }
    throw error;
  }
}

async function writeTolerations(context: Context, pod: Pod): Promise<void> {
  try {
    await context.tools.api.replace(resourceTypes.Pod, pod);
  } catch (error) {
    // An earlier phase can have changed or deleted the pod. Each change causes another reconcile.
    if (isApiError(error, 'Conflict', 'NotFound')) return;
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
    recordRefusal(context, `${refusalAdvice}. Pod ${pod.metadata.name}`, error);
  }
}
