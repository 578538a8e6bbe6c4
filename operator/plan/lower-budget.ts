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
import { makesClaims } from '../specs/volumes.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { isReady } from './pod-health.ts';

const mebibyte = 1024 ** 2;
const { keptFreeMebibytes } = limits.nodeMemory;

type Input = Pick<Context, 'cluster' | 'observed' | 'figures' | 'tools'>;

/** MiB for data on each node. */
interface BudgetChange {
  readonly before: number;
  readonly budget: number;
}

/**
 * Returns an error of the spec if it lowers the data budget of nodes below their share of the data.
 * `measure` asks the nodes for new figures.
 */
export async function findBudgetProblems(
  input: Input,
  measure: () => Promise<Figures | undefined>,
): Promise<string[]> {
  const { cluster, observed } = input;
  const { statefulSet } = observed;
  const before = Number(statefulSet && annotationOf(statefulSet, annotations.dataBudget));
  const budget = resolveDataBudget(cluster);
  // A cache evicts what doesn't fit.
  if (!(budget > 0 && budget < before) || cluster.spec.memory.whenFull !== 'Refuse') return [];
  const isMeasured = hasJustMeasured(input);
  const problems = judgeBudget(input, { before, budget });
  if (problems.length > 0 || isMeasured) return problems;
  // The data can have grown since the last measurement.
  return judgeBudget({ ...input, figures: await measure() }, { before, budget });
}

/**
 * True if the figures are new, and later than the spec. New figures can cause a reconcile. If that measured again,
 * the reconciles of a paused or blocked cluster would never end.
 */
function hasJustMeasured({ cluster, figures, tools }: Input): boolean {
  const { uid, generation } = cluster.metadata;
  const nowMs = tools.nowMs();
  const noticedMs = tools.history.firstNoticedMs(`${uid}/${generation} lowers the budget`, nowMs);
  if (figures === undefined || figures.collectedMs <= noticedMs) return false;
  return nowMs - figures.collectedMs < limits.budgetFiguresMs;
}

function judgeBudget(
  { cluster, observed, figures }: Input,
  { before, budget }: BudgetChange,
): string[] {
  const { statefulSet } = observed;
  const change = `the spec lowers the memory for data of each node from ${before}Mi to ${budget}Mi`;
  const refuse = (needed: number): string[] => [
    `${change}, and the data needs ${needed}Mi: raise resources.limits.memory or nodes, delete keys, or undo the change`,
  ];
  // A refusal must outlast a restart of all pods, because smaller nodes could not load their volumes.
  const hasUnmeasuredVolumes =
    makesClaims(statefulSet) && figures?.shards?.size !== observed.shardCount;
  const reported = readReportedNeed(cluster);
  if (hasUnmeasuredVolumes && reported > budget) return refuse(reported);
  const unmeasured = `${change}, and the operator has not measured the data yet`;
  if (figures === undefined) return [unmeasured];
  // The change can undo a rollout that is stuck, which must always be possible.
  const mayUndo =
    figures.nodes.size === 0 ? !hasReadyCurrentPod(observed) : hasSmallNode(figures, budget);
  if (mayUndo) return [];
  const data = (sumShardBytes(figures) * cluster.spec.replicationFactor) / mebibyte;
  const wanted = wantedNodes(cluster);
  // If the wanted nodes are too few even now, the data stays on all nodes.
  const share = data / (data / wanted > before ? Math.max(wanted, figures.nodes.size) : wanted);
  const needed = Math.ceil((share * 100) / limits.memoryFullPercent) + keptFreeMebibytes;
  if (needed > budget) return refuse(needed);
  // An accepted spec is never checked again, so one incomplete measurement can only refuse.
  const silent = observed.nodes.find(({ name, pod }) => isReady(pod) && !figures.nodes.has(name));
  return silent === undefined ? [] : [`${unmeasured}: ${silent.name} has not answered`];
}

/** Returns the MiB in the current refusal, or 0. The status keeps them while the operator restarts. */
function readReportedNeed({ status }: Input['cluster']): number {
  const condition = status?.conditions?.find(({ type }) => type === 'ConfigurationValid');
  return Number(/the data needs (\d+)Mi/.exec(condition?.message ?? '')?.[1] ?? 0);
}

/** Whether a pod with the template of the StatefulSet is ready. */
function hasReadyCurrentPod({ statefulSet, nodes }: Input['observed']): boolean {
  const hash = statefulSet && annotationOf(statefulSet, annotations.templateHash);
  return nodes.some(
    ({ pod }) => pod && isReady(pod) && annotationOf(pod, annotations.templateHash) === hash,
  );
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
