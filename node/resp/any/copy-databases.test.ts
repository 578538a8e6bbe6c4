import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from '../../engine/reply-texts.ts';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

/** More elements than one step copies. */
const elements = 70_000;
const collections = {
  list: { adds: 'RPUSH', words: (index: number) => [`${index}`], reads: 'LRANGE' },
  set: { adds: 'SADD', words: (index: number) => [`m${index}`], reads: 'SSCAN' },
  hash: { adds: 'HSET', words: (index: number) => [`f${index}`, `v${index}`], reads: 'HSCAN' },
  zset: { adds: 'ZADD', words: (index: number) => [`${index}.5`, `m${index}`], reads: 'ZSCAN' },
} as const;
type Type = keyof typeof collections;

async function fill(client: RawClient, type: Type, key: string): Promise<void> {
  const { adds, words } = collections[type];
  for (let first = 0; first < elements; first += 3500) {
    const count = Math.min(3500, elements - first);
    const added = Array.from({ length: count }, (_, index) => words(first + index)).flat();
    expect(await runCommand(client, adds, key, ...added)).to.be.a('number');
  }
}

/** Returns all elements in an order that doesn't depend on the key. */
async function readAll(client: RawClient, type: Type, key: string): Promise<string[]> {
  const { reads } = collections[type];
  const texts: string[] = [];
  let cursor = '0';
  do {
    const range = type === 'list' ? [`${Number(cursor) + 9999}`] : ['COUNT', '10000'];
    const reply = (await runCommand(client, reads, key, cursor, ...range)) as string[];
    const [next, page] =
      type === 'list'
        ? [reply.length === 0 ? '0' : `${Number(cursor) + reply.length}`, reply]
        : (reply as unknown as [string, string[]]);
    const width = type === 'hash' || type === 'zset' ? 2 : 1;
    for (let at = 0; at < page.length; at += width) {
      texts.push(page.slice(at, at + width).join(' '));
    }
    cursor = next;
  } while (cursor !== '0');
  return type === 'list' ? texts : texts.sort();
}

type Rows = readonly (readonly [string, string])[];

async function expectOnAny(rows: Rows): Promise<void> {
  await using served = await serveAny(3, { shards: 12 });
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  for (const [command, reply] of rows) await client.expect(command.split(' '), reply);
}

describe('commands for two databases on the port any', () => {
  it('COPY with DB', () =>
    expectOnAny([
      ['SET a 1 EXAT 9999999999', '+OK\r\n'],
      ['COPY a b DB 3', ':1\r\n'],
      ['COPY a b DB 3', ':0\r\n'],
      ['COPY none b DB 3 REPLACE', ':0\r\n'],
      ['SET a 2', '+OK\r\n'],
      ['COPY a a DB 0', messages.SAME_OBJECTS],
      ['COPY a b DB 16', messages.DATABASE],
      ['COPY a b DB 2147483648', messages.BETWEEN_INTEGERS],
      ['COPY a b DB x', messages.NOT_AN_INTEGER],
      ['COPY a b REPLACE FOO x', messages.SYNTAX],
      ['SELECT 3', '+OK\r\n'],
      ['GET b', '$1\r\n1\r\n'],
      ['EXPIRETIME b', ':9999999999\r\n'],
      ['ZADD z 1.5 a', ':1\r\n'],
      ['COPY z b REPLACE DB 0', ':1\r\n'],
      ['SELECT 0', '+OK\r\n'],
      ['ZSCORE b a', '$3\r\n1.5\r\n'],
    ]));

  it('COPY between slots', () =>
    expectOnAny([
      ['SET a 1 EXAT 9999999999', '+OK\r\n'],
      ['COPY a b', ':1\r\n'],
      ['COPY a b', ':0\r\n'],
      ['EXPIRETIME b', ':9999999999\r\n'],
      ['SET a 2', '+OK\r\n'],
      ['COPY a b REPLACE', ':1\r\n'],
      ['GET b', '$1\r\n2\r\n'],
      ['COPY a a', messages.SAME_OBJECTS],
      ['COPY none b REPLACE', ':0\r\n'],
      ['COPY a b FOO', messages.SYNTAX],
    ]));

  it('MOVE', () =>
    expectOnAny([
      ['RPUSH a 1 2', ':2\r\n'],
      ['MOVE a 0', '-ERR source and destination objects are the same\r\n'],
      ['MOVE a 16', '-ERR DB index is out of range\r\n'],
      ['MOVE none 1', ':0\r\n'],
      ['MOVE a 1', ':1\r\n'],
      ['EXISTS a', ':0\r\n'],
      ['SET a 1', '+OK\r\n'],
      ['MOVE a 1', ':0\r\n'],
      ['GET a', '$1\r\n1\r\n'],
      ['SELECT 1', '+OK\r\n'],
      ['LRANGE a 0 -1', '*2\r\n$1\r\n1\r\n$1\r\n2\r\n'],
    ]));

  it('MOVE keeps the latest possible expiry', () =>
    expectOnAny([
      ['SET a 1 PXAT 9223372036854775807', '+OK\r\n'],
      ['MOVE a 1', ':1\r\n'],
      ['SELECT 1', '+OK\r\n'],
      ['PEXPIRETIME a', ':9223372036854775807\r\n'],
    ]));

  it('COPY has the error of an ordinary write if memory is full', async () => {
    await using served = await serveAny(1);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['SET', 'a', 'v'.repeat(200_000)], '+OK\r\n');
    let reply = ':1';
    for (let key = 0; reply === ':1'; key++) {
      reply = await client.command('COPY', 'a', `${key}`, 'DB', '1').line();
    }
    expect(reply).to.match(/^-OOM /);
  }).timeout(60_000);

  it('MOVE loses no write of another client', async () => {
    await using served = await serveAny(2);
    await using mover = await RawClient.connect(served.ports[0] ?? 0);
    await using writer = await RawClient.connect(served.ports[1] ?? 0);
    let written = 0;
    let moved = 0;
    for (let round = 0; round < 50; round++) {
      mover.command('MOVE', 'k', '1');
      for (let count = 0; count < 5; count++) writer.command('INCR', 'k');
      written += 5;
      await mover.line();
      for (let count = 0; count < 5; count++) await writer.line();
      await runCommand(mover, 'MOVE', 'k', '1');
      await runCommand(mover, 'SELECT', '1');
      moved += Number((await runCommand(mover, 'GETDEL', 'k')) ?? 0);
      await runCommand(mover, 'SELECT', '0');
      moved += Number((await runCommand(mover, 'GETDEL', 'k')) ?? 0);
    }
    expect(moved).to.equal(written);
  });

  for (const type of Object.keys(collections) as Type[]) {
    it(`COPY and MOVE of a long ${type}`, async () => {
      await using served = await serveAny(2);
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      await fill(client, type, '{t}a');
      await client.expect(['PEXPIREAT', '{t}a', '9999999999999'], ':1\r\n');
      if (type === 'hash') {
        await runCommand(client, 'HPEXPIREAT', '{t}a', '9999999999000', 'FIELDS', '1', 'f5');
      }
      const wanted = await readAll(client, type, '{t}a');
      expect(wanted).to.have.length(elements);
      for (const [target, options] of [
        ['{t}b', []],
        ['other', []],
        ['{t}b', ['REPLACE', 'DB', '2']],
      ] as const) {
        await client.expect(['COPY', '{t}a', target, ...options], ':1\r\n');
      }
      await client.expect(['COPY', '{t}a', '{t}b'], ':0\r\n');
      await client.expect(['MOVE', '{t}a', '3'], ':1\r\n');
      await client.expect(['DBSIZE'], ':2\r\n');
      for (const [database, key] of [
        ['0', '{t}b'],
        ['0', 'other'],
        ['2', '{t}b'],
        ['3', '{t}a'],
      ] as const) {
        await client.expect(['SELECT', database], '+OK\r\n');
        expect(await readAll(client, type, key)).to.deep.equal(wanted);
        await client.expect(['PEXPIRETIME', key], ':9999999999999\r\n');
        if (type !== 'hash') continue;
        const expiry = await runCommand(client, 'HPEXPIRETIME', key, 'FIELDS', '2', 'f5', 'f6');
        expect(expiry).to.deep.equal([9999999999000, -1]);
      }
    }).timeout(120_000);
  }

  for (const [count, bytes] of [
    [60_000, 110],
    [10_500, 1_000],
    [15_000, 1_000],
  ] as const) {
    it(`MOVE of ${count} elements with ${bytes} bytes, which are near the limits of one step`, async () => {
      await using served = await serveAny(1, { budgetBytes: 256 * 2 ** 20 });
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      const values = Array<string>(500).fill('v'.repeat(bytes));
      for (let left = count; left > 0; left -= 500) {
        await runCommand(client, 'RPUSH', 'a', ...values);
      }
      await client.expect(['MOVE', 'a', '1'], ':1\r\n');
      await client.expect(['SELECT', '1'], '+OK\r\n');
      await client.expect(['LLEN', 'a'], `:${count}\r\n`);
    }).timeout(60_000);
  }

  it('COPY and MOVE of the longest string', async () => {
    const valueBytesMax = 16 * 2 ** 20;
    await using served = await serveAny(1, { budgetBytes: 256 * 2 ** 20, valueBytesMax });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['SETRANGE', 'a', `${valueBytesMax - 1}`, 'v'], `:${valueBytesMax}\r\n`);
    await client.expect(['COPY', 'a', 'b'], ':1\r\n');
    await client.expect(['COPY', 'a', 'b', 'REPLACE'], ':1\r\n');
    await client.expect(['MOVE', 'b', '1'], ':1\r\n');
  }).timeout(60_000);

  for (const count of [2_000, 8_000, 30_000]) {
    it(`MOVE of a stream with ${count} entries`, async () => {
      await using served = await serveAny(1);
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      for (let id = 1; id <= count; id++) client.command('XADD', 'a', `${id}`, 'f', 'v');
      for (let lines = 2 * count; lines > 0; lines--) await client.line();
      await client.expect(['MOVE', 'a', '1'], ':1\r\n');
      await client.expect(['SELECT', '1'], '+OK\r\n');
      await client.expect(['XLEN', 'a'], `:${count}\r\n`);
      await client.expect(['TTL', 'a'], ':-1\r\n');
      await client.expect(['DBSIZE'], ':1\r\n');
    }).timeout(60_000);
  }

  it('MOVE of a long list begins again if its unfinished copy is removed, as by an eviction', async () => {
    await using served = await serveAny(2);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(served.ports[1] ?? 0);
    await fill(client, 'list', 'a');
    await other.expect(['SELECT', '1'], '+OK\r\n');
    client.command('MOVE', 'a', '1');
    let found: string[] = [];
    while (found.length === 0) found = (await runCommand(other, 'KEYS', '*')) as string[];
    expect(found[0]).to.contain('r_db-copy');
    await other.expect(['DEL', ...found], ':1\r\n');
    expect(await client.line()).to.match(/^:1/);
    await other.expect(['LLEN', 'a'], `:${elements}\r\n`);
  });

  it('COPY of a short value succeeds although it changes all the time', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using writer = await RawClient.connect(served.nodes[0]?.port ?? 0);
    await using client = await RawClient.connect(served.ports[1] ?? 0);
    await runCommand(writer, 'INCR', 'a');
    let isOver = false;
    const copied = runCommand(client, 'COPY', 'a', 'b').finally(() => {
      isOver = true;
    });
    for (; !isOver; await nextTurn()) writer.command('INCR', 'a');
    expect(await copied).to.equal(1);
  });

  it('COPY of a long list gives up if it changes all the time, and leaves nothing behind', async () => {
    await using served = await serveAny(2);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using writer = await RawClient.connect(served.ports[1] ?? 0);
    await fill(client, 'list', '{t}a');
    let isOver = false;
    const copied = runCommand(client, 'COPY', '{t}a', '{t}b').finally(() => {
      isOver = true;
    });
    while (!isOver) await runCommand(writer, 'LSET', '{t}a', '0', 'x');
    expect(String(await copied)).to.match(/TRYAGAIN/);
    await client.expect(['DBSIZE'], ':1\r\n');
  });
});
