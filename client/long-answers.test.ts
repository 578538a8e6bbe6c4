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
