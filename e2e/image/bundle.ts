/**
 * Bundles the programs of the image into one folder with few files. So they start fast and need no
 * node_modules.
 *
 * A source can name a file as `new URL('./x', import.meta.url)`. If it is TypeScript (the entry of
 * a worker thread), it becomes a bundle of its own. Other files (engine.wasm) are copied. All are
 * in one folder, so their names must differ.
 */
import { cpSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, resolve } from 'node:path';
import { type BuildFailure, build, type Plugin } from 'esbuild';
import { ClusterError } from '../cluster/errors.ts';
import { nodePath } from './base.ts';

/** Source of each program, relative to the checkout. */
export const programs: Readonly<Record<string, string>> = {
  rdb: 'e2e/image/rdb.ts',
  node: 'node/main.ts',
  operator: 'operator/main.ts',
  cli: 'client/cli/rdb.ts',
  backup: 'backup/main.ts',
};

/**
 * The script for `kubectl exec POD -- rdb …`. The image has no shell and no `env`, so the script
 * names its interpreter. It has no file extension, and Node.js reads such a file as CommonJS.
 */
const command = { name: 'rdb', text: `#!${nodePath}\nimport('./cli.mjs');\n` } as const;

/**
 * Node.js has `using`, but esbuild would replace it. In a loop, that replacement throws the error
 * of one iteration again in all later ones, so no retry could succeed.
 */
export const nodeTarget = { target: 'node26', supported: { using: true } } as const;

const licencesName = 'LICENSES';

/** Without these files the programs would fail only when they run. */
const needed = ['engine.wasm', 'engine-wide.wasm', 'data-thread-worker.mjs'];

/** CommonJS packages in an ES module need these names. */
const banner = `import { createRequire as rdbCreateRequire } from 'node:module';
const require = rdbCreateRequire(import.meta.url);
const __filename = import.meta.filename;
const __dirname = import.meta.dirname;`;

const reference = /new URL\(\s*(['"])(\.{1,2}\/[^'"]+)\1,\s*import\.meta\.url,?\s*\)/g;

export interface Bundled {
  /** Names of the written files. */
  readonly files: readonly string[];
  /** `name@version` of the npm packages whose code is in the bundles. */
  readonly packages: ReadonlySet<string>;
}

/** Writes the bundles of `entries` and all files that they refer to into `folder`. */
export async function bundle(
  checkout: string,
  folder: string,
  entries: Readonly<Record<string, string>> = programs,
): Promise<Bundled> {
  const names = new Map<string, string>();
  const pending = Object.entries(entries).map(([name, source]) => {
    const path = join(checkout, source);
    names.set(path, `${name}.mjs`);
    return path;
  });
  const refer = (path: string): string | undefined => {
    const known = names.get(path);
    if (known !== undefined) return known;
    // A source may look in several places, and only one of them exists.
    if (!existsSync(path)) return undefined;
    const name = basename(path).replace(/\.ts$/, '.mjs');
    if ([...names.values()].includes(name)) {
      throw new ClusterError(
        `two files of the image would have the name ${name}; one of them is ${path}`,
      );
    }
    names.set(path, name);
    if (path.endsWith('.ts')) pending.push(path);
    else cpSync(path, join(folder, name), { recursive: true });
    return name;
  };
  const directories = new Map<string, string>();
  for (let path = pending.shift(); path !== undefined; path = pending.shift()) {
    const inputs = await bundleOne(path, join(folder, names.get(path) ?? ''), checkout, refer);
    for (const input of inputs) {
      const [directory] = /^.*\/node_modules\/(@[^/]+\/)?[^/]+(?=\/)/.exec(input) ?? [];
      if (directory !== undefined) directories.set(packageIn(directory), directory);
    }
  }
  writeFileSync(join(folder, command.name), command.text, { mode: 0o755 });
  writeFileSync(join(folder, licencesName), joinLicences([['r_db', checkout], ...directories]));
  const files = [...names.values(), command.name, licencesName].sort();
  const missing = needed.filter((name) => !files.includes(name));
  if (missing.length > 0) {
    throw new ClusterError(`the image would lack ${missing.join(', ')}: run "npm run build" first`);
  }
  return { files, packages: new Set(directories.keys()) };
}

/** Most licences require their text in each copy of the code. Some packages only name theirs. */
function joinLicences(directories: readonly (readonly [string, string])[]): string {
  const sections = directories.map(([name, directory]) => {
    const read = (file: string): string => readFileSync(join(directory, file), 'utf8');
    const { license } = JSON.parse(read('package.json')) as { license?: string };
    const files = readdirSync(directory).filter((file) => /^(licen[cs]e|notice)\b/i.test(file));
    return [`# ${name}: ${license ?? 'see below'}`, ...files.sort().map(read)].join('\n\n');
  });
  return sections.join('\n\n');
}

/** Replaces every reference in a source by the result of `refer`. Undefined keeps the reference. */
export function rewriteReferences(
  source: string,
  path: string,
  refer: (path: string) => string | undefined,
): string {
  // The command line tool names the programs that it starts by their packages.
  const text = Object.entries(programs).reduce(
    (all, [name, file]) => all.replace(`program: '@r-db/${file}'`, `program: './${name}.mjs'`),
    source,
  );
  return text.replace(reference, (whole, _quote, relative: string) => {
    const name = refer(resolve(dirname(path), relative));
    return name === undefined ? whole : `new URL('./${name}', import.meta.url)`;
  });
}

/** Returns `name@version` of the package in a folder. */
function packageIn(directory: string): string {
  const text = readFileSync(join(directory, 'package.json'), 'utf8');
  const { name, version } = JSON.parse(text) as { name: string; version: string };
  return `${name}@${version}`;
}

/** Returns the files whose code is in the bundle. */
async function bundleOne(
  source: string,
  target: string,
  checkout: string,
  refer: (path: string) => string | undefined,
): Promise<readonly string[]> {
  const references: Plugin = {
    name: 'references',
    setup(builder) {
      builder.onLoad({ filter: /\.ts$/ }, ({ path }) => {
        if (path.includes('/node_modules/') || !path.startsWith(`${checkout}/`)) return undefined;
        const text = readFileSync(path, 'utf8');
        try {
          return { contents: rewriteReferences(text, path, refer), loader: 'ts' };
        } catch (error) {
          return { errors: [{ text: (error as Error).message }] };
        }
      });
    },
  };
  const built = build({
    entryPoints: [source],
    outfile: target,
    bundle: true,
    platform: 'node',
    format: 'esm',
    ...nodeTarget,
    banner: { js: banner },
    // Keeps names readable in stack traces. The larger size matters little next to Node.js itself.
    minifySyntax: true,
    minifyWhitespace: true,
    legalComments: 'none',
    logLevel: 'silent',
    metafile: true,
    plugins: [references],
  });
  const { metafile } = await built.catch((error: BuildFailure) => {
    const messages = error.errors.map(
      ({ text, location }) => `${location?.file ?? source}: ${text}`,
    );
    throw new ClusterError(`the image can't be bundled: ${messages.join('; ')}`);
  });
  const used = Object.values(metafile.outputs).flatMap(({ inputs }) =>
    Object.entries(inputs).filter(([, { bytesInOutput }]) => bytesInOutput > 0),
  );
  return used.map(([input]) => resolve(input));
}
