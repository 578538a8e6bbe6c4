/**
 * Decides how many nodes an autoscaled cluster needs. The result depends on the arguments only.
 *
 * Nodes are added if the use is above the target. Nodes are removed only if the remaining ones stay
 * below 75 % of the target. So the number changes its direction only after a real change of the load.
 */
import { limits } from '../limits.ts';
import { type CopyLayout, copiesOfFullestNode } from './fullest-node.ts';
import {
  coveredMs,
  cpuAverages,
  type LoadHistory,
  latestCpuAverage,
  memoryGrowth,
  recentLoad,
} from './load-history.ts';

export interface ScalingTargets {
  readonly minNodes: number;
  readonly maxNodes: number;
  readonly targetMemoryPercent: number;
  /** Undefined: the CPU use does not matter. */
  readonly targetCPUPercent: number | undefined;
  readonly scaleInDelaySeconds: number;
}

export interface NodeCountInput extends CopyLayout {
  readonly targets: ScalingTargets;
  /** The wanted number of nodes until now. */
  readonly nodes: number;
  /** True while nodes start or leave, or data moves. */
  readonly isChanging: boolean;
  readonly history: LoadHistory;
  /** Memory budget of one node. */
  readonly budgetBytes: number;
}

export interface NodeCountDecision {
  readonly nodes: number;
  /** `AtMaximum`: more nodes are needed, but `maxNodes` does not allow them. */
  readonly reason: 'Maximum' | 'Memory' | 'MemoryGrowth' | 'CPU' | 'LowLoad' | 'AtMaximum';
  /** The numbers that led to the decision. */
  readonly message: string;
}

/** Returns undefined if the number is right, or if this is not the time to change it. */
export function planNodeCount(input: NodeCountInput): NodeCountDecision | undefined {
  if (input.isChanging) {
    return undefined;
  }
  return keepMaximum(input) ?? addNodes(input) ?? removeNodes(input);
}

/** Carries out a lower `maxNodes`. As many nodes stay as the data needs. */
function keepMaximum(input: NodeCountInput): NodeCountDecision | undefined {
  const { nodes, history, targets } = input;
  const used = history.at(-1)?.usedBytes;
  if (nodes <= targets.maxNodes || used === undefined) {
    return undefined;
  }
  const fits = (count: number) => memoryPart(input, used, count) <= fullShare;
  const enough = firstFrom(targets.maxNodes, nodes, fits);
  const part = percent(memoryPart(input, used, enough));
  const message = `maxNodes is ${targets.maxNodes}, and the fullest of ${enough} nodes will use ${part} of its memory budget`;
  return enough === nodes ? undefined : { nodes: enough, reason: 'Maximum', message };
}

function addNodes(input: NodeCountInput): NodeCountDecision | undefined {
  const { nodes, targets } = input;
  const [memory, cpu] = [memoryNeed(input), cpuNeed(input)];
  const need = cpu.nodes > memory.nodes ? cpu : memory;
  if (need.nodes <= nodes) {
    return undefined;
  }
  const limitNeed = (one: NodeCountDecision, partOf: typeof memoryPart) => ({
    ...one,
    nodes: usefulNodes(Math.min(one.nodes, targets.maxNodes), (count) => partOf(input, 1, count)),
  });
  // Below `maxNodes`, more nodes can help the memory even if they don't help the CPU.
  const forMemory = limitNeed(memory, memoryPart);
  const forCpu = limitNeed(cpu, cpuPart);
  const allowed = forCpu.nodes > forMemory.nodes ? forCpu : forMemory;
  if (allowed.nodes <= nodes) {
    const message = `${need.message}. ${need.nodes} nodes are needed, but maxNodes is ${targets.maxNodes}`;
    return { nodes, reason: 'AtMaximum', message };
  }
  return allowed;
}

/** The number of nodes that the memory needs: now, and when new nodes have got their data. */
function memoryNeed(input: NodeCountInput): NodeCountDecision {
  const { nodes, targets, shards, replicationFactor } = input;
  const used = steadyBytes(input);
  const expected = used + expectedGrowth(input.history);
  const target = targets.targetMemoryPercent / 100;
  const [part, expectedPart] = [used, expected].map((bytes) => memoryPart(input, bytes, nodes));
  const isAbove = (part ?? 0) > target;
  const now = memoryText(input, used, nodes);
  const need = countFor({
    ...{ target, nodes, useful: shards * replicationFactor },
    now: (count) => memoryPart(input, used, count),
    soon: (count) => memoryPart(input, expected, count),
  });
  if (isAbove) {
    const message = `${now}, above the target of ${targets.targetMemoryPercent} %`;
    return { nodes: need, reason: 'Memory', message };
  }
  const minutes = limits.growthLeadMs / 60_000;
  const message = `${now}, and ${percent(expectedPart ?? 0)} are expected in ${minutes} minutes`;
  const isUrgent = (expectedPart ?? 0) > fullShare;
  return { nodes: isUrgent ? need : nodes, reason: 'MemoryGrowth', message };
}

function cpuNeed(input: NodeCountInput): NodeCountDecision {
  const { nodes, shards, history, targets } = input;
  const target = (targets.targetCPUPercent ?? Number.POSITIVE_INFINITY) / 100;
  const average = latestCpuAverage(history) ?? 0;
  const latest = Math.max(average, history.at(-1)?.cpu ?? 0);
  const part = cpuPart(input, average, nodes);
  const message =
    `the busiest of ${nodes} nodes uses ${percent(part)} of its CPU, ` +
    `above the target of ${targets.targetCPUPercent} %`;
  const need = countFor({
    ...{ target, nodes, useful: shards },
    now: (count) => cpuPart(input, average, count),
    soon: (count) => cpuPart(input, latest, count),
  });
  return { nodes: part > target ? need : nodes, reason: 'CPU', message };
}

interface Need {
  readonly target: number;
  readonly nodes: number;
  /** With more nodes than this, some would have nothing to do. */
  readonly useful: number;
  /** Use of the busiest of so many nodes. */
  now(nodes: number): number;
  soon(nodes: number): number;
}

/**
 * Returns a number of nodes that is also enough soon. It contains no node that would have to go if
 * the load stayed as it is now.
 */
function countFor({ target, nodes, useful, now, soon }: Need): number {
  const isEnough = (count: number) => soon(count) <= target || now(count) <= target * removeBelow;
  return firstFrom(nodes, Math.max(nodes, useful), isEnough);
}

function removeNodes(input: NodeCountInput): NodeCountDecision | undefined {
  const { targets, nodes, history } = input;
  const delayMs = targets.scaleInDelaySeconds * 1000;
  if (nodes <= targets.minNodes || coveredMs(history) < delayMs) {
    return undefined;
  }
  const load = recentLoad(history, delayMs);
  const enough = enoughFor(input, load);
  // While the load still falls, one change a little later is better than several.
  const isFalling = enoughFor(input, recentLoad(load, delayMs * 0.8)) < enough;
  if (enough >= nodes || isFalling) {
    return undefined;
  }
  const used = Math.max(...load.map(({ usedBytes }) => usedBytes));
  const message =
    `in the last ${Math.round(delayMs / 60_000)} minutes, the fullest of ${enough} nodes would have used ` +
    `at most ${percent(memoryPart(input, used, enough))} of its memory budget`;
  return { nodes: enough, reason: 'LowLoad', message };
}

/** The number of nodes that stay below 75 % of the targets at the highest load of a history. */
function enoughFor(input: NodeCountInput, load: LoadHistory): number {
  const { targets, nodes } = input;
  const { minNodes, targetMemoryPercent, targetCPUPercent } = targets;
  const used = Math.max(...load.map(({ usedBytes }) => usedBytes));
  // A short delay contains no whole average.
  const isShort = coveredMs(load) < limits.cpuWindowMs;
  const averages = isShort ? cpuAverages(input.history).slice(-1) : cpuAverages(load);
  // Nobody knows whether fewer nodes are enough.
  if (targetCPUPercent !== undefined && averages.length === 0) {
    return nodes;
  }
  const cpu = targetCPUPercent === undefined ? 0 : Math.max(...averages);
  const isEnough = (count: number) =>
    memoryPart(input, used, count) * 100 <= targetMemoryPercent * removeBelow &&
    cpuPart(input, cpu, count) * 100 <= (targetCPUPercent ?? 0) * removeBelow;
  return firstFrom(minNodes, nodes, isEnough);
}

const removeBelow = limits.removeBelowPercent / 100;
const fullShare = limits.memoryLowPercent / 100;

/** Returns `to` if no smaller number passes the test. */
function firstFrom(from: number, to: number, isEnough: (nodes: number) => boolean): number {
  let count = from;
  while (count < to && !isEnough(count)) {
    count += 1;
  }
  return count;
}

/**
 * The used memory without short peaks. But if the memory is nearly full, the last value counts at
 * once. 0 if the operator has just started.
 */
function steadyBytes(input: NodeCountInput): number {
  const last = input.history.at(-1)?.usedBytes ?? 0;
  if (memoryPart(input, last, input.nodes) > fullShare) {
    return last;
  }
  const samples = recentLoad(input.history, limits.memoryConfirmMs);
  const isKnown = coveredMs(samples) >= limits.memoryConfirmMs / 2;
  return isKnown ? Math.min(...samples.map(({ usedBytes }) => usedBytes)) : 0;
}

/** Growth of the used memory until new nodes have got their data. 0 if it is unknown. */
function expectedGrowth(history: LoadHistory): number {
  const samples = recentLoad(history, limits.growthWindowMs);
  const isKnown = coveredMs(samples) >= limits.growthWindowMs / 3;
  return isKnown ? (Math.max(0, memoryGrowth(samples)) * limits.growthLeadMs) / 1000 : 0;
}

/** Used part of the budget of the fullest of `nodes` nodes, if all shards have the same size. */
function memoryPart(input: NodeCountInput, usedBytes: number, nodes: number): number {
  const { budgetBytes, shards, replicationFactor } = input;
  const share = copiesOfFullestNode(input, nodes) / (shards * replicationFactor);
  return (usedBytes * share) / budgetBytes;
}

/** CPU use of the busiest node. Leaders do most of the work. */
function cpuPart({ shards }: NodeCountInput, cpu: number, nodes: number): number {
  return cpu * (Math.ceil(shards / nodes) / shards);
}

/** The smallest number of nodes whose busiest one has no larger part than with `nodes` nodes. */
function usefulNodes(nodes: number, partOf: (nodes: number) => number): number {
  return firstFrom(1, nodes, (count) => partOf(count) <= partOf(nodes));
}

function memoryText(input: NodeCountInput, usedBytes: number, nodes: number): string {
  const part = percent(memoryPart(input, usedBytes, nodes));
  return `the fullest of ${nodes} nodes uses ${part} of its memory budget`;
}

function percent(part: number): string {
  return `${Math.round(part * 1000) / 10} %`;
}
