import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import type { NodePorts } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

async function connectAs(port: number, name: string): Promise<RawClient> {
  const client = await RawClient.connect(port);
  await client.expect(['CLIENT', 'SETNAME', name], '+OK\r\n');
  return client;
}

/** Only the replication home has the port `any`, and each thread lists its connections in their order. */
async function connectToOtherThread({ any, resp }: NodePorts): Promise<RawClient> {
  for (;;) {
    await using _before = await connectAs(any, 'before');
    const client = await connectAs(resp, 'between');
    await using _after = await connectAs(any, 'after');
    const list = String(await readReply(client.command('CLIENT', 'LIST')));
    if (!/name=before.*name=between.*name=after/s.test(list)) return client;
    client.socket.destroy();
  }
}

describe('a node with several threads that ends', function () {
  this.timeout(180_000);

  it('stays connected to other nodes while any thread has clients', async () => {
    const ports = (await freePorts(2)) as [NodePorts, NodePorts];
    const options = { ports, threads: 2, shards: 1, leader: 0, promiseMilliseconds: 5_000 };
    await using cluster = await startLocalCluster(options);
    await cluster.until(([shard]) => shard?.inSync.length === 2, { timeoutMs: 60_000 });
    await using subscriber = await RawClient.connect(ports[0].any);
    await readReply(subscriber.command('SUBSCRIBE', 'news'));
    await using publisher = await connectToOtherThread(ports[1]);
    const ended = cluster.nodes[1]?.[Symbol.asyncDispose]();
    let published = 0;
    const publish = () => publisher.command('PUBLISH', 'news', 'x').line();
    while ((await publish().catch(() => 'closed')) === ':0') published++;
    await ended;
    subscriber.command('UNSUBSCRIBE');
    let received = 0;
    while (String(await readReply(subscriber)) === 'message,news,x') received++;
    expect(received).to.equal(published);
  });
});
