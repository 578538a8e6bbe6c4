/** Commands about keys with slow pipes and unknown outcomes. */
import { once } from 'node:events';
import { PassThrough, Readable, Writable } from 'node:stream';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { type FakeCluster, startFakeCluster } from '../testing/fake-grpc-cluster.ts';
import { exitCodes } from './exit-codes.ts';
import { type Process, runCommandLine } from './run-command-line.ts';

describe('rdb', function () {
  this.timeout(30_000);
  let cluster: FakeCluster;

  beforeEach(async () => {
    cluster = await startFakeCluster({ shards: 1 });
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  const rdb = (line: string, more: Partial<Process> = {}): Promise<number> =>
    runCommandLine({
      ...{ program: 'rdb', args: line.split(' '), signal: new AbortController().signal },
      environment: { RDB_ADDRESSES: cluster.nodes[0]?.address, RDB_CONNECT_TIMEOUT_MS: '20000' },
      ...{ stdout: new PassThrough(), stderr: new PassThrough() },
      openInput: () => Readable.from([]),
      runProgram: async () => 0,
      ...more,
    });

  it('scans no faster than its output is read', async () => {
    for (const key of 'ab') await rdb(`set ${key} 1`);
    const waitingBytes: number[] = [];
    const stdout = new Writable({
      highWaterMark: 1,
      write: (_chunk, _encoding, done) =>
        setImmediate(() => {
          waitingBytes.push(stdout.writableLength);
          done();
        }),
    });
    await rdb('scan', { stdout });
    await once(stdout.end(), 'finish');
    expect(waitingBytes).to.deep.equal([2, 2]);
  });

  it('can be interrupted while it reads a value', async () => {
    const stop = new AbortController();
    const openInput = () => new Readable({ read: () => stop.abort() });
    const code = await rdb('set a -', { openInput, signal: stop.signal });
    expect(code).to.equal(exitCodes.interrupted);
  });

  it('reports that a write may have happened if its session has ended', async () => {
    cluster.leaderOf('a').faults.push({ after: 'OUTCOME_UNKNOWN' }, 'SESSION_ENDED');
    expect(await rdb('incr a')).to.equal(exitCodes.unknown);
  });

  it('explains that RDB_CA names no file', async () => {
    const stderr = new PassThrough();
    await rdb('get a', { stderr, environment: { RDB_CA: '/missing/ca.crt' } });
    expect(String(stderr.read())).to.contain("can't read the file in RDB_CA");
  });

  it('reports a refusal only if it has deleted no key', async () => {
    const { faults } = cluster.leaderOf('a');
    await rdb('set a 1');
    // Operations on one key have separate batches.
    faults.push('PERMISSION_DENIED', 'PERMISSION_DENIED');
    expect(await rdb('del a a')).to.equal(exitCodes.failed);
    faults.push('PERMISSION_DENIED');
    expect(await rdb('del a a')).to.equal(exitCodes.unknown);
  });

  it('does not hide the unknown outcome of a deletion behind a refusal', async () => {
    cluster
      .leaderOf('a')
      .faults.push('PERMISSION_DENIED', { after: 'OUTCOME_UNKNOWN' }, 'SESSION_ENDED');
    expect(await rdb('del a a')).to.equal(exitCodes.unknown);
  });
});
