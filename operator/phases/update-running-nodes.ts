/**
 * Updates running nodes without a restart. Writes their host and zone into their Leases, since pods
 * can't see these. Patches labels and annotations of spec.podMetadata onto the pods.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { recordRefusal, tryWrite } from '../apply-object.ts';
import { annotationOf, type Pod } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { mergeTexts, parseMetadataNames } from '../metadata-names.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import { isTerminating } from '../plan/pod-health.ts';
import type { Context } from '../reconcile-context.ts';
import type { PodTemplate } from '../specs/pod-template.ts';

export async function updateRunningNodes(context: Context): Promise<void> {
  const { observed, findings } = context;
  await eachBounded(observed.nodes, limits.requestsAtOnce, (node) =>
    updateNodeLease(context, node),
  );
  const { template, statefulSet } = findings;
  if (template === undefined || statefulSet === undefined) return;
  await eachBounded(observed.nodes, limits.requestsAtOnce, async ({ pod }) => {
    if (pod === undefined || isTerminating(pod)) return;
    const changed = withMetadata(pod, template);
    if (changed === undefined) return;
    await tryWrite(context, changed, () => context.tools.api.replace(resourceTypes.Pod, changed));
  });
}

async function updateNodeLease(context: Context, { pod, lease }: ObservedNode): Promise<void> {
  const host = pod?.spec?.nodeName;
  if (host === undefined || lease?.content === undefined) return;
  const before = lease.content;
  // If the operator may not read zones, keep a zone that somebody has set for this host.
  const known = host === before.host ? before.zone : undefined;
  const zone = context.hosts.get(host)?.zone ?? known;
  if (host === before.host && zone === before.zone) return;
  const store = context.tools.leases(context.cluster.metadata.namespace);
  const change = {
    annotations: { [annotationNames.host]: host, [annotationNames.zone]: zone ?? null },
  };
  const outcome = await store.update(lease.lease, change);
  if (outcome.kind === 'won') return;
  const { message } = outcome;
  if (outcome.kind === 'refused' && outcome.reason === 'Forbidden') {
    return recordRefusal(context, `Lease ${lease.lease.name}`, new ApiError('Forbidden', message));
  }
  throw new ApiError('Conflict', message);
}

/** Returns the pod with the wanted metadata, or undefined if nothing changes. */
export function withMetadata(pod: Pod, template: PodTemplate): Pod | undefined {
  const before = parseMetadataNames(annotationOf(pod, annotations.podMetadata));
  // These describe the template with which a pod was created.
  const {
    [annotations.templateHash]: _1,
    [annotations.restartedAt]: _2,
    ...wantedTexts
  } = template.metadata.annotations;
  const labels = mergeTexts(pod.metadata.labels, before.labels, template.metadata.labels);
  const texts = mergeTexts(pod.metadata.annotations, before.annotations, wantedTexts);
  if (labels === undefined && texts === undefined) return undefined;
  return {
    ...pod,
    metadata: {
      ...pod.metadata,
      labels: labels ?? pod.metadata.labels ?? {},
      annotations: texts ?? pod.metadata.annotations ?? {},
    },
  };
}
