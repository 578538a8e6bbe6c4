#!/usr/bin/env node
/** The command line tool `rdb`. Installed as `kubectl-rdb`, it is a plugin of kubectl. */
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { abortOnSignals, interruptingSignals } from './abort-on-signals.ts';
import { exitAfterOutput, ignoreClosedOutput } from './exit-after-output.ts';
import { exitCodes } from './exit-codes.ts';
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
 * Runs a program of another package in this process, and returns its exit code. A child process
 * would outlive a SIGKILL, and its restore would then replace later writes.
 */
async function runProgram(specifier: string, args: readonly string[]): Promise<number> {
  let url: string;
  try {
    url = import.meta.resolve(specifier);
  } catch (error) {
    throw new Error('this installation lacks this command: run it in the repository of r_db', {
      cause: error,
    });
  }
  // The program handles signals itself. While it loads, they must end this process.
  for (const name of interruptingSignals) process.removeAllListeners(name);
  process.argv = [process.execPath, fileURLToPath(url), ...args];
  await import(url);
  return Number(process.exitCode ?? exitCodes.ok);
}
