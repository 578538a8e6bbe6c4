/** An engine for hosts whose shards are never written. It can only create and drop copies. */

import type { ShardEngine } from '../shard-runner-options.ts';

export function stillEngine(
  given: Pick<ShardEngine, 'publish'> & Partial<ShardEngine>,
): ShardEngine {
  return {
    createShard: () => {},
    dropShard: () => true,
    setRedirect: () => {},
    setReplicated: () => true,
    splitShard: () => true,
    limitContentFormat: () => {},
    cellsOf: (shard) => ({ first: shard, end: shard + 1 }),
    shardStatistics: () => ({ keys: 0, bytes: 0, expiring: 0, sequence: 0n }),
    seal: () => undefined,
    commit: () => true,
    rollback: () => true,
    apply: () => true,
    costOf: () => 0,
    takeCut: () => ({ cut: new Uint8Array(0), cursor: 0n }),
    installCut: () => 'installed',
    awaitsCompression: () => false,
    reusableBytes: () => 0,
    spareBytes: () => 0,
    memoryStatistics: () => ({
      budget: 1,
      used: 0,
      touched: 0,
      records: 0,
      index: 0,
      buffers: 0,
      reserved: 1,
    }),
    ...given,
  };
}
