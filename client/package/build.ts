/**
 * `npm run package -w @r-db/client`: makes the package as npm gets it, in `client/build/package`: JavaScript for
 * Node.js and type declarations. What it uses of `@r-db/proto` is inside, so that package need not be published.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join, posix, relative, resolve } from 'node:path';
import { build } from 'esbuild';

interface Manifest {
  readonly version: string;
  readonly description: string;
  readonly license: string;
  readonly dependencies: Readonly<Record<string, string>>;
}

const client = resolve(import.meta.dirname, '..');
const checkout = resolve(client, '..');
const nodeVersion = '26';

/** Packages of others that the built files import: npm installs them, so users get their fixes. */
const external = ['@grpc/grpc-js', '@bufbuild/protobuf'];

/** Fills `folder`, which is emptied before. */
export async function buildPackage(folder: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  await bundlePrograms(folder);
  writeDeclarations(folder);
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(manifest(), null, 2)}\n`);
  cpSync(join(client, 'package', 'README.md'), join(folder, 'README.md'));
  cpSync(join(checkout, 'LICENSE'), join(folder, 'LICENSE'));
}

async function bundlePrograms(folder: string): Promise<void> {
  await build({
    entryPoints: { mod: join(client, 'mod.ts'), rdb: join(client, 'cli', 'rdb.ts') },
    outdir: folder,
    bundle: true,
    splitting: true,
    chunkNames: 'shared-[hash]',
    platform: 'node',
    format: 'esm',
    target: `node${nodeVersion}`,
    // In a loop, esbuild's replacement throws the error of one iteration again in all later ones.
    supported: { using: true },
    external: external.flatMap((name) => [name, `${name}/*`]),
    sourcemap: true,
    sourcesContent: true,
    logLevel: 'error',
  });
}

/** Writes the declarations that `mod.d.ts` leads to. */
function writeDeclarations(folder: string): void {
  const all = join(folder, 'all-types');
  execFileSync(process.execPath, [
    join(checkout, 'node_modules', 'typescript', 'bin', 'tsc'),
    ...['-p', join(client, 'package', 'tsconfig.json'), '--outDir', all],
  ]);
  const pending = ['client/mod.d.ts'];
  const seen = new Set(pending);
  for (let file = pending.pop(); file !== undefined; file = pending.pop()) {
    const from = posix.dirname(file);
    const text = readFileSync(join(all, file), 'utf8').replace(
      /(from |import\()(['"])(\.{1,2}\/|@r-db\/)([^'"]+)\.ts\2/g,
      (_, keyword: string, quote: string, start: string, rest: string) => {
        const target = start === '@r-db/' ? rest : posix.join(from, start, rest);
        if (!seen.has(`${target}.d.ts`)) pending.push(`${target}.d.ts`);
        seen.add(`${target}.d.ts`);
        const path = posix.relative(from, target);
        return `${keyword}${quote}${path.startsWith('.') ? path : `./${path}`}.js${quote}`;
      },
    );
    const output = join(folder, 'types', file);
    mkdirSync(dirname(output), { recursive: true });
    writeFileSync(output, text);
  }
  rmSync(all, { recursive: true });
}

function manifest(): Readonly<Record<string, unknown>> {
  const read = (name: string): Manifest =>
    JSON.parse(readFileSync(join(checkout, name, 'package.json'), 'utf8')) as Manifest;
  const { version, description, license, dependencies } = read('client');
  const versions = { ...read('proto').dependencies, ...dependencies };
  return {
    name: '@r-db/client',
    version,
    description,
    license,
    keywords: ['database', 'key-value', 'kubernetes', 'grpc', 'r_db'],
    type: 'module',
    engines: { node: `>=${nodeVersion}` },
    exports: { '.': { types: './types/client/mod.d.ts', default: './mod.js' } },
    bin: { rdb: './rdb.js', 'kubectl-rdb': './rdb.js' },
    files: ['*.js', '*.js.map', 'types'],
    sideEffects: false,
    dependencies: Object.fromEntries(external.map((name) => [name, `^${versions[name]}`])),
  };
}

if (import.meta.main) {
  const folder = join(client, 'build', 'package');
  await buildPackage(folder);
  process.stdout.write(`${relative(process.env['INIT_CWD'] ?? process.cwd(), folder)}\n`);
}
