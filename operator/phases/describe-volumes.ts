/** Writes and reads the Secret `<cluster>-volumes`. It describes the cluster whose data the volumes have. */
import { isDeepStrictEqual } from 'node:util';
import { type OwnerReference, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { tryWrite } from '../apply-object.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { isApiError } from '../object-api.ts';
import { hashSeedEntry, objectNames } from '../object-names.ts';
import type { Context } from '../reconcile-context.ts';
import type { PeerSecret } from '../specs/peer-secret.ts';
import { buildVolumeSecret, readVolumeSecret, type StoredCluster } from '../specs/volume-secret.ts';
import { claimOfNode, isForeignClaim, isOwnClaim, keptClaims } from '../specs/volumes.ts';

const { Secret } = resourceTypes;

/** Keeps the Secret up to date. Never changes one that other volumes need. */
export async function describeVolumes(context: Context, { hashSeed }: PeerSecret): Promise<void> {
  const { cluster, observed, findings, tools } = context;
  const claims = keptClaims(observed.claims);
  const hasOwn = claims.some((claim) => isOwnClaim(cluster, claim));
  if (!hasOwn || claims.some((claim) => isForeignClaim(cluster, claim))) return;
  const { uid } = cluster.metadata;
  const { shards } = cluster.spec;
  const stored = { uid, hashSeed, shards, hasSplits: observed.shardCount > shards };
  const wanted = buildVolumeSecret(cluster, stored, claims);
  await tryWrite(context, wanted, async () => {
    const known = await getVolumeSecret(context);
    if (known === undefined) return await tools.api.create(Secret, wanted);
    const before = readVolumeSecret(known);
    if (before === undefined) {
      // A Secret of somebody else has this name. After a deletion of the cluster, the volumes would be unreadable.
      findings.foreign.push(`Secret ${known.metadata.name}`);
      return known;
    }
    if (before.hashSeed !== hashSeed && before.uid === uid) {
      // A cluster never changes its seed, so this Secret has the right one.
      findings.lostSecrets.push(describeOtherSeed(context));
      return known;
    }
    if (before.hashSeed !== hashSeed && !ownsAllClaims(context)) return known;
    const current = isDeepStrictEqual(before, stored)
      ? known
      : await tools.api.replace(Secret, { ...known, data: wanted.data ?? {} });
    return await addOwners(context, current, wanted.metadata.ownerReferences ?? []);
  });
}

function describeOtherSeed({ cluster }: Context): string {
  const { peerSecret, volumeSecret } = objectNames(cluster.metadata.name);
  return (
    `Secret ${peerSecret} has another hash seed than the volumes, so no node can start with them. ` +
    `Copy its entry ${hashSeedEntry} from Secret ${volumeSecret}. ` +
    `If the volumes are new, delete Secret ${volumeSecret} instead`
  );
}

/** A claim without a mark can be a restored one, which needs the old seed. */
function ownsAllClaims({ cluster, observed }: Context): boolean {
  const own = observed.claims.filter((claim) => isOwnClaim(cluster, claim));
  const names = new Set(own.map(({ metadata }) => metadata.name));
  return observed.nodes.every(({ name }) => names.has(claimOfNode(name)));
}

/** Later claims need the Secret, too. Kubernetes removes the references to deleted ones. */
async function addOwners(
  { tools }: Context,
  secret: KubernetesObject,
  owners: readonly OwnerReference[],
): Promise<KubernetesObject> {
  const { ownerReferences: known = [] } = secret.metadata;
  const added = owners.filter(({ uid }) => known.every((owner) => owner.uid !== uid));
  if (added.length === 0) return secret;
  const metadata = { ...secret.metadata, ownerReferences: [...known, ...added] };
  try {
    return await tools.api.replace(Secret, { ...secret, metadata });
  } catch (error) {
    // With OwnerReferencesPermissionEnforcement, this needs the right to delete Secrets. The chart doesn't grant it.
    if (isApiError(error, 'Forbidden')) return secret;
    throw error;
  }
}

/** Returns undefined if the Secret is missing or damaged, or if the operator has not written it. */
export async function readStoredCluster(context: Context): Promise<StoredCluster | undefined> {
  const secret = await getVolumeSecret(context);
  return secret && readVolumeSecret(secret);
}

function getVolumeSecret({ cluster, tools }: Context): Promise<KubernetesObject | undefined> {
  const { namespace, name } = cluster.metadata;
  return tools.api.get(Secret, { namespace, name: objectNames(name).volumeSecret });
}
