/** Sends signals to the program while it imports into a cluster of local processes. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { freePorts } from '@r-db/node/dev/free-ports.ts';
import { startLocalCluster } from '@r-db/node/dev/local-cluster.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { exitCodes } from '../cli/exit-codes.ts';
import { FakeSource } from './testing/fake-source.ts';

const program = join(import.meta.dirname, '../cli/rdb.ts');
const emptyFile = Buffer.concat([Buffer.from('REDIS0009'), Buffer.of(0xff), Buffer.alloc(8)]);

describe('an interrupted import', function () {
  this.timeout(120_000);

  it('ends the pause of its source if one Ctrl-C arrives twice, as under npx', async () => {
    const ports = await freePorts(1);
    await using _ = await startLocalCluster({ ports });
    let attempts = 0;
    await using source = await FakeSource.start({
      ...{ file: emptyFile, commands: [] },
      answer: ([, verb]) => {
        const isFirstAttempt = verb === 'UNPAUSE' && ++attempts === 1;
        if (verb !== 'PAUSE' && !isFirstAttempt) return undefined;
        child.kill('SIGINT');
        return isFirstAttempt ? '-BUSY\r\n' : '';
      },
    });
    const child = spawn(process.execPath, [program, 'import', source.url, '--cut-over'], {
      env: { ...process.env, RDB_ADDRESSES: `127.0.0.1:${ports[0]?.grpc}` },
      stdio: 'ignore',
    });
    expect(await once(child, 'exit')).to.deep.equal([exitCodes.interrupted, null]);
    expect(attempts).to.equal(2);
  });
});
