import { describe, it } from 'mocha';
import { runTestProgram } from '../server/testing/run-program.ts';

describe('streams that are reset behind a full socket', () => {
  it('do not freeze the thread when their client disappears', () => {
    const program = `${import.meta.dirname}/testing/reset-two-streams.ts`;
    runTestProgram(program, { timeoutMs: 15_000 });
  }).timeout(30_000);
});
