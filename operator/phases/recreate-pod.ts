/** The shared steps of the phases that delete a pod, so that the StatefulSet creates it again. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import { keyOf, type Pod } from '../kubernetes-objects.ts';
import { awaitedSecretsText } from '../plan/awaited-secrets.ts';
import { findCutOffNodes } from '../plan/cut-off-nodes.ts';
import type { Context } from '../reconcile-context.ts';

interface Recreation {
  readonly reason: 'ReplacingNode' | 'SpreadingNodes';
  readonly message: string;
  /** Default: the UID of the pod. */
  readonly occasion?: string;
}

/** Whether a new pod would have its Secrets, and all nodes except `ignoredNode` can take over shards. */
export function canRecreatePod(context: Context, ignoredNode?: string): boolean {
  return (
    awaitedSecretsText(context) === undefined &&
    findCutOffNodes(context).every((node) => node === ignoredNode)
  );
}

/** Records the event, and deletes the pod unless it has changed. The caller decides whether its data must survive. */
export async function recreatePod(context: Context, pod: Pod, event: Recreation): Promise<void> {
  const { cluster, tools } = context;
  const { name, uid, resourceVersion } = pod.metadata;
  if (uid === undefined || resourceVersion === undefined) return;
  await tools.events.record(cluster, { type: 'Normal', occasion: uid, ...event });
  await tryWrite(context, { kind: 'Pod', metadata: { name } }, () =>
    tools.api.delete(resourceTypes.Pod, keyOf(pod), { uid, resourceVersion }),
  );
}
