/** Signals, listeners and the end of a client. */
import { getEventListeners, once } from 'node:events';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type Client, connect, op } from './mod.ts';
import { type FakeCluster, startFakeCluster } from './testing/fake-grpc-cluster.ts';

describe('a client', function () {
  this.timeout(30_000);
  let cluster: FakeCluster;
  let client: Client;

  beforeEach(async () => {
    cluster = await startFakeCluster({ shards: 1 });
    client = await connect({ addresses: [cluster.leaderOf('a').address] });
  });

  afterEach(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it('has one listener for all operations with the same signal', async () => {
    const stop = new AbortController();
    const { signal } = stop;
    const batch = client.batch([op.get('a'), op.get('b')], { signal });
    expect(getEventListeners(signal, 'abort').length).to.equal(1);
    await batch;
    expect(getEventListeners(signal, 'abort').length).to.equal(0);
    const reads = ['a', 'b'].map((key) => client.get(key, { signal }).catch(String));
    stop.abort('enough');
    expect(await Promise.all(reads)).to.deep.equal(['enough', 'enough']);
  });

  it('resolves each call of drain', async () => {
    await Promise.all([client.set('a', '1'), client.drain(), client.drain()]);
  });

  it('opens no connection after its end', async () => {
    await client.close();
    const calls = [
      client.scan().next(),
      client.stats(cluster.leaderOf('a').address),
      client.transferLeadership(0, 'fake-1'),
      client.moveReplica({ shard: 0, to: 'fake-1' }),
    ];
    const results = await Promise.all(calls.map((call) => call.catch(({ reason }) => reason)));
    expect(results).to.deep.equal(calls.map(() => 'CLOSED'));
  });

  it('calls the other listeners if one throws', async () => {
    const leaders: unknown[] = [];
    client.onTopology(() => expect.fail('as this test intends'));
    client.onTopology(({ shards }) => leaders.push(shards[0]?.leader));
    const warning = once(process, 'warning');
    cluster.leadSilently(0, 1);
    expect(await client.get('a')).to.equal(undefined);
    expect(leaders).to.include('fake-1');
    expect(String(await warning)).to.contain('as this test intends');
  });
});
