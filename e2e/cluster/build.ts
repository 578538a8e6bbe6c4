/**
 * Provides the programs of the cluster and of its tests. Kubernetes, CoreDNS and helm come from
 * conda-forge. Go builds etcd, the pause program and the checker of histories.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { hashOf, once } from './cache.ts';
import { installConda } from './conda.ts';
import { ClusterError } from './errors.ts';
import type { Layout } from './layout.ts';
import { runInTerminal } from './run-command.ts';

export interface Binaries {
  /** The folder with the servers of Kubernetes and with CoreDNS. */
  readonly servers: string;
  readonly kubectl: string;
  readonly helm: string;
  readonly etcd: string;
  readonly pause: string;
  /** The checker of histories: e2e/linearizability. */
  readonly judge: string;
}

type Folders = Pick<Layout, 'checkout' | 'cache'>;

const kubernetesVersion = '1.34.3';
const packages = {
  'kubernetes-server': kubernetesVersion,
  'kubernetes-node': kubernetesVersion,
  'kubernetes-client': kubernetesVersion,
  'kubernetes-helm': '4.2.0',
  coredns: '1.8.4',
};

/** Installs and builds what is not in the cache. The first call takes minutes, and reports its progress on stderr. */
export async function buildBinaries(
  layout: Folders,
  environment: NodeJS.ProcessEnv,
): Promise<Binaries> {
  const [servers, etcd, pause, judge] = await Promise.all([
    installConda(layout, packages),
    buildEtcd(layout, environment),
    buildProgram(layout, environment, ownProgram('pause')),
    buildProgram(layout, environment, judgeProgram),
  ]);
  const tools = { kubectl: join(servers, 'kubectl'), helm: join(servers, 'helm') };
  return { servers, ...tools, etcd, pause, judge };
}

/** Returns the path of the program. */
export function buildEtcd(layout: Folders, environment: NodeJS.ProcessEnv): Promise<string> {
  return buildProgram(layout, environment, ownProgram('etcd'));
}

interface GoProgram {
  readonly name: string;
  /** The folder of its module, from the checkout. */
  readonly module: string;
  /** The files of its main package, from the module. */
  readonly files: readonly string[];
}

const judgeProgram: GoProgram = {
  name: 'judge',
  module: 'e2e/linearizability',
  files: ['main.go', 'models.go'],
};

function ownProgram(name: string): GoProgram {
  return { name, module: 'e2e/cluster/programs', files: [`${name}/main.go`] };
}

async function buildProgram(
  { checkout, cache }: Folders,
  environment: NodeJS.ProcessEnv,
  { name, module, files }: GoProgram,
): Promise<string> {
  const directory = join(checkout, module);
  const sources = ['go.mod', 'go.sum', ...files].map((file) => readFileSync(join(directory, file)));
  const built = join(cache, `${name}-${hashOf(...sources)}`);
  // The programs are static, because the image of the pause program has no libraries.
  const go = { ...environment, GOFLAGS: '-mod=readonly', CGO_ENABLED: '0' };
  await once(built, name, async (folder) => {
    const build = ['nice', 'go', 'build', '-trimpath', '-ldflags', '-s -w'];
    const command = [...build, '-o', join(folder, name), ...files];
    const code = await runInTerminal(command, { directory, environment: go });
    if (code !== 0) throw new ClusterError(`go can't build ${name} (see above).`);
  });
  return join(built, name);
}
