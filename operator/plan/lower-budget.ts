/**
 * Refuses a spec whose nodes would be too small for the data. The first new pod would join some in-sync sets
 * and be full, so their shards would refuse writes. The StatefulSet must not get this template either,
 * because it would use it for each pod that is evicted.
 */
import { annotationOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import type { Context, Figures } from '../reconcile-context.ts';
import { resolveDataBudget } from '../resolve-spec.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { isReady } from './pod-health.ts';

const mebibyte = 1024 ** 2;
const { keptFreeMebibytes } = limits.nodeMemory;

type Input = Pick<Context, 'cluster' | 'observed' | 'figures'>;

/** Returns an error of the spec if it lowers the data budget of nodes below their share of the data. */
export function findBudgetProblems({ cluster, observed, figures }: Input): string[] {
  const { statefulSet } = observed;
  const before = Number(statefulSet && annotationOf(statefulSet, annotations.dataBudget));
  const budget = resolveDataBudget(cluster);
  // A cache evicts what doesn't fit.
  if (!(budget > 0 && budget < before) || cluster.spec.memory.whenFull !== 'Refuse') return [];
  const change = `the spec lowers the memory for data of each node from ${before}Mi to ${budget}Mi`;
  const unmeasured = `${change}, and the operator has not measured the data yet`;
  if (figures === undefined) return [unmeasured];
  const ready = observed.nodes.filter(({ pod }) => isReady(pod));
  // The change can undo a rollout that is stuck, which must always be possible.
  if (ready.length === 0 || hasSmallNode(figures, budget)) return [];
  // An accepted spec is never checked again, so one incomplete measurement must not decide.
  if (ready.some(({ name }) => !figures.nodes.has(name))) return [unmeasured];
  const data = (sumShardBytes(figures) * cluster.spec.replicationFactor) / mebibyte;
  const wanted = wantedNodes(cluster);
  // If the wanted nodes are too few even now, the data stays on all nodes.
  const share = data / (data / wanted > before ? Math.max(wanted, figures.nodes.size) : wanted);
  const needed = Math.ceil((share * 100) / limits.memoryFullPercent) + keptFreeMebibytes;
  if (needed <= budget) return [];
  return [
    `${change}, and the data needs ${needed}Mi: raise resources.limits.memory or nodes, delete keys, or undo the change`,
  ];
}

/** Whether a node has no more than this budget already. */
function hasSmallNode({ nodes }: Figures, budgetMebibytes: number): boolean {
  const budgets = [...nodes.values()].map(({ budgetBytes = 0 }) => budgetBytes / mebibyte);
  // The figure of the operator is rounded down.
  return budgets.some((budget) => budget + keptFreeMebibytes <= budgetMebibytes + 1);
}

/** Only the estimate includes the shards that have no leader at the moment. */
function sumShardBytes({ shards, estimatedBytes }: Figures): number {
  const sizes = estimatedBytes?.values() ?? shards?.values().map(({ bytes }) => bytes);
  return sizes?.reduce((sum, bytes) => sum + bytes, 0) ?? 0;
}
