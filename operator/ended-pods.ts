/**
 * Keeps the proof that the members of a hibernating cluster have ended, in an annotation of its StatefulSet. Otherwise an
 * operator that restarts could not know that nobody serves the shards any more. Each entry also names the member,
 * because new pods overwrite the node Leases before the shards continue.
 */
import { memberOf } from '@r-db/proto/lease-fields.ts';
import {
  annotationNames,
  endedIncarnations,
  formatNodeLease,
  memberText,
} from '@r-db/proto/leases.ts';
import { annotationOf, type KubernetesObject } from './kubernetes-objects.ts';
import { annotations } from './object-names.ts';
import type { Observed } from './observe-cluster.ts';
import type { Context } from './reconcile-context.ts';

/** Returns the annotation: `<member>=<UID of its pod>,...` for all members of Leases whose pods have certainly ended. */
export function formatEndedPods({ observed, cluster, tools: { history } }: Context): string {
  const members = [
    ...observed.nodes.flatMap(({ lease }) => lease?.content?.member ?? []),
    ...[...observed.shards.values()].flatMap(({ content }) => [
      ...(content?.inSync ?? []),
      ...(content?.eligible ?? []),
    ]),
  ];
  const entries = members.flatMap((member) => {
    const uid = history.podUidOf(cluster.metadata.uid, member);
    const hasEnded = uid !== undefined && history.hasPodEnded(cluster.metadata.uid, uid);
    return hasEnded ? `${memberText(member)}=${uid}` : [];
  });
  return [...new Set(entries)].sort().join();
}

/** Returns a new StatefulSet with the annotation. A cluster that wakes with other claims replaces the one that had it. */
export function addEndedPods(context: Context, statefulSet: KubernetesObject): KubernetesObject {
  const ended = formatEndedPods(context);
  if (ended === '') return statefulSet;
  const texts = { ...statefulSet.metadata.annotations, [annotations.endedPods]: ended };
  return { ...statefulSet, metadata: { ...statefulSet.metadata, annotations: texts } };
}

/** Adds the entries of the annotation to the history. */
export function recordEndedPods({ observed, cluster, tools: { history } }: Context): void {
  const text = observed.statefulSet && annotationOf(observed.statefulSet, annotations.endedPods);
  for (const entry of text?.split(',') ?? []) {
    const [name = '', uid] = entry.split('=');
    const member = memberOf(name);
    if (member === undefined || uid === undefined) continue;
    history.recordMember(cluster.metadata.uid, member, uid);
    history.recordClaimedEnd(cluster.metadata.uid, uid);
  }
}

/** Adds the pods to the history whose nodes have recorded their own end. The operator can have missed the kubelet's report. */
export function recordShutDownPods({ observed, cluster, tools }: Context): void {
  for (const { podUid } of listShutDownNodes(observed)) {
    tools.history.recordClaimedEnd(cluster.metadata.uid, podUid);
  }
}

/**
 * Call this when the annotation has the ends that nodes have recorded. With that record, the only member of a set would
 * continue by itself. The operator first checks the other volumes, because the Lease can be old (rule: recover-by-old-lease).
 */
export async function removeRecordedEnds({ observed, cluster, tools }: Context): Promise<void> {
  const store = tools.leases(cluster.metadata.namespace);
  for (const { lease, content, earlier } of listShutDownNodes(observed)) {
    const { annotations: texts, spec } = formatNodeLease({
      ...content,
      revision: content.revision + 1,
    });
    const ended = earlier.length === 0 ? null : earlier.join();
    await store.update(lease, { annotations: { ...texts, [annotationNames.ended]: ended }, spec });
  }
}

/** Returns the nodes without a pod whose last incarnation has recorded its end. `earlier`: the other ended ones. */
function listShutDownNodes({ nodes }: Observed) {
  return nodes.flatMap(({ pod, lease: observed }) => {
    if (pod !== undefined || observed?.content === undefined) return [];
    const { lease, content } = observed;
    const { member, podUid } = content;
    if (member === undefined || podUid === undefined) return [];
    const ended = endedIncarnations(lease);
    if (!ended.includes(member.incarnation)) return [];
    return [{ lease, content, podUid, earlier: ended.filter((one) => one !== member.incarnation) }];
  });
}
