/** The shared steps of the phases that delete a pod, so that the StatefulSet creates it again. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import { keyOf, type Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded, isApiError, type Preconditions } from '../object-api.ts';
import { awaitedSecretsText } from '../plan/awaited-secrets.ts';
import { findCutOffNodes } from '../plan/cut-off-nodes.ts';
import { planEvictions } from '../plan/evictions.ts';
import { isReady } from '../plan/pod-health.ts';
import { findSuspectMembers } from '../plan/unreachable-nodes.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';

interface Recreation {
  readonly reason: 'ReplacingNode' | 'SpreadingNodes';
  readonly message: string;
  /** Default: the UID of the pod. */
  readonly occasion?: string;
}

/** Whether a new pod would have its Secrets, and all nodes except `ignoredNode` can take over shards. */
export function canRecreatePod(context: Context, ignoredNode?: string): boolean {
  const own = context.observed.nodes.find(({ name }) => name === ignoredNode);
  // A pod that is not ready serves no clients, and the new template can be its repair.
  const suspects = own === undefined || isReady(own.pod) ? findSuspectMembers(context) : [];
  return (
    awaitedSecretsText(context) === undefined &&
    [...findCutOffNodes(context), ...suspects].every((node) => node === ignoredNode)
  );
}

/**
 * Records the event, and evicts or deletes the pod unless it has changed. The caller decides whether its data must survive.
 * Returns false if the pod must wait for the disruption budget, or for another pod.
 */
export async function recreatePod(context: Context, pod: Pod, event: Recreation): Promise<boolean> {
  const { cluster, tools, findings } = context;
  const { name, uid, resourceVersion } = pod.metadata;
  if (uid === undefined || resourceVersion === undefined) return true;
  await tools.events.record(cluster, { type: 'Normal', occasion: uid, ...event });
  if (isReady(pod)) {
    const isOpen = isBudgetOpen(context);
    if (isOpen && (await tryEviction(context, pod, { uid, resourceVersion }))) return true;
    const mustRetry = isOpen && addRefusalMs(context, event) < limits.refusedEvictionMs;
    if (mustRetry || (await hasOtherPodGone(context, pod))) {
      requestRecheck(findings, limits.evictionRetryMs);
      return false;
    }
  }
  await tryWrite(context, { kind: 'Pod', metadata: { name } }, () =>
    tools.api.delete(resourceTypes.Pod, keyOf(pod), { uid, resourceVersion }),
  );
  return true;
}

/** While the budget is open, a drain can evict another pod at any moment. Only the API server can decide which one goes. */
function isBudgetOpen(context: Context): boolean {
  const { maxUnavailable, blockers } = planEvictions(context);
  return maxUnavailable > 0 && blockers.length === 0;
}

/** Returns false if the eviction is refused or fails. Throws ApiError if the pod has changed. */
async function tryEviction(
  { tools }: Context,
  pod: Pod,
  preconditions: Preconditions,
): Promise<boolean> {
  // An eviction whose precondition fails still uses up the budget, for two minutes.
  const current = await tools.api.get(resourceTypes.Pod, keyOf(pod));
  if (current?.metadata.resourceVersion !== preconditions.resourceVersion) {
    throw new ApiError('Conflict', `Pod ${pod.metadata.name} has changed`);
  }
  try {
    await tools.api.evict(keyOf(pod), preconditions);
    return true;
  } catch (error) {
    if (!isApiError(error) || isApiError(error, 'Conflict', 'NotFound')) throw error;
    return false;
  }
}

/** Asks the API server, because no budget checks a deletion, and the cache can lack an eviction. */
async function hasOtherPodGone({ observed, tools }: Context, own: Pod): Promise<boolean> {
  const others = observed.nodes.flatMap(({ pod }) =>
    pod && isReady(pod) && pod.metadata.name !== own.metadata.name ? [pod] : [],
  );
  let hasGone = false;
  await eachBounded(others, limits.requestsAtOnce, async (pod) => {
    const current = (await tools.api.get(resourceTypes.Pod, keyOf(pod))) as Pod | undefined;
    if (current?.metadata.uid !== pod.metadata.uid || !isReady(current)) hasGone = true;
  });
  return hasGone;
}

/** Records a refusal, and returns the total time of refusals. It begins again when another pod goes or returns. */
function addRefusalMs({ cluster, observed, tools, nowMs }: Context, event: Recreation): number {
  const ready = observed.nodes.map(({ pod }) => (isReady(pod) ? pod?.metadata.uid : ''));
  const state = `${event.message} ${ready}`;
  return tools.history.recordRefusedEviction(cluster.metadata.uid, state, nowMs);
}
