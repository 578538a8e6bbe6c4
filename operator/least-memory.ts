import { limits } from './limits.ts';

export interface MemoryNeeds {
  readonly threads: number;
  /** Redis clients at the same time. Undefined: the default of nodes. */
  readonly connections: number | undefined;
  readonly subscriptionMebibytes?: number | undefined;
  readonly usesTls: boolean;
  readonly hasVolume: boolean;
  readonly budgetPercent: number;
  readonly scriptLimitFactor?: number | undefined;
}

const memory = limits.nodeMemory;

/**
 * Returns the lowest memory limit with which a node can start, in MiB. The operator can't import the
 * memory budget of nodes, so a test compares both.
 */
export function leastMemoryMebibytes(needs: MemoryNeeds): number {
  let limit = Math.max(memory.limitMebibytesMin, leastMebibytesForPercent(needs.budgetPercent));
  // Some parts grow with the limit. They take less than half of it, so few rounds are enough.
  for (;;) {
    const needed = Math.ceil(reservedMebibytes(limit, needs) + memory.dataMebibytesMin);
    if (needed <= limit) return limit;
    limit = needed;
  }
}

/** Returns the lowest memory limit of which this percentage is enough for data. */
export function leastMebibytesForPercent(budgetPercent: number): number {
  return Math.ceil((memory.dataMebibytesMin * 100) / budgetPercent);
}

/** Returns the whole MiB that a node with this limit has for data, which clients see as `maxmemory`. */
export function dataBudgetMebibytes(limitMebibytes: number, needs: MemoryNeeds): number {
  const left = limitMebibytes - reservedMebibytes(limitMebibytes, needs);
  const data = Math.min((limitMebibytes * needs.budgetPercent) / 100, left);
  return Math.floor(data * memory.writableShare);
}

/** Returns the part of a limit that a node reserves for everything but data. Both are in MiB. */
function reservedMebibytes(limit: number, needs: MemoryNeeds): number {
  const { threads, connections = memory.defaultConnections, scriptLimitFactor = 1 } = needs;
  const sizeOf = (part: { share: number; mebibytesMax: number }, count = 1): number =>
    Math.min(limit * part.share, part.mebibytesMax * count);
  return [
    memory.processMebibytes,
    threads * (memory.threadMebibytes + memory.scriptFactorMebibytes * (scriptLimitFactor - 1)),
    needs.hasVolume ? memory.volumeMebibytes : 0,
    needs.usesTls
      ? sizeOf(memory.tlsConnections, connections)
      : (connections * memory.connectionKibibytes) / 1024,
    needs.subscriptionMebibytes === undefined
      ? sizeOf(memory.subscriptions, threads)
      : needs.subscriptionMebibytes * memory.heapGrowthMax * threads,
    Math.max(sizeOf(memory.calls), memory.messagesMebibytes) + memory.messagesMebibytes,
    ...Object.values(memory.ofNode).map((part) => sizeOf(part)),
    ...Object.values(memory.ofThreads).map((part) => sizeOf(part, threads)),
  ].reduce((sum, mebibytes) => sum + mebibytes);
}
