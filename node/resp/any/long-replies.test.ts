import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from '../../replication/core/limits.ts';
import type { Sessions } from '../../replication/core/session-table.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { serveAny, withNodes } from '../../server/testing/serve-any.ts';

describe('the replies to a request', () => {
  it('are whole if a long reply begins directly behind another one', () =>
    withNodes(async (_, client) => {
      const keys = ['{tag}a', '{tag}b', '{tag}c', '{tag}d'];
      const values = keys.map((key) => key.repeat(60_000));
      for (const [index, key] of keys.entries()) {
        await client.expect(['SET', key, values[index] ?? ''], '+OK\r\n');
      }
      const read = encode(['MGET', ...keys]);
      const count = encode(['INCR', '{tag}']);
      client.send(Buffer.concat([read, count, read, read, read, count, read, read, count]));
      for (const reply of [values, 1, values, values, values, 2, values, values, 3]) {
        expect(await readReply(client)).to.deep.equal(reply);
      }
    }));

  const value = 'v'.repeat(1_000_000);
  const tooLong = /^-ERR the replies have more than \d+ bytes/;

  it('end with an error if one is too long, and the commands around it run once', () =>
    withNodes(async (_, client) => {
      await client.expect(['SET', '{tag}a', value], '+OK\r\n');
      await client.expect(['HSET', '{tag}h', 'f', value], ':1\r\n');
      const count = encode(['INCR', '{tag}']);
      const values = encode(['MGET', ...Array<string>(8000).fill('{tag}a')]);
      const fields = encode(['HMGET', '{tag}h', ...Array<string>(40).fill('f')]);
      client.send(Buffer.concat([count, values, count, fields, count]));
      for (const reply of [/^:1$/, tooLong, /^:2$/, tooLong, /^:3$/]) {
        expect(await client.line()).to.match(reply);
      }
    }));

  it('that are too long only warn of a write if their request has one', () =>
    withNodes(async (_, client) => {
      await client.expect(['SET', '{tag}a', value], '+OK\r\n');
      const read = encode(['MGET', ...Array<string>(100).fill('{tag}a')]);
      client.send(read);
      expect(await client.line()).to.match(/bytes: request fewer values/);
      client.send(Buffer.concat([encode(['INCR', '{tag}']), read]));
      expect(await client.line()).to.equal(':1');
      expect(await client.line()).to.match(/bytes, and a write can have happened/);
    }));

  it('are refused once, and not one by one, if a client that does not read has their room', async function () {
    this.timeout(60_000);
    const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 22 };
    await using served = await serveAny(2, { shards: 2, bounds });
    for (const node of served.nodes) node.change({ promiseMilliseconds: 500 });
    await using stuck = await RawClient.connect(served.ports[0] ?? 0);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    // This is more than the buffers of the kernel hold.
    await client.expect(['SETRANGE', 'a', '15999999', 'x'], ':16000000\r\n');
    const reads = Buffer.concat(Array(20).fill(encode(['GET', 'a'])));
    stuck.socket.pause();
    stuck.send(reads);
    while (stuck.socket.readableLength === 0) await nextTurn();
    client.send(reads);
    for (let left = 20; left > 0; left--) expect(await client.line()).to.match(/^-BUSY .* no room/);
    stuck.socket.destroy();
  });

  it('reach a worker that has removed an element while another client had their room', async function () {
    this.timeout(60_000);
    const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 21 };
    await using served = await serveAny(2, { shards: 2, bounds, sessionBounds: limits });
    for (const port of served.ports) {
      await using stuck = await RawClient.connect(port);
      await using worker = await RawClient.connect(port);
      await using client = await RawClient.connect(port);
      await client.expect(['SETRANGE', 'a', '15999999', 'x'], ':16000000\r\n');
      await client.expect(['RPUSH', '{a}jobs', value], ':1\r\n');
      stuck.socket.pause();
      stuck.command('GET', 'a');
      while (stuck.socket.readableLength === 0) await nextTurn();
      worker.command('BRPOP', '{a}jobs', '0');
      while ((await runCommand(client, 'LLEN', '{a}jobs')) !== 0) await nextTurn();
      stuck.socket.destroy();
      expect(await worker.line()).to.equal('*2');
      expect([await readReply(worker), await readReply(worker)]).to.deep.equal(['{a}jobs', value]);
    }
  });

  for (const length of [20_000, 300_000]) {
    it(`with a removed element of ${length} bytes survive a hand-over within their pipeline`, async () => {
      await using served = await serveAny(2, { shards: 1, sessionBounds: limits });
      await using client = await RawClient.connect(served.ports[1] ?? 0);
      const job = 'j'.repeat(length);
      await client.expect(['RPUSH', '{a}jobs', job], ':1\r\n');
      await client.expect(['SET', '{a}', value.slice(0, 300_000)], '+OK\r\n');
      const [old, next] = served.commits.map((own) => own.sessions(0)) as [Sessions, Sessions];
      const commit = old.commitAlone.bind(old);
      old.commitAlone = (wallMs) => {
        commit(wallMs);
        next.inherit(old);
        served.lead(0, 1);
      };
      const commands = ['LPOP {a}jobs', 'GET {a}', 'INCR {a}n'];
      client.send(Buffer.concat(commands.map((command) => encode(command.split(' ')))));
      expect(await readReply(client)).to.equal(job);
      expect(await readReply(client)).not.to.be.an('error');
      expect(await readReply(client)).to.equal(1);
    });
  }

  it('of several nodes need not fit into the room for replies together, but have a bound', async () => {
    const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 22 };
    await using served = await serveAny(3, { shards: 12, bounds });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const few = Array.from({ length: 6 }, (_, index) => `key${index}`);
    for (const key of few) await client.expect(['SET', key, value], '+OK\r\n');
    client.command('MGET', ...few);
    expect(await readReply(client)).to.deep.equal(few.map(() => value));
    client.command('MGET', ...few.flatMap((key) => Array<string>(12).fill(key)));
    expect(await client.line()).to.match(tooLong);
    await client.expect(['STRLEN', 'key0'], `:${value.length}\r\n`);
  });
});
