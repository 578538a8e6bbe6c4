/**
 * The memory budget of a node. Every part of the node has a bound in it, and the sum of all bounds
 * is at most the memory limit. The code that enforces a bound reads it from here.
 *
 * Data gets the rest. A new part can't be forgotten, because it finds its bound only in
 * `MemoryBounds`.
 */

import { ConfigurationError } from '../config/errors.ts';
import { limits } from '../config/limits.ts';
import { showBytes } from '../config/setting.ts';
import { volumeBytesMax } from '../persistence/limits.ts';
import { type ReplicationMemory, replicationBounds } from '../replication/replication-memory.ts';
import { reportLimits } from '../resp/pubsub/limits.ts';
import {
  type ServingMemory,
  type ServingMemoryInput,
  servingBounds,
} from '../runtime/serving-memory.ts';

export interface BudgetInput extends ServingMemoryInput {
  /** Where the limit comes from, for error messages. */
  readonly origin: string;
  readonly percent: number;
  /** The node stores its data on a volume. */
  readonly hasVolume?: boolean;
  /** Larger scripts need a larger heap in each thread. Default: 1. */
  readonly scriptLimitFactor?: number | undefined;
}

/** Maximum bytes of each part of the node. */
export interface MemoryBounds {
  /** Code, the heap of the main thread, and freed memory that the C library keeps. */
  readonly process: { readonly processBytes: number };
  /** Programs that a person runs in the same container, such as `kubectl exec POD -- rdb`. */
  readonly tools: { readonly toolBytes: number };
  /** Heaps of the data threads, and their buffers for reads and writes. */
  readonly threads: { readonly threadBytes: number };
  readonly replication: ReplicationMemory;
  readonly serving: ServingMemory;
  /** Subscriber counts that nodes report to each other. Only one thread has them. */
  readonly reports: { readonly reportBytes: number };
  /** Data that waits for the disk. */
  readonly volume: { readonly volumeBytes: number };
  readonly arena: ArenaMemory;
}

interface ArenaMemory {
  /**
   * Records, tables, a part of the waiting input, and a reserve for removals. Clients see it as
   * `maxmemory`.
   */
  readonly dataBytes: number;
  /** Windows of the threads, and the map of the heap. */
  readonly fixedBytes: number;
}

export interface MemoryBudget {
  /** Bytes that the whole process can use. */
  readonly memoryLimitBytes: number;
  /** Bytes for data: records, tables, and buffers of the arena. */
  readonly budgetBytes: number;
  /** Bytes of address space for the arena. */
  readonly reservedBytes: number;
  /** Bytes that the limit allows for data, but that one arena can't hold. */
  readonly unusedBytes: number;
  readonly bounds: MemoryBounds;
}

export function sumOfBounds(bounds: MemoryBounds): number {
  return Object.values(bounds)
    .flatMap((part: Readonly<Record<string, number>>) => Object.values(part))
    .reduce((sum, bytes) => sum + bytes, 0);
}

/**
 * Computes the budget. Data gets `percent` of the limit, but at most what all other parts leave,
 * and at most one arena. Throws ConfigurationError if the limit is too small.
 */
export function computeMemoryBudget(input: BudgetInput): MemoryBudget {
  const { memoryLimitBytes: limit, threads, scriptLimitFactor = 1 } = input;
  if (limit < limits.memoryLimitBytesMin) {
    throw tooSmallError(input, `a node needs at least ${showBytes(limits.memoryLimitBytesMin)}`);
  }
  const scriptBytes = limits.scriptFactorBytes * (scriptLimitFactor - 1);
  const others = {
    process: { processBytes: limits.processBytes },
    tools: { toolBytes: limits.toolBytes },
    threads: { threadBytes: (limits.threadBytes + scriptBytes) * threads },
    replication: replicationBounds(limit),
    serving: servingBounds(input),
    reports: { reportBytes: reportLimits.bytesMax + reportLimits.listBytesMax },
    volume: { volumeBytes: input.hasVolume ? volumeBytesMax(input.valueBytesMax) : 0 },
  };
  const fixed = fixedBytes(limit, threads);
  const arena = { dataBytes: 0, fixedBytes: fixed };
  const taken = sumOfBounds({ ...others, arena });
  const wanted = Math.floor(Math.min((limit * input.percent) / 100, limit - taken));
  const leastBytes = Math.max(
    limits.dataBytesMin,
    // Room for the longest value, the command that contains it, and the value that it replaces.
    limits.longestValuesMin * input.valueBytesMax,
  );
  if (wanted < leastBytes && limit - taken >= leastBytes) {
    const reason = `${input.percent} % of it are less than the ${showBytes(leastBytes)} that data needs`;
    throw tooSmallError(input, `${reason}: raise it or RDB_MEMORY_BUDGET_PERCENT`);
  }
  if (wanted < leastBytes) {
    throw tooSmallError(
      input,
      `${threads} threads, ${input.usesTls ? 'TLS, ' : ''}${input.hasVolume ? 'a volume, ' : ''}` +
        `${input.connectionsMax} connections and values of ` +
        `${showBytes(input.valueBytesMax)} leave ${Math.max(0, Math.floor(wanted / 2 ** 20))}Mi of it for data, and ` +
        `${showBytes(leastBytes)} are needed: raise it, or lower RDB_THREADS, RDB_CONNECTIONS_MAX or RDB_VALUE_BYTES_MAX` +
        (scriptLimitFactor > 1 ? ', or RDB_SCRIPT_LIMIT_FACTOR' : '') +
        (input.subscriptionMebibytes === undefined ? '' : ', or RDB_SUBSCRIPTION_MEBIBYTES'),
    );
  }
  const overhead = limits.arenaOverheadBytes + fixed;
  const budgetBytes = Math.min(wanted, limits.arenaBytesMax - overhead);
  // A node with less data stays below 4 GiB, where addresses are faster.
  const isNarrow = budgetBytes <= limits.narrowArenaBytesMax - limits.arenaOverheadBytes;
  const most = isNarrow ? limits.narrowArenaBytesMax : limits.arenaBytesMax;
  // Size classes leave gaps, so the arena needs more address space than data. This is cheap,
  // because only touched pages use memory.
  const reserved = Math.ceil(budgetBytes * 1.25) + overhead;
  return {
    memoryLimitBytes: limit,
    budgetBytes,
    reservedBytes: Math.min(reserved, most),
    unusedBytes: wanted - budgetBytes,
    bounds: {
      ...others,
      arena: { ...arena, dataBytes: budgetBytes },
    },
  };
}

function fixedBytes(limit: number, threads: number): number {
  const mapped = Math.min(limit, limits.arenaBytesMax) * limits.arenaMapShare;
  return Math.ceil((threads + 1) * limits.arenaThreadBytes + mapped);
}

function tooSmallError(input: BudgetInput, reason: string): ConfigurationError {
  const shown = `${Math.floor(input.memoryLimitBytes / 2 ** 20)}Mi`;
  return new ConfigurationError(`the memory limit is ${shown} (${input.origin}), ${reason}`);
}
