import { limits } from './limits.ts';

export interface MemoryNeeds {
  readonly threads: number;
  /** Redis clients at the same time. Undefined: the default of nodes. */
  readonly connections: number | undefined;
  readonly usesTls: boolean;
  readonly hasVolume: boolean;
  readonly scriptLimitFactor?: number | undefined;
}

/**
 * Returns the lowest memory limit with which a node can start, in MiB. A test compares it with the
 * memory budget of nodes. It can be a little too low, but never too high, so no cluster that works is
 * refused. Fewer connections than the default count as the default.
 */
export function leastMemoryMebibytes({
  threads,
  connections = 0,
  usesTls,
  hasVolume,
  scriptLimitFactor = 1,
}: MemoryNeeds): number {
  const { nodeMebibytes, threadMebibytes, volumeMebibytes, tls, connectionKibibytes } = limits;
  const further = Math.max(0, connections - limits.connectionsIncluded);
  const forClients = usesTls
    ? tls.nodeMebibytes + tls.threadMebibytes * threads
    : (further * connectionKibibytes) / 1024;
  const forVolume = hasVolume ? volumeMebibytes : 0;
  const forThread = threadMebibytes + limits.scriptFactorMebibytes * (scriptLimitFactor - 1);
  return Math.ceil(nodeMebibytes + forThread * threads + forClients + forVolume);
}
