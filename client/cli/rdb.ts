#!/usr/bin/env node
/** The command line tool `rdb`. Installed as `kubectl-rdb`, it is a plugin of kubectl. */
import { spawn } from 'node:child_process';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { abortOnSignals } from './abort-on-signals.ts';
import { exitAfterOutput, ignoreClosedOutput } from './exit-after-output.ts';
import { runCommandLine } from './run-command-line.ts';

const interrupt = abortOnSignals(() => new Error('interrupted'));
ignoreClosedOutput();

process.exitCode = await runCommandLine({
  program: basename(process.argv[1] ?? '').startsWith('kubectl-') ? 'kubectl rdb' : 'rdb',
  args: process.argv.slice(2),
  environment: process.env,
  stdout: process.stdout,
  stderr: process.stderr,
  openInput: () => process.stdin,
  signal: interrupt,
  runProgram,
});
await exitAfterOutput();

/**
 * Runs a program of another package in a child process and returns its exit code. This process
 * forwards signals to the child, and waits for its end.
 */
async function runProgram(specifier: string, args: readonly string[]): Promise<number> {
  let path: string;
  try {
    path = fileURLToPath(import.meta.resolve(specifier));
  } catch (error) {
    throw new Error('this installation lacks this command: run it in the repository of r_db', {
      cause: error,
    });
  }
  const child = spawn(process.execPath, [path, ...args], { stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
    process.on(signal, () => child.kill(signal));
  }
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('exit', (code, signal) => resolve(code ?? (signal === 'SIGINT' ? 130 : 1)));
  });
}
