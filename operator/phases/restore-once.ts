/** Fills a new cluster with the backup of `spec.restoreFrom`. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { checkOwnership, deleteOwnObject, tryWrite } from '../apply-object.ts';
import { buildRestoreJob, type RestoreSource } from '../jobs/backup-job.ts';
import { findAwaitedPod, findWriterObstacle } from '../jobs/filling-jobs.ts';
import { isRunning, readJobState } from '../jobs/job-state.ts';
import { asBackup } from '../jobs/rdbbackup.ts';
import { deletePendingJob, differsFromJob, explainStart } from '../jobs/write-jobs.ts';
import { type KubernetesObject, keyOf } from '../kubernetes-objects.ts';
import { isApiError, type View } from '../object-api.ts';
import { objectNames } from '../object-names.ts';
import { isOwn } from '../observe-cluster.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { explainRestoreWait, lacksRestore, wasRestored } from '../plan/judge-restore.ts';
import { imageOf } from '../plan/node-image.ts';
import { allNodesServe } from '../plan/serving-copies.ts';
import type { RDbCluster, SpecRestore } from '../rdbcluster.ts';
import type { Context } from '../reconcile-context.ts';
import { isClosedService } from '../specs/services.ts';

/** Adds the state of an unfinished restore to the findings. Call this before the other phases. */
export async function observeRestore(context: Context, view: View): Promise<void> {
  const { cluster, findings, tools } = context;
  if (wasRestored(cluster)) {
    findings.awaitsRestore = false;
    return;
  }
  const { namespace, name } = cluster.metadata;
  const { restoreJob } = objectNames(name);
  // A cache that lags must not close the Services again.
  const isClosed =
    (await hasClosedService(cluster, view)) && (await hasClosedService(cluster, tools.api));
  const isCancelled = isClosed && cluster.spec.restoreFrom === undefined;
  // The Services must not open because the cache lacks a new Job.
  const source = isCancelled ? tools.api : view;
  const job = await source.get(resourceTypes.Job, { namespace, name: restoreJob });
  // The Job of an earlier cluster with this name has filled only that one.
  if (job !== undefined && isOwn(cluster, job)) findings.restoreJob = job;
  findings.awaitedPod = await findAwaitedPod(cluster, view);
  // An application would miss keys, and its first write would make the Job refuse the cluster.
  // But a cluster that already serves must not lose its clients because somebody adds the field.
  findings.awaitsRestore = (isNewCluster(cluster) || isClosed) && lacksRestore(context);
  if (isCancelled && findings.awaitsRestore) findings.restoreObstacle = explainRestoreWait(context);
}

/** The status has the last state of a Service that somebody has deleted. */
async function hasClosedService(
  { metadata, status }: RDbCluster,
  source: Pick<View, 'get'>,
): Promise<boolean> {
  const key = { namespace: metadata.namespace, name: objectNames(metadata.name).clientService };
  const service = await source.get(resourceTypes.Service, key);
  return service === undefined ? status?.awaitsRestore === true : isClosedService(service);
}

export async function restoreOnce(context: Context, view: View): Promise<void> {
  const { cluster, findings, tools } = context;
  const { restoreFrom } = cluster.spec;
  const job = findings.restoreJob;
  if (wasRestored(cluster) || (job !== undefined && !isRunning(job))) return;
  if (restoreFrom === undefined) {
    if (job !== undefined) await cancelRestore(context, job);
    return;
  }
  const buildWanted = async (): Promise<KubernetesObject | undefined> => {
    const source = await findSource(context, view, restoreFrom);
    return source && buildRestoreJob(cluster, source, imageOf(context));
  };
  if (job === undefined) {
    const wanted = await buildWanted();
    if (wanted === undefined) return;
    findings.restoreObstacle = await findWriterObstacle(context, view);
    if (findings.restoreObstacle === undefined) await startJob(context, wanted);
    return;
  }
  const state = readJobState(job, await view.listOfCluster(resourceTypes.Pod, keyOf(cluster)));
  findings.restoreObstacle = await explainStart(context, state);
  if (findings.restoreObstacle === undefined) return;
  // A Job can't change, so it would keep a corrected mistake. A later reconcile creates the new one.
  const wanted = await buildWanted();
  if (wanted !== undefined && !differsFromJob(wanted, state)) return;
  const hasPod = state.pod !== undefined || Boolean(job.status?.['active']);
  await (hasPod ? deletePendingJob(tools, state) : cancelJob(context, job));
}

async function cancelRestore(context: Context, job: KubernetesObject): Promise<void> {
  const { uid = '', deletionTimestamp } = job.metadata;
  if (deletionTimestamp === undefined) {
    await context.tools.events.record(context.cluster, {
      reason: 'RestoreCancelled',
      type: 'Warning',
      message: 'spec.restoreFrom was removed, so the cluster can have only a part of the backup',
      occasion: uid,
    });
  }
  await cancelJob(context, job);
}

/** The Job stays until its pod is gone. Meanwhile it keeps the Services closed, and prevents another restore. */
async function cancelJob(context: Context, job: KubernetesObject): Promise<void> {
  await deleteOwnObject(context, resourceTypes.Job, job, { propagationPolicy: 'Foreground' });
}

/** Returns undefined if the RDbBackup of the spec has no backup yet, and adds this to the findings. */
async function findSource(
  { cluster, findings }: Context,
  view: View,
  { from, rdbBackup, backup, encryptionKey }: SpecRestore,
): Promise<RestoreSource | undefined> {
  if (from !== undefined) return { from, backup, encryptionKey };
  const { namespace } = cluster.metadata;
  const object = await view.get(resourceTypes.RDbBackup, { namespace, name: rdbBackup ?? '' });
  const { spec, status } = object === undefined ? {} : asBackup(object);
  // Its store can have backups of other clusters.
  const newest = backup ?? status?.lastSuccess?.backup;
  // An RDbBackup of this cluster waits for the restore. Without a status, only its store knows the newest one.
  const usesStore = spec?.cluster === cluster.metadata.name && status?.lastSuccess === undefined;
  if (spec !== undefined && (newest !== undefined || usesStore)) {
    return { from: spec.to, backup: newest, encryptionKey: spec.encryptionKey };
  }
  const problem = spec === undefined ? 'does not exist' : 'has no backup yet';
  findings.restoreObstacle =
    status?.lastSuccess === undefined
      ? `RDbBackup ${rdbBackup} ${problem}, and the restore waits for it`
      : `RDbBackup ${rdbBackup} lacks the name of its last backup, because the pod was deleted too early: set spec.restoreFrom.backup to the last name in its store before ${status.lastSuccess.time}`;
  return undefined;
}

/** Waits for a later reconcile until all shards have a leader, and all nodes are ready. */
async function startJob(context: Context, wanted: KubernetesObject): Promise<void> {
  const { observed, tools } = context;
  if (!allNodesServe(observed)) return;
  await tryWrite(context, wanted, async () => {
    try {
      await tools.api.create(resourceTypes.Job, wanted);
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
      // The cache can lag behind, or Kubernetes still deletes the Job of an earlier cluster.
      const known = await tools.api.get(resourceTypes.Job, keyOf(wanted));
      if (known !== undefined) checkOwnership(context, resourceTypes.Job, known);
    }
  });
}
