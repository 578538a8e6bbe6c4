/** Callers in JavaScript have no compiler that checks their arguments. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Client, connect, op } from './mod.ts';
import { startFakeCluster } from './testing/fake-grpc-cluster.ts';

const calls: Readonly<Record<string, (client: Client, wrong: never) => Promise<unknown>>> = {
  'the key of get': (client, wrong) => client.get(wrong),
  'the key of read': (client, wrong) => client.read(wrong),
  'the key of set': (client, wrong) => client.set(wrong, 'v'),
  'the key of delete': (client, wrong) => client.delete(wrong),
  'the key of touch': (client, wrong) => client.touch(wrong),
  'the value of set': (client, wrong) => client.set('k', wrong),
  'the value of append': (client, wrong) => client.append('k', wrong),
  by: (client, wrong) => client.increment('k', wrong),
  condition: (client, condition) => client.set('k', 'v', { condition }),
  consistency: (client, consistency) => client.get('k', { consistency }),
  ifVersion: (client, ifVersion) => client.delete('k', { ifVersion }),
  timeoutMs: (client, timeoutMs) => client.get('k', { timeoutMs }),
  match: (client, match) => client.scan({ match }).next(),
};
const wrongValues = [0.5, true, { a: 1 }, [1], new ArrayBuffer(1), new Float32Array(1)];

describe('an argument of a wrong type', () => {
  for (const [name, call] of Object.entries(calls)) {
    it(`is rejected as ${name}, and other calls succeed`, async () => {
      await using cluster = await startFakeCluster({ shards: 1 });
      await using client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
      for (const wrong of wrongValues) {
        const failure = call(client, wrong as never).catch((error: unknown) => error);
        expect(await client.get('other')).to.equal(undefined);
        expect(await failure).to.include({ reason: 'INVALID' });
      }
    });
  }
});

describe('a number that no request can contain', () => {
  const numberCalls: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
    pageSize: (client) => client.scan({ pageSize: -1 }).next(),
    shard: (client) => client.moveReplica({ shard: 0.5, to: 'other' }),
  };
  for (const [name, call] of Object.entries(numberCalls)) {
    it(`is rejected as ${name}`, async () => {
      await using cluster = await startFakeCluster({ shards: 1 });
      await using client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
      expect(await call(client).catch((error: unknown) => error)).to.include({ reason: 'INVALID' });
    });
  }
});

describe('a call in the style of a Redis client', () => {
  const redisCalls: Readonly<Record<string, (client: Client) => Promise<unknown>>> = {
    'words as options': (client) => client.set('k', 'new', 'NX' as never),
    'an unknown option of set': (client) => client.set('k', 'new', { NX: true } as never),
    'an unknown option of append': (client) => client.append('k', 'new', { EX: 1 } as never),
    'an unknown option of scan': (client) => client.scan({ MATCH: 'a*' } as never).next(),
    'a second key': (client) => client.delete('k', 'other' as never),
    'seconds as options': (client) => client.touch('k', 5 as never),
    'a callback': (client) => client.get('k', (() => undefined) as never),
    'words in a batch': (client) => client.batch([op.set('k', 'new'), ['GET', 'k'] as never]),
    'a gap in a batch': (client) => client.batch([op.set('k', 'new'), null as never]),
  };
  for (const [name, call] of Object.entries(redisCalls)) {
    it(`is rejected for ${name}, and changes nothing`, async () => {
      await using cluster = await startFakeCluster({ shards: 1 });
      await using client = await connect({ addresses: [cluster.nodes[0]?.address ?? ''] });
      await client.set('k', 'old');
      expect(await call(client).catch((error: unknown) => error)).to.include({ reason: 'INVALID' });
      expect((await client.get('k'))?.text).to.equal('old');
    });
  }
});

describe('a wrong option of connect', () => {
  const wrongOptions = [
    [{ db: 1 }, 'there is no option db'],
    [{ username: 'shop' }, 'there is no option username'],
    [{ ssl: true }, 'there is no option ssl'],
    [{ tls: false }, 'options must be an object'],
    [{ tls: { cert: 'text' } }, 'there is no option cert'],
    [{ addresses: 'localhost:7379' }, 'addresses must be an array'],
  ] as const;
  for (const [wrong, text] of wrongOptions) {
    it(`is rejected: ${JSON.stringify(wrong)}`, async () => {
      await using cluster = await startFakeCluster({ shards: 1 });
      const options = { addresses: [cluster.nodes[0]?.address], ...wrong };
      const failure = await connect(options as never).then((client) => client.close(), String);
      expect(failure).to.contain(`INVALID: ${text}`);
    });
  }
});
