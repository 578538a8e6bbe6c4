/** Explains why a pod can't start because of its volume. */
import { damagedVolumeAdvice } from '@r-db/proto/damaged-volume.ts';
import { keyOf, type Pod } from '../kubernetes-objects.ts';
import { isFree, wasNeverLed } from '../plan/current-assignments.ts';
import { conditionOf } from '../plan/pod-health.ts';
import { copiesOf } from '../plan/serving-copies.ts';
import { findStartingLeaders } from '../plan/unready-leaders.ts';
import type { Context } from '../reconcile-context.ts';
import { claimOfNode } from '../specs/volumes.ts';

/** Part of the scheduler's message if the volume exists only on other hosts. */
const otherHosts = "didn't match PersistentVolume's node affinity";

/** Other nodes then only have the data with which these shards have continued. */
const earlierLoss =
  'Other nodes serve all shards, but some have once lost all running copies. If they lost data then, this volume can still have it';

/** Returns undefined if the volume is not the cause, or if Kubernetes gives no reason. */
export async function explainClaim(context: Context, pod: Pod): Promise<string | undefined> {
  const { observed, resolved, tools } = context;
  const { name: node } = pod.metadata;
  const name = claimOfNode(node);
  const claim = observed.claims.find(({ metadata }) => metadata.name === name);
  if (claim === undefined) return undefined;
  const renewal = renewalCommand(pod);
  if (claim.status?.['phase'] === 'Pending') {
    const wanted = resolved.persistence?.storageClassName;
    // Kubernetes never changes the class of a claim. One that names its volume can have data.
    const isEmpty = !claim.spec?.['volumeName'];
    if (isEmpty && wanted !== undefined && wanted !== claim.spec?.['storageClassName']) {
      return `PersistentVolumeClaim ${name} has no volume, and can't change to StorageClass ${wanted}. Replace it: ${renewal}`;
    }
    if (!claim.spec?.['storageClassName']) {
      return `PersistentVolumeClaim ${name} has no StorageClass, and Kubernetes has no default: set persistence.volumeClaim.storageClassName`;
    }
    const [warning] = await tools.listWarnings({ kind: claim.kind, ...keyOf(claim) });
    return warning && `PersistentVolumeClaim ${name} is pending: ${warning.message}`;
  }
  if (conditionOf(pod, 'PodScheduled')?.message?.includes(otherHosts) !== true) return undefined;
  const where = `the volume of ${name} is on a host that can't run the pod. Uncordon or bring back this host`;
  const need = judgeNeed(context, node);
  if (need === 'needed') {
    return `${where}, because the volume can have the only copy of some shards`;
  }
  const copied = hasRestartedShards(context) ? earlierLoss : 'Other nodes have the data';
  const why = need === 'copied' ? copied : 'No shard needs it any more';
  return `${where}. ${why}. If the host is gone for good and another one can run the pod, start with a new volume: ${renewal}`;
}

/** A node with a damaged volume gives advice about its folder, which nobody can reach in a pod that crashes. */
export function adviseOnDamage(context: Context, pod: Pod, fault: string): string {
  if (!fault.includes(damagedVolumeAdvice)) return fault;
  return `${fault.replace(`. ${damagedVolumeAdvice}`, '')}. ${damageAdviceText(context, pod)}`;
}

function damageAdviceText(context: Context, pod: Pod): string {
  const need = judgeNeed(context, pod.metadata.name);
  if (need === 'needed') return 'Keep the volume, because it can have the only copy of some shards';
  if (need === 'copied' && hasRestartedShards(context)) {
    return `${earlierLoss}. If you don't need that data, start with a new volume: ${renewalCommand(pod)}`;
  }
  const why = need === 'copied' ? 'other nodes have the data' : 'no shard needs this one any more';
  return `Start with a new volume, because ${why}: ${renewalCommand(pod)}`;
}

/** A later generation has begun empty or with a stored copy. The operator doesn't know the generations on an unread volume. */
const hasRestartedShards = ({ observed }: Context): boolean =>
  observed.shards.values().some(({ content }) => (content?.generation ?? 1) > 1);

/**
 * `copied`: every shard has a serving copy that stays on another node. `given up`: the remaining shards have restarted empty.
 * Otherwise the volume of this node can have the best copy of a shard, even if it has left the in-sync set.
 * A starting leader counts, because it can wait for this very node.
 */
function judgeNeed(context: Context, node: string): 'copied' | 'given up' | 'needed' {
  const { observed } = context;
  const copies = copiesOf(observed);
  const leaders = findStartingLeaders(context);
  const unserved = Array.from({ length: observed.shardCount }, (_, shard) => shard).filter(
    (shard) => {
      const serves = (one: string) => copies(shard).inSync.has(one) || leaders.get(shard) === one;
      const assignment = observed.shards.get(shard)?.content?.assignment ?? [];
      return !assignment.some((one) => one !== node && serves(one));
    },
  );
  if (unserved.length === 0) return 'copied';
  const contents = unserved.map((shard) => observed.shards.get(shard)?.content);
  const isGivenUp = contents.every((one) => one !== undefined && isFree(one) && !wasNeverLed(one));
  return isGivenUp ? 'given up' : 'needed';
}

function renewalCommand({ metadata: { name, namespace } }: Pod): string {
  return `kubectl -n ${namespace} delete pvc ${claimOfNode(name)} --wait=false && kubectl -n ${namespace} delete pod ${name}`;
}
