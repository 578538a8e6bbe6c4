import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { describe, it } from 'mocha';

/** Runs in its own process, because the flags would also apply to later tests. */
const program = `
  import { compileLua } from './compile-lua.ts';
  import { boundCompilerMemory } from './compiler-flags.ts';
  import { LuaTable } from './lua-table.ts';
  boundCompilerMemory();
  const measureHeap = () => (gc(), process.memoryUsage().heapUsed);
  const before = measureHeap();
  for (let number = 0; number < 20; number++) {
    compileLua('local a=' + number + ' a=a*a*a*a'.repeat(3000), new LuaTable());
  }
  process.stdout.write(String(measureHeap() - before));`;

describe('boundCompilerMemory', () => {
  it('lets the garbage collector free the code of dropped scripts', async () => {
    const options = ['--expose-gc', '--input-type=module', '--eval', program];
    const cwd = import.meta.dirname;
    const { stdout } = await promisify(execFile)(process.execPath, options, { cwd });
    expect(Number.parseInt(stdout, 10)).to.be.below(2 * 2 ** 20);
  });
});
