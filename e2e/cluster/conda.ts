/** Installs programs from conda-forge, which has builds of large ones for all systems. */
import { join } from 'node:path';
import { hashOf, once } from './cache.ts';
import { ClusterError } from './errors.ts';
import type { Layout } from './layout.ts';
import { findTool, searchPath } from './requirements.ts';
import { runInTerminal } from './run-command.ts';

/** Installs packages, given with their versions, into the cache once. Returns the folder of their programs. */
export async function installConda(
  { cache }: Pick<Layout, 'cache'>,
  versions: Readonly<Record<string, string>>,
): Promise<string> {
  const packages = Object.entries(versions).map(([name, version]) => `${name}=${version}`);
  const installed = join(cache, `conda-${hashOf(...packages)}`);
  await once(installed, packages.join(' '), async (folder) => {
    const micromamba = findTool('micromamba', { PATH: searchPath(process.env) });
    if (micromamba === undefined) {
      throw new ClusterError(
        `Missing: micromamba (https://mamba.readthedocs.io), which installs ${packages.join(' ')}.`,
      );
    }
    const create = [micromamba, 'create', '--yes', '--quiet', '--no-rc', '--prefix', folder];
    const source = ['--override-channels', '--channel', 'conda-forge', ...packages];
    if ((await runInTerminal([...create, ...source])) !== 0) {
      throw new ClusterError(`micromamba can't install ${packages.join(' ')} (see above).`);
    }
  });
  return join(installed, 'bin');
}
