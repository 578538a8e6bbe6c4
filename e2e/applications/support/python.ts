/** Installs Python applications from PyPI. */
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { ClusterError } from '../../cluster/errors.ts';
import { installOnce, requireTool } from './install.ts';
import { installMs } from './limits.ts';
import { runProgram } from './program.ts';

/** The files `requirements.txt` are resolved for Python 3 with this minor version. */
const minorVersion = 15;
const howToInstall = `install Python 3.${minorVersion} or later with pip (https://www.python.org/downloads)`;
/** Installs packages ten times as fast as pip. */
const uvVersion = '0.14.1';

/**
 * Installs the packages of `requirements.txt` in the folder of a test, and returns the path of a
 * Python that has them. Commands of the packages are in the same folder.
 *
 * The file has the version of each package, also of indirect ones. To change it, write their names
 * into a file `names.in`, and run `uv pip compile --no-annotate --no-header names.in`.
 */
export async function installPython(name: string, folder: string): Promise<string> {
  const { python, version } = await requirePython();
  const uv = await installUv(python, version);
  const requirements = join(folder, 'requirements.txt');
  const installed = await installOnce({
    name,
    inputs: [version, readFileSync(requirements)],
    install: async (target) => {
      const environment = ['venv', '--quiet', '--allow-existing', '--relocatable'];
      await runProgram([uv, ...environment, '--python', python, target]);
      const install = ['pip', 'install', '--quiet', '--no-deps', '--only-binary', ':all:'];
      const into = ['--python', join(target, 'bin', 'python3'), '--requirement', requirements];
      await runProgram([uv, ...install, ...into], { deadlineMs: installMs });
    },
  });
  return join(installed, 'bin', 'python3');
}

/** Returns the path and the version of Python. Throws ClusterError if it is missing or too old. */
async function requirePython(): Promise<{ readonly python: string; readonly version: string }> {
  const python = requireTool('python3', howToInstall);
  const version = await runProgram([python, '--version']);
  if (Number(/^Python 3\.(\d+)/m.exec(version)?.[1]) >= minorVersion) return { python, version };
  throw new ClusterError(`${python} is ${version.trim()}, which is too old: ${howToInstall}`);
}

async function installUv(python: string, version: string): Promise<string> {
  const folder = await installOnce({
    name: 'uv',
    inputs: [version, uvVersion],
    install: async (target) => {
      const quiet = ['--quiet', '--disable-pip-version-check', '--no-compile'];
      const into = ['--only-binary', ':all:', '--target', target, `uv==${uvVersion}`];
      await runProgram([python, '-m', 'pip', 'install', ...quiet, ...into], {
        deadlineMs: installMs,
      });
    },
  });
  return join(folder, 'bin', 'uv');
}

/**
 * Returns the folder with the sources of a package in `requirements.txt`. They contain its tests,
 * which aren't installed.
 */
export async function installSources(name: string, folder: string): Promise<string> {
  const { python } = await requirePython();
  const requirements = readFileSync(join(folder, 'requirements.txt'), 'utf8');
  const one = requirements.split('\n').find((line) => line.startsWith(`${name}==`));
  if (one === undefined) throw new RangeError(`${folder}/requirements.txt has no line ${name}==…`);
  return await installOnce({
    name: `${name}-sources`,
    inputs: [one],
    install: async (target) => {
      const quiet = ['--quiet', '--disable-pip-version-check'];
      const into = ['--no-deps', '--no-binary', name, '--dest', target, one];
      const download = [python, '-m', 'pip', 'download', ...quiet, ...into];
      await runProgram(download, { deadlineMs: installMs });
      const archive = join(target, `${one.replace('==', '-')}.tar.gz`);
      await runProgram(['tar', '-xzf', archive, '--strip-components=1', '-C', target]);
      rmSync(archive);
    },
  });
}
