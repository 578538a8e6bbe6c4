import { describe, it } from 'mocha';
import { UserReader } from '../access/read-users.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', database: 3 },
  { name: 'owner', access: 'Admin', database: 3 },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

const other = '-NOPERM this user may only use database 3\r\n';
const denied = (name: string): string =>
  `-NOPERM this user has no permissions to run the '${name}' command\r\n`;
const rows = [
  ['SET a 1', '+OK\r\n'],
  ['SELECT 3', '+OK\r\n'],
  ...['0', '4', '03', 'x'].map((database) => [`select ${database}`, other] as const),
  ['COPY a b DB 0', other],
  ['COPY a b db 3 REPLACE DB 4', other],
  ['COPY a DB REPLACE', ':1\r\n'],
  ['COPY a b REPLACE DB 3', ':1\r\n'],
  ['MOVE a 0', denied('move')],
  ['FLUSHALL', denied('flushall')],
  ['MONITOR', denied('monitor')],
  ['MULTI', '+OK\r\n'],
  ['SELECT 0', other],
  ['DISCARD', '+OK\r\n'],
  ['DBSIZE', ':3\r\n'],
  ['FLUSHDB', '+OK\r\n'],
  ['RESET', '+RESET\r\n'],
  ['GET a', '-NOAUTH Authentication required.\r\n'],
] as const;

describe('a user with a database', () => {
  for (const name of ['app', 'owner']) {
    it(`can't leave it on either port: ${name}`, async () => {
      await using served = await serveAny(1, { users });
      await using admin = await RawClient.connect(served.ports[0] ?? 0);
      await admin.expect(['AUTH', 'secret'], '+OK\r\n');
      await admin.expect(['SET', 'a', 'foreign'], '+OK\r\n');
      for (const port of [served.ports[0], served.nodes[0]?.port]) {
        await using client = await RawClient.connect(port ?? 0);
        await client.expect(['AUTH', name, 'secret'], '+OK\r\n');
        for (const [command, reply] of rows) await client.expect(command.split(' '), reply);
      }
      await admin.expect(['GET', 'a'], '$7\r\nforeign\r\n');
      await admin.expect(
        ['ACL', 'DRYRUN', name, 'SELECT', '0'],
        '$33\r\nthis user may only use database 3\r\n',
      );
    });
  }
});
