/** `rdb status`: shows nodes, shards, copies under way and the last failovers. */
import { setTimeout as sleep } from 'node:timers/promises';
import { formatBytes } from '@r-db/planner/format-bytes.ts';
import { type Failover, groupFailovers } from '@r-db/proto/group-failovers.ts';
import { failoversShownMax } from '@r-db/proto/limits.ts';
import { statusRefreshMs } from '../limits.ts';
import type { CallOptions, Client, NodeStats, Topology } from '../mod.ts';
import type { ClusterCommand } from './cli-command.ts';
import {
  type CopyProgress,
  copiesUnderWay,
  type ProgressSample,
  progressBar,
} from './copy-progress.ts';
import { type ExitCode, exitCodes } from './exit-codes.ts';
import {
  countShards,
  isWhole,
  keysOf,
  type NodeStatus,
  nodeStatuses,
  withoutLostLeaders,
} from './node-status.ts';
import { formatDuration, type Output } from './output.ts';

export const status: ClusterCommand = {
  usage: '[--watch]',
  summary: 'show nodes, shards, keys and memory, copies under way, and the last failovers',
  options: { watch: { help: 'refresh the screen every second, until Ctrl-C' } },
  takes: { min: 0, max: 0 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    let { status: current, code } = await readStatus(client, { timeoutMs, signal });
    if (!args.flag('watch')) {
      show(output, current);
      return code;
    }
    while (!signal.aborted && output.hasReader) {
      output.refresh(() => show(output, current));
      const before = { timeMs: current.timeMs, copies: current.copies };
      try {
        await sleep(statusRefreshMs, undefined, { signal });
        ({ status: current, code } = await readStatus(client, { timeoutMs, signal }, before));
      } catch (error) {
        if (!signal.aborted) throw error;
      }
    }
    return code;
  },
};

interface Status {
  readonly timeMs: number;
  readonly topology: Topology;
  readonly nodes: readonly NodeStatus[];
  /** Number of shards with a leader. */
  readonly led: number;
  readonly copies: readonly CopyProgress[];
}

async function readStatus(
  client: Client,
  options: CallOptions,
  before?: ProgressSample,
): Promise<{ readonly status: Status; readonly code: ExitCode }> {
  const answers = await nodeStatuses(client, client.topology(), options);
  const topology = withoutLostLeaders(client.topology(), answers);
  const nodes = answers.map((one) => ({ ...one, ...countShards(topology, one.node) }));
  const led = topology.shards.filter(({ leader }) => leader !== undefined).length;
  const timeMs = performance.now();
  const copies = copiesUnderWay(topology, nodes, { nowMs: timeMs, before });
  const isHealthy = led === topology.shards.length && nodes.every(({ stats }) => stats);
  return {
    status: { timeMs, topology, nodes, led, copies },
    code: isHealthy ? exitCodes.ok : exitCodes.failed,
  };
}

function show(output: Output, status: Status): void {
  if (output.json) output.value(statusJson(status));
  else statusText(output, status);
}

function statusJson({ topology, nodes, led, copies }: Status): unknown {
  const { cluster, clusterId, version } = topology;
  return {
    cluster,
    clusterId,
    version,
    shards: {
      total: topology.shards.length,
      led,
      inSync: topology.shards.filter(isWhole).length,
    },
    copies: copies.map(({ secondsLeft = null, ...copy }) => ({ ...copy, secondsLeft })),
    lastFailovers: lastFailovers(topology).map((failover) => ({
      ...failover,
      shards: failover.shards.length,
    })),
    nodes: nodes.map(({ node, leads, replicas, inSync, stats, problem }) => ({
      name: node.name,
      grpc: node.grpc ?? null,
      resp: node.resp ?? null,
      zone: node.zone,
      leads,
      replicas,
      inSync,
      up: stats !== undefined,
      problem: problem ?? null,
      ...(stats && {
        version: stats.version,
        incarnation: stats.incarnation,
        uptimeMs: Number(stats.uptimeMs),
        keys: Number(keysOf(stats)),
        connections: stats.connections,
        memory: {
          usedBytes: Number(stats.memory?.used ?? 0n),
          budgetBytes: Number(stats.memory?.budget ?? 0n),
        },
      }),
    })),
  };
}

function statusText(output: Output, { topology, nodes, led, copies }: Status): void {
  const up = nodes.filter(({ stats }) => stats !== undefined).length;
  const total = topology.shards.length;
  const colour = (count: number, of: number): string =>
    output.style(count === of ? 'green' : 'red', `${count}/${of}`);
  output.line(`${output.style('bold', topology.cluster)}  r_db ${topology.version}`);
  const whole = topology.shards.filter(isWhole).length;
  output.line(
    `nodes ${colour(up, nodes.length)} up, shards ${colour(led, total)} with a leader, ${colour(whole, total)} with all copies in sync`,
  );
  output.line('');
  output.table(
    ['NODE', 'GRPC', 'RESP', 'ZONE', 'LEADS', 'IN SYNC', 'KEYS', 'MEMORY', 'UP'],
    nodes.map(({ node, leads, replicas, inSync, stats, problem }) => [
      node.name,
      node.grpc ?? '-',
      node.resp ?? '-',
      node.zone || '-',
      String(leads),
      `${inSync}/${replicas}`,
      stats === undefined ? '-' : String(keysOf(stats)),
      stats === undefined ? '-' : memory(stats),
      stats === undefined ? `no: ${problem}` : formatDuration(Number(stats.uptimeMs)),
    ]),
    [4, 5, 6],
  );
  const leaderless = topology.shards
    .filter(({ leader }) => leader === undefined)
    .map(({ shard }) => shard);
  if (leaderless.length > 0) {
    output.line('');
    output.line(output.style('red', `without a leader: shards ${leaderless.join(', ')}`));
  }
  copiesText(output, topology, copies);
  const failovers = lastFailovers(topology);
  if (failovers.length === 0) return;
  output.line('');
  output.table(
    ['LAST FAILOVERS', 'CAUSE', 'SHARDS', 'AT', 'DETECTION', 'PROMOTION'],
    failovers.map((failover) => [
      failover.node,
      failover.cause,
      String(failover.shards.length),
      failover.lastTime,
      `${failover.detectionMilliseconds} ms`,
      `${failover.promotionMilliseconds} ms`,
    ]),
    [2, 4, 5],
  );
}

function copiesText(output: Output, { shards }: Topology, copies: readonly CopyProgress[]): void {
  if (copies.length > 0) {
    output.line('');
    output.table(
      ['COPIES', 'FROM', 'TO', 'PROGRESS', 'DATA', 'LEFT'],
      copies.map(({ shard, from, to, bytes, totalBytes, secondsLeft }) => [
        `shard ${shard}`,
        from,
        to,
        progressBar(totalBytes === 0 ? 0 : bytes / totalBytes),
        `${formatBytes(bytes)} of ${formatBytes(totalBytes)}`,
        secondsLeft === undefined ? '-' : formatDuration(secondsLeft * 1000),
      ]),
      [5],
    );
  }
  const requested = shards.filter(({ requestedMove }) => requestedMove !== undefined);
  if (requested.length === 0) return;
  output.line('');
  for (const { shard, requestedMove } of requested) {
    output.line(`shard ${shard}: the operator has not yet decided about the move ${requestedMove}`);
  }
}

/**
 * Newest first. Each shard reports only its last failover, so older failovers of the same shards
 * are missing.
 */
function lastFailovers({ shards }: Topology): Failover[] {
  const changes = shards.flatMap(({ shard, lastFailover }) =>
    lastFailover === undefined ? [] : [{ ...lastFailover, shard }],
  );
  return groupFailovers(changes)
    .sort((a, b) => Date.parse(b.lastTime) - Date.parse(a.lastTime))
    .slice(0, failoversShownMax);
}

function memory({ memory: figures }: NodeStats): string {
  const used = Number(figures?.used ?? 0n);
  const budget = Number(figures?.budget ?? 0n);
  return `${formatBytes(used)} of ${formatBytes(budget)}`;
}
