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
  const replies: Readonly<Record<string, unknown>> = {
    ...{ INFO: 'db0:keys=1', SCAN: ['0', [Buffer.from('hash')]], PTTL: -1 },
    DUMP:
      fields.length > 0 ? Buffer.concat([Buffer.of(22, fields.length), ...encoded, footer]) : null,
  };
  return { call: async (name: string) => replies[name] } as unknown as RedisConnection;
}

describe('the comparison of random keys', () => {
  const expired = ['a', 1, 1n] as const;
  const permanent = ['b', 1, -1n] as const;

  it('ignores expired fields, which a paused source keeps', async () => {
    expect(await compareSamples(serverWith(expired, permanent), serverWith(permanent))).to.equal(1);
    expect(await compareSamples(serverWith(expired), serverWith())).to.equal(1);
  });

  it('finds differences in the other fields', async () => {
    for (const cluster of [serverWith(['b', 2, -1n]), serverWith()]) {
      const failure = await compareSamples(serverWith(expired, permanent), cluster).catch(String);
      expect(failure).to.contain('is different');
    }
  });
});
