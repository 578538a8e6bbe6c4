/** Sends signals to `rdb backup` while it waits for a node that never answers. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { exitCodes } from '@r-db/client/cli/exit-codes.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';

const program = fileURLToPath(import.meta.resolve('@r-db/client/cli/rdb.ts'));

/** Returns when no process of the restore is left, because only then its output ends. */
async function signalRestore(signal: NodeJS.Signals) {
  await using silent = createServer((socket) => socket.on('error', () => {}).resume());
  await once(silent.listen(0, '127.0.0.1'), 'listening');
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const child = spawn(process.execPath, [program, 'backup', 'restore', tmpdir()], {
    env: { ...process.env, RDB_ADDRESSES: address, RDB_CONNECT_TIMEOUT_MS: '10000' },
  });
  await once(silent, 'connection');
  child.kill(signal);
  const [errors] = await Promise.all([child.stderr.toArray(), once(child, 'close')]);
  return { errors: errors.join(''), exitCode: child.exitCode };
}

describe('rdb backup', function () {
  this.timeout(60_000);

  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    it(`reports ${signal} as an interruption`, async () => {
      expect(await signalRestore(signal)).to.deep.equal({
        errors: `rdb backup: ended by ${signal}\n`,
        exitCode: exitCodes.interrupted,
      });
    });
  }

  it('leaves no process that continues after SIGKILL', async () => {
    expect(await signalRestore('SIGKILL')).to.deep.equal({ errors: '', exitCode: null });
  });
});
