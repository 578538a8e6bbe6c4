/**
 * Hands shards over while Redis clients write and read. The clients only follow redirects. No
 * operation may fail, even if the nodes receive changes of Leases late, or if the store doesn't
 * answer.
 */
import { promisify } from 'node:util';
import { credentials } from '@grpc/grpc-js';
import type { MemoryFault, MemoryRequest } from '@r-db/leases/memory-leases.ts';
import {
  ClusterClient,
  type TransferLeadershipRequest,
  type TransferLeadershipResponse,
} from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { after, afterEach, before, describe, it } from 'mocha';
import { failureOf } from '../grpc/testing/grpc-harness.ts';
import { limits as replication } from '../replication/core/limits.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const shards = 6;
const whole = { timeoutMs: 30_000 };
/** Delay of Lease changes: longer than a normal hand-over, and shorter than a promise. */
const lateMs = 300;
/** How long the test observes a node that shuts down while the store is unavailable. */
const awayMs = 500;
/** Time for an answer on a busy machine. */
const answeredMs = 1_000;
/** A client needs one redirect to the leader, and more if that has just handed over. */
const redirectsMost = 3;
const failuresShown = 2;
const moved = /^-MOVED \d+ .*:(\d+)$/;

/** Writes and reads one key, one operation after the other, until `stop`. */
class Plain {
  readonly failures: string[] = [];
  operations = 0;
  readonly #key: string;
  readonly #connections = new Map<number, RawClient>();
  readonly #running: Promise<void>;
  #port: number;
  #goes = true;

  constructor(key: string, port: number) {
    this.#key = key;
    this.#port = port;
    this.#running = this.#run();
  }

  async stop(): Promise<void> {
    this.#goes = false;
    await this.#running;
    for (const connection of this.#connections.values()) await connection[Symbol.asyncDispose]();
  }

  async #run(): Promise<void> {
    while (this.#goes) {
      const value = `${++this.operations}`;
      await this.#operate(['SET', this.#key, value], ['+OK']);
      await this.#operate(['GET', this.#key], [`$${value.length}`, value]);
    }
  }

  async #operate(words: readonly string[], expected: readonly string[]): Promise<void> {
    const way: string[] = [];
    for (let redirects = 0; redirects <= redirectsMost; redirects++) {
      const [first = '', ...others] = await this.#ask(words, expected.length);
      way.push(`${this.#port}: ${first}`);
      const port = moved.exec(first)?.[1];
      if (port === undefined) {
        if ([first, ...others].join() !== expected.join()) this.#fail(way);
        return;
      }
      this.#port = Number(port);
    }
    this.#fail(way);
  }

  /** Records a failure. The first ones are enough to find the problem. */
  #fail(way: readonly string[]): void {
    if (this.failures.length < failuresShown) this.failures.push(way.join(', '));
  }

  /** Returns the lines of the reply. An error has one line. */
  async #ask(words: readonly string[], lines: number): Promise<string[]> {
    const connection = this.#connections.get(this.#port) ?? (await RawClient.connect(this.#port));
    this.#connections.set(this.#port, connection);
    const first = await connection.command(...words).line();
    const reply = [first];
    while (!first.startsWith('-') && reply.length < lines) reply.push(await connection.line());
    return reply;
  }
}

describe('a hand-over', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  const stopping = Promise.withResolvers<void>();
  const keys = Array.from({ length: shards }, (_, shard) => keyOf(shard));

  before(async () => {
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      shards,
      threads: 2,
      leader: 0,
      memoryLimitBytes: 512 * 1024 * 1024,
      onLine: (node, line) => {
        if (node === 'local-0' && line.includes('"stopping"')) stopping.resolve();
      },
    });
  });
  after(() => cluster[Symbol.asyncDispose]());
  afterEach(() => {
    cluster.setFault(() => undefined);
    cluster.setOutage('none');
  });

  /** Runs clients for all shards during `act` and a moment longer. */
  const during = async (act: (clients: readonly Plain[]) => Promise<void>): Promise<void> => {
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), whole);
    const clients = keys.map((key) => new Plain(key, cluster.ports[0]?.resp ?? 0));
    try {
      await going(clients);
      await act(clients);
      await going(clients);
    } finally {
      // After a failure, they would disturb the next test, which uses the same keys.
      for (const client of clients) await client.stop();
    }
    expect(clients.flatMap(({ failures }) => failures)).to.deep.equal([]);
  };

  const transfer = async (shard: number, to: string): Promise<void> => {
    const leader = cluster.shard(shard).leader?.node ?? '';
    const port = cluster.ports[Number(leader.slice('local-'.length))]?.grpc;
    const caller = new ClusterClient(`${localhost}:${port}`, credentials.createInsecure());
    const call = promisify<TransferLeadershipRequest, TransferLeadershipResponse>(
      caller.transferLeadership.bind(caller),
    );
    await call({ shard, to }).finally(() => caller.close());
  };

  /** Delays the changes of Leases for one node. */
  const late =
    (node: string, fault: MemoryFault, verbs: readonly MemoryRequest['verb'][]) =>
    ({ client, verb }: MemoryRequest): MemoryFault | undefined =>
      client === node && verbs.includes(verb) ? fault : undefined;

  it('works if the old leader receives the changed Lease late', async () => {
    cluster.setFault(late('local-0', { replyDelayMs: lateMs }, ['update', 'event']));
    await during(() => transfer(0, 'local-1'));
  });

  it('works if the new leader receives the changed Lease late', async () => {
    cluster.setFault(late('local-1', { replyDelayMs: lateMs }, ['event']));
    await during(() => transfer(1, 'local-1'));
  });

  it('works if the store needs longer than a promise', async () => {
    cluster.setFault(late('local-0', { requestDelayMs: 1_200 }, ['update']));
    await during(() => transfer(2, 'local-2'));
  });

  it('does not begin while the store is unavailable, and the leader explains that in time and still serves', async () => {
    const [shard, key] = [3, keys[3] ?? ''];
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), whole);
    const before = cluster.shard(shard);
    for (const [outage, atMostMs] of [
      ['frozen', replication.handOverAskMs + answeredMs],
      ['refusing', answeredMs],
    ] as const) {
      cluster.setOutage(outage);
      const client = new Plain(key, cluster.ports[0]?.resp ?? 0);
      await going([client]);
      const begunMs = performance.now();
      const asked = failureOf(transfer(shard, 'local-1'));
      await going([client]);
      const { reason, message } = await asked;
      const tookMs = performance.now() - begunMs;
      // If the leader had begun a hand-over, its result would be unknown now, and this would wait
      // for its end.
      await going([client]);
      await client.stop();
      expect(client.failures, outage).to.deep.equal([]);
      expect(reason, outage).to.equal('SHARD_MOVING');
      expect(message, outage).to.match(/the API server does not answer \(.+\); the leader stays/);
      expect(tookMs, outage).to.be.below(atMostMs);
    }
    cluster.setOutage('none');
    expect(cluster.shard(shard)).to.deep.equal(before);
    await during(() => transfer(shard, 'local-1'));
    expect(cluster.shard(shard).leader?.node).to.equal('local-1');
  });

  it('of all shards of a node fails no operation, even if the store is unavailable at first, and then slow', async () => {
    cluster.setFault(
      late('local-0', { requestDelayMs: 100, replyDelayMs: 100 }, ['update', 'event']),
    );
    await during(async (clients) => {
      cluster.setOutage('frozen');
      cluster.nodes[0]?.signal('SIGTERM');
      await stopping.promise;
      // The node that shuts down serves all shards, for longer than a client would wait for another
      // leader.
      const ledBefore = keys.map((_, shard) => cluster.shard(shard).leader?.node);
      const untilMs = performance.now() + awayMs;
      while (performance.now() < untilMs) await going(clients);
      expect(keys.map((_, shard) => cluster.shard(shard).leader?.node)).to.deep.equal(ledBefore);
      cluster.setOutage('none');
      await cluster.until((all) => all.every(({ leader }) => leader?.node !== 'local-0'), whole);
    });
  });

  it('between two other nodes fails no command at a node that shuts down', async () => {
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), whole);
    await using client = await RawClient.connect(cluster.ports[2]?.any ?? 0);
    const write = () => client.expect(['SET', keys[0] ?? '', '1'], '+OK\r\n');
    // The node keeps its connections until it has recorded its end.
    cluster.setFault(({ client: node, name }) =>
      node === 'local-2' && name === 'local-node-2' ? { requestDelayMs: 5_000 } : undefined,
    );
    await write();
    cluster.nodes[2]?.signal('SIGTERM');
    const hasLeft = () => cluster.shard(0).inSync.every(({ node }) => node !== 'local-2');
    while (!hasLeft()) await write();
    const next = cluster.shard(0).leader?.node === 'local-0' ? 'local-1' : 'local-0';
    await transfer(0, next);
    while (cluster.shard(0).leader?.node !== next) await write();
    await write();
  });
});

function keyOf(shard: number): string {
  for (let number = 0; ; number++) {
    if (keyToShard(`key-${number}`, shards) === shard) return `key-${number}`;
  }
}

/** Resolves when each client has completed some more operations. */
async function going(clients: readonly Plain[]): Promise<void> {
  const wanted = clients.map(({ operations }) => operations + 20);
  while (clients.some(({ operations }, index) => operations < (wanted[index] ?? 0))) {
    await new Promise(setImmediate);
  }
}
