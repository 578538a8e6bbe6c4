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

/**
 * Returns the best copy of a member of the set; undefined if there is none. `names`: those of all
 * nodes, for this shard. Every member held all committed writes. But after a power failure, some lack
 * more of the last ones than others. Among equal copies, the first one is the best.
 */
export function chooseCopy(
  { inSync, generation }: Pick<ShardLeaseContent, 'inSync' | 'generation'>,
  names: readonly StoredCopyName[],
): StoredCopyName | undefined {
  const [best] = names
    .filter((name) => name.generation === generation)
    .filter(({ member }) => inSync.some((one) => sameMember(one, member)))
    .sort((left, right) => right.epoch - left.epoch || right.sequence - left.sequence);
  return best;
}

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
