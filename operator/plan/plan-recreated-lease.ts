/**
 * Decides the content of a deleted shard Lease that is created again, from the reports of all nodes
 * that may hold the shard (rule: lease-anew-outside-set). Pure.
 *
 * - **A node leads the highest epoch:** it stays the leader. Its in-sync set is frozen while the
 *   Lease is missing. Each living member has all committed writes, and will until it receives the
 *   new Lease.
 * - **No node leads:** nothing more is committed. Of the last known in-sync set, the members with
 *   the longest log have all committed writes. They elect one of them when their promises have
 *   expired.
 * - **No other replica joins the set**, however long its log is. A leader commits without replicas
 *   outside of the set.
 * - **No member of the last known set has a copy:** acknowledged writes may be lost. This is a
 *   total loss (rule: loss-assumed), whatever other replicas hold.
 *
 * The new epoch is higher than all epochs of the deleted Lease (rule: epoch-used-again). So nodes and
 * clients recognize that the Lease is newer than their state.
 */
import { type Member, sameMember } from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { recreatedEpoch } from '@r-db/proto/recreated-epoch.ts';

export interface Holder {
  readonly member: Member;
  readonly replica: ReplicaState;
}

export interface RecreatedLease {
  readonly epoch: number;
  readonly generation: number;
  readonly leader: Member | undefined;
  readonly inSync: readonly Member[];
  /** The epoch of the log entry that split the shard off. Members that missed its commit recognize it by that. */
  readonly splitEpoch?: number;
  /** True if no process has the data any more. Without volumes, this is the next, empty generation. */
  readonly isLost: boolean;
}

export interface RecreatedLeaseInput {
  /** The report of each node that answered, about this shard. */
  readonly answers: readonly Holder[];
  /** The last content of the Lease that the operator has seen. */
  readonly lastKnown: KnownLease | undefined;
  /** Wall clock in milliseconds. */
  readonly nowMs: number;
}

type KnownLease = Pick<ReplicaState, 'epoch' | 'generation' | 'revision' | 'inSync'> & {
  readonly splitEpoch?: number | undefined;
};

export function planRecreatedLease({
  answers,
  lastKnown,
  nowMs,
}: RecreatedLeaseInput): RecreatedLease {
  const epochs = [...answers.map(({ replica }) => replica.epoch), lastKnown?.epoch ?? 0];
  const highest = Math.max(...epochs);
  const epoch = recreatedEpoch({ highest, nowMs });
  const holders = answers.filter(({ replica }) => replica.generation > 0);
  const newest = Math.max(0, ...holders.map(({ replica }) => replica.generation));
  const known = [...answers.map(({ replica }) => replica), ...(lastKnown ? [lastKnown] : [])];
  const members = latestInSyncSet(known);
  // It never changes, but the node with the newest Lease can have missed it.
  const splitEpoch = known.find((lease) => lease.splitEpoch !== undefined)?.splitEpoch;
  const current = holders.filter(
    ({ member, replica }) =>
      replica.generation === newest && members.some((one) => sameMember(one, member)),
  );
  const leader = current.find(({ replica }) => replica.leading && replica.epoch === highest);
  const inSync =
    leader === undefined ? withLongestLog(current) : leaderAndFollowers(leader, current);
  const kept = {
    epoch,
    generation: newest,
    leader: leader?.member,
    inSync,
    ...(splitEpoch !== undefined && { splitEpoch }),
    isLost: false,
  };
  if (inSync.length > 0) return kept;
  // The shard never had a leader, so there is no data to lose.
  if (highest === 0 && lastKnown !== undefined) {
    return { ...kept, generation: lastKnown.generation };
  }
  const generation = Math.max(newest, lastKnown?.generation ?? 1) + 1;
  return { epoch, generation, leader: undefined, inSync: [], isLost: true };
}

/** The nodes that serve two histories of one shard. */
export interface Fork {
  /** This node leads the earlier generation, which has the writes from before the restore. */
  readonly leader: string;
  /** These nodes have the later generation. */
  readonly restarted: readonly string[];
}

/**
 * Finds a node that leads an earlier generation, without an earlier epoch. That only happens if the shard has
 * restarted because of a restored Lease (rule: restored-lease-trusted). No Lease fits both histories.
 */
export function findFork(answers: readonly Holder[]): Fork | undefined {
  for (const { member, replica: led } of answers) {
    if (!led.leading || led.generation === 0) continue;
    const restarted = answers
      .filter(({ replica }) => replica.generation > led.generation && replica.epoch <= led.epoch)
      .map((answer) => answer.member.node);
    if (restarted.length > 0) return { leader: member.node, restarted };
  }
  return undefined;
}

function leaderAndFollowers(
  { member: leader, replica }: Holder,
  holders: readonly Holder[],
): Member[] {
  const others = holders.filter(
    ({ member }) =>
      !sameMember(member, leader) && replica.inSync.some((one) => sameMember(one, member)),
  );
  return [leader, ...others.map(({ member }) => member)];
}

/** Returns the in-sync set of the latest Lease that any node or the operator has seen. */
export function latestInSyncSet(known: readonly KnownLease[]): readonly Member[] {
  const [latest] = [...known].sort(
    (left, right) => right.epoch - left.epoch || right.revision - left.revision,
  );
  return latest?.inSync ?? [];
}

function withLongestLog(members: readonly Holder[]): Member[] {
  const [first] = [...members].sort((left, right) => compareLogs(right.replica, left.replica));
  if (first === undefined) return [];
  return members
    .filter(({ replica }) => compareLogs(replica, first.replica) === 0)
    .map(({ member }) => member);
}

function compareLogs(left: ReplicaState, right: ReplicaState): number {
  return left.lastEpoch - right.lastEpoch || left.lastSequence - right.lastSequence;
}
