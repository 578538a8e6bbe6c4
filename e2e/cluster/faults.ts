/**
 * Cuts the network by dropping packets where they arrive. A cut has one or both directions and
 * affects only the named places. A cut from the API server affects only its own connections. So
 * clients in the namespace of the control plane still reach the pods.
 */
import { isIPv4 } from 'node:net';
import { ClusterError } from './errors.ts';
import {
  apiServerPort,
  controlPlane,
  type HostAddress,
  hosts,
  inside,
  kubeletPort,
} from './layout.ts';
import { runCommand, tryCommand } from './run-command.ts';

/** `n1` and so on, the address of a pod, `api` (the API server), or `all` (everything else). */
export type Place = string;

export interface Cut {
  readonly from: Place;
  readonly to: Place;
}

/** One iptables rule: its namespace and its match. */
export interface DropRule {
  readonly namespace: string;
  readonly match: readonly string[];
}

const chain = ['-t', 'raw'] as const;

/** Blocks packets `from` -> `to`, and the other direction unless `oneWay`. */
export async function cut(
  from: Place,
  to: Place,
  options: { oneWay?: boolean } = {},
): Promise<void> {
  const cuts: Cut[] =
    options.oneWay === true
      ? [{ from, to }]
      : [
          { from, to },
          { from: to, to: from },
        ];
  for (const { namespace, match } of cuts.flatMap(dropRules)) {
    const rule = ['PREROUTING', ...match, '-j', 'DROP'];
    const there = await tryCommand([...iptables(namespace), '-C', ...rule]);
    if (there.code !== 0) await runCommand([...iptables(namespace), '-I', ...rule]);
  }
}

/** Removes all cuts. */
export async function heal(): Promise<void> {
  for (const { namespace } of [controlPlane, ...hosts]) {
    const rules = await runCommand([...iptables(namespace), '-S', 'PREROUTING']);
    for (const line of ourRules(rules)) await runCommand([...iptables(namespace), ...line]);
  }
}

/** Returns the active cuts, one for each direction. */
export async function cutsInForce(): Promise<readonly Cut[]> {
  const found = new Map<string, Cut>();
  for (const { namespace } of [controlPlane, ...hosts]) {
    const rules = await tryCommand([...iptables(namespace), '-S', 'PREROUTING']);
    for (const [, from, to] of rules.stdout.matchAll(/--comment "?rdb-cut:([\w.]+):([\w.]+)"?/g)) {
      if (from !== undefined && to !== undefined) found.set(`${from}:${to}`, { from, to });
    }
  }
  return [...found.values()];
}

/**
 * Returns the rules that drop packets from one place to another. Throws ClusterError for unknown
 * places.
 */
export function dropRules({ from, to }: Cut): readonly DropRule[] {
  if (from === to) throw new ClusterError(`cut: ${from} and ${to} are the same place`);
  if ([from, to].every((place) => place === 'api' || place === 'all')) {
    throw new ClusterError(
      'cut: one place must be a host or a pod; run "cut api HOST" for each host',
    );
  }
  const comment = ['-m', 'comment', '--comment', `rdb-cut:${from}:${to}`];
  if (from === 'all') {
    const target = targetOf(to);
    return [{ ...target, match: [...comment, '-i', 'eth0', ...target.match] }];
  }
  if (to === 'all') {
    const others = hosts.filter((host) => host !== hostOf(from));
    return [controlPlane, ...others].flatMap(({ namespace }) =>
      sourcesOf(from).map((source) => ({ namespace, match: [...comment, '-s', source] })),
    );
  }
  if (to === 'api') {
    const match = (source: string, ...port: readonly string[]) => ({
      namespace: controlPlane.namespace,
      match: [...comment, '-s', source, '-p', 'tcp', ...port],
    });
    return sourcesOf(from).flatMap((source) => [
      match(source, '--dport', `${apiServerPort}`),
      match(source, '--sport', `${kubeletPort}`),
    ]);
  }
  const target = targetOf(to);
  if (from === 'api') {
    const match = (...port: readonly string[]) => ({
      ...target,
      match: [...comment, '-s', controlPlane.address, ...target.match, '-p', 'tcp', ...port],
    });
    return [match('--sport', `${apiServerPort}`), match('--dport', `${kubeletPort}`)];
  }
  return sourcesOf(from).map((source) => ({
    ...target,
    match: [...comment, '-s', source, ...target.match],
  }));
}

/** Returns `-D` lines that remove our rules in a listing. */
export function ourRules(listing: string): readonly (readonly string[])[] {
  return listing
    .split('\n')
    .filter((line) => line.includes('rdb-cut:'))
    .map((line) => line.replace(/^-A/, '-D').replaceAll('"', '').split(' '));
}

/** Returns the source addresses of a place. */
function sourcesOf(place: Place): readonly string[] {
  const host = hostOf(place);
  return host.name === place ? [`${host.address}/32`, host.pods] : [`${place}/32`];
}

/** Returns the namespace where packets to a place arrive, and the match that selects them. */
function targetOf(place: Place): DropRule {
  const { name, namespace } = hostOf(place);
  return { namespace, match: name === place ? [] : ['-d', `${place}/32`] };
}

/** Returns the host with that name, or the host of the pod with that address. */
function hostOf(place: Place): HostAddress {
  const host = hosts.find(({ name, pods }) => {
    const network = pods.replace(/\.0\/24$/, '.');
    return name === place || (isIPv4(place) && place.startsWith(network));
  });
  if (host === undefined) {
    const names = hosts.map((each) => each.name).join(', ');
    throw new ClusterError(
      `cut: no place "${place}"; use ${names}, the address of a pod, api or all`,
    );
  }
  return host;
}

function iptables(namespace: string): readonly string[] {
  return [...inside(namespace), 'iptables', '--wait', ...chain];
}
