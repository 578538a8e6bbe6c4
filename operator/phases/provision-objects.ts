/**
 * Creates and updates all objects of a cluster. The StatefulSet comes last, so that no pod starts
 * before the objects that it needs.
 */
import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { NewLease } from '@r-db/leases/lease-store.ts';
import { LeaseStoreError } from '@r-db/leases/lease-store-error.ts';
import { leaseLabels, nodeLeaseName, parseShardLease, shardLeaseName } from '@r-db/proto/leases.ts';
import { shardsMax } from '@r-db/proto/limits.ts';
import {
  applyObject,
  beginWriteSeries,
  deleteOwnObject,
  isUpToDate,
  recordRefusal,
} from '../apply-object.ts';
import { containsJson } from '../canonical-json.ts';
import { type KubernetesObject, keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded, type View } from '../object-api.ts';
import { objectNames } from '../object-names.ts';
import { isOwn } from '../observe-cluster.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { planEvictions } from '../plan/evictions.ts';
import { imageOf } from '../plan/node-image.ts';
import { planUsers } from '../plan/plan-users.ts';
import { copiesOf } from '../plan/serving-copies.ts';
import { planSettings, rolloutOf } from '../plan/shared-settings.ts';
import { wantedPlacement } from '../plan/wanted-placement.ts';
import { type Context, isBlocked } from '../reconcile-context.ts';
import { buildConfigMap, seedOf } from '../specs/config-map.ts';
import { buildNodeLease, buildShardLease, freshShard } from '../specs/lease-objects.ts';
import { buildNetworkPolicy } from '../specs/network-policy.ts';
import { ownerReference } from '../specs/owned-object.ts';
import type { PeerSecret } from '../specs/peer-secret.ts';
import { buildDisruptionBudget } from '../specs/pod-disruption-budget.ts';
import { buildRole, buildRoleBinding, buildServiceAccount } from '../specs/rbac.ts';
import { buildClientService, buildNodeService, listExternalServices } from '../specs/services.ts';
import { isOwnClaim } from '../specs/volumes.ts';
import { adoptVolumes } from './adopt-volumes.ts';
import { applyStatefulSet, buildNextStatefulSet } from './apply-statefulset.ts';
import { checkCertificates, checkKeptCertificates } from './check-certificates.ts';
import { isSeedNeeded, templateOf } from './choose-pod-template.ts';
import { listLeases } from './confirm-survival.ts';
import { describeVolumes, readStoredCluster } from './describe-volumes.ts';
import { ensureCertificates } from './ensure-certificates.ts';
import { ensurePasswords } from './ensure-passwords.ts';
import { ensurePeerSecret } from './ensure-peer-secret.ts';
import { manageVolumes } from './manage-volumes.ts';
import { markClaims } from './mark-claims.ts';
import { countPods, deleteNodeLeases } from './release-nodes.ts';
import { reloadNodes } from './reload-nodes.ts';

export async function provisionObjects(context: Context, view: View): Promise<void> {
  const { cluster, findings, observed, resolved } = context;
  if (observed.hasOrphanedSet && isNewCluster(cluster)) {
    findings.foreign.push(`StatefulSet ${objectNames(cluster.metadata.name).statefulSet}`);
    return;
  }
  if (await adoptVolumes(context)) return;
  await ensureCertificates(context, view);
  await checkCertificates(context);
  const secret = await ensurePeerSecret(context);
  await ensurePasswords(context);
  await ensureConfig(context, secret);
  // The template depends on whether the API server has accepted the ConfigMap.
  const template = templateOf(context, imageOf(context));
  findings.template = template;
  await checkKeptCertificates(context);
  await ensureOthers(context, view);
  const pods = await countPods(context);
  await ensureDisruptionBudget(context, view, pods);
  await ensureExternalServices(context);
  await ensureNetworkPolicy(context, view);
  await ensureLeases(context);
  await manageVolumes(context);
  await markClaims(context);
  if (secret !== undefined) await describeVolumes(context, secret);
  // Don't create pods that could not start, and don't replace any.
  if (secret === undefined || (isBlocked(findings) && observed.statefulSet === undefined)) return;
  // Only pods can read the volumes, which may have the data of shards without a Lease.
  const mayWait = observed.statefulSet === undefined && resolved.persistence === undefined;
  if (findings.shardsWithoutLease.size > 0 && mayWait) return;
  const wanted = buildNextStatefulSet(context, template, pods);
  const statefulSet = await applyStatefulSet(context, wanted);
  if (statefulSet === undefined) return;
  findings.statefulSet = statefulSet;
  await deleteNodeLeases(context);
  findings.isComplete = observed.statefulSet !== undefined && !isBlocked(findings);
}

async function ensureConfig(context: Context, secret: PeerSecret | undefined): Promise<void> {
  const { cluster, observed } = context;
  const isNeeded = isSeedNeeded(observed);
  // Without the Secret, only the ConfigMap still has the seed of old pods.
  const seed = isNeeded ? (secret?.hashSeed ?? seedOf(observed.configMap)) : undefined;
  if (isNeeded && seed === undefined) return;
  const wanted = buildConfigMap(cluster, planSettings(context), seed);
  const { grants } = planUsers(context, rolloutOf(context));
  context.tools.history.recordGrants(cluster.metadata.uid, grants);
  await applyObject(context, resourceTypes.ConfigMap, wanted, observed.configMap);
}

async function ensureOthers(context: Context, view: View): Promise<void> {
  const { cluster, observed, findings } = context;
  const isClosed = findings.awaitsRestore === true;
  const ordinals = observed.nodes.map(({ ordinal }) => ordinal);
  // Nodes must have access to the Lease of a new shard as soon as it is planned.
  const shards = Math.min(observed.shardCount + 1, shardsMax);
  const wanted: readonly (readonly [Resource, KubernetesObject])[] = [
    [resourceTypes.ServiceAccount, buildServiceAccount(cluster)],
    [resourceTypes.Role, buildRole(cluster, { ordinals, shards })],
    [resourceTypes.RoleBinding, buildRoleBinding(cluster)],
    [resourceTypes.Service, buildNodeService(cluster)],
    [
      resourceTypes.Service,
      buildClientService(cluster, { hasEarlierNodes: isSeedNeeded(observed), isClosed }),
    ],
  ];
  const foreignBefore = findings.foreign.length;
  for (const [resource, object] of wanted) {
    // The binding would give rights to the account of another owner, or those of its Role to the nodes.
    if (resource === resourceTypes.RoleBinding && findings.foreign.length > foreignBefore) continue;
    await applyObject(context, resource, object, await view.get(resource, keyOf(object)));
  }
}

/** `pods`: the size that the StatefulSet gets in this reconcile, if any. */
export async function ensureDisruptionBudget(
  context: Context,
  view: View,
  pods?: number,
): Promise<void> {
  const { cluster } = context;
  const evictions = planEvictions(context, pods);
  let wanted = buildDisruptionBudget(cluster, evictions);
  const known = await view.get(resourceTypes.PodDisruptionBudget, keyOf(wanted));
  // An exemption lets a further pod go. The cache can still show a copy that a move has removed.
  if (evictions.exempt?.length && known !== undefined && !isUpToDate(known, wanted)) {
    wanted = buildDisruptionBudget(cluster, planEvictions(await reloadCopies(context), pods));
  }
  await applyObject(context, resourceTypes.PodDisruptionBudget, wanted, known);
}

/**
 * Returns the context with the contents that the known shard Leases have at the API server. A shard without a serving
 * copy blocks no eviction, so this also reads the nodes of its members again.
 */
async function reloadCopies(context: Context): Promise<Context> {
  const { observed } = context;
  const leases = new Map((await listLeases(context, 'Shard')).map((one) => [one.name, one]));
  const shards = [...observed.shards].map(([shard, cached]) => {
    const lease = leases.get(cached.lease.name);
    const parsed = lease && parseShardLease(lease);
    return [shard, { ...cached, content: parsed?.ok ? parsed.content : undefined }] as const;
  });
  const current = { ...context, observed: { ...observed, shards: new Map(shards) } };
  const copies = copiesOf(current.observed);
  const doubted = shards.flatMap(([shard, { content }]) =>
    copies(shard).inSync.size === 0 ? (content?.inSync ?? []) : [],
  );
  return { ...context, observed: await reloadNodes(current, doubted) };
}

/** Creates the Services for clients outside of Kubernetes, and deletes those that are no longer wanted. */
async function ensureExternalServices(context: Context): Promise<void> {
  const { cluster, observed, findings } = context;
  const wanted = listExternalServices(cluster, {
    nodes: observed.nodes.map(({ name }) => name),
    isClosed: findings.awaitsRestore === true,
  });
  // A full quota must not keep changes from the Services that exist.
  const series = Map.groupBy(wanted, ({ name }) => observed.externalServices.has(name));
  for (const services of series.values()) {
    const mayWrite = beginWriteSeries(context);
    await eachBounded(services, 1, async ({ name, build }) => {
      const known = observed.externalServices.get(name);
      if (await mayWrite()) await applyObject(context, resourceTypes.Service, build(), known);
    });
  }
  const names = new Set(wanted.map(({ name }) => name));
  for (const [name, service] of observed.externalServices) {
    if (!names.has(name)) await deleteOwnObject(context, resourceTypes.Service, service);
  }
}

/**
 * With `networkPolicy: None`, deletes the operator's policy. Never touches policies of other
 * owners.
 */
async function ensureNetworkPolicy(context: Context, view: View): Promise<void> {
  const { cluster, tools } = context;
  const wanted = buildNetworkPolicy(cluster, tools.location);
  const known = await view.get(resourceTypes.NetworkPolicy, keyOf(wanted));
  if (cluster.spec.networkPolicy !== 'None') {
    await applyObject(context, resourceTypes.NetworkPolicy, wanted, known);
    return;
  }
  if (known !== undefined) await deleteOwnObject(context, resourceTypes.NetworkPolicy, known);
}

type LeaseKind = 'Node' | 'Shard';

async function ensureLeases(context: Context): Promise<void> {
  const { cluster, observed, findings, tools } = context;
  const { name } = cluster.metadata;
  const work: (() => Promise<void>)[] = [];
  const mayCreate = beginWriteSeries(context);
  const ensureLease = async (
    lease: string,
    kind: LeaseKind,
    known: unknown,
    fresh: () => NewLease,
  ) => {
    if (known !== undefined) await ensureLabels(context, lease, kind, known as KubernetesObject);
    else if (await mayCreate()) await createLease(context, kind, fresh());
  };
  for (const { ordinal, lease } of observed.nodes) {
    const leaseName = nodeLeaseName(name, ordinal);
    work.push(() =>
      ensureLease(leaseName, 'Node', lease?.lease.raw, () => buildNodeLease(cluster, ordinal)),
    );
  }
  const established = isEstablished(context) || (await canHaveStoredData(context));
  const { assignments } = wantedPlacement(context);
  for (let shard = 0; shard < observed.shardCount; shard++) {
    const leaseName = shardLeaseName(name, shard);
    const known = observed.shards.get(shard)?.lease.raw;
    // The shard may already hold data. The phase `recreateLeases` creates this Lease again.
    if (known === undefined && established) findings.shardsWithoutLease.add(shard);
    else {
      const fresh = () =>
        buildShardLease(cluster, shard, freshShard(assignments[shard] ?? []), tools.nowMs());
      work.push(() => ensureLease(leaseName, 'Shard', known, fresh));
    }
  }
  await eachBounded(work, limits.requestsAtOnce, (run) => run());
}

/** True if pods may have run. From then on, a missing shard Lease was deleted. */
function isEstablished({ observed, cluster }: Context): boolean {
  if (observed.statefulSet !== undefined || (cluster.status?.shards?.led ?? 0) > 0) return true;
  // Pods outlive a StatefulSet that is being replaced, and the status has no led shards while all Leases are missing.
  if (observed.nodes.some(({ pod, lease }) => pod && lease?.content?.member)) return true;
  if (observed.claims.some((claim) => isOwnClaim(cluster, claim))) return true;
  return [...observed.shards.values()].some(
    ({ content }) => content === undefined || content.epoch > 0,
  );
}

/**
 * A stopped cluster can lose all other objects, and its claims can return from snapshots without their marks.
 * A free Lease would then make the nodes drop their stored copies (rule: free-lease-with-old-copy).
 */
async function canHaveStoredData(context: Context): Promise<boolean> {
  const { cluster, resolved, tools } = context;
  if (resolved.persistence === undefined) return false;
  // The status only has an image after all nodes were ready.
  if (cluster.status?.image !== undefined) return true;
  const stored = await readStoredCluster(context);
  const { uid } = cluster.metadata;
  // After an adoption, the Secret first has the old UID.
  const hashSeed = tools.history.knownPeerSecret(uid)?.hashSeed;
  return stored !== undefined && (stored.uid === uid || stored.hashSeed === hashSeed);
}

async function createLease(context: Context, kind: LeaseKind, lease: NewLease): Promise<void> {
  const { cluster, tools } = context;
  const { name } = lease;
  try {
    await tools.leases(cluster.metadata.namespace).create(lease);
  } catch (error) {
    if (!(error instanceof LeaseStoreError)) throw error;
    if (error.code === 'Forbidden' || error.code === 'Invalid') {
      recordRefusal(context, `Lease ${name}`, new ApiError(error.code, error.message));
    } else if (error.code === 'AlreadyExists') {
      const key = { namespace: cluster.metadata.namespace, name };
      const actual = await tools.api.get(resourceTypes.Lease, key);
      if (actual !== undefined) await ensureLabels(context, name, kind, actual);
    } else {
      throw new ApiError('Unavailable', error.message, { cause: error });
    }
  }
}

/** Repairs only the labels and the owner. Later phases change the content of Leases. */
async function ensureLabels(
  context: Context,
  name: string,
  kind: LeaseKind,
  actual: KubernetesObject,
): Promise<void> {
  const { cluster } = context;
  const labels = leaseLabels(cluster.metadata.name, kind);
  if (isOwn(cluster, actual) && containsJson(actual.metadata.labels, labels)) return;
  const wanted: KubernetesObject = {
    apiVersion: 'coordination.k8s.io/v1',
    kind: 'Lease',
    metadata: {
      name,
      namespace: cluster.metadata.namespace,
      labels,
      ownerReferences: [ownerReference(cluster)],
    },
  };
  await applyObject(context, resourceTypes.Lease, wanted, actual);
}
