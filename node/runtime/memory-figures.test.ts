import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { describe, it } from 'mocha';

/** It needs its own process, because it uses all file descriptors. */
const program = `
  import { openSync } from 'node:fs';
  import { memoryFigures } from '${new URL('memory-figures.ts', import.meta.url)}';
  const statistics = { sum: () => 0 };
  const before = memoryFigures(statistics);
  const { stdout } = process;
  try {
    for (;;) openSync('/dev/null');
  } catch {
    stdout.write(JSON.stringify([before, memoryFigures(statistics)]));
  }
`;

describe('the memory figures', () => {
  it('have the last resident size while no file descriptor is free', async function () {
    if (process.platform !== 'linux') this.skip();
    const node = [process.execPath, '--input-type=module', '--eval', program];
    const limited = ['-c', 'ulimit -n 64 && exec "$@"', 'sh', ...node];
    const { stdout } = await promisify(execFile)('/bin/sh', limited);
    const [before, after] = JSON.parse(stdout);
    expect(after.resident).to.equal(before.resident).and.be.above(0);
    expect(after.heap).to.be.above(0);
  }).timeout(60_000);
});
