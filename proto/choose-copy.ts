/**
 * Decides which stored copy continues after all members of a shard's in-sync set have ended
 * (rule: recover-outside-set). The operator and the supervisor of a local cluster use it. Pure.
 */
import { sameMember } from './lease-content.ts';
import type { Member } from './lease-fields.ts';
import type { ShardLeaseContent } from './shard-lease-content.ts';

/** The cause in `rdb.dev/last-failover` after a stored copy has continued. */
export const recoveryCause = 'RecoveredFromVolume';

/**
 * A name of a complete copy on the volume of a node. The copy has one name for each incarnation that
 * wrote it.
 */
export interface StoredCopyName {
  readonly member: Member;
  readonly generation: number;
  /** The last entry that was stored under this name, committed or not. */
  readonly epoch: number;
  readonly sequence: number;
}

type LastSet = Pick<ShardLeaseContent, 'inSync' | 'generation' | 'epoch'>;

/**
 * Returns the best of the candidates; undefined if no member has a copy. `names`: those of all nodes, for this
 * shard. Among equal copies, the first one is the best.
 */
export const chooseCopy = (
  set: LastSet,
  names: readonly StoredCopyName[],
): StoredCopyName | undefined => listCandidates(set, names)[0];

/**
 * Returns the copies that can continue, the newest first. Every member held all committed writes. But after a power
 * failure, some lack more of the last ones than others.
 *
 * A copy outside of the set only counts if it has more entries of the same epoch than the best member. One leader has
 * written both logs, so it has all writes of that member. Its writer can have joined a later set that a restored
 * Lease doesn't show (rule: recover-by-old-lease). That epoch must be the one of the Lease. A later leader can have served
 * without these entries, although its empty entry has reached no volume (rule: take-over-without-entry).
 */
export function listCandidates(
  { inSync, generation, epoch: leaseEpoch }: LastSet,
  names: readonly StoredCopyName[],
): StoredCopyName[] {
  const sorted = names.filter((name) => name.generation === generation).sort(newestFirst);
  const ofMembers = sorted.filter(({ member }) => inSync.some((one) => sameMember(one, member)));
  const [best] = ofMembers;
  if (best?.epoch !== leaseEpoch) return ofMembers;
  const longer = sorted.filter(
    ({ epoch, sequence }) => epoch === best.epoch && sequence > best.sequence,
  );
  return [...longer, ...ofMembers];
}

/** This also orders copies of different generations, because every generation begins with a higher epoch. */
export const newestFirst = (left: StoredCopyName, right: StoredCopyName): number =>
  right.epoch - left.epoch || right.sequence - left.sequence;

/**
 * Returns the content of the Lease with which the shard continues. Its node loads the copy, and then
 * begins the next generation. The old set stays until then, so that the choice can still change.
 */
export const recoverFrom = (
  content: ShardLeaseContent,
  { member, generation, epoch }: StoredCopyName,
): ShardLeaseContent => ({
  ...content,
  leader: undefined,
  eligible: undefined,
  // An old Lease can have been restored.
  generation: Math.max(content.generation, generation),
  epoch: Math.max(content.epoch, epoch),
  recoverFrom: member,
  revision: content.revision + 1,
});
