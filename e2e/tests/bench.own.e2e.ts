/** Runs every benchmark in the docs for a short time. It does not check their figures. */
import { readFileSync } from 'node:fs';
import { commands } from '@r-db/bench/commands/index.ts';
import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { bundleNode } from '../../scripts/bundle-node.ts';
import { runCommand } from '../cluster/run-command.ts';

describe('the benchmarks', function benchmarks() {
  this.timeout(120_000);
  let bundled: NodeJS.ProcessEnv;
  before(async () => {
    bundled = { ...process.env, NODE_PROGRAM: await bundleNode() };
  });

  const page = readFileSync('docs/benchmarks.md', 'utf8');
  const [, block = ''] = /```sh\n([^`]*)```/.exec(page) ?? [];
  const documented = [...block.matchAll(/^npm run bench -- (\S+)([^#\n]*)/gm)];

  for (const [command, name = '', given = ''] of documented) {
    it(`run: ${command.trim()}`, async () => {
      const isSmoke = given.includes('--smoke');
      const options = isSmoke ? '' : (commands[name]?.brief ?? '');
      const argv = [name, ...words(given), ...words(options), '--output', 'json'];
      // One run covers the scripts of npm and nodes without a bundle, which cost seconds.
      const printed = isSmoke
        ? await runCommand(['npm', 'run', '-s', 'bench', '--', ...argv])
        : await runCommand([process.execPath, 'bench/main.ts', ...argv], { environment: bundled });
      expect(JSON.parse(printed)).to.have.property('settings');
    });
  }
});

const words = (text: string): string[] => text.split(/\s+/).filter((word) => word !== '');
