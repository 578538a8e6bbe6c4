/**
 * Makes the backups that users describe as RDbBackups. Each one is a Job, which the RDbBackup owns. Its
 * status contains the results, so old Jobs can go.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { canonicalJson, type Json } from '../canonical-json.ts';
import { type NewCondition, timeText } from '../condition-format.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type ObjectKey,
} from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { isHibernating } from '../plan/judge-hibernation.ts';
import { explainRestoreWait } from '../plan/judge-restore.ts';
import { imageOf } from '../plan/node-image.ts';
import { ledShards } from '../plan/serving-copies.ts';
import { findLeadersOnLostHosts } from '../plan/unready-leaders.ts';
import { type Context, requestRecheck, type Tools } from '../reconcile-context.ts';
import { backupJobName, buildBackupJob } from './backup-job.ts';
import { backupCondition } from './backup-reasons.ts';
import { hasLoginsOfJobs } from './job-pod.ts';
import { createdMs, type JobState, readJobState } from './job-state.ts';
import {
  type BackupResults,
  backupDeadline,
  buildBackupStatus,
  type JudgedBackup,
  nextBackup,
  readResults,
} from './judge-backup.ts';
import { asBackup, type BackupFailure, type RDbBackup } from './rdbbackup.ts';
import { storeKey } from './store-access.ts';
import {
  createJob,
  deleteJob,
  deletePendingJob,
  differsFromJob,
  explainStart,
} from './write-jobs.ts';

/** An RDbBackup with its Jobs, newest first. */
interface ObservedBackup {
  readonly backup: RDbBackup;
  readonly jobs: readonly KubernetesObject[];
  readonly states: readonly JobState[];
  readonly results: BackupResults;
  /** The Job that is not complete. */
  readonly running: JobState | undefined;
  /** The name of a Job that was deleted before it could start. Its backup is still due. */
  readonly pendingJob: string | undefined;
}

export async function runBackups(context: Context, view: View): Promise<void> {
  const backups = await observeBackups(context.tools, view, keyOf(context.cluster));
  for (const observed of backups) {
    const { backup, results, jobs } = observed;
    const judged = await runBackup(context, observed, backups);
    await reportBackup(context.tools, backup, judged);
    await deleteOldJobs(context.tools, jobs);
    context.findings.backups.push({
      name: backup.metadata.name,
      successMs: results.lastSuccess && Date.parse(results.lastSuccess.time),
      deadlineMs: isHibernating(context) ? undefined : backupDeadline(backup, results),
    });
  }
}

/** Reports that a cluster is missing, and ends its Jobs. Its backups stay in their stores. */
export async function endBackups(tools: Tools, view: View, key: ObjectKey): Promise<void> {
  const backups = await observeBackups(tools, view, key);
  const text = `RDbCluster ${key.name} does not exist in this namespace: create it, or delete this RDbBackup`;
  for (const { backup, jobs, states, results, pendingJob } of backups) {
    const unfinished = jobs.filter((_, index) => states[index]?.kind === 'running');
    const time = timeText(tools.nowMs());
    const { lastStartTime } = backup.status ?? {};
    await reportBackup(tools, backup, {
      ...results,
      ...(unfinished.length > 0 && { lastFailure: { time, reason: 'the cluster was deleted' } }),
      ...(lastStartTime === undefined ? {} : { lastStartTime }),
      ...(pendingJob === undefined ? {} : { pendingJob }),
      running: backupCondition('Running', 'ClusterMissing', text),
    });
    for (const job of unfinished) await deleteJob(tools, job);
  }
}

async function observeBackups(
  tools: Tools,
  view: View,
  cluster: ObjectKey,
): Promise<ObservedBackup[]> {
  const backups = (await view.listOfCluster(resourceTypes.RDbBackup, cluster))
    .map(asBackup)
    // Kubernetes deletes their Jobs.
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .sort((left, right) => (orderOf(left) < orderOf(right) ? -1 : 1));
  if (backups.length === 0) return [];
  const jobs = await view.listOfCluster(resourceTypes.Job, cluster);
  const pods = await view.listOfCluster(resourceTypes.Pod, cluster);
  return await Promise.all(
    backups.map(async (backup) => {
      const cached = jobs.filter((job) => controllerOf(job)?.uid === backup.metadata.uid);
      const { current, pendingJob, ...lost } = await confirmJobs(tools, backup, cached);
      const own = current.toSorted((left, right) => createdMs(right) - createdMs(left));
      const states = own.map((one) => readJobState(one, pods));
      const running = states.find(({ kind }) => kind === 'running');
      const results = { ...readResults(backup.status ?? {}, states), ...lost };
      return { backup, jobs: own, states, running, results, pendingJob };
    }),
  );
}

/** The oldest first. */
const orderOf = ({ metadata }: RDbBackup): string =>
  `${metadata.creationTimestamp} ${metadata.name}`;

const reportedReason = ({ status }: RDbBackup): string | undefined =>
  status?.conditions?.find(({ type }) => type === 'Running')?.reason;

interface ConfirmedJobs {
  readonly current: readonly KubernetesObject[];
  readonly pendingJob?: string;
  readonly lastFailure?: BackupFailure;
}

/**
 * Reads the unfinished Job of the status from the API server, if the cache can lag behind its creation or replacement.
 * If it is gone, nothing else shows that its backup has failed, or is still due.
 */
async function confirmJobs(
  tools: Tools,
  backup: RDbBackup,
  cached: readonly KubernetesObject[],
): Promise<ConfirmedJobs> {
  const { metadata, status } = backup;
  const name = status?.pendingJob ?? status?.job;
  const others = cached.filter((one) => one.metadata.name !== name);
  const isPending = status?.pendingJob !== undefined || reportedReason(backup) === 'CannotStart';
  const isMissing = reportedReason(backup) === 'Running' && others.length === cached.length;
  if (name === undefined || !(isPending || isMissing)) return { current: cached };
  const job = await tools.api.get(resourceTypes.Job, { namespace: metadata.namespace, name });
  if (job !== undefined) return { current: [job, ...others] };
  if (isPending) return { current: others, pendingJob: name };
  const reason = `somebody deleted Job ${name} before it was complete`;
  return { current: others, lastFailure: { time: timeText(tools.nowMs()), reason } };
}

/** Starts a Job if a backup is due and nothing prevents it. */
async function runBackup(
  context: Context,
  observed: ObservedBackup,
  all: readonly ObservedBackup[],
): Promise<JudgedBackup> {
  const { tools, findings, nowMs } = context;
  const { backup, jobs, running, results, pendingJob } = observed;
  const [newest] = jobs;
  const lastStartMs = Math.max(
    newest === undefined ? 0 : createdMs(newest),
    Date.parse(backup.status?.lastStartTime ?? '') || 0,
  );
  const job = newest?.metadata.name ?? backup.status?.job;
  const judged = {
    ...results,
    ...(lastStartMs > 0 && { lastStartTime: timeText(lastStartMs) }),
    ...(job === undefined ? {} : { job }),
    ...(pendingJob === undefined ? {} : { pendingJob }),
  };
  const { dueMs: nextMs, problem } = nextBackup(backup, lastStartMs || undefined);
  const dueMs = pendingJob === undefined ? nextMs : Math.min(lastStartMs, nowMs);
  if (running !== undefined) {
    return { ...judged, running: await judgeRunning(context, backup, running) };
  }
  if (backup.spec.suspend) {
    return { ...judged, running: backupCondition('Running', 'Suspended') };
  }
  if (problem !== undefined) {
    const text = `spec.schedule "${backup.spec.schedule}" is invalid: ${problem}`;
    return { ...judged, running: backupCondition('Running', 'ScheduleInvalid', text) };
  }
  const rival = findRival(backup, all);
  if (rival !== undefined) {
    const text = `RDbBackup ${rival} already writes backups of this cluster to the same place: create this one again with another s3.prefix or claimName`;
    return { ...judged, running: backupCondition('Running', 'StoreInUse', text) };
  }
  if (dueMs === undefined) return { ...judged, running: backupCondition('Running', 'Idle') };
  if (dueMs > nowMs) {
    requestRecheck(findings, dueMs - nowMs);
    const nextTime = timeText(dueMs);
    return { ...judged, nextTime, running: backupCondition('Running', 'Idle') };
  }
  const obstacle = findObstacle(context, backup, all) ?? findLoginObstacle(context, dueMs);
  if (obstacle !== undefined) {
    return { ...judged, running: backupCondition('Running', 'Waiting', obstacle) };
  }
  const name = pendingJob ?? backupJobName(backup, dueMs);
  const wanted = buildBackupJob(context.cluster, backup, { image: imageOf(context), name });
  const refusal = await createJob(tools, wanted);
  if (refusal !== undefined) {
    return { ...judged, running: backupCondition('Running', 'JobRefused', refusal) };
  }
  // This reconcile observed the others before. They must not start a Job with the same store now.
  Object.assign(observed, { running: readJobState(wanted, []) });
  return {
    ...results,
    job: name,
    lastStartTime: timeText(nowMs),
    running: backupCondition('Running', 'Running'),
  };
}

async function judgeRunning(
  context: Context,
  backup: RDbBackup,
  state: JobState,
): Promise<NewCondition> {
  const fault = await explainStart(context, state);
  if (fault === undefined) return backupCondition('Running', 'Running');
  // Only this status lets later reconciles know that the backup of a missing Job is still due.
  const isReported =
    reportedReason(backup) === 'CannotStart' && backup.status?.job === state.job.metadata.name;
  if (isReported) await deleteOutdatedJob(context, backup, state);
  return backupCondition('Running', 'CannotStart', fault);
}

/**
 * A Job can't change, so it would keep a corrected mistake, and prevent all backups until its deadline.
 * A later reconcile creates the new Job, with the same checks as for any other.
 */
async function deleteOutdatedJob(
  context: Context,
  backup: RDbBackup,
  state: JobState,
): Promise<void> {
  const { cluster, tools, nowMs } = context;
  const { name } = state.job.metadata;
  const wanted = buildBackupJob(cluster, backup, { image: imageOf(context), name });
  if (!differsFromJob(wanted, state)) return;
  // The new Job could fail during the rollout. This wait has no limit, because the old Job is stuck anyway.
  if (findLoginObstacle(context, nowMs) !== undefined) return;
  // The cache can lag behind the status.
  const stored = await tools.api.get(resourceTypes.RDbBackup, keyOf(backup));
  if (stored?.metadata.resourceVersion !== backup.metadata.resourceVersion) return;
  await deletePendingJob(tools, state);
}

/** Two schedules with one store would delete each other's backups. The older one continues. */
function findRival(backup: RDbBackup, all: readonly ObservedBackup[]): string | undefined {
  if (backup.spec.schedule === undefined) return undefined;
  const rival = all
    .slice(
      0,
      all.findIndex((one) => one.backup === backup),
    )
    .find(
      ({ backup: { spec } }) =>
        spec.schedule !== undefined && storeKey(spec.to) === storeKey(backup.spec.to),
    );
  return rival?.backup.metadata.name;
}

/** Returns why a backup that is due can't begin yet. */
function findObstacle(
  context: Context,
  { spec }: RDbBackup,
  all: readonly ObservedBackup[],
): string | undefined {
  const { observed } = context;
  if (isHibernating(context)) return 'The cluster hibernates';
  const restoreWait = explainRestoreWait(context);
  if (restoreWait !== undefined) return restoreWait;
  const led = ledShards(observed).union(findLeadersOnLostHosts(context));
  if (led.size < observed.shardCount) return 'Some shards have no serving leader';
  // Each one deletes incomplete backups, and that of the other is incomplete.
  const other = all.find(
    ({ running, backup }) =>
      running !== undefined &&
      (annotationOf(running.job, annotations.store) ?? storeKey(backup.spec.to)) ===
        storeKey(spec.to),
  );
  return other && `RDbBackup ${other.backup.metadata.name} writes to the same place now`;
}

/** Returns a reason to wait if some nodes could refuse the login of a new Job. */
function findLoginObstacle(
  { cluster, observed, findings, nowMs }: Context,
  dueMs: number,
): string | undefined {
  const leftMs = dueMs + limits.backupAwaitsLoginsMs - nowMs;
  const isCurrent = observed.nodes.every(
    ({ pod }) => !pod?.spec || hasLoginsOfJobs(cluster, pod.spec),
  );
  if (isCurrent || leftMs <= 0) return undefined;
  requestRecheck(findings, leftMs);
  return 'Some pods still have earlier passwords or certificates';
}

async function deleteOldJobs(tools: Tools, jobs: readonly KubernetesObject[]): Promise<void> {
  // A policy can refuse all deletions, so each reconcile tries only a few.
  const old = jobs.slice(limits.backupJobsKept).slice(0, limits.similarRefusalsMax);
  for (const job of old) await deleteJob(tools, job);
}

/** Sends Events about new results, and writes the status if it has changed. */
async function reportBackup(tools: Tools, backup: RDbBackup, judged: JudgedBackup): Promise<void> {
  const status = buildBackupStatus(backup, judged, tools.nowMs());
  const before = backup.status ?? {};
  if (canonicalJson(before as unknown as Json) === canonicalJson(status as unknown as Json)) return;
  const { lastSuccess, lastFailure } = status;
  if (lastSuccess !== undefined && lastSuccess.time !== before.lastSuccess?.time) {
    const { time, backup: name = 'The backup', size = 'unknown size', seconds } = lastSuccess;
    const message = `${name} is complete: ${size} in ${seconds} s`;
    const event = { reason: 'BackupComplete', type: 'Normal', message, occasion: time } as const;
    await tools.events.record(backup, event);
  }
  if (lastFailure !== undefined && lastFailure.time !== before.lastFailure?.time) {
    const { time: occasion, reason: message } = lastFailure;
    const event = { reason: 'BackupFailed', type: 'Warning', message, occasion } as const;
    await tools.events.record(backup, event);
  }
  const changed = { ...backup, status } as unknown as KubernetesObject;
  await tools.api.replace(resourceTypes.RDbBackup, changed, 'status');
}
