/** Imports with `--database-offset` into a cluster of local processes. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { databases } from './limits.ts';
import { FakeSource, type FakeSourceOptions } from './testing/fake-source.ts';
import { ImportTarget } from './testing/import-target.ts';

/** Short strings by their keys, for each database. */
type Data = Readonly<Record<number, Readonly<Record<string, string>>>>;

// These texts have one byte in each character.
const stringOf = (text: string): string => String.fromCharCode(text.length) + text;
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const fileWith = (body: string): Buffer =>
  Buffer.from(`REDIS0009${body}\xff${'\0'.repeat(8)}`, 'latin1');

function fileOf(data: Data): Buffer {
  const parts = Object.entries(data).flatMap(([database, keys]) => [
    `\xfe${String.fromCharCode(Number(database))}`,
    ...Object.entries(keys).map(([key, value]) => `\0${stringOf(key)}${stringOf(value)}`),
  ]);
  return fileWith(parts.join(''));
}

interface Source extends Partial<Omit<FakeSourceOptions, 'commands'>> {
  /** The data of the first copy. */
  readonly first?: Data;
  /** Commas separate the later commands. */
  readonly changes?: string;
  /** The data after the changes. Reads get it from the database that they have selected. */
  readonly last: Data;
}

function startSource({ first = {}, changes, last, ...options }: Source): Promise<FakeSource> {
  let selected = 0;
  const keyspace = Object.keys(last).map((database) => `db${database}:keys=1\r\n`);
  const answer = ([name, word = '']: readonly string[]): string | undefined => {
    if (name === 'SELECT') selected = Number(word);
    const keys = Object.keys(last[selected] ?? {});
    const value = last[selected]?.[word];
    if (name === 'SCAN') return `*2\r\n+0\r\n*${keys.length}\r\n${keys.map(bulk).join('')}`;
    if (name === 'PTTL') return value === undefined ? ':-2\r\n' : ':-1\r\n';
    if (name !== 'DUMP') return word === 'keyspace' ? bulk(keyspace.join('')) : undefined;
    return value === undefined ? '$-1\r\n' : bulk(`\0${stringOf(value)}\x0b${'\0'.repeat(9)}`);
  };
  const commands = changes?.split(', ').map((command) => command.split(' ')) ?? [];
  return FakeSource.start({
    ...{ file: fileOf(first), commands, ...options },
    answer: (words) => options.answer?.(words) ?? answer(words),
  });
}

describe('rdb import with --database-offset', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let target: ImportTarget;
  const offset = ['--database-offset', '1'];
  const beyondLast = 'missing in database 15 of the source (16 in the cluster): "far"';

  before(async () => {
    const ports = await freePorts(1);
    cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    target = await ImportTarget.connect(ports[0] as NodePorts);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function readCluster(): Promise<Data> {
    const data: Record<number, Data[number]> = {};
    for (let database = 0; database < databases; database++) {
      await target.redis.call('SELECT', database);
      for (const key of (await target.redis.call('KEYS', '*')) as Buffer[]) {
        const value = String(await target.redis.call('GET', key));
        data[database] = { ...data[database], [String(key)]: value };
      }
    }
    return data;
  }

  async function importServer(options: Source, args = ['--flush']) {
    await using source = await startSource(options);
    const ran = await target.rdb(['import', source.url, ...offset, ...args], [Buffer.from('\n')]);
    return { ...ran, received: source.received };
  }

  async function expectImport(options: Source, expected: Data, args?: string[]) {
    const ran = await importServer(options, args);
    expect(ran.code, ran.err).to.equal(exitCodes.ok);
    expect(await readCluster()).to.deep.equal(expected);
    return ran;
  }

  it('shifts the databases of a file, and reports keys beyond the last one', async () => {
    const file = fileOf({ 0: { a: '0' }, 1: { a: '1' }, 14: { a: '14' }, 15: { far: '15' } });
    const { code, out, err } = await target.rdb(['import', '-', '--flush', ...offset], [file]);
    expect(await readCluster()).to.deep.equal({ 1: { a: '0' }, 2: { a: '1' }, 15: { a: '14' } });
    expect(err).to.contain(beyondLast).and.contain('must be from 0 to 15 in the cluster');
    expect([code, out]).to.deep.equal([exitCodes.failed, '3 keys imported\n']);
  });

  it('warns that the advised --flush would delete the keys that --replace keeps', async () => {
    const warning = '--flush would delete the keys of all databases';
    const failing = { changes: 'EVAL script 0', last: {} };
    const flushed = await importServer(failing);
    expect(flushed.err).to.contain('again with --flush').and.not.contain(warning);
    const live = await importServer(failing, ['--replace']);
    expect(live.err).to.contain('again with --flush').and.contain(warning);
    const appendOnly = [fileOf({}), Buffer.from('*1\r\n$4\r\nPING\r\n')];
    const file = await target.rdb(['import', '-', '--replace', ...offset], appendOnly);
    expect(file.err).to.contain('with --flush').and.contain(warning);
  });

  it('refuses a URL with a database, which neither selects nor shifts one', async () => {
    const { code, err } = await target.rdb(['import', 'redis://127.0.0.1:1/2']);
    expect(err).to.contain('an import copies all databases');
    expect(code).to.equal(exitCodes.usage);
  });

  it('prints what docs/migration.md shows', async () => {
    const page = readFileSync(join(import.meta.dirname, '../../docs/migration.md'), 'utf8');
    const [, option = '', shown] = /\$ rdb import dump.rdb (--.*)\n([\s\S]*?)```/.exec(page) ?? [];
    const keys = { a: '1', b: '2', c: '3' };
    await target.redis.call('FLUSHALL');
    const { out } = await target.rdb(['import', '-', ...option.split(' ')], [fileOf({ 0: keys })]);
    expect([out, await readCluster()]).to.deep.equal([shown, { 1: keys }]);
  });

  it('refuses a wrong offset before it deletes keys', async () => {
    await target.rdb(['import', '-', '--flush'], [fileOf({ 0: { kept: '1' } })]);
    for (const value of ['-1', '16', '1.5', 'one', '']) {
      const args = ['import', '-', '--flush', '--database-offset', value];
      const { code, err } = await target.rdb(args, [fileOf({})]);
      expect(err).to.contain('--database-offset must be a whole number from 0 to 15');
      expect(code).to.equal(exitCodes.usage);
    }
    expect(await readCluster()).to.deep.equal({ 0: { kept: '1' } });
  });

  it('removes a refused key from the shifted database only', async () => {
    await target.rdb(['import', '-', '--flush'], [fileOf({ 0: { big: '0' }, 1: { big: '1' } })]);
    const file = fileWith(`\0\x03big\x80\x02\0\0\0${'x'.repeat(2 ** 25)}`);
    const { err } = await target.rdb(['import', '-', '--replace', ...offset], [file]);
    expect(err).to.contain('missing in database 0 of the source (1 in the cluster): "big"');
    expect(await readCluster()).to.deep.equal({ 0: { big: '0' } });
  });

  it('follows SELECT and FLUSHDB, and compares the right databases', async () => {
    const { out } = await expectImport(
      {
        first: { 0: { a: '1' }, 1: { old: '1' } },
        changes: 'INCR a, SELECT 1, FLUSHDB, SET a 7, SELECT 15, FLUSHDB, SELECT 0, INCR a',
        last: { 0: { a: '3' }, 1: { a: '7' } },
      },
      { 1: { a: '3' }, 2: { a: '7' } },
    );
    expect(out).to.contain('2 random keys are equal');
  });

  it('copies the keys of MOVE and COPY from the databases of the source', async () => {
    await expectImport(
      {
        first: { 0: { a: 'moved', b: 'copied' } },
        changes: 'MOVE a 1, COPY b c DB 2, COPY b d',
        last: { 0: { b: 'copied', d: 'copied' }, 1: { a: 'moved' }, 2: { c: 'copied' } },
      },
      { 1: { b: 'copied', d: 'copied' }, 2: { a: 'moved' }, 3: { c: 'copied' } },
    );
  });

  it('executes commands on several slots, because their database is in one shard', async () => {
    const source = { first: { 0: { a: '1' } }, changes: 'RENAME a b', last: { 0: { b: '1' } } };
    const { received } = await expectImport(source, { 1: { b: '1' } });
    expect(received).to.not.include('MULTI');
  });

  it('copies a key again that has expired in the cluster, or whose fields can expire', async () => {
    const expiredKey = `\xfc\x01${'\0'.repeat(7)}\0\x01a\x011`;
    const hash = `\x16\x01h\x01\x01f\x011${'\0'.repeat(5)}\x01\0\0`;
    const file = fileWith(expiredKey + hash).fill('VALKEY080', 0, 9);
    const keys = { a: 'copied', h: 'copied' };
    await expectImport({ file, changes: 'PERSIST a, HSET h f 2', last: { 0: keys } }, { 1: keys });
  });

  it('only replaces keys of the shifted databases', async () => {
    const earlier = fileOf({ 0: { a: 'kept', b: 'kept' }, 1: { a: 'old', b: '5', c: 'kept' } });
    await target.rdb(['import', '-', '--flush'], [earlier]);
    await expectImport(
      { first: { 0: { a: 'new' } }, changes: 'INCR b', last: { 0: { a: 'new', b: '1' } } },
      { 0: { a: 'kept', b: 'kept' }, 1: { a: 'new', b: '1', c: 'kept' } },
      ['--replace'],
    );
  });

  it('reports later keys beyond the last database, until they leave it', async () => {
    const { err } = await expectImport(
      {
        first: { 15: { back: '1' } },
        changes: 'SELECT 15, SET far 1, MOVE back 0',
        last: { 0: { back: '1' }, 15: { far: '1' } },
      },
      { 1: { back: '1' } },
      ['--flush', '--accept-missing'],
    );
    expect(err).to.contain(beyondLast).and.not.contain('"back"');
  });

  it('names both numbers of the database if a key is different', async () => {
    const { err } = await importServer({ first: { 0: { a: '1' } }, last: { 0: { a: '2' } } });
    expect(err).to.contain('"a" in database 0 of the source (1 in the cluster) is different');
  });

  it('shifts the databases of a server that accepts no replicas', async () => {
    const last = { 0: { a: '0' }, 1: { a: '1' }, 15: { far: '15' } };
    const { err } = await importServer({ last, refusesReplicas: true });
    expect(await readCluster()).to.deep.equal({ 1: { a: '0' }, 2: { a: '1' } });
    expect(err).to.contain(beyondLast);
  });

  it('joins all masters of a Redis Cluster in one database', async () => {
    const startMaster = (key: string) =>
      startSource({
        first: { 0: { [key]: '1' } },
        changes: `SELECT 0, COPY ${key} {${key}}2`,
        last: { 0: { [key]: '1', [`{${key}}2`]: '1' } },
        answer: ([, word]) => {
          if (word === 'cluster') return '+cluster_enabled:1\r\n';
          return word === 'SLOTS' ? `*2\r\n${[one, other].map(describeRange).join('')}` : undefined;
        },
      });
    const describeRange = ({ url }: FakeSource): string =>
      `*3\r\n:0\r\n:1\r\n*2\r\n+127.0.0.1\r\n:${new URL(url).port}\r\n`;
    await using one: FakeSource = await startMaster('a');
    await using other: FakeSource = await startMaster('b');
    const { code, err } = await target.rdb(['import', one.url, '--flush', '--cut-over', ...offset]);
    expect(code, err).to.equal(exitCodes.ok);
    expect(await readCluster()).to.deep.equal({ 1: { a: '1', b: '1', '{a}2': '1', '{b}2': '1' } });
    // A Redis Cluster refuses other databases.
    expect([...one.received, ...other.received]).to.not.include('SELECT 1');
  });
});
