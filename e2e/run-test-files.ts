/** Chooses the files of `e2e/tests`, and runs them in processes of mocha. */
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { compileCache } from '@r-db/node/dev/node-environment.ts';
import { inNetwork } from './cluster/access.ts';
import { ClusterError } from './cluster/errors.ts';
import { concurrentFilesMax } from './cluster/limits.ts';
import { runCommand, runInTerminal, tryCommand } from './cluster/run-command.ts';
import { environmentVariable, type TestEnvironment } from './support/environment.ts';
import type { Totals } from './support/reporter.ts';

/** Files that run one after the other, in one process. */
type Sequence = readonly string[];

/**
 * The stages run before all other files. The sequences of a stage run at the same time, the longest
 * first. They measure no latency, and use no shared cluster.
 */
const stages: readonly (readonly Sequence[])[] = [
  // The first one drains and cuts hosts, which the benchmarks don't use.
  [['administrators.own.e2e.ts'], ['bench.own.e2e.ts']],
  // These wait for timers most of the time, or are short. They change neither hosts nor the operator.
  // The first three have long deadlines, so a host that was cut has time to connect again.
  [
    ['volumes.own.e2e.ts'],
    ['backup.own.e2e.ts'],
    ['autoscaling.own.e2e.ts'],
    ['users.own.e2e.ts'],
    // Only one PolicyEngine can run at a time.
    ['import.own.e2e.ts', 'network-policy.own.e2e.ts'],
    ['hibernation.own.e2e.ts'],
    ['restored-leases.own.e2e.ts'],
    ['evicted-pod.own.e2e.ts'],
    ['invalid.e2e.ts'],
    ['pictures.own.e2e.ts'],
    ['image.own.e2e.ts'],
    ['deletion.e2e.ts'],
    ['leases.e2e.ts'],
  ],
];
const concurrentFiles = stages.flat(2);

/** Default timeout of a test. Most take a second. */
const testMs = 60_000;
const folder = join(import.meta.dirname, 'tests');

/**
 * Prints the results and returns their sums. `grep`: options of mocha that choose tests. Throws
 * ClusterError if a process ends without a report.
 */
export async function runTestFiles(
  tests: TestEnvironment,
  grep: readonly string[],
): Promise<Totals> {
  const files = readdirSync(folder)
    .filter((name) => isChosen(name, tests))
    .sort();
  const isWhole = grep.length === 0 && concurrentFiles.every((name) => files.includes(name));
  const results = isWhole ? await runConcurrentFiles(tests) : [];
  const others = files.filter((name) => !(isWhole && concurrentFiles.includes(name)));
  const report = join(tests.reports, 'totals.json');
  const mocha = [...mochaWords(others, report), ...grep];
  results.push(readTotals(report, await runInTerminal(...nodeCommand(tests, mocha))));
  return results.reduce((sum, { passed, failed }) => {
    return { passed: sum.passed + passed, failed: sum.failed + failed };
  });
}

function isChosen(name: string, tests: TestEnvironment): boolean {
  // It needs a cluster without the current operator.
  if (tests.earlierCheckout !== undefined) return name === 'upgrade.ts';
  if (tests.soakMinutes !== undefined) return name === 'soak.ts';
  // `*.own.e2e.ts` stop, cut and kill. They must not run on a cluster of other people.
  return name.endsWith('.e2e.ts') && (tests.kind === 'own' || !name.endsWith('.own.e2e.ts'));
}

/**
 * The parallel mode of mocha reports a failure only after the file has deleted its objects. So each
 * sequence gets its own mocha, whose reporter collects them in time.
 */
async function runConcurrentFiles(tests: TestEnvironment): Promise<Totals[]> {
  const installer = join(import.meta.dirname, 'support', 'install-operator.ts');
  await runCommand(...nodeCommand(tests, [installer]));
  const results: Totals[] = [];
  for (const stage of stages) results.push(...(await runStage(tests, stage)));
  return results;
}

async function runStage(tests: TestEnvironment, stage: readonly Sequence[]): Promise<Totals[]> {
  const waiting = stage.values();
  const ended: [report: string, code: number][] = [];
  const runWaitingFiles = async (): Promise<void> => {
    for (const files of waiting) {
      const report = join(tests.reports, `totals-${files[0]}.json`);
      const command = nodeCommand({ ...tests, hasOperator: true }, mochaWords(files, report));
      const { code, stdout, stderr } = await tryCommand(...command);
      process.stdout.write(stdout);
      process.stderr.write(stderr);
      ended.push([report, code]);
    }
  };
  await Promise.all(Array.from({ length: concurrentFilesMax }, runWaitingFiles));
  return ended.map(([report, code]) => readTotals(report, code));
}

function mochaWords(files: readonly string[], report: string): readonly string[] {
  return [
    join(import.meta.dirname, '..', 'node_modules', 'mocha', 'bin', 'mocha.js'),
    ...['--no-config', '--no-package', '--forbid-only', '--forbid-pending', '--exit'],
    ...['--fail-zero', '--timeout', `${testMs}`],
    ...['--reporter', join(import.meta.dirname, 'support', 'reporter.ts')],
    ...['--reporter-option', `totals=${report}`],
    ...files.map((name) => join(folder, name)),
  ];
}

/** Returns the command and its options for Node.js with access to the cluster. */
function nodeCommand(tests: TestEnvironment, words: readonly string[]) {
  const node = [process.execPath, ...words];
  const environment = {
    NODE_COMPILE_CACHE: compileCache,
    ...process.env,
    KUBECONFIG: tests.kubeconfig,
    [environmentVariable]: JSON.stringify(tests),
  };
  const command = tests.kind === 'own' ? inNetwork(tests.layout, node) : node;
  return [command, { directory: tests.layout.checkout, environment }] as const;
}

/** A process that fails without a failed test counts as one failure. */
function readTotals(report: string, code: number): Totals {
  if (!existsSync(report)) {
    throw new ClusterError('the tests ended before they reported (see above)');
  }
  const { passed, failed } = JSON.parse(readFileSync(report, 'utf8')) as Totals;
  return { passed, failed: code === 0 ? failed : Math.max(failed, 1) };
}
