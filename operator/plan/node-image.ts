/**
 * Chooses the image of the nodes. If the spec names none, nodes keep the last image with which all
 * of them were ready. So a user can undo a mistyped image by removing it, and an upgrade of the
 * operator restarts no node.
 */
import { annotationOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { annotations, nodeContainer } from '../object-names.ts';
import { type Observed, stayingNodes } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { wasNeverLed } from './current-assignments.ts';
import { cannotStartNode, isReady } from './pod-health.ts';

export function imageOf({
  cluster,
  observed,
  tools,
}: Pick<Context, 'cluster' | 'observed' | 'tools'>): string {
  return cluster.spec.image ?? cluster.status?.image ?? imageInUse(observed) ?? tools.image;
}

/**
 * For `status.image`. Returns the current image once every node is ready with it, and the previous
 * one until then.
 */
export function provenImage(context: Context): string | undefined {
  const { cluster, observed, findings } = context;
  const hash = findings.template?.hash;
  const isProven =
    hash !== undefined &&
    findings.isComplete &&
    observed.nodes.every(({ pod }) => pod === undefined || templateHashOf(pod) === hash) &&
    stayingNodes(observed).every(({ pod }) => isReady(pod));
  return isProven ? imageOf(context) : cluster.status?.image;
}

/**
 * Returns the image of a cluster that has no proven image yet. Prefers the StatefulSet's image,
 * unless only pods with an older one run. Returns undefined if no node ever served data, or if no
 * pod can start, as in an adoption of volumes with a mistyped image. Another image then loses nothing.
 */
function imageInUse(observed: Observed): string | undefined {
  const pods = observed.nodes.flatMap(({ pod }) => pod ?? []);
  if (pods.length > 0 && pods.every(cannotStartNode)) return undefined;
  const ready = observed.nodes.filter(({ pod }) => isReady(pod));
  const isRunning = ready.some(
    ({ pod }) => templateHashOf(pod) === templateHashOf(observed.statefulSet),
  );
  const [older] = ready;
  if (older !== undefined && !isRunning) return containerImage(older.pod?.spec);
  const contents = [...observed.shards.values()].map(({ content }) => content);
  const isNew =
    contents.length === observed.shardCount &&
    contents.every((content) => content !== undefined && wasNeverLed(content));
  const template = observed.statefulSet?.spec?.['template'] as Pick<KubernetesObject, 'spec'>;
  return isNew && !isRunning ? undefined : containerImage(template?.spec);
}

function templateHashOf(object: KubernetesObject | undefined): string | undefined {
  return object && annotationOf(object, annotations.templateHash);
}

export function containerImage(podSpec: KubernetesObject['spec']): string | undefined {
  const containers = podSpec?.['containers'] as readonly { name: string; image?: string }[];
  return containers?.find(({ name }) => name === nodeContainer)?.image;
}
