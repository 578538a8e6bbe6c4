/** Installs applications into the cache (`~/.cache/r_db/applications`), once for each version. */
import { join, resolve } from 'node:path';
import { hashOf, once } from '../../cluster/cache.ts';
import { installConda } from '../../cluster/conda.ts';
import { ClusterError } from '../../cluster/errors.ts';
import { layoutFrom } from '../../cluster/layout.ts';
import { findTool, requireTools, searchPath } from '../../cluster/requirements.ts';

const checkout = resolve(import.meta.dirname, '../../..');

export interface Installation {
  /** Name of the application. */
  readonly name: string;
  /** Everything that the result depends on, such as lock files. Another input installs again. */
  readonly inputs: readonly (string | Uint8Array)[];
  /** Installs into this folder. Then the folder gets its final name, so paths in files must not contain it. */
  readonly install: (folder: string) => Promise<unknown>;
}

/** Returns the folder with the installed application. */
export async function installOnce({ name, inputs, install }: Installation): Promise<string> {
  const { cache } = layoutFrom(process.env, checkout);
  const folder = join(cache, 'applications', `${name}-${hashOf(...inputs)}`);
  await once(folder, name, install);
  return folder;
}

/** Installs one version of a program from conda-forge, and returns its path. */
export async function installProgram(name: string, version: string): Promise<string> {
  return join(await installConda(layoutFrom(process.env, checkout), { [name]: version }), name);
}

/** Returns the path of a tool. Throws an error that names it, and how to install it. */
export function requireTool(name: string, howToInstall: string): string {
  const tool = findTool(name, { PATH: searchPath(process.env) });
  if (tool !== undefined) return tool;
  throw new ClusterError(`The tests with applications need ${name}: ${howToInstall}`);
}

/** Returns the path of a tool. Installs its package as root on Debian and its descendants. */
export async function requirePackage(name: string, debianPackage: string): Promise<string> {
  const environment = { ...process.env, PATH: searchPath(process.env) };
  await requireTools([{ name, package: debianPackage }], environment);
  return requireTool(name, `apt-get install ${debianPackage}`);
}
