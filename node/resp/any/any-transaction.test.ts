import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { withNodes } from '../../server/testing/serve-any.ts';

describe('transactions on the port any', () => {
  it('are executed in one step by the leader of their keys', () =>
    withNodes(async ({ ports }, client) => {
      for (const tag of ['{a}', '{b}', '{c}', '{d}']) {
        client.command('MULTI').command('SET', `${tag}1`, '5').command('INCR', `${tag}1`);
        client.command('PING').command('EXEC').command('GET', `${tag}1`);
        const queued = '+QUEUED\r\n'.repeat(3);
        const replies = `+OK\r\n${queued}*3\r\n+OK\r\n:6\r\n+PONG\r\n$1\r\n6\r\n`;
        expect(await client.read(replies.length)).to.equal(replies);
      }
      await using other = await RawClient.connect(ports[1] ?? 0);
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'a', '7'], '+QUEUED\r\n');
      await other.expect(['GET', 'a'], '$-1\r\n');
      await client.expect(['DISCARD'], '+OK\r\n');
      await client.expect(['GET', 'a'], '$-1\r\n');
    }));

  it('can read the version of their own write', () =>
    withNodes(async (_, client) => {
      for (const line of ['MULTI', 'RPUSH a 1', 'OBJECT VERSION a']) {
        await runCommand(client, ...line.split(' '));
      }
      const replies = await runCommand(client, 'EXEC');
      expect(replies).to.deep.equal([1, await runCommand(client, 'OBJECT', 'VERSION', 'a')]);
      for (const line of ['MULTI', 'DEL a', 'OBJECT UNKNOWN a']) {
        await runCommand(client, ...line.split(' '));
      }
      expect(await client.command('EXEC').line()).to.match(/^-ERR Command not allowed/);
      await client.expect(['LLEN', 'a'], ':1\r\n');
    }));

  it('fail as a whole if a command is refused', () =>
    withNodes(async (_, client) => {
      const aborted = '-EXECABORT Transaction discarded because of previous errors.\r\n';
      await client.expect(['EXEC'], '-ERR EXEC without MULTI\r\n');
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'a', '7'], '+QUEUED\r\n');
      await client.expect(['GET'], "-ERR wrong number of arguments for 'get' command\r\n");
      await client.expect(['EXEC'], aborted);
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'a', '7'], '+QUEUED\r\n');
      await client.expect(['SET', 'b', '7'], '+QUEUED\r\n');
      expect(await client.command('EXEC').line()).to.match(/^-CROSSSLOT /);
      await client.expect(['EXISTS', 'a', 'b'], ':0\r\n');
    }));

  it('end with an EXEC that has arguments, as on the port direct', () =>
    withNodes(async ({ nodes }, any) => {
      const reason = "wrong number of arguments for 'exec' command";
      await using direct = await RawClient.connect(nodes[0]?.port ?? 0);
      for (const client of [any, direct]) {
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['PING'], '+QUEUED\r\n');
        expect(await client.command('EXEC', 'x').line()).to.contain(
          `-EXECABORT Transaction discarded because of: ${reason}`,
        );
        await client.expect(['EXEC'], '-ERR EXEC without MULTI\r\n');
      }
    }));

  it('execute commands with an invalid number of keys, in each database', () =>
    withNodes(async (_, client) => {
      const callAll = 'return redis.pcall(unpack(ARGV))';
      for (const database of ['0', '1', '2', '3', '4']) {
        await client.expect(['SELECT', database], '+OK\r\n');
        for (const [words, error] of [
          [['SINTERCARD', '0', 'a', 'b'], '-ERR numkeys should be greater than 0\r\n'],
          [['ZDIFF', 'x', 'a', 'b'], '-ERR value is not an integer or out of range\r\n'],
        ] as const) {
          await client.expect(words, error);
          await client.expect(['EVAL', callAll, '0', ...words], error);
          await client.expect(['MULTI'], '+OK\r\n');
          await client.expect(words, '+QUEUED\r\n');
          await client.expect(['EXEC'], `*1\r\n${error}`);
        }
      }
    }));

  it('execute KEYS if all keys that match are in one slot', () =>
    withNodes(async (_, client) => {
      for (const tag of ['a', 'b', 'c', 'd']) {
        client.command('MULTI').command('SET', `x{${tag}}1`, '5').command('KEYS', `x{${tag}}*`);
        const replies = `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n*1\r\n$5\r\nx{${tag}}1\r\n`;
        expect(await client.command('EXEC').read(replies.length)).to.equal(replies);
      }
      for (const pattern of ['*', 'x*{a}', '{a*}', '{}*', '?{a}']) {
        await client.expect(['MULTI'], '+OK\r\n');
        expect(await client.command('KEYS', pattern).line(), pattern).to.match(/needs a pattern/);
        expect(await client.command('EXEC').line()).to.match(/^-EXECABORT /);
      }
      await client.expect(['SELECT', '3'], '+OK\r\n');
      await client.expect(['SET', 'name', 'x'], '+OK\r\n');
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['KEYS', '*'], '+QUEUED\r\n');
      await client.expect(['EXEC'], '*1\r\n*1\r\n$4\r\nname\r\n');
    }));

  it('execute TIME, and DBSIZE from database 1 on', () =>
    withNodes(async (_, client) => {
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['TIME'], '+QUEUED\r\n');
      const [[seconds]] = (await runCommand(client, 'EXEC')) as [[string, string]];
      expect(Number(seconds)).to.be.within(1e9, Date.now() / 1000);
      for (const database of ['1', '6', '11']) {
        await client.expect(['SELECT', database], '+OK\r\n');
        await client.expect(['MSET', 'a', '1', 'b', '2'], '+OK\r\n');
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['DBSIZE'], '+QUEUED\r\n');
        await client.expect(['EXEC'], '*1\r\n:2\r\n');
      }
    }));

  it('publish to any shard channel from database 1 on, also in scripts', () =>
    withNodes(async (_, client) => {
      await client.expect(['SELECT', '3'], '+OK\r\n');
      const script = 'redis.call("SET", "a", 1) return redis.call("SPUBLISH", ARGV[1], "x")';
      for (const channel of ['a', 'b', 'c', 'd']) {
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['SET', 'a', '1'], '+QUEUED\r\n');
        await client.expect(['SPUBLISH', channel, 'x'], '+QUEUED\r\n');
        await client.expect(['EXEC'], '*2\r\n+OK\r\n:0\r\n');
        await client.expect(['EVAL', script, '0', channel], ':0\r\n');
      }
    }));

  it('list keys from database 1 on, also in scripts', () =>
    withNodes(async (_, client) => {
      await client.expect(['SELECT', '3'], '+OK\r\n');
      await client.expect(['MSET', 'a', '1', 'b', '2', 'other', '3'], '+OK\r\n');
      await client.expect(['RPUSH', 'list', 'x'], ':1\r\n');
      const page = (...names: string[]) =>
        `*2\r\n$1\r\n0\r\n*${names.length}\r\n${names.map((name) => `$${name.length}\r\n${name}\r\n`).join('')}`;
      const callAll = 'return redis.pcall(unpack(ARGV))';
      for (const [words, reply] of [
        [['SCAN', '0', 'MATCH', 'o*', 'COUNT', '10'], page('other')],
        [['SCAN', '0', 'TYPE', 'list'], page('list')],
        [['SCAN', '5', 'TYPE', 'hash', 'MATCH', '*'], page()],
        [['SCAN', 'x'], '-ERR invalid cursor\r\n'],
        [['SCAN', '0', 'MATCH'], '-ERR syntax error\r\n'],
        [['KEYS', 'l*'], '*1\r\n$4\r\nlist\r\n'],
      ] as const) {
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(words, '+QUEUED\r\n');
        await client.expect(['EXEC'], `*1\r\n${reply}`);
        await client.expect(['EVAL', callAll, '0', ...words], reply);
      }
      const count =
        "redis.call('SET', 'c', 1) return #redis.call('SCAN', 0)[2] + #redis.call('KEYS', '*')";
      await client.expect(['EVAL', count, '0'], ':10\r\n');
      await client.expect(['SELECT', '0'], '+OK\r\n');
      await client.expect(['SET', '{t}a', '1'], '+OK\r\n');
      await client.expect(['EVAL', callAll, '1', '{t}', 'KEYS', '{t}*'], '*1\r\n$4\r\n{t}a\r\n');
      client.command('EVAL', callAll, '1', '{t}', 'KEYS', '*');
      expect(await client.line()).to.match(/^-ERR This Redis command is not allowed from script/);
    }));

  it('continue after a nested MULTI and after WATCH, as in Redis', () =>
    withNodes(async (_, client) => {
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['MULTI'], '-ERR MULTI calls can not be nested\r\n');
      await client.expect(['WATCH', 'a'], '-ERR WATCH inside MULTI is not allowed\r\n');
      await client.expect(['SET', 'a', '7'], '+QUEUED\r\n');
      await client.expect(['EXEC'], '*1\r\n+OK\r\n');
    }));

  it('name the limit of bytes if two long values exceed it', () =>
    withNodes(async ({ nodes }, client) => {
      const { valueBytesMax } = nodes[0]?.engine.arena.options ?? expect.fail('no node');
      const value = 'v'.repeat(valueBytesMax * 0.75);
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'a', value], '+QUEUED\r\n');
      const error = await client.command('SET', 'a', value).line();
      expect(error).to.match(/^-ERR a transaction may have at most \d+ bytes of commands/);
      expect(await client.command('EXEC').line()).to.match(/^-EXECABORT /);
    }));

  it('can SELECT the database of the connection, but no other one', () =>
    withNodes(async (_, client) => {
      for (const database of ['0', '1', '5']) {
        await client.expect(['SELECT', database], '+OK\r\n');
        client.command('MULTI').command('SELECT', database).command('SET', 'a', database);
        client.command('EXEC').command('GET', 'a');
        const replies = `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n+OK\r\n+OK\r\n$1\r\n${database}\r\n`;
        expect(await client.read(replies.length)).to.equal(replies);
        client.command('MULTI').command('SELECT', '2').command('EXEC');
        expect(await client.line()).to.equal('+OK');
        expect(await client.line()).to.match(/^-ERR a transaction works in one database/);
        expect(await client.line()).to.match(/^-EXECABORT /);
      }
    }));
});
