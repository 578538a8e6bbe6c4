/** Metrics of the replication of shards: leaders, copies, and connections between nodes. */
import { refusalCounters } from '../runtime/peer-refusals.ts';
import type { MetricDefinition, MetricSources, Sample } from './metric-definition.ts';
import { ownShards } from './own-shards.ts';
import { countSamples, durationSamples, one, threadGauge } from './samples.ts';

export const shardMetrics: readonly MetricDefinition[] = [
  {
    name: 'rdb_shard_leader',
    type: 'gauge',
    labels: ['shard'],
    perShard: true,
    help: '1 for each shard that this node leads, and 0 for the others.',
    read: (sources) =>
      ownShards(sources).map(({ shard, serving }) => ({
        labels: { shard },
        value: serving.role === 'leader' ? 1 : 0,
      })),
  },
  {
    name: 'rdb_shard_epoch',
    type: 'gauge',
    labels: ['shard'],
    perShard: true,
    help: 'Newest epoch of each shard that this node knows.',
    read: (sources) =>
      ownShards(sources).map(({ shard, serving, seen }) => ({
        labels: { shard },
        value: serving.role === 'leader' ? serving.epoch : (seen?.epoch ?? 0),
      })),
  },
  {
    name: 'rdb_shard_in_sync_replicas',
    type: 'gauge',
    labels: ['shard'],
    perShard: true,
    help: 'Members of the in-sync set of each shard that this node leads.',
    read: (sources) =>
      ownShards(sources)
        .filter(({ serving }) => serving.role === 'leader')
        .map(({ shard, seen }) => ({ labels: { shard }, value: seen?.inSync.length ?? 0 })),
  },
  {
    name: 'rdb_replication_lag_entries',
    type: 'gauge',
    labels: ['shard', 'follower'],
    perShard: true,
    help: 'Missing log entries of each follower, for the shards that this node leads. An entry is a batch of writes.',
    read: ({ followers }) =>
      followers.flatMap(({ shard, node, lagEntries }) =>
        lagEntries === undefined ? [] : [{ labels: { shard, follower: node }, value: lagEntries }],
      ),
  },
  {
    name: 'rdb_commit_duration_seconds',
    type: 'histogram',
    labels: [],
    help: 'Time from the sealing of a batch of writes until all replicas in sync have it. Shards with one copy have no batches.',
    read: ({ statistics }) =>
      durationSamples('rdb_commit_duration_seconds', {
        counts: (bucket) => statistics.commitBucket(bucket),
        seconds: statistics.sum('commitSeconds'),
      }),
  },
  {
    name: 'rdb_promise_seconds_left',
    type: 'gauge',
    labels: [],
    help: 'Time until the first shard of this node may no longer serve reads without new promises. Missing if no shard needs promises.',
    read: readPromise,
  },
  threadGauge('peersUp', { name: 'rdb_peers_connected', help: 'Connected other nodes.' }),
  {
    name: 'rdb_unsynced_seconds',
    type: 'gauge',
    labels: [],
    help: 'How long writes have waited for a sync of the data directory. 0: nothing waits, or there is no data directory.',
    read: ({ statistics, monotonicMs }) => {
      const sinceMs = statistics.sum('unsyncedSinceMs');
      return one(sinceMs === 0 ? 0 : Math.max(0, monotonicMs - sinceMs) / 1000);
    },
  },
  threadGauge('diskFailing', {
    name: 'rdb_disk_failing',
    help: '1 while the disk of the data directory is full, returns errors, hangs or is too slow. Other nodes then lead the shards of this node, if they have copies.',
  }),
  {
    name: 'rdb_peer_refusals_total',
    type: 'counter',
    labels: ['reason'],
    help: 'Refused connections between nodes, by reason: key (unknown caller or different RDB_PEER_KEY), broken (violation of the protocol), other (different cluster, node, version or shape).',
    read: ({ statistics }) =>
      Object.entries(refusalCounters).map(([reason, counter]) => ({
        labels: { reason },
        value: statistics.sum(counter),
      })),
  },
  threadGauge('clockBehindSeconds', {
    name: 'rdb_clock_behind_seconds',
    help: 'Difference between the wall clock and shard time, by which keys expire. Shard time follows slowly after the wall clock was set.',
  }),
  {
    name: 'rdb_shards_led',
    type: 'gauge',
    labels: [],
    help: 'Shards that this node leads.',
    read: (sources) =>
      one(ownShards(sources).filter(({ serving }) => serving.role === 'leader').length),
  },
  {
    name: 'rdb_failovers_total',
    type: 'counter',
    labels: ['cause'],
    help: 'Unplanned leaderships of this node, by cause: Campaign, or Restart of its container.',
    read: ({ agent }) => countSamples('cause', agent.failovers),
  },
  {
    name: 'rdb_total_losses_total',
    type: 'counter',
    labels: ['action'],
    help: 'Shards whose last copies were lost, by the action of this node: reset, held.',
    read: ({ agent }) => countSamples('action', new Map(Object.entries(agent.totalLosses))),
  },
];

function readPromise(sources: MetricSources): readonly Sample[] {
  const left = ownShards(sources).flatMap(({ serving }) =>
    serving.role === 'leader' && Number.isFinite(serving.readUntilMs)
      ? [Math.max(0, serving.readUntilMs - sources.monotonicMs) / 1000]
      : [],
  );
  return left.length === 0 ? [] : one(Math.min(...left));
}
