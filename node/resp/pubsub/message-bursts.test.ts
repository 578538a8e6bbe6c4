/** Scripts of many clients, which each publish more than the queues of a node should hold. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

const mebibyte = 2 ** 20;
const messages = 12;
const script = `local text = string.rep('a', ${mebibyte}) for _ = 1, ${messages} do redis.call('PUBLISH', 'c', text) end`;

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
      const clients: RawClient[] = [];
      for (let count = 0; count < 8; count++) {
        const number = port === 'any' ? (served.ports[0] ?? 0) : node.port;
        clients.push(stack.use(await RawClient.connect(number)));
        await clients[count]?.expect(['PING'], '+PONG\r\n');
      }
      await Promise.all(clients.map((one) => one.expect(['EVAL', script, '1', 'k'], '$-1\r\n')));
      expect(mostBytes).to.be.below((messages + 3) * mebibyte);
    });
  }
});
