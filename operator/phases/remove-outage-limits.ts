/**
 * Keeps Kubernetes from deleting running pods during an outage of their hosts. Policies and webhooks
 * can reject this update of every pod. So it is a separate write, and follows all repairs.
 * A refusal stops no other work, so it must not replace the reasons of conditions.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { namesText } from '../condition-format.ts';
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
  const refusals = new Map<string, string>();
  try {
    await eachBounded(observed.nodes, limits.requestsAtOnce, async ({ name, pod }) => {
      // While a pod starts, this write would often conflict with those of the kubelet.
      const changed = pod && isReady(pod) ? withoutOutageLimits(pod, cluster) : undefined;
      if (changed === undefined || refusals.size >= limits.similarRefusalsMax) return;
      const refusal = await writeTolerations(context, changed);
      if (refusal !== undefined) refusals.set(name, refusal);
    });
  } catch (error) {
    if (isApiError(error) && failures >= limits.failuresUnreported) {
      findings.apiErrors.push(messageOf(error));
    }
    throw error;
  }
  // One policy usually refuses all pods, so the message contains only the first reason.
  const names = [...refusals.keys()].sort();
  const first = refusals.get(names[0] ?? '');
  if (first !== undefined) findings.keptLimits = `${refusalAdvice}. ${namesText(names)}: ${first}`;
}

/** Returns the reason if the API server rejects the pod, or stores it with a limit again. */
async function writeTolerations(context: Context, pod: Pod): Promise<string | undefined> {
  const { cluster, tools, nowMs } = context;
  const fact = `${pod.metadata.uid} has its limit again`;
  const restoredMs = tools.history.findNoticedMs(fact) ?? Number.NEGATIVE_INFINITY;
  if (nowMs - restoredMs >= limits.restoredLimitRetryMs) {
    tools.history.forgetFact(fact);
    try {
      const stored = (await tools.api.replace(resourceTypes.Pod, pod)) as Pod;
      if (withoutOutageLimits(stored, cluster) === undefined) return undefined;
    } catch (error) {
      // An earlier phase can have changed or deleted the pod. Each change causes another reconcile.
      if (isApiError(error, 'Conflict', 'NotFound')) return undefined;
      if (isApiError(error, 'Forbidden', 'Invalid')) return error.message;
      throw error;
    }
    tools.history.firstNoticedMs(fact, nowMs);
  }
  return 'a webhook or a policy restores tolerationSeconds';
}
