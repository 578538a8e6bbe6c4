/** With REDIRECT, a client chooses both the receiver of a message and the name in it. */
import { once } from 'node:events';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserReader } from '../../access/read-users.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveResp } from '../../server/testing/serve-resp.ts';

const forged = 'mymaster x 0 127.0.0.1 1';

async function startNode() {
  const { table: users } = new UserReader().read(
    {
      users: '[{"name":"app","access":"ReadWrite"}]',
      password: 'secret',
      passwordsDirectory: '/p',
    },
    new Map([['app', 'secret']]),
  );
  const stack = new AsyncDisposableStack();
  const served = stack.use(await serveResp({ users }));
  const sentinelPort = (await served.servers[0]?.openSentinel(0)) ?? 0;
  const connect = async (user: string, port = served.port) => {
    const client = stack.use(await RawClient.connect(port));
    await client.expect(['AUTH', user, 'secret'], '+OK\r\n');
    return { client, id: String(await runCommand(client, 'CLIENT', 'ID')) };
  };
  return { connect, sentinelPort, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

async function redirectTo(tracker: RawClient, id: string): Promise<void> {
  await runCommand(tracker, 'HELLO', '3');
  await tracker.expect(['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], '+OK\r\n');
}

/** The receiver's next reply would be the message, if it had got one. */
async function expectNoMessage(tracker: RawClient, receiver: RawClient): Promise<void> {
  await runCommand(tracker, 'GET', forged);
  await runCommand(tracker, 'SET', forged, '1');
  const report = readReply(tracker);
  await Promise.race([report, once(receiver.socket, 'data')]);
  expect(await runCommand(receiver, 'PING')).to.deep.equal(['pong', '']);
  expect(await report).to.include('tracking-redir-broken');
}

describe('redirected messages about changed keys', () => {
  it('can not name the connection of another user', async () => {
    await using node = await startNode();
    const { id } = await node.connect('default');
    const { client: tracker } = await node.connect('app');
    const refusal = '-ERR The client ID you want redirect to does not exist\r\n';
    await tracker.expect(['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], refusal);
  });

  it('do not reach a connection that has changed its user', async () => {
    await using node = await startNode();
    const { client: receiver, id } = await node.connect('app');
    const { client: tracker } = await node.connect('app');
    await redirectTo(tracker, id);
    await runCommand(receiver, 'AUTH', 'default', 'secret');
    await runCommand(receiver, 'SUBSCRIBE', '__redis__:invalidate');
    await expectNoMessage(tracker, receiver);
  });

  for (const [port, channel] of [
    ['direct', '+switch-master'],
    ['sentinel', '+sdown'],
  ] as const) {
    it(`do not reach a subscriber of ${channel} at the port ${port}`, async () => {
      await using node = await startNode();
      const at = port === 'sentinel' ? node.sentinelPort : undefined;
      const { client: receiver, id } = await node.connect('default', at);
      await runCommand(receiver, 'SUBSCRIBE', channel);
      const { client: tracker } = await node.connect('default');
      await redirectTo(tracker, id);
      await expectNoMessage(tracker, receiver);
    });
  }
});
