/**
 * The load of a cluster in the last minutes or hours, for the autoscaler. The operator keeps it in
 * memory. After a restart it starts empty, so nodes are removed later, but never too early.
 */
import { limits } from '../limits.ts';
import type { Figures } from '../reconcile-context.ts';

export interface LoadSample {
  /** Milliseconds since 1970. */
  readonly atMs: number;
  /** Used memory of all nodes together. */
  readonly usedBytes: number;
  /**
   * CPU use of all nodes together: 3 means that three nodes use their whole CPU limit. Undefined if
   * the nodes do not report it.
   */
  readonly cpu: number | undefined;
}

/** Samples in the order of their time. */
export type LoadHistory = readonly LoadSample[];

/**
 * Returns undefined unless all `nodes` nodes have answered, and report their budget. Without the
 * answer of a new node, the others would seem to have all of the data.
 */
export function sampleOf(figures: Figures | undefined, nodes: number): LoadSample | undefined {
  if (figures?.shards === undefined || figures.nodes.size < nodes) {
    return undefined;
  }
  const loads = [...figures.nodes.values()];
  const usedBytes = sumOf(
    loads.map(({ memoryUsed, budgetBytes }) => budgetBytes && memoryUsed * budgetBytes),
  );
  const cpu = sumOf(loads.map(({ cpuUsed }) => cpuUsed));
  return usedBytes === undefined ? undefined : { atMs: figures.collectedMs, usedBytes, cpu };
}

/** Returns undefined if a value is missing. */
function sumOf(values: readonly (number | undefined)[]): number | undefined {
  let sum = 0;
  for (const value of values) {
    if (value === undefined) {
      return undefined;
    }
    sum += value;
  }
  return sum;
}

/**
 * Adds a sample, and drops those that are older than `keepMs`. After a long gap the history starts
 * again, because the load in between is unknown.
 */
export function addSample(history: LoadHistory, sample: LoadSample, keepMs: number): LoadHistory {
  const last = history.at(-1);
  if (last === undefined || sample.atMs - last.atMs > limits.loadGapMaxMs) {
    return [sample];
  }
  if (sample.atMs <= last.atMs) {
    return history;
  }
  const all = [...history, sample];
  // One older sample stays. It shows that the history covers the whole time.
  const firstNeeded = all.findIndex(({ atMs }) => atMs > sample.atMs - keepMs);
  return all.slice(Math.max(0, firstNeeded - 1));
}

/** The time from the first sample to the last one. */
export function coveredMs(history: LoadHistory): number {
  return (history.at(-1)?.atMs ?? 0) - (history[0]?.atMs ?? 0);
}

/** The samples of the last `durationMs`. */
export function recentLoad(history: LoadHistory, durationMs: number): LoadHistory {
  const sinceMs = (history.at(-1)?.atMs ?? 0) - durationMs;
  return history.filter(({ atMs }) => atMs >= sinceMs);
}

/**
 * Returns the average CPU use of the last minutes, for each sample that has enough others before it.
 * Empty if the nodes do not report their CPU use.
 */
export function cpuAverages(history: LoadHistory): readonly number[] {
  const averages: number[] = [];
  let first = 0;
  let sum = 0;
  for (const [index, { atMs, cpu }] of history.entries()) {
    if (cpu === undefined) {
      return [];
    }
    sum += cpu;
    while (atMs - (history[first]?.atMs ?? atMs) > limits.cpuWindowMs) {
      sum -= history[first]?.cpu ?? 0;
      first += 1;
    }
    if (atMs - (history[0]?.atMs ?? atMs) >= limits.cpuWindowMs) {
      averages.push(sum / (index - first + 1));
    }
  }
  return averages;
}

/** The last average. It begins again after a sample without CPU use, as a node that has just started sends. */
export function latestCpuAverage(history: LoadHistory): number | undefined {
  const first = history.findLastIndex(({ cpu }) => cpu === undefined) + 1;
  return cpuAverages(history.slice(first)).at(-1);
}

/** The growth of the used memory in bytes per second: the slope of the line through all samples. */
export function memoryGrowth(history: LoadHistory): number {
  const meanMs = history.reduce((sum, { atMs }) => sum + atMs, 0) / history.length;
  const meanBytes = history.reduce((sum, { usedBytes }) => sum + usedBytes, 0) / history.length;
  let products = 0;
  let squares = 0;
  for (const { atMs, usedBytes } of history) {
    products += (atMs - meanMs) * (usedBytes - meanBytes);
    squares += (atMs - meanMs) ** 2;
  }
  return squares === 0 ? 0 : (products / squares) * 1000;
}
