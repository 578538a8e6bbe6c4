import { spawnSync } from 'node:child_process';
import { expect } from 'chai';
import { describe, it } from 'mocha';

describe('streams that are reset behind a full socket', () => {
  it('do not freeze the thread when their client disappears', () => {
    const program = `${import.meta.dirname}/testing/reset-two-streams.ts`;
    const { status, stderr } = spawnSync(process.execPath, [program], { timeout: 15_000 });
    expect(status, stderr.toString()).to.equal(0);
  }).timeout(30_000);
});
