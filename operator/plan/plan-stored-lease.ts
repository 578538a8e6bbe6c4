/**
 * Decides the content of a deleted shard Lease that is created again, if no process has the data any
 * more, but volumes can have it. Pure.
 *
 * The Lease lists the last in-sync set again, although its members have ended. So the phase
 * `recoverShards` decides, as after the loss of all pods with an undamaged Lease. If nobody knows that
 * set, the Lease lists the writers of the newest generation.
 */
import { chooseCopy, newestFirst } from '@r-db/proto/choose-copy.ts';
import { type Member, memberText, sameMember } from '@r-db/proto/leases.ts';
import {
  latestInSyncSet,
  type RecreatedLease,
  type RecreatedLeaseInput,
} from './plan-recreated-lease.ts';

export type StoredLease = Pick<RecreatedLease, 'epoch' | 'generation' | 'inSync'> & {
  /** False: the copies of all nodes must be known, because the newest one decides. */
  readonly isSetKnown: boolean;
};

/** `recreated`: the plan without volumes. The empty set in the result means that there is no copy. */
export function planStoredLease(
  { answers, lastKnown }: Omit<RecreatedLeaseInput, 'nowMs'>,
  recreated: Pick<RecreatedLease, 'epoch'>,
): StoredLease {
  const copies = answers.flatMap(({ replica }) => replica.storedCopy ?? []);
  const known = [...answers.map(({ replica }) => replica), ...(lastKnown ? [lastKnown] : [])];
  const newest = copies.toSorted(newestFirst)[0];
  const epoch = Math.max(recreated.epoch, (newest?.epoch ?? 0) + 1);
  // These processes have no data, so the shard would wait for them forever.
  const isRunning = (one: Member) => answers.some(({ member }) => sameMember(member, one));
  const members = latestInSyncSet(known).filter((one) => !isRunning(one));
  const knownEpoch = Math.max(0, ...known.map((lease) => lease.epoch));
  if (members.length > 0 && (newest?.epoch ?? 0) <= knownEpoch) {
    const ofMembers = copies.filter(({ member }) => members.some((one) => sameMember(one, member)));
    const generations = ofMembers.map(({ generation }) => generation);
    const generation = Math.max(lastKnown?.generation ?? 1, ...generations);
    // The operator can have missed a later member. If only an earlier one were listed, its node would continue alone.
    const best = chooseCopy({ inSync: members, generation, epoch: knownEpoch }, copies)?.member;
    const inSync = best && !isRunning(best) ? removeDuplicates([...members, best]) : members;
    // The known set can come from a restored Lease. Without a copy of a member, any node can have the data.
    return { epoch, generation, inSync, isSetKnown: ofMembers.length > 0 };
  }
  const generation = newest?.generation ?? 1;
  const writers = copies
    .filter((copy) => copy.generation === generation && !isRunning(copy.member))
    .map(({ member }) => member);
  return { epoch, generation, inSync: removeDuplicates(writers), isSetKnown: false };
}

const removeDuplicates = (members: readonly Member[]): Member[] => [
  ...new Map(members.map((one) => [memberText(one), one])).values(),
];
