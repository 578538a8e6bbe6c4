/**
 * Checks that the machine has everything that is needed. On Debian and its descendants, it
 * installs missing packages as root.
 */
import { accessSync, constants, existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { cgroupVersion } from './cgroups.ts';
import { ClusterError } from './errors.ts';
import { runInTerminal } from './run-command.ts';

interface Tool {
  /** A command in PATH, or an absolute path. */
  readonly name: string;
  readonly package: string;
}

const clusterTools: readonly Tool[] = [
  { name: 'containerd', package: 'containerd' },
  { name: 'ctr', package: 'containerd' },
  { name: 'runc', package: 'runc' },
  { name: '/usr/lib/cni/ptp', package: 'containernetworking-plugins' },
  { name: 'iptables', package: 'iptables' },
  { name: 'conntrack', package: 'conntrack' },
  { name: 'ethtool', package: 'ethtool' },
  { name: 'ip', package: 'iproute2' },
  { name: 'sysctl', package: 'procps' },
  { name: 'nsenter', package: 'util-linux' },
  { name: 'openssl', package: 'openssl' },
  { name: 'tar', package: 'tar' },
];

/** Further tools for the tests. */
const testTools: readonly Tool[] = [
  { name: 'redis-cli', package: 'redis-tools' },
  { name: 'prometheus', package: 'prometheus' },
  { name: 'buildah', package: 'buildah' },
  // Other stores for the benchmarks.
  { name: 'redis-server', package: 'redis-server' },
  { name: 'memcached', package: 'memcached' },
];

/** Installs what is missing, or throws ClusterError with a list. */
export async function requireMachine(environment: NodeJS.ProcessEnv): Promise<void> {
  if (process.platform !== 'linux') {
    throw new ClusterError(
      'The test cluster needs Linux; elsewhere, use a virtual machine or --kubeconfig FILE.',
    );
  }
  if (process.getuid?.() !== 0) {
    throw new ClusterError(
      'The test cluster needs root (namespaces, mounts, cgroups): run it with sudo.',
    );
  }
  cgroupVersion();
  await requireTools([...clusterTools, ...testTools], environment);
  requireGo(environment);
}

export function requireGo(environment: NodeJS.ProcessEnv): void {
  if (findTool('go', environment) === undefined) {
    throw new ClusterError('Go 1.27 or later builds etcd once (https://go.dev/dl).');
  }
}

/** Returns PATH and the folders of system tools and of Go, which users and sudo may lack in it. */
export function searchPath(environment: NodeJS.ProcessEnv): string {
  const folders = (environment['PATH'] ?? '').split(delimiter);
  const more = ['/usr/sbin', '/sbin', '/usr/local/go/bin'];
  return [...folders, ...more.filter((folder) => !folders.includes(folder))].join(delimiter);
}

/** Returns the path of a tool, or undefined. */
export function findTool(name: string, environment: NodeJS.ProcessEnv): string | undefined {
  if (name.startsWith('/')) return existsSync(name) ? name : undefined;
  const folders = (environment['PATH'] ?? '').split(delimiter);
  return folders.map((folder) => join(folder, name)).find(isExecutable);
}

/** Installs the packages of missing tools, or throws ClusterError with a list. */
export async function requireTools(
  tools: readonly Tool[],
  environment: NodeJS.ProcessEnv,
): Promise<void> {
  const missing = tools.filter((tool) => findTool(tool.name, environment) === undefined);
  if (missing.length === 0) return;
  const packages = [...new Set(missing.map((tool) => tool.package))];
  const names = missing.map((tool) => tool.name).join(', ');
  const aptGet = findTool('apt-get', environment);
  if (aptGet === undefined) {
    throw new ClusterError(
      `Missing: ${names}. On Debian they are in the packages ${packages.join(' ')}; ` +
        'install the equivalent packages of your distribution.',
    );
  }
  process.stderr.write(`installing ${packages.join(' ')}\n`);
  const quiet = { environment: { ...environment, DEBIAN_FRONTEND: 'noninteractive' } };
  // Another installation on this machine holds a lock until it ends.
  const apt = [aptGet, '-o', 'DPkg::Lock::Timeout=300'];
  const install = [...apt, 'install', '-y', '-qq', '--no-install-recommends', ...packages];
  if ((await runInTerminal(install, quiet)) === 0) return;
  await runInTerminal([...apt, 'update', '-qq'], quiet);
  if ((await runInTerminal(install, quiet)) !== 0) {
    throw new ClusterError(`apt-get can't install ${packages.join(' ')} (see above).`);
  }
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
