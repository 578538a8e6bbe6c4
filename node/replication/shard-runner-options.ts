import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import type { Engine } from '../engine/types.ts';
import type { ControlBlockPublisherOptions } from './control-block-publisher.ts';
import type { CoreOptions } from './core/core-state.ts';
import type { Incarnation } from './core/identity.ts';
import type { CoreEvent, Effect } from './core/inputs-and-effects.ts';
import type { ShardMessage } from './core/replica-messages.ts';
import type { SessionMemory } from './core/session-memory.ts';
import type { CutPace } from './cut-pace.ts';
import type { FollowerMemory } from './follower-memory.ts';
import type { LeaseRequests } from './lease-requests.ts';
import type { MemoryEngine, MemoryReserve } from './memory-reserve.ts';
import type { ReplicaEngine } from './replica-data.ts';
import type { ReplicaVolume } from './replica-volume.ts';
import type { ShardBatchesOptions } from './shard-batches.ts';
import type { ShardRunner } from './shard-runner.ts';
import type { Wakes } from './shard-wakes.ts';

export interface ShardRunnerOptions extends ShardBatchesOptions, ControlBlockPublisherOptions {
  readonly core: CoreOptions;
  readonly engine: ShardEngine;
  readonly leases: LeaseRequests;
  readonly scheduler: Scheduler;
  /** The monotonic clock for steps of the core. It first reports stalls to the core. */
  readonly stepClock: Pick<Scheduler, 'nowMs'>;
  readonly wakes: Pick<Wakes, 'setWake'>;
  readonly reserve: MemoryReserve;
  readonly sessionMemory: SessionMemory;
  readonly followerMemory: Pick<FollowerMemory, 'least' | 'fits' | 'listMemory'>;
  /** Stores the copies of this node. Undefined: they exist only in memory. */
  readonly volume?: ReplicaVolume | undefined;
  /** Shared by all snapshots of a node. */
  readonly pace: Pick<CutPace, 'schedule' | 'hold' | 'release'>;
  readonly send: (to: Incarnation, shard: number, message: ShardMessage) => void;
  /** Gathered writes could not be sealed yet. */
  readonly onUnsealed: (runner: ShardRunner) => void;
  /** A peer has sent a message about this shard that can't be correct. */
  readonly onAccused: (peer: Incarnation, message: string) => void;
  /** Returns false until the slots of the shard are known. */
  readonly mayCreateCopy: () => boolean;
  /** Gives slots of this shard to another one. Returns false if the engine is busy. */
  readonly onSplit: (runner: ShardRunner, split: SplitEffect) => boolean;
  /** An invariant is violated. */
  readonly onFault: (fault: unknown) => void;
  /**
   * Called after every change of the core, except changes of its log. All earlier effects have
   * begun.
   */
  readonly onChange: (runner: ShardRunner, events: readonly CoreEvent[]) => void;
}

export type ShardEngine = Pick<
  Engine,
  | 'publish'
  | 'setRedirect'
  | 'setReplicated'
  | 'seal'
  | 'splitShard'
  | 'cellsOf'
  | 'shardStatistics'
  | 'limitContentFormat'
> &
  ReplicaEngine &
  MemoryEngine;

export type SplitEffect = Extract<Effect, { kind: 'split' }>;
