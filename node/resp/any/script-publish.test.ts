import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { withNodes } from '../../server/testing/serve-any.ts';

/** The first node leads the slot of this channel. */
const channel = '{06S}news';

const publishInScript = (client: RawClient, command = 'PUBLISH'): Promise<unknown> =>
  runCommand(client, 'EVAL', `return redis.call('${command}', KEYS[1], 'x')`, '1', channel);

/** No event shows a client that a report has arrived. */
async function awaitCount(client: RawClient, count: number, command?: string): Promise<void> {
  const untilMs = performance.now() + 5_000;
  while ((await publishInScript(client, command)) !== count && performance.now() < untilMs) {
    await wait(10);
  }
  expect(await publishInScript(client, command)).to.equal(count);
}

describe('PUBLISH in scripts and transactions', () => {
  for (const [subscribe, name, publish] of [
    ['SUBSCRIBE', channel, 'PUBLISH'],
    ['PSUBSCRIBE', '*news', 'PUBLISH'],
    ['SSUBSCRIBE', channel, 'SPUBLISH'],
  ] as const) {
    it(`counts ${subscribe} at other nodes, but only on the port any`, () =>
      withNodes(async ({ ports, nodes }, client) => {
        await using near = await RawClient.connect(ports[0] ?? 0);
        await using far = await RawClient.connect(nodes[1]?.port ?? 0);
        await using forwarded = await RawClient.connect(ports[2] ?? 0);
        await using direct = await RawClient.connect(nodes[0]?.port ?? 0);
        for (const one of [near, far]) await runCommand(one, subscribe, name);
        await awaitCount(client, 2, publish);
        expect(await publishInScript(direct, publish)).to.equal(1);
        await client.expect([publish, channel, 'x'], ':2\r\n');
        const withoutKeys = `return redis.call('${publish}', ARGV[1], 'x')`;
        await client.expect(['EVAL', withoutKeys, '0', channel], ':2\r\n');
        await runCommand(forwarded, 'MULTI');
        await runCommand(forwarded, publish, channel, 'x');
        expect(await runCommand(forwarded, 'EXEC')).to.deep.equal([2]);
        far.socket.destroy();
        await awaitCount(client, 1, publish);
      }));
  }

  it('gets the counts again on a new connection, and forgets those of a lost node', () =>
    withNodes(async (served, client) => {
      await using listener = await RawClient.connect(served.ports[1] ?? 0);
      await runCommand(listener, 'SUBSCRIBE', channel);
      await awaitCount(client, 1);
      served.breakConnections();
      await awaitCount(client, 1);
      // The lost node must not connect to the leader again.
      served.disconnect(0);
      served.breakConnections();
      expect(await publishInScript(client)).to.equal(0);
    }));
});
