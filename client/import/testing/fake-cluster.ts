import type { StreamWriterOptions } from '../stream-writer.ts';

type Cluster = StreamWriterOptions['cluster'];

/** Returns a connection to a cluster that always has room. `send` must reply at once. */
export function fakeCluster(send: Cluster['send']): Cluster {
  return { isFull: false, room: async () => undefined, settled: async () => undefined, send };
}
