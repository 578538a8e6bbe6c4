/** The settings of a simulated run, and the two profiles that all others extend. */
import type { TotalLoss } from '../replication/core/inputs-and-effects.ts';
import type { Cause } from '../replication/core/lease.ts';
import type { FaultName } from './simulated-faults.ts';

export interface Profile {
  readonly nodes: number;
  readonly shards: number;
  readonly replicationFactor: number;
  readonly minInSync: number;
  /**
   * The reaction of a node if it has lost the only copy of a shard. `Hold`: it waits for the
   * operator.
   */
  readonly totalLoss: TotalLoss;
  /** Possible numbers of assigned nodes, for the fault `factor`. */
  readonly assigned: readonly number[];
  /** Chance of each fault per step. A step takes about 100 ms. */
  readonly faults: Readonly<Partial<Record<FaultName, number>>>;
  readonly steps: number;
  /** Nodes store their data on volumes. */
  readonly hasVolumes?: boolean;
  /** Leaders wait for a sync of their volume. The fault `power-failure` needs this. */
  readonly syncsAlways?: boolean;
  readonly pauseMs: number;
  readonly restartMs: number;
  /** Chances of faults at the worst moment (`moments.ts`). */
  readonly isolateDeposed: number;
  readonly isolateGrown: number;
  readonly cutLate: number;
  readonly deleteStored: number;
  readonly cutAtSplit: number;
  /**
   * Faults of the API server: shares of lost replies, late requests (also by cause) and rejected
   * writes.
   */
  readonly lost: number;
  readonly late: number;
  readonly lateOf: Readonly<Partial<Record<Cause, number>>>;
  readonly busy: number;
  readonly storeMs: number;
  readonly watchMs: number;
  /** Time after which a watch reports everything that it has missed. Default: 2 s. */
  readonly relistMs?: number;
  /** Faults of messages. With `datagrams`, frames can be lost, doubled and reordered. */
  readonly datagrams: boolean;
  readonly loss: number;
  readonly doubled: number;
  readonly slow: number;
  readonly delayMs: number;
  readonly extremeRates: boolean;
  /** Options of the clients (`clients.ts`). */
  readonly keys: number;
  readonly clients: number;
  readonly clientPauseMs: number;
  readonly astray: number;
  readonly reads: number;
  readonly slowReadMs: number;
  /** Share of reads that are conditional writes without an effect. */
  readonly unchanged?: number;
  /** Share of reads that any replica can serve. */
  readonly anyReplica: number;
  /**
   * Share of clients that repeat writes, share of writes that increment, and sessions per shard.
   */
  readonly retrying: number;
  readonly removals: number;
  readonly increments: number;
  readonly answersLost: number;
  readonly retryMs: number;
  readonly sessionsMax: number;
  readonly logBytesMax: number;
}

/** Three nodes with all common faults. */
export const general: Profile = {
  nodes: 3,
  shards: 2,
  replicationFactor: 3,
  minInSync: 1,
  totalLoss: 'Hold',
  assigned: [3],
  faults: {
    crash: 0.02,
    'crash-leader': 0.01,
    pause: 0.02,
    'pause-leader': 0.01,
    cut: 0.03,
    heal: 0.05,
    isolate: 0.01,
    'isolate-leader': 0.01,
    'connections-break': 0.01,
    outage: 0.01,
    'hand-over': 0.03,
    memory: 0.01,
    'delete-lease': 0.005,
  },
  steps: 50,
  pauseMs: 2_000,
  restartMs: 1_500,
  isolateDeposed: 0.2,
  isolateGrown: 0.1,
  cutLate: 0.1,
  deleteStored: 0,
  cutAtSplit: 0,
  lost: 0.1,
  late: 0.1,
  lateOf: {},
  busy: 0.05,
  storeMs: 5,
  watchMs: 200,
  datagrams: false,
  loss: 0.02,
  doubled: 0.05,
  slow: 0.02,
  delayMs: 5,
  extremeRates: false,
  keys: 3,
  clients: 4,
  clientPauseMs: 80,
  astray: 0.2,
  reads: 0.5,
  slowReadMs: 20,
  anyReplica: 0.1,
  retrying: 0.5,
  removals: 0.1,
  increments: 0.2,
  answersLost: 0.05,
  retryMs: 500,
  sessionsMax: 100,
  logBytesMax: 2_000,
};

/** One shard, for faults that test a single rule. */
export const aimed: Profile = {
  ...general,
  shards: 1,
  keys: 2,
  retrying: 0.25,
  removals: 0,
  faults: {},
  busy: 0,
  watchMs: 500,
};
