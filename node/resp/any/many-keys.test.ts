import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserReader } from '../../access/read-users.ts';
import { engineLimits } from '../../engine/limits.ts';
import { messages } from '../../engine/reply-texts.ts';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

const keys = Array.from({ length: engineLimits.commandArgumentsMax }, (_, index) => `app${index}`);
/** The first and the last key, those at the end of a step, and names that look like a part of a frame. */
const present = ['app0', 'app511', 'app512', 'app8192', '', '$1\r\n'];
const all = [...keys, '', '$1\r\n', 'app0'];
const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'writer', access: 'ReadWrite' },
  { name: 'tenant', access: 'ReadWrite', database: 2 },
  { name: 'reader', access: 'ReadOnly' },
  { name: 'limited', access: 'ReadWrite', keys: ['app*'] },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

async function logIn(port: number | undefined, user: string): Promise<RawClient> {
  const client = await RawClient.connect(port ?? 0);
  await client.expect(['AUTH', user, 'secret'], '+OK\r\n');
  return client;
}

describe('DEL and UNLINK with more keys than one command can have', () => {
  for (const [user, name] of [
    ['default', 'DEL'],
    ['writer', 'unlink'],
    ['tenant', 'DEL'],
  ] as const) {
    it(`run in steps on the port any, before the next command of the user ${user}`, async () => {
      await using served = await serveAny(2, { users });
      for (const port of served.ports) {
        await using client = await logIn(port, user);
        await client.expect(
          ['MSET', ...[...present, 'other'].flatMap((key) => [key, '1'])],
          '+OK\r\n',
        );
        client.command(name, ...all).command('EXISTS', ...present, 'other');
        expect([await client.line(), await client.line()]).to.deep.equal([':6', ':1']);
      }
    });
  }

  it('are refused unless the client can delete all keys', async () => {
    await using served = await serveAny(1, { users });
    await using admin = await logIn(served.ports[0], 'default');
    await admin.expect(['SET', 'app0', '1'], '+OK\r\n');
    for (const user of ['reader', 'limited']) {
      await using client = await logIn(served.ports[0], user);
      await client.expect(['DEL', ...all], messages.TOO_MANY_ARGUMENTS);
    }
    await using listener = await logIn(served.ports[0], 'default');
    await listener.expect(['SUBSCRIBE', 'a'], '*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n');
    await listener.expect(['DEL', ...all], messages.TOO_MANY_ARGUMENTS);
    await admin.expect(['EXISTS', 'app0'], ':1\r\n');
  });

  it('wait for the end of a pause of writes', async () => {
    await using served = await serveAny(1, { users });
    await using admin = await logIn(served.ports[0], 'default');
    await using client = await logIn(served.ports[0], 'writer');
    await admin.expect(['SET', 'app0', '1'], '+OK\r\n');
    const startMs = performance.now();
    await admin.expect(['CLIENT', 'PAUSE', '300', 'WRITE'], '+OK\r\n');
    await client.expect(['DEL', ...all], ':1\r\n');
    expect(performance.now() - startMs).to.be.above(280);
  });

  it('are shown by MONITOR', async () => {
    await using served = await serveAny(1, { users });
    await using monitor = await logIn(served.ports[0], 'default');
    await using client = await logIn(served.ports[0], 'writer');
    await monitor.expect(['MONITOR'], '+OK\r\n');
    await client.expect(['DEL', ...Array<string>(10_000).fill('a')], ':0\r\n');
    expect(await monitor.line()).to.match(/"DEL" "a" .* "a" "... \(1808 more arguments\)"$/);
  });
});

describe('reads with more keys than one command can have', () => {
  it('run in steps on the port any, and keep the order of the values', async () => {
    await using served = await serveAny(2, { users });
    for (const [user, database] of [
      ['reader', '0'],
      ['tenant', '2'],
    ] as const) {
      await using admin = await logIn(served.ports[0], 'default');
      await admin.expect(['SELECT', database], '+OK\r\n');
      await admin.expect(['MSET', ...present.flatMap((key) => [key, `<${key}>`])], '+OK\r\n');
      await using client = await logIn(served.ports[1], user);
      const values = all.map((key) => (present.includes(key) ? bulk(`<${key}>`) : '$-1\r\n'));
      await client.expect(['MGET', ...all], `*${all.length}\r\n${values.join('')}`);
      await client.expect(['EXISTS', ...all], ':7\r\n');
      await client.expect(['TOUCH', ...all], ':7\r\n');
    }
  });

  it("are refused if their keys can't be checked or tracked", async () => {
    await using served = await serveAny(1, { users });
    await using stranger = await RawClient.connect(served.ports[0] ?? 0);
    expect(await stranger.command('MGET', ...all).line()).to.match(/^-ERR /);
    await using limited = await logIn(served.ports[0], 'limited');
    await limited.expect(['MGET', ...all], messages.TOO_MANY_ARGUMENTS);
    await using caching = await logIn(served.ports[0], 'default');
    await runCommand(caching, 'HELLO', '3');
    await caching.expect(['CLIENT', 'TRACKING', 'ON'], '+OK\r\n');
    await caching.expect(['MGET', ...all], messages.TOO_MANY_ARGUMENTS);
  });

  it('are refused if their values are too long, and keep no memory', async () => {
    await using served = await serveAny(1, { users });
    await using client = await logIn(served.ports[0], 'tenant');
    await client.expect(['SET', 'a', 'v'.repeat(10_000)], '+OK\r\n');
    client.command('MGET', ...Array<string>(20_000).fill('a'));
    expect(await client.line()).to.match(/^-ERR there is no room for so many keys/);
    expect(served.nodes[0]?.statistics.sum('forwardedReplyBytes')).to.equal(0);
  });
});
