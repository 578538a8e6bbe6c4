/** Brings the cluster up, unless it is up already. */
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { productImage } from '../image/product.ts';
import { type Binaries, buildBinaries } from './build.ts';
import { controlPlaneReady, startControlPlane, waitForNode } from './control-plane.ts';
import { down } from './down.ts';
import { ClusterError } from './errors.ts';
import { startContainerd, startKubelet } from './hosts.ts';
import { type Image, loadImages, makePauseImage } from './images.ts';
import { makeKeys } from './keys.ts';
import { hosts, inState, type Layout } from './layout.ts';
import { makeNetwork } from './network.ts';
import { describeEndedServers, serverNames, serverProcess } from './processes.ts';
import { requireMachine } from './requirements.ts';

export interface UpOutcome {
  readonly binaries: Binaries;
  /** False if the cluster was up already. */
  readonly started: boolean;
  /** Names of the images that this call loaded. */
  readonly loaded: readonly string[];
}

/**
 * Resolves when the cluster is complete and Ready, with the current image of the product. Takes a
 * broken cluster down first.
 */
export async function up(layout: Layout, environment: NodeJS.ProcessEnv): Promise<UpOutcome> {
  await requireMachine(environment);
  const binaries = await buildBinaries(layout, environment);
  const product = await productImage(layout);
  if (isUp(layout)) {
    return { binaries, started: false, loaded: await loadImages(layout, [product]) };
  }
  await down(layout);
  for (const name of ['log', 'pids', 'pki']) {
    mkdirSync(join(layout.state, name), { recursive: true, mode: 0o700 });
  }
  await makeNetwork();
  await makeKeys(layout);
  const loaded = await startServers(layout, binaries, product).catch((error: unknown) => {
    throw new ClusterError([String(error), ...describeEndedServers(layout)].join('\n'));
  });
  writeFileSync(inState.complete(layout), '');
  return { binaries, started: true, loaded };
}

/** Returns whether the cluster has started completely and all of its servers still run. */
export function isUp(layout: Layout): boolean {
  return (
    existsSync(inState.complete(layout)) &&
    serverNames(layout).every((name) => serverProcess(layout, name) !== undefined)
  );
}

/** Returns the names of the images that it loaded. */
async function startServers(
  layout: Layout,
  binaries: Binaries,
  product: Image,
): Promise<readonly string[]> {
  const [, loaded] = await Promise.all([
    startControlPlane(layout, binaries),
    startHosts(layout, binaries, product),
  ]);
  // Each kubelet deletes and binds /var/lib/kubelet/device-plugins/kubelet.sock, whatever its root
  // folder is. If two do so at the same time, one of them exits.
  for (const host of hosts) {
    startKubelet(layout, host, binaries);
    await waitForNode(layout, binaries, host.name);
  }
  await controlPlaneReady(layout, binaries);
  return loaded;
}

async function startHosts(
  layout: Layout,
  binaries: Binaries,
  product: Image,
): Promise<readonly string[]> {
  const [pause] = await Promise.all([
    makePauseImage(binaries.pause, layout.state),
    ...hosts.map((host) => startContainerd(layout, host)),
  ]);
  return await loadImages(layout, [pause, product]);
}
