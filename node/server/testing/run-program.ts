/** Runs a program of a test in its own process, because a crash or a hang inside of Node.js would end the test runner. */
import { spawnSync } from 'node:child_process';
import { expect } from 'chai';

/** Returns the output of the program. Fails with its error output unless it exits with the status 0 in time. */
export function runTestProgram(
  file: string,
  { words = [], timeoutMs }: { readonly words?: readonly string[]; readonly timeoutMs: number },
): string {
  // The C library then overwrites freed memory, so that a later use crashes.
  const env = { ...process.env, MALLOC_PERTURB_: '165' };
  const options = { env, timeout: timeoutMs, encoding: 'utf8' } as const;
  const { status, signal, stdout, stderr } = spawnSync(process.execPath, [file, ...words], options);
  expect({ status, signal }, stderr).to.deep.equal({ status: 0, signal: null });
  return stdout;
}
