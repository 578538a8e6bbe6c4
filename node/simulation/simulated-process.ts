/**
 * One process of a simulated node: the real `ShardHost`, with a simulated engine, store and
 * network.
 *
 * The process has its own clock, and can be paused between any two steps. All its input waits
 * during a pause. When it continues, it reads its connections in random order, but each connection
 * in order. Late timers run last, as in a real node.
 */

import type { Scheduler } from '@r-db/kubernetes/scheduler.ts';
import { type Incarnation, nodeOf } from '../replication/core/identity.ts';
import type { ShardCore } from '../replication/core/shard-core.ts';
import type { ReplicationMemory } from '../replication/replication-memory.ts';
import { ShardHost } from '../replication/shard-host.ts';
import { epochMs } from './session-client.ts';
import type { Cluster } from './simulated-cluster.ts';
import type { SimulatedTransport } from './simulated-connections.ts';
import { SimulatedEngine } from './simulated-engine.ts';
import { SimulatedServer } from './simulated-server.ts';
import { identity } from './simulated-store.ts';

interface Waiting {
  readonly run: () => void;
  readonly channel: object | undefined;
}

/** The channel of all timers. Late timers run after all waiting input was read (`runtime/scheduler.ts`). */
const timers = {};
/** Longest turn of the event loop. Frames leave at its end. */
const turnMs = 1;
/** Share of engine calls that find the mutex held by another thread. */
const busy = 0.02;

export class Process {
  readonly self: Incarnation;
  readonly node: string;
  readonly cluster: Cluster;
  readonly host: ShardHost;
  readonly engine: SimulatedEngine;
  readonly server: SimulatedServer;
  readonly transport: SimulatedTransport;
  readonly #rate: number;
  #offsetMs: number;
  readonly #wallOffsetMs: number;
  readonly #waiting: Waiting[] = [];
  /** True time at which its machine was suspended. */
  #suspendedMs: number | undefined;
  paused = false;
  alive = true;
  /** Its memory is full, so it takes no entries that need memory. */
  full = false;
  /** It is dead, and its machine refuses connections. Otherwise the machine is down, too. */
  refuses = false;
  /** It got SIGTERM, and hands over its shards. */
  stopping = false;

  constructor(cluster: Cluster, self: Incarnation, ended: readonly Incarnation[]) {
    this.cluster = cluster;
    this.self = self;
    this.node = nodeOf(self);
    const { world, options } = cluster;
    const { random } = world;
    const drift = options.ratesApart / 2;
    this.#rate = 1 + (options.extremeRates ? (random() < 0.5 ? -1 : 1) : 2 * random() - 1) * drift;
    this.#offsetMs = random() * 100_000;
    this.#wallOffsetMs = (random() - 0.5) * 4_000;
    this.transport = cluster.connections.transport(this);
    this.engine = new SimulatedEngine({
      random,
      busy,
      shards: options.shards,
      isFull: () => this.full,
      onPublish: (shard, serving) => {
        const before = this.engine.serving(shard);
        this.server.published(shard, serving, before);
        if (serving.role === 'leader') cluster.checker(shard).checkLeader(self, serving.epoch);
      },
      onSplit: (shard, newShard) => {
        world.note(() => `${self} moves slots from shard ${shard} to shard ${newShard}`);
        cluster.recordSplit(newShard);
      },
      onDrop: (shard) => cluster.checkDrop(self, shard),
      isSplitIgnored: world.broken === 'split-ignored',
      onSeal: (shard, content) => this.#sealed(shard, content),
      onCommit: (shard, content) => this.#committed(shard, content),
      onApply: (shard, contents) => this.#applied(shard, contents),
    });
    this.host = this.#makeHost();
    this.server = new SimulatedServer(this, this.engine, this.host);
    this.host.setAddresses(cluster.addresses);
    this.host.start(ended);
  }

  /** The monotonic clock of this node. */
  get nowMs(): number {
    return this.#offsetMs + (this.#suspendedMs ?? this.cluster.world.clock.nowMs) * this.#rate;
  }

  /** Converts a time of this node's clock to true time. */
  trueMs(ownMs: number): number {
    return (ownMs - this.#offsetMs) / this.#rate;
  }

  /** The wall clock of this node. It is wrong by some seconds. */
  get wallMs(): number {
    return Math.floor(epochMs + this.#wallOffsetMs + this.cluster.world.clock.nowMs);
  }

  core(shard: number): ShardCore | undefined {
    return this.host.core(shard);
  }

  /**
   * Runs a callback now, or when the process continues. Callbacks of the same channel stay in
   * order.
   */
  run(what: () => void, channel?: object): void {
    if (!this.alive) return;
    if (this.paused) {
      this.#waiting.push({ run: what, channel });
      return;
    }
    this.cluster.guarded(what);
    // The volume writes in reactions of promises, and a process that has handed over its shards ends in one.
    if (this.cluster.volumes !== undefined || this.stopping) {
      this.cluster.world.clock.runReactions();
    }
  }

  /** Runs a callback after a delay of this node's clock. Returns a function that cancels it. */
  after(delayMs: number, what: () => void): () => void {
    // A shorter delay would not change the true time, and a timer that fires too early would repeat
    // forever.
    const waitMs = delayMs > 0 ? Math.max(delayMs / this.#rate, 1e-6) : 0;
    const { clock } = this.cluster.world;
    let isOff = false;
    const cancel = clock.after(waitMs, () =>
      this.run(() => {
        if (!isOff) what();
      }, timers),
    );
    return () => {
      isOff = true;
      cancel();
    };
  }

  pause(forMs: number): void {
    const { world } = this.cluster;
    if (this.paused || !this.alive) return;
    world.note(() => `${this.self} pauses`);
    this.paused = true;
    world.clock.after(forMs, () => this.resume());
  }

  /** The machine and its clock stop. */
  suspend(forMs: number): void {
    if (this.paused || !this.alive) return;
    this.pause(forMs);
    this.#suspendedMs = this.cluster.world.clock.nowMs;
  }

  resume(): void {
    if (!this.paused || !this.alive) return;
    const { random, note } = this.cluster.world;
    note(() => `${this.self} goes on`);
    this.paused = false;
    this.#wake();
    while (this.#waiting.length > 0 && !this.paused && this.alive) {
      const read = this.#waiting.filter(({ channel }) => channel !== timers);
      const drawn = read[Math.floor(random() * read.length)] ?? this.#waiting[0];
      const { channel } = drawn ?? {};
      const first = this.#waiting.findIndex((one) =>
        channel === undefined ? one === drawn : one.channel === channel,
      );
      const [what] = this.#waiting.splice(first, 1);
      if (what !== undefined) this.run(what.run);
    }
  }

  /** A suspended machine notices this at once, because the first heartbeat compares its clocks. */
  #wake(): void {
    const { clock } = this.cluster.world;
    if (this.#suspendedMs === undefined) return;
    this.#offsetMs -= (clock.nowMs - this.#suspendedMs) * this.#rate;
    this.#suspendedMs = undefined;
    this.run(() => this.host.network?.setPromiseMs(this.cluster.settings.promiseMs));
  }

  kill(refuses: boolean): void {
    this.alive = false;
    this.refuses = refuses;
    this.#waiting.length = 0;
    void this.host[Symbol.asyncDispose]();
  }

  /** Sends SIGTERM. The process ends when it has handed over all shards. */
  stop(ended: () => void): void {
    if (this.stopping) return;
    this.stopping = true;
    void this.host.shutdown().then(() =>
      this.run(() => {
        this.cluster.checkEnding(this);
        this.after(1, ended);
      }),
    );
  }

  #makeHost(): ShardHost {
    const { cluster, self } = this;
    const { world, options, settings, store } = cluster;
    const { clock, random, note } = world;
    const scheduler: Scheduler = {
      nowMs: () => this.nowMs,
      after: (delayMs, task) =>
        this.after(delayMs, () => {
          task();
          clock.runReactions();
        }),
    };
    const failure = (fault: unknown): void =>
      cluster.guarded(() => {
        throw fault;
      });
    return new ShardHost({
      ...identity,
      self,
      volume: cluster.volumes?.open(self, { scheduler, random, onFailure: failure }),
      totalLoss: options.totalLoss,
      shards: options.shards,
      engine: this.engine,
      store: store.client(this, options.relistMs),
      scheduler,
      atTurnEnd: (task) => () => {
        this.after(random() * turnMs, task);
      },
      wallMs: () => this.wallMs,
      shardTime: { nowMs: () => this.wallMs, followLeader: () => {}, adjust: () => {} },
      seed: Math.floor(random() * 2 ** 31),
      replication: { minInSync: settings.minInSync, promiseMs: settings.promiseMs },
      broken: world.broken,
      memoryBounds: memoryBoundsOf(options),
      network: {
        transport: this.transport,
        onPeers: () => {},
        onRefused: ({ message }) => {
          throw new Error(`${self} and a peer refuse each other: ${message}`);
        },
      },
      onResolved: ({ shard, batch }, outcome) => this.server.resolved(shard, batch, outcome),
      onAbandoned: (shard) => this.server.abandoned(shard),
      onReport: ({ shard, events }) => {
        for (const event of events) note(() => `${self} ${shard}: ${JSON.stringify(event)}`);
      },
      onFault: failure,
    });
  }

  #sealed(shard: number, content: Uint8Array): void {
    const serving = this.engine.serving(shard);
    if (serving.role === 'leader') this.cluster.checker(shard).recordSealed(content, serving.epoch);
  }

  /** Checks a batch that this node committed as the leader. */
  #committed(shard: number, content: Uint8Array): void {
    const { cluster, self } = this;
    const core = this.core(shard);
    const { serving } = core ?? {};
    if (core === undefined || serving?.role !== 'leader') throw new Error('only a leader commits');
    if (serving.alone) return;
    const checker = cluster.checker(shard);
    const lease = cluster.store.lease(shard);
    if (lease?.leader === self && lease.epoch === serving.epoch) {
      checker.checkCopies(self, lease.inSync.length, cluster.fewestCopies);
    }
    const { sequence } = core.positions.applied;
    checker.checkCommitted(self, serving.generation, [content]);
    checker.recordAcknowledged(serving.generation, sequence);
  }

  /** Checks entries that this node applies as a follower. */
  #applied(shard: number, contents: readonly Uint8Array[]): void {
    const core = this.core(shard);
    const generation = core?.holding.generation;
    // An incomplete copy has no generation yet.
    if (core === undefined || generation === undefined) return;
    this.cluster.checker(shard).checkCommitted(this.self, generation, contents);
  }
}

/** Small bounds, so that the little data of a simulation reaches them. */
function memoryBoundsOf(options: Cluster['options']): ReplicationMemory {
  const { shards, logBytesMax, sessionsMax, peerBytes = 32_768 } = options;
  return {
    logBytes: logBytesMax * shards * 2,
    batchBytes: 4_096,
    peerBytes,
    cutBytes: 2_048,
    sessionBytes: sessionsMax * sessionBytes * shards,
  };
}

/** About what a session takes, with an answer or two. */
const sessionBytes = 350;
