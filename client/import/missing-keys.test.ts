/** Imports keys that a cluster of local processes can't store. */
import type { NodePorts } from '@r-db/node/dev/cluster-ports.ts';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { type LocalCluster, startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { encodeNumber } from '@r-db/node/engine/testing/dump-payload.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { FakeSource, type FakeSourceOptions } from './testing/fake-source.ts';
import { ImportTarget } from './testing/import-target.ts';

// These texts have one byte in each character. A value begins with its type.
const textOf = (mebibytes: number): string => 'x'.repeat(mebibytes * 2 ** 20);
const stringOf = (text: string): string => encodeNumber(text.length).toString('latin1') + text;
const listWith = (mebibytes: number): string =>
  `\x01\x04${[textOf(0.5), textOf(mebibytes), textOf(0.5), 'z'].map(stringOf).join('')}`;
const fileWith = (value: string): Buffer =>
  Buffer.from(
    `REDIS0009${value[0]}\x03big${value.slice(1)}\0\x01k\x01v\xff${'\0'.repeat(8)}`,
    'latin1',
  );
const short = '\0\x06copied';

describe('an import of a key that is too long', function () {
  this.timeout(60_000);
  let cluster: LocalCluster;
  let target: ImportTarget;
  const readKeys = async () => String(await target.redis.call('KEYS', '*'));

  before(async () => {
    const ports = await freePorts(1);
    cluster = await startLocalCluster({ ports, replicationFactor: 1 });
    target = await ImportTarget.connect(ports[0] as NodePorts);
  });

  after(async () => {
    await target[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  /** The key "big" has `value` whenever the import asks for it. */
  async function importServer(
    value: string,
    options: Partial<FakeSourceOptions>,
    ...args: string[]
  ) {
    const answers: Record<string, string> = {
      DUMP: `$${value.length + 10}\r\n${value}\x0b${'\0'.repeat(9)}\r\n`,
      PTTL: ':-1\r\n',
      SCAN: '*2\r\n+0\r\n*1\r\n$3\r\nbig\r\n',
    };
    await using source = await FakeSource.start({
      ...{ file: fileWith(short), commands: [], ...options },
      answer: ([name = '']) => answers[name],
    });
    const ran = await target.rdb(['import', source.url, '--flush', ...args], [Buffer.from('\n')]);
    return { ...ran, pauses: source.received.filter((one) => one.includes('PAUSE')) };
  }

  it('continues with the file, and leaves neither a part nor the replaced value', async () => {
    for (const value of [listWith(2), `\0${stringOf(textOf(20))}`, listWith(65)]) {
      await target.redis.call('SET', 'big', 'earlier');
      const { out, err } = await target.rdb(['import', '-', '--replace'], [fileWith(value)]);
      expect(err).to.contain('not imported: 1, such as "big"');
      expect([out, await readKeys()]).to.deep.equal(['1 keys imported\n', 'k']);
    }
  });

  it('leaves no part after a scan', async () => {
    const { err } = await importServer(listWith(2), { refusesReplicas: true });
    expect(err).to.contain('not imported: 1, such as "big"');
    expect(err).to.contain('missing in database 0: "big"');
    expect(await readKeys()).to.equal('');
  });

  it('advises no change of the clients if one of two masters was only scanned', async () => {
    const answer = ([, word]: readonly string[]): string | undefined => {
      if (word === 'cluster') return '+cluster_enabled:1\r\n';
      const describeRange = ({ url }: FakeSource) =>
        `*3\r\n:0\r\n:1\r\n*2\r\n+127.0.0.1\r\n:${new URL(url).port}\r\n`;
      return word === 'SLOTS'
        ? `*2\r\n${[followed, scanned].map(describeRange).join('')}`
        : undefined;
    };
    const options = { file: fileWith(short), commands: [], answer };
    await using followed = await FakeSource.start(options);
    await using scanned = await FakeSource.start({ ...options, refusesReplicas: true });
    const { code, out } = await target.rdb(['import', followed.url, '--flush', '--cut-over']);
    expect(out).to.contain('accepts no writes').and.not.contain('Connect all clients');
    expect(code).to.equal(exitCodes.failed);
  });

  it('does not pause the source without acceptance', async () => {
    for (const args of [[], ['--cut-over']]) {
      const { err, ...ran } = await importServer(
        listWith(2),
        { file: fileWith(listWith(2)) },
        ...args,
      );
      expect(ran).to.deep.equal({ code: exitCodes.failed, out: '', pauses: [] });
      expect(err).to.contain('"big"').and.contain('--accept-missing');
    }
  });

  it('leaves the source writable if its last command makes the key too long', async () => {
    const { code, pauses, err } = await importServer(listWith(2), {
      commands: [['RPUSH', 'big', 1]],
    });
    expect(err).to.contain('data is missing');
    expect([code, pauses.at(-1) ?? 'CLIENT UNPAUSE']).to.deep.equal([
      exitCodes.failed,
      'CLIENT UNPAUSE',
    ]);
  });

  it('leaves no part after later commands', async () => {
    for (const options of [
      { file: fileWith(listWith(2)), commands: [['RPUSH', 'big', 'a']] },
      { commands: [['SET', 'big', textOf(20)]] },
    ]) {
      const { code, err } = await importServer(listWith(2), options, '--accept-missing');
      expect(err).to.contain('not imported: 1, such as "big"');
      expect([code, await readKeys()]).to.deep.equal([exitCodes.ok, 'k']);
    }
  });

  it('copies a key that was shortened just before the cut-over', async () => {
    // The first key uses the retry. The second command arrives later, because it is long.
    const commands = [
      ['LPOP', 'one'],
      ['LREM', 'big', 0, textOf(2)],
    ];
    const file = fileWith(`${listWith(2)}\x01\x03one${listWith(2).slice(1)}`);
    const { err } = await importServer(short, { file, commands }, '--accept-missing');
    expect(String(await target.redis.call('GET', 'big')), err).to.equal('copied');
  });

  it('copies the key if only a command is refused', async () => {
    const { code } = await importServer(short, { commands: [['SET', 'big', 1, 'NEW']] });
    expect(code).to.equal(exitCodes.ok);
  });

  it('keeps the commands of a database that the cluster lacks away from the others', async () => {
    const commands = [['SELECT', 16], ['FLUSHDB'], ['SET', 'k', 'other']];
    const { err } = await importServer(short, { commands }, '--accept-missing');
    expect(err).to.contain('such as "k": the database must be');
    expect(String(await target.redis.call('GET', 'k'))).to.equal('v');
  });
});
