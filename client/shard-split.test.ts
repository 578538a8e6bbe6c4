import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type Client, connect } from './mod.ts';
import { type FakeCluster, startFakeCluster } from './testing/fake-grpc-cluster.ts';

/** The middle of shard 0, in a cluster of two shards. */
const firstSlot = 4096;
const keys = Array.from({ length: 200 }, (_, number) => `key-${number}`);
const upperKeys = keys.filter((key) => keyToSlot(key) >= firstSlot && keyToSlot(key) < 8192);

describe('a client, when a shard splits', () => {
  let cluster: FakeCluster;
  let client: Client;

  beforeEach(async () => {
    cluster = await startFakeCluster({ shards: 2 });
    client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
    await Promise.all(keys.map((key) => client.set(key, 'before')));
  });

  afterEach(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it('follows the new shard to its leader', async () => {
    const shard = cluster.split(firstSlot);
    await Promise.all(keys.map((key) => client.set(key, 'split')));
    cluster.lead(shard, 2);
    while (client.topology().shards.length < 3) await new Promise(setImmediate);
    const { batches } = cluster.nodes[2] ?? { batches: [] };
    expect(batches).to.deep.equal([]);
    await Promise.all(keys.map((key) => client.set(key, 'moved')));
    expect(batches.flat().sort()).to.deep.equal([...upperKeys].sort());
    expect((await client.get(upperKeys[0] ?? ''))?.text).to.equal('moved');
  });

  it('sends waiting operations to the new leader', async () => {
    const shard = cluster.split(firstSlot);
    cluster.leadSilently(shard, undefined);
    const writes = upperKeys.map((key) => client.set(key, 'waited'));
    while ((cluster.nodes[0]?.batches.length ?? 0) < 2) await new Promise(setImmediate);
    cluster.lead(shard, 1);
    await Promise.all(writes);
    expect(cluster.nodes[1]?.batches.flat()).to.include.members(upperKeys);
  });

  it('scans the new shard too, even if it is still unknown at the end of the scan', async () => {
    const found = new Set<string>();
    let shard: number | undefined;
    for await (const { key } of client.scan({ pageSize: 2 })) {
      found.add(key);
      shard ??= cluster.split(firstSlot);
      // Only the last keys are missing, so the scan will be at its end.
      if (found.size === keys.length - upperKeys.length) {
        const child = shard;
        setImmediate(() => cluster.lead(child, 2));
      }
    }
    expect([...found].sort()).to.deep.equal([...keys].sort());
  });

  for (const leader of [1, 2]) {
    it(`does not skip an unknown shard before a known one at node ${leader}`, async () => {
      cluster.split(firstSlot);
      cluster.lead(cluster.split(3 * firstSlot), leader);
      while (client.topology().shards.length < 3) await new Promise(setImmediate);
      let after = '';
      const found: string[] = [];
      const scanUntilError = async (): Promise<void> => {
        for await (const { key, token = '' } of client.scan({ timeoutMs: 500 })) {
          found.push(key);
          after = token;
        }
      };
      expect(await scanUntilError().catch(String)).to.include('still unknown');
      cluster.lead(2, 0);
      while (client.topology().shards.length < 4) await new Promise(setImmediate);
      for await (const { key } of client.scan({ after })) found.push(key);
      expect(found).to.have.members(keys);
    });
  }

  for (const after of ['2..', '1.2.']) {
    it(`continues the scan of a client that already knew the new shard, at ${after}`, async () => {
      const shard = cluster.split(firstSlot);
      cluster.leadSilently(shard, 1);
      const found = Array.fromAsync(client.scan({ after }), ({ key }) => key);
      await client.get('a');
      cluster.lead(shard, 1);
      expect(await found).to.include.members(upperKeys);
    });
  }
});
