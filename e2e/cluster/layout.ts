import { join } from 'node:path';
import { ClusterError } from './errors.ts';
import { stateFolderBytesMax } from './limits.ts';

/** Paths of the test cluster. Inside of the checkout, only `build/` folders are written. */
export interface Layout {
  readonly checkout: string;
  /** Programs that are built once and kept: Kubernetes, helm, the base of the image. */
  readonly cache: string;
  /** Keys, logs and data of the running cluster. `down` removes them. */
  readonly state: string;
}

export interface HostAddress {
  /** Name of the Kubernetes node, such as `n1`. */
  readonly name: string;
  /** Network namespace of the host, such as `rdb-n1`. */
  readonly namespace: string;
  readonly zone: string;
  readonly address: string;
  /** Addresses of its pods, as CIDR. */
  readonly pods: string;
}

/**
 * The host of the control plane. Tests and their clients run here too, because they can reach
 * every pod from here.
 */
export const controlPlane = { namespace: 'rdb-cp', address: '10.249.0.1' } as const;
export const apiServerPort = 6443;
export const kubeletPort = 10250;
export const serviceCidr = '10.96.0.0/16';
export const podCidr = '10.248.0.0/16';
export const pauseImage = 'rdb.dev/pause:1';

/** Three hosts in three zones, so that tests can check the spread over both. */
export const hosts: readonly HostAddress[] = [1, 2, 3].map((number) => ({
  name: `n${number}`,
  namespace: `rdb-n${number}`,
  zone: `z${number}`,
  address: `10.249.0.1${number}`,
  pods: `10.248.${number}.0/24`,
}));

export function layoutFrom(environment: NodeJS.ProcessEnv, checkout: string): Layout {
  const home = environment['HOME'] ?? '/root';
  const cache = join(environment['XDG_CACHE_HOME'] || join(home, '.cache'), 'r_db');
  // The path is fixed, because a machine has only one set of these namespaces, cgroups and
  // addresses.
  const state = '/var/lib/r_db-cluster';
  if (state.length > stateFolderBytesMax) throw new ClusterError(`the path is too long: ${state}`);
  return { checkout, cache, state };
}

export const inState = {
  keys: (layout: Layout) => join(layout.state, 'pki'),
  log: (layout: Layout, name: string) => join(layout.state, 'log', `${name}.log`),
  process: (layout: Layout, name: string) => join(layout.state, 'pids', `${name}.json`),
  kubeconfig: (layout: Layout, user: string) => join(layout.state, 'pki', `${user}.conf`),
  host: (layout: Layout, host: HostAddress) => join(layout.state, host.name),
  containerd: (layout: Layout, host: HostAddress) =>
    join(layout.state, host.name, 'containerd.sock'),
  /** The `resolv.conf` of the host for the kubelet, which adds the search domains of pods. */
  resolver: (layout: Layout) => join(layout.state, 'resolv.conf'),
  /**
   * The `resolv.conf` for commands in the network of the cluster. It is like that of a pod in the
   * namespace `default`.
   */
  clientResolver: (layout: Layout) => join(layout.state, 'client-resolv.conf'),
  audit: (layout: Layout) => join(layout.state, 'log', 'audit.log'),
  loaded: (layout: Layout) => join(layout.state, 'loaded.json'),
  /** Written last. It shows that the start was completed. */
  complete: (layout: Layout) => join(layout.state, 'complete'),
};

/**
 * Returns the start of a command that runs inside a network namespace. `ip netns exec` would hide
 * /sys/fs/cgroup.
 */
export function inside(namespace: string): readonly string[] {
  return ['nsenter', `--net=/run/netns/${namespace}`];
}
