/** Runs the commands of docs/debugging.md for a pod. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Inspector } from '@r-db/node/dev/inspector.ts';
import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { runCommand } from '../cluster/run-command.ts';
import { demo, requireDemo } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';

const port = 9229;

describe('docs/debugging.md', () => {
  before(() => requireDemo());

  it('connects a debugger to a pod', async () => {
    const { kubectl: program, kubeconfig, layout } = testEnvironment();
    const page = readFileSync(join(layout.checkout, 'docs', 'debugging.md'), 'utf8');
    const kubectl = `exec '${program}' --kubeconfig '${kubeconfig}' -n ${demo.namespace}`;
    const [signal = '', forward = '', ...others] = [...page.matchAll(/^kubectl (.*)$/gm)].map(
      ([, args]) => `${kubectl} ${args}`,
    );
    expect(others).to.deep.equal([]);
    await runCommand(['sh', '-c', signal]);
    const forwarding = spawn('sh', ['-c', forward], { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(forwarding, 'close');
    try {
      const first = await Promise.race([once(forwarding.stdout, 'data'), ended]);
      expect(String(first[0])).to.contain(`Forwarding from 127.0.0.1:${port}`);
      using inspector = await Inspector.connect(port);
      expect(inspector.workers.map(({ name }) => name)).to.include('data-0');
    } finally {
      forwarding.kill();
      await ended;
    }
  });
});
