/** Splits shards of real nodes while Redis clients and gRPC clients use them. */
import { setTimeout as wait } from 'node:timers/promises';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { slotCount } from '@r-db/proto/limits.ts';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { type Client, connect } from './mod.ts';

const limit = { timeoutMs: 60_000 };
const lanes = 16;

describe('a cluster whose shards split', function () {
  this.timeout(180_000);
  let cluster: LocalCluster;
  let client: Client;
  let redis: Cluster;
  /** A connection to each node. */
  let nodes: readonly Redis[];
  /** An ordinary client, whose node forwards the commands. */
  let ordinary: Redis;
  const expected = new Map<string, string>();

  before(async () => {
    cluster = await startLocalCluster({ ports: await freePorts(3), shards: 3, threads: 2 });
    await whole();
    const addresses = cluster.ports.map(({ grpc }) => `127.0.0.1:${grpc}`);
    client = await connect({ addresses, timeoutMs: 60_000 });
    redis = new Cluster(cluster.ports.map(({ resp }) => ({ host: '127.0.0.1', port: resp })));
    nodes = cluster.ports.map(({ resp }) => connectTo(resp));
    ordinary = connectTo(cluster.ports[0]?.any);
    for (let key = 0; key < 1_000; key++) expected.set(`key:${key}`, `value:${key}`);
    await Promise.all([...expected].map(([key, value]) => redis.set(key, value)));
  });

  after(async () => {
    redis?.disconnect();
    for (const node of [...(nodes ?? []), ordinary]) node?.disconnect();
    await client?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  /** It connects again after its node was killed. */
  const connectTo = (port: number | undefined): Redis =>
    new Redis({ host: '127.0.0.1', port: port ?? 0 }).on('error', () => {});

  /** Resolves when no shard is planned, and all copies are in sync. */
  const whole = (): Promise<void> =>
    cluster.until(
      (shards) =>
        shards.every(
          ({ leader, inSync, parent }) =>
            leader !== undefined && inSync.length === 3 && parent === undefined,
        ),
      limit,
    );

  const incrementByRedis = (key: string) => redis.incr(key);
  const incrementByGrpc = async (key: string) => Number(await client.increment(key));
  const incrementByAnyPort = (key: string) => ordinary.incr(key);
  /** Increments keys of all shards in one pipeline. They always have the same value. */
  async function incrementMany(key: string): Promise<number> {
    const pipeline = ordinary.pipeline().incr(key);
    for (let other = 0; other < 12; other++) pipeline.incr(`${key}:${other}`);
    const results = (await pipeline.exec()) ?? [];
    const [[, value] = []] = results;
    for (const result of results) expect(result).to.deep.equal([null, value]);
    for (let other = 0; other < 12; other++) expected.set(`${key}:${other}`, String(value));
    return Number(value);
  }

  /** Counts during `act`. No operation may fail or count twice. */
  async function countDuring(
    name: string,
    act: () => Promise<void>,
    operations = [incrementByRedis, incrementByGrpc, incrementByAnyPort, incrementMany],
  ): Promise<void> {
    let isGoing = true;
    const counts = Array.from({ length: lanes }, async (_, lane) => {
      const increment = operations[lane % operations.length];
      const key = `${name}:${lane}`;
      let count = 0;
      while (isGoing || count < 10) expect(await increment?.(key)).to.equal(++count);
      expected.set(key, String(count));
    });
    await act().finally(() => {
      isGoing = false;
    });
    await Promise.all(counts);
  }

  async function checkData(): Promise<void> {
    const keys = [...expected.keys()];
    const values = await Promise.all(keys.map((key) => redis.get(key)));
    expect(values).to.deep.equal([...expected.values()]);
    const sizes = await Promise.all(nodes.map((node) => node.dbsize()));
    expect(sizes.reduce((sum, size) => sum + size, 0)).to.equal(keys.length);
    const scanned: string[] = [];
    for (const node of nodes) scanned.push(...(await scanNode(node)));
    expect(scanned.sort()).to.deep.equal(keys.sort());
    expect((await scanNode(ordinary)).sort()).to.deep.equal(keys);
    expect(await ordinary.dbsize()).to.equal(keys.length);
    const streamed: string[] = [];
    for await (const { key } of client.scan()) streamed.push(Buffer.from(key).toString());
    expect(streamed.sort()).to.deep.equal(keys);
    expect(client.topology().shards.map(({ shard }) => shard)).to.deep.equal([0, 1, 2, 3, 4]);
    expect(await sumOfMetric('rdb_shards_led')).to.equal(5);
  }

  async function scanNode(node: Redis): Promise<string[]> {
    const keys: string[] = [];
    let cursor = '0';
    do {
      const [next, page] = await scanPage(node, cursor);
      keys.push(...page);
      cursor = next;
    } while (cursor !== '0');
    return keys;
  }

  /** On a busy machine, a leader can lack the promises of its followers for a moment. */
  async function scanPage(node: Redis, cursor: string): Promise<[string, string[]]> {
    for (;;) {
      try {
        return await node.scan(cursor);
      } catch (error) {
        if (!String(error).includes('TRYAGAIN')) throw error;
      }
    }
  }

  async function sumOfMetric(name: string): Promise<number> {
    // A node keeps its page for a second. Pages from before a hand-over would count a shard twice, or not at all.
    await wait(1_000);
    const pages = await Promise.all(
      cluster.ports.map(async ({ metrics }) => {
        const page = await fetch(`http://127.0.0.1:${metrics}/metrics`);
        return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(await page.text())?.[1]);
      }),
    );
    return pages.reduce((sum, value) => sum + value, 0);
  }

  /** Returns `first-last port` of each range of slots, as one node reports it. */
  async function slotsOf(port: number): Promise<string[]> {
    const node = nodes.find(({ options }) => options.port === port);
    const rows = (await node?.cluster('SLOTS')) ?? [];
    expect(rows.reduce((sum, [first, last]) => sum + last - first + 1, 0)).to.equal(slotCount);
    return rows.map(([first, last, leader]) => `${first}-${last} ${leader?.[1]}`);
  }

  it('fails no operation and loses no key', async () => {
    await countDuring('split', async () => {
      expect(await cluster.planSplit(0)).to.equal(3);
      await whole();
      expect(await cluster.planSplit(0)).to.equal(4);
      await whole();
    });
    await checkData();
  });

  it('gives a new shard to another node', async () => {
    // Node 1 leads the next slots, so CLUSTER SLOTS would join the ranges.
    const to = 'local-2';
    await countDuring('moved', async () => {
      await client.transferLeadership(3, to);
      await cluster.until((shards) => shards[3]?.leader?.node === to, limit);
    });
    const port = cluster.ports[2]?.resp;
    const first = 2_736;
    for (const { resp } of cluster.ports) {
      while (!(await slotsOf(resp)).some((row) => row.startsWith(`${first}-`))) {
        await new Promise(setImmediate);
      }
      expect(await slotsOf(resp)).to.include(`${first}-5471 ${port}`);
    }
    await checkData();
  });

  it('has all shards after a node was killed and has started again', async () => {
    // The node of the ordinary client survives.
    const victim = [3, 4, 0, 1, 2]
      .map((shard) => cluster.shard(shard).leader)
      .find((leader) => leader?.node !== 'local-0');
    const kill = async () => {
      cluster.nodes.find(({ name }) => name === victim?.node)?.signal('SIGKILL');
      await cluster.until(
        (shards) =>
          shards.every(
            ({ inSync }) => !inSync.some((one) => one.incarnation === victim?.incarnation),
          ),
        limit,
      );
      await whole();
    };
    // A Redis client sends a command again if its connection breaks, so it can count twice.
    await countDuring('killed', kill, [incrementByGrpc, incrementByAnyPort, incrementMany]);
    await checkData();
  });
});
