/** Profiles of clusters that store their data (`simulated-volumes.ts`). */

import { aimed, general, type Profile } from './profile.ts';

const lostVolumes = {
  volume: 0.15,
  'restart-all': 0.02,
  'power-failure': 0.03,
  restart: 0.05,
  'stop-some': 0.02,
} as const;

export const volumeProfiles = {
  /** Nodes store their data. All processes often die together, and no acknowledged write is lost. */
  volumes: {
    ...general,
    faults: {
      ...general.faults,
      'restart-all': 0.03,
      restart: 0.03,
      'stop-some': 0.02,
      'delete-lease': 0,
    },
    hasVolumes: true,
    restartMs: 600,
  },
  /** Copies move between volumes, and all processes die together. */
  'moving-volumes': {
    ...general,
    nodes: 4,
    assigned: [1, 2, 3],
    faults: {
      ...{ ...general.faults, move: 0.05, factor: 0.03 },
      ...{ 'restart-all': 0.02, 'delete-lease': 0 },
    },
    hasVolumes: true,
    restartMs: 600,
  },
  /** Disks are full or hang. The other nodes go on without them. */
  disks: {
    ...general,
    faults: { ...general.faults, disk: 0.05, 'restart-all': 0.02, 'delete-lease': 0 },
    hasVolumes: true,
    restartMs: 600,
  },
  /** Disks hang, leaders end, and then all processes die. Only some volumes have the last writes. */
  'hanging-disks': {
    ...aimed,
    faults: { disk: 0.2, 'crash-leader': 0.1, 'hand-over': 0.05, stop: 0.05, 'restart-all': 0.06 },
    hasVolumes: true,
    restartMs: 600,
    clientPauseMs: 30,
  },
  /** Nodes also lose their volumes, or get an old state of them. Each shard keeps at least one good copy. */
  'lost-volumes': {
    ...general,
    faults: { ...general.faults, ...lostVolumes, 'leader-volume': 0.03, 'delete-lease': 0 },
    hasVolumes: true,
    syncsAlways: true,
    restartMs: 600,
  },
  /** Volumes with acknowledged writes are lost, and older copies continue. */
  'volume-losses': {
    ...general,
    faults: { ...general.faults, ...lostVolumes, volumes: 0.03, 'delete-lease': 0 },
    hasVolumes: true,
    syncsAlways: true,
    restartMs: 600,
  },
  /** As `volumes`, with one copy of each shard. */
  'single-volumes': {
    ...general,
    replicationFactor: 1,
    totalLoss: 'Reset',
    assigned: [1],
    faults: { 'restart-all': 0.03, restart: 0.05, stop: 0.03, pause: 0.02, cut: 0.01, heal: 0.05 },
    hasVolumes: true,
    restartMs: 600,
  },
  /** Writes need two copies, so sets list eligible replicas. */
  'eligible-volumes': {
    ...general,
    minInSync: 2,
    steps: 80,
    faults: {
      ...{ ...general.faults, 'last-member': 0.02, 'power-failure': 0.01, volume: 0.05 },
      ...{ stop: 0.01, 'delete-lease': 0 },
    },
    hasVolumes: true,
    syncsAlways: true,
    restartMs: 600,
  },
} as const satisfies Record<string, Profile>;
