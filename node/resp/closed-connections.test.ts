import { once } from 'node:events';
import { describe, it } from 'mocha';
import { runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';

describe('a command that ends after its connection', () => {
  it('does not change the next connection, which gets the same memory of the engine', async () => {
    await using served = await serveResp();
    const { pubsub } = served.services;
    await using admin = await RawClient.connect(served.port);
    await using first = await RawClient.connect(served.port);
    await runCommand(first, 'SUBSCRIBE', 'news');
    const begun = Promise.withResolvers<AbortSignal>();
    const removed = Promise.withResolvers<void>();
    pubsub.removeClient = ({ client }) => {
      begun.resolve(client.closedSignal);
      return removed.promise;
    };
    first.command('RESET');
    const closed = once(await begun.promise, 'abort');
    await admin.expect(['CLIENT', 'KILL', 'TYPE', 'pubsub'], ':1\r\n');
    await closed;
    await using next = await RawClient.connect(served.port);
    await next.expect(['SELECT', '1'], '+OK\r\n');
    await next.expect(['SET', 'a', '1'], '+OK\r\n');
    removed.resolve();
    await next.expect(['EXISTS', 'a'], ':1\r\n');
  });
});
