/**
 * `npm run version -- 0.2.0`: gives the whole repository a new version. All packages, the chart
 * and the image have the same one. `versionFaults` finds files with another version.
 */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';

/** Maps the path of each file, relative to the root, to its text. */
export type Texts = ReadonlyMap<string, string>;

interface Manifest {
  version?: string;
  readonly dependencies?: Record<string, string>;
  readonly devDependencies?: Record<string, string>;
}

const versionPattern = /^\d+\.\d+\.\d+(-[0-9A-Za-z.-]+)?$/;
const chart = 'charts/rdb/Chart.yaml';
const lockFile = 'package-lock.json';
const changelog = 'CHANGELOG.md';
const isManifest = (file: string): boolean => /^([a-z0-9]+\/)?package\.json$/.test(file);
/**
 * Selects the CustomResourceDefinition and the documentation, which name the image. Old results
 * keep their version.
 */
const namesImage = (file: string): boolean =>
  /^(charts|crds|docs|examples)\//.test(file) && !file.startsWith('docs/benchmarks');

/** Returns the changed files with their new text. */
export function setVersion(texts: Texts, version: string): Texts {
  if (!versionPattern.test(version)) {
    throw new RangeError(`"${version}" is not a version; it must be like 0.2.0 or 0.2.0-rc.1`);
  }
  const changed = new Map<string, string>();
  for (const [file, text] of texts) {
    const fresh = withVersion(file, text, version);
    if (fresh !== text) changed.set(file, fresh);
  }
  return changed;
}

function withVersion(file: string, text: string, version: string): string {
  if (isManifest(file)) return json(setManifest(JSON.parse(text) as Manifest, version));
  if (file === lockFile) return withLockedVersion(text, version);
  if (file === chart) return text.replace(/^(version|appVersion): .*$/gm, `$1: ${version}`);
  if (file === changelog) return withSection(text, version);
  if (namesImage(file)) return text.replace(/(\/r-db:)\d+\.\d+\.\d+[\w.-]*/g, `$1${version}`);
  return text;
}

function setManifest<T extends Manifest>(manifest: T, version: string): T {
  manifest.version = version;
  for (const dependencies of [manifest.dependencies, manifest.devDependencies]) {
    for (const name of Object.keys(dependencies ?? {})) {
      if (dependencies !== undefined && name.startsWith('@r-db/')) dependencies[name] = version;
    }
  }
  return manifest;
}

function withLockedVersion(text: string, version: string): string {
  const lock = JSON.parse(text) as Manifest & { packages: Record<string, Manifest> };
  lock.version = version;
  for (const [path, locked] of Object.entries(lock.packages)) {
    if (!path.startsWith('node_modules/')) setManifest(locked, version);
  }
  return json(lock);
}

/** Gives the newest section the new version. If that section was released, adds a new one. */
function withSection(text: string, version: string): string {
  const [heading = '', newest, state] = /^## (\S+) \((.+)\)$/m.exec(text) ?? [];
  if (newest === version) return text;
  const fresh = `## ${version} (unreleased)`;
  return text.replace(heading, state === 'unreleased' ? fresh : `${fresh}\n\n${heading}`);
}

const json = (value: unknown): string => `${JSON.stringify(value, null, 2)}\n`;

/** Returns the files whose version differs from that of the root package.json. */
export function versionFaults(texts: Texts): readonly string[] {
  const { version = '' } = JSON.parse(texts.get('package.json') ?? '{}') as Manifest;
  const newest = /^## (\S+) \(/m.exec(texts.get(changelog) ?? '')?.[1];
  const others = new Map(texts);
  others.delete(changelog);
  return [
    ...(newest === version ? [] : [`${changelog}: the newest section is for ${newest}`]),
    ...[...setVersion(others, version).keys()].map((file) => `${file}: not everywhere ${version}`),
  ];
}

/** Returns all files that git knows or would add. */
export function readTexts(): Texts {
  const listed = execFileSync('git', ['ls-files', '-co', '--exclude-standard'], {
    encoding: 'utf8',
  });
  const files = listed.split('\n').filter((file) => file !== '' && existsSync(file));
  return new Map(files.map((file) => [file, readFileSync(file, 'utf8')]));
}

if (import.meta.main) {
  try {
    const changed = setVersion(readTexts(), process.argv[2] ?? '');
    for (const [file, text] of changed) writeFileSync(file, text);
    process.stdout.write(`${[...changed.keys()].join('\n')}\n`);
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    process.stderr.write(`npm run version -- VERSION: ${error.message}\n`);
    process.exitCode = 2;
  }
}
