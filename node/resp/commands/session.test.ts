import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from '../../engine/reply-texts.ts';
import {
  expectReplies,
  readReply,
  runCommand,
  withClient,
} from '../../server/testing/expect-replies.ts';

describe('RESET, QUIT, SELECT, READONLY, READWRITE, ASKING, TIME', () => {
  it('RESET restores the initial state of the connection', () =>
    withClient(async (client) => {
      await runCommand(client, 'HELLO', '3', 'SETNAME', 'me');
      await client.expect(['RESET'], '+RESET\r\n');
      await client.expect(['CLIENT', 'GETNAME'], '$-1\r\n');
    }));

  it('RESET is answered although replies were off', () =>
    withClient(async (client) => {
      client.command('CLIENT', 'REPLY', 'OFF').command('PING').command('RESET').command('PING');
      expect(await client.read(15)).to.equal('+RESET\r\n+PONG\r\n');
      client.command('CLIENT', 'REPLY', 'SKIP').command('RESET').command('PING');
      expect(await client.read(7)).to.equal('+PONG\r\n');
    }));

  it('QUIT answers, closes and drops what follows', () =>
    withClient(async (client) => {
      client.command('SET', 'a', '1').command('QUIT').command('GET', 'a');
      expect(await client.rest()).to.equal('+OK\r\n+OK\r\n');
    }));

  it('SELECT chooses one of 16 databases', () =>
    expectReplies([
      ['SET a zero', '+OK\r\n'],
      ['SELECT 15', '+OK\r\n'],
      ['GET a', '$-1\r\n'],
      ['SELECT 16', '-ERR DB index is out of range\r\n'],
      ['SELECT -1', '-ERR DB index is out of range\r\n'],
      ['SELECT x', '-ERR value is not an integer or out of range\r\n'],
      ['SELECT 00', '-ERR value is not an integer or out of range\r\n'],
      ['SELECT', "-ERR wrong number of arguments for 'select' command\r\n"],
      ['MSET a 1 b 2', '+OK\r\n'],
      ['DBSIZE', ':2\r\n'],
      ['CONFIG GET databases', '*2\r\n$9\r\ndatabases\r\n$2\r\n16\r\n'],
      ['CLUSTER KEYSLOT anything', ':15360\r\n'],
      ['CLUSTER COUNTKEYSINSLOT 15360', ':2\r\n'],
      ['CLUSTER COUNTKEYSINSLOT 15495', ':0\r\n'],
      ['RESET', '+RESET\r\n'],
      ['GET a', '$4\r\nzero\r\n'],
      ['DBSIZE', ':1\r\n'],
      ['CLUSTER COUNTKEYSINSLOT 15495', ':1\r\n'],
    ]));

  it('MOVE and SWAPDB check their arguments and explain why they are refused', () =>
    expectReplies([
      ['MOVE a x', '-ERR value is not an integer or out of range\r\n'],
      ['MOVE a 16', '-ERR DB index is out of range\r\n'],
      ...['SELECT 2147483648', 'MOVE a 2147483648', 'COPY {a}1 {a}2 DB 2147483648'].map(
        (command): [string, string] => [command, messages.BETWEEN_INTEGERS],
      ),
      ['MOVE a 0', '-ERR source and destination objects are the same\r\n'],
      ['MOVE a 1', messages.OTHER_DATABASE],
      ['SWAPDB x 1', '-ERR invalid first DB index\r\n'],
      ['SWAPDB 2147483648 1', '-ERR invalid first DB index\r\n'],
      ['SWAPDB 1 x', '-ERR invalid second DB index\r\n'],
      ['SWAPDB 1 16', '-ERR DB index is out of range\r\n'],
      ['SWAPDB 1 1', '+OK\r\n'],
      [
        'SWAPDB 0 1',
        '-ERR databases can not be swapped, because each has its own slots: let the clients SELECT another one\r\n',
      ],
    ]));

  it('scripts use the keys of the selected database', () =>
    withClient(async (client) => {
      const run = (script: string, ...keys: readonly string[]): Promise<unknown> =>
        runCommand(client, 'EVAL', script, `${keys.length}`, ...keys);
      await client.expect(['SELECT', '3'], '+OK\r\n');
      await client.expect(['MSET', 'a', '1', 'b', '2'], '+OK\r\n');
      expect(await run('return redis.call("MGET", KEYS[1], KEYS[2], "a")', 'b', 'x')).to.deep.equal(
        ['2', null, '1'],
      );
      expect(await run('redis.call("SELECT", 3) return redis.call("INCR", "a")')).to.equal(2);
      expect(await run('return redis.call("SELECT", 1)')).to.be.instanceOf(Error);
      await client.expect(['SELECT', '0'], '+OK\r\n');
      expect(await run('return redis.call("GET", KEYS[1])', 'a')).to.equal(null);
    }));

  it('FLUSHDB and the lists of keys concern the selected database', () =>
    withClient(async (client) => {
      const keysIn = async (database: string): Promise<unknown> => {
        await client.expect(['SELECT', database], '+OK\r\n');
        return runCommand(client, 'KEYS', '*');
      };
      for (const database of ['0', '1', '2']) {
        await client.expect(['SELECT', database], '+OK\r\n');
        await client.expect(['SET', `in${database}`, '1', 'EX', '100'], '+OK\r\n');
        await client.expect(['RANDOMKEY'], `$3\r\nin${database}\r\n`);
      }
      expect(await runCommand(client, 'CLIENT', 'INFO')).to.contain(' db=2 ');
      const keyspace = await runCommand(client, 'INFO', 'keyspace');
      const lines = ['0', '1', '2'].map((one) => `db${one}:keys=1,expires=1,avg_ttl=0\r\n`);
      expect(keyspace).to.equal(`# Keyspace\r\n${lines.join('')}`);
      expect(await runCommand(client, 'SCAN', '0')).to.deep.equal(['0', ['in2']]);
      await client.expect(['FLUSHDB'], '+OK\r\n');
      expect([await keysIn('0'), await keysIn('1'), await keysIn('2')]).to.deep.equal([
        ['in0'],
        ['in1'],
        [],
      ]);
      await client.expect(['RANDOMKEY'], '$-1\r\n');
      await client.expect(['FLUSHALL'], '+OK\r\n');
      expect([await keysIn('0'), await keysIn('1')]).to.deep.equal([[], []]);
    }));

  it('modes of a connection are accepted and shown', () =>
    withClient(async (client) => {
      await client.expect(['ASKING'], '+OK\r\n');
      await client.expect(['READONLY'], '+OK\r\n');
      expect(await runCommand(client, 'CLIENT', 'INFO')).to.contain(' flags=r ');
      await client.expect(['READWRITE'], '+OK\r\n');
      expect(await runCommand(client, 'CLIENT', 'INFO')).to.contain(' flags=N ');
    }));

  it('TIME is the clock of the node', () => {
    const before = Math.floor(Date.now() / 1000);
    return withClient(async (client) => {
      const [seconds, microseconds] = (await runCommand(client, 'TIME')) as [string, string];
      expect(Number(seconds)).to.be.within(before, Date.now() / 1000);
      expect(Number(microseconds)).to.be.within(0, 999_999);
    });
  });

  it('TIME has microseconds, also in scripts, and never falls', () =>
    withClient(async (client) => {
      const times: number[] = [];
      for (let count = 0; count < 200; count++) {
        client.command('TIME');
        client.command('EVAL', 'return redis.call("TIME")', '0');
      }
      while (times.length < 400) {
        const [seconds, microseconds] = (await readReply(client)) as [string, string];
        times.push(Number(seconds) * 1e6 + Number(microseconds));
      }
      expect(times).to.deep.equal(times.toSorted((a, b) => a - b));
      expect(times.some((time, at) => at % 2 === 1 && time % 1000 !== 0)).to.equal(true);
    }));
});

describe('ROLE', () => {
  it('is master, so that clients of Sentinel accept the node', () =>
    withClient(async (client) => {
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      await client.expect(['ROLE'], '*3\r\n$6\r\nmaster\r\n:1\r\n*0\r\n');
    }));
});

describe('unknown commands', () => {
  it('get the same error as from Redis', () =>
    expectReplies([
      ['FOO', "-ERR unknown command 'FOO', with args beginning with: \r\n"],
      ['foo a b', "-ERR unknown command 'foo', with args beginning with: 'a' 'b' \r\n"],
      [['foo', 'a\r\nb'], "-ERR unknown command 'foo', with args beginning with: 'a  b' \r\n"],
      [
        ['foo', 'x'.repeat(200)],
        `-ERR unknown command 'foo', with args beginning with: '${'x'.repeat(128)}' \r\n`,
      ],
    ]));

  it('return every byte of the name unchanged', () =>
    withClient(async (client) => {
      client.send('*1\r\n$2\r\nf\xf6\r\n');
      const error = "-ERR unknown command 'f\xf6', with args beginning with: ";
      expect(await client.line()).to.equal(error);
    }));
});
