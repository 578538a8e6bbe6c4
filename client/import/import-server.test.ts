/** Follows a server that sends its changes, and lets a cluster of local processes take over. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { makeAuthority } from '@r-db/node/server/testing/make-certificate.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import type { Words } from '../redis/command-buffer.ts';
import { FakeSource } from './testing/fake-source.ts';
import { ImportTarget } from './testing/import-target.ts';

const file = readFileSync(join(import.meta.dirname, 'testing', 'valkey-9.1.rdb'));
/** The file has a library of functions. */
const takeOver = ['--cut-over', '--flush', '--accept-missing'];

/** The string "copied" as a reply of DUMP: type, length, text, and a footer that an import ignores. */
const dumped = `$18\r\n\0\x06copied\x0b\0${'\0'.repeat(8)}\r\n`;

const endlessReply = '$1000000\r\n';

const changes: readonly Words[] = [
  ['SELECT', 0],
  ['SET', 'text', 'changed'],
  ['MULTI'],
  ['INCR', 'integer:8'],
  ['DEL', 'set', 'set:16'],
  ['EXEC'],
  ['PING'],
  ['SELECT', 5],
  ['RPUSH', 'queue', 'a', 'b'],
  ['SELECT', 0],
  // These keys are in several slots, so the cluster gets a copy of the changed one, which contains the next change.
  ['GEOSEARCHSTORE', 'place', 'text', 'FROMLONLAT', 0, 0, 'BYRADIUS', 1, 'km'],
  ['APPEND', 'place', ' twice'],
  ['SET', 'last', 1],
];

const answers: Readonly<Record<string, string>> = {
  COMMAND: '*1\r\n$5\r\nplace\r\n',
  DUMP: dumped,
  PTTL: ':-1\r\n',
  SCAN: '*2\r\n+0\r\n*1\r\n$5\r\nplace\r\n',
};

describe('rdb import of a live server', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let target: ImportTarget;

  before(async () => {
    const ports = await freePorts(2);
    cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    target = await ImportTarget.connect(ports[0] as NodePorts);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  async function expectChanges(): Promise<void> {
    const { redis } = target;
    await redis.call('SELECT', 0);
    const values = await Promise.all(
      ['text', 'integer:8', 'set', 'place', 'last', 'compressed'].map(async (key) => {
        const type = await redis.call('TYPE', key);
        return type === 'string' ? String(await redis.call('GET', key)) : type;
      }),
    );
    expect(values).to.deep.equal(['changed', '-6', 'none', 'copied', '1', 'ab'.repeat(5_000)]);
    await redis.call('SELECT', 5);
    expect(await redis.call('LLEN', 'queue')).to.equal(2);
  }

  it('applies all changes, and pauses writes at the source', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '']) => answers[name],
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    const page = readFileSync(join(import.meta.dirname, '../../docs/migration.md'), 'utf8');
    const [, shown] = /\$ rdb import redis:.*\n([\s\S]*?)```/.exec(page) ?? [];
    expect(ran.out.replaceAll(new URL(source.url).host, 'old-redis:6379')).to.equal(shown);
    expect(ran.code).to.equal(exitCodes.ok);
    expect(source.received).to.not.include('RANDOMKEY');
    expect(source.received).to.include('CLIENT PAUSE 600000 WRITE');
    expect(source.received).to.not.include('CLIENT UNPAUSE');
    await expectChanges();
  });

  it('warns that Sentinels can end the pause, if the source shows that it has some', async () => {
    for (const [reply, warns] of [
      ['*2\r\n+channel\r\n:3\r\n', true],
      ['*2\r\n+channel\r\n:0\r\n', false],
      ['-NOPERM no permissions\r\n', false],
    ] as const) {
      await using source = await FakeSource.start({
        ...{ file, commands: changes },
        answer: ([name = '']) => (name === 'PUBSUB' ? reply : answers[name]),
      });
      const ran = await target.rdb(['import', source.url, ...takeOver]);
      expect(ran.err.includes('down-after-milliseconds'), reply).to.equal(warns);
      await expectChanges();
    }
  });

  for (const junk of ['<html>\r\n', '-ERR gone\r\n', '*0\r\n', '*2\r\n$3\r\nDEL\r\n$-1\r\n']) {
    it(`fails without a pause if the source replicates ${JSON.stringify(junk)}`, async () => {
      await using source = await FakeSource.start({
        file,
        commands: [],
        junk,
        answer: () => undefined,
      });
      const ran = await target.rdb(['import', source.url, ...takeOver]);
      expect(ran.err).to.contain('has sent something other than a command');
      expect(source.received.join()).to.not.contain('PAUSE');
    });
  }

  it('fails without a pause if the source has restarted since its copy', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [] },
      answer: ([, section]) => {
        const text = 'master_replid:other\r\nmaster_repl_offset:0';
        return section === 'replication' ? `$${text.length}\r\n${text}\r\n` : undefined;
      },
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.err).to.contain('is no longer the server that has sent the copy');
    expect(source.received.join()).to.not.contain('PAUSE');
  });

  for (const [later, code] of [
    ['main,10.0.0.2,6379,4', exitCodes.failed],
    ['main,10.0.0.2,6379,2', exitCodes.ok],
    ['other,10.0.0.1,6379,9', exitCodes.ok],
  ] as const) {
    it(`ends with ${code} if a Sentinel announces ${later} after epoch 3`, async () => {
      const commands = ['main,10.0.0.1,6379,3', later].map((master) => {
        return ['PUBLISH', '__sentinel__:hello', `10.0.0.9,26379,id,9,${master}`];
      });
      await using source = await FakeSource.start({ file, commands, answer: () => undefined });
      const ran = await target.rdb(['import', source.url, ...takeOver]);
      expect(ran.code, ran.err).to.equal(code);
    });
  }

  it('copies the key of a command with 200,000 words', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [['SADD', 'place', ...Array(200_000).keys()]] },
      answer: ([name = '']) => answers[name],
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.out).to.contain('1 random keys are equal');
  });

  it('waits for a long script before it copies a key', async () => {
    const busy = new Set(['COMMAND']);
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '']) => (busy.delete(name) ? '-BUSY script\r\n' : answers[name]),
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.code, ran.err).to.equal(exitCodes.ok);
    await expectChanges();
  });

  it('ends the pause if a connection stays silent', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [] },
      answer: ([name]) => (name === 'SCAN' ? endlessReply : undefined),
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.err).to.contain('no answer for 30 s');
    expect(source.received).to.include('CLIENT UNPAUSE');
  });

  it('ends the pause if its terminal hangs up', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [] },
      answer: ([name]) => (name === 'SCAN' ? endlessReply : undefined),
    });
    const cli = join(import.meta.dirname, '../cli/rdb.ts');
    const child = spawn(process.execPath, [cli, 'import', source.url, ...takeOver], {
      env: { RDB_ADDRESSES: `127.0.0.1:${cluster.ports[0]?.grpc}` },
    });
    const ended = once(child, 'exit');
    while (!source.received.join().includes('SCAN') && child.exitCode === null) {
      await setTimeout(50);
    }
    for (const stream of [child.stdout, child.stderr]) stream.destroy();
    child.kill('SIGHUP');
    expect(await ended).to.deep.equal([exitCodes.interrupted, null]);
    expect(source.received).to.include('CLIENT UNPAUSE');
  });

  it('continues if the source closes idle connections during the copy', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: changes, closesIdle: true },
      answer: ([name = '']) => answers[name],
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.code, ran.err).to.equal(exitCodes.ok);
    await expectChanges();
  });

  it('fails without a pause if a shard has lost its only copy meanwhile', async () => {
    const ports = await freePorts(2);
    await using fragile = await startLocalCluster({ ports, replicationFactor: 1, shards: 2 });
    await using other = await ImportTarget.connect(ports[0] as NodePorts);
    await using source = await FakeSource.start({ file, commands: [], answer: () => undefined });
    async function* orderAfterLoss(): AsyncGenerator<Buffer> {
      const countQuestions = () =>
        source.received.filter((one) => one === 'INFO replication').length;
      while (countQuestions() < 2) await setTimeout(50);
      fragile.nodes[1]?.signal('SIGKILL');
      while (fragile.shard(1).generation === 1) await setTimeout(50);
      yield Buffer.from('accept-missing\n');
    }
    const ran = await other.rdb(['import', source.url], orderAfterLoss());
    expect(ran.err).to.contain('all nodes with shard 1 have ended');
    expect(source.received.join()).to.not.contain('PAUSE');
  });

  it('waits for a long script, and pauses nothing while writes are missing', async () => {
    let questions = 0;
    const ahead = '+master_repl_offset:9999\r\n';
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '', section]) => {
        if (section !== 'replication') return answers[name];
        return [ahead, '-BUSY\r\n', ahead, ahead, ahead, ahead][questions++] ?? '-ERR gone\r\n';
      },
    });
    expect((await target.rdb(['import', source.url, ...takeOver])).err).to.contain('ERR gone');
    expect(source.received.join()).to.not.contain('PAUSE');
  });

  it('does not take a busy source for one that accepts no replicas', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '']) => (name === 'REPLCONF' ? '-BUSY with a script\r\n' : answers[name]),
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.err).to.contain('BUSY with a script');
  });

  for (const refusals of [2, Number.POSITIVE_INFINITY]) {
    it(`${refusals === 2 ? 'retries' : 'reports'} the end of a pause that has failed`, async () => {
      let attempts = 0;
      await using source = await FakeSource.start({
        ...{ file, commands: changes },
        answer: ([name = '', verb]) => {
          const fails = name === 'SCAN' || (verb === 'UNPAUSE' && ++attempts <= refusals);
          return fails ? '-BUSY\r\n' : answers[name];
        },
      });
      const ran = await target.rdb(['import', source.url, ...takeOver]);
      expect(attempts).to.be.at.least(3);
      expect(ran.err.includes('send CLIENT UNPAUSE'), ran.err).to.equal(refusals > 2);
    });
  }

  it('continues behind the last command after the connection broke', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: changes, breakAfter: 100 },
      answer: ([name = '']) => answers[name],
    });
    const variables = { RDB_IMPORT_URL: source.url };
    await target.rdb(['import', '--flush'], [Buffer.from('accept-missing\n')], variables);
    expect(source.received.filter((command) => command.startsWith('PSYNC'))).to.have.length(2);
    await expectChanges();
  });

  it('asks for the newest format of Valkey, and continues if the source is Redis', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '', option]) =>
        option === 'version' ? '-ERR Unrecognized REPLCONF option: version\r\n' : answers[name],
    });
    await target.rdb(['import', source.url, ...takeOver]);
    expect(source.received).to.include('REPLCONF version 9.1.0');
    await expectChanges();
  });

  it('reports a connection that ends before, in or behind the file', async () => {
    for (const breakCopyAfter of [0, 1_000, -1]) {
      await using source = await FakeSource.start({
        ...{ file, commands: [], breakCopyAfter },
        answer: ([name = '']) => answers[name],
      });
      const ran = await target.rdb(['import', source.url, ...takeOver]);
      expect(ran.err).to.contain('ended during the copy');
      expect(ran.code).to.equal(exitCodes.failed);
    }
  });

  it('shows its progress, and waits for an order in a file, as on Kubernetes', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-order-'));
    const order = join(folder, 'cut-over');
    writeFileSync(order, 'true');
    const [free] = (await freePorts(1)) as [NodePorts];
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '']) => answers[name],
    });
    const running = target.rdb(['import', '--flush'], [], {
      RDB_IMPORT_URL: source.url,
      RDB_IMPORT_CUT_OVER_FILE: order,
      RDB_IMPORT_PROGRESS_PORT: `${free.any}`,
    });
    const readPhase = async (): Promise<unknown> => {
      const response = await fetch(`http://127.0.0.1:${free.any}/`).catch(() => undefined);
      return ((await response?.json()) as { readonly phase?: string } | undefined)?.phase;
    };
    while ((await readPhase()) !== 'DataMissing') await setTimeout(20);
    expect(source.received).to.not.include('CLIENT PAUSE 600000 WRITE');
    writeFileSync(order, 'accept-missing');
    await running;
    expect(source.received).to.include('CLIENT PAUSE 600000 WRITE');
    rmSync(folder, { recursive: true });
    await expectChanges();
  });

  it('uses TLS with the issuer of the source, which is not that of the cluster', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'rdb-import-'));
    const authority = makeAuthority();
    const issuer = join(folder, 'ca.crt');
    writeFileSync(issuer, authority.certificate);
    const { certificate: cert, key } = authority.issue('source');
    const answer = ([name = '']: readonly string[]) => answers[name];
    await using source = await FakeSource.start({
      file,
      commands: changes,
      answer,
      tls: { cert, key },
    });
    const args = ['import', source.url, ...takeOver];
    expect((await target.rdb(args)).err).to.contain("can't connect to 127.0.0.1");
    await target.rdb(args, [], { RDB_IMPORT_CA: issuer });
    await expectChanges();
    rmSync(folder, { recursive: true });
  });

  it('copies a key with the highest expiry, although the clock of the source is behind', async () => {
    const highest = 2n ** 63n - 1n;
    const lifetime = `:${highest - BigInt(Date.now() - 1_000)}\r\n`;
    await using source = await FakeSource.start({
      ...{ file, commands: changes },
      answer: ([name = '']) => (name === 'PTTL' ? lifetime : answers[name]),
    });
    await target.rdb(['import', source.url, ...takeOver]);
    await target.redis.call('SELECT', 0);
    expect(await target.redis.call('PEXPIRETIME', 'place')).to.equal(highest);
  });

  it('fails if it should take over, but the source accepts no replicas', async () => {
    const answer = ([name = '']: readonly string[]) =>
      name === 'SCAN' ? '*2\r\n$1\r\n0\r\n*0\r\n' : answers[name];
    await using source = await FakeSource.start({
      ...{ file, commands: [], answer, refusesReplicas: true },
    });
    expect((await target.rdb(['import', source.url, '--flush'])).code).to.equal(exitCodes.ok);
    const ran = await target.rdb(['import', source.url, '--flush', '--cut-over']);
    expect(ran.err).to.contain('writes during the copy can be missing');
    expect(ran.code).to.equal(exitCodes.failed);
    // On Kubernetes, the cluster always should take over. The operator reports the last line.
    const variables = { RDB_IMPORT_CUT_OVER_FILE: '/missing' };
    const ordered = await target.rdb(['import', source.url, '--flush'], [], variables);
    expect(ordered.err.trimEnd()).to.match(/writes during the copy can be missing$/);
    expect(ordered.code).to.equal(exitCodes.failed);
  });

  it('reports the functions of a source that accepts no replicas', async () => {
    for (const [libraries, code] of [
      ['*2\r\n*0\r\n*0\r\n', exitCodes.failed],
      ['*0\r\n', exitCodes.ok],
      ["-ERR unknown command 'FUNCTION'\r\n", exitCodes.ok],
    ] as const) {
      await using source = await FakeSource.start({
        ...{ file, commands: [], refusesReplicas: true },
        answer: ([name]) => (name === 'FUNCTION' ? libraries : undefined),
      });
      const ran = await target.rdb(['import', source.url, '--flush']);
      expect(ran.code).to.equal(code);
      expect(ran.err.includes('2: a library of functions')).to.equal(code === exitCodes.failed);
    }
  });

  it('copies the strings of a source without DUMP, and names its other keys', async () => {
    const values: Record<string, string> = { text: '$2\r\nhi\r\n', list: '-WRONGTYPE no\r\n' };
    const answer = ([name = '', key = '']: readonly string[]) =>
      ({
        INFO: '$10\r\ndb0:keys=2\r\n',
        SCAN: '*2\r\n$1\r\n0\r\n*2\r\n$4\r\ntext\r\n$4\r\nlist\r\n',
        DUMP: "-ERR unknown command 'DUMP'\r\n",
        GET: values[key],
        PTTL: ':100000\r\n',
      })[name] ?? answers[name];
    await using source = await FakeSource.start({
      ...{ file, commands: [], answer, refusesReplicas: true },
    });
    const ran = await target.rdb(['import', source.url, '--flush']);
    expect(ran.err).to.contain('not imported: 1, such as "list": the source lacks DUMP');
    await target.redis.call('SELECT', 0);
    expect(String(await target.redis.call('GET', 'text'))).to.equal('hi');
  });

  /** Imports a source whose only key "{q}a" has expired by now. Each later copy has the value "copied". */
  async function importChanges(option: string, lines: readonly string[]) {
    const expired = `\xfc\x01${'\0'.repeat(7)}\0\x04{q}a\x011`;
    await using source = await FakeSource.start({
      file: Buffer.from(`REDIS0009${expired}\xff${'\0'.repeat(8)}`, 'latin1'),
      commands: lines.map((line) => line.split(' ')),
      answer: ([name = '']) => (name === 'SCAN' ? undefined : answers[name]),
    });
    return await target.rdb(['import', source.url, '--cut-over', option]);
  }

  it('copies the keys of all commands that come after an expiry in the cluster', async () => {
    const ran = await importChanges('--flush', [
      ...['RPOPLPUSH {q}a {q}b', 'RPOPLPUSH {q}b {q}c'],
      ...['SADD {s}a m', 'PEXPIREAT {s}a 1', 'SMOVE {s}a {s}b m'],
      ...['SET replaced 1 PXAT 1', 'SET replaced 2 XX'],
      ...['SET counter 1 PXAT 1', 'INCR counter'],
      ...['SET renewed 1 PXAT 1', 'PEXPIREAT renewed 9999999999999'],
      ...['SET {r}a 1 PXAT 1', 'RENAME {r}a {r}b'],
    ]);
    expect(ran.code, ran.err).to.equal(exitCodes.ok);
    await target.redis.call('SELECT', 0);
    for (const key of ['{q}b', '{q}c', '{s}b', 'replaced', 'counter', 'renewed', '{r}b']) {
      expect(String(await target.redis.call('GET', key)), key).to.equal('copied');
    }
  });

  it('replaces a key that the source creates later', async () => {
    await target.redis.call('SELECT', 0);
    await target.redis.call('SET', 'late', 'earlier');
    await importChanges('--replace', ['APPEND late copied']);
    expect(String(await target.redis.call('GET', 'late'))).to.equal('copied');
  });

  it('keeps the other keys with --replace if the source is flushed', async () => {
    await target.redis.call('SET', 'kept', 1);
    const ran = await importChanges('--replace', ['FLUSHALL']);
    expect(await target.redis.call('EXISTS', 'kept')).to.equal(1);
    expect(ran.err).to.contain('the source has executed FLUSHALL');
  });

  it('ends the pause if a key is different', async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [['SET', 'place', 'other']] },
      answer: ([name = '']) => answers[name],
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.err).to.contain('the key "place" in database 0 is different');
    expect(source.received.at(-1)).to.equal('CLIENT UNPAUSE');
  });

  it("names a command that it can't repeat", async () => {
    await using source = await FakeSource.start({
      ...{ file, commands: [['SWAPDB', 0, 1]] },
      answer: ([name = '']) =>
        name === 'COMMAND' ? '-ERR The command has no key arguments\r\n' : answers[name],
    });
    const ran = await target.rdb(['import', source.url, ...takeOver]);
    expect(ran.err).to.contain("the source has executed SWAPDB, which an import can't repeat");
    expect(ran.code).to.equal(exitCodes.failed);
  });
});
