/**
 * Finds out why nodes are not ready, from their pods and from Events. Also retries to create
 * missing pods every few seconds, because the StatefulSet controller soon waits for many minutes
 * between its own retries.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { rangesText, timeText } from '../condition-format.ts';
import type { EventWarning } from '../event-warnings.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type Pod,
} from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { eachBounded, isApiError } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import { isHibernating } from '../plan/judge-hibernation.ts';
import {
  isMarkedUnready,
  isReady,
  type NodeFault,
  podFault,
  runningSinceMs,
  waitingSinceMs,
} from '../plan/pod-health.ts';
import { neededNodes } from '../plan/remaining-nodes.ts';
import { startPatienceMs } from '../plan/start-progress.ts';
import { toleratesOutOfService } from '../plan/tolerations.ts';
import { findStartingLeaders } from '../plan/unready-leaders.ts';
import { type Context, isBlocked, requestRecheck } from '../reconcile-context.ts';
import { adviseOnDamage, explainClaim } from './explain-claim.ts';

export async function diagnoseNodes(context: Context): Promise<void> {
  const { observed, findings, cluster } = context;
  const missing = missingNodes(context);
  if (missing.length > 0) await explainMissingPods(context, missing);
  await eachBounded(observed.nodes, limits.requestsAtOnce, async ({ name, pod }) => {
    if (pod === undefined || isReady(pod)) return;
    const fault = await explainPod(context, pod);
    if (fault !== undefined) findings.nodeFaults.set(name, fault);
  });
  explainRejectedPods(context);
  findLastingFaults(context);
  if (missing.length > 0 && !cluster.spec.paused) await retryPodCreation(context);
}

/** The StatefulSet replaces a pod that the kubelet rejects at once. So no pod gets old enough to have a fault. */
function explainRejectedPods(context: Context): void {
  const { observed, tools, findings, nowMs } = context;
  if (observed.statefulSet === undefined || isHibernating(context)) return;
  for (const { name, pod } of neededNodes(observed)) {
    const rejection = tools.history.findRejection(observed.statefulSet, name);
    if (rejection === undefined || findings.nodeFaults.has(name)) continue;
    // An older pod was admitted, and may only need time for its image.
    if (pod !== undefined && nowMs - waitingSinceMs(pod) >= limits.podStartMs) continue;
    const text = `the kubelet rejects its pods: ${rejection}`;
    findings.nodeFaults.set(name, { reason: 'NodesUnhealthy', text });
  }
}

/** Scripts continue as soon as Progressing is false, so a fault that passes must not count. */
function findLastingFaults({ observed, cluster, tools, findings, nowMs }: Context): void {
  // A restarted operator doesn't know since when a fault exists.
  const wasBlocked = cluster.status?.conditions?.some(
    ({ type, reason }) => type === 'Progressing' && reason === 'Blocked',
  );
  for (const { name } of observed.nodes) {
    const fact = `${cluster.metadata.uid}/${name} has a fault`;
    if (!findings.nodeFaults.has(name)) {
      tools.history.forgetFact(fact);
      continue;
    }
    const leftMs = tools.history.firstNoticedMs(fact, nowMs) + limits.faultBlocksAfterMs - nowMs;
    if (leftMs <= 0 || wasBlocked) findings.hasLastingFault = true;
    else requestRecheck(findings, leftMs);
  }
}

/** Nodes whose pod has been missing for some seconds, although the StatefulSet exists. */
function missingNodes(context: Context): ObservedNode[] {
  const { observed, cluster, tools, findings, nowMs } = context;
  if (observed.statefulSet === undefined || isHibernating(context)) return [];
  return neededNodes(observed).filter(({ name, pod }) => {
    const fact = `${cluster.metadata.uid}/${name} has no pod`;
    if (pod !== undefined) {
      tools.history.forgetFact(fact);
      return false;
    }
    const leftMs = tools.history.firstNoticedMs(fact, nowMs) + limits.podMissingMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, leftMs);
    return leftMs <= 0;
  });
}

/** Returns why the operator doesn't raise the number of pods, or undefined if it does. */
function explainHold({ cluster, resolved, findings }: Context): string | undefined {
  if (cluster.spec.paused || resolved.problems.length > 0) {
    return 'the operator starts none while the spec is paused or invalid';
  }
  return isBlocked(findings) ? 'the operator starts none while it is blocked' : undefined;
}

async function explainMissingPods(
  context: Context,
  missing: readonly ObservedNode[],
): Promise<void> {
  const { observed, cluster, tools, findings, nowMs } = context;
  const { namespace, name } = keyOf(observed.statefulSet ?? cluster);
  const warnings = await tools.listWarnings({ kind: 'StatefulSet', namespace, name });
  const recent = warnings.filter(
    (one) => nowMs - one.lastMs < limits.warningAgeMaxMs && !hasRunSince(observed.nodes, one),
  );
  const hold = explainHold(context);
  const replicas = Number(observed.statefulSet?.spec?.['replicas']);
  for (const node of missing) {
    // The controller may not try to create other pods after the first refusal.
    const own = recent.find((warning) => namesPod(warning, node));
    const warning = own ?? recent[0];
    const refusal = warning === undefined ? explainSilentSet(observed) : refusalText(warning);
    const reason = node.ordinal >= replicas ? (hold ?? refusal) : refusal;
    findings.nodeFaults.set(node.name, { reason: 'PodsNotCreated', text: `no pod: ${reason}` });
  }
  requestRecheck(findings, limits.podRetryMs);
}

/** The controller emits no Event if the name of a pod is taken, and then creates no later pod. */
function explainSilentSet({ nodes, statefulSet }: Observed): string {
  const earlier = nodes.find(({ pod }) => {
    const owner = pod && controllerOf(pod);
    return owner !== undefined && owner.uid !== statefulSet?.metadata.uid;
  });
  return earlier === undefined
    ? 'its StatefulSet gives no reason'
    : `its StatefulSet waits for the end of ${earlier.name}, which belongs to an earlier one`;
}

const namesPod = ({ message }: EventWarning, { name }: ObservedNode): boolean =>
  message.includes(`Pod ${name} `);

/** True if the refused pod has renewed its Lease later. Then the cause of the refusal is gone. */
const hasRunSince = (nodes: readonly ObservedNode[], warning: EventWarning): boolean =>
  nodes.some(
    (node) => namesPod(warning, node) && (node.lease?.content?.renewTimeMs ?? 0) > warning.lastMs,
  );

/**
 * Extracts the reason from `create Pod demo-0 in StatefulSet demo failed error: pods "demo-0" is
 * forbidden: exceeded quota: …`.
 */
function refusalText({ message }: EventWarning): string {
  return message.replace(/^.*? failed error: /s, '').replace(/^pods "[^"]*" is forbidden: /, '');
}

/** Returns undefined while the pod is healthy or may still start. */
export async function explainPod(context: Context, pod: Pod): Promise<NodeFault | undefined> {
  const { tools, findings, nowMs } = context;
  const host = pod.spec?.nodeName;
  const state = context.hosts.get(host ?? '');
  const { text, uncertain, isOverdue = false, recheckInMs } = podFault(pod, nowMs);
  requestRecheck(findings, recheckInMs);
  // If the operator may not read Kubernetes nodes, only the pod shows that its host is lost.
  const seemsLost = isOverdue || (uncertain === 'late' && isMarkedUnready(pod));
  if (host !== undefined && (state?.isLost ?? seemsLost)) {
    const since = state === undefined ? '' : ` since ${timeText(state.sinceMs)}`;
    return { reason: 'HostsLost', text: hostText(host, since) + deletionText(pod) };
  }
  if (context.figures?.isolatedNodes?.has(pod.metadata.name)) {
    const advice = 'Check the network between the pods';
    return { reason: 'NodesUnhealthy', text: `not ready, because it reaches no leader. ${advice}` };
  }
  if (text === undefined) return undefined;
  const claimText = host === undefined ? await explainClaim(context, pod) : undefined;
  if (claimText !== undefined) return { reason: 'NodesUnhealthy', text: claimText };
  if (uncertain === undefined) {
    return { reason: 'NodesUnhealthy', text: adviseOnDamage(context, pod, text) };
  }
  if (uncertain === 'late' && context.figures?.fullStartingNodes?.has(pod.metadata.name)) {
    const advice = "If its copies don't fit, raise resources.limits.memory";
    return { reason: 'NodesUnhealthy', text: `${text}, and its memory is full. ${advice}` };
  }
  const leftMs = startPatienceMs(
    context.figures?.startProgress?.get(pod.metadata.uid ?? ''),
    nowMs,
  );
  if (leftMs > 0) {
    requestRecheck(findings, leftMs);
    return undefined;
  }
  const lackText = explainLackOfCopies(context, pod);
  if (lackText !== undefined) return { reason: 'NodesUnhealthy', text: lackText };
  const warnings = await tools.listWarnings({ kind: 'Pod', ...keyOf(pod) });
  const made = Date.parse(pod.metadata.creationTimestamp ?? '') || 0;
  // During an image pull, ignore older warnings. They may come from a temporary failure.
  const sinceMs = uncertain === 'early' ? Math.max(made, nowMs - limits.warningFreshMs) : made;
  const last = warnings.find((warning) => warning.lastMs >= sinceMs && !isObsolete(warning, pod));
  if (last === undefined && uncertain === 'early') return undefined;
  const why = last === undefined ? '' : `: ${last.reason}: ${last.message}`;
  return { reason: 'NodesUnhealthy', text: `${text}${why}` };
}

/** A starting node only gets ready when its shards accept writes. */
function explainLackOfCopies(context: Context, pod: Pod): string | undefined {
  const { observed, resolved } = context;
  const wanted = resolved.minInSyncReplicas;
  const lacksCopies = (shard: number): boolean => {
    const { inSync = [], assignment = [] } = observed.shards.get(shard)?.content ?? {};
    return inSync.length < Math.min(wanted, assignment.length);
  };
  const shards = [...findStartingLeaders(context)]
    .filter(([shard, leader]) => leader === pod.metadata.name && lacksCopies(shard))
    .map(([shard]) => shard);
  if (shards.length === 0) return undefined;
  return `not ready, because shards ${rangesText(shards)} have fewer than ${wanted} copies in sync. Repair the other nodes, or lower minInSyncReplicas`;
}

/** True if the pod has passed the step that failed. A container only starts with all of its volumes. */
function isObsolete({ reason, lastMs }: EventWarning, pod: Pod): boolean {
  if (reason === 'FailedScheduling') return pod.spec?.nodeName !== undefined;
  const isAboutVolume = reason === 'FailedMount' || reason === 'FailedAttachVolume';
  return isAboutVolume && lastMs <= (runningSinceMs(pod) ?? 0);
}

function hostText(host: string, since: string): string {
  return (
    `host ${host} does not answer${since}. Kubernetes starts the pod again only if the host comes back, or if you confirm ` +
    `that it is off: kubectl taint nodes ${host} node.kubernetes.io/out-of-service=nodeshutdown:NoExecute`
  );
}

/** Kubernetes only removes a pod from a host that is out of service after its deletion has begun. */
function deletionText(pod: Pod): string {
  const { name, namespace } = pod.metadata;
  return toleratesOutOfService(pod) ? ` && kubectl delete pod ${name} -n ${namespace}` : '';
}

/** Updates an annotation of the StatefulSet. Its controller reacts to any change at once. */
async function retryPodCreation({ findings, tools, nowMs }: Context): Promise<void> {
  const { statefulSet } = findings;
  if (statefulSet === undefined) return;
  const last = Date.parse(annotationOf(statefulSet, annotations.podRetry) ?? '') || 0;
  const leftMs = last + limits.podRetryMs - nowMs;
  if (leftMs > 0) return requestRecheck(findings, leftMs);
  const { metadata } = statefulSet;
  const changed: KubernetesObject = {
    ...statefulSet,
    metadata: {
      ...metadata,
      annotations: { ...metadata.annotations, [annotations.podRetry]: timeText(nowMs) },
    },
  };
  try {
    await tools.api.replace(resourceTypes.StatefulSet, changed);
  } catch (error) {
    // After a conflict nothing is left to do, because the other change has the same effect. Other
    // writes report other errors.
    if (!isApiError(error)) throw error;
  }
}
