/** Creates and deletes the Jobs of backups, imports and restores. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type Pod,
} from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { isApiError } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { explainPod } from '../phases/diagnose-nodes.ts';
import { type Context, requestRecheck, type Tools } from '../reconcile-context.ts';
import { createdMs, type JobState } from './job-state.ts';

/** Returns why the API server refuses the Job. Undefined: it exists. */
export async function createJob(tools: Tools, job: KubernetesObject): Promise<string | undefined> {
  try {
    await tools.api.create(resourceTypes.Job, job);
    return undefined;
  } catch (error) {
    if (isApiError(error, 'Forbidden', 'Invalid')) return error.message;
    if (!isApiError(error, 'AlreadyExists')) throw error;
  }
  // The cache can lag behind.
  const known = await tools.api.get(resourceTypes.Job, keyOf(job));
  if (controllerOf(known ?? job)?.uid === controllerOf(job)?.uid) return undefined;
  return `Job ${job.metadata.name} has another owner: delete it, or choose another name`;
}

/** Kubernetes ends the pods of the Job, too. */
export async function deleteJob(tools: Tools, job: KubernetesObject): Promise<void> {
  const { uid, resourceVersion, deletionTimestamp } = job.metadata;
  if (deletionTimestamp !== undefined || uid === undefined || resourceVersion === undefined) return;
  try {
    await tools.api.delete(resourceTypes.Job, keyOf(job), { uid, resourceVersion });
  } catch (error) {
    // A policy that protects this Job must not stop other backups and imports.
    if (!isApiError(error, 'Forbidden', 'Invalid')) throw error;
  }
}

/** Whether the Job was built from other settings than `wanted`. */
export const differsFromJob = (wanted: KubernetesObject, { job }: JobState): boolean =>
  annotationOf(job, annotations.appliedHash) !== annotationOf(wanted, annotations.appliedHash);

/** Deletes the Job if its pod has not started. The cache can lag behind that start. */
export async function deletePendingJob(tools: Tools, { job, pod }: JobState): Promise<void> {
  const current = pod && ((await tools.api.get(resourceTypes.Pod, keyOf(pod))) as Pod | undefined);
  if (current?.status?.phase === 'Pending') await deleteJob(tools, job);
}

/** Returns why the pod of a running Job does not start. Undefined: it runs, or may still start. */
export async function explainStart(
  context: Context,
  { job, pod }: JobState,
): Promise<string | undefined> {
  if (pod === undefined) return await explainMissingPod(context, job);
  const isStarting = (pod.status?.phase ?? 'Pending') === 'Pending';
  const fault = isStarting ? await explainPod(context, pod) : undefined;
  return fault && `Pod ${pod.metadata.name}: ${fault.text}`;
}

/** A quota or a webhook, for example, refuses the pod. Only an Event of the Job has the reason. */
async function explainMissingPod(
  { tools, findings, nowMs }: Context,
  job: KubernetesObject,
): Promise<string | undefined> {
  const leftMs = createdMs(job) + limits.podMissingMs - nowMs;
  if (leftMs > 0) {
    requestRecheck(findings, leftMs);
    return undefined;
  }
  const [last] = await tools.listWarnings({ kind: 'Job', ...keyOf(job) });
  // Each attempt has another name for the pod, which would change the status without need.
  const reason = last?.message.replace(/^Error creating: (pods "[^"]*" is forbidden: )?/, '');
  return reason && `Job ${job.metadata.name} has no pod: ${reason}`;
}
