/** Tests clients that are configured for Redis Sentinel, on real nodes with passwords. */
import { createSentinel } from '@redis/client';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

describe('a client of Redis Sentinel', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  before(async () => {
    cluster = await startLocalCluster({
      ports: await freePorts(3),
      shards: 4,
      settings: { RDB_PASSWORD: 'secret' },
    });
  });
  after(() => cluster[Symbol.asyncDispose]());

  const open = (
    port: 'sentinel' | 'any',
    options: { readonly sentinelPassword?: string } = {},
  ): Redis =>
    new Redis({
      sentinels: cluster.ports.map((ports) => ({ host: localhost, port: ports[port] })),
      ...{ name: 'shop-master', password: 'secret', ...options },
    }).on('error', () => undefined);

  for (const port of ['sentinel', 'any'] as const) {
    it(`uses every key, also without a password for the port ${port}`, async () => {
      for (const options of [{}, { sentinelPassword: 'secret' }]) {
        const redis = open(port, options);
        for (let index = 0; index < 20; index++) await redis.set(`key:${index}`, index);
        expect(await redis.mget('key:1', 'key:7')).to.deep.equal(['1', '7']);
        redis.disconnect();
      }
    });
  }

  it('reads with the pool for replicas of node-redis', async () => {
    const redis = createSentinel({
      name: 'shop-master',
      sentinelRootNodes: cluster.ports.map((ports) => ({ host: localhost, port: ports.sentinel })),
      nodeClientOptions: { password: 'secret' },
      replicaPoolSize: 1,
    });
    await redis.connect();
    try {
      await redis.set('pooled', '1');
      expect(await redis.get('pooled')).to.equal('1');
    } finally {
      await redis.close();
    }
  });

  it('connects to another node when its own one ends', async () => {
    const redis = open('sentinel');
    await redis.set('before', 1);
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), {
      timeoutMs: 60_000,
    });
    cluster.nodes[0]?.signal('SIGKILL');
    expect(await redis.get('before')).to.equal('1');
    redis.disconnect();
  });
});
