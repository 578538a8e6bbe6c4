/** Builds the status of a cluster from the observed objects and the findings. Pure. */
import { formatAddress } from '@r-db/proto/external-addresses.ts';
import { timeText, updateConditions } from '../condition-format.ts';
import { limits } from '../limits.ts';
import { podSelector, selectorText } from '../object-names.ts';
import type { Observed } from '../observe-cluster.ts';
import type { Moves, RDbClusterStatus, ShardCounts } from '../rdbcluster.ts';
import type { Context, Figures, Scaling } from '../reconcile-context.ts';
import { authenticationOf } from '../specs/passwords.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { judgeConditions } from './judge-conditions.ts';
import { memoryText } from './judge-memory.ts';
import { provenImage } from './node-image.ts';
import { isReady } from './pod-health.ts';
import { mergeFailovers } from './recent-failovers.ts';
import { availableShards, copiesOf, findUnderReplicated } from './serving-copies.ts';
import { countUnreadyCopies, findUnreadyLeaders } from './unready-leaders.ts';

export function buildStatus(context: Context): RDbClusterStatus {
  const { cluster, observed, resolved, findings, nowMs } = context;
  const before = cluster.status ?? {};
  const copies = copiesOf(observed);
  const led = availableShards(observed, findUnreadyLeaders(context));
  const tooFewInSync = [...led].filter(
    (shard) =>
      copies(shard).inSync.size + countUnreadyCopies(context, shard) < resolved.minInSyncReplicas,
  );
  const underReplicated = findUnderReplicated(observed, copies);
  const generation = cluster.metadata.generation;
  const lastFailovers = mergeFailovers(before.lastFailovers ?? [], findings.failovers);
  const version = versionText(observed);
  const image = provenImage(context);
  const moves = movesOf(context);
  const rebalance = findings.placement?.rebalance;
  const address = resolved.externalAddresses?.cluster;
  const figures = shownFigures(before, context.figures);
  const conditions = updateConditions(
    before.conditions ?? [],
    judgeConditions(context, { led, tooFewInSync, underReplicated, lastFailovers }),
    { generation, nowMs },
  );
  return {
    observedGeneration: generation,
    nodes: observed.nodes.filter(({ pod }) => pod !== undefined).length,
    readyNodes: observed.nodes.filter(({ pod }) => isReady(pod)).length,
    ...shownScaling(context),
    selector: selectorText(podSelector(cluster.metadata.name)),
    ...(version === '' ? {} : { version }),
    ...(image === undefined ? {} : { image }),
    authentication: authenticationOf(cluster),
    minInSyncReplicas: resolved.minInSyncReplicas,
    totalLoss: resolved.totalLoss,
    shards: shardCounts(context, led.size, underReplicated.length),
    ...(moves === undefined ? {} : { moves }),
    ...(rebalance === undefined ? {} : { rebalance }),
    ...figures,
    lastFailovers: lastFailovers.map((failover) => ({
      ...failover,
      firstTime: timeText(Date.parse(failover.firstTime)),
      lastTime: timeText(Date.parse(failover.lastTime)),
    })),
    ...(address === undefined ? {} : { externalAddress: formatAddress(address) }),
    ...((findings.awaitsRestore ?? before.awaitsRestore) ? { awaitsRestore: true } : {}),
    conditions,
  };
}

function shownScaling({ cluster, findings }: Context): Partial<Scaling> {
  const { spec, status } = cluster;
  const autoscaling = spec.autoscaling && status?.autoscaling;
  const unchanged = autoscaling === undefined ? {} : { autoscaling };
  return findings.scaling ?? { targetNodes: wantedNodes(cluster), ...unchanged };
}

function shardCounts({ observed, findings }: Context, led: number, behind: number): ShardCounts {
  const { shardCount: total } = observed;
  return {
    total,
    led,
    inSync: total - behind,
    underReplicated: behind,
    lost: findings.lostShards.size,
    summary: `${led}/${total}`,
  };
}

/** Changes only when a move begins or ends. Otherwise each reconcile would write the status. */
function movesOf({ findings, tools, cluster }: Context): Moves | undefined {
  const { running = [], waiting = [] } = findings.placement ?? {};
  const left = running.length + waiting.length;
  if (left === 0) return undefined;
  const bytesLeft = roundFigure(
    [...running, ...waiting].reduce((sum, { bytes }) => sum + bytes, 0),
  );
  const { bytesPerSecond } = tools.history.moves.of(cluster.metadata.uid);
  const speed = Math.max(bytesPerSecond ?? limits.moveBytesPerSecond, 1);
  const secondsLeft = roundFigure(Math.ceil(bytesLeft / speed));
  return { left, running: running.length, waiting: waiting.length, bytesLeft, secondsLeft };
}

function versionText(observed: Observed): string {
  const versions = observed.nodes.flatMap(({ pod, lease }) => {
    const version = pod === undefined ? undefined : lease?.content?.version;
    return version === undefined ? [] : [version];
  });
  return [...new Set(versions)].sort().join(',');
}

/** Keeps the old figures where new ones are missing. */
function shownFigures(before: RDbClusterStatus, figures: Figures | undefined) {
  const data = sumShards(figures?.shards);
  const keys = data === undefined ? before.keys : roundFigure(data.keys);
  const bytes = data === undefined ? before.bytes : roundFigure(data.bytes);
  const memoryUsed = (figures && memoryText(figures.nodes)) ?? before.memoryUsed;
  return {
    ...(keys === undefined ? {} : { keys }),
    ...(bytes === undefined ? {} : { bytes }),
    ...(memoryUsed === undefined ? {} : { memoryUsed }),
  };
}

export function sumShards(shards: Figures['shards']) {
  if (shards === undefined) return undefined;
  const loads = [...shards.values()];
  return {
    keys: loads.reduce((sum, { keys }) => sum + keys, 0),
    bytes: loads.reduce((sum, { bytes }) => sum + bytes, 0),
  };
}

/**
 * Rounds to two digits: 1234 becomes 1200. With exact figures, every change of the data would write
 * the status.
 */
export function roundFigure(amount: number): number {
  if (amount <= 0) return 0;
  const unit = 10 ** Math.max(0, Math.floor(Math.log10(amount)) + 1 - limits.figuresDigits);
  return Math.round(amount / unit) * unit;
}
