/** Runs the commands of the docs on the cluster of the tests. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runCommand } from '../cluster/run-command.ts';
import { testEnvironment } from './environment.ts';

/** Returns the blocks of commands that follow a heading on a page of `docs`. */
export function readCommands({ page, heading }: Record<'page' | 'heading', string>): string[] {
  const text = readFileSync(join(testEnvironment().layout.checkout, 'docs', page), 'utf8');
  const [, section = ''] = text.split(`# ${heading}\n`);
  return [...section.matchAll(/```sh\n([\s\S]*?)```/g)].map(([, block = '']) => block);
}

/** Runs commands as a person would type them, with kubectl in this namespace. Returns their output. */
export function runShell(text: string, { namespace }: { namespace: string }): Promise<string> {
  const { kubectl, kubeconfig } = testEnvironment();
  const options = `--kubeconfig '${kubeconfig}' --namespace ${namespace}`;
  return runCommand(['sh', '-euc', `kubectl() { '${kubectl}' ${options} "$@"; }\n${text}`]);
}
