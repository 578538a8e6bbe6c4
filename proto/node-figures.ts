/**
 * The answer of a node to `GET /figures` on its metrics port. The operator shows these amounts in
 * the cluster's status, and plans moves and the number of nodes with them.
 */
import { isRecord } from './lease-fields.ts';
import { figureMax, figuresJsonBound, shardsMax } from './limits.ts';
import { parseLimitedJson } from './parse-limited-json.ts';

export interface NodeFigures {
  /**
   * Part of the memory budget that data uses. From 1 on, the node rejects writes that need more
   * memory.
   */
  readonly memoryUsed: number;
  /** The memory budget: bytes that data can fill. Undefined if the node is too old to report it. */
  readonly budgetBytes?: number;
  /**
   * CPU cores that the process used on average in the last seconds. Undefined just after its start,
   * and if the node is too old to report it.
   */
  readonly cpuCores?: number;
  /** Whether the node can split shards. Missing if it is too old. */
  readonly splitsShards?: boolean;
  /** The disk of its volume is full, hangs or is too slow. Missing: it works, or there is none. */
  readonly isDiskFailing?: boolean;
  /** The node could not renew its Lease for as long as that is valid. Missing: it could. */
  readonly isCutOff?: boolean;
  /** The node is not ready, because it reaches no leader although leaders serve. */
  readonly isIsolated?: boolean;
  /** The shards that the node leads. */
  readonly led: readonly ShardFigures[];
}

export interface ShardFigures {
  readonly shard: number;
  readonly keys: number;
  readonly bytes: number;
  /** Average of the last seconds. 0 if the node is too old to report it. */
  readonly operationsPerSecond: number;
}

export function formatFigures(figures: NodeFigures): string {
  return `${JSON.stringify(figures)}\n`;
}

/** Parses the answer; undefined if it is invalid. */
export function parseFigures(text: string): NodeFigures | undefined {
  const json = parseLimitedJson(text, figuresJsonBound);
  if (!isRecord(json)) return undefined;
  const { memoryUsed, budgetBytes, cpuCores, splitsShards, isDiskFailing, isCutOff, led } = json;
  if (!isAmount(memoryUsed) || !Array.isArray(led) || led.length > shardsMax) return undefined;
  if (!isAmountOrMissing(budgetBytes) || !isAmountOrMissing(cpuCores)) return undefined;
  const shards = led.flatMap((one: unknown) => parseShard(one) ?? []);
  if (shards.length !== led.length) return undefined;
  return {
    memoryUsed,
    ...(budgetBytes === undefined ? {} : { budgetBytes }),
    ...(cpuCores === undefined ? {} : { cpuCores }),
    ...(splitsShards === true ? { splitsShards } : {}),
    ...(isDiskFailing === true ? { isDiskFailing } : {}),
    ...(isCutOff === true ? { isCutOff } : {}),
    ...(json['isIsolated'] === true ? { isIsolated: true } : {}),
    led: shards,
  };
}

function parseShard(one: unknown): ShardFigures | undefined {
  if (!isRecord(one)) return undefined;
  const { shard, keys, bytes, operationsPerSecond = 0 } = one;
  if (![shard, keys, bytes, operationsPerSecond].every(isAmount)) return undefined;
  return { shard, keys, bytes, operationsPerSecond } as ShardFigures;
}

const isAmount = (value: unknown): value is number =>
  typeof value === 'number' && value >= 0 && value <= figureMax;

const isAmountOrMissing = (value: unknown): value is number | undefined =>
  value === undefined || isAmount(value);
