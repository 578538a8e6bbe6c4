import { expect } from 'chai';
import { describe, it } from 'mocha';
import { connect } from './mod.ts';
import { failureOf } from './testing/failure-of.ts';
import { startFakeCluster } from './testing/fake-grpc-cluster.ts';

describe('connect', () => {
  it('reports the addresses that it tried', async () => {
    const error = await failureOf(
      connect({ addresses: ['127.0.0.1:1', '127.0.0.1:2'], connectTimeoutMs: 200 }),
    );
    expect(error).to.include({ reason: 'UNAVAILABLE', retryable: true });
    expect(error.message)
      .to.match(/127\.0\.0\.1:1.*does not answer/)
      .and.match(/127\.0\.0\.1:2/);
  });

  it('needs only one address that answers', async () => {
    await using cluster = await startFakeCluster({ nodes: 1 });
    await using client = await connect({
      addresses: ['127.0.0.1:1', cluster.nodes[0]?.address ?? ''],
    });
    await client.set('a', '1');
  });

  it('rejects invalid addresses', async () => {
    for (const addresses of [[], ['a b'], ['host:port'], ['host:99999'], ['http://host']]) {
      expect(await failureOf(connect({ addresses }))).to.include({ reason: 'INVALID' });
    }
  });

  it('ends when the signal aborts', async () => {
    const controller = new AbortController();
    const reason = new Error('enough');
    const connecting = connect({ addresses: ['127.0.0.1:1'], signal: controller.signal }).catch(
      (e) => e,
    );
    controller.abort(reason);
    expect(await connecting).to.equal(reason);
  });
});
