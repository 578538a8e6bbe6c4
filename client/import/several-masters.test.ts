/** Imports a Redis Cluster of two masters. Simulated servers are the source and the target. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RedisConnection } from '../redis/redis-connection.ts';
import type { ClusterWriter } from './cluster-writer.ts';
import { DatabaseMap } from './database-map.ts';
import { ImportReport } from './import-report.ts';
import { findMasters, importMasters } from './import-server.ts';
import { FakeSource } from './testing/fake-source.ts';

const file = readFileSync(join(import.meta.dirname, 'testing', 'redis-6.2.rdb'));
const { signal } = new AbortController();
const common = { databaseMap: new DatabaseMap(), replaces: false, timeoutMs: 10_000 };
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
/** A string as a reply of DUMP: type, length, text, and a footer. */
const dumpOf = (text: string): string =>
  bulk(`\0${String.fromCharCode(text.length)}${text}\x0b\0${'\0'.repeat(8)}`);

describe('an import of several masters', function () {
  this.timeout(30_000);

  const start = (
    text: string,
    {
      masters = [],
      lifetimeMs = -1,
    }: { masters?: readonly FakeSource[]; lifetimeMs?: number } = {},
  ): Promise<FakeSource> => {
    const slots = () =>
      masters.map(({ url }) => {
        const { hostname, port } = new URL(url);
        return `*3\r\n:0\r\n:1\r\n*2\r\n${bulk(hostname)}:${port}\r\n`;
      });
    const answers = (): Readonly<Record<string, string>> => ({
      ...{
        DUMP: dumpOf(text),
        PTTL: `:${lifetimeMs}\r\n`,
        SCAN: `*2\r\n+0\r\n*1\r\n${bulk('key')}`,
      },
      CLUSTER: `*${masters.length}\r\n${slots().join('')}`,
    });
    const answer = ([name = '', section]: readonly string[]): string | undefined =>
      section === 'cluster' ? bulk('cluster_enabled:1') : answers()[name];
    return FakeSource.start({ file, commands: [['SET', 'key', text]], answer });
  };

  async function pausesOf(
    content: string,
    lifetimeMs = -1,
  ): Promise<readonly (readonly string[])[]> {
    await using target = await start('equal');
    const all: FakeSource[] = [];
    await using one = await start('equal', { masters: all });
    await using other = await start(content, { masters: all, lifetimeMs });
    await using entry = await start('', { masters: all });
    all.push(one, other);
    const open = (source: FakeSource) => {
      const { hostname: host, port } = new URL(source.url);
      return { host, port: Number(port) };
    };
    const writer = {
      ...{ write: async () => undefined, settle: async () => undefined },
      valueBytesMax: 1024,
      evictions: { countNewEvictions: async () => 0 },
      connectAgain: () => RedisConnection.open(open(target), { timeoutMs: 10_000, signal }),
    } as unknown as ClusterWriter;
    const options = { ...common, writer, report: new ImportReport() };
    const cutOver = Promise.resolve();
    const masters = await findMasters(open(entry), { timeoutMs: 10_000, signal });
    const error = await importMasters(masters, { ...options, signal, cutOver }).then(
      () => undefined,
      (thrown: Error) => thrown.message,
    );
    const isDifferent = content !== 'equal' && lifetimeMs < 0;
    const expected = 'INVALID: the key "key" in database 0 is different';
    expect(error).to.equal(isDifferent ? expected : undefined);
    return [one, other].map(({ received }) =>
      received.filter((command) => command.includes('PAUSE')),
    );
  }

  it('gives clients of all masters the same time to change', async () => {
    const pauses = Array.from({ length: 2 }, () => 'CLIENT PAUSE 600000 WRITE');
    expect(await pausesOf('equal')).to.deep.equal([pauses, pauses]);
  });

  it('ends at once if the source accepts no replicas', async () => {
    const answers: Readonly<Record<string, string>> = { SCAN: `*2\r\n${bulk('0')}*0\r\n` };
    await using source = await FakeSource.start({
      ...{ file, commands: [], refusesReplicas: true },
      answer: ([name = '']) => answers[name],
    });
    const { hostname: host, port } = new URL(source.url);
    const report = new ImportReport();
    const writer = {
      settle: async () => undefined,
      evictions: { countNewEvictions: async () => 0 },
    } as unknown as ClusterWriter;
    await importMasters([{ host, port: Number(port) }], {
      ...{ ...common, writer, report, signal },
      // Nobody presses Enter.
      cutOver: new Promise(() => {}),
    });
    expect(report.sources[0]?.warning).to.match(/^it accepts no replicas/);
  });

  it('refuses a replica, because a pause there stops no writes', async () => {
    const information = 'role:slave\r\nmaster_host:old\r\nmaster_port:6379\r\n';
    await using source = await FakeSource.start({
      ...{ file, commands: [] },
      answer: ([, section]) => (section === 'replication' ? bulk(information) : undefined),
    });
    const { hostname: host, port } = new URL(source.url);
    const address = { host, port: Number(port) };
    const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(
      (error: Error) => error,
    );
    expect(failure).to.have.property('message').that.contains('a replica of old:6379: import from');
  });

  it('refuses a cluster that lists slots without a working master', async () => {
    const answers: Readonly<Record<string, string>> = {
      cluster: bulk('cluster_enabled:1'),
      INFO: bulk('cluster_state:fail\r\ncluster_slots_fail:4096\r\n'),
      SLOTS: '*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n+127.0.0.1\r\n:1\r\n',
    };
    const answer = ([, word = '']: readonly string[]) => answers[word];
    await using source = await FakeSource.start({ file, commands: [], answer });
    const address = { host: '127.0.0.1', port: Number(new URL(source.url).port) };
    const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(String);
    expect(failure).to.contain('4096 slots without a working master');
  });

  for (const port of [':99999', ':0', ':-1', '+none']) {
    it(`refuses a master whose port is ${port.slice(1)}`, async () => {
      const answers: Readonly<Record<string, string>> = {
        cluster: bulk('cluster_enabled:1'),
        SLOTS: `*1\r\n*3\r\n:0\r\n:16383\r\n*2\r\n+127.0.0.1\r\n${port}\r\n`,
      };
      const answer = ([, word = '']: readonly string[]) => answers[word];
      await using source = await FakeSource.start({ file, commands: [], answer });
      const address = { host: '127.0.0.1', port: Number(new URL(source.url).port) };
      const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(String);
      expect(String(failure)).to.contain('names a master without a valid port');
    });
  }

  for (const host of ['$-1\r\n', bulk('common.example')]) {
    it(`refuses masters that share the host ${JSON.stringify(host)} and a port`, async () => {
      const range = (slot: number): string =>
        `*3\r\n:${slot}\r\n:${slot}\r\n*3\r\n${host}:6379\r\n${bulk(`id${slot}`)}`;
      const answers: Readonly<Record<string, string>> = {
        cluster: bulk('cluster_enabled:1'),
        SLOTS: `*2\r\n${range(0)}${range(1)}`,
      };
      const answer = ([, word = '']: readonly string[]) => answers[word];
      await using source = await FakeSource.start({ file, commands: [], answer });
      const address = { host: '127.0.0.1', port: Number(new URL(source.url).port) };
      const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(String);
      expect(String(failure)).to.contain(":6379 doesn't lead to exactly one master");
    });
  }

  for (const [kind, foreignAnswers] of [
    ['a server without a cluster', { cluster: bulk('cluster_enabled:0') }],
    ['another master', { NODES: bulk('other :0@0 myself,master') }],
  ] as const) {
    it(`refuses an address that leads to ${kind}, before it copies or pauses anything`, async () => {
      const portOf = ({ url }: FakeSource): number => Number(new URL(url).port);
      const answer = ([, word = '']: readonly string[]): string | undefined =>
        ({
          cluster: bulk('cluster_enabled:1'),
          SLOTS: `*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n${bulk('')}:${portOf(foreign)}\r\n+id\r\n`,
        })[word];
      const answers: Readonly<Record<string, string>> = foreignAnswers;
      await using foreign = await FakeSource.start({
        ...{ file, commands: [] },
        answer: (words) => answers[words[1] ?? ''] ?? answer(words),
      });
      await using entry = await FakeSource.start({ file, commands: [], answer });
      const address = { host: '127.0.0.1', port: portOf(entry) };
      const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(String);
      expect(String(failure)).to.contain(`:${portOf(foreign)} doesn't lead to exactly one master`);
    });
  }

  /** The first master has the key `key` in its copy or in its changes. Returns the error of the import. */
  async function importKeyOf(owner: 'first' | 'second', place: 'copy' | 'changes') {
    const emptyFile = Buffer.from('REDIS0004\xff', 'latin1');
    const fileWithKey = Buffer.from('REDIS0004\0\x03key\x03old\xff', 'latin1');
    const addressOf = ({ url }: FakeSource) => ({
      host: '127.0.0.1',
      port: Number(new URL(url).port),
    });
    const range = (slot: number, source: FakeSource): string =>
      `*3\r\n:${slot}\r\n:${slot}\r\n*2\r\n${bulk('')}:${addressOf(source).port}\r\n`;
    const [own, other] = owner === 'first' ? [keyToSlot('key'), 0] : [0, keyToSlot('key')];
    const answer = ([, word = '']: readonly string[]): string | undefined =>
      ({
        cluster: bulk('cluster_enabled:1'),
        SLOTS: `*2\r\n${range(own, first)}${range(other, second)}`,
      })[word];
    await using target = await start('equal');
    await using first = await FakeSource.start({
      file: place === 'copy' ? fileWithKey : emptyFile,
      commands: place === 'copy' ? [] : [['SET', 'key', 'old']],
      answer,
    });
    await using second = await FakeSource.start({ file: emptyFile, commands: [], answer });
    const options = { ...common, report: new ImportReport(), signal };
    const writer = {
      ...{ write: async () => undefined, settle: async () => undefined, valueBytesMax: 1024 },
      evictions: { countNewEvictions: async () => 0 },
      connectAgain: () => RedisConnection.open(addressOf(target), options),
    } as unknown as ClusterWriter;
    const masters = await findMasters(addressOf(first), options);
    const cutOver = Promise.resolve();
    return await importMasters(masters, { ...options, writer, cutOver }).catch(String);
  }

  for (const place of ['copy', 'changes'] as const) {
    it(`fails if a master has a key of another master's slot in its ${place}`, async () => {
      expect(await importKeyOf('first', place)).to.equal(undefined);
      // An empty slot moves without a replicated command, so the key can be a real one.
      expect(String(await importKeyOf('second', place)))
        .to.contain('has a key in the slot 12539')
        .and.not.to.contain('delete');
    });
  }

  it('refuses a cluster without slots', async () => {
    const answers: Readonly<Record<string, string>> = {
      cluster: bulk('cluster_enabled:1'),
      SLOTS: '*0\r\n',
    };
    const answer = ([, word = '']: readonly string[]) => answers[word];
    await using source = await FakeSource.start({ file, commands: [], answer });
    const address = { host: '127.0.0.1', port: Number(new URL(source.url).port) };
    const failure = await findMasters(address, { timeoutMs: 10_000, signal }).catch(String);
    expect(failure).to.contain('no master has a slot');
  });

  it('compares no keys that can expire meanwhile', async () => {
    const [pauses] = await pausesOf('other', 5);
    expect(pauses).to.not.include('CLIENT UNPAUSE');
  });

  it('ends all pauses if one master has a different key', async () => {
    const commands = ['CLIENT PAUSE 600000 WRITE', 'CLIENT UNPAUSE'];
    expect(await pausesOf('other')).to.deep.equal([commands, commands]);
  });

  for (const [moved, message] of [
    ['a slot', 'slots of the source have moved'],
    ['a part of a slot', 'is moving the slot 1'],
    ['an address', "doesn't lead to exactly one master"],
  ] as const) {
    it(`fails if ${moved} has moved to a master that it doesn't follow`, async () => {
      await using target = await start('equal');
      let hasMoved = false;
      const addressOf = ({ url }: FakeSource) => ({
        host: '127.0.0.1',
        port: Number(new URL(url).port),
      });
      const range = (slot: number, id: string): string =>
        `*3\r\n:${slot}\r\n:${slot}\r\n*3\r\n${bulk('')}:${addressOf(source).port}\r\n${bulk(id)}`;
      const nodes = {
        'a slot': 'old :0@0 myself,master',
        'a part of a slot': 'old myself 0-1 [1->-new]',
        'an address': 'old :0@0 master\nnew :0@0 myself,master',
      }[moved];
      const answer = ([, word = '']: readonly string[]): string | undefined =>
        ({
          cluster: bulk('cluster_enabled:1'),
          SLOTS: `*2\r\n${range(0, 'old')}${range(1, hasMoved && moved === 'a slot' ? 'new' : 'old')}`,
          NODES: bulk(hasMoved ? nodes : ''),
        })[word];
      await using source = await FakeSource.start({ file, commands: [['DEL', 'key']], answer });
      const options = { ...common, report: new ImportReport(), signal };
      const writer = {
        ...{ write: async () => undefined, settle: async () => undefined },
        evictions: { countNewEvictions: async () => 0 },
        connectAgain: () => RedisConnection.open(addressOf(target), options),
      } as unknown as ClusterWriter;
      const masters = await findMasters(addressOf(source), options);
      hasMoved = true;
      const failure = await importMasters(masters, {
        ...{ ...options, writer, cutOver: Promise.resolve() },
      }).catch((error: Error) => error);
      expect(String(failure)).to.contain(message).and.to.contain('import again with --flush');
      expect(source.received.at(-1)).to.equal('CLIENT UNPAUSE');
    });
  }

  for (const command of [
    ['FLUSHALL'],
    ['FLUSHDB'],
    ['RESTORE-ASKING', 'key', '0', 'value'],
    ['CLUSTER', 'SYNCSLOTS'],
  ]) {
    it(`stops at ${command[0]}, which would cost keys of other masters`, async () => {
      await using target = await start('equal');
      await using one = await start('equal');
      await using other = await FakeSource.start({
        ...{ file, commands: [command] },
        answer: ([name]) => (name === 'COMMAND' ? `*1\r\n${bulk('key')}` : undefined),
      });
      const addressOf = ({ url }: FakeSource) => ({
        host: '127.0.0.1',
        port: Number(new URL(url).port),
      });
      const options = { ...common, report: new ImportReport(), signal };
      const writer = {
        ...{ write: async () => undefined, settle: async () => undefined },
        evictions: { countNewEvictions: async () => 0 },
        connectAgain: () => RedisConnection.open(addressOf(target), options),
      } as unknown as ClusterWriter;
      const failure = await importMasters([one, other].map(addressOf), {
        ...{ ...options, writer, cutOver: Promise.resolve() },
      }).catch((error: Error) => error);
      expect(String(failure)).to.contain(`has executed ${command[0]}`);
      expect(target.received.filter((text) => text.startsWith('FLUSH'))).to.deep.equal([]);
    });
  }
});
