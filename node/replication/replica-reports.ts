/** The state of all replicas of a node, for the operator and the metrics. */
import { storedNamesMax } from '@r-db/proto/limits.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import type { FollowerState } from './agent-link.ts';
import { nodeOf } from './core/identity.ts';
import type { ReplicaVolume } from './replica-volume.ts';
import { memberOf } from './shard-lease.ts';
import type { ShardRunner } from './shard-runner.ts';

export function reportReplicas(
  runners: readonly ShardRunner[],
  volume: Pick<ReplicaVolume, 'storedNames'> | undefined,
): ReplicaState[] {
  return runners.map(({ shard, core }) => {
    const { leading, holding, positions, known, hasSlots } = core;
    const { revision = 0, inSync = [], splitEpoch, firstSlot, parent } = known.lastKnown ?? {};
    const storedCopy = volume?.storedNames(shard)?.slice(-storedNamesMax);
    return {
      shard,
      leading: leading !== undefined,
      epoch: holding.epoch,
      generation: holding.generation ?? 0,
      lastEpoch: positions.last.epoch,
      lastSequence: positions.last.sequence,
      leaseLost: known.lastKnown === undefined || known.lost !== undefined,
      revision,
      inSync: inSync.map(memberOf),
      ...(splitEpoch === undefined ? {} : { splitEpoch }),
      ...(firstSlot === undefined ? {} : { firstSlot }),
      ...(parent === undefined ? {} : { parent }),
      ...(hasSlots ? {} : { slots: isSplittingOff(runners, shard) ? 'Splitting' : 'Parent' }),
      ...(storedCopy === undefined ? {} : { storedCopy }),
    };
  });
}

/** Returns the followers of all shards that this node leads. */
export function reportFollowers(runners: readonly ShardRunner[]): FollowerState[] {
  return runners.flatMap(({ shard, core }) =>
    core.replicas.map(({ incarnation, lagEntries }) => ({
      shard,
      node: nodeOf(incarnation),
      lagEntries,
    })),
  );
}

const isSplittingOff = (runners: readonly ShardRunner[], shard: number): boolean =>
  runners.some(({ core }) => core.hasSplit(shard));
