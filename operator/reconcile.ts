/**
 * Brings one cluster to the state that its spec describes, as far as that is possible now, and
 * updates its status.
 *
 * A reconcile is level-based: it derives everything from the objects in the API server. So it can
 * run at any time, and continues where an interrupted one stopped.
 *
 * The phases run in this order: `provisionObjects`, `checkLeases`, `updateRunningNodes`,
 * `carryOutRequests`, `updateAssignments`, `recoverShards`, `reinstateReplicas`, `restartLostShards`,
 * `recreateLeases`, `replaceNextPod`, `moveEmptyPod`, `spreadPods`, `autoscale`, `splitShards`,
 * `restoreOnce`, `runBackups`, `runImports`, `removeOutageLimits`, `reportStatus`. Each reconcile begins
 * with `retainVolumes` and `observeRestore`. With `spec.hibernate`, only `hibernate` and the last four follow.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { recordEndedPods } from './ended-pods.ts';
import { messageOf } from './errors.ts';
import { endBackups, runBackups } from './jobs/run-backups.ts';
import { endImports, runImports } from './jobs/run-imports.ts';
import { annotationOf, keyOf, type ObjectKey } from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { isApiError, type View } from './object-api.ts';
import { annotations, objectNames } from './object-names.ts';
import { observeCluster } from './observe-cluster.ts';
import { autoscale } from './phases/autoscale.ts';
import { carryOutRequests } from './phases/carry-out-requests.ts';
import { checkCertificates } from './phases/check-certificates.ts';
import { areLeasesBehind, checkLeases } from './phases/check-leases.ts';
import { templateOf } from './phases/choose-pod-template.ts';
import { ensurePeerSecret } from './phases/ensure-peer-secret.ts';
import { hibernate } from './phases/hibernate.ts';
import { retainVolumes } from './phases/manage-volumes.ts';
import { moveEmptyPod } from './phases/move-empty-pod.ts';
import { ensureDisruptionBudget, provisionObjects } from './phases/provision-objects.ts';
import { recoverShards } from './phases/recover-shards.ts';
import { recreateLeases } from './phases/recreate-leases.ts';
import { reinstateReplicas } from './phases/reinstate-replicas.ts';
import { removeOutageLimits } from './phases/remove-outage-limits.ts';
import { replaceNextPod } from './phases/replace-pods.ts';
import { reportStatus } from './phases/report-status.ts';
import { restartLostShards } from './phases/restart-lost-shards.ts';
import { observeRestore, restoreOnce } from './phases/restore-once.ts';
import { splitShards } from './phases/split-shards.ts';
import { spreadPods } from './phases/spread-pods.ts';
import { updateAssignments } from './phases/update-assignments.ts';
import { updateRunningNodes } from './phases/update-running-nodes.ts';
import { readAcceptance } from './plan/data-loss-acceptance.ts';
import { findVersionProblems } from './plan/earlier-nodes.ts';
import { findExternalAddresses } from './plan/external-addresses.ts';
import { findLosses } from './plan/lost-shards.ts';
import { findBudgetProblems } from './plan/lower-budget.ts';
import { imageOf } from './plan/node-image.ts';
import { planReplacement } from './plan/plan-replacement.ts';
import { withEffectiveMinInSync } from './plan/serving-copies.ts';
import { asCluster, type RDbCluster, type RDbClusterStatus } from './rdbcluster.ts';
import {
  type BackupFigures,
  type Context,
  type Figures,
  isBlocked,
  newFindings,
  requestRecheck,
  type Tools,
} from './reconcile-context.ts';
import { resolveSpec } from './resolve-spec.ts';
import { keepAuthentication } from './specs/passwords.ts';
import { usesVolume } from './specs/volumes.ts';

export interface Outcome {
  /**
   * `gone`: the cluster does not exist, or is being deleted. `blocked`: a person must act, so retry
   * with backoff.
   */
  readonly kind: 'gone' | 'done' | 'blocked';
  readonly status: RDbClusterStatus | undefined;
  readonly backups: readonly BackupFigures[];
  readonly recheckInMs: number | undefined;
}

export interface ReconcileOptions {
  readonly figures?: Figures | undefined;
  /** Asks the nodes for new figures. The default returns `figures`. */
  readonly measure?: () => Promise<Figures | undefined>;
  /** Number of consecutive failed reconciles of this cluster. */
  readonly failures?: number;
  /** Called with the new status, even if the reconcile then throws. */
  readonly onStatus?: (status: RDbClusterStatus) => void;
}

const goneOutcome: Outcome = {
  ...{ kind: 'gone', status: undefined, backups: [], recheckInMs: undefined },
};

/** Throws ApiError if a retry may help. */
export async function reconcile(
  tools: Tools,
  view: View,
  key: ObjectKey,
  {
    figures,
    measure = async () => figures,
    failures = 0,
    onStatus = () => {},
  }: ReconcileOptions = {},
): Promise<Outcome> {
  const object = await view.get(resourceTypes.RDbCluster, key);
  // Kubernetes deletes all owned objects. New ones would only delay that.
  if (object === undefined || object.metadata.deletionTimestamp !== undefined) {
    await endJobs(tools, view, key);
    return goneOutcome;
  }
  const found = asCluster(object);
  const observed = await observeCluster(view, found);
  const cluster = keepAuthentication(found, observed);
  const budgetProblems = await findBudgetProblems({ cluster, observed, figures, tools }, measure);
  const nowMs = tools.nowMs();
  const hosts = new Map((await tools.listHosts()).map((host) => [host.name, host]));
  const resolved = withEffectiveMinInSync(observed, resolveSpec(cluster, observed.splits.length));
  const context: Context = {
    tools,
    observed,
    hosts,
    cluster,
    resolved: {
      ...resolved,
      problems: [
        ...findVersionProblems({ cluster, observed, tools }),
        ...resolved.problems,
        ...budgetProblems,
      ],
      externalAddresses: findExternalAddresses(observed, hosts),
    },
    acceptance: readAcceptance(await reloadAcceptance(tools, cluster), observed),
    figures,
    nowMs,
    findings: newFindings(),
    isClusterDeleted: async () => {
      const { uid, deletionTimestamp } =
        (await view.get(resourceTypes.RDbCluster, key))?.metadata ?? {};
      return uid !== cluster.metadata.uid || deletionTimestamp !== undefined;
    },
  };
  recordHistory(context);
  await runPhases(context, view, { failures, onStatus });
  // The status of the cluster must not depend on the objects of its backups and imports.
  const errors: unknown[] = [];
  for (const run of [runBackups, runImports]) {
    await run(context, view).catch((error: unknown) => errors.push(error));
  }
  await removeOutageLimits(context).catch((error: unknown) => errors.push(error));
  const status = await reportStatus(context);
  onStatus(status);
  if (errors.length > 0) throw errors[0];
  const { findings } = context;
  const { backups, recheckInMs } = findings;
  return { kind: isBlocked(findings) ? 'blocked' : 'done', status, backups, recheckInMs };
}

/**
 * A cache is never enough to give up data: the acceptance of a loss can be used already, or withdrawn.
 * Returns the cluster from the API server if the cached one has the annotation.
 */
async function reloadAcceptance(tools: Tools, cluster: RDbCluster): Promise<RDbCluster> {
  const { metadata } = cluster;
  if (metadata.annotations?.[annotations.acceptDataLoss] === undefined) return cluster;
  const current = await tools.api.get(resourceTypes.RDbCluster, keyOf(cluster));
  const isSame = current?.metadata.uid === metadata.uid;
  return isSame ? asCluster(current) : { ...cluster, metadata: { ...metadata, annotations: {} } };
}

/** Users can create backups and imports for a cluster that does not exist. */
async function endJobs(tools: Tools, view: View, key: ObjectKey): Promise<void> {
  const { RDbBackup, RDbCluster, RDbImport } = resourceTypes;
  const users = await Promise.all(
    [RDbBackup, RDbImport].map((one) => view.listOfCluster(one, key)),
  );
  if (users.flat().length === 0) return;
  // The cache can lag behind the creation of the cluster.
  const cluster = await tools.api.get(RDbCluster, key);
  if (cluster !== undefined && cluster.metadata.deletionTimestamp === undefined) return;
  await endBackups(tools, view, key);
  await endImports(tools, view, key);
}

async function runPhases(
  context: Context,
  view: View,
  { failures, onStatus }: Required<Pick<ReconcileOptions, 'failures' | 'onStatus'>>,
): Promise<void> {
  const { findings, cluster, resolved } = context;
  let hasTriedRecovery = false;
  try {
    await retainVolumes(context);
    await observeRestore(context, view);
    if (resolved.problems.length > 0) {
      hasTriedRecovery = true;
      await recoverDespiteFault(context);
      recordLostShards(context);
      return await updateDisruptionBudget(context, view);
    }
    if (cluster.spec.paused) {
      await planWithoutChanges(context);
      return await updateDisruptionBudget(context, view);
    }
    if (await hibernate(context, view)) return;
    await provisionObjects(context, view);
    await checkLeases(context);
    // All other phases would decide by in-sync sets that prove nothing.
    if (areLeasesBehind(context)) return await recreateLeases(context);
    await updateRunningNodes(context);
    await carryOutRequests(context);
    await updateAssignments(context);
    hasTriedRecovery = true;
    await recoverShards(context);
    await reinstateReplicas(context);
    await restartLostShards(context);
    await recreateLeases(context);
    await replaceNextPod(context);
    await moveEmptyPod(context);
    await spreadPods(context, view);
    await autoscale(context, view);
    await splitShards(context);
    await restoreOnce(context, view);
  } catch (error) {
    // Retries solve most errors. Report an error in a condition only if it persists.
    if (isApiError(error, 'Conflict', 'NotFound', 'AlreadyExists')) throw error;
    if (!isApiError(error) || failures < limits.failuresUnreported) throw error;
    findings.apiErrors.push(messageOf(error));
    if (!hasTriedRecovery) {
      await recoverDespiteFault(context).catch(ignoreApiError);
      recordLostShards(context);
    }
    if (findings.statefulSet === undefined) {
      await updateDisruptionBudget(context, view).catch(ignoreApiError);
    }
    await removeOutageLimits(context);
    onStatus(await reportStatus(context));
    throw error;
  }
}

function ignoreApiError(error: unknown): void {
  if (!isApiError(error)) throw error;
}

/** A mistake in the spec, or an object that can't be written, must not turn a restart of all pods into an outage. */
async function recoverDespiteFault(context: Context): Promise<void> {
  const { cluster, observed } = context;
  if (cluster.spec.paused || observed.statefulSet === undefined) return;
  // Nodes only answer an operator that has their key. Their figures can also make the spec valid.
  if ((await ensurePeerSecret(context)) === undefined) return;
  if (cluster.spec.hibernate) return;
  await checkLeases(context);
  if (areLeasesBehind(context)) return;
  // The fault must not give up the writes of a missing volume.
  const holding: Context = { ...context, resolved: { ...context.resolved, totalLoss: 'Hold' } };
  if (observed.nodes.some(({ pod }) => usesVolume(pod?.spec))) await recoverShards(holding);
  await reinstateReplicas(holding);
}

/** Copies fall out of sync even while the spec is not applied. An old budget would then allow the eviction of the last one. */
async function updateDisruptionBudget(context: Context, view: View): Promise<void> {
  const name = objectNames(context.cluster.metadata.name).disruptionBudget;
  const known = await view.get(resourceTypes.PodDisruptionBudget, {
    ...keyOf(context.cluster),
    name,
  });
  if (known !== undefined) await ensureDisruptionBudget(context, view);
}

/** For a paused cluster: finds out what the operator would do, and changes nothing. */
async function planWithoutChanges(context: Context): Promise<void> {
  const { observed, findings, acceptance } = context;
  await checkCertificates(context);
  const template = templateOf(context, imageOf(context));
  findings.template = template;
  if (observed.statefulSet !== undefined) {
    findings.statefulSet = observed.statefulSet;
    findings.isComplete =
      annotationOf(observed.statefulSet, annotations.templateHash) === template.hash;
  }
  const accepted = acceptance.templateHash === template.hash;
  findings.replacement = planReplacement(observed, { template, accepted });
  recordLostShards(context);
  requestRecheck(findings, limits.resyncMs);
}

/** For a reconcile that restarts no shard. Otherwise the acceptance of its loss would count as used. */
function recordLostShards({ observed, findings, tools, nowMs }: Context): void {
  if (findings.outdatedShards.size > 0) return;
  for (const { shard } of findLosses(observed, { history: tools.history, nowMs })) {
    if (!findings.livingShards.has(shard)) findings.lostShards.add(shard);
  }
}

/** Records facts that the API server may no longer show when the operator needs them. */
function recordHistory(context: Context): void {
  const { observed, cluster, tools } = context;
  const { history } = tools;
  recordEndedPods(context);
  for (const { pod, lease } of observed.nodes) {
    if (pod !== undefined) history.recordPod(pod);
    const { member, podUid } = lease?.content ?? {};
    if (member !== undefined && podUid !== undefined) {
      history.recordMember(cluster.metadata.uid, member, podUid);
    }
  }
  for (const [shard, { content }] of observed.shards) {
    if (content !== undefined) history.recordShard(cluster.metadata.uid, shard, content);
  }
}
