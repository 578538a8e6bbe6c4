/** Runs the commands of `docs/backup.md` for a cluster of local processes. */
import { execFile, execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';

const program = join(import.meta.dirname, 'main.ts');
const page = readFileSync(join(import.meta.dirname, '../docs/backup.md'), 'utf8');

/** Replaces what is different in each run. */
const shapeOf = (text: string): string =>
  text
    .replace(/local-[-\dT]+Z/g, 'NAME')
    .replace(/[\d.]+ MB in \S+/g, 'SIZE in FOLDER')
    .replace(/^\d+ keys/gm, 'COUNT keys');

describe('docs/backup.md', function () {
  this.timeout(120_000);
  let folder: string;
  let ports: NodePorts;
  let cluster: LocalCluster;
  let redis: Redis;

  before(async () => {
    folder = mkdtempSync(join(tmpdir(), 'rdb-backup-'));
    [ports] = (await freePorts(1)) as [NodePorts];
    cluster = await startLocalCluster({ ports: [ports] });
    redis = new Redis({ port: ports.any });
  });

  after(async () => {
    redis.disconnect();
    await cluster[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true, force: true });
  });

  const run = (
    command: string,
    variables = {},
  ): Promise<{ code: number; out: string; err: string }> =>
    new Promise((resolve) => {
      const args = command.replace(/^rdb backup /, '').split(' ');
      const env = { ...process.env, ...variables, RDB_ADDRESSES: `127.0.0.1:${ports.grpc}` };
      const child = execFile(
        process.execPath,
        [program, ...args],
        { cwd: folder, env },
        (_, out, err) => resolve({ code: child.exitCode ?? -1, out, err }),
      );
    });

  it('shows what the commands print', async () => {
    await redis.mset('a', '1', 'b', '2');
    const shown = [...page.matchAll(/^\$ (rdb backup .*)\n((?:(?![$`]).*\n)*)/gm)];
    expect(shown).to.have.length(3);
    for (const [, command = '', output = ''] of shown) {
      if (command.includes('restore')) {
        const refused = await run(command);
        expect(refused.err).to.contain('the cluster already has 2 keys');
        expect(refused.code).to.equal(1);
        await redis.flushall();
      }
      const { code, out, err } = await run(command);
      expect(err, command).to.equal('');
      expect(shapeOf(out)).to.equal(shapeOf(output));
      expect(code).to.equal(0);
    }
    expect(await redis.mget('a', 'b')).to.deep.equal(['1', '2']);
  });

  it('writes its result into a file for the operator', async () => {
    const file = join(folder, 'result.json');
    await run('rdb backup create ./results', { RDB_RESULT_FILE: file });
    const { backup, bytes } = JSON.parse(readFileSync(file, 'utf8'));
    expect((await run('rdb backup list ./results')).out).to.equal(`${backup}\n`);
    expect(bytes).to.be.above(100);
  });

  it('frees the room of a killed backup before it writes the next one', async () => {
    const killed = join(folder, 'killed/local-2026-01-01T03-00-00Z');
    mkdirSync(killed, { recursive: true });
    writeFileSync(join(killed, 'shard-0.partial'), '');
    const { out } = await run('rdb backup create ./killed --keep 1');
    expect(shapeOf(out)).to.equal('deleted NAME\nNAME: SIZE in FOLDER\n');
    expect(existsSync(killed)).to.equal(false);
  });

  it('does not count a refused key as restored', async () => {
    await redis.set('long', 'x'.repeat(2_000));
    await run('rdb backup create ./refused');
    await redis.del('long');
    const [other] = (await freePorts(1)) as [NodePorts];
    const settings = { RDB_VALUE_BYTES_MAX: '1024' };
    await using _ = await startLocalCluster({ ports: [other], settings });
    const ran = await run(`rdb backup restore ./refused --addresses 127.0.0.1:${other.grpc}`);
    expect(ran.out).to.match(/^2 keys restored/);
    expect(ran.err).to.contain('refused 1 keys, such as long: ERR');
    expect(ran.code).to.equal(1);
  });

  it('fails if a shard loses its only copy during the restore', async () => {
    const name = (await run('rdb backup create ./lost')).out.split(':')[0];
    // A pipe holds the restore at a known point.
    const path = join(folder, `lost/${name}/manifest.json`);
    const manifest = readFileSync(path);
    rmSync(path);
    execFileSync('mkfifo', [path]);
    const others = await freePorts(2);
    await using fragile = await startLocalCluster({
      ports: others,
      replicationFactor: 1,
      shards: 2,
    });
    const restoring = run(
      `rdb backup restore ./lost ${name} --addresses 127.0.0.1:${others[0]?.grpc}`,
    );
    const pipe = await open(path, 'w');
    fragile.nodes[1]?.signal('SIGKILL');
    await pipe.writeFile(manifest).finally(() => pipe.close());
    const { code, err } = await restoring;
    expect(err).to.contain('all nodes with shard 1 have ended');
    expect(code).to.equal(1);
  });

  it('warns of the keys that a smaller cache evicts', async () => {
    const keys = Array.from({ length: 800 }, (_, index) => `cached:${index}`);
    for (const key of keys) await redis.set(key, 'x'.repeat(100_000));
    await run('rdb backup create ./large');
    await redis.del(keys);
    const [other] = (await freePorts(1)) as [NodePorts];
    const settings = {
      RDB_MEMORY_LIMIT: '512Mi',
      RDB_MEMORY_BUDGET_PERCENT: '13',
      RDB_WHEN_FULL: 'EvictLRU',
    };
    await using _ = await startLocalCluster({ ports: [other], settings });
    const ran = await run(`rdb backup restore ./large --addresses 127.0.0.1:${other.grpc}`);
    expect(ran.out, ran.err).to.match(
      /^warning: up to \d+ keys are missing: the cluster has evicted/m,
    );
    expect(ran.code).to.equal(0);
  });

  for (const [whenFull, percent] of [
    ['Refuse', '15'],
    ['EvictLRU', '17'],
  ] as const) {
    it(`fills a cluster (${whenFull}) with long collections, which need more memory in one command`, async () => {
      const element = 'x'.repeat(100_000);
      // A cache gets a stream in one command.
      const entries = whenFull === 'Refuse' ? 100 : 1;
      const keys = ['list', 'hash', 'set', 'zset', 'stream'];
      for (let index = 0; index < 100; index++) {
        await Promise.all([
          redis.rpush('list', element),
          redis.hset('hash', index, element),
          redis.sadd('set', `${index}${element}`),
          redis.zadd('zset', index, `${index}${element}`),
          redis.xadd('stream', 'MAXLEN', entries, '*', 'field', element),
        ]);
      }
      await run(`rdb backup create ./${whenFull}`);
      await redis.del(keys);
      const [other] = (await freePorts(1)) as [NodePorts];
      const settings = {
        RDB_MEMORY_LIMIT: '512Mi',
        RDB_MEMORY_BUDGET_PERCENT: percent,
        RDB_WHEN_FULL: whenFull,
      };
      await using _ = await startLocalCluster({ ports: [other], settings });
      const ran = await run(`rdb backup restore ./${whenFull} --addresses 127.0.0.1:${other.grpc}`);
      expect(ran.code, ran.err).to.equal(0);
      expect(ran.out).not.to.include('warning');
      const restored = new Redis({ port: other.any });
      const lengths = await Promise.all([
        ...[restored.llen('list'), restored.hlen('hash'), restored.scard('set')],
        ...[restored.zcard('zset'), restored.xlen('stream')],
      ]).finally(() => restored.disconnect());
      expect(lengths).to.deep.equal([100, 100, 100, 100, entries]);
    });
  }

  it('encrypts with a key file, which the restore needs', async () => {
    const [, create = ''] = /^(rdb backup create .*--key-file .*)$/m.exec(page) ?? [];
    writeFileSync(join(folder, 'backup.key'), `${'k'.repeat(44)}\n`);
    expect((await run(create)).err).to.equal('');
    const restore = 'rdb backup restore ./backups --replace';
    expect((await run(restore)).err).to.contain('it is encrypted: give its key');
    expect((await run(`${restore} --key-file backup.key`)).out).to.match(/^2 keys restored/);
    await run('rdb backup create ./plain');
    const { err } = await run('rdb backup restore ./plain --replace --key-file backup.key');
    expect(err).to.contain('somebody may have replaced it');
  });
});
