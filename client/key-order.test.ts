import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { batchBytesMax } from './limits.ts';
import { type Client, connect, op } from './mod.ts';
import { type FakeCluster, startFakeCluster } from './testing/fake-grpc-cluster.ts';

describe('operations of a batch on one key', function () {
  this.timeout(30_000);
  let cluster: FakeCluster;
  let client: Client;

  beforeEach(async () => {
    cluster = await startFakeCluster({ shards: 1, retriesOnce: true });
    client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
  });

  afterEach(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it('keep their order if they need several messages', async () => {
    await client.batch([op.set('k', Buffer.alloc(2 * batchBytesMax)), op.delete('k')]);
    expect((await client.get('k'))?.bytes.length).to.equal(undefined);
  });

  it('keep their order if they are sent again', async () => {
    cluster.leaderOf('k').faults.push('OVERLOADED', 'NO_LEADER', 'break');
    const letters = [...'abcdefghijklmnopqrst'];
    await client.batch(letters.map((letter) => op.append('k', letter)));
    expect((await client.get('k'))?.text).to.equal(letters.join(''));
  });

  it('share a message with other keys, and with each other if they only read', async () => {
    await client.batch([op.get('k'), op.get('k'), op.delete('k'), op.get('k'), op.delete('other')]);
    expect(cluster.leaderOf('k').batches).to.deep.equal([['k', 'k', 'other'], ['k'], ['k']]);
  });

  it('continue after an error, and while the client drains', async () => {
    const outcomes = client.batch([op.set('k', 'a'), op.increment('k'), op.delete('k')]);
    await client.drain();
    expect((await outcomes).map(({ ok }) => ok)).to.deep.equal([true, false, true]);
  });

  it('are not sent behind one that has no answer in time', async () => {
    await client.get('k');
    cluster.leaderOf('k').faults.push('hang', 'hang', 'hang');
    const appends = Array.from({ length: 500 }, () => op.append('k', 'a'));
    const [, ...later] = await client.batch(appends, { timeoutMs: 200 });
    expect(new Set(later.map((one) => one.ok || one.error.reason))).to.have.all.keys('UNAVAILABLE');
  });

  it('are not sent after the client was closed', async () => {
    const outcomes = client.batch([op.set('k', 'a'), op.delete('k')]);
    await client.close();
    expect((await outcomes).map((one) => one.ok || one.error.reason)).to.deep.equal([
      'CLOSED',
      'CLOSED',
    ]);
  });
});
