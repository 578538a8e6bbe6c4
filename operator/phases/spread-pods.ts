/**
 * Recreates a pod whose host has too many pods of the cluster, so that Kubernetes starts it on a host
 * with fewer. This happens only while the cluster is at rest, and rarely. The scheduler can have
 * reasons to choose the same host again, for example a volume on that host. Then another pod is tried.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import { isBeingFilled } from '../jobs/filling-jobs.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { stayingNodes } from '../observe-cluster.ts';
import { findCrowdedPod } from '../plan/crowded-hosts.ts';
import { isReady } from '../plan/pod-health.ts';
import { copiesOf, findUnderReplicated } from '../plan/serving-copies.ts';
import {
  readSpreadAttempts,
  type SpreadAttempts,
  withSpreadAttempts,
} from '../plan/spread-attempts.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { confirmSurvival } from './confirm-survival.ts';
import { canRecreatePod, recreatePod } from './recreate-pod.ts';

export async function spreadPods(context: Context, view: View): Promise<void> {
  const { findings, nowMs } = context;
  const crowded = findCrowdedPod(context);
  findings.crowdedPod = crowded;
  const { statefulSet } = findings;
  if (crowded === undefined) return forgetMovedPods(context);
  if (crowded.isBound || statefulSet === undefined || !isAtRest(context)) return;
  const attempts = readSpreadAttempts(statefulSet);
  const leftMs = attempts.lastMs + limits.podSpreadMs - nowMs;
  if (leftMs > 0) return requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
  if (await isBeingFilled(context, view)) return;
  if (!(await confirmSurvival(context, crowded.node.name))) return;
  const { pod, name } = crowded.node;
  const hosts = new Map(crowded.bound).set(name, pod?.spec?.nodeName ?? '');
  // Without this mark, a pod that returns to the same host would be recreated again and again.
  if (!(await writeAttempts(context, { lastMs: nowMs, hosts })) || pod === undefined) return;
  const wasTried = await recreatePod(context, pod, {
    reason: 'SpreadingNodes',
    message: `Recreating pod ${name}, because ${crowded.from} has more pods of the cluster than ${crowded.to}`,
  });
  if (wasTried) return;
  // Each write of the mark causes a reconcile. So the next attempt must not be due at once.
  const lastMs = nowMs - limits.podSpreadMs + limits.evictionRetryMs;
  // Expired attempts must not return, because this time would make them count for another day.
  await writeAttempts(context, { lastMs, hosts: crowded.bound });
}

/** Their attempts have succeeded, so these pods can move again after the next drain. */
async function forgetMovedPods(context: Context): Promise<void> {
  const { lastMs, hosts } = readSpreadAttempts(context.findings.statefulSet);
  const stayed = [...hosts].filter(([node, host]) =>
    context.observed.nodes.some(({ name, pod }) => name === node && pod?.spec?.nodeName === host),
  );
  if (stayed.length === hosts.size || !isAtRest(context)) return;
  await writeAttempts(context, { lastMs, hosts: new Map(stayed) });
}

/** Returns false if nothing was written. */
async function writeAttempts(context: Context, attempts: SpreadAttempts): Promise<boolean> {
  const { findings, tools } = context;
  if (findings.statefulSet === undefined) return false;
  const marked = withSpreadAttempts(findings.statefulSet, attempts);
  const written = await tryWrite(context, marked, () =>
    tools.api.replace(resourceTypes.StatefulSet, marked),
  );
  if (written !== undefined) findings.statefulSet = written;
  return written !== undefined;
}

/** True if a pod can restart without any effect on clients or data. */
function isAtRest(context: Context): boolean {
  const { observed, cluster, findings } = context;
  const { running = [], waiting = [], problems = [] } = findings.placement ?? {};
  // The scheduler avoids the hosts of leaving pods, too. Those of a refused scale-in can stay for ever.
  const isShrinking =
    problems.length === 0 && observed.nodes.some(({ isLeaving, pod }) => isLeaving && pod);
  return (
    !isShrinking &&
    cluster.spec.replicationFactor > 1 &&
    findings.isComplete &&
    canRecreatePod(context) &&
    findings.replacement.kind === 'done' &&
    running.length + waiting.length === 0 &&
    stayingNodes(observed).every(({ pod }) => isReady(pod)) &&
    findUnderReplicated(observed, copiesOf(observed)).length === 0
  );
}
