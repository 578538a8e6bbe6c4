/** Hooks for every test file, in each process of mocha (`.mocharc.json`). */
import { enableCompileCache } from 'node:module';
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { config } from 'chai';
import * as fc from 'fast-check';
import { engineFile, isCurrent } from '../node/engine/source-time.ts';

const cacheDirectory = join(import.meta.dirname, '../node_modules/.cache/node-compile');

// A process spends most of its start on reading its sources. So compiled code is cached, also for
// the processes that tests start. Coverage needs code without this cache.
if (process.env['NODE_V8_COVERAGE'] === undefined) {
  enableCompileCache(cacheDirectory);
  process.env['NODE_COMPILE_CACHE'] ??= cacheDirectory;
}

// The proxies of chai take most of the time of an assertion. They only find misspelled words, as the type check does.
config.useProxy = false;

// By default, fast-check ends random lists at about 10 elements, even if their `maxLength` is higher.
fc.configureGlobal({ defaultSizeToMaxWhenMaxSpecified: true });

/** Resources that a test file must close. */
const kept = /^(TCP|TLS|Pipe|Process|MessagePort|Worker|UDP|FSEvent|StatWatcher)/;
const lookAgainMs = 5;
/** The longest time between the last test and the end of the process. */
const endMaxMs = 5_000;

function held(): string[] {
  return process.getActiveResourcesInfo().filter((name) => kept.test(name));
}

/** For example `2 TCPSocketWrap, 1 Worker`. */
function describeHeld(): string {
  const counts = new Map<string, number>();
  for (const name of held()) counts.set(name, (counts.get(name) ?? 0) + 1);
  return [...counts].map(([name, count]) => `${count} ${name}`).join(', ');
}

/** Repeats a failed run of property tests (docs/debugging.md). */
function repeatProperties(): void {
  const { PROPERTY_SEED: seed, PROPERTY_PATH: path } = process.env;
  if (seed === undefined) return;
  const run = path === undefined ? { seed: Number(seed) } : { seed: Number(seed), path };
  fc.configureGlobal({ ...fc.readConfigureGlobal(), ...run });
}

/** Tests with an old engine fail in confusing ways. `npm test` builds it, but `npx mocha` doesn't. */
function warnOfOldEngine(): void {
  if ([false, true].every((wide) => isCurrent(engineFile(wide)))) return;
  process.stderr.write(
    'warning: the sources of the engine are newer than its build, so tests can fail: npm run build\n',
  );
}

/** Called once before all files, with the runner as `this`. */
export async function mochaGlobalSetup(this: { isParallelMode(): boolean }): Promise<void> {
  warnOfOldEngine();
  // Few files don't start enough nodes, and the report of coverage names the sources.
  if (!this.isParallelMode() || process.env['NODE_V8_COVERAGE'] !== undefined) return;
  const { bundleNode } = await import('./bundle-node.ts');
  process.env['NODE_PROGRAM'] = await bundleNode();
}

/**
 * Called once after all files. Timers can keep the process running, too, and mocha would then wait
 * forever. So this names them and lets the run fail.
 */
export function mochaGlobalTeardown(): void {
  const timer = setTimeout(() => {
    const open = process.getActiveResourcesInfo().join(', ');
    process.stderr.write(`the tests are finished, but the process can't end: ${open}\n`);
    // Mocha sets the exit code in its own listener, which runs first.
    process.once('exit', () => {
      process.exitCode = 1;
    });
    process.exit();
  }, endMaxMs);
  timer.unref();
}

let before = 0;

export const mochaHooks = {
  beforeAll(): void {
    repeatProperties();
    before = held().length;
  },

  /** Fails by its timeout when a file leaves sockets, servers, processes or threads open. */
  async afterAll(): Promise<void> {
    const untilMs = performance.now() + 5_000;
    while (held().length > before) {
      if (performance.now() > untilMs) throw new Error(`left behind: ${describeHeld()}`);
      await wait(lookAgainMs);
    }
  },
};
