/** Chooses the stored copy with which a shard of a local cluster continues. */

import { chooseCopy, recoverFrom } from '@r-db/proto/choose-copy.ts';
import type { ShardLeaseContent } from '@r-db/proto/leases.ts';
import { VolumeError } from '../persistence/errors.ts';
import type { StoredCopyNames } from '../persistence/stored-copies.ts';

export interface RecoveredShard {
  readonly shard: number;
  /** The last content of the Lease. All members of its in-sync set have certainly ended. */
  readonly content: ShardLeaseContent;
  /** The copies on the volumes of all nodes. */
  readonly copies: readonly StoredCopyNames[];
  /** Only for the error. */
  readonly folder: string;
}

/** Throws VolumeError if no volume has the copy of a member. */
export function recoverShard(recovered: RecoveredShard): ShardLeaseContent {
  const { shard, content, copies, folder } = recovered;
  if (content.inSync.length === 0) return content;
  const names = copies.flatMap((ofNode) => ofNode.get(shard) ?? []);
  const best = chooseCopy(content, names);
  if (best !== undefined) return recoverFrom(content, best);
  const nodes = content.inSync.map(({ node }) => node).join(', ');
  throw new VolumeError(
    `${folder} has no complete copy of shard ${shard}, which was on ${nodes}. Restore the folders of these nodes, or the whole folder if your copy is older. Or choose another folder`,
  );
}
