/** Imports RDB files of real servers into a cluster of local processes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { setTimeout as wait } from 'node:timers/promises';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import {
  encodeNumber,
  encodeStreamNode,
  encodeString,
} from '@r-db/node/engine/testing/dump-payload.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { ImportTarget } from './testing/import-target.ts';
import { readCommand, sampleCommands, sampleKeys, servers } from './testing/sample-data.ts';

const folder = join(import.meta.dirname, 'testing');
const file62 = readFileSync(join(folder, 'redis-6.2.rdb'));

describe('rdb import of a file', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let target: ImportTarget;
  let redis: ImportTarget['redis'];
  const rdb: ImportTarget['rdb'] = (...given) => target.rdb(...given);

  before(async () => {
    const ports = await freePorts(1);
    cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    target = await ImportTarget.connect(ports[0] as NodePorts);
    ({ redis } = target);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  for (const server of servers) {
    it(`writes all keys of ${server}`, async () => {
      const file = join(folder, `${server}.rdb`);
      const { out, err } = await rdb(['import', file, '--flush', '--output', 'json']);
      expect(err).to.equal('');
      const { keys, expiredKeys, problems } = JSON.parse(out);
      expect(expiredKeys).to.equal(1);
      // Also a stream, and two hashes whose fields expire.
      expect(keys).to.equal(sampleKeys.length + 3);
      const functions = { reason: 'a library of functions (FCALL)', count: 1 };
      expect(problems).to.deep.equal(server === 'redis-6.2' ? [] : [functions]);
      // The same commands create all values again, in other databases.
      const copyOf = (database: number): number => database / 3 + 7;
      for (const { database, words } of sampleCommands) {
        await redis.call('SELECT', copyOf(database));
        await redis.call(...words);
      }
      for (const { database, key, type } of sampleKeys) {
        const read = async (from: number): Promise<unknown> => {
          await redis.call('SELECT', from);
          const value = await redis.call(...readCommand(key, type));
          const isOrdered = type !== 'SADD' && type !== 'HSET';
          return [isOrdered ? value : sorted(value), await redis.call('PEXPIRETIME', key)];
        };
        expect(await read(database), `${key}`).to.deep.equal(await read(copyOf(database)));
      }
    });
  }

  it('prints what docs/migration.md shows', async () => {
    const page = readFileSync(join(import.meta.dirname, '../../docs/migration.md'), 'utf8');
    const [, output] = /\$ rdb import dump.rdb\n([\s\S]*?)```/.exec(page) ?? [];
    await redis.call('FLUSHALL');
    expect((await rdb(['import', join(folder, 'redis-6.2.rdb')])).out).to.equal(output);
  });

  it('keeps each digit of the highest expiry', async () => {
    const file = `REDIS0009\xfc${'\xff'.repeat(7)}\x7f\0\x01k\x01v\xff${'\0'.repeat(8)}`;
    const { err } = await rdb(['import', '-', '--flush'], [Buffer.from(file, 'latin1')]);
    expect(err).to.equal('');
    await redis.call('SELECT', 0);
    expect(await redis.call('PEXPIRETIME', 'k')).to.equal(2n ** 63n - 1n);
  });

  it('writes a stream that is too long for RESTORE', async () => {
    await redis.call('SELECT', 0);
    await redis.call('SET', 'long', 'old');
    expect((await rdb(['import', '-', '--replace'], longStreamFile())).err).to.equal('');
    const read = async (line: string) => String(await redis.call(...line.split(' ')));
    expect(await read('XINFO STREAM long')).to.match(
      /^length,21,.*last-generated-id,30-18446744073709551615,max-deleted-entry-id,25-0,entries-added,40,/,
    );
    expect((await read('XRANGE long 20 +')).replace(/n+/, 'n')).to.equal('20-0,n,19,21-0,a,b,c,d');
    expect(await read('XINFO GROUPS long')).to.contain('last-delivered-id,3-0,entries-read,,');
    expect(await read('XPENDING long group - + 9')).to.match(/^2-0,me,\d{13},7$/);
    expect(await redis.call('PEXPIRETIME', 'long')).to.equal(2n ** 63n - 1n);
  });

  it('reports a long stream whose groups are too long, and continues', async () => {
    for (const bytes of [1_100_000, 3_000_000]) {
      const { out, err } = await rdb(
        ['import', '-', '--flush'],
        longStreamFile({ consumer: 'c'.repeat(bytes) }),
      );
      expect(err).to.contain('groups');
      expect(out).to.contain('1 keys imported');
    }
  });

  it('reports and removes a stream with a value that no command can have', async () => {
    const file = longStreamFile({ value: 'x'.repeat(18_000_000) });
    expect((await rdb(['import', '-', '--flush'], file)).err).to.contain('longer than 1 MiB');
    expect(String(await redis.call('KEYS', '*'))).to.equal('k');
  });

  it('reads standard input', async () => {
    const { code, out } = await rdb(
      ['import', '-', '--flush'],
      [file62.subarray(0, 50), file62.subarray(50)],
    );
    expect(out).to.match(/^\d+ keys imported\n1 keys had expired\n$/);
    expect(code).to.be.oneOf([exitCodes.ok, exitCodes.failed]);
  });

  it('writes into a cluster with keys only if an option allows that', async () => {
    await redis.call('SELECT', 0);
    await redis.call('FLUSHALL');
    await redis.call('SET', 'kept', '1');
    await redis.call('SADD', 'set', 'old');
    const refused = await rdb(['import', '-'], [file62]);
    expect(refused.err).to.contain('already has 2 keys').and.not.contain('changed keys');
    expect(refused.code).to.equal(exitCodes.failed);
    await rdb(['import', '-', '--replace'], [file62]);
    expect(sorted(await redis.call('SMEMBERS', 'set'))).to.deep.equal(['3', 'a', 'b']);
    expect(`${await redis.call('GET', 'kept')}`).to.equal('1');
    await rdb(['import', '-', '--flush'], [file62]);
    expect(await redis.call('EXISTS', 'kept')).to.equal(0);
  });

  it('deletes no keys before it has found a source', async () => {
    await redis.call('SELECT', 0);
    await redis.call('SET', 'kept', '1');
    const [port] = (await freePorts(1)) as [NodePorts];
    const sources = ['-', join(folder, 'sample-data.ts'), `redis://127.0.0.1:${port.any}`];
    for (const source of sources) {
      const { code } = await rdb(['import', source, '--flush']);
      expect(code, source).to.not.equal(exitCodes.ok);
      expect(await redis.call('EXISTS', 'kept'), source).to.equal(1);
    }
  });

  it('fails for an append-only file, whose later writes are missing', async () => {
    const run = (property: string, rest: string) => {
      const chunks = [`REDIS0009${property}\0\x01k\x03old\xff${'\0'.repeat(8)}`, rest];
      return rdb(
        ['import', '-', '--flush'],
        chunks.map((text) => Buffer.from(text, 'latin1')),
      );
    };
    const whole = await run('', '*2\r\n$3\r\nDEL\r\n$1\r\nk\r\n');
    const base = await run('\xfa\x08aof-base\xc0\x01', '');
    for (const { code, err } of [whole, base]) {
      expect(err).to.contain('append-only file');
      expect(code).to.equal(exitCodes.failed);
    }
    const withEndMark = await run('\xfa\x08aof-base\xc0\0', '5e'.repeat(20));
    expect(withEndMark.code).to.equal(exitCodes.ok);
  });

  it('does not call a file damaged if its server was receiving slots', async () => {
    const file = Buffer.from(`VALKEY080\xf3\x28${'a'.repeat(40)}`, 'latin1');
    const { code, err } = await rdb(['import', '-', '--flush'], [file]);
    expect(err).to.contain('was receiving slots').and.not.contain('damaged');
    expect(code).to.equal(exitCodes.failed);
  });

  it('does not mistake the metadata of a Redis module for slots', async () => {
    const file = Buffer.from('REDIS0013\xf3\x01', 'latin1');
    const { code, err } = await rdb(['import', '-', '--flush'], [file]);
    expect(err)
      .to.contain('metadata of a module')
      .and.not.match(/damaged|slots/);
    expect(code).to.equal(exitCodes.failed);
  });

  for (const [state, keys] of [
    ['waits for input', 1],
    ['has read many keys', 300_000],
  ] as const) {
    it(`ends at an interruption while it ${state}`, async () => {
      await redis.call('SELECT', 0);
      await redis.call('FLUSHALL');
      const entries = Array.from({ length: keys }, (_, index) => `\0\x07${1e6 + index}\x01v`);
      const input = new PassThrough();
      input.write(`REDIS0011${entries.join('')}`, 'latin1');
      const running = rdb(['import', '-'], input);
      while ((await redis.call('DBSIZE')) === 0) await wait(1);
      target.interrupt();
      expect((await running).code).to.equal(exitCodes.interrupted);
      expect(await redis.call('DBSIZE')).to.be.below(250_000);
    });
  }

  it('names the position of damage, and wrong arguments', async () => {
    const cut = await rdb(['import', '-', '--flush'], [file62.subarray(0, 60_000)]);
    expect(cut.err).to.match(/standard input is damaged at byte \d+: .* ends at byte 60000/);
    expect(cut.err).to.contain('can already have changed keys');
    expect(cut.code).to.equal(exitCodes.failed);
    const text = await rdb(['import', join(folder, 'sample-data.ts'), '--flush']);
    expect(text.err).to.contain('this is no RDB file');
    const absent = await rdb(['import', 'absent.rdb']);
    expect(absent.err).to.contain('can\'t read "absent.rdb"');
    expect(absent.code).to.equal(exitCodes.usage);
  });
});

/** A stream and a string. The file is short, because the entries share their long field. */
function longStreamFile({ consumer = 'me', value = 'd' } = {}): Buffer[] {
  const field = 'n'.repeat(900_000);
  const pendingId = Buffer.alloc(16).fill(2, 7, 8);
  const time = Buffer.alloc(8);
  return [
    Buffer.from(`REDIS0011\xfc${'\xff'.repeat(7)}\x7f\x15\x04long\x02`, 'latin1'),
    encodeStreamNode(Array.from({ length: 20 }, (_, at) => [at + 1, field, at])),
    encodeStreamNode([[21, 'a', 'b', 'c', value]]),
    ...[21, 30, -1, 1, 0, 25, 0, 40, 1].map(encodeNumber),
    ...[encodeString('group'), ...[3, 0, -1, 1].map(encodeNumber)],
    ...[pendingId, time, encodeNumber(7), encodeNumber(1)],
    ...[encodeString(consumer), time, time, encodeNumber(1), pendingId],
    Buffer.from(`\0\x01k\x01v\xff${'\0'.repeat(8)}`, 'latin1'),
  ];
}

const sorted = (reply: unknown): string[] => (reply as Buffer[]).map(String).sort();
