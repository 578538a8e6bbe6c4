/**
 * `npm run e2e`: runs the tests with unchanged applications, and then those on a real Kubernetes. See
 * docs/testing-on-kubernetes.md.
 */
import { randomInt } from 'node:crypto';
import { cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { runApplicationTests } from './applications/run.ts';
import { buildBinaries } from './cluster/build.ts';
import { hashOf } from './cluster/cache.ts';
import { down } from './cluster/down.ts';
import { ClusterError } from './cluster/errors.ts';
import { heal } from './cluster/faults.ts';
import { type Image, loadedImages, loadImages } from './cluster/images.ts';
import { inState, layoutFrom } from './cluster/layout.ts';
import { requireGo, searchPath } from './cluster/requirements.ts';
import { runCommand } from './cluster/run-command.ts';
import { up } from './cluster/up.ts';
import {
  figuresFile,
  figureTables,
  picturesFolder,
  readFigures,
  withFigures,
} from './history/report.ts';
import { findDefaultLibraryFolder } from './image/base.ts';
import { productName } from './image/product.ts';
import { runTestFiles } from './run-test-files.ts';
import type { TestEnvironment } from './support/environment.ts';

/** This is enough for a test. The figures in the docs use 30 kills. */
const killsDefault = 3;
/** The default of the product. */
const promiseMsDefault = 1000;
const figuresPage = 'docs/guarantees.md';

const usage = `Usage: npm run e2e [-- OPTIONS]
  --grep TEXT        runs only tests on Kubernetes whose full title matches this regular expression
  --keep             keeps the cluster, and after a failure also the objects of the tests
  --kubeconfig FILE  uses an existing cluster, whose hosts have the image; without fault tests
  --image NAME       name of the image on the existing cluster
  --kills N          number of killed leaders (${killsDefault}); more give better figures
  --promise MS       failover.promiseMilliseconds of the clusters in fault tests (${promiseMsDefault});
                     a busy machine needs more
  --seed N           repeats the random actions of a run, which prints its seed
  --upgrade-from DIR runs only the upgrade from version 0.1 and back; DIR: its checkout, after npm ci
  --soak MINUTES     runs only the soak test: so long without volumes, and so long with them
  --figures          writes the figures into ${figuresPage}, and pictures into docs/${picturesFolder}
`;

const checkout = resolve(import.meta.dirname, '..');
const layout = layoutFrom(process.env, checkout);
process.env['PATH'] = searchPath(process.env);

try {
  process.exitCode = await main();
} catch (error) {
  const { code } = error as { code?: string };
  const expected = error instanceof ClusterError || code?.startsWith('ERR_PARSE_ARGS') === true;
  process.stderr.write(`${expected ? (error as Error).message : (error as Error).stack}\n`);
  process.exitCode = 1;
}

async function main(): Promise<number> {
  const { values } = parseArgs({
    options: {
      grep: { type: 'string' },
      keep: { type: 'boolean', default: false },
      kubeconfig: { type: 'string' },
      image: { type: 'string' },
      kills: { type: 'string', default: `${killsDefault}` },
      promise: { type: 'string', default: `${promiseMsDefault}` },
      seed: { type: 'string', default: `${randomInt(1, 1_000_000)}` },
      'upgrade-from': { type: 'string' },
      soak: { type: 'string' },
      figures: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) {
    process.stdout.write(usage);
    return 0;
  }
  const kills = Number(values.kills);
  const promiseMs = Number(values.promise);
  const seed = Number(values.seed);
  const soakMinutes = values.soak === undefined ? undefined : Number(values.soak);
  const numbers = { kills, promise: promiseMs, seed, soak: soakMinutes ?? 1 };
  for (const [name, value] of Object.entries(numbers)) {
    if (!Number.isInteger(value) || value < 1) throw new ClusterError(`--${name}: a whole number`);
  }
  const reports = join(checkout, 'build', 'e2e', new Date().toISOString().replace(/[:.]/g, '-'));
  mkdirSync(reports, { recursive: true });
  const grep = values.grep === undefined ? [] : ['--grep', values.grep];
  if (values.kubeconfig !== undefined) {
    if (soakMinutes !== undefined) {
      throw new ClusterError('--soak: leave out --kubeconfig, because the test kills processes');
    }
    const kubeconfig = resolve(process.env['INIT_CWD'] ?? '.', values.kubeconfig);
    const image = values.image ?? productName(checkout);
    return await onExisting(kubeconfig, image, { reports, kills, seed, promiseMs }, grep);
  }
  const from = values['upgrade-from'];
  const earlier = from === undefined ? undefined : resolve(process.env['INIT_CWD'] ?? '.', from);
  const earlierImages = earlier === undefined ? [] : [await imageOf(earlier, reports)];
  // A run of chosen tests needs no applications. `npm run e2e:applications` chooses among them.
  const isWhole = values.grep === undefined && earlier === undefined && soakMinutes === undefined;
  const applications = isWhole ? await runApplicationTests(checkout) : 0;
  const image = productName(checkout);
  const writeFigures = values.figures;
  const { binaries, started } = await up(layout, process.env);
  await heal(); // Cuts of an earlier run that was killed.
  try {
    await loadImages(layout, earlierImages);
    const code = await runTests(
      {
        ...(earlier === undefined ? {} : { earlierCheckout: earlier }),
        ...(soakMinutes === undefined ? {} : { soakMinutes }),
        ...{ kind: 'own', layout, reports, kills, seed, promiseMs, writeFigures },
        ...{ image, imageId: loadedImages(layout)[image] ?? '' },
        ...{ kubeconfig: inState.kubeconfig(layout, 'admin') },
        ...{ kubectl: binaries.kubectl, helm: binaries.helm, judge: binaries.judge },
      },
      grep,
    );
    return code || applications;
  } finally {
    if (started && !values.keep) await down(layout);
  }
}

/** Lets another checkout make its image. */
async function imageOf(other: string, folder: string): Promise<Image> {
  const archive = join(folder, 'earlier.tar');
  // Version 0.1 keeps the path of each library. Its pods would not find one from the folder of another compiler.
  const environment = { ...process.env, LD_LIBRARY_PATH: await findDefaultLibraryFolder() };
  const command = ['npm', 'run', 'image', '--', '--output', archive];
  await runCommand(command, { directory: other, environment });
  return { name: productName(other), archive, id: hashOf(readFileSync(archive)) };
}

async function onExisting(
  kubeconfig: string,
  image: string,
  options: Pick<TestEnvironment, 'reports' | 'kills' | 'seed' | 'promiseMs'>,
  grep: readonly string[],
): Promise<number> {
  if (!existsSync(kubeconfig)) throw new ClusterError(`--kubeconfig: there is no ${kubeconfig}`);
  requireGo(process.env);
  const { kubectl, helm, judge } = await buildBinaries(layout, process.env);
  const tools = { kubeconfig, kubectl, helm, judge };
  return await runTests(
    { kind: 'existing', layout, ...options, image, imageId: image, ...tools },
    grep,
  );
}

async function runTests(
  { writeFigures = false, ...tests }: TestEnvironment & { readonly writeFigures?: boolean },
  grep: readonly string[],
): Promise<number> {
  const totals = await runTestFiles(tests, grep);
  showFigures(join(tests.reports, figuresFile), { write: writeFigures });
  const pictures = join(tests.reports, picturesFolder);
  if (writeFigures && existsSync(pictures)) {
    cpSync(pictures, join(checkout, 'docs', picturesFolder), { recursive: true });
  }
  if (totals.failed > 0) process.stdout.write(`reports: ${tests.reports}\n`);
  else rmSync(tests.reports, { recursive: true });
  process.stdout.write(`${totals.passed} passed, ${totals.failed} failed\n`);
  return totals.failed === 0 && totals.passed > 0 ? 0 : 1;
}

/** Prints the figures of the fault tests, and writes them into the docs if `write` is set. */
function showFigures(file: string, { write }: { readonly write: boolean }): void {
  const figures = readFigures(file);
  if (figures === undefined) return;
  const text = figureTables(figures);
  process.stdout.write(`\n${text}\n`);
  if (!write) return;
  const page = join(checkout, figuresPage);
  const machine = `${cpus().length} processors (${cpus()[0]?.model ?? 'unknown'})`;
  const when = new Date().toISOString().slice(0, 10);
  const made = `Made ${when} on ${machine}, which pods, Kubernetes and clients share.`;
  writeFileSync(page, withFigures(readFileSync(page, 'utf8'), `${made}\n\n${text}`));
  process.stdout.write(`written into ${figuresPage}\n`);
}
