/** A node with a real engine and real sockets, for tests of replication. */

import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import type { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import type { PeerRefusal } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { expect } from 'chai';
import { frame, type Harness, makeHarness } from '../../engine/testing/engine-harness.ts';
import type { NodeAddresses } from '../../runtime/topology.ts';
import { Batches, type Outcome } from '../batches.ts';
import type { CoreEvent } from '../core/inputs-and-effects.ts';
import { TcpTransport } from '../peers/tcp-transport.ts';
import type { ReplicaVolume } from '../replica-volume.ts';
import { replicationBounds } from '../replication-memory.ts';
import { ShardHost } from '../shard-host.ts';

export const identity = {
  cluster: 'demo',
  clusterId: '6d1f6c1e-0000-4000-8000-000000000001',
} as const;

export interface EngineNodeOptions {
  readonly ordinal: number;
  readonly leases: MemoryLeases;
  readonly onChange: () => void;
  /** The highest content format that it can read. */
  readonly contentFormat?: number;
  /** The least number of copies for a write. */
  readonly minInSync?: number;
  /** Counts the starts of this node. */
  readonly start?: number;
  readonly volume?: ReplicaVolume;
  /** The memory limit for the bounds of replication. */
  readonly memoryLimitBytes?: number;
}

/** A node with one shard. Its commands run in this process. */
export class EngineNode {
  readonly harness: Harness = makeHarness({ shards: 1 });
  /** Node and incarnation. */
  readonly name: string;
  readonly host: ShardHost;
  readonly transport: TcpTransport;
  readonly #batches: Batches;

  /** Why connections of this node were refused, by any side. */
  readonly refusals: string[] = [];
  /** The kinds of all events that its shards have emitted. */
  readonly eventKinds = new Set<CoreEvent['kind']>();

  constructor(options: EngineNodeOptions) {
    const { ordinal, leases, onChange, contentFormat = 1, minInSync = 2, start = 0 } = options;
    const { engine } = this.harness;
    // The harness leads its shards, but a new node has none.
    engine.publish(0, { role: 'elsewhere' });
    while (!engine.dropShard(0, 100));
    const node = `demo-${ordinal}`;
    const incarnation = `00000000000000${start}${ordinal}`;
    this.name = `${node}/${incarnation}`;
    const own = { node, incarnation, shards: 1, hashSeedCheck: 7n };
    const usedContentFormat = () => engine.usedContentFormat();
    const self = { ...identity, ...own, version: 'test', contentFormat, usedContentFormat };
    const keysOfCluster = [Buffer.alloc(32, 'key')];
    const scheduler = realScheduler;
    const onRefused = ({ message }: PeerRefusal): void => {
      this.refusals.push(message);
      onChange();
    };
    this.transport = new TcpTransport({ self, keys: keysOfCluster, scheduler, onRefused });
    this.#batches = new Batches({ engine, onGathered: (shard) => this.host.scheduleSeal(shard) });
    const split = engine.splitShard.bind(engine);
    engine.splitShard = (shard, newShard, firstCell) => {
      const isDone = split(shard, newShard, firstCell);
      onChange();
      return isDone;
    };
    this.host = new ShardHost({
      ...identity,
      self: this.name,
      totalLoss: 'Hold',
      shards: 1,
      replication: { minInSync, promiseMs: 5_000 },
      memoryBounds: replicationBounds(options.memoryLimitBytes ?? 2 ** 30),
      network: { transport: this.transport, onRefused, onPeers: onChange },
      shardTime: { nowMs: () => Date.now(), followLeader: () => {}, adjust: () => {} },
      onResolved: ({ shard, batch }, outcome) => this.#batches.resolve(shard, batch, outcome),
      onAbandoned: (shard) => this.#batches.abandon(shard),
      engine,
      store: leases.client(node),
      scheduler,
      wallMs: () => Date.now(),
      seed: ordinal,
      onReport: ({ events }) => {
        for (const { kind } of events) this.eventKinds.add(kind);
        onChange();
      },
      volume: options.volume,
    });
  }

  /** Returns the address for peers. */
  async listen(): Promise<NodeAddresses> {
    this.transport.server.listen(0, '127.0.0.1');
    await once(this.transport.server, 'listening');
    const { port } = this.transport.server.address() as AddressInfo;
    const address = { host: '127.0.0.1', port };
    return { resp: address, grpc: address, peer: address };
  }

  /** Runs a command, and repeats it while its shard can't execute it. */
  async run(...words: readonly string[]): Promise<string> {
    const { engine, connection } = this.harness;
    const bytes = frame(...words);
    for (;;) {
      engine.input.set(bytes);
      const { byteOffset } = engine.input;
      const nowMs = performance.now();
      engine.execute(connection, byteOffset, 0, bytes.length, 0, Date.now(), nowMs);
      const { promise, resolve } = Promise.withResolvers<Outcome>();
      const reply = Buffer.from(engine.output.slice(0, engine.result.outputEnd)).toString();
      const isHeld = this.#batches.hold({ resolved: resolve }) > 0;
      if (isHeld) expect(await promise).to.equal('committed');
      if (isHeld) engine.settleConnection(connection);
      if (engine.result.consumed > 0) return reply;
      await engine.waitForShard(engine.result.shard, 100);
    }
  }
}
