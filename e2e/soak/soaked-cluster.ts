/** What a soak test needs from its cluster: a local one, or one on Kubernetes. */
import type { Fault } from './plan.ts';

export interface SoakedCluster<Kind extends string = string> {
  readonly faultKinds: readonly Kind[];
  /** Number of nodes at the start of each round. */
  readonly nodes: number;
  /** Number of shards at the start of the test. Each gets one writer. */
  readonly shards: number;
  /** Memory limit of each node. */
  readonly memoryLimitBytes: number;
  /** Addresses (`host:port`) of the nodes, for each port. */
  readonly addresses: Readonly<Record<'resp' | 'any' | 'grpc', readonly string[]>>;
  observe(): Promise<Observation>;
  /**
   * Injects one fault. Resolves when every copy is in sync again, because otherwise the next fault
   * could take the last copy.
   */
  injectFault(fault: Fault<Kind>): Promise<void>;
  /** Called when the writers have removed their keys. The recorded clients are still active. */
  finishRound?(): Promise<void>;
}

export interface Observation {
  readonly processes: readonly ObservedProcess[];
  /** By the number of the shard. */
  readonly shards: readonly ObservedShard[];
  /** Addresses (`host:port`) of the Redis ports of all nodes. */
  readonly respAddresses: readonly string[];
}

export interface ObservedProcess {
  readonly name: string;
  readonly pid: number;
  readonly residentBytes: number;
}

export interface ObservedShard {
  readonly generation: number;
  /** Differs after each failover. Undefined before the first one. */
  readonly lastFailover: string | undefined;
}
