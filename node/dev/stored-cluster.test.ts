/** Tests that the data of a local cluster survives the end of all its processes. */

import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { LocalClusterError } from './errors.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';
import { StoredCluster } from './stored-cluster.ts';

const shards = 4;

describe('a local cluster with stored data', function () {
  this.timeout(120_000);
  let folder = '';

  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-data-'));
  });

  afterEach(() => rmSync(folder, { recursive: true, force: true }));

  const start = async (nodes: number): Promise<LocalCluster> =>
    startLocalCluster({ ports: await freePorts(nodes), shards, data: folder });

  it('has all acknowledged writes after all nodes were killed', async () => {
    const written = new Map<string, string>();
    {
      await using cluster = await start(2);
      // A client that reconnects would keep its commands forever.
      const client = new Redis(cluster.ports[0]?.any ?? 0, { retryStrategy: () => null });
      client.on('error', () => {});
      const killed = Promise.withResolvers<void>();
      // Writes are in progress when the nodes end. Only those with an answer count.
      const writers = Array.from({ length: 8 }, async (_, writer) => {
        for (let number = 0; ; number++) {
          const key = `${writer} ${number % 50}`;
          await client.set(key, String(number));
          written.set(key, String(number));
          if (written.size === 8 * 50) killed.resolve();
        }
      });
      const ended = Promise.allSettled(writers);
      await killed.promise;
      await Promise.all(cluster.nodes.map((node) => node.kill()));
      client.disconnect();
      await ended;
    }
    await using cluster = await start(2);
    const client = new Redis(cluster.ports[1]?.any ?? 0);
    try {
      for (const [key, value] of written) {
        // A later write can have been stored, although its client got no answer.
        expect(Number(await client.get(key)), key).to.be.oneOf([Number(value), Number(value) + 50]);
      }
      expect(await client.incr('counter')).to.equal(1);
    } finally {
      client.disconnect();
    }
  });

  it('needs no memory for a flushed database when it loads another one', async () => {
    // Each database has its own shard.
    const options = {
      shards: 16,
      data: folder,
      memoryLimitBytes: 2 ** 29,
      memoryBudgetPercent: 13,
    };
    const value = Buffer.alloc(500_000);
    const keys = 100;
    {
      await using cluster = await startLocalCluster({ ...options, ports: await freePorts(1) });
      using stack = new DisposableStack();
      const client = stack.adopt(new Redis(cluster.ports[0]?.any ?? 0), (one) => one.disconnect());
      for (const database of [2, 1]) {
        await client.select(database);
        for (let index = 0; index < keys; index++) await client.set(`k${index}`, value);
        await client.save();
        if (database === 2) await client.flushdb();
        await client.save();
      }
    }
    await using cluster = await startLocalCluster({ ...options, ports: await freePorts(1) });
    const response = await fetch(`http://127.0.0.1:${cluster.ports[0]?.metrics}/metrics`);
    const [, touched] = /kind="touched"\} (\d+)/.exec(await response.text()) ?? [];
    expect(Number(touched) / (keys * value.length)).to.be.within(1, 1.5);
  });

  it('continues when all nodes are killed, but not their supervisor', async () => {
    await using cluster = await start(2);
    const isWhole = (generation: number) =>
      cluster.until(
        (leases) => leases.every((one) => one.generation >= generation && one.inSync.length === 2),
        { timeoutMs: 100_000 },
      );
    await isWhole(1);
    const client = new Redis(cluster.ports[0]?.any ?? 0, { retryStrategy: () => 20 });
    client.on('error', () => {});
    try {
      for (let key = 0; key < 50; key++) await client.set(`key ${key}`, key);
      for (const node of cluster.nodes) node.signal('SIGKILL');
      await isWhole(2);
      for (let key = 0; key < 50; key++) {
        expect(await client.get(`key ${key}`)).to.equal(String(key));
      }
    } finally {
      client.disconnect();
    }
  });

  it('refuses damaged files, and Leases that are older than the data', async () => {
    {
      await using cluster = await start(1);
      const client = new Redis(cluster.ports[0]?.any ?? 0);
      await client.set('a', '1').finally(() => client.disconnect());
    }
    const open = () =>
      StoredCluster.open({ folder, nodes: ['local-0'], shards, replicationFactor: 1 });
    for (const name of ['leases.jsonl', 'cluster.json']) {
      const path = join(folder, name);
      const whole = readFileSync(path, 'utf8');
      for (const text of ['', '\0'.repeat(99), '{}\n', `x${whole}`, undefined]) {
        if (text === undefined) rmSync(path);
        else writeFileSync(path, text);
        const error = await open().catch((thrown: unknown) => thrown);
        expect(error, `${name}: ${text}`).to.be.instanceOf(LocalClusterError);
        expect(String(error)).to.contain(path);
      }
      writeFileSync(path, whole);
    }
    await using stored = await open();
    expect(stored.earlier.shards[0]?.recoverFrom?.node).to.equal('local-0');
  });

  it('hides the seed of the hash function from other users', async () => {
    await using _stored = await StoredCluster.open({
      folder,
      nodes: ['local-0'],
      shards,
      replicationFactor: 1,
    });
    expect(statSync(join(folder, 'cluster.json')).mode & 0o777).to.equal(0o600);
  });

  it('refuses another number of copies, which no operator would add or remove', async () => {
    const nodes = ['local-0', 'local-1', 'local-2'];
    const open = (replicationFactor: number) =>
      StoredCluster.open({ folder, nodes, shards, replicationFactor });
    await (await open(2))[Symbol.asyncDispose]();
    for (const other of [1, 3]) {
      const error = await open(other).then((stored) => stored[Symbol.asyncDispose](), String);
      expect(error).to.contain('start with --nodes 3 --shards 4 --replication-factor 2');
    }
  });

  it('refuses a folder in use, of another size, and one that is none', async () => {
    const open = (given: string, nodes: readonly string[]) =>
      StoredCluster.open({ folder: given, nodes, shards, replicationFactor: 1, lockMs: 0 });
    const failure = async (given: string, nodes: readonly string[]): Promise<string> => {
      const error: unknown = await open(given, nodes).catch((thrown: unknown) => thrown);
      expect(error).to.be.instanceOf(LocalClusterError);
      return String(error);
    };
    {
      await using _stored = await open(folder, ['local-0']);
      expect(await failure(folder, ['local-0'])).to.contain(`another process uses ${folder}`);
    }
    expect(await failure(folder, ['local-0', 'local-1'])).to.contain(
      'start with --nodes 1 --shards 4',
    );
    const file = join(folder, 'cluster.json');
    expect(await failure(file, ['local-0'])).to.contain(`${file}: this folder can't be used`);
  });
});
