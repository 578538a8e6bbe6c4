import { expect } from 'chai';
import { describe, it } from 'mocha';
import { openToAll } from '../../access/user-directory.ts';
import { commands } from '../../engine/redis-commands.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveResp } from '../../server/testing/serve-resp.ts';
import { users } from '../testing/sample-users.ts';

for (const table of [users, openToAll]) {
  describe(`the port sentinel, ${table.isRequired ? 'with' : 'without'} passwords`, () => {
    const withClients =
      (test: (sentinel: RawClient, user: RawClient) => Promise<void>) => async () => {
        await using served = await serveResp({ users: table });
        await using sentinel = await RawClient.connect(
          (await served.servers[0]?.openSentinel(0)) ?? 0,
        );
        await using user = await RawClient.connect(served.port);
        await user.expect(['AUTH', 'default', 'default-secret'], '+OK\r\n');
        await test(sentinel, user);
      };

    it(
      'answers the greetings and health checks of clients, also during a pause',
      withClients(async (sentinel, user) => {
        await user.expect(['CLIENT', 'PAUSE', '600000', 'ALL'], '+OK\r\n');
        await sentinel.expect(['PING'], '+PONG\r\n');
        await sentinel.expect(['CLIENT', 'TRACKING', 'ON', 'OPTIN'], '+OK\r\n');
        await sentinel.expect(['CLIENT', 'SETNAME', 'shop'], '+OK\r\n');
        expect(await runCommand(sentinel, 'INFO')).to.contain('redis_mode:sentinel\r\n');
        expect(await runCommand(sentinel, 'INFO', 'sentinel')).to.match(
          /^# Sentinel.*name=mymaster,/s,
        );
        const greeting = await runCommand(
          sentinel,
          'HELLO',
          '3',
          'AUTH',
          'default',
          'default-secret',
        );
        expect((greeting as Map<string, unknown>).get('mode')).to.equal('sentinel');
        expect(await runCommand(sentinel, 'ROLE')).to.deep.equal([
          'sentinel',
          ['mymaster', 'demo'],
        ]);
      }),
    );

    it(
      'refuses all other commands, also after AUTH and RESET',
      withClients(async (sentinel) => {
        const known = /^(AUTH|CLIENT|HELLO|INFO|PING|QUIT|RESET|ROLE|SENTINEL|P?(UN)?SUBSCRIBE)$/;
        for (const first of [['PING'], ['AUTH', 'default', 'default-secret'], ['RESET']]) {
          sentinel.command(...first);
          expect(await sentinel.line()).to.match(/^\+/);
          for (const { name, arity } of commands.filter((row) => !known.test(row.name))) {
            sentinel.command(name, ...Array<string>(Math.abs(arity) - 1).fill('1'));
            expect(await sentinel.line(), name).to.match(/^-.*unknown command/);
          }
          for (const name of ['KILL', 'LIST', 'PAUSE', 'UNBLOCK']) {
            sentinel.command('CLIENT', name, '1');
            expect(await sentinel.line(), name).to.match(/^-ERR unknown subcommand/);
          }
        }
      }),
    );

    it(
      'keeps its subscribers apart from those of applications',
      withClients(async (sentinel, user) => {
        expect(await runCommand(sentinel, 'PSUBSCRIBE', '*')).to.deep.equal(['psubscribe', '*', 1]);
        await runCommand(sentinel, 'SUBSCRIBE', '+sdown', 'news');
        expect(await readReply(sentinel)).to.deep.equal(['subscribe', 'news', 3]);
        await user.expect(['PUBLISH', 'news', 'secret'], ':0\r\n');
        expect(await runCommand(sentinel, 'PING')).to.deep.equal(['pong', '']);
        await runCommand(user, 'HELLO', '3');
        await runCommand(user, 'SUBSCRIBE', 'news');
        expect(await runCommand(sentinel, 'UNSUBSCRIBE', 'news')).to.deep.equal([
          'unsubscribe',
          'news',
          2,
        ]);
        expect(await runCommand(user, 'PUBSUB', 'NUMSUB', 'news')).to.deep.equal(['news', 1]);
      }),
    );

    it(
      'does not read all words of a long inline command',
      withClients(async (sentinel) => {
        sentinel.socket.write(`GET${' a'.repeat(7_000)}\r\n`);
        await sentinel.expect(['PING'], '-ERR Protocol error: invalid request\r\n');
      }),
    );

    it(
      'bounds the subscriptions of a connection',
      withClients(async (sentinel) => {
        const error = '-ERR a connection to Sentinel may have 16 subscriptions of 32 bytes\r\n';
        await sentinel.expect(['SUBSCRIBE', 'x'.repeat(33)], error);
        for (let index = 0; index < 16; index++) {
          await runCommand(sentinel, 'SUBSCRIBE', `c${index}`);
        }
        await sentinel.expect(['PSUBSCRIBE', '*'], error);
        await sentinel.expect(
          ['UNSUBSCRIBE', ...'x'.repeat(17)],
          '-ERR a command for Sentinel may have 16 arguments\r\n',
        );
      }),
    );
  });
}
