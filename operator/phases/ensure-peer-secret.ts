/**
 * Creates the Secret `<cluster>-peers` once, and never changes it. If somebody deletes it, it must
 * return with the same content. Running nodes keep the old one, and a node with another key or hash
 * seed could not join them.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { checkOwnership, tryWrite } from '../apply-object.ts';
import { annotationOf, type KubernetesObject, keyOf, type Pod } from '../kubernetes-objects.ts';
import { isApiError } from '../object-api.ts';
import { annotations, objectNames } from '../object-names.ts';
import { isOwn } from '../observe-cluster.ts';
import { isNewCluster } from '../plan/current-assignments.ts';
import { isTerminating, mayRun, mountsSecret } from '../plan/pod-health.ts';
import type { Context } from '../reconcile-context.ts';
import { seedOf } from '../specs/config-map.ts';
import { buildPeerSecret, type PeerSecret, readPeerSecret } from '../specs/peer-secret.ts';
import { isOwnClaim, keptClaims } from '../specs/volumes.ts';
import { readStoredCluster } from './describe-volumes.ts';

/**
 * Returns undefined if there is no usable Secret, and adds the reason to the findings. `given`: content
 * that a new Secret gets instead of a random one.
 */
export async function ensurePeerSecret(
  context: Context,
  given: Partial<PeerSecret> = {},
): Promise<PeerSecret | undefined> {
  const { cluster, tools } = context;
  const { namespace, uid } = cluster.metadata;
  const name = objectNames(cluster.metadata.name).peerSecret;
  const read = () => tools.api.get(resourceTypes.Secret, { namespace, name });
  // The operator may not watch Secrets, so it reads this one at every reconcile.
  const answer = await tryWrite(context, { kind: 'Secret', metadata: { name } }, async () => {
    const known = await read();
    if (known !== undefined) return { secret: known };
    return { secret: await createPeerSecret(context, { name, given }, read) };
  });
  if (answer?.secret === undefined) return undefined;
  if (!checkOwnership(context, resourceTypes.Secret, answer.secret)) return undefined;
  const secret = readPeerSecret(answer.secret);
  if (secret === undefined || !(await acceptsSeed(context, secret.hashSeed))) {
    reportDamage(context, name, tools.history.knownPeerSecret(uid) !== undefined);
    return undefined;
  }
  tools.history.recordPeerSecret(uid, secret);
  return secret;
}

/** The operator may have remembered a wrong seed at its start. So it also accepts the seed of the volumes. */
async function acceptsSeed(context: Context, hashSeed: string): Promise<boolean> {
  const before = context.tools.history.knownPeerSecret(context.cluster.metadata.uid);
  if (before === undefined || before.hashSeed === hashSeed) return true;
  return hashSeed === (await findSeedOfVolumes(context));
}

/** Returns undefined if nodes or volumes need the old content, and the operator doesn't know it. */
async function createPeerSecret(
  context: Context,
  { name, given }: { readonly name: string; readonly given: Partial<PeerSecret> },
  read: () => Promise<KubernetesObject | undefined>,
): Promise<KubernetesObject | undefined> {
  const { cluster, findings, tools } = context;
  const before = tools.history.knownPeerSecret(cluster.metadata.uid);
  const secret = before ?? (await newPeerSecret(context, name));
  if (typeof secret === 'string') {
    const earlierPods = listEarlierPods(context);
    if (earlierPods.length > 0) findings.beingDeleted.push(...earlierPods);
    else findings.lostSecrets.push(secret);
    return undefined;
  }
  try {
    const wanted = buildPeerSecret(cluster, before ?? { ...secret, ...given });
    const created = await tools.api.create(resourceTypes.Secret, wanted);
    if (before !== undefined) {
      await tools.events.record(cluster, {
        reason: 'SecretRecreated',
        type: 'Warning',
        message: `Secret ${name} was deleted. The operator has created it again with the same content`,
        occasion: created.metadata.uid ?? '',
      });
    }
    return created;
  } catch (error) {
    if (!isApiError(error, 'AlreadyExists')) throw error;
    return await read();
  }
}

/** Names the pods of a deleted cluster with the same name. They are all ending, and this cluster has created none yet. */
function listEarlierPods(context: Context): string[] {
  const { cluster, observed } = context;
  if (observed.statefulSet !== undefined || !isNewCluster(cluster)) return [];
  const running = listRunningPods(context);
  return running.every(isTerminating) ? running.map(({ metadata }) => `Pod ${metadata.name}`) : [];
}

const listRunningPods = ({ observed }: Context): Pod[] =>
  observed.nodes.flatMap(({ pod }) => (mayRun(pod) ? [pod] : []));

/** Returns a message for a person if running nodes or volumes would not work with a new Secret. */
async function newPeerSecret(context: Context, name: string): Promise<PeerSecret | string> {
  const { cluster, observed, tools } = context;
  const onlyInNodes =
    `Secret ${name} is missing, and only running nodes still have its content. They continue to serve, but no ` +
    'node can start. Restore the Secret from one of them, as docs/operations.md describes';
  const running = listRunningPods(context);
  if (running.some((pod) => mountsSecret(pod, name))) return onlyInNodes;
  // Clusters of version 0.1 keep their seed in the ConfigMap, with a copy on the StatefulSet.
  const { statefulSet } = observed;
  const place = { ...keyOf(cluster), name: objectNames(cluster.metadata.name).configMap };
  const configMap = await tools.api.get(resourceTypes.ConfigMap, place);
  const known =
    (isOwn(cluster, configMap) ? seedOf(configMap) : undefined) ??
    (statefulSet && annotationOf(statefulSet, annotations.hashSeed));
  if (known === undefined && running.length > 0) return onlyInNodes;
  const oldSeed = known ?? (await findSeedOfVolumes(context));
  if (oldSeed === undefined && hasUsedVolumes(context)) {
    const { volumeSecret } = objectNames(cluster.metadata.name);
    return (
      `Secret ${name} is missing, and Secret ${volumeSecret} has no copy of its hash seed, which the volumes need. ` +
      'Restore one of them, or read the seed from a volume as docs/persistence.md describes'
    );
  }
  const hashSeed = oldSeed ?? tools.randomHex(8);
  return { peerKey: tools.randomHex(32), hashSeed };
}

/** The status only has an image after all nodes were ready. */
const hasUsedVolumes = ({ cluster, observed, resolved }: Context): boolean =>
  resolved.persistence !== undefined &&
  cluster.status?.image !== undefined &&
  keptClaims(observed.claims).some((claim) => isOwnClaim(cluster, claim));

/** With another seed, no node could read its volume. */
async function findSeedOfVolumes(context: Context): Promise<string | undefined> {
  const stored = await readStoredCluster(context);
  return stored?.uid === context.cluster.metadata.uid ? stored.hashSeed : undefined;
}

function reportDamage({ findings }: Context, name: string, isRemembered: boolean): void {
  findings.lostSecrets.push(
    `Secret ${name} was changed, and a node that starts now could not join the others. ` +
      (isRemembered
        ? 'Delete it: the operator creates it again with the old content'
        : 'Restore it from a running node, as docs/operations.md describes'),
  );
}
