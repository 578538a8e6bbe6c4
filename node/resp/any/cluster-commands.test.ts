import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../../runtime/limits.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny, withNodes } from '../../server/testing/serve-any.ts';

const keys = Array.from({ length: 60 }, (_, index) => `key${index}`);

/** Reads the reply to SCAN. */
async function readPage(client: RawClient): Promise<{ cursor: string; keys: string[] }> {
  const readString = async (): Promise<string> => {
    await client.line();
    return await client.line();
  };
  await client.line();
  const cursor = await readString();
  const keys: string[] = [];
  for (let left = Number((await client.line()).slice(1)); left > 0; left--) {
    keys.push(await readString());
  }
  return { cursor, keys };
}

describe('commands without keys on the port any', () => {
  it('also cover all nodes as inline commands', () =>
    withNodes(async (_, client) => {
      await client.expect(['MSET', ...keys.flatMap((key) => [key, '1'])], '+OK\r\n');
      client.send(Buffer.from('DBSIZE\r\nPING\r\ndbsize\r\n'));
      expect(await client.read(17)).to.equal(`:${keys.length}\r\n+PONG\r\n:${keys.length}\r\n`);
    }));

  it('describe a single Redis in INFO from database 1 on, so that Redis Commander stays there', () =>
    withNodes(async (_, client) => {
      const modes = async () =>
        String(await runCommand(client, 'INFO')).match(/^(redis_mode|cluster_enabled):\w+/gm);
      expect(await modes()).to.deep.equal(['redis_mode:cluster', 'cluster_enabled:1']);
      await client.expect(['SELECT', '1'], '+OK\r\n');
      expect(await modes()).to.deep.equal(['redis_mode:standalone', 'cluster_enabled:0']);
    }));

  it('name no slots in another database than 0, so that rueidis acts as with a single Redis', () =>
    withNodes(async ({ nodes }, client) => {
      await using direct = await RawClient.connect(nodes[0]?.port ?? 0);
      const disabled = /^-ERR This instance has cluster support disabled$/;
      for (const name of ['SLOTS', 'SHARDS']) {
        for (const one of [client, direct]) await one.expect(['SELECT', '1'], '+OK\r\n');
        expect(await client.command('CLUSTER', name).line()).to.match(disabled);
        expect(await runCommand(direct, 'CLUSTER', name)).to.be.an('array');
        await client.expect(['SELECT', '0'], '+OK\r\n');
        expect(await runCommand(client, 'CLUSTER', name)).to.be.an('array');
      }
      await client.expect(['SELECT', '1'], '+OK\r\n');
      for (const name of ['INFO', 'NODES']) {
        expect(await client.command('CLUSTER', name).line()).to.match(disabled);
      }
    }));

  it('count and scan the keys of all nodes', () =>
    withNodes(async (_, client) => {
      await client.expect(['MSET', ...keys.flatMap((key) => [key, '1'])], '+OK\r\n');
      await client.expect(['EXPIRE', 'key1', '100'], ':1\r\n');
      await client.expect(['DBSIZE'], `:${keys.length}\r\n`);
      const found: string[] = [];
      let cursor = '0';
      do {
        const page = await readPage(client.command('SCAN', cursor, 'COUNT', '7'));
        found.push(...page.keys);
        cursor = page.cursor;
      } while (cursor !== '0');
      expect(found.sort()).to.deep.equal([...keys].sort());
      client.command('INFO', 'keyspace');
      const length = Number((await client.line()).slice(1));
      expect(await client.read(length + 2)).to.contain(`db0:keys=${keys.length},expires=1,`);
    }));

  it('report wrong arguments like the port direct', () =>
    withNodes(async (_, client) => {
      await client.expect(['SCAN', 'x'], '-ERR invalid cursor\r\n');
      await client.expect(
        ['DBSIZE', '1'],
        "-ERR wrong number of arguments for 'dbsize' command\r\n",
      );
      await client.expect(['GET'], "-ERR wrong number of arguments for 'get' command\r\n");
      client.send('SET a "1 2"\r\nSET b 2\r\nPING\r\nGET a\r\nGET "a\r\n');
      const replies = '+OK\r\n+OK\r\n+PONG\r\n$3\r\n1 2\r\n-ERR Protocol error: unbalanced';
      expect(await client.read(replies.length)).to.equal(replies);
    }));

  it('lists and deletes the keys of all nodes', () =>
    withNodes(async (_, client) => {
      for (const key of keys) await client.expect(['SET', key, 'x'], '+OK\r\n');
      client.command('KEYS', '*');
      const found = (await readReply(client)) as string[];
      expect(found.toSorted()).to.deep.equal(keys.toSorted());
      client.command('RANDOMKEY');
      expect(keys).to.include(await readReply(client));
      await client.expect(['FLUSHALL'], '+OK\r\n');
      await client.expect(['DBSIZE'], ':0\r\n');
      await client.expect(['RANDOMKEY'], '$-1\r\n');
    }));

  it('finds the keys of commands whose positions depend on their arguments', () =>
    withNodes(async (_, client) => {
      for (const key of keys) {
        await client.expect(['MSETEX', '1', key, 'x', 'EX', '100'], ':1\r\n');
        await client.expect(['OBJECT', 'REFCOUNT', key], ':1\r\n');
      }
    }));

  it('refuse long arguments before all shards get a copy of them', () =>
    withNodes(async ({ nodes }, client) => {
      const forwarded = () => nodes[0]?.statistics.sum('forwardedRequests') ?? 0;
      // Soon after its start, a node sends the types of keyspace events to both other nodes.
      while (forwarded() < 2) await sleep(10);
      const long = 'a'.repeat(serverLimits.longCallBytesMax);
      for (const name of ['KEYS', 'FLUSHALL', 'FLUSHDB', 'SCAN', 'INFO']) {
        const reply = await runCommand(client, name, long);
        expect(String(reply)).to.match(/more than \d+ bytes of arguments/);
      }
      expect(forwarded()).to.equal(2);
    }));

  it('KEYS refuses to collect more names than a node has room for', async () => {
    await using served = await serveAny(2, { shards: 12 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const name = 'k'.repeat(60_000);
    for (let index = 0; index * name.length <= serverLimits.clusterReplyBytesMax; index++) {
      await client.expect(['SET', `{${index}}${name}`, '1'], '+OK\r\n');
    }
    client.command('KEYS', '*');
    expect(await client.line()).to.match(/^-ERR .* use SCAN/);
    await client.expect(['KEYS', 'none'], '*0\r\n');
  });
});
