/**
 * Compiles the load generator with the C compiler of this machine. The program is kept outside of
 * the checkout, and its name contains a hash of the sources. So a change of the sources compiles
 * it again.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { access, constants, mkdir, readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { BenchError, MissingToolError } from '../errors.ts';

const compilerFlags = ['-std=c23', '-D_GNU_SOURCE', '-O2', '-Wall', '-Wextra', '-Werror'] as const;
const run = promisify(execFile);

export interface BuildPlace {
  /** Folder for the compiled programs. It is created if it does not exist. */
  readonly cacheDirectory: string;
  /** The C compiler. `cc` by default. */
  readonly compiler?: string;
}

/**
 * Returns the path of the load generator, and compiles it if necessary. Throws MissingToolError
 * without a compiler.
 */
export function buildGenerator(place: BuildPlace): Promise<string> {
  return build(place, 'load');
}

/** Like `buildGenerator`, for the program that writes through failovers. */
export function buildFailoverWriter(place: BuildPlace): Promise<string> {
  return build(place, 'failover');
}

/** Compiles all C files whose names begin with the name of the program. */
async function build(place: BuildPlace, name: 'load' | 'failover'): Promise<string> {
  const directory = import.meta.dirname;
  const files = (await readdir(directory)).sort();
  const sources = files.filter((file) => file.startsWith(name) && file.endsWith('.c'));
  const hash = createHash('sha256').update(compilerFlags.join(' '));
  for (const file of [...sources, ...files.filter((file) => file.endsWith('.h'))]) {
    hash.update(await readFile(join(directory, file)));
  }
  const program = join(place.cacheDirectory, `${name}-${hash.digest('hex').slice(0, 16)}`);
  if (await isProgram(program)) return program;

  await mkdir(place.cacheDirectory, { recursive: true });
  // Two runs may compile at once. Each writes its own file, and the last rename wins.
  const unfinished = `${program}.${process.pid}`;
  const paths = sources.map((file) => join(directory, file));
  try {
    await run(place.compiler ?? 'cc', [...compilerFlags, '-o', unfinished, ...paths]);
    await rename(unfinished, program);
  } catch (error) {
    await rm(unfinished, { force: true });
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') {
      throw new MissingToolError('A C compiler (cc)', 'gcc libc6-dev', error);
    }
    const problem = 'the load generator does not compile (it needs C23, as in GCC 16)';
    throw new BenchError(`${problem}: ${String(error)}`, { cause: error });
  }
  return program;
}

async function isProgram(path: string): Promise<boolean> {
  try {
    await access(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
