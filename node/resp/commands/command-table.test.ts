import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { commands } from '../../engine/redis-commands.ts';
import {
  expectReplies,
  readRawReply,
  runCommand,
  withClient,
} from '../../server/testing/expect-replies.ts';
import type { Container } from './command.ts';
import { commandEntries } from './command-entries.ts';
import { serverCommands } from './index.ts';

/** `ACL CAT admin` of Redis 7.0, without commands that r_db lacks. CLUSTER REPLICAS shows the same as CLUSTER NODES. */
const adminCommands = [
  ...[
    'acl|dryrun',
    'acl|getuser',
    'acl|list',
    'acl|users',
    'bgrewriteaof',
    'bgsave',
    'client|kill',
  ],
  ...['client|list', 'client|no-evict', 'client|pause', 'client|unblock', 'client|unpause'],
  ...['config|get', 'config|resetstat', 'config|set', 'debug', 'lastsave', 'latency|doctor'],
  ...['latency|graph', 'latency|histogram', 'latency|history', 'latency|latest'],
  ...[
    'latency|reset',
    'module|list',
    'monitor',
    'save',
    'slowlog|get',
    'slowlog|len',
    'slowlog|reset',
  ],
];

const containers = [...serverCommands.values()].filter(
  (one): one is Container => 'subcommands' in one,
);

describe('COMMAND', () => {
  // Scripts only check the keys of their user, and whether it can write.
  it('keeps the commands of administrators away from scripts', () => {
    const reachable = commands.filter(
      ({ runs, flags, adminSubcommands }) =>
        runs !== 'server' &&
        (flags.includes('admin') || adminSubcommands.length > 0) &&
        !flags.includes('noscript'),
    );
    expect(reachable.map(({ name }) => name)).to.deep.equal([]);
  });

  it('refuses as Redis does', () =>
    expectReplies([
      ['COMMAND FOO', "-ERR unknown subcommand 'FOO'. Try COMMAND HELP.\r\n"],
      ['COMMAND COUNT x', "-ERR wrong number of arguments for 'command|count' command\r\n"],
      ['COMMAND INFO nosuch', '*1\r\n$-1\r\n'],
      ['COMMAND DOCS nosuch', '*0\r\n'],
      ['COMMAND GETKEYS nosuch x', '-ERR Invalid command specified\r\n'],
      ['COMMAND GETKEYS ping x', '-ERR The command has no key arguments\r\n'],
      ['COMMAND GETKEYS get a b', '-ERR Invalid number of arguments specified for command\r\n'],
      ['COMMAND GETKEYS eval x 0', '*0\r\n'],
      ['COMMAND GETKEYS mset a 1 b 2', '*2\r\n$1\r\na\r\n$1\r\nb\r\n'],
      ['COMMAND GETKEYS set a 1 EX 5', '*1\r\n$1\r\na\r\n'],
      ['COMMAND LIST FILTERBY MODULE x', '*0\r\n'],
      ['COMMAND LIST FILTERBY PATTERN ge?', '*1\r\n$3\r\nget\r\n'],
      ['COMMAND LIST FILTERBY PATTERN MGE[s-u]', '*1\r\n$4\r\nmget\r\n'],
      [`COMMAND LIST FILTERBY PATTERN ${'*?'.repeat(30)}!`, '*0\r\n'],
      ['COMMAND LIST FOO a b', '-ERR syntax error\r\n'],
      ['COMMAND COUNT', `:${commands.length}\r\n`],
    ]));

  it('describes each command as in the table', () =>
    withClient(async (client) => {
      const all = (await runCommand(client, 'COMMAND')) as unknown[][];
      expect(all.map(([name]) => name)).to.deep.equal(
        commands.map(({ name }) => name.toLowerCase()),
      );
      const [set] = (await runCommand(client, 'COMMAND', 'INFO', 'SET')) as unknown[][];
      expect(set?.slice(0, 7)).to.deep.equal([
        'set',
        -3,
        ['write', 'denyoom'],
        1,
        1,
        1,
        ['@write', '@string', '@slow'],
      ]);
      await runCommand(client, 'HELLO', '3');
      const docs = (await runCommand(client, 'COMMAND', 'DOCS', 'get')) as Map<
        string,
        Map<string, unknown>
      >;
      expect(docs.get('get')?.get('group')).to.equal('string');
      const reads = (await runCommand(
        client,
        'COMMAND',
        'LIST',
        'FILTERBY',
        'ACLCAT',
        'read',
      )) as string[];
      expect(reads).to.include.members(['get', 'mget', 'scan']).and.not.include('set');
    }));

  it('describes subcommands', () =>
    withClient(async (client) => {
      const [get, nothing] = (await runCommand(
        client,
        'COMMAND',
        'INFO',
        'CONFIG|GET',
        'get|x',
      )) as [unknown[], null];
      expect(get.slice(0, 2)).to.deep.equal(['config|get', -3]);
      expect(nothing).to.equal(null);
      const [config] = (await runCommand(client, 'COMMAND', 'INFO', 'config')) as [unknown[]];
      expect((config[9] as unknown[][]).map(([name]) => name)).to.deep.equal([
        'config|get',
        'config|set',
        'config|resetstat',
        'config|help',
      ]);
      await client.expect(
        ['COMMAND', 'LIST', 'FILTERBY', 'PATTERN', 'CONFIG|G*'],
        '*1\r\n$10\r\nconfig|get\r\n',
      );
      await client.expect(
        ['COMMAND', 'GETKEYS', 'config', 'nosuch'],
        '-ERR Invalid command specified\r\n',
      );
      const docs = (await runCommand(client, 'COMMAND', 'DOCS', 'config|get')) as unknown[];
      expect(docs[0]).to.equal('config|get');
    }));

  it('lists the subcommands of every command that has some', () =>
    withClient(async (client) => {
      const names = (await runCommand(client, 'COMMAND', 'LIST')) as string[];
      const wanted = containers.flatMap(({ name, subcommands }) =>
        subcommands.map((one) => `${name}|${one.name}`.toLowerCase()),
      );
      expect(names).to.include.members([...wanted, 'script|load', 'xgroup|create', 'module|list']);
    }));

  it('describes all commands in the current protocol of the client', () =>
    withClient(async (client) => {
      for (const protocol of ['2', '3', '2']) {
        await runCommand(client, 'HELLO', protocol);
        for (const subcommand of ['INFO', 'DOCS']) {
          client.command('COMMAND', subcommand);
          client.command('COMMAND', subcommand, ...commands.map(({ name }) => name));
          expect(await readRawReply(client)).to.equal(await readRawReply(client));
        }
      }
    }));

  it('needs the same access level as in Redis', () => {
    const found = commandEntries(containers)
      .flatMap((entry) => [entry, ...entry.subcommands])
      .filter(({ categories }) => categories.includes('@admin'))
      .map(({ name }) => name);
    expect(found.sort()).to.deep.equal(adminCommands);
  });

  it('opens only the listed commands about the server to users who are no administrators', () => {
    const open = commands.filter(
      ({ group, flags, adminSubcommands }) =>
        group === 'server' && !flags.includes('admin') && adminSubcommands.length === 0,
    );
    const advice = 'give a new command the flag admin or adminSubcommands, or list it here';
    expect(
      open.map(({ name }) => name),
      advice,
    ).to.have.members([
      ...['COMMAND', 'DBSIZE', 'FLUSHALL', 'FLUSHDB', 'INFO', 'LOLWUT'],
      ...['MEMORY', 'ROLE', 'SENTINEL', 'SWAPDB', 'TIME'],
    ]);
  });

  it('has a file for each row that runs in the server, and a row for each file', () => {
    const rows = commands.filter(({ runs }) => runs !== 'engine');
    expect(rows.map(({ name }) => name)).to.have.members([...serverCommands.keys()]);
    for (const { name, arity } of rows) {
      expect(serverCommands.get(name)?.arity, name).to.equal(arity);
    }
  });
});

it('docs/compared-to-redis.md names no existing command as missing', () => {
  const page = readFileSync(new URL('../../../docs/compared-to-redis.md', import.meta.url), 'utf8');
  const table = /^\| subject \| missing commands \|\n(\|.*\n)+/m.exec(page)?.[0] ?? '';
  const missing = new Set(table.split(/[ `]/));
  expect(missing).to.include('SYNC');
  expect(commands.map(({ name }) => name).filter((name) => missing.has(name))).to.deep.equal([]);
});
