/**
 * Writes without a pause to every shard, between nodes at unequal distances. Replicas must get in
 * sync meanwhile, because the clients of a real cluster don't stop after a fault.
 */

import type { Cluster } from './simulated-cluster.ts';

/** The shortest round trip is longer, so the next batch is always waiting. */
const pauseMs = 3;
const distanceMsMin = 1;
const distanceMsMax = 10;
/** Enough to reach all shards after splits. No client reads these keys. */
const keys = 24;

/** The writes and the delays end when the result is disposed. */
export function startSteadyWrites(cluster: Cluster): Disposable {
  const { clock, random } = cluster.world;
  const nodes = cluster.names.map((name) => {
    return { name, distanceMs: distanceMsMin + random() * (distanceMsMax - distanceMsMin) };
  });
  const stack = new DisposableStack();
  for (const from of nodes) {
    for (const to of nodes) {
      stack.defer(cluster.network.slowDown(from.name, to.name, from.distanceMs + to.distanceMs));
    }
  }
  const writeNext = (count: number): void => {
    if (stack.disposed) return;
    const command = { kind: 'set', key: `r${count % keys}`, value: `steady ${count}` } as const;
    for (let root = 0; root < cluster.options.shards; root++) {
      const leader = cluster.leaderOf(cluster.shardOf(root, command.key));
      leader?.run(() =>
        leader.server.write(root, { command, request: undefined, begins() {}, done() {} }),
      );
    }
    clock.after(pauseMs, () => writeNext(count + 1));
  };
  writeNext(0);
  return stack;
}
