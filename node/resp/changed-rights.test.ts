import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { readReply, runCommand, withClient } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { noAuth, noCommand, rights, users, usersOf } from './testing/sample-users.ts';

describe('users', () => {
  it('lose their rights at once when they are removed or changed', () =>
    withClient(
      async (client, { services }) => {
        await client.expect(['AUTH', 'writer', 'writer-secret'], '+OK\r\n');
        await client.expect(['SET', 'a', '1'], '+OK\r\n');
        services.users.update(usersOf([{ ...rights[3], access: 'ReadOnly' } as never]));
        await client.expect(['SET', 'a', '2'], noCommand('set'));
        services.users.update(usersOf([]));
        await client.expect(['GET', 'a'], noAuth);
      },
      { users },
    ));

  for (const port of ['any', 'direct'] as const) {
    describe(`whose rights change, on the port ${port}`, () => {
      const writer = { name: 'writer', access: 'ReadWrite' };
      const changes = [
        ['no user', [], /^NOAUTH/],
        ['other keys', [{ ...writer, keys: ['x'] }], /^NOPERM/],
        ['another database', [{ ...writer, database: 2 }], /^NOPERM/],
        ['no writes', [{ ...writer, access: 'ReadOnly' }], /^NOPERM/],
      ] as const;

      async function serveWriter() {
        const served = await serveAny(1, { users });
        const [node] = served.nodes;
        const address = (port === 'any' ? served.ports[0] : node?.port) ?? 0;
        const [client, admin] = [
          await RawClient.connect(address),
          await RawClient.connect(address),
        ];
        await client.expect(['AUTH', 'writer', 'writer-secret'], '+OK\r\n');
        await admin.expect(['AUTH', 'default-secret'], '+OK\r\n');
        const change = (others: readonly (typeof writer)[]) =>
          node?.services.users.update(usersOf([{ name: 'default', access: 'Admin' }, ...others]));
        const stack = new AsyncDisposableStack();
        for (const one of [served, client, admin]) stack.use(one);
        return { client, admin, change, [Symbol.asyncDispose]: () => stack.disposeAsync() };
      }

      it('lose a transaction from the time in which they had all rights', async () => {
        await using served = await serveWriter();
        const { client, change } = served;
        change([{ ...writer, access: 'ReadOnly' }]);
        await client.expect(['MULTI'], '+OK\r\n');
        change([{ ...writer, access: 'Admin' }]);
        await client.expect(['SET', 'a', '1'], '+QUEUED\r\n');
        change([{ ...writer, access: 'ReadOnly' }]);
        await client.expect(['EXEC'], '-EXECABORT');
      });

      for (const [name, others, error] of changes) {
        it(`stop waiting for elements: ${name}`, async () => {
          await using served = await serveWriter();
          const { client, admin, change } = served;
          client.command('BLPOP', 'jobs', '0');
          let clients = '';
          while (!clients.includes('blocked_clients:1')) {
            clients = String(await runCommand(admin, 'INFO', 'clients'));
          }
          change(others);
          await admin.expect(['RPUSH', 'jobs', 'secret'], ':1\r\n');
          expect(((await readReply(client)) as Error).message).to.match(error);
          await admin.expect(['LLEN', 'jobs'], ':1\r\n');
        });

        it(`lose their queued commands: ${name}`, async () => {
          await using served = await serveWriter();
          const { client, admin, change } = served;
          await client.expect(['MULTI'], '+OK\r\n');
          await client.expect(['SET', 'a', '1'], '+QUEUED\r\n');
          change(others);
          expect(String(await runCommand(client, 'EXEC'))).to.match(/^Error: EXECABORT/);
          change([writer]);
          await client.expect(['AUTH', 'writer', 'writer-secret'], '+OK\r\n');
          await admin.expect(['EXISTS', 'a'], ':0\r\n');
        });
      }

      for (const command of ['SUBSCRIBE news', 'PSUBSCRIBE *', 'CLIENT TRACKING ON']) {
        it(`are disconnected after their removal, because they get no messages: ${command}`, async () => {
          await using served = await serveWriter();
          const { client, admin, change } = served;
          for (const one of [client, admin]) await runCommand(one, ...command.split(' '));
          change([]);
          change([writer]);
          expect(await client.rest()).to.equal('');
          await admin.expect(['RESET'], '+RESET\r\n');
        });
      }

      it('can discard a transaction in their former database', async () => {
        await using served = await serveWriter();
        await served.client.expect(['MULTI'], '+OK\r\n');
        served.change(changes[2][1]);
        await served.client.expect(['DISCARD'], '+OK\r\n');
      });

      it("don't disturb the transactions of others", async () => {
        await using served = await serveWriter();
        const { client, change } = served;
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['SET', 'a', '1'], '+QUEUED\r\n');
        change([writer]);
        await client.expect(['EXEC'], '*1\r\n+OK\r\n');
      });
    });
  }

  it('end for subscribers, too', () =>
    withClient(
      async (client, { port, services }) => {
        await client.expect(['AUTH', 'writer', 'writer-secret'], '+OK\r\n');
        client.command('SUBSCRIBE', 'news');
        expect(await readReply(client)).to.deep.equal(['subscribe', 'news', 1]);
        const others = usersOf(rights.filter(({ name }) => name !== 'writer'));
        services.users.update(others);
        await using publisher = await RawClient.connect(port);
        await publisher.expect(['AUTH', 'default-secret'], '+OK\r\n');
        await publisher.expect(['PUBLISH', 'news', 'secret'], ':1\r\n');
        await client.expect(['PING'], noAuth);
      },
      // The next tick closes the connection.
      { users, times: { ...serverLimits, tickMs: 60_000 } },
    ));
});
