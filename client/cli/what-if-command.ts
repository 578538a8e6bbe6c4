/** `rdb what-if`: shows what another number of nodes, or the loss of one, would cost. */
import {
  type Estimate,
  estimateChange,
  formatBytes,
  type PlannerInput,
  problemText,
} from '@r-db/planner/mod.ts';
import type { Topology } from '../mod.ts';
import { UsageError } from './arguments.ts';
import type { ClusterCommand } from './cli-command.ts';
import { exitCodes } from './exit-codes.ts';
import { type NodeStatus, nodeStatuses } from './node-status.ts';
import { formatDuration, type Output } from './output.ts';

const nodesRange = { min: 1, max: 1_000 };

export const whatIf: ClusterCommand = {
  usage: '--nodes N | --lose NODE',
  summary: 'show whether the data would fit, how much would move, and how long it would take',
  options: {
    nodes: { value: 'N', help: 'the new number of nodes' },
    lose: { value: 'NODE', help: 'name of a node that fails and does not return' },
  },
  takes: { min: 0, max: 0 },
  run: async (client, { args, output, timeoutMs, signal }) => {
    const change = { nodes: args.integer('nodes', nodesRange), lose: args.text('lose') };
    if ((change.nodes === undefined) === (change.lose === undefined)) {
      throw new UsageError('either --nodes or --lose must be given');
    }
    const topology = client.topology();
    const nodes = await nodeStatuses(client, topology, { timeoutMs, signal });
    const input = plannerInput(topology, nodes);
    const unknown = input.shards.findIndex(({ bytes }) => Number.isNaN(bytes));
    if (unknown >= 0) {
      output.error(`no node reports the size of shard ${unknown}: "rdb status" shows the reason`);
      return exitCodes.failed;
    }
    const estimate = estimateOrExplain(input, change);
    if (output.json) output.value(estimateJson(estimate));
    else estimateLines(output, estimate, change.lose);
    return estimate.fits && estimate.lostShards.length === 0 ? exitCodes.ok : exitCodes.failed;
  },
};

/** A shard whose size no node reports has `bytes: NaN`. */
export function plannerInput(topology: Topology, nodes: readonly NodeStatus[]): PlannerInput {
  const counts = topology.shards.map(({ assigned }) => assigned.length).filter(Boolean);
  return {
    // Only shards with a move under way have more copies than usual.
    replicationFactor: Math.max(1, Math.min(...counts)),
    balance: true,
    nodes: nodes.map(({ node, stats }) => ({
      name: node.name,
      host: node.host || undefined,
      zone: node.zone || undefined,
      state: stats === undefined ? 'Away' : 'Serving',
      capacityBytes: stats?.memory && Number(stats.memory.budget),
    })),
    shards: topology.shards.map(({ shard, leader, assigned, inSync }) => {
      const sizes = nodes.flatMap(
        ({ stats }) => stats?.shards.find((one) => one.shard === shard)?.bytes ?? [],
      );
      return {
        assignment: assigned,
        leader,
        inSync: new Set(inSync),
        bytes: sizes.length === 0 ? Number.NaN : Math.max(...sizes.map(Number)),
        operationsPerSecond: 0,
      };
    }),
  };
}

function estimateOrExplain(
  input: PlannerInput,
  change: Parameters<typeof estimateChange>[1],
): Estimate {
  try {
    return estimateChange(input, change);
  } catch (error) {
    if (error instanceof RangeError) throw new UsageError(error.message);
    throw error;
  }
}

function estimateJson(estimate: Estimate): unknown {
  const { problems, fullest, ...rest } = estimate;
  return {
    ...rest,
    problems: problems.map(problemText),
    fullest: { ...fullest, capacityBytes: fullest.capacityBytes ?? null },
  };
}

function estimateLines(output: Output, estimate: Estimate, lost: string | undefined): void {
  const { fits, problems, copies, bytes, seconds, fullest, lostShards } = estimate;
  if (lostShards.length > 0) {
    const shards = `${lostShards.length} shards have their only copy on ${lost}`;
    output.line(output.style('red', `data is lost: ${shards} (${lostShards.join(', ')})`));
  } else if (lost !== undefined) {
    output.line(output.style('green', 'no data is lost'));
  }
  if (fits) output.line(output.style('green', 'the data fits'));
  for (const problem of problems) {
    output.line(output.style('red', `it does not fit: ${problemText(problem)}`));
  }
  const verb = lost === undefined ? 'move' : 'are made again';
  output.line(
    copies === 0
      ? 'no copies move'
      : `${copies} copies ${verb}: ${formatBytes(bytes)} in about ${formatDuration(seconds * 1000)}`,
  );
  const { capacityBytes } = fullest;
  const of =
    capacityBytes === undefined
      ? ''
      : ` of ${formatBytes(capacityBytes)} (${Math.round((fullest.bytes / capacityBytes) * 100)} %)`;
  output.line(`fullest node afterwards: ${fullest.node} with ${formatBytes(fullest.bytes)}${of}`);
}
