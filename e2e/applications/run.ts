import { globSync } from 'node:fs';
import { join } from 'node:path';
import { layoutFrom } from '../cluster/layout.ts';
import { runInTerminal } from '../cluster/run-command.ts';
import { testMs } from './support/limits.ts';

/**
 * Runs the tests of all applications (`e2e/applications/NAME/NAME.e2e.ts`) on this terminal, and
 * returns the exit code. It is 1 if no test matches `grep`.
 */
export async function runApplicationTests(
  checkout: string,
  { grep }: { readonly grep?: string | undefined } = {},
): Promise<number> {
  const mocha = [
    ...[process.execPath, join(checkout, 'node_modules', 'mocha', 'bin', 'mocha.js')],
    ...['--no-config', '--no-package', '--forbid-only', '--forbid-pending', '--fail-zero'],
    // One application is installed while another one runs. Then each file must have a test.
    ...(grep === undefined ? ['--parallel', '--jobs', '2'] : []),
    ...['--require', join(checkout, 'scripts', 'test-hooks.ts'), '--timeout', `${testMs}`],
    ...(grep === undefined ? [] : ['--grep', grep]),
    ...globSync(join(import.meta.dirname, '*', '*.e2e.ts')).sort(),
  ];
  const environment = {
    ...process.env,
    // Many images forbid Python to keep compiled code. Then each start compiles all packages again.
    PYTHONDONTWRITEBYTECODE: undefined,
    PYTHONPYCACHEPREFIX: join(layoutFrom(process.env, checkout).cache, 'python-bytecode'),
  };
  return await runInTerminal(mocha, { directory: checkout, environment });
}
