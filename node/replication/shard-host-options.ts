/** What a `ShardHost` needs from its process, or from the simulation. */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { LeaseStore } from '@r-db/leases/lease-store.ts';
import type { Outcome } from './batches.ts';
import type { ReplicationOptions } from './core/core-state.ts';
import type { TotalLoss } from './core/inputs-and-effects.ts';
import type { BreakableRule } from './core/rules.ts';
import type { PeerNetworkOptions } from './peer-network.ts';
import type { ReplicaVolume } from './replica-volume.ts';
import type { ReplicationMemory } from './replication-memory.ts';
import type { BatchInFlight } from './shard-batches.ts';
import type { ClusterIdentity } from './shard-lease.ts';
import type { ShardReport } from './shard-reports.ts';
import type { ShardEngine } from './shard-runner-options.ts';

export interface ShardHostOptions extends ClusterIdentity {
  /** `demo-0/<incarnation>` of this process. */
  readonly self: string;
  /** Applies until `setTotalLoss` is called. */
  readonly totalLoss: TotalLoss;
  /** Number of shards of a new cluster. It can rise later, because shards split. */
  readonly shards: number;
  readonly engine: ShardEngine;
  readonly store: LeaseStore;
  readonly scheduler: Scheduler;
  /**
   * Registers a task for the end of the event-loop turn. The returned function requests one run.
   */
  readonly atTurnEnd?: ((task: () => void) => () => void) | undefined;
  /** Wall clock, milliseconds since 1970. */
  readonly wallMs: () => number;
  /**
   * Returns the part of the time, from 0 to 1, that this thread was busy since the last call.
   * Snapshots are sent faster while it is low. Undefined: it is always busy.
   */
  readonly takeBusyShare?: (() => number) | undefined;
  /** Time for the expiry of keys. It follows the time of other leaders. */
  readonly shardTime: PeerNetworkOptions['shardTime'];
  /** Seed for random delays. It must differ between processes. */
  readonly seed: number;
  readonly replication: Pick<ReplicationOptions, 'minInSync' | 'promiseMs'>;
  readonly memoryBounds: ReplicationMemory;
  /** Stores the copies of this node. Undefined: they exist only in memory. */
  readonly volume?: ReplicaVolume | undefined;
  /** Undefined: this node has no peers, and leads only shards without other copies. */
  readonly network: Pick<PeerNetworkOptions, 'transport' | 'onRefused' | 'onPeers'> | undefined;
  readonly onResolved: (batch: BatchInFlight, outcome: Outcome) => void;
  /**
   * Writes that other threads have gathered in this shard are lost, because they were not sealed.
   */
  readonly onAbandoned: (shard: number) => void;
  readonly onReport: (report: ShardReport) => void;
  /**
   * An invariant is violated, so the process must not continue. By default the error is thrown,
   * which ends the process.
   */
  readonly onFault?: ((fault: unknown) => void) | undefined;
  /** Only the simulation sets this. */
  readonly broken?: BreakableRule | undefined;
}
