/**
 * Keeps Kubernetes from deleting running pods during an outage of their hosts. Policies and webhooks
 * can reject this update of every pod. So it is a separate write, and follows all repairs.
 * A refusal stops no other work, so it must not replace the reasons of conditions.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { namesText } from '../condition-format.ts';
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { eachBounded, isApiError } from '../object-api.ts';
import type { FailedRemoval } from '../observation-history.ts';
import { isReady } from '../plan/pod-health.ts';
import { withoutOutageLimits } from '../plan/tolerations.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { backoffMs } from '../work-queue.ts';

const refusalAdvice =
  'Allow the removal of tolerationSeconds, or list the taints of lost hosts in scheduling.tolerations (docs/operations.md)';
const withoutJitter = 0.5;

/**
 * Also runs while the spec is invalid, because pods restart then, too. It has its own backoff, because
 * that of the cluster would delay all repairs. A webhook that hangs would also delay each reconcile.
 */
export async function removeOutageLimits(context: Context): Promise<void> {
  const { cluster, observed, findings, tools } = context;
  if (cluster.spec.paused || observed.statefulSet === undefined) return;
  const { uid } = cluster.metadata;
  let failure = tools.history.findFailedRemoval(uid);
  if (failure === undefined || failure.retryAtMs <= tools.nowMs()) {
    failure = await tryRemoval(context, failure?.count ?? 0);
    tools.history.recordFailedRemoval(uid, failure);
  }
  if (failure === undefined) return;
  requestRecheck(findings, failure.retryAtMs - tools.nowMs());
  if (failure.count > limits.failuresUnreported) {
    findings.keptLimits = `The removal of tolerationSeconds from pods fails: ${failure.message}`;
  }
}

async function tryRemoval(context: Context, failures: number): Promise<FailedRemoval | undefined> {
  try {
    await updatePods(context);
    return undefined;
  } catch (error) {
    if (!isApiError(error)) throw error;
    const retryAtMs = context.tools.nowMs() + backoffMs(failures, withoutJitter);
    // Copy the slice, because V8 would otherwise keep the whole message in memory.
    const message = structuredClone(error.message.slice(0, limits.messageCharactersMax));
    return { count: failures + 1, retryAtMs, message };
  }
}

/** Throws ApiError if a retry may help. */
async function updatePods(context: Context): Promise<void> {
  const { cluster, observed, findings } = context;
  const refusals = new Map<string, string>();
  await eachBounded(observed.nodes, limits.requestsAtOnce, async ({ name, pod }) => {
    // While a pod starts, this write would often conflict with those of the kubelet.
    const changed = pod && isReady(pod) ? withoutOutageLimits(pod, cluster) : undefined;
    if (changed === undefined || refusals.size >= limits.similarRefusalsMax) return;
    const refusal = await writeTolerations(context, changed);
    if (refusal !== undefined) refusals.set(name, refusal);
  });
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
