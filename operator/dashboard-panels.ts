/** The panels of the Grafana dashboard. write-dashboard.ts generates the file from them. */

type Unit = 'short' | 'ops' | 's' | 'bytes' | 'Bps' | 'percentunit';

interface Query {
  /** `CLUSTER` becomes the selector of the chosen cluster. */
  readonly expression: string;
  readonly legend: string;
}

export interface Panel {
  readonly title: string;
  readonly description: string;
  readonly unit: Unit;
  readonly queries: readonly Query[];
  /** A single number instead of lines, which is red below this value. */
  readonly redBelow?: number;
}

export interface Row {
  readonly title: string;
  readonly panels: readonly Panel[];
}

const rate = (metric: string, by: string): string =>
  `sum by (${by}) (rate(${metric}{CLUSTER}[$__rate_interval]))`;
const quantile = (part: number, metric: string): string =>
  `histogram_quantile(${part}, sum by (le) (rate(${metric}_bucket{CLUSTER}[$__rate_interval])))`;
const memory = (kind: string): string => `rdb_memory_bytes{CLUSTER, kind="${kind}"}`;
const condition = (type: string): string =>
  `max(rdb_operator_condition{CLUSTER, type="${type}"}) or vector(0)`;
const latencies = (metric: string): readonly Query[] =>
  [0.5, 0.99, 0.999].map((part) => ({
    expression: quantile(part, metric),
    legend: `${part * 100} %`,
  }));

export const dashboardRows: readonly Row[] = [
  {
    title: 'State',
    panels: [
      {
        title: 'Available',
        description: '1 if every shard has a leader and accepts writes.',
        unit: 'short',
        redBelow: 1,
        queries: [{ expression: condition('Available'), legend: '' }],
      },
      {
        title: 'Shards with a leader',
        description: 'Part of all shards.',
        unit: 'percentunit',
        redBelow: 1,
        queries: [
          {
            expression:
              'sum(rdb_operator_shards{CLUSTER, state="led"}) / sum(rdb_operator_shards{CLUSTER, state="total"})',
            legend: '',
          },
        ],
      },
      {
        title: 'Copies in sync',
        description: '1 if every copy of every shard is in sync.',
        unit: 'short',
        redBelow: 1,
        queries: [{ expression: condition('InSync'), legend: '' }],
      },
      {
        title: 'Nodes',
        description: 'While the cluster changes its size, these numbers differ.',
        unit: 'short',
        queries: ['wanted', 'there', 'ready'].map((state) => ({
          expression: `sum(rdb_operator_nodes{CLUSTER, state="${state}"})`,
          legend: state,
        })),
      },
    ],
  },
  {
    title: 'Clients',
    panels: [
      {
        title: 'Commands',
        description: 'Commands per second, by name.',
        unit: 'ops',
        queries: [
          { expression: `${rate('rdb_commands_total', 'command')} > 0`, legend: '{{command}}' },
        ],
      },
      {
        title: 'Latency inside the nodes',
        description: 'From the arrival of a command until its reply was ready.',
        unit: 's',
        queries: latencies('rdb_command_duration_seconds'),
      },
      {
        title: 'Errors',
        description:
          'Commands with an error, commands refused with BUSY, requests that a node gave up, and aborted scripts.',
        unit: 'ops',
        queries: [
          {
            expression:
              'sum by (command) (rate(rdb_commands_total{CLUSTER, result="error"}[$__rate_interval])) > 0',
            legend: '{{command}}',
          },
          { expression: rate('rdb_overloads_total', 'pod'), legend: 'BUSY {{pod}}' },
          { expression: rate('rdb_failed_requests_total', 'pod'), legend: 'given up {{pod}}' },
          {
            expression: rate('rdb_aborted_scripts_total', 'reason'),
            legend: 'aborted scripts: {{reason}}',
          },
        ],
      },
      {
        title: 'Connections',
        description: 'Open connections of clients.',
        unit: 'short',
        queries: [
          {
            expression: 'sum by (pod, protocol) (rdb_connections{CLUSTER})',
            legend: '{{pod}} {{protocol}}',
          },
        ],
      },
      {
        title: 'Received',
        description: 'Bytes from Redis clients.',
        unit: 'Bps',
        queries: [{ expression: rate('rdb_received_bytes_total', 'pod'), legend: '{{pod}}' }],
      },
      {
        title: 'Sent',
        description: 'Bytes to Redis clients.',
        unit: 'Bps',
        queries: [{ expression: rate('rdb_sent_bytes_total', 'pod'), legend: '{{pod}}' }],
      },
    ],
  },
  {
    title: 'Data and resources',
    panels: [
      {
        title: 'Memory budget',
        description: 'Used part of the budget. A node refuses writes from about 95 % on.',
        unit: 'percentunit',
        queries: [
          {
            expression: `${memory('used')} / ignoring(kind) ${memory('writable')}`,
            legend: '{{pod}}',
          },
        ],
      },
      {
        title: 'Memory of the processes',
        description: 'Resident memory, which must stay below the memory limit of the pod.',
        unit: 'bytes',
        queries: [{ expression: memory('resident'), legend: '{{pod}}' }],
      },
      {
        title: 'CPU',
        description: 'CPU cores in use.',
        unit: 'short',
        queries: [{ expression: rate('rdb_cpu_seconds_total', 'pod'), legend: '{{pod}}' }],
      },
      {
        title: 'Keys',
        description: 'Keys that each node leads.',
        unit: 'short',
        queries: [{ expression: 'sum by (pod) (rdb_keys{CLUSTER})', legend: '{{pod}}' }],
      },
      {
        title: 'Largest shards',
        description: 'Memory for one copy. Each shard must fit into one node.',
        unit: 'bytes',
        queries: [
          {
            expression: 'topk(5, max by (shard) (rdb_shard_bytes{CLUSTER}))',
            legend: 'shard {{shard}}',
          },
        ],
      },
      {
        title: 'Cache hits',
        description: 'Part of the read keys that existed.',
        unit: 'percentunit',
        queries: [
          {
            expression: `1 - ${rate('rdb_key_misses_total', 'cluster')} / ${rate('rdb_key_reads_total', 'cluster')}`,
            legend: 'hits',
          },
        ],
      },
      {
        title: 'Shards led',
        description: 'Shards that each node leads.',
        unit: 'short',
        queries: [{ expression: 'rdb_shards_led{CLUSTER}', legend: '{{pod}}' }],
      },
      {
        title: 'Delay of data threads',
        description: 'How late threads react. High values mean too little CPU time.',
        unit: 's',
        queries: [
          {
            expression:
              'max by (pod) (rdb_event_loop_delay_seconds{CLUSTER, statistic="p99", thread!="main"})',
            legend: '{{pod}}',
          },
        ],
      },
    ],
  },
  {
    title: 'Replication and Kubernetes',
    panels: [
      {
        title: 'Commit latency',
        description: 'Until every copy in sync has a batch of writes.',
        unit: 's',
        queries: latencies('rdb_commit_duration_seconds'),
      },
      {
        title: 'Replication lag',
        description: 'Batches that followers lack.',
        unit: 'short',
        queries: [
          {
            expression: 'max by (follower) (rdb_replication_lag_entries{CLUSTER})',
            legend: '{{follower}}',
          },
        ],
      },
      {
        title: 'Moving copies',
        description: 'Copies that move between nodes, and copies that wait for their turn.',
        unit: 'short',
        queries: [
          { expression: 'sum by (state) (rdb_operator_moves{CLUSTER})', legend: '{{state}}' },
        ],
      },
      {
        title: 'Moved data',
        description: 'Bytes per second that moves copy between nodes.',
        unit: 'Bps',
        queries: [
          { expression: rate('rdb_operator_moved_bytes_total', 'cluster'), legend: 'moves' },
        ],
      },
      {
        title: 'Failovers',
        description: 'Shards that got a new leader without a plan.',
        unit: 'short',
        queries: [
          {
            expression: 'sum by (cause) (increase(rdb_failovers_total{CLUSTER}[$__rate_interval]))',
            legend: '{{cause}}',
          },
        ],
      },
      {
        title: 'Last message of the API server',
        description: 'Above 150 s the connection is broken, and no new leader can be elected.',
        unit: 's',
        queries: [{ expression: 'rdb_kubernetes_watch_age_seconds{CLUSTER}', legend: '{{pod}}' }],
      },
    ],
  },
];
