import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { expect } from 'chai';
import { describe, it } from 'mocha';

const programs = [
  { name: 'rdb', specifier: '@r-db/client/cli/rdb.ts', args: ['status'] },
  { name: 'rdb backup', specifier: './main.ts', args: ['create', tmpdir()] },
];

describe('with an unfinished attempt to connect', function () {
  this.timeout(60_000);

  for (const { name, specifier, args } of programs) {
    it(`${name} exits after its last output`, async () => {
      // A TLS handshake without an answer has the same effect as a host that drops packets.
      await using silent = createServer((socket) => socket.on('error', () => {}).resume());
      await once(silent.listen(0, '127.0.0.1'), 'listening');
      const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
      const path = fileURLToPath(import.meta.resolve(specifier));
      const child = spawn(process.execPath, [path, ...args], {
        env: { ...process.env, RDB_ADDRESSES: `rdbs://${address}`, RDB_CONNECT_TIMEOUT_MS: '500' },
        timeout: 30_000,
        killSignal: 'SIGKILL',
      });
      const [errors] = await Promise.all([child.stderr.toArray(), once(child, 'close')]);
      expect(errors.join('')).to.contain(address);
      expect(child.signalCode).to.equal(null);
      expect(child.exitCode).to.be.above(0);
    });
  }
});
