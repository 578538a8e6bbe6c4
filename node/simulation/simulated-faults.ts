/**
 * The faults, with one function for each. A profile contains the chance of each fault per step. A
 * step takes about 100 ms.
 */

import type { Cluster } from './simulated-cluster.ts';
import type { Operator } from './simulated-operator.ts';
import type { Process } from './simulated-process.ts';
import { pick } from './simulation-world.ts';

export interface FaultContext {
  readonly cluster: Cluster;
  readonly operator: Operator;
  /** Longest pause of a process, and longest time until a dead one is restarted. */
  readonly pauseMs: number;
  readonly restartMs: number;
  readonly assigned: readonly number[];
}

/** Time within which a hand-over must begin. */
const handOverMs = 1_000;

type Fault = (context: FaultContext, process: Process) => void;

export const faults = {
  /** A process dies. It rarely takes the last copy of a shard with it. */
  crash: (context, process) => crash(context, process, context.restartMs),
  'crash-leader': (context, process) => {
    crash(context, someLeader(context) ?? process, context.restartMs);
  },
  /** A process dies and restarts at once, while its old messages are still on their way. */
  bounce: (context, process) => crash(context, process, 20),
  /** A process is asked to end, as by `kubectl delete pod`. `stop-some`: several at a time. */
  stop: (context, process) => stop(context, process),
  'stop-some': (context) => {
    const { cluster } = context;
    for (const one of cluster.processes) if (cluster.world.random() < 0.6) stop(context, one);
  },
  /** A process dies, even if it has the last copy of a shard. */
  restart: (context, process) => kill(context, process, context.restartMs),
  /** A pod is deleted by force. Its process continues beside that of the next pod. */
  orphan: ({ cluster }, process) => cluster.orphan(process),
  'restart-all': (context) => {
    for (const one of context.cluster.processes) kill(context, one, context.restartMs);
  },
  /** All processes die, and each disk loses a part of what it has not synced. */
  'power-failure': (context) => failPower(context),
  pause: ({ cluster, pauseMs }, process) => process.pause(cluster.world.random() * pauseMs),
  'pause-leader': (context, process) => {
    const { cluster, pauseMs } = context;
    (someLeader(context) ?? process).pause(cluster.world.random() * pauseMs);
  },
  /** A machine is suspended. It notices this when it resumes. */
  suspend: ({ cluster, pauseMs }, process) => process.suspend(cluster.world.random() * pauseMs),
  'suspend-leader': (context, process) => {
    const { cluster, pauseMs } = context;
    (someLeader(context) ?? process).suspend(cluster.world.random() * pauseMs);
  },
  cut: ({ cluster }, process) => cutSome(cluster, process),
  heal: ({ cluster }) => cluster.network.heal(),
  /** A machine loses its network, including the API server. */
  isolate: ({ cluster }, process) =>
    isolate(cluster, process, 500 + cluster.world.random() * 2_000),
  'isolate-leader': (context, process) => {
    const forMs = 500 + context.cluster.world.random() * 2_000;
    isolate(context.cluster, someLeader(context) ?? process, forMs);
  },
  /** A leader is isolated. It reaches its peers again before it reaches the API server. */
  'strand-leader': (context, process) => {
    const { cluster } = context;
    strand(cluster, someLeader(context) ?? process);
  },
  /** A leader can't send, and receives messages late. */
  mute: (context, process) => mute(context.cluster, someLeader(context) ?? process),
  /**
   * A leader loses a follower and dies. Soon the next leader dies too. The follower must not lead
   * with its old data.
   */
  succession: (context) => succession(context),
  /** All other nodes are silent until one node is the last member of its sets. Then it dies. */
  'last-member': (context, process) => killLastMember(context, process),
  /**
   * An isolated leader misses that its shard was split, and that all others lost it. It must not begin
   * the shard again before it knows about the split.
   */
  'split-behind': (context) => splitBehind(context),
  'connections-break': ({ cluster }) => cluster.connections.breakSome(0.5),
  outage: ({ cluster }) => {
    const { random, clock } = cluster.world;
    cluster.store.faults.outage = pick(['refusing', 'silent'] as const, random) ?? 'silent';
    clock.after(random() * 3_000, () => {
      cluster.store.faults.outage = 'none';
    });
  },
  'hand-over': ({ cluster }, process) => {
    const { random } = cluster.world;
    const shard = Math.floor(random() * cluster.options.shards);
    const leader = cluster.leaderOf(shard);
    const order = { shard, node: process.node, withinMs: handOverMs };
    leader?.run(() => void leader.host.handOver(order));
  },
  /** Any nodes are assigned in any order. `factor` also changes their number. */
  move: (context) => assign(context, context.cluster.settings.replicationFactor),
  factor: (context) => {
    const { cluster, assigned } = context;
    assign(context, pick(assigned, cluster.world.random) ?? cluster.settings.replicationFactor);
  },
  /** A node has no memory for entries for a while. */
  memory: ({ cluster }, process) => {
    const { random, clock, note } = cluster.world;
    note(() => `${process.self} has no room`);
    process.full = true;
    clock.after(random() * 2_000, () => {
      process.full = false;
    });
  },
  /** The disk of a node is full or hangs for a while. */
  disk: ({ cluster }, process) => {
    const { random, clock, note } = cluster.world;
    const kind = pick(['full', 'hanging'] as const, random) ?? 'full';
    note(() => `the disk of ${process.node} is ${kind}`);
    cluster.volumes?.breakDisk(process.node, kind);
    clock.after(random() * 8_000, () => {
      note(() => `the disk of ${process.node} works again`);
      cluster.volumes?.repairDisk(process.node);
    });
  },
  /** A volume is backed up, or a node gets an empty one or the last backup. No data is lost by this. */
  volume: (context, process) => {
    const { cluster } = context;
    const { node } = process;
    if (cluster.world.random() < 0.5) {
      cluster.volumes?.backUp(node);
    } else if (cluster.needingVolume(node).length === 0) {
      replaceVolume(context, process);
    }
  },
  /**
   * The disks of the followers hang for a moment. Then the power fails, and the volume of the leader doesn't return. The
   * other members must have every write.
   */
  'leader-volume': (context, process) => {
    const { cluster } = context;
    const { node } = someLeader(context) ?? process;
    const others = cluster.names.filter((name) => name !== node);
    for (const other of others) cluster.volumes?.breakDisk(other, 'hanging');
    cluster.world.clock.after(cluster.world.random() * 200, () => {
      failPower(context);
      for (const other of others) cluster.volumes?.repairDisk(other);
      if (cluster.needingVolume(node).length === 0) cluster.replaceVolume(node, true);
    });
  },
  /** Several nodes lose their volumes at the same time, and so acknowledged writes. */
  volumes: (context) => {
    const { cluster } = context;
    for (const one of cluster.processes) {
      if (cluster.world.random() < 0.6) replaceVolume(context, one);
      else kill(context, one, context.restartMs);
    }
  },
  /** New settings, which the nodes get at different times. */
  settings: ({ cluster }) => {
    const { random } = cluster.world;
    const minInSync = 1 + Math.floor(random() * cluster.settings.replicationFactor);
    const promiseMs = pick([600, 1_000, 1_500], random) ?? 1_000;
    cluster.changeSettings({ minInSync, promiseMs });
  },
  /** The operator plans to split a shard. */
  split: ({ cluster, operator }) => {
    operator.planSplit(Math.floor(cluster.world.random() * cluster.checkers.length));
  },
  'delete-lease': ({ cluster }) => {
    const { random, options } = { ...cluster.world, options: cluster.options };
    cluster.store.delete(Math.floor(random() * options.shards));
  },
} as const satisfies Record<string, Fault>;

export type FaultName = keyof typeof faults;

export function failPower(context: Pick<FaultContext, 'cluster' | 'restartMs'>): void {
  const { processes, volumes, world } = context.cluster;
  for (const one of processes) kill(context, one, context.restartMs);
  volumes?.failPower(world.random);
}

function replaceVolume(context: FaultContext, process: Process): void {
  const { cluster, restartMs } = context;
  const isEmpty = cluster.world.random() < 0.5;
  const { node } = process;
  kill(context, process, restartMs);
  cluster.world.note(() => `${node} gets ${isEmpty ? 'an empty volume' : 'an old volume'}`);
  cluster.replaceVolume(node, isEmpty);
}

export function isolate(cluster: Cluster, process: Process, forMs: number): void {
  const { network, world, names } = cluster;
  world.note(() => `${process.node} is isolated for ${forMs.toFixed(0)} ms`);
  const healing = [...names, 'api'].flatMap((peer) =>
    peer === process.node ? [] : [network.cut(process.node, peer), network.cut(peer, process.node)],
  );
  world.clock.after(forMs, () => {
    for (const heal of healing) heal();
  });
}

function strand(cluster: Cluster, process: Process): void {
  const { network, world } = cluster;
  const forMs = 500 + world.random() * 2_000;
  isolate(cluster, process, forMs);
  world.note(() => `${process.node} is without the API server for longer`);
  const healing = [network.cut(process.node, 'api'), network.cut('api', process.node)];
  world.clock.after(forMs + world.random() * 3_000, () => {
    for (const heal of healing) heal();
  });
}

function mute(cluster: Cluster, process: Process): void {
  const { network, world, names } = cluster;
  const lateMs = 300 + world.random() * 600;
  world.note(() => `${process.node} can't send, and receives ${lateMs.toFixed(0)} ms late`);
  const ending = [network.cut(process.node, 'api'), network.cut('api', process.node)];
  for (const peer of names) {
    if (peer === process.node) continue;
    ending.push(network.slowDown(peer, process.node, lateMs));
  }
  // First the answers are late. Later the leader gets no request that it could answer.
  world.clock.after(200 + world.random() * 300, () => {
    for (const peer of names) {
      if (peer !== process.node) ending.push(network.cut(process.node, peer));
    }
  });
  world.clock.after(2_500, () => {
    for (const end of ending) end();
  });
}

function succession(context: FaultContext): void {
  const { cluster } = context;
  const { random, clock } = cluster.world;
  const leader = someLeader(context);
  const behind = pick(
    cluster.processes.filter((one) => one !== leader),
    random,
  );
  if (leader === undefined || behind === undefined) return;
  isolate(cluster, behind, 1_000 + random() * 1_200);
  clock.after(random() * 500, () => {
    crash(context, leader, 3_000);
    clock.after(900 + random() * 900, () => {
      const next = someLeader(context);
      if (next === undefined || next === behind) return;
      if (random() < 0.5) isolate(cluster, next, 1_500 + random() * 1_500);
      else crash(context, next, 3_000);
    });
  });
}

function killLastMember(context: FaultContext, last: Process): void {
  const { cluster, restartMs } = context;
  const { random, clock } = cluster.world;
  const silenceMs = 2_000 + random() * 4_000;
  for (const other of cluster.processes) {
    if (other === last) continue;
    // A batch can reach the last member, and not the others.
    clock.after(random() * 100, () => {
      if (random() < 0.5) other.pause(silenceMs);
      else isolate(cluster, other, silenceMs);
    });
  }
  clock.after(silenceMs - random() * 300, () => {
    if (last.alive) kill(context, last, restartMs);
  });
}

/** This fault needs some seconds without another one, so each cluster has it once. */
const withLeaderBehind = new WeakSet<Cluster>();

function splitBehind(context: FaultContext): void {
  const { cluster, operator } = context;
  const { random, clock } = cluster.world;
  const shard = Math.floor(random() * cluster.checkers.length);
  const behind = cluster.leaderOf(shard);
  if (behind === undefined || withLeaderBehind.has(cluster)) return;
  withLeaderBehind.add(cluster);
  isolate(cluster, behind, 4_000 + random() * 2_000);
  clock.after(1_200 + random() * 800, () => {
    operator.planSplit(shard);
    clock.after(300 + random() * 1_000, () => {
      for (const one of cluster.processes) if (one !== behind) kill(context, one, 300);
    });
  });
}

function someLeader({ cluster }: FaultContext): Process | undefined {
  return cluster.leaderOf(Math.floor(cluster.world.random() * cluster.checkers.length));
}

function crash(context: FaultContext, process: Process, restartMs: number): void {
  const { cluster } = context;
  if (!process.alive || (!cluster.isSpared(process) && cluster.world.random() > 0.02)) return;
  kill(context, process, restartMs);
}

function stop({ cluster, restartMs }: FaultContext, process: Process): void {
  const { clock, random, note } = cluster.world;
  note(() => `${process.self} is asked to end`);
  process.run(() =>
    process.stop(() => {
      if (!process.alive) return;
      cluster.kill(process, true);
      clock.after(random() * restartMs, () => {
        if (cluster.process(process.node) === undefined) cluster.start(process.node);
      });
    }),
  );
}

function kill(
  { cluster }: Pick<FaultContext, 'cluster'>,
  process: Process,
  restartMs: number,
): void {
  const { clock, random } = cluster.world;
  cluster.kill(process);
  clock.after(random() * restartMs, () => {
    if (cluster.process(process.node) === undefined) cluster.start(process.node);
  });
}

function cutSome({ network, world, names }: Cluster, { node }: Process): void {
  const other = pick(names, world.random) ?? '';
  world.note(() => `network of ${node} is cut`);
  const dice = world.random();
  for (const peer of dice < 0.4 ? names : [other]) {
    if (peer === node) continue;
    if (dice < 0.4 || dice > 0.6) network.cut(node, peer);
    if (dice < 0.8) network.cut(peer, node);
  }
  // This machine has lost its network completely, including the API server.
  if (dice < 0.25) {
    network.cut(node, 'api');
    network.cut('api', node);
  }
}

function assign({ cluster, operator }: FaultContext, factor: number): void {
  const { random } = cluster.world;
  const shuffled = [...cluster.names].sort(() => random() - 0.5);
  operator.assign(Math.floor(random() * cluster.options.shards), shuffled.slice(0, factor));
}
