/** Writes keys into all shards of a cluster, and checks them later. */
import { expect } from 'chai';
import { Redis } from 'ioredis';
import type { ClusterName } from './cluster-object.ts';
import { nodeHost } from './demo.ts';

const keys = Array.from({ length: 500 }, (_, index) => `key:${index}`);

export async function writeSampleKeys(cluster: ClusterName, value: string): Promise<void> {
  await sendForEachKey(cluster, (client, key) => client.set(key, `${key} ${value}`));
}

export async function expectSampleKeys(cluster: ClusterName, value: string): Promise<void> {
  const found = await sendForEachKey(cluster, (client, key) => client.get(key));
  expect(found).to.deep.equal(keys.map((key) => `${key} ${value}`));
}

/** The port `any` of a node accepts commands for all shards. */
async function sendForEachKey<T>(
  { namespace, name }: ClusterName,
  send: (client: Redis, key: string) => Promise<T>,
): Promise<T[]> {
  const client = new Redis({ host: nodeHost(namespace, name, 0), port: 6380 });
  client.on('error', () => {});
  try {
    return await Promise.all(keys.map((key) => send(client, key)));
  } finally {
    client.disconnect();
  }
}
