import { expect } from 'chai';
import { describe, it } from 'mocha';
import { UserReader } from '../../access/read-users.ts';
import { engineLimits } from '../../engine/limits.ts';
import { messages } from '../../engine/reply-texts.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { CommandReader } from './command-reader.ts';
import { encodeCommand } from './encode-command.ts';

const { argumentsMax, commandArgumentsMax } = engineLimits;
const keys = Array.from({ length: commandArgumentsMax }, (_, index) => `${index}`);
const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['app*'] },
];
const { table: users } = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
);

describe('commands with too many arguments', () => {
  for (const { name: user } of rights) {
    it(`are refused on the port any before anything reads them, for the user ${user}`, async () => {
      await using served = await serveAny(2, { users });
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      await client.expect(['AUTH', user, 'secret'], '+OK\r\n');
      for (const name of ['SUNION', 'MSET', 'COPY', 'WATCH', 'SORT', 'NOSUCH']) {
        await client.expect([name, ...keys], messages.TOO_MANY_ARGUMENTS);
      }
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['DEL', ...keys], messages.TOO_MANY_ARGUMENTS);
      await client.expect(['EXEC'], messages.EXEC_ABORT);
    });
  }

  it('take no memory in a reader', () => {
    const reader = new CommandReader();
    const command = encodeCommand(['MGET', ...keys, ...keys]);
    expect(reader.read(command, 0, command.length)).to.equal(true);
    expect(reader.end).to.equal(command.length);
    expect(reader.bounds.length).to.equal(2 * commandArgumentsMax);
    const header = Buffer.from(`*${argumentsMax + 1}\r\n`);
    expect(reader.read(header, 0, header.length)).to.equal(false);
    expect(reader.needed).to.equal(0);
  });
});
