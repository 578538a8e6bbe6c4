import { expect } from 'chai';
import { describe, it } from 'mocha';
import { attemptMsMin } from './limits.ts';
import { connect } from './mod.ts';
import { startFakeCluster } from './testing/fake-grpc-cluster.ts';

describe('an answer that needs more time than two attempts have', function () {
  this.timeout(20_000);

  it('is only requested once more', async () => {
    await using cluster = await startFakeCluster({ shards: 1, retriesOnce: true });
    await using client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
    await client.set('k', 'v');
    const leader = cluster.leaderOf('k');
    leader.batches.length = 0;
    leader.transferMs = 2.5 * attemptMsMin;
    expect(await client.get('k')).not.to.equal(undefined);
    expect(leader.batches).to.deep.equal([['k'], ['k']]);
  });
});

describe('writes that share a slow link', function () {
  this.timeout(20_000);

  it('have time for the bytes of all of them, and are sent once', async () => {
    await using cluster = await startFakeCluster({ shards: 1, retriesOnce: true });
    await using client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
    const leader = cluster.leaderOf('k');
    leader.transferMs = 1.5 * attemptMsMin;
    const value = 'v'.repeat(10_000);
    await Promise.all(Array.from({ length: 500 }, (_, index) => client.set(`k${index}`, value)));
    expect(leader.batches.flat()).to.have.length(500);
  });
});
