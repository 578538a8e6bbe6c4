/** Metrics of the operator. docs/metrics.md lists them, and a test compares both. */
import { Counter, collectDefaultMetrics, Gauge, Histogram, Registry } from 'prom-client';
import type { RDbClusterStatus } from './rdbcluster.ts';
import type { BackupFigures } from './reconcile-context.ts';

export interface ClusterKey {
  readonly namespace: string;
  readonly cluster: string;
}

export interface ClusterFigures {
  readonly status: RDbClusterStatus;
  readonly backups: readonly BackupFigures[];
  readonly wanted: number;
  /** How often shards restarted empty since the start of the operator. */
  readonly losses: number;
  /** Bytes that were moved between nodes since the start of the operator. */
  readonly movedBytes: number;
}

export const metricNames = [
  'rdb_operator_reconcile_duration_seconds',
  'rdb_operator_reconcile_errors_total',
  'rdb_operator_nodes',
  'rdb_operator_shards',
  'rdb_operator_shard_losses',
  'rdb_operator_moves',
  'rdb_operator_moved_bytes_total',
  'rdb_operator_condition',
  'rdb_operator_backup_success_timestamp_seconds',
  'rdb_operator_backup_deadline_timestamp_seconds',
  'rdb_operator_leader',
  'rdb_operator_queue_length',
  'rdb_operator_lost_events_total',
  'rdb_kubernetes_request_duration_seconds',
  'rdb_kubernetes_watch_age_seconds',
] as const;

export class OperatorMetrics {
  readonly registry = new Registry();
  readonly #reconciles = new Histogram({
    name: 'rdb_operator_reconcile_duration_seconds',
    help: 'Duration of one reconcile of a cluster, by result: done, blocked, gone, error',
    labelNames: ['result'] as const,
    buckets: [0.005, 0.02, 0.1, 0.5, 2, 10, 60],
    registers: [this.registry],
  });
  readonly #errors = new Counter({
    name: 'rdb_operator_reconcile_errors_total',
    help: 'Failed reconciles. The operator retries them',
    registers: [this.registry],
  });
  readonly leader = new Gauge({
    name: 'rdb_operator_leader',
    help: '1 in the leader, 0 in a standby',
    registers: [this.registry],
  });
  readonly #lostEvents = new Counter({
    name: 'rdb_operator_lost_events_total',
    help: 'Kubernetes Events that could not be written',
    registers: [this.registry],
  });
  readonly #requests = new Histogram({
    name: 'rdb_kubernetes_request_duration_seconds',
    help: 'Requests to the API server, by verb and HTTP status or kind of failure',
    labelNames: ['verb', 'code'] as const,
    buckets: [0.005, 0.02, 0.1, 0.5, 2, 10],
    registers: [this.registry],
  });
  readonly #clusters = new Map<string, ClusterFigures>();

  constructor(read: { queueLength(): number; watchAgeSeconds(): number }) {
    collectDefaultMetrics({ register: this.registry });
    this.#perCluster(
      'rdb_operator_nodes',
      'Nodes of each cluster by state: wanted, there, ready',
      ['state'],
      ({ status, wanted }) => [
        [{ state: 'wanted' }, wanted],
        [{ state: 'there' }, status.nodes ?? 0],
        [{ state: 'ready' }, status.readyNodes ?? 0],
      ],
    );
    this.#perCluster(
      'rdb_operator_shards',
      'Shards of each cluster by state: total, led, in_sync, lost',
      ['state'],
      ({ status: { shards } }) => [
        [{ state: 'total' }, shards?.total ?? 0],
        [{ state: 'led' }, shards?.led ?? 0],
        [{ state: 'in_sync' }, shards?.inSync ?? 0],
        [{ state: 'lost' }, shards?.lost ?? 0],
      ],
    );
    this.#perCluster(
      'rdb_operator_shard_losses',
      'How often shards lost every copy and restarted with empty data, since the start of the operator',
      [],
      ({ losses }) => [[{}, losses]],
    );
    this.#perCluster(
      'rdb_operator_moves',
      'Copies that move between the nodes of each cluster, by state: running, waiting',
      ['state'],
      ({ status: { moves } }) => [
        [{ state: 'running' }, moves?.running ?? 0],
        [{ state: 'waiting' }, moves?.waiting ?? 0],
      ],
    );
    this.#perCluster(
      'rdb_operator_moved_bytes_total',
      'Bytes of the copies that were moved between nodes since the start of the operator',
      [],
      ({ movedBytes }) => [[{}, movedBytes]],
    );
    this.#perCluster(
      'rdb_operator_condition',
      'Conditions of each cluster: 1 if the status is True, else 0',
      ['type', 'reason'],
      ({ status }) =>
        (status.conditions ?? []).map(({ type, reason, status: value }) => [
          { type, reason },
          value === 'True' ? 1 : 0,
        ]),
    );
    this.#perCluster(
      'rdb_operator_backup_success_timestamp_seconds',
      'When the last good backup of each RDbBackup was complete, in seconds since 1970. 0: there is none',
      ['backup'],
      ({ backups }) =>
        backups.map(({ name, successMs = 0 }) => [{ backup: name }, successMs / 1000]),
    );
    this.#perCluster(
      'rdb_operator_backup_deadline_timestamp_seconds',
      'By when the schedule of each RDbBackup should have made another good backup, in seconds since 1970',
      ['backup'],
      ({ backups }) =>
        backups.flatMap(({ name, deadlineMs }) =>
          deadlineMs === undefined ? [] : [[{ backup: name }, deadlineMs / 1000] as const],
        ),
    );
    new Gauge({
      name: 'rdb_operator_queue_length',
      help: 'Clusters that wait to be reconciled',
      registers: [this.registry],
      collect() {
        this.set(read.queueLength());
      },
    });
    new Gauge({
      name: 'rdb_kubernetes_watch_age_seconds',
      help: 'Time since the last message of the API server, on the quietest watch',
      registers: [this.registry],
      collect() {
        this.set(read.watchAgeSeconds());
      },
    });
  }

  observeReconcile(result: 'done' | 'blocked' | 'gone' | 'error', seconds: number): void {
    this.#reconciles.observe({ result }, seconds);
    if (result === 'error') this.#errors.inc();
  }

  countLostEvent(): void {
    this.#lostEvents.inc();
  }

  observeRequest(verb: string, code: string, seconds: number): void {
    this.#requests.observe({ verb, code }, seconds);
  }

  /** Updates the metrics of one cluster from its status. */
  setCluster(key: ClusterKey, figures: ClusterFigures): void {
    this.#clusters.set(`${key.namespace}/${key.cluster}`, figures);
  }

  /** Returns the last known figures. A failed reconcile can lack some backups, and their alerts must stay. */
  listBackups(key: ClusterKey): ClusterFigures['backups'] {
    return this.#clusters.get(`${key.namespace}/${key.cluster}`)?.backups ?? [];
  }

  /** Removes all series of a deleted cluster. */
  removeCluster(key: ClusterKey): void {
    this.#clusters.delete(`${key.namespace}/${key.cluster}`);
  }

  /** Registers a counter if the name ends with `_total`, as is usual for Prometheus, else a gauge. */
  #perCluster(
    name: string,
    help: string,
    labels: readonly string[],
    values: (figures: ClusterFigures) => readonly (readonly [Record<string, string>, number])[],
  ): void {
    const clusters = this.#clusters;
    function* series(): Generator<[Record<string, string>, number]> {
      for (const [key, figures] of clusters) {
        const [namespace = '', cluster = ''] = key.split('/');
        for (const [more, value] of values(figures)) yield [{ namespace, cluster, ...more }, value];
      }
    }
    const labelNames = ['namespace', 'cluster', ...labels];
    const configuration = { name, help, labelNames, registers: [this.registry] };
    if (name.endsWith('_total')) {
      new Counter({
        ...configuration,
        collect() {
          this.reset();
          for (const [labelValues, value] of series()) this.inc(labelValues, value);
        },
      });
    } else {
      new Gauge({
        ...configuration,
        collect() {
          this.reset();
          for (const [labelValues, value] of series()) this.set(labelValues, value);
        },
      });
    }
  }
}
