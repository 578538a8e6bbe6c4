/**
 * `npm run test:quick`: checks only what differs from the main branch. Lints the changed files,
 * checks all types, and runs the tests that are beside a changed file, or import it or one of its importers.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { posix } from 'node:path';

/** Maps the path of each source file, relative to the root, to its text. */
export type Sources = ReadonlyMap<string, string>;

/** Farther importers rarely fail, and there are many. `npm test` runs them. */
const importersMax = 2;

const isTest = (file: string): boolean => file.endsWith('.test.ts');

/** Returns the files of this repository that a source names: imports, and files of threads. */
function namedFiles(file: string, text: string): string[] {
  const names = text.matchAll(/'(\.{1,2}\/[^'\n]+|@r-db\/[^'\n]+)'/g);
  return [...names].map(([, name = '']) => {
    if (name.startsWith('.')) return posix.join(posix.dirname(file), name);
    const path = name.slice('@r-db/'.length);
    return path.includes('/') ? path : `${path}/mod.ts`;
  });
}

/** Returns the tests to run after a change of these files. */
export function selectTests(sources: Sources, changed: readonly string[]): string[] {
  const importers = new Map<string, string[]>();
  for (const [file, text] of sources) {
    for (const name of namedFiles(file, text)) {
      importers.set(name, [...(importers.get(name) ?? []), file]);
    }
  }
  const affected = new Set(changed);
  let last = changed;
  for (let distance = 0; distance < importersMax; distance++) {
    last = last.flatMap((file) => importers.get(file) ?? []).filter((file) => !affected.has(file));
    for (const file of last) affected.add(file);
  }
  // Tests of commands reach their file only through a server.
  for (const file of changed) affected.add(file.replace(/\.ts$/, '.test.ts'));
  return [...affected].filter((file) => isTest(file) && sources.has(file)).sort();
}

function listFiles(...command: string[]): string[] {
  const files = execFileSync('git', command, { encoding: 'utf8' }).split('\n');
  return files.filter((file) => file !== '' && existsSync(file));
}

function run(program: string, ...options: string[]): void {
  const { status } = spawnSync(program, options, { stdio: 'inherit' });
  if (status !== 0) process.exit(status ?? 1);
}

if (import.meta.main) {
  const [base = ''] = execFileSync('git', ['merge-base', 'main', 'HEAD'], {
    encoding: 'utf8',
  }).split('\n');
  const changed = [
    ...listFiles('diff', '--name-only', base),
    ...listFiles('ls-files', '--others', '--exclude-standard'),
  ];
  const sources = listFiles('ls-files', '-co', '--exclude-standard', '*.ts');
  const tests = selectTests(
    new Map(sources.map((file) => [file, readFileSync(file, 'utf8')])),
    changed,
  );
  if (changed.length > 0) {
    const options = ['--error-on-warnings', '--no-errors-on-unmatched'];
    run('biome', 'ci', ...options, '--files-ignore-unknown=true', ...changed);
  }
  run('tsc', '-p', 'tsconfig.json');
  if (changed.some((file) => file.startsWith('node/engine/assembly/'))) {
    run('tsc', '-p', 'node/engine/assembly');
  }
  console.log(`${changed.length} changed files, ${tests.length} test files`);
  if (tests.length > 0) run('mocha', ...tests);
}
