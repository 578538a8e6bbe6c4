import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { RedisConnection } from '../redis/redis-connection.ts';
import { compareSamples } from './compare-samples.ts';

/** A Valkey with one hash. Each field has a letter as its name, a digit as its value, and an expiry or -1. */
function serverWith(...fields: readonly (readonly [string, number, bigint])[]): RedisConnection {
  const encoded = fields.map(([name, value, expireAtMs]) => {
    const bytes = Buffer.from(`\x01${name}\x01${value}${'\0'.repeat(8)}`);
    bytes.writeBigInt64LE(expireAtMs, 4);
    return bytes;
  });
  const footer = Buffer.from(`\x50${'\0'.repeat(9)}`);
  return fakeServer({
    DUMP:
      fields.length > 0 ? Buffer.concat([Buffer.of(22, fields.length), ...encoded, footer]) : null,
  });
}

function fakeServer(given: Readonly<Record<string, unknown>>): RedisConnection {
  const replies: typeof given = {
    INFO: 'db0:keys=1',
    SCAN: ['0', [Buffer.from('key')]],
    PTTL: -1,
    ...given,
  };
  return { call: async (name: string) => replies[name] } as unknown as RedisConnection;
}

describe('the comparison of random keys', () => {
  const expired = ['a', 1, 1n] as const;
  const permanent = ['b', 1, -1n] as const;

  it('ignores expired fields, which a paused source keeps', async () => {
    expect(await compareSamples(serverWith(expired, permanent), serverWith(permanent))).to.equal(1);
    expect(await compareSamples(serverWith(expired), serverWith())).to.equal(0);
  });

  it('does not count keys that expire too soon for it', async () => {
    expect(await compareSamples(fakeServer({ PTTL: 100 }), fakeServer({}))).to.equal(0);
  });

  for (const [Type, command, size, Memory] of [
    ['list', 'LLEN', 5_000_000, undefined],
    ['zset', 'ZCARD', 5_000, 100_000],
    ['hash', 'HLEN', 10, 10_000_000],
    ['string', 'STRLEN', 10_000_000, undefined],
  ] as const) {
    it(`only compares the sizes of a long ${Type}`, async () => {
      const serverOf = (count: number) =>
        fakeServer({
          TYPE: Type,
          MEMORY: Memory,
          [command]: count,
          DUMP: Buffer.from('unreadable'),
        });
      expect(await compareSamples(serverOf(size), serverOf(size))).to.equal(1);
      const failure = await compareSamples(serverOf(size), serverOf(size - 1)).catch(String);
      expect(failure).to.contain('is different');
    });
  }

  it('fails at a key of an unknown type, unless the report lists it', async () => {
    const source = fakeServer({ DUMP: Buffer.alloc(12).fill(99, 0, 1) });
    const cluster = fakeServer({ DUMP: null });
    expect(await compareSamples(source, cluster).then(String, String)).to.contain('is different');
    expect(await compareSamples(source, cluster, { isMissing: () => true })).to.equal(0);
  });

  it('finds that a long value has lost its expiry', async () => {
    const source = fakeServer({ TYPE: 'list', LLEN: 5000, PTTL: 60_000 });
    const failure = await compareSamples(source, fakeServer({ LLEN: 5000 })).catch(String);
    expect(failure).to.contain('is different');
  });

  it('finds that a long hash is missing, although fields of its database can expire', async () => {
    const Dump = await serverWith(expired, permanent).call('DUMP');
    const source = fakeServer({
      INFO: 'db0:keys=1,subexpiry=1',
      TYPE: 'hash',
      HLEN: 5000,
      DUMP: Dump,
    });
    const failure = await compareSamples(source, fakeServer({ HLEN: 0, DUMP: null })).catch(String);
    expect(String(failure)).to.contain('is different');
  });

  it('allows a long hash to lack fields if fields of its database can expire', async () => {
    for (const name of ['subexpiry', 'keys_with_volatile_items']) {
      const source = fakeServer({ INFO: `db0:keys=1,${name}=1`, TYPE: 'hash', HLEN: 5000 });
      expect(await compareSamples(source, fakeServer({ HLEN: 4000 }))).to.equal(1);
    }
  });

  it('finds differences in the other fields', async () => {
    for (const cluster of [serverWith(['b', 2, -1n]), serverWith()]) {
      const failure = await compareSamples(serverWith(expired, permanent), cluster).catch(String);
      expect(failure).to.contain('is different');
    }
  });
});
