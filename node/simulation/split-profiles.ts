/** Profiles of clusters whose shards split. */

import { aimed, general, type Profile } from './profile.ts';

export const splitProfiles = {
  /** Shards split while everything fails. */
  splits: { ...general, shards: 1, faults: { ...general.faults, split: 0.1, 'delete-lease': 0 } },
  /** Nodes are asked to end while their shards split. */
  'split-ends': {
    ...general,
    shards: 1,
    faults: { ...general.faults, split: 0.2, stop: 0.1, 'stop-some': 0.03, 'delete-lease': 0 },
    cutAtSplit: 0.2,
  },
  /** Leaders change between the preparation of a new shard and the split. */
  'split-leaders': {
    ...aimed,
    steps: 80,
    faults: { split: 0.3, 'hand-over': 0.15, cut: 0.05, heal: 0.08, 'isolate-leader': 0.02 },
    lost: 0.05,
    late: 0.05,
    isolateDeposed: 0,
    cutAtSplit: 0.5,
    watchMs: 1_500,
    clientPauseMs: 40,
    reads: 0.6,
    keys: 3,
  },
  /** Members leave and join the in-sync set around a split, and the results arrive late. */
  'split-members': {
    ...aimed,
    steps: 80,
    faults: {
      split: 0.3,
      'crash-leader': 0.06,
      'hand-over': 0.06,
      pause: 0.04,
      cut: 0.04,
      heal: 0.08,
    },
    lost: 0.1,
    late: 0.1,
    lateOf: { Shrink: 0.5, Grow: 0.3 },
    cutLate: 0.5,
    cutAtSplit: 0.5,
    watchMs: 300,
    clientPauseMs: 60,
    keys: 3,
  },
  /** All copies are lost around a split, and nodes learn about new Leases late. */
  'split-losses': {
    ...aimed,
    steps: 60,
    faults: {
      split: 0.3,
      'restart-all': 0.04,
      'crash-leader': 0.05,
      'hand-over': 0.05,
      cut: 0.04,
      heal: 0.08,
    },
    restartMs: 300,
    lost: 0.3,
    watchMs: 1_500,
    clientPauseMs: 60,
    keys: 3,
  },
  /** An isolated leader returns after a split and the loss of all other copies. */
  'split-behind': {
    ...aimed,
    steps: 80,
    faults: { 'split-behind': 0.1 },
    // The watch reports what it has missed later than a quorum read.
    relistMs: 10_000,
    restartMs: 300,
    lost: 0.1,
    late: 0,
    watchMs: 50,
    clientPauseMs: 40,
    reads: 0.3,
    keys: 3,
  },
  /** One or two copies. The nodes themselves start the next generation of lost shards. */
  'split-resets': {
    ...aimed,
    replicationFactor: 1,
    totalLoss: 'Reset',
    assigned: [1, 2],
    steps: 60,
    faults: {
      split: 0.3,
      'restart-all': 0.02,
      restart: 0.04,
      'hand-over': 0.05,
      factor: 0.05,
      cut: 0.04,
      heal: 0.08,
    },
    restartMs: 300,
    lost: 0.2,
    watchMs: 1_000,
    clientPauseMs: 60,
    keys: 3,
  },
  /** Writes need two copies, and members fail at the moment of a split. */
  'split-minimum': {
    ...aimed,
    minInSync: 2,
    totalLoss: 'Reset',
    steps: 80,
    faults: { split: 0.3, 'last-member': 0.015, crash: 0.05, pause: 0.02, cut: 0.02, heal: 0.08 },
    cutAtSplit: 0.5,
    clientPauseMs: 60,
    keys: 3,
  },
} as const satisfies Record<string, Profile>;
