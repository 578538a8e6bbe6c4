/** A shard that loses all copies begins a new generation and accepts further writes. So no write reports that loss. */
import type { Client } from '../rdb-client.ts';
import { RdbError } from '../rdb-error.ts';
import { delay } from '../retry-delay.ts';
import { leadersPollMs, leadersWaitMs } from './limits.ts';

type Cluster = Pick<Client, 'topology' | 'onTopology' | 'stats'>;

/**
 * Call this before the first write. The returned check rejects with GENERATION_CHANGED if a shard has restarted since then.
 * Both reject with UNAVAILABLE if a shard stays without a leader. The watch ends with the client.
 */
export async function watchGenerations(
  client: Cluster,
  signal: AbortSignal,
): Promise<() => Promise<void>> {
  const first = await readGenerations(client, signal);
  client.onTopology(({ shards }) => {
    // A split adds shards.
    for (const { shard, generation, leader } of shards) {
      if (leader !== undefined && !first.has(shard)) first.set(shard, generation);
    }
  });
  return async () => {
    for (const [shard, generation] of await readGenerations(client, signal)) {
      if (generation <= (first.get(shard) ?? generation)) continue;
      throw new RdbError(
        'GENERATION_CHANGED',
        `all nodes with shard ${shard} have ended meanwhile, so keys can be missing: write all keys again`,
      );
    }
  };
}

/** Asks the leaders, because the topology still names a dead node that had the only copy. */
async function readGenerations(client: Cluster, signal: AbortSignal): Promise<Map<number, number>> {
  const generations = new Map<number, number>();
  const untilMs = performance.now() + leadersWaitMs;
  const listUnknown = () => client.topology().shards.filter(({ shard }) => !generations.has(shard));
  const askLeader = async (address: string): Promise<void> => {
    try {
      const { shards } = await client.stats(address, { signal });
      for (const { shard, leader, generation } of shards) {
        if (leader) generations.set(shard, Number(generation));
      }
    } catch (error) {
      if (!(error instanceof RdbError) || !error.retryable) throw error;
    }
  };
  for (;;) {
    const names = new Set(listUnknown().map(({ leader }) => leader));
    const leaders = client.topology().nodes.filter(({ name }) => names.has(name));
    await Promise.all(leaders.flatMap(({ grpc }) => grpc ?? []).map(askLeader));
    const [unknown] = listUnknown();
    if (unknown === undefined) return generations;
    if (performance.now() > untilMs) {
      throw new RdbError(
        'UNAVAILABLE',
        `no leader of shard ${unknown.shard} answers, so its keys can be missing: repair the cluster, and begin again`,
      );
    }
    await delay(leadersPollMs, signal);
    signal.throwIfAborted();
  }
}
