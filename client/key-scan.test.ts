import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type Client, connect } from './mod.ts';
import { type FakeCluster, startFakeCluster } from './testing/fake-grpc-cluster.ts';

describe('a scan', function () {
  this.timeout(30_000);
  let cluster: FakeCluster;
  let client: Client;

  beforeEach(async () => {
    cluster = await startFakeCluster({ shards: 1 });
    client = await connect({ addresses: [cluster.leaderOf('a').address] });
    await client.set('a', '1');
  });

  afterEach(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it('continues at the new leader if the old one hangs, with its topology stream', async () => {
    const hanging = cluster.leaderOf('a');
    hanging.hold = new Promise(() => {});
    hanging.silent = true;
    const first = client.scan().next();
    cluster.lead(0, 1);
    expect((await first).value?.key).to.equal('a');
  });

  it('finds the new leader although the topology stream is silent', async () => {
    cluster.lead(0, undefined);
    await new Promise((resolve) => client.onTopology(resolve));
    cluster.leadSilently(0, 1);
    expect((await client.scan().next()).value?.key).to.equal('a');
  });

  it('ends if its signal aborts while it connects', async () => {
    const stop = new AbortController();
    const first = client.scan({ signal: stop.signal }).next();
    stop.abort('enough');
    expect(await first.catch(String)).to.equal('enough');
  });

  it('rejects a time that no timer supports', async () => {
    const first = client.scan({ timeoutMs: 0 }).next();
    expect(await first.catch(({ reason }) => reason)).to.equal('INVALID');
  });
});
