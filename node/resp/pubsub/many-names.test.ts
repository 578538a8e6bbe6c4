import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserReader } from '../../access/read-users.ts';
import { messages } from '../../engine/reply-texts.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { inputLimits } from '../limits.ts';

const many = Array.from({ length: serverLimits.patternsMax }, (_, index) => `{a}\r\n$${index}`);
const long = many.slice(0, 1500).map((name) => name.padEnd(1000, 'x'));
const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'limited', access: 'ReadOnly', keys: ['app*'] },
  { name: 'tenant', access: 'ReadWrite', database: 2 },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

async function expectConfirmed(client: RawClient, command: string, names: string[]): Promise<void> {
  for (const [index, name] of names.entries()) {
    const count = command.includes('un') ? names.length - index - 1 : index + 1;
    expect(String(await readReply(client))).to.equal(`${command},${name},${count}`);
  }
}

describe('all subscriptions of a client in one command', () => {
  for (const port of ['any', 'direct']) {
    for (const [user, protocol, prefix, names] of [
      ['default', '2', '', many],
      ['default', '3', '', long],
      ['limited', '2', 's', many],
      ['tenant', '3', 'p', many],
    ] as const) {
      it(`begin and end on the port ${port}, for the user ${user} in RESP${protocol}`, async () => {
        await using served = await serveAny(1, { users });
        const [node] = served.nodes;
        await using client = await RawClient.connect(
          (port === 'any' ? served.ports[0] : node?.port) ?? 0,
        );
        await runCommand(client, 'HELLO', protocol, 'AUTH', user, 'secret');
        client.command(`${prefix}subscribe`, ...names).command('GET', 'app');
        client.command(`${prefix}unsubscribe`, ...names).command('GET', 'app');
        await expectConfirmed(client, `${prefix}subscribe`, names);
        expect(await client.line()).to.match(protocol === '2' ? /^-ERR Can't execute/ : /^_$/);
        await expectConfirmed(client, `${prefix}unsubscribe`, names);
        expect(await readReply(client)).to.equal(null);
        expect(node?.statistics.sum('heldLocalBytes')).to.be.at.most(inputLimits.heldKeptBytesMax);
      });
    }

    it(`are refused in a transaction on the port ${port}`, async () => {
      await using served = await serveAny(1);
      const { ports, nodes } = served;
      await using client = await RawClient.connect(
        (port === 'any' ? ports[0] : nodes[0]?.port) ?? 0,
      );
      await client.expect(['MULTI'], '+OK\r\n');
      expect(await client.command('SUBSCRIBE', ...many).line()).to.match(/^-ERR /);
      await client.expect(['EXEC'], messages.EXEC_ABORT);
    });
  }

  it('need one slot for shard channels on the port direct', () =>
    withClient((client) => client.expect(['SSUBSCRIBE', ...many, 'b'], messages.CROSS_SLOT)));

  it('can have the patterns that an earlier connection still has', () =>
    withClient(async (client, { port }) => {
      await using next = await RawClient.connect(port);
      for (const one of [client, next]) {
        await expectConfirmed(one.command('psubscribe', ...many), 'psubscribe', many);
      }
      expect(await next.command('PSUBSCRIBE', 'b').line()).to.match(/^-ERR .* 10000 patterns/);
    }));

  it('need room also below the longest call, with the objects of their names', () =>
    withClient(
      async (client) => {
        for (const count of [8000, 100_000]) {
          client.socket.write(`*${count + 1}\r\n$9\r\nSUBSCRIBE\r\n${'$0\r\n\r\n'.repeat(count)}`);
          expect(await client.line()).to.match(/^-ERR there is no room/);
        }
      },
      { bounds: { inputBytes: 2 ** 19, outputBytes: 2 ** 23 } },
    ));

  it('get one error with the remedy if the memory is too small', () =>
    withClient(
      async (client) => {
        expect(await client.command('SUBSCRIBE', ...many).line()).to.match(/^-OOM .*memory limit/);
        expect(await client.command('SUBSCRIBE', ...long).line()).to.match(
          /^-ERR there is no room/,
        );
        await client.expect(['PING'], '+PONG\r\n');
      },
      {
        bounds: { inputBytes: 2 ** 20, outputBytes: 2 ** 23 },
        pubsubBounds: { queuedBytesMax: 2 ** 20, subscriptionBytesMax: 1000 },
      },
    ));
});
