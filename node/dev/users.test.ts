/** Tests users and passwords with real clients on real nodes, on all ports. */

import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect } from '@r-db/client/mod.ts';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { slotOfDatabase } from '../engine/database-functions.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { type LocalCluster, startLocalCluster } from './local-cluster.ts';

const users = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['app:*'] },
  { name: 'legacy', access: 'ReadWrite', database: 1 },
];

async function messageOf(result: Promise<unknown>): Promise<string> {
  return await result.then(
    () => 'no error',
    (error: Error) => error.message,
  );
}

/** Returns a key of database 0 that is in the slot of another database. */
function keyInSlotOfDatabase(database: number): string {
  let number = 0;
  while (keyToSlot(`${number}`) !== slotOfDatabase(database)) number++;
  return `${number}`;
}

describe('users of a cluster', function () {
  this.timeout(120_000);
  let cluster: LocalCluster;
  let directory: string;
  const setPassword = (user: string, password: string) =>
    writeFile(join(directory, user), `${password}\n`);
  before(async () => {
    directory = await mkdtemp(join(tmpdir(), 'rdb-passwords-'));
    await setPassword('default', 'secret');
    await setPassword('app', 'app-secret');
    await setPassword('legacy', 'legacy-secret');
    cluster = await startLocalCluster({
      ports: await freePorts(2),
      shards: 4,
      settings: { RDB_USERS: JSON.stringify(users), RDB_PASSWORDS_DIRECTORY: directory },
    });
  });
  after(async () => {
    await cluster[Symbol.asyncDispose]();
    await rm(directory, { recursive: true });
  });
  /** Errors of the connection reach the commands, too. */
  const redis = (login: { username?: string; password?: string }): Redis =>
    new Redis({
      ...{ host: localhost, port: cluster.ports[0]?.any ?? 0, maxRetriesPerRequest: 0 },
      ...login,
    }).on('error', () => undefined);

  it('keeps a user in its own database', async () => {
    const legacy = redis({ username: 'legacy', password: 'legacy-secret' });
    const admin = redis({ password: 'secret' });
    try {
      // Without hash tags, database 0 would refuse this.
      expect(await legacy.multi().set('a', 1).rename('a', 'b').exec()).to.have.length(2);
      expect(await admin.exists('b')).to.equal(0);
      await admin.select(1);
      expect(await admin.exists('b')).to.equal(1);
      expect(await messageOf(legacy.select(0))).to.match(/^NOPERM/);
      expect(await legacy.exists('b')).to.equal(1);
      await admin.config('SET', 'notify-keyspace-events', 'E$');
      await legacy.psubscribe('__keyevent@*');
      const event = once(legacy, 'pmessage');
      // Both are in the same shard, so their events keep this order.
      await admin.select(0);
      await admin.set(keyInSlotOfDatabase(1), 1);
      await admin.select(1);
      await admin.set('own', 1);
      expect((await event).slice(1)).to.deep.equal(['__keyevent@1__:set', 'own']);
      await admin.config('SET', 'notify-keyspace-events', '');
      const address = `rdb://legacy:legacy-secret@${localhost}:${cluster.ports[0]?.grpc}`;
      await using grpc = await connect({ addresses: [address] });
      for (const call of [grpc.get('a'), grpc.set('a', ''), Array.fromAsync(grpc.scan())].map(
        messageOf,
      )) {
        expect(await call).to.match(/may only use database 1, which needs the Redis protocol$/);
      }
    } finally {
      legacy.disconnect();
      admin.disconnect();
    }
  });

  it('lets such a user listen to its events as if it had database 0', async () => {
    const legacy = redis({ username: 'legacy', password: 'legacy-secret' });
    const [admin, listener] = [redis({ password: 'secret' }), redis({ password: 'secret' })];
    const received = { legacy: [] as string[], listener: [] as string[] };
    for (const event of ['message', 'pmessage']) {
      legacy.on(event, (...words: string[]) => received.legacy.push(words.join(' ')));
      listener.on(event, (...words: string[]) => received.listener.push(words.join(' ')));
    }
    const foreign = keyInSlotOfDatabase(1);
    try {
      await admin.config('SET', 'notify-keyspace-events', 'KE$');
      await listener.subscribe('__keyevent@0__:set');
      await legacy.subscribe('__keyevent@0__:set');
      await legacy.psubscribe('__keyspace@0__:*', '__keyspace@*');
      const last = once(listener, 'message');
      await admin.pipeline().select(1).set('own', 1).exec();
      await admin.pipeline().select(0).set(foreign, 1).exec();
      await last;
      await legacy.unsubscribe('__keyevent@0__:set');
      await admin.config('SET', 'notify-keyspace-events', '');
      expect(received).to.deep.equal({
        legacy: [
          '__keyspace@* __keyspace@1__:own set',
          '__keyspace@0__:* __keyspace@0__:own set',
          '__keyevent@0__:set own',
        ],
        listener: [`__keyevent@0__:set ${foreign}`],
      });
    } finally {
      for (const client of [legacy, admin, listener]) client.disconnect();
    }
  });

  it('is used by plain clients, cluster clients and gRPC clients', async () => {
    const plain = redis({ username: 'app', password: 'app-secret' });
    const direct = new Cluster([{ host: localhost, port: cluster.ports[0]?.any ?? 0 }], {
      redisOptions: { password: 'secret' },
    }).on('error', () => undefined);
    const [address] = cluster.ports.map(({ grpc }) => `${localhost}:${grpc}`);
    const grpc = await connect({ addresses: [`rdb://app:app-secret@${address}`] });
    try {
      for (let index = 0; index < 20; index++) {
        expect(await plain.set(`app:${index}`, index)).to.equal('OK');
        expect(await direct.get(`app:${index}`)).to.equal(`${index}`);
        expect((await grpc.get(`app:${index}`))?.text).to.equal(`${index}`);
      }
      expect(await messageOf(plain.get('other'))).to.match(/^NOPERM/);
      expect(await messageOf(grpc.set('other', ''))).to.match(/user app may not use this key$/);
      expect(await messageOf(grpc.transferLeadership(0, 'local-1'))).to.match(
        /user app needs the access level Admin$/,
      );
      await direct.set('other', 'hidden');
      const seen: string[] = [];
      for await (const { key } of grpc.scan()) seen.push(key);
      expect(seen).to.have.length(20).and.not.include('other');
    } finally {
      plain.disconnect();
      direct.disconnect();
      await grpc.close();
    }
  });

  it('refuses clients without the right password', async () => {
    const stranger = redis({});
    const addresses = cluster.ports.map(({ grpc }) => `${localhost}:${grpc}`);
    expect(await messageOf(stranger.get('a'))).to.match(/^NOAUTH/);
    stranger.disconnect();
    expect(await messageOf(connect({ addresses }))).to.match(/must have a name and a password/);
    const wrong = connect({ addresses, password: 'x' });
    expect(await messageOf(wrong)).to.match(/the name or the password is wrong$/);
  });

  it('can get another password while its clients are connected', async () => {
    const connected = redis({ username: 'app', password: 'app-secret' });
    await connected.set('app:1', 'x');
    await setPassword('app', 'new\napp-secret');
    const deadlineMs = Date.now() + 30_000;
    for (;;) {
      const client = redis({ username: 'app', password: 'new' });
      const answer = await messageOf(client.get('app:1'));
      client.disconnect();
      if (answer === 'no error') break;
      expect(Date.now()).to.be.below(deadlineMs, answer);
    }
    expect(await connected.get('app:1')).to.equal('x');
    connected.disconnect();
  });
});
