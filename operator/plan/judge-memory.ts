/** Judges the condition MemoryFull, and formats the memory use of the fullest node. */
import { type NewCondition, namesText, newCondition } from '../condition-format.ts';
import { limits } from '../limits.ts';
import type { Context, Figures } from '../reconcile-context.ts';

export type MemoryLevel = 'enough' | 'low' | 'full';

/** A level ends a little below its start, so that the condition does not flicker. */
export function memoryLevel(used: number, before: MemoryLevel = 'enough'): MemoryLevel {
  const percent = used * 100;
  const { memoryFullPercent: full, memoryLowPercent: low, memoryHysteresisPercent: back } = limits;
  if (percent >= full - (before === 'full' ? back : 0)) return 'full';
  return percent >= low - (before === 'enough' ? 0 : back) ? 'low' : 'enough';
}

/**
 * Returns the use of the fullest node, for example `85%`. It is rounded down to a step, so that the
 * status rarely changes. Undefined until a node has answered.
 */
export function memoryText(nodes: Figures['nodes']): string | undefined {
  if (nodes.size === 0) return undefined;
  const percent = Math.max(...[...nodes.values()].map(({ memoryUsed }) => memoryUsed)) * 100;
  const step = limits.memoryStepPercent;
  return `${Math.min(100, Math.floor(percent / step) * step)}%`;
}

/**
 * Whether the nodes evict keys, and so are healthy with full memory. If only keys with an expiry can be evicted,
 * there can be none left. Then the memory fills up completely.
 */
function evictsKeys({ cluster, figures }: Context): boolean {
  const { whenFull } = cluster.spec.memory;
  if (whenFull === 'Refuse') return false;
  const loads = [...(figures?.nodes.values() ?? [])];
  return whenFull !== 'EvictTTL' || loads.every(({ memoryUsed }) => memoryUsed < 1);
}

const memoryReasons = { enough: 'EnoughMemory', low: 'MemoryLow', full: 'WritesRefused' } as const;

export function judgeMemory(context: Context): NewCondition {
  const { cluster, figures } = context;
  const old = cluster.status?.conditions?.find(({ type }) => type === 'MemoryFull');
  const before = levelOf(old?.reason);
  const starting = [...(figures?.fullStartingNodes ?? [])];
  // No node has answered since the operator started. Keep the old condition.
  if (figures === undefined || figures.nodes.size + starting.length === 0) {
    return newCondition('MemoryFull', memoryReasons[before], old?.message);
  }
  const nodes = [...figures.nodes].map(([node, { memoryUsed }]) => ({
    node,
    level: memoryLevel(memoryUsed, before),
  }));
  const named = (level: MemoryLevel) =>
    nodes.flatMap((one) => (one.level === level ? [one.node] : [])).sort();
  const full = [...named('full'), ...starting].sort();
  if (evictsKeys(context)) {
    return full.length === 0
      ? newCondition('MemoryFull', 'EnoughMemory')
      : newCondition('MemoryFull', 'KeysEvicted', `${namesText(full)} evict keys for new ones`);
  }
  if (full.length > 0) {
    return newCondition(
      'MemoryFull',
      'WritesRefused',
      `Less than ${100 - limits.memoryFullPercent} % of the memory budget of ${namesText(full)} is left. These nodes refuse writes that need ` +
        'more (-OOM), long values first. Delete keys, or raise resources.limits.memory',
    );
  }
  const low = named('low');
  if (low.length === 0) return newCondition('MemoryFull', 'EnoughMemory');
  return newCondition(
    'MemoryFull',
    'MemoryLow',
    `More than ${limits.memoryLowPercent} % of the memory budget of ${namesText(low)} is used. When nothing is left, these nodes refuse ` +
      'writes. Delete keys, or raise resources.limits.memory',
  );
}

function levelOf(reason: string | undefined): MemoryLevel {
  if (reason === memoryReasons.full || reason === 'KeysEvicted') return 'full';
  return reason === memoryReasons.low ? 'low' : 'enough';
}
