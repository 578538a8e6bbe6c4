/** Scripts of many clients, which each publish more than the queues of a node should hold. */
import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

const mebibyte = 2 ** 20;
const messages = 12;
const script = `local text = string.rep('a', ${mebibyte}) for _ = 1, ${messages} do redis.call('PUBLISH', 'c', text) end`;
const writingScript = `redis.call('INCR', KEYS[1]) redis.call('PUBLISH', 'c', string.rep('a', ${mebibyte}))`;

async function connectClients(stack: AsyncDisposableStack, port = 0): Promise<RawClient[]> {
  const clients: RawClient[] = [];
  for (let count = 0; count < 8; count++) {
    clients.push(stack.use(await RawClient.connect(port)));
    await clients[count]?.expect(['PING'], '+PONG\r\n');
  }
  return clients;
}

describe('a burst of messages from scripts', () => {
  for (const port of ['any', 'direct']) {
    it(`is delivered before further scripts run on the port ${port}`, async () => {
      const pubsubBounds = { queuedBytesMax: mebibyte, subscriptionBytesMax: mebibyte };
      await using served = await serveAny(1, { shards: 1, pubsubBounds });
      const node = served.nodes[0] ?? expect.fail('no node');
      const { statistics, services } = node;
      // With any pattern, messages wait in the queue until there is time to match them.
      await using subscriber = await RawClient.connect(node.port);
      await subscriber.command('PSUBSCRIBE', 'other*').line();
      let mostBytes = 0;
      const publishKept = services.pubsub.publishKept.bind(services.pubsub);
      services.pubsub.publishKept = (client) => {
        const hasPublished = publishKept(client);
        const bytes = statistics.sum('queuedBytes') - statistics.sum('deliveredBytes');
        mostBytes = Math.max(mostBytes, bytes);
        return hasPublished;
      };
      await using stack = new AsyncDisposableStack();
      const clients = await connectClients(stack, port === 'any' ? served.ports[0] : node.port);
      await Promise.all(clients.map((one) => one.expect(['EVAL', script, '1', 'k'], '$-1\r\n')));
      expect(mostBytes).to.be.below((messages + 3) * mebibyte);
    });

    for (const events of ['', 'KEA']) {
      it(`is committed before further scripts run on the port ${port}, with the events '${events}'`, async () => {
        const pubsubBounds = { queuedBytesMax: mebibyte, subscriptionBytesMax: mebibyte };
        const settings = { notifyKeyspaceEvents: events };
        await using served = await serveAny(1, { shards: 1, pubsubBounds, settings });
        const node = served.nodes[0] ?? expect.fail('no node');
        const commits = served.commits[0] ?? expect.fail('no node');
        commits.setReplicated(0, true);
        let waiting = 0;
        let mostWaiting = 0;
        const { pubsub } = node.services;
        const publishKept = pubsub.publishKept.bind(pubsub);
        pubsub.publishKept = (client) => {
          // On a busy machine, the time of the pause could end before the commit.
          mock.timers.enable({ apis: ['setTimeout'] });
          const hasPublished = publishKept(client);
          mock.timers.reset();
          if (hasPublished && ++waiting === 1) void commitSlowly();
          mostWaiting = Math.max(mostWaiting, waiting);
          return hasPublished;
        };
        async function commitSlowly(): Promise<void> {
          for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
          waiting = 0;
          commits.seal(0);
          commits.resolve(0, 'committed');
        }
        await using stack = new AsyncDisposableStack();
        const clients = await connectClients(stack, port === 'any' ? served.ports[0] : node.port);
        await Promise.all(
          clients.map((one) => one.expect(['EVAL', writingScript, '1', 'k'], '$-1\r\n')),
        );
        expect(mostWaiting).to.equal(1);
      });
    }
  }

  it('does not stop other clients for good if its commit is stuck', async () => {
    const pubsubBounds = { queuedBytesMax: mebibyte, subscriptionBytesMax: mebibyte };
    await using served = await serveAny(1, { shards: 1, pubsubBounds });
    const node = served.nodes[0] ?? expect.fail('no node');
    const commits = served.commits[0] ?? expect.fail('no node');
    commits.setReplicated(0, true);
    await using publisher = await RawClient.connect(node.port);
    await using other = await RawClient.connect(node.port);
    const hold = mock.method(node.services.batches, 'hold');
    const published = publisher.expect(['EVAL', writingScript, '1', 'k'], '$-1\r\n');
    while (hold.mock.callCount() === 0) await new Promise(setImmediate);
    await other.expect(['PING'], '+PONG\r\n');
    commits.setReplicated(0, false);
    await published;
  });
});
