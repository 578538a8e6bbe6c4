/** Tests a backup of a local cluster under writes, and its restore into a cluster of another size. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClusterWriter } from '@r-db/client/import/cluster-writer.ts';
import { connect } from '@r-db/client/rdb-client.ts';
import { RdbError } from '@r-db/client/rdb-error.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { SlotRanges } from '@r-db/proto/slot-ranges.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { BackupError } from './errors.ts';
import { FolderStore } from './folder-store.ts';
import { restoreBackup } from './restore-backup.ts';

const { signal } = new AbortController();
const longHash = Object.fromEntries(
  Array.from({ length: 40_000 }, (_, at) => [`f${at}`, `v${at}`]),
);
const longList = Array.from({ length: 70_000 }, (_, at) => String(at));
const expireAtMs = Date.now() + 3_600_000;

async function fill(client: Redis): Promise<void> {
  const pipeline = client.pipeline();
  for (let key = 0; key < 3_000; key++) pipeline.set(`key:${key}`, `value ${key}`);
  pipeline.set('binary', Buffer.from([0, 13, 10, 255]));
  pipeline.set('expires', 'x', 'PXAT', expireAtMs);
  pipeline.set('expired', 'x', 'PX', 1);
  pipeline.hset('hash', { a: '1', b: '2' });
  pipeline.pexpireat('hash', expireAtMs);
  pipeline.xadd('stream', '5-1', 'field', 'value');
  pipeline.xgroup('CREATE', 'stream', 'group', '0');
  pipeline.xreadgroup('GROUP', 'group', 'me', 'STREAMS', 'stream', '>');
  pipeline.zadd('zset', 1.5, 'one', 2, 'two');
  pipeline.sadd('set', 'a', 'b');
  pipeline.pfadd('visitors', 'a', 'b', 'c');
  for (let at = 0; at < longList.length; at += 4_000) {
    pipeline.rpush('long list', ...longList.slice(at, at + 4_000));
    const part = Object.entries(longHash).slice(at, at + 4_000);
    if (part.length > 0) pipeline.hset('long hash', Object.fromEntries(part));
  }
  pipeline.call('HPEXPIREAT', 'long hash', expireAtMs, 'FIELDS', '1', 'f7');
  pipeline.call('HPEXPIREAT', 'hash', expireAtMs, 'FIELDS', '1', 'b');
  pipeline.select(3);
  pipeline.set('binary', 'of database 3');
  pipeline.select(0);
  const results = (await pipeline.exec()) ?? [];
  for (const [error] of results) expect(error).to.equal(null);
}

/** Changes two keys of a shard together, until the signal aborts. */
async function writePairs(client: Redis, stop: AbortSignal): Promise<void> {
  while (!stop.aborted) {
    await Promise.all(
      Array.from({ length: 50 }, (_, pair) =>
        client.multi().incr(`{${pair}}:left`).incr(`{${pair}}:right`).exec(),
      ),
    );
  }
}

describe('a backup', function () {
  this.timeout(300_000);
  let folder = '';
  let backup = '';
  const start = async (nodes: number, shards: number): Promise<LocalCluster> =>
    startLocalCluster({ ports: await freePorts(nodes), shards });
  const clientOf = ({ ports }: LocalCluster) => new Redis(ports[0]?.any ?? 0);

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-backup-'));
    await using cluster = await start(1, 4);
    const redis = clientOf(cluster);
    await fill(redis);
    await using client = await connect({ addresses: [`127.0.0.1:${cluster.ports[0]?.grpc}`] });
    const stop = new AbortController();
    const writing = writePairs(redis, stop.signal);
    const created = await createBackup({ client, store: new FolderStore(folder), signal });
    stop.abort();
    await writing;
    redis.disconnect();
    backup = created.name;
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  it('is restored into a cluster with more nodes and shards, although a node dies', async () => {
    await using cluster = await start(3, 16);
    await using client = await connect({ addresses: [`127.0.0.1:${cluster.ports[0]?.grpc}`] });
    const refused: string[] = [];
    const onRefusal = (key: Buffer, reason: string) => refused.push(`${key}: ${reason}`);
    const options = { access: {}, timeoutMs: 10_000, signal, onRefusal };
    let writes = 0;
    let writers = 0;
    const openWriter = async () => {
      const writer = await ClusterWriter.open(client, options);
      writers++;
      const write: ClusterWriter['write'] = async (database, key, commands) => {
        // A list would have some elements twice if its commands were simply sent again.
        if (String(key) === 'long list' && ++writes === 50) {
          await writer.settle();
          const { shards } = client.topology();
          const number = new SlotRanges(shards).shardOfKey(key);
          const leader = shards.find(({ shard }) => shard === number)?.leader;
          cluster.nodes.find(({ name }) => name === leader)?.signal('SIGKILL');
        }
        await writer.write(database, key, commands);
      };
      const dispose = () => writer[Symbol.asyncDispose]();
      const settle = () => writer.settle();
      return { write, settle, evicts: false, [Symbol.asyncDispose]: dispose };
    };
    await restoreBackup({ store: new FolderStore(folder), backup, openWriter, signal });
    expect(writers, 'one more than the shards of the backup').to.be.above(4);
    expect(refused).to.deep.equal([]);
    const redis = clientOf(cluster);
    try {
      const keys = Array.from({ length: 3_000 }, (_, key) => `key:${key}`);
      const values = await Promise.all(keys.map((key) => redis.get(key)));
      expect(values).to.deep.equal(keys.map((key) => key.replace('key:', 'value ')));
      expect(await redis.getBuffer('binary')).to.deep.equal(Buffer.from([0, 13, 10, 255]));
      expect(await redis.pexpiretime('expires')).to.equal(expireAtMs);
      expect(await redis.exists('expired')).to.equal(0);
      expect(await redis.hgetall('hash')).to.deep.equal({ a: '1', b: '2' });
      expect(await redis.pexpiretime('hash')).to.equal(expireAtMs);
      expect(await redis.zrange('zset', 0, '-1', 'WITHSCORES')).to.deep.equal([
        'one',
        '1.5',
        'two',
        '2',
      ]);
      for (const [key, field] of [
        ['hash', 'b'],
        ['long hash', 'f7'],
      ] as const) {
        const times = await redis.call('HPEXPIRETIME', key, 'FIELDS', '2', field, 'a');
        expect(times, key).to.deep.equal([expireAtMs, key === 'hash' ? -1 : -2]);
      }
      expect(await redis.xrange('stream', '-', '+')).to.deep.equal([['5-1', ['field', 'value']]]);
      expect(await redis.xpending('stream', 'group')).to.deep.equal([
        1,
        '5-1',
        '5-1',
        [['me', '1']],
      ]);
      expect((await redis.smembers('set')).sort()).to.deep.equal(['a', 'b']);
      expect(await redis.pfcount('visitors')).to.equal(3);
      expect(await redis.hgetall('long hash')).to.deep.equal(longHash);
      expect(await redis.llen('long list')).to.equal(longList.length);
      expect(await redis.lrange('long list', 35_000, 69_999)).to.deep.equal(longList.slice(35_000));
      await redis.select(3);
      expect(await redis.get('binary')).to.equal('of database 3');
      await redis.select(0);
      for (let pair = 0; pair < 50; pair++) {
        const [left, right] = await redis.mget(`{${pair}}:left`, `{${pair}}:right`);
        expect(left, `pair ${pair}`).to.equal(right);
      }
    } finally {
      redis.disconnect();
    }
  });

  it('is refused if the store sends another file after the check', async () => {
    const store = new FolderStore(folder);
    const read = store.read.bind(store);
    let reads = 0;
    store.read = (name) =>
      read(name.endsWith('shard-0') && ++reads > 1 ? `${backup}/shard-1` : name);
    const openWriter = async () => expect.fail('the cluster was changed');
    const failure = await restoreBackup({ store, backup, openWriter, signal }).catch(String);
    expect(failure).to.contain('shard-0: it has changed');
  });

  it('reports that keys can be written if a later shard fails', async () => {
    const store = new FolderStore(folder);
    const accept = async () => undefined;
    let shards = 0;
    const openWriter = async () => {
      if (++shards > 1) throw new RdbError('OUT_OF_MEMORY', 'full');
      return { write: accept, settle: accept, evicts: false, [Symbol.asyncDispose]: accept };
    };
    const failure = await restoreBackup({ store, backup, openWriter, signal }).catch(String);
    expect(failure).to.match(/OUT_OF_MEMORY.*can already have a part/);
  });

  it('is refused as a whole if a file is damaged or missing', async () => {
    const store = new FolderStore(folder);
    const openWriter = async () => expect.fail('the cluster was changed');
    const failure = async (): Promise<string> => {
      const error = await restoreBackup({ store, backup, openWriter, signal }).then(
        () => undefined,
        (thrown: unknown) => thrown,
      );
      expect(error).to.be.instanceOf(BackupError);
      return (error as BackupError).message.replace(folder, '');
    };
    const file = join(folder, backup, 'shard-3');
    const content = readFileSync(file);
    const changed = Buffer.from(content);
    changed[100] = (changed[100] ?? 0) ^ 1;
    writeFileSync(file, changed);
    expect(await failure()).to.equal(
      `backup ${backup} in  can't be restored: its file shard-3 is damaged`,
    );
    rmSync(file);
    expect(await failure()).to.match(/its file shard-3 is missing$/);
    writeFileSync(file, content);
    const manifest = join(folder, backup, 'manifest.json');
    const text = readFileSync(manifest);
    rmSync(manifest);
    expect(await failure()).to.match(/it is incomplete or does not exist$/);
    writeFileSync(manifest, text);
  });
});
