import { expect } from 'chai';
import { describe, it } from 'mocha';
import { expectReplies, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';

const syntax = '-ERR syntax error\r\n';
const names = Array.from({ length: 10_000 }, (_, index) => `key:${index}`);

describe('commands for all keys of a node', () => {
  it('find and delete keys', () =>
    withClient(async (client, { engine }) => {
      for (const name of names) client.command('SET', name, 'x');
      for (const _ of names) await client.line();
      const all = (await runCommand(client, 'KEYS', '*')) as string[];
      expect(all.toSorted()).to.deep.equal(names.toSorted());
      const some = (await runCommand(client, 'KEYS', 'key:99?')) as string[];
      expect(some).to.have.members(names.slice(990, 1000));
      expect(names).to.include(await runCommand(client, 'RANDOMKEY'));
      // The removals include writes of the same pipeline that are just before them.
      client.command('SET', 'last', 'x').command('FLUSHALL').command('DBSIZE');
      expect([await client.line(), await client.line(), await client.line()]).to.deep.equal([
        ...['+OK', '+OK', ':0'],
      ]);
      expect(engine.memoryStatistics().records).to.be.lessThan(100_000);
      expect(await runCommand(client, 'RANDOMKEY')).to.equal(null);
      expect(await runCommand(client, 'KEYS', '*')).to.deep.equal([]);
    }));

  it('cover a shard that is split off meanwhile', () =>
    withClient(
      async (client, { engine, port, lead }) => {
        for (const name of names) client.command('SET', name, 'x');
        for (const _ of names) await client.line();
        // Until the leader has promises again, commands wait for the first shard.
        const serving = engine.serving(0);
        if (serving.role !== 'leader') throw new Error('unreachable');
        engine.publish(0, { ...serving, readUntilMs: 0 });
        client.command('FLUSHALL');
        await using other = await RawClient.connect(port);
        await other.expect(['PING'], '+PONG\r\n');
        expect(engine.splitShard(1, 2, 800)).to.equal(true);
        lead(2, true);
        lead(0, true);
        expect(await client.line()).to.equal('+OK');
        expect([0, 1, 2].map((shard) => engine.shardStatistics(shard).keys)).to.deep.equal([
          ...[0, 0, 0],
        ]);
      },
      { shards: 2 },
    ));

  for (const [status, code] of [
    ['not-leader', 'TRYAGAIN'],
    ['not-enough-in-sync', 'NOREPLICAS'],
  ] as const) {
    it(`reply with ${code} only before their first removal`, () =>
      withClient(
        async (client, { engine }) => {
          const clearShard = engine.clearShard.bind(engine);
          let slices = 1;
          engine.clearShard = (...given) =>
            slices-- > 0 ? clearShard(...given) : { status, cursor: 0n };
          expect(await client.command('FLUSHALL').line())
            .to.match(/^-UNKNOWN /)
            .and.include(code);
          expect(await client.command('FLUSHALL').line()).to.include(`-${code} `);
        },
        { shards: 2 },
      ));
  }

  it('accept the arguments of Redis', () =>
    expectReplies([
      ['FLUSHALL x', syntax],
      ['FLUSHALL SYNC ASYNC', syntax],
      ['FLUSHALL async', '+OK\r\n'],
      ['FLUSHDB SYNC', '+OK\r\n'],
      ['KEYS', "-ERR wrong number of arguments for 'keys' command\r\n"],
    ]));

  it('return most keys at random, although others have the same slot', () =>
    withClient(async (client) => {
      for (let index = 0; index < 20; index++) await runCommand(client, 'SET', `{t}${index}`, 'x');
      const found = new Set<unknown>();
      for (let count = 0; count < 500; count++) found.add(await runCommand(client, 'RANDOMKEY'));
      expect(found.size).to.be.greaterThan(10);
    }));
});
