/**
 * Finds losses of data that have not been reported yet. The generation of a shard rises when the
 * shard has lost every copy. The restarted node, the node that shut down, or the operator writes
 * it. An annotation of the ConfigMap contains the reported generations.
 */

import { recoveryCause } from '@r-db/proto/choose-copy.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { ObservationHistory } from '../observation-history.ts';
import type { Observed } from '../observe-cluster.ts';
import type { Failover } from '../rdbcluster.ts';
import { isLoss } from './lost-shards.ts';
import { joinFailovers } from './recent-failovers.ts';

export interface ReportedGenerations {
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  /** Index: shard. */
  readonly generations: readonly number[];
}

export interface UnreportedLosses {
  readonly failovers: readonly Failover[];
  /** New generations of the restarted shards. */
  readonly shards: ReadonlyMap<number, number>;
  /** Those of them that continued with a stored copy. */
  readonly recovered: ReadonlyMap<number, number>;
  /** Set if more shards may join the loss. Wait this long before the report. */
  readonly unsettledMs: number | undefined;
}

/** Run-length encodes the generations. `2x1,1x3`: two shards at generation 1, one at 3. */
export function formatReportedGenerations({ timeMs, generations }: ReportedGenerations): string {
  const runs: [count: number, generation: number][] = [];
  for (const generation of generations) {
    const last = runs.at(-1);
    if (last?.[1] === generation) last[0] += 1;
    else runs.push([1, generation]);
  }
  const text = runs.map(([count, generation]) => `${count}x${generation}`).join(',');
  return `${new Date(timeMs).toISOString()} ${text}`;
}

/** Missing or invalid parts count as generation 1. */
export function parseReportedGenerations(
  text: string | undefined,
  shards: number,
): ReportedGenerations {
  const [time = '', runs = ''] = (text ?? '').split(' ');
  const generations: number[] = [];
  for (const run of runs.split(',')) {
    const match = /^(\d{1,4})x(\d{1,16})$/.exec(run);
    const count = Math.min(Number(match?.[1] ?? 0), shards - generations.length);
    generations.push(...Array.from({ length: count }, () => Number(match?.[2])));
  }
  while (generations.length < shards) generations.push(1);
  const timeMs = Date.parse(time);
  return { timeMs: Number.isNaN(timeMs) ? 0 : timeMs, generations };
}

export function findUnreportedLosses(
  observed: Observed,
  reported: ReportedGenerations,
  { history, nowMs }: { readonly history: ObservationHistory; readonly nowMs: number },
): UnreportedLosses {
  const groups = new Map<string, Failover>();
  const shards = new Map<number, number>();
  const recovered = new Map<number, number>();
  let youngestMs = Number.NEGATIVE_INFINITY;
  for (const [shard, { content, lease }] of observed.shards) {
    if (content === undefined || content.generation <= (reported.generations[shard] ?? 1)) continue;
    const { generation, lastFailover, assignment } = content;
    const fact = `${observed.cluster.metadata.uid}/${shard} generation ${generation}`;
    youngestMs = Math.max(youngestMs, history.firstNoticedMs(fact, nowMs));
    shards.set(shard, generation);
    // An ordinary failover can have replaced the cause before the operator saw the new generation.
    const wasRecovered =
      lastFailover !== undefined &&
      !isLoss(lastFailover.cause) &&
      lease.annotations[annotations.recoveredGeneration] === String(generation);
    // The shard has all of its data, or what its volumes had.
    if (lastFailover?.cause === recoveryCause || wasRecovered) {
      recovered.set(shard, generation);
      continue;
    }
    // A node that shuts down releases its shards, but writes no failover into their Leases.
    const own =
      lastFailover !== undefined &&
      isLoss(lastFailover.cause) &&
      Date.parse(lastFailover.time) > reported.timeMs;
    const failover: Failover = {
      node: own ? lastFailover.node : (assignment[0] ?? ''),
      cause: own ? lastFailover.cause : 'NodeShutDown',
      shards: 1,
      firstTime: own ? lastFailover.time : new Date(nowMs).toISOString(),
      lastTime: own ? lastFailover.time : new Date(nowMs).toISOString(),
      ...(own ? { detectionMilliseconds: lastFailover.detectionMilliseconds } : {}),
      ...(own ? { promotionMilliseconds: lastFailover.promotionMilliseconds } : {}),
    };
    const key = `${failover.node} ${failover.cause}`;
    const before = groups.get(key);
    groups.set(
      key,
      before === undefined ? failover : joinFailovers(before, failover, before.shards + 1),
    );
  }
  const ageMs = nowMs - youngestMs;
  const unsettledMs =
    ageMs < limits.failoverSettledMs ? limits.failoverSettledMs - ageMs : undefined;
  return { failovers: [...groups.values()], shards, recovered, unsettledMs };
}

/** Merges the observed generations into the reported ones. */
export function currentGenerations(
  observed: Observed,
  reported: ReportedGenerations,
  nowMs: number,
): ReportedGenerations {
  const generations = reported.generations.map((generation, shard) =>
    Math.max(generation, observed.shards.get(shard)?.content?.generation ?? 1),
  );
  return { timeMs: nowMs, generations };
}
