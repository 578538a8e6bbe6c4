/**
 * Recreates an empty pod on a cordoned host, if the only copies of other pods wait for its room.
 * Otherwise a drain that begins with the host of one of those pods would never end.
 */
import { listCordonTaints } from '../hosts.ts';
import { limits } from '../limits.ts';
import { nodesOnCordonedHosts } from '../plan/evacuations.ts';
import { toleratesTaints } from '../plan/tolerations.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { confirmSurvival } from './confirm-survival.ts';
import { canRecreatePod, recreatePod } from './recreate-pod.ts';

export async function moveEmptyPod(context: Context): Promise<void> {
  const { findings, tools, nowMs } = context;
  const { pod } =
    nodesOnCordonedHosts(context).find((one) => one === findings.placement?.awaited) ?? {};
  if (pod === undefined || !findings.isComplete) return;
  const host = context.hosts.get(pod.spec?.nodeName ?? '');
  // Kubernetes could start each new pod on the same host.
  if (host === undefined || toleratesTaints(context.cluster, listCordonTaints(host))) return;
  const { name, uid } = pod.metadata;
  const sinceMs = tools.history.firstNoticedMs(`${uid} is empty`, nowMs);
  const leftMs = sinceMs + limits.emptyPodSparedMs - nowMs;
  if (leftMs > 0) return requestRecheck(findings, leftMs);
  if (!canRecreatePod(context)) return;
  if (!(await confirmSurvival(context, name))) return;
  await recreatePod(context, pod, {
    reason: 'ReplacingNode',
    message: `Deleting the empty pod ${name} on a cordoned host, so that a new one can take the data of other pods`,
  });
}
