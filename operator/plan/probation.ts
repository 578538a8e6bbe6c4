/** A wrong template can end a pod after it was ready. So new pods must stay ready for some time before a good one goes. */
import type { Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import type { Replacement } from './plan-replacement.ts';
import { describeCrashes, isReady, waitingSinceMs } from './pod-health.ts';

/** Delays the next step of a rollout while a new pod is on probation. With one copy, the next pod then also keeps its data. */
export function awaitProbation(context: Context, replacement: Replacement): Replacement {
  const isNext = replacement.kind === 'replace' || replacement.kind === 'evacuate';
  if (!isNext || !isReady(replacement.node.pod)) return replacement;
  const { observed, findings, tools, nowMs } = context;
  const { outdated } = replacement;
  const minReadyMs = isUndo(context, outdated)
    ? 0
    : (context.cluster.spec.minReadySeconds ?? 0) * 1000;
  for (const { name, pod } of observed.nodes) {
    if (pod === undefined || !isReady(pod) || outdated.includes(name)) continue;
    const eviction = tools.history.findEviction(pod);
    const failure = eviction === undefined ? describeCrashes(pod) : `evicted: ${eviction}`;
    const durationMs = Math.max(minReadyMs, failure === undefined ? 0 : limits.unhealthyAfterMs);
    const leftMs = waitingSinceMs(pod) + durationMs - nowMs;
    // The clock of the pod's host can be ahead, which must not delay a rollout without a probation.
    if (durationMs === 0 || !(leftMs > 0)) continue;
    requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
    const probation = { node: name, durationMs, failure };
    return { kind: 'wait', outdated, underReplicated: [], probation };
  }
  return replacement;
}

/** True if a pod has had the wanted template since before all outdated pods were created. */
function isUndo({ observed }: Context, outdated: readonly string[]): boolean {
  const firstCreatedMs = (isOutdated: boolean): number =>
    Math.min(
      ...observed.nodes.flatMap(({ name, pod }) =>
        pod !== undefined && outdated.includes(name) === isOutdated ? createdMs(pod) : [],
      ),
    );
  return firstCreatedMs(false) < firstCreatedMs(true);
}

const createdMs = ({ metadata }: Pod): number => Date.parse(metadata.creationTimestamp ?? '');
