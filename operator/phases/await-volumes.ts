/** Decides whether a deleted shard Lease must wait for volumes that their nodes have not read yet. */
import { newestFirst, type StoredCopyName } from '@r-db/proto/choose-copy.ts';
import { limits } from '../limits.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import { policyForLoss } from '../plan/loss-policy.ts';
import type { Holder } from '../plan/plan-recreated-lease.ts';
import { findReadingNodes, judgeReaders } from '../plan/reading-nodes.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';

interface VolumeWait {
  readonly shard: number;
  readonly kind: 'volumes' | 'other volumes';
  readonly answers: readonly Holder[];
  /** The nodes whose volumes are not read yet. */
  readonly names: readonly string[];
  /** A member of the last in-sync set has reported a copy. Any other copy can be much older. */
  readonly isSetKnown: boolean;
}

/** True if the volume of a node is not read yet, unless a person or `totalLoss` gives it up. */
export function isWaitingForVolumes(
  context: Context,
  {
    awaited,
    ...wait
  }: Omit<VolumeWait, 'kind' | 'names'> & { readonly awaited: readonly ObservedNode[] },
): boolean {
  const names = listUnreadVolumes(awaited, wait.answers);
  return continueWait(context, { ...wait, kind: 'volumes', names });
}

/**
 * The known set can come from a restored Lease, and only the volume of a later member shows that. The epoch of the new
 * Lease would hide it for good (rule: recover-by-old-lease).
 */
export function awaitsOtherVolumes(
  context: Context,
  shard: number,
  answers: readonly Holder[],
): boolean {
  const names = listUnreadVolumes(context.observed.nodes, answers);
  return continueWait(context, { shard, kind: 'other volumes', answers, names, isSetKnown: true });
}

/** Returns false if the wait has ended. */
function continueWait(context: Context, wait: VolumeWait): boolean {
  const { acceptance, findings } = context;
  const { shard, kind, names } = wait;
  const waitedMs = measureWaitMs(context, wait);
  if (names.length === 0) return false;
  const isOver = waitedMs >= (kind === 'volumes' ? limits.volumesMs : limits.copiesMs);
  const reading = findReadingNodes(context, listReports(wait));
  const { awaited, isAnyBusy, retrying } = judgeReaders(context, { shard, nodes: names, reading });
  if (acceptance.shards.has(shard)) {
    // The person can have meant only one bad volume, so the shard doesn't begin empty before the others can report.
    if (!isAnyBusy && (isOver || findNewestCopy(wait) !== undefined)) return false;
  } else if (isOver && !isAnyBusy) {
    const dropsRetrying = !wait.isSetKnown && retrying.length > 0;
    const needsPerson = kind === 'volumes' && (policyForLoss(context) === 'Hold' || dropsRetrying);
    if (awaited.length === 0 && !needsPerson) return false;
    holdShard(context, wait);
  }
  for (const name of names) findings.unansweredNodes.add(name);
  return true;
}

function holdShard({ findings }: Context, wait: VolumeWait): void {
  const { shard, names } = wait;
  findings.lostShards.add(shard);
  findings.heldShards.add(shard);
  for (const name of names) findings.missingVolumes.add(name);
  const newest = findNewestCopy(wait);
  if (newest !== undefined) findings.heldCopies.set(shard, newest.member.node);
}

const findNewestCopy = ({ answers }: VolumeWait): StoredCopyName | undefined =>
  answers.flatMap(({ replica }) => replica.storedCopy ?? []).sort(newestFirst)[0];

/** The wait begins again when its nodes or the policy change. */
function measureWaitMs(context: Context, { shard, kind, names }: VolumeWait): number {
  const { cluster, tools, nowMs } = context;
  // The Lease can be deleted several times, and each new one has a higher epoch.
  const { epoch } = tools.history.lastKnownShard(cluster.metadata.uid, shard) ?? {};
  const subject = `${cluster.metadata.uid}/${shard} ${kind} without a Lease`;
  const state = `${epoch} ${policyForLoss(context)} lacks ${names}`;
  return nowMs - tools.history.unchangedSinceMs(subject, state, nowMs);
}

export const listUnreadVolumes = (
  nodes: readonly ObservedNode[],
  answers: readonly Holder[],
): string[] =>
  nodes
    .filter(({ pod }) => pod === undefined || usesVolume(pod.spec))
    .map(({ name }) => name)
    .filter((name) => !answers.some((one) => one.member.node === name && one.replica.storedCopy));

const listReports = ({ answers }: VolumeWait) =>
  answers.map(({ member, replica }) => ({ node: member.node, replicas: [replica] }));
