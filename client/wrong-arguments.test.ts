/** Callers in JavaScript have no compiler that checks their arguments. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type Client, connect } from './mod.ts';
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
