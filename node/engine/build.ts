/**
 * Compiles `assembly/` twice: to `build/engine.wasm` with 32-bit addresses, and to `build/engine-wide.wasm` with 64-bit
 * ones. `npm run build -w @r-db/node` calls this. It does nothing if the results are newer than all their sources.
 *
 * `node node/engine/build.ts --fast` compiles only the first one, in a few seconds, for tests during development. The module is
 * slow, so the next ordinary build replaces it.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  readFileSync,
  renameSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type BuildVariant, breakableSource, constantsSource } from './constants.ts';
import { assertModuleShape } from './module-shape.ts';
import { engineFile, isCurrent } from './source-time.ts';

const here = dirname(fileURLToPath(import.meta.url));
const assembly = join(here, 'assembly');
const generated = 'generated/constants.ts';

export interface CompileOptions {
  readonly variant?: BuildVariant;
  /** Keeps function names, for profiles. */
  readonly names?: boolean;
  /** 64-bit addresses, for arenas of up to 16 GiB. */
  readonly wide?: boolean;
  /** Compiles faster, but optimises less. */
  readonly fast?: boolean;
  /** A file of the assembly whose functions are exported, for tests of a single part. */
  readonly entry?: string;
}

/** Compiles a variant in memory. Throws the messages of the compiler. */
export async function compileEngine(options: CompileOptions = {}): Promise<Uint8Array> {
  // The compiler needs seconds to load, and most users of this file find a current module.
  const { default: asc } = await import('assemblyscript/asc');
  const { WideAddresses } = await import('./wide-addresses.ts');
  const constants = constantsSource(options.variant);
  let binary: Uint8Array | undefined;
  const result = await asc.main(
    [
      options.entry ?? 'engine-module.ts',
      '--baseDir',
      assembly,
      '--outFile',
      'engine.wasm',
      ...(options.fast === true ? ['-O0'] : ['-O3']),
      '--noAssert',
      '--runtime',
      'stub',
      '--importMemory',
      '--sharedMemory',
      '--initialMemory',
      '1',
      '--maximumMemory',
      '65535',
      '--enable',
      'simd',
      '--enable',
      'threads',
      // This warning is about 32-bit addresses, which are intended here.
      '--disableWarning',
      '201',
      ...(options.wide === true ? ['--enable', 'memory64'] : []),
      ...(options.names === true ? ['--debug'] : []),
    ],
    {
      // The types only allow instances, but the compiler makes them itself.
      transforms: options.wide === true ? [WideAddresses as never] : [],
      readFile(name, base) {
        if (name === generated) return constants;
        const path = join(base, name);
        if (!existsSync(path)) return null;
        const text = readFileSync(path, 'utf8');
        return options.variant?.breakable === true ? breakableSource(text) : text;
      },
      writeFile(name, contents) {
        if (name.endsWith('.wasm') && typeof contents !== 'string') binary = contents;
      },
      listFiles: () => [],
    },
  );
  if (result.error !== null || binary === undefined) {
    throw new Error(`the engine's assembly does not compile:\n${result.stderr.toString()}`);
  }
  assertModuleShape(binary);
  return binary;
}

/**
 * Compiles a variant for tests, and keeps it in `build/` until its sources change, because
 * compiling takes seconds. It is less optimised than the released module.
 */
export async function variantModule(
  name: string,
  variant: BuildVariant,
  wide: boolean,
): Promise<WebAssembly.Module> {
  const file = join(here, 'build', `variant-${name}${wide ? '-wide' : ''}.wasm`);
  if (!isCurrent(file)) {
    mkdirSync(dirname(file), { recursive: true });
    // Several test processes can compile it at the same time. The last rename wins.
    const unfinished = `${file}.${process.pid}`;
    writeFileSync(unfinished, await compileEngine({ variant, fast: true, wide }));
    renameSync(unfinished, file);
  }
  return new WebAssembly.Module(readFileSync(file));
}

async function buildModule(wide: boolean): Promise<void> {
  const output = engineFile(wide);
  const names = process.argv.includes('--names');
  if (!names && isCurrent(output)) return;
  writeFileSync(output, await compileEngine({ names, wide }));
}

/** Its time makes the module older than its sources. */
async function buildFast(): Promise<void> {
  const output = engineFile(false);
  writeFileSync(output, await compileEngine({ names: true, fast: true }));
  utimesSync(output, 0, 0);
}

/** Compiles the second module in a process of its own, at the same time. */
async function main(): Promise<void> {
  mkdirSync(dirname(engineFile(false)), { recursive: true });
  if (process.argv.includes('--wide')) {
    await buildModule(true);
    return;
  }
  // This file is only for editors. The compiler gets the same text from memory.
  mkdirSync(join(assembly, 'generated'), { recursive: true });
  writeFileSync(join(assembly, generated), constantsSource());
  if (process.argv.includes('--fast')) {
    await buildFast();
    return;
  }
  const words = [...process.execArgv, ...process.argv.slice(1), '--wide'];
  const other = spawn(process.execPath, words, { stdio: 'inherit' });
  await buildModule(false);
  const [code] = other.exitCode === null ? await once(other, 'exit') : [other.exitCode];
  if (code !== 0) process.exitCode = 1;
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
