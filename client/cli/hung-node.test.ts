/** Interrupts `rdb` while it waits for the statistics of a node that hangs. */
import { Readable } from 'node:stream';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { watchGenerations } from '../import/generation-watch.ts';
import { connect } from '../rdb-client.ts';
import { type FakeCluster, startFakeCluster } from '../testing/fake-grpc-cluster.ts';
import { exitCodes } from './exit-codes.ts';
import { runCommandLine } from './run-command-line.ts';

describe('an interruption while a node hangs', function () {
  this.timeout(10_000);
  const timeoutMs = 20_000;
  let cluster: FakeCluster;
  let signal: AbortSignal;

  beforeEach(async () => {
    cluster = await startFakeCluster();
    const interrupt = new AbortController();
    signal = interrupt.signal;
    for (const node of cluster.nodes) {
      node.holdStats = () => interrupt.abort(new Error('interrupted'));
    }
  });
  afterEach(() => cluster[Symbol.asyncDispose]());

  for (const args of [['import', '-'], ['status'], ['shards'], ['what-if', '--nodes', '4']]) {
    it(`ends rdb ${args[0]} at once`, async () => {
      const code = await runCommandLine({
        program: 'rdb',
        args: [...args, '--timeout-ms', String(timeoutMs)],
        environment: { RDB_ADDRESSES: cluster.leaderOf('a').address },
        stdout: { write: () => undefined },
        stderr: { write: () => undefined },
        openInput: () => Readable.from([Buffer.from('REDIS0009')]),
        signal,
        runProgram: async () => 0,
      });
      expect(code).to.equal(exitCodes.interrupted);
    });
  }

  it('ends the watch of generations at once', async () => {
    await using client = await connect({ addresses: [cluster.leaderOf('a').address], timeoutMs });
    expect(await watchGenerations(client, signal).catch(String)).to.equal('Error: interrupted');
  });
});
