import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { handOverRetryMs } from './limits.ts';
import { type Client, connect, RdbError } from './mod.ts';
import { type FakeCluster, startFakeCluster } from './testing/fake-grpc-cluster.ts';
import type { FakeNode } from './testing/fake-grpc-node.ts';

describe('the transfer of a leadership', () => {
  const message = 'the API server does not answer';
  let cluster: FakeCluster;
  let client: Client;
  let leader: FakeNode;

  beforeEach(async () => {
    cluster = await startFakeCluster({ nodes: 2, shards: 2 });
    leader = cluster.nodes[0] as FakeNode;
    client = await connect({ addresses: [leader.address] });
  });
  afterEach(async () => {
    await client.close();
    await cluster[Symbol.asyncDispose]();
  });

  it('is repeated if the leader refuses at once', async () => {
    leader.handOverRefusals.push({ message, afterMs: 0 }, { message, afterMs: 0 });
    expect(await client.transferLeadership(0, 'fake-1')).to.equal(2);
    expect(leader.handOverRefusals).to.deep.equal([]);
  });

  it('reports an unknown outcome, which a later refusal would hide', async () => {
    leader.handOverRefusals.push(
      { message, afterMs: 0, reason: 'OUTCOME_UNKNOWN' },
      { message, afterMs: handOverRetryMs },
    );
    const error = await client.transferLeadership(0, 'fake-1').catch((thrown: unknown) => thrown);
    expect(error).to.include({ reason: 'OUTCOME_UNKNOWN' });
  });

  it('is not repeated if the leader refuses after a while, and reports the reason', async () => {
    const refusal = { message, afterMs: handOverRetryMs + 20 };
    leader.handOverRefusals.push(refusal, refusal);
    const error = await client.transferLeadership(0, 'fake-1').catch((thrown: unknown) => thrown);
    expect(error).to.be.instanceOf(RdbError);
    expect(error).to.include({ reason: 'SHARD_MOVING' });
    expect(String(error)).to.contain(message);
    expect(leader.handOverRefusals).to.have.length(1);
  });

  it('has an unknown outcome if a refusal follows a broken connection', async () => {
    leader.handOverRefusals.push(
      { message, afterMs: 0, reason: 'break' },
      { message, afterMs: handOverRetryMs },
    );
    const error = await client.transferLeadership(0, 'fake-1').catch((thrown: unknown) => thrown);
    expect(error).to.include({ reason: 'OUTCOME_UNKNOWN' });
    expect(String(error)).to.contain(message);
  });

  it('is repeated after a broken connection', async () => {
    leader.handOverRefusals.push({ message, afterMs: 0, reason: 'break' });
    expect(await client.transferLeadership(0, 'fake-1')).to.equal(2);
  });
});
