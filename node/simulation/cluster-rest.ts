/**
 * The conditions at rest: every shard is served, its in-sync set equals its assignment, its
 * copies are equal, and no other volume has one.
 */

import { nodeOf } from '../replication/core/identity.ts';
import type { ShardChecker } from './checkers.ts';
import type { Cluster } from './simulated-cluster.ts';
import type { Process } from './simulated-process.ts';
import { Violation } from './simulation-world.ts';

/**
 * Returns undefined at rest, otherwise what is missing. Throws a Violation for an error that time
 * can't repair.
 */
export const unrest = (cluster: Cluster): string | undefined =>
  findFirstReason(
    cluster,
    (one) => findOutage(cluster, one) ?? findDifference(cluster, one) ?? findLeftover(cluster, one),
  );

/** Returns what a cluster lacks whose clients still write. Its copies can differ. */
export const findMissingRepair = (cluster: Cluster): string | undefined =>
  findFirstReason(cluster, (one) => findOutage(cluster, one));

function findFirstReason(
  cluster: Cluster,
  checkShard: (checker: ShardChecker) => string | undefined,
): string | undefined {
  const ending = cluster.processes.find(({ stopping }) => stopping);
  if (ending !== undefined) return `${ending.self} has not ended yet`;
  const { store, nextShard } = cluster;
  if (store.lease(nextShard) !== undefined) return `shard ${nextShard} is still planned`;
  for (const checker of cluster.checkers) {
    const reason = checkShard(checker);
    if (reason !== undefined) return `shard ${checker.shard}: ${reason}`;
  }
  return undefined;
}

function findOutage(cluster: Cluster, { shard }: ShardChecker): string | undefined {
  const lease = cluster.store.lease(shard);
  if (lease === undefined) return 'it has no Lease';
  const { leader, inSync, assignment, parent } = lease;
  if (parent !== undefined) return `its Lease still names the parent ${parent}`;
  const process = cluster.leaderOf(shard);
  if (process?.core(shard) === undefined) return `no leader: ${leader} is named`;
  const serving = process.engine.serving(shard);
  if (serving.role !== 'leader') return `${leader} does not lead`;
  if (!serving.writable || serving.readUntilMs <= process.nowMs) {
    return `${leader} does not serve: ${JSON.stringify(serving)}`;
  }
  const nodes = inSync.map(nodeOf).sort().join();
  if (nodes !== [...assignment].sort().join()) {
    return `the set is ${inSync}, assigned are ${assignment}`;
  }
  return undefined;
}

function findDifference(cluster: Cluster, checker: ShardChecker): string | undefined {
  const { shard } = checker;
  const { leader, inSync = [] } = cluster.store.lease(shard) ?? {};
  const process = cluster.leaderOf(shard);
  const core = process?.core(shard);
  if (process === undefined || core === undefined) return 'it has no leader';
  const others = inSync.map((one) => cluster.process(nodeOf(one)));
  const { sequence } = core.positions.applied;
  if (others.some((one) => one?.core(shard)?.positions.applied.sequence !== sequence)) {
    return 'replicas have not applied the same';
  }
  checker.checkNothingLost(sequence);
  const content = contentOf(process, shard);
  const different = others.findIndex(
    (other) => other === undefined || contentOf(other, shard) !== content,
  );
  if (different < 0) {
    cluster.differing.delete(shard);
    return undefined;
  }
  const difference = `${inSync[different]} differs from ${leader}`;
  if (cluster.differing.has(shard)) throw new Violation('replicas-equal', difference);
  // A busy engine can still have to apply the last entries.
  cluster.differing.add(shard);
  return difference;
}

/** Such a copy would keep all later files of its volume. */
function findLeftover(cluster: Cluster, { shard }: ShardChecker): string | undefined {
  if (cluster.volumes === undefined) return undefined;
  const { assignment = [] } = cluster.store.lease(shard) ?? {};
  const keeper = cluster.processes.find(
    ({ self, host }) =>
      !assignment.includes(nodeOf(self)) && host.replicas()[shard]?.storedCopy?.length,
  );
  return keeper && `${keeper.self} is not assigned, but stores a copy`;
}

const contentOf = ({ engine }: Process, shard: number): string =>
  JSON.stringify([...engine.data(shard)].sort());
