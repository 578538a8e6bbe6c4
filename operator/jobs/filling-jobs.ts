import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { labelNames } from '@r-db/proto/leases.ts';
import { keyOf, type Pod } from '../kubernetes-objects.ts';
import type { View } from '../object-api.ts';
import { objectNames } from '../object-names.ts';
import type { RDbCluster } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { importJobSuffix } from './import-job.ts';
import { isRunning, jobNameOf } from './job-state.ts';

/** True while a restore or an import runs. Its Job can fail if a pod ends. */
export async function isBeingFilled({ cluster }: Context, view: View): Promise<boolean> {
  const jobs = await view.listOfCluster(resourceTypes.Job, keyOf(cluster));
  return jobs.some((job) => {
    const component = job.metadata.labels?.[labelNames.component];
    return (component === 'restore' || component === 'import') && isRunning(job);
  });
}

/**
 * Returns a reason to wait if the pod of a restore or an import has not ended. It can outlive its Job.
 * Its old values could replace those of a new Job, and its end could end the pause of the source.
 * The wait has no limit. A pod on a lost host could otherwise return, and replace the writes of clients.
 */
export async function findWriterObstacle(
  { cluster }: Context,
  view: View,
): Promise<string | undefined> {
  const [pod] = await listWriterPods(cluster, view);
  return pod && describeWriterPod(pod.metadata.name);
}

/**
 * Returns the name of a pod that must end before clients connect: that of a restore, or that of an
 * import into a deleted cluster with this name. Other imports run beside clients.
 */
export async function findAwaitedPod(cluster: RDbCluster, view: View): Promise<string | undefined> {
  const { name, creationTimestamp = '' } = cluster.metadata;
  const pod = (await listWriterPods(cluster, view)).find(
    (one) =>
      jobNameOf(one) === objectNames(name).restoreJob ||
      Date.parse(one.metadata.creationTimestamp ?? '') < Date.parse(creationTimestamp),
  );
  return pod?.metadata.name;
}

/** After `--force`, the pod can still run on a host that is only cut off. */
export function describeWriterPod(name: string): string {
  return `Pod ${name} of an earlier Job can still write into the cluster. Delete it, but use --force only if its host is off`;
}

/** Returns the pods of restores and imports that have not ended. */
async function listWriterPods(cluster: RDbCluster, view: View): Promise<Pod[]> {
  const { restoreJob } = objectNames(cluster.metadata.name);
  const pods = (await view.listOfCluster(resourceTypes.Pod, keyOf(cluster))) as readonly Pod[];
  return pods.filter((pod) => {
    const job = jobNameOf(pod);
    const hasEnded = pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
    return !hasEnded && (job === restoreJob || job?.endsWith(importJobSuffix));
  });
}
