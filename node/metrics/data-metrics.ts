/** Metrics of the data that a node holds, and of its memory. */
import { writableBytes } from '../replication/replication-memory.ts';
import { memoryFigures } from '../runtime/memory-figures.ts';
import { measureShard } from '../runtime/shard-memory.ts';
import type { MetricDefinition, MetricSources, Sample } from './metric-definition.ts';
import { ownShards } from './own-shards.ts';
import { one } from './samples.ts';

export const dataMetrics: readonly MetricDefinition[] = [
  {
    name: 'rdb_keys',
    type: 'gauge',
    labels: ['shard'],
    perShard: true,
    help: 'Keys of each shard that this node leads.',
    read: (sources) => readLedShards(sources, 'keys'),
  },
  {
    name: 'rdb_shard_bytes',
    type: 'gauge',
    labels: ['shard'],
    perShard: true,
    help: 'Memory for the data of each shard that this node leads. Each other copy needs about as much.',
    read: (sources) => readLedShards(sources, 'bytes'),
  },
  {
    name: 'rdb_memory_bytes',
    type: 'gauge',
    labels: ['kind'],
    help: 'Bytes of memory by kind. Arena: budget, writable (above it, writes are refused), used, touched, records, index, buffers, reserved. Process: resident, heap. Clients: input, unsent, calls. Replication: log, batches, peers, cuts, sessions.',
    read: readMemory,
  },
  {
    name: 'rdb_compressed_value_bytes',
    type: 'gauge',
    labels: ['size'],
    help: 'Length of all compressed values, by size: original, stored. The difference is saved memory.',
    read: ({ engine }) => {
      const { valueBytes, storedBytes } = engine.compressionStatistics();
      return [
        { labels: { size: 'original' }, value: valueBytes },
        { labels: { size: 'stored' }, value: storedBytes },
      ];
    },
  },
  // Both only rise, which the difference, the number of hits, would not always do.
  {
    name: 'rdb_key_reads_total',
    type: 'counter',
    labels: [],
    help: 'Keys that commands looked for to read them.',
    read: ({ engine }) => one(engine.readStatistics().keys),
  },
  {
    name: 'rdb_key_misses_total',
    type: 'counter',
    labels: [],
    help: 'Keys that commands looked for to read them, and that did not exist.',
    read: ({ engine }) => one(engine.readStatistics().misses),
  },
  {
    name: 'rdb_expired_keys_total',
    type: 'counter',
    labels: [],
    help: 'Keys that were removed because they had expired.',
    read: ({ engine }) => one(engine.expiredKeys()),
  },
  {
    name: 'rdb_evicted_keys_total',
    type: 'counter',
    labels: [],
    help: 'Keys that this node evicted because memory was short (memory.whenFull).',
    read: ({ engine }) => one(engine.evictedKeys()),
  },
  {
    name: 'rdb_evicts_keys',
    type: 'gauge',
    labels: [],
    help: '1 if the node evicts keys when memory is full, 0 if it refuses writes.',
    read: ({ engine }) => one(engine.evictsKeys() ? 1 : 0),
  },
];

/** Only leaders report a shard, so that a sum over the nodes counts its data once. */
function readLedShards(sources: MetricSources, figure: 'keys' | 'bytes'): readonly Sample[] {
  return ownShards(sources)
    .filter(({ serving }) => serving.role === 'leader')
    .map(({ shard }) => ({
      labels: { shard },
      value: measureShard(sources.engine, shard)[figure],
    }));
}

function readMemory({ engine, statistics }: MetricSources): readonly Sample[] {
  const kinds: Readonly<Record<string, number>> = {
    ...engine.memoryStatistics(),
    writable: writableBytes(engine),
    ...memoryFigures(statistics),
  };
  return Object.entries(kinds).map(([kind, value]) => ({ labels: { kind }, value }));
}
