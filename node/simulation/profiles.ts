/**
 * The faults and settings of a run. Each profile tests some of the rules. Without `--profile`, the
 * seed selects one. `broken.ts` names the profile that finds each broken rule fastest.
 */

import { aimed, general, type Profile } from './profile.ts';
import { splitProfiles } from './split-profiles.ts';
import { volumeProfiles } from './volume-profiles.ts';

export const profiles = {
  general,
  datagrams: { ...general, datagrams: true, retrying: 0, increments: 0 },
  calm: { ...general, faults: { 'hand-over': 0.05 }, lost: 0, late: 0, busy: 0, slow: 0 },
  five: { ...general, nodes: 5, replicationFactor: 5, minInSync: 2, assigned: [5] },
  /**
   * One copy of each shard. The node that loses it starts the next generation. Some processes
   * outlive their pods.
   */
  single: {
    ...general,
    shards: 4,
    replicationFactor: 1,
    totalLoss: 'Reset',
    assigned: [1],
    faults: {
      'restart-all': 0.01,
      restart: 0.04,
      orphan: 0.02,
      stop: 0.02,
      pause: 0.02,
      cut: 0.01,
      heal: 0.05,
      outage: 0.01,
      'delete-lease': 0.01,
    },
  },
  ...volumeProfiles,
  /** Many shards on many nodes. */
  many: { ...general, nodes: 6, shards: 8, keys: 1, clients: 6 },
  /** Assignments change, and also the number of assigned nodes. */
  moves: {
    ...general,
    nodes: 5,
    assigned: [1, 2, 3],
    faults: { ...general.faults, move: 0.03, factor: 0.03 },
  },
  /** Clients repeat every write until they get an answer, and shards keep few sessions. */
  retries: {
    ...general,
    shards: 1,
    keys: 1,
    faults: { ...general.faults, 'crash-leader': 0.03, 'pause-leader': 0.03, 'hand-over': 0.05 },
    retrying: 1,
    increments: 0.5,
    reads: 0.2,
    sessionsMax: 6,
    clients: 5,
  },
  /** Answers get lost, and the next leader has its data from a snapshot. */
  snapshots: {
    ...aimed,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { bounce: 0.04, 'crash-leader': 0.04 },
    restartMs: 200,
    logBytesMax: 0,
    retrying: 1,
    increments: 0.5,
    answersLost: 0.3,
    retryMs: 2_500,
    reads: 0.1,
    keys: 1,
    clients: 8,
    lost: 0,
    late: 0,
  },
  /** Processes outlive their pods, and connect after the next ones. */
  orphans: {
    ...aimed,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { orphan: 0.05, bounce: 0.02, 'connections-break': 0.1 },
    restartMs: 200,
    logBytesMax: 0,
    lost: 0,
    late: 0,
    clientPauseMs: 150,
  },
  /** Keys are removed while parts of snapshots are lost and repeated. */
  removed: {
    ...aimed,
    datagrams: true,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { bounce: 0.05 },
    restartMs: 200,
    logBytesMax: 0,
    retrying: 0,
    increments: 0,
    loss: 0.1,
    slow: 0.1,
    lost: 0,
    late: 0,
    removals: 0.8,
    clientPauseMs: 300,
  },
  ...splitProfiles,
  settings: { ...general, faults: { ...general.faults, settings: 0.05 } },
  /** Followers have no free memory for a while. */
  memory: {
    ...aimed,
    faults: { memory: 0.1, crash: 0.03, cut: 0.03, heal: 0.05 },
    removals: 0.3,
    logBytesMax: 100,
  },
  /** Leases are deleted by hand. */
  deleted: {
    ...aimed,
    steps: 80,
    faults: { ...general.faults, crash: 0.05, 'delete-lease': 0.03, outage: 0 },
    restartMs: 300,
    lost: 0.3,
    deleteStored: 0.3,
    isolateDeposed: 0.3,
    isolateGrown: 0.1,
    clientPauseMs: 300,
  },
  /** All processes die at once and restart empty. */
  restarts: { ...general, faults: { ...general.faults, 'restart-all': 0.015 } },
  partitions: {
    ...aimed,
    faults: { cut: 0.1, heal: 0.06, isolate: 0.02, 'isolate-leader': 0.04 },
    lost: 0,
    late: 0,
  },
  /** Conditional writes change nothing in the copy of a replaced leader. */
  'no-ops': {
    ...aimed,
    faults: { 'isolate-leader': 0.04, 'pause-leader': 0.05 },
    isolateDeposed: 0.5,
    unchanged: 0.8,
    reads: 0.8,
    astray: 0.5,
    keys: 1,
  },
  /** Reads from any replica, while the leader is isolated and another one takes over. */
  replicas: {
    ...aimed,
    faults: { cut: 0.05, heal: 0.06, 'isolate-leader': 0.04, 'pause-leader': 0.03, crash: 0.02 },
    isolateDeposed: 0.5,
    anyReplica: 0.8,
    reads: 0.6,
    keys: 1,
    clientPauseMs: 40,
  },
  pauses: {
    ...aimed,
    faults: { pause: 0.05, 'pause-leader': 0.08, 'hand-over': 0.05, cut: 0.01, heal: 0.05 },
    slowReadMs: 3_000,
  },
  /** Hand-overs with an unknown outcome. The old leader learns the result last. */
  handovers: {
    ...aimed,
    retrying: 0,
    increments: 0,
    anyReplica: 0,
    steps: 80,
    // Hand-overs are rare, so that a late one is often stored before the next one changes the
    // version.
    faults: { 'hand-over': 0.05, cut: 0.02, heal: 0.05 },
    isolateDeposed: 0.9,
    lost: 0.05,
    late: 0.05,
    lateOf: { HandOver: 0.6 },
    // The next leader learns about its leadership while promises to the old one are still valid.
    watchMs: 100,
    clientPauseMs: 40,
    reads: 0.6,
    keys: 1,
  },
  /** Leaders die directly after a commit, before their followers know about it. */
  inheritances: {
    ...aimed,
    datagrams: true,
    retrying: 0,
    increments: 0,
    faults: { 'crash-leader': 0.06, 'isolate-leader': 0.03 },
    restartMs: 300,
    loss: 0.3,
    lost: 0,
    late: 0,
    clients: 6,
    clientPauseMs: 40,
    reads: 0.8,
    keys: 1,
  },
  /** Campaigns with an unknown outcome, against leaders that return meanwhile. */
  campaigns: {
    ...aimed,
    retrying: 0,
    increments: 0,
    anyReplica: 0,
    faults: { 'isolate-leader': 0.06, heal: 0.02 },
    isolateDeposed: 0.8,
    cutLate: 0,
    lost: 0.3,
    late: 0.6,
    watchMs: 1_500,
    clientPauseMs: 40,
    reads: 0.6,
    keys: 1,
  },
  /** The same with two nodes, so that the new leader is alone in its set. */
  duels: {
    ...aimed,
    retrying: 0,
    increments: 0,
    anyReplica: 0,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    steps: 80,
    // The old leader reaches its peer, but not the API server. So it can't remove the peer, which
    // would resolve the campaign.
    faults: { 'strand-leader': 0.06 },
    // A rejected node doesn't campaign again at once, and gives promises meanwhile.
    busy: 0.9,
    isolateDeposed: 0.9,
    cutLate: 0,
    lost: 0.05,
    late: 0.05,
    lateOf: { Campaign: 0.3 },
    watchMs: 1_000,
    clientPauseMs: 40,
    reads: 0.6,
    keys: 1,
  },
  crashes: { ...aimed, faults: { crash: 0.08, 'crash-leader': 0.04, pause: 0.02 } },
  /** Two nodes, so that the set changes between one and two members. */
  joins: {
    ...aimed,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { crash: 0.06, bounce: 0.03, isolate: 0.03 },
    restartMs: 300,
    isolateDeposed: 0.5,
    isolateGrown: 0.4,
    cutLate: 0.6,
    lost: 0.3,
    late: 0.4,
    watchMs: 1_500,
    keys: 1,
  },
  /** The same with slow messages, and with additions whose outcome is unknown for long. */
  growths: {
    ...aimed,
    steps: 80,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { bounce: 0.05, cut: 0.02, heal: 0.05 },
    isolateGrown: 0.9,
    cutLate: 0.8,
    lost: 0.1,
    late: 0.1,
    lateOf: { Grow: 0.5, Shrink: 0.5 },
    // Messages are slower than the store. So a new member still lacks entries when its addition is
    // stored.
    storeMs: 1,
    delayMs: 10,
    slow: 0.1,
    watchMs: 1_000,
    keys: 1,
    clientPauseMs: 40,
  },
  /** Three nodes, one of which is usually returning to the set. */
  returns: {
    ...aimed,
    faults: { crash: 0.05, 'crash-leader': 0.05, cut: 0.03, heal: 0.1 },
    restartMs: 200,
    isolateGrown: 0.3,
    cutLate: 0.3,
    lost: 0.2,
    late: 0.2,
    watchMs: 1_000,
  },
  successions: {
    ...aimed,
    faults: { succession: 0.05, heal: 0.01 },
    lost: 0,
    late: 0,
    clientPauseMs: 30,
    reads: 0.2,
  },
  /** Leaders die or pause, and their messages arrive when another node leads. */
  delays: {
    ...aimed,
    datagrams: true,
    retrying: 0,
    increments: 0,
    faults: { 'crash-leader': 0.06, 'pause-leader': 0.06 },
    lost: 0,
    late: 0,
    loss: 0,
    slow: 0.3,
    delayMs: 15,
    clientPauseMs: 40,
    reads: 0.2,
  },
  bounces: {
    ...aimed,
    datagrams: true,
    retrying: 0,
    increments: 0,
    steps: 80,
    faults: { bounce: 0.1, 'crash-leader': 0.03 },
    slow: 0.3,
    doubled: 0.3,
    loss: 0,
    lost: 0,
    late: 0,
    // Writes are rare, because the next write would show that a returning replica lacks an entry.
    clientPauseMs: 800,
  },
  store: {
    ...aimed,
    steps: 80,
    faults: { outage: 0.02, cut: 0.08, heal: 0.06, 'hand-over': 0.05, 'isolate-leader': 0.02 },
    lost: 0.35,
    late: 0.35,
    // Most late requests are removals, and the removed member becomes the leader.
    lateOf: { Shrink: 0.5, Campaign: 0.1 },
    busy: 0.1,
    watchMs: 2_000,
    isolateDeposed: 0.4,
    cutLate: 0.2,
  },
  messages: {
    ...aimed,
    datagrams: true,
    retrying: 0,
    increments: 0,
    faults: { ...general.faults, 'hand-over': 0.08, 'delete-lease': 0 },
    loss: 0.1,
    doubled: 0.2,
    slow: 0.15,
  },
  minimum: {
    ...aimed,
    minInSync: 2,
    faults: { cut: 0.1, heal: 0.06, crash: 0.02 },
    lost: 0.3,
    late: 0.3,
    reads: 0.1,
  },
  /**
   * Every write needs all copies, and a leader doesn't wait for others to take over. Followers are
   * silent until they are removed. Then they acknowledge entries before the leader knows that they
   * were removed.
   */
  removals: {
    ...aimed,
    minInSync: 3,
    faults: { pause: 0.1, cut: 0.03, heal: 0.06, crash: 0.02 },
    lost: 0.3,
    late: 0.3,
    watchMs: 2_000,
    reads: 0.1,
  },
  /** Sets shrink to one member, which then dies. Its eligible replicas must have every write. */
  'last-members': {
    ...aimed,
    minInSync: 2,
    steps: 80,
    faults: { 'last-member': 0.025, crash: 0.005, cut: 0.01, heal: 0.02, 'hand-over': 0.02 },
    clientPauseMs: 40,
  },
  /** The same beside all other changes of a shard. */
  'last-members-mixed': {
    ...general,
    nodes: 4,
    minInSync: 2,
    totalLoss: 'Reset',
    assigned: [2, 3],
    steps: 80,
    faults: {
      ...general.faults,
      ...{ 'last-member': 0.02, stop: 0.01, move: 0.02, settings: 0.01, 'delete-lease': 0 },
    },
    logBytesMax: 100,
  },
  /** Nodes are asked to end, one or several at a time, while others crash and return. */
  stops: {
    ...general,
    assigned: [2, 3],
    faults: {
      ...general.faults,
      stop: 0.06,
      'stop-some': 0.02,
      factor: 0.01,
    },
    restartMs: 800,
  },
  /** Machines are suspended, and their clocks stop. */
  suspensions: {
    ...general,
    faults: { ...general.faults, suspend: 0.04, 'suspend-leader': 0.06 },
    anyReplica: 0.3,
    lost: 0.02,
    late: 0.02,
  },
  /** Leaders that receive late and can't send. */
  mutes: {
    ...aimed,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { mute: 0.05 },
    lost: 0,
    late: 0,
    storeMs: 1,
    watchMs: 3_000,
    clientPauseMs: 25,
    keys: 1,
  },
  /**
   * Clocks with the largest allowed drift, and isolated leaders. This tests the margin of promises.
   */
  drifts: {
    ...aimed,
    nodes: 2,
    replicationFactor: 2,
    assigned: [2],
    faults: { 'isolate-leader': 0.06 },
    extremeRates: true,
    lost: 0,
    late: 0,
    storeMs: 1,
    watchMs: 3_000,
    delayMs: 1,
    slow: 0,
    clientPauseMs: 15,
    keys: 1,
  },
} as const satisfies Record<string, Profile>;

export type ProfileName = keyof typeof profiles;
