import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { describe, it } from 'mocha';

/** It needs its own process, because other tests leave a large heap. */
const program = `
  import { observeProcessMemory } from '${new URL('process-memory.ts', import.meta.url)}';
  const memory = observeProcessMemory(0);
  const lists = Array.from({ length: 1000 }, () => Array(10_000).fill(null));
  const before = memory.freeBytes();
  lists.length = 0;
  memory.collectGarbage();
  process.stdout.write(String(memory.freeBytes() - before));
`;

describe('a forced garbage collection', () => {
  it('returns the pages of a shrunken heap to the system', async function () {
    if (process.platform !== 'linux') this.skip();
    const flags = ['--max-semi-space-size=2', '--input-type=module', '--eval', program];
    const { stdout } = await promisify(execFile)(process.execPath, flags);
    expect(Number(stdout) / 2 ** 20).to.be.above(50);
  }).timeout(60_000);
});
