/** What a metric is, and what it can read. */
import type { AgentStatistics } from '../agent/agent.ts';
import type { Engine } from '../engine/types.ts';
import type { FollowerState } from '../replication/agent-link.ts';
import type { Histograms } from '../runtime/histograms.ts';
import type { ProcessStatistics } from '../runtime/statistics.ts';
import type { Topology } from '../runtime/topology.ts';

/** The state of a node that its metrics show. */
export interface MetricSources {
  readonly version: string;
  readonly node: string;
  readonly statistics: ProcessStatistics;
  readonly engine: Engine;
  readonly perShard: boolean;
  /** RESP connections that the node accepts. */
  readonly connectionsMax: number;
  /** Memory that the subscriptions of all threads can use. */
  readonly subscriptionBytesMax: number;
  readonly startedMs: number;
  /** Milliseconds since 1970. Undefined: clients use no TLS. */
  readonly certificateExpiresMs: number | undefined;
  /** Event loop delays of the main thread, seconds. */
  readonly mainLoop: { readonly mean: number; readonly p99: number; readonly max: number };
  /** The present time, on the clock of the control blocks. */
  readonly monotonicMs: number;
  readonly topology: Topology | undefined;
  /** Followers of the shards that this node leads. */
  readonly followers: readonly FollowerState[];
  readonly agent: Omit<AgentStatistics, 'shards'>;
  /** Requests to the LeaseStore, whatever its kind. Labels: verb, result. */
  readonly leaseRequests: Histograms;
  /** HTTP requests to the API server, watches included. Labels: verb, code. */
  readonly kubernetesRequests: Histograms;
}

export interface Sample {
  readonly labels: Readonly<Record<string, string | number>>;
  readonly value: number;
  /** Only for the parts of a histogram: `_bucket`, `_sum` or `_count` appended to its name. */
  readonly metricName?: string;
}

export interface MetricDefinition {
  readonly name: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly labels: readonly string[];
  readonly help: string;
  /** Omitted if RDB_PER_SHARD_METRICS is false. */
  readonly perShard?: boolean;
  read(sources: MetricSources): readonly Sample[];
}
