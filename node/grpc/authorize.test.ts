import { once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect } from 'node:http2';
import type { Readable } from 'node:stream';
import { credentials, Metadata, type ServiceError } from '@grpc/grpc-js';
import { BackupClient } from '@r-db/proto/generated/rdb/v1/backup.ts';
import {
  GetRequest,
  ScanRequest,
  SetRequest,
  TouchRequest,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { after, afterEach, before, beforeEach, describe, it } from 'mocha';
import { UserReader } from '../access/read-users.ts';
import { UserDirectory } from '../access/user-directory.ts';
import type { CopyReader } from '../replication/copy-reader.ts';
import { type GrpcHarness, makeTopology, startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const users = JSON.stringify([
  { name: 'reader', access: 'ReadOnly', keys: ['app:*'] },
  { name: 'ops', access: 'Admin' },
  { name: 'team', access: 'Admin', keys: ['team:*'] },
]);
const callBytesMax = 2 ** 19;
const files = new Map([
  ['reader', 'a:b'],
  ['ops', 'secret'],
  ['team', 'word'],
]);

function tableOf(listed: string) {
  const settings = { users: listed, password: undefined, passwordsDirectory: '/x' };
  return new UserReader().read(settings, files).table;
}

describe('users of gRPC', () => {
  let harness: GrpcHarness;
  let directory: UserDirectory;
  before(async () => {
    const engine = new MemoryEngine({ shards: 4, keyBytesMax: 100, valueBytesMax: 1024 });
    engine.leadAll();
    directory = new UserDirectory(tableOf(users));
    harness = await startGrpcHarness(engine.asEngine(), { users: directory, callBytesMax });
  });
  after(() => harness[Symbol.asyncDispose]());

  function metadataOf(login: string): Metadata {
    const metadata = new Metadata();
    const encoded = Buffer.from(login).toString('base64');
    if (login !== '') metadata.set('authorization', `Basic ${encoded}`);
    return metadata;
  }

  /** Returns the message of the error, or `ok`. */
  function run(login: string, key: string, writes = false): Promise<string> {
    const metadata = metadataOf(login);
    return new Promise((resolve) => {
      const done = (error: ServiceError | null) => resolve(error?.message ?? 'ok');
      const { keyValue } = harness;
      if (writes) keyValue.set(SetRequest.fromPartial({ key: Buffer.from(key) }), metadata, done);
      else keyValue.get(GetRequest.fromPartial({ key: Buffer.from(key) }), metadata, done);
    });
  }

  it('get the place of a connection without a login, and keep it', async () => {
    const engine = new MemoryEngine({ shards: 4 }).asEngine();
    await using full = await startGrpcHarness(engine, { users: directory, connectionsMax: 2 });
    const sessions: ClientHttp2Session[] = [];
    const open = async (): Promise<ClientHttp2Session> => {
      const session = connect(`http://${full.address}`).on('error', () => undefined);
      sessions.push(session);
      await Promise.race([once(session, 'remoteSettings'), once(session, 'close')]);
      return session;
    };
    const callStats = async (session: ClientHttp2Session): Promise<void> => {
      const stream = session.request({
        ...{ ':method': 'POST', ':path': '/rdb.v1.Cluster/Stats' },
        ...{ 'content-type': 'application/grpc', authorization: `Basic ${btoa('ops:secret')}` },
      });
      const [trailers] = await once(stream.end(Buffer.alloc(5)).resume(), 'trailers');
      expect(trailers['grpc-status']).to.equal('0');
    };
    try {
      await open();
      await open();
      const user = await open();
      await callStats(user);
      for (let count = 0; count < 3; count++) await open();
      await callStats(user);
      expect(full.server.connections()).to.equal(2);
    } finally {
      for (const session of sessions) session.destroy();
    }
  });

  it('need a name and a password', async () => {
    const missing = /^16 UNAUTHENTICATED: the metadata "authorization" must have/;
    expect(await run('', 'a')).to.match(missing);
    for (const wrong of ['ops:x', 'ops', ':secret', 'nobody:secret']) {
      expect(await run(wrong, 'a'), wrong).to.equal(
        '16 UNAUTHENTICATED: the name or the password is wrong',
      );
    }
    expect(await run('ops:secret', 'a', true)).to.equal('ok');
  });

  it('reach only their keys, and write only if they may', async () => {
    expect(await run('reader:a:b', 'app:1')).to.equal('ok');
    expect(await run('reader:a:b', 'other')).to.equal(
      '7 PERMISSION_DENIED: user reader may not use this key',
    );
    expect(await run('reader:a:b', 'app:1', true)).to.equal(
      '7 PERMISSION_DENIED: user reader may only read',
    );
  });

  it('can read an expiry without the right to change it', async () => {
    const touch = (expiry: TouchRequest['expiry']) =>
      new Promise<string>((resolve) => {
        const request = TouchRequest.fromPartial({ key: Buffer.from('app:1'), expiry });
        harness.keyValue.touch(request, metadataOf('reader:a:b'), (error) =>
          resolve(error?.message ?? 'ok'),
        );
      });
    expect(await touch(undefined)).to.equal('ok');
    expect(await touch({ $case: 'removeExpiry', value: true })).to.contain('may only read');
    expect(await touch({ $case: 'expireAtMs', value: 1n })).to.contain('may only read');
  });

  it('need the level Admin to change the cluster', async () => {
    const message = await new Promise<string>((resolve) => {
      harness.cluster.transferLeadership({ shard: 0, to: 'x' }, metadataOf('reader:a:b'), (error) =>
        resolve(error?.message ?? 'ok'),
      );
    });
    expect(message).to.equal('7 PERMISSION_DENIED: user reader needs the access level Admin');
  });

  it('need all keys to read a whole shard', async () => {
    const backup = new BackupClient(harness.address, credentials.createInsecure());
    const read = async (login: string): Promise<string> => {
      const [error] = await once(backup.readShard({ shard: 0 }, metadataOf(login)), 'error');
      return String((error as ServiceError).message);
    };
    expect(await read('team:word')).to.equal(
      '7 PERMISSION_DENIED: user team needs the access level Admin and all keys of all databases',
    );
    expect(await read('ops:secret')).to.match(/^14 UNAVAILABLE: no node is known/);
    backup.close();
  });

  it('get no further topology after their removal', async () => {
    const own = new UserDirectory(tableOf(users));
    const engine = new MemoryEngine({ shards: 4 }).asEngine();
    await using served = await startGrpcHarness(engine, { users: own });
    served.setTopology(makeTopology(4, ['a']));
    const call = served.cluster.topology({}, metadataOf('ops:secret'));
    await once(call, 'data');
    own.update(tableOf('[]'));
    served.setTopology(makeTopology(4, ['b'], 2));
    expect(await once(call, 'data').catch(String)).to.match(/UNAUTHENTICATED/);
  });

  for (const [change, after] of [
    ['removal', []],
    ['move to another database', [{ name: 'ops', access: 'Admin', database: 2 }]],
  ] as const) {
    const changeUser = (own: UserDirectory): void => own.update(tableOf(JSON.stringify(after)));
    const expectRefusal = async (call: Readable): Promise<void> => {
      const first = await once(call, 'data').catch(String);
      expect(first).to.match(/PERMISSION_DENIED|UNAUTHENTICATED/);
    };

    it(`get no further part of a backup after their ${change}`, async () => {
      const own = new UserDirectory(tableOf(users));
      const reader: Partial<CopyReader> = {
        ...{ slots: { first: 0, last: 1 }, isAtEnd: true, [Symbol.dispose]: () => undefined },
        next: async () => {
          changeUser(own);
          return { entries: [], cut: Buffer.from('secret') };
        },
      };
      const options = { users: own, readCopy: () => reader as CopyReader };
      await using node = await startGrpcHarness(
        new MemoryEngine({ shards: 1 }).asEngine(),
        options,
      );
      const backup = new BackupClient(node.address, credentials.createInsecure());
      const call = backup.readShard({ shard: 0 }, metadataOf('ops:secret'));
      await expectRefusal(call).finally(() => backup.close());
    });

    it(`get no further page of a scan after their ${change}`, async () => {
      const own = new UserDirectory(tableOf(users));
      const engine = new MemoryEngine({ shards: 1 });
      engine.leadAll();
      const scan = engine.scan.bind(engine);
      engine.scan = (...given) => {
        changeUser(own);
        return scan(...given);
      };
      await using node = await startGrpcHarness(engine.asEngine(), { users: own });
      await expectRefusal(node.keyValue.scan(ScanRequest.create(), metadataOf('ops:secret')));
    });
  }

  describe('while strangers send calls', () => {
    let session: ClientHttp2Session;
    beforeEach(() => {
      session = connect(`http://${harness.address}`).on('error', () => undefined);
    });
    afterEach(() => session.destroy());

    function request(path: string, login = ''): ClientHttp2Stream {
      const method = { ':method': 'POST', ':path': path };
      const authorization = `Basic ${Buffer.from(login).toString('base64')}`;
      return session
        .request({ ...method, authorization, 'content-type': 'application/grpc', te: 'trailers' })
        .on('error', () => undefined);
    }

    it('are the only ones whose requests are read', async () => {
      const stream = request('/rdb.v1.KeyValue/Set');
      // The end of this message never comes.
      stream.write(Buffer.from([0, 0, 0, 4, 0, 1]));
      const [headers] = await once(stream, 'response');
      expect(headers).to.include({ 'grpc-status': '16' });
    });

    it('are the only ones who must wait after wrong passwords', async () => {
      expect(await run('team:word', 'team:1')).to.equal('ok');
      // With this time, the limit lasts until the end of the test.
      const nowMs = performance.now() + 3_600_000;
      const guess = { name: 'team', address: '127.0.0.1', nowMs };
      let count = 0;
      while (directory.logIn({ ...guess, password: Buffer.from(`${count++}`) }) !== 'too-many');
      const [headers] = await once(request('/rdb.v1.KeyValue/Get', 'team:word'), 'response');
      expect(headers['grpc-message']).to.match(/^too%20many%20wrong%20passwords/);
      expect(await run('team:word', 'team:1')).to.equal('ok');
    });

    it('can begin a connection with a flood of their own', async () => {
      const streams = Array.from({ length: 120 }, () =>
        request('/rdb.v1.Cluster/Stats', 'ops:secret').end(Buffer.alloc(5)).resume(),
      );
      await Promise.all(streams.map((one) => new Promise((resolve) => one.once('close', resolve))));
      expect(session.destroyed || session.closed).to.equal(false);
    });

    it('have memory for their own', async () => {
      for (let count = 0; count < 10; count++) {
        const watch = request('/grpc.health.v1.Health/Watch');
        watch.end(Buffer.alloc(5));
        await once(watch, 'response');
      }
      expect(harness.server.callBytes()).to.be.within(1, callBytesMax / 16);
      expect(await run('ops:secret', 'a')).to.equal('ok');
    });

    // These come last, because other strangers can lose their connections for a moment after a flood.
    for (const path of ['/rdb.v1.KeyValue/Get', '/unknown']) {
      it(`keep their connections, while a flood of ${path} closes those of strangers`, async () => {
        const closed = new Promise((resolve) => session.once('close', resolve));
        const second = connect(`http://${harness.address}`).on('error', () => undefined);
        await once(second, 'remoteSettings');
        const secondClosed = new Promise((resolve) => second.once('close', resolve));
        await run('ops:secret', 'a');
        const own = Array.from({ length: 300 }, () => run('ops:secret', 'a'));
        for (let count = 0; count < 2_000; count++) request(path).end().resume();
        await Promise.all([closed, secondClosed]);
        expect([...new Set(await Promise.all(own))]).not.to.match(/UNAVAILABLE|CANCELLED/);
      });
    }
  });
});
