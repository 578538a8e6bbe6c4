/**
 * Finds a pod that should run on another host. After a host was drained, its pods are on the others,
 * and Kubernetes never moves them back. Two copies of a shard can then be lost with one host.
 */
import type { JsonObject } from '../canonical-json.ts';
import type { Host } from '../hosts.ts';
import { limits } from '../limits.ts';
import { type ObservedNode, stayingNodes } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { matchesNodeAffinity } from './node-affinity.ts';
import { readSpreadAttempts, type SpreadAttempts } from './spread-attempts.ts';
import { toleratesTaints } from './tolerations.ts';

export interface CrowdedPod {
  readonly node: ObservedNode;
  /** The host or zone with too many pods. */
  readonly from: string;
  /** The host or zone that has at least two pods fewer. */
  readonly to: string;
  /** The pods that were recreated in vain, with their former hosts. */
  readonly bound: SpreadAttempts['hosts'];
  /** These include every pod of this host, so another restart would not help. */
  readonly isBound: boolean;
}

/** Returns undefined if the pods are spread as evenly as possible, or if hosts are unknown. */
export function findCrowdedPod(context: Context): CrowdedPod | undefined {
  const hosts = [...context.hosts.values()].filter((host) => canRunPods(host, context));
  const nodesOf = groupByHost(context);
  const countOf = ({ name }: Host) => nodesOf.get(name)?.length ?? 0;
  const byHost = findCrowdedPlace(hosts, countOf, ({ name }) => name);
  const byZone = hosts.some(({ zone }) => zone === undefined)
    ? undefined
    : findCrowdedPlace(hosts, countOf, ({ zone }) => zone);
  const found = byHost ?? byZone;
  if (found === undefined) return undefined;
  const bound = findBoundPods(context, found.target);
  const nodes = nodesOf.get(found.host.name) ?? [];
  const untried = nodes.findLast(({ name }) => !bound.has(name));
  const node = untried ?? nodes.at(-1);
  return node && { node, from: found.from, to: found.to, bound, isBound: untried === undefined };
}

/**
 * A volume ties a pod to its host or zone for good. Without one, the other hosts may only have had no room.
 * A pod can also have changed its host and crowded the next one, so each recent attempt counts.
 */
function findBoundPods(context: Context, target: Host): SpreadAttempts['hosts'] {
  const { lastMs, hosts } = readSpreadAttempts(context.findings.statefulSet);
  if (context.nowMs - lastMs < limits.podSpreadAgainMs) return hosts;
  const zoneOf = (host = '') => context.hosts.get(host)?.zone;
  const tied = [...hosts].filter(([node, host]) => {
    const spec = context.observed.nodes.find(({ name }) => name === node)?.pod?.spec;
    const zone = zoneOf(spec?.nodeName);
    const hasStayed = spec?.nodeName === host || (zone === zoneOf(host) && zone !== target.zone);
    return hasStayed && usesVolume(spec as JsonObject | undefined);
  });
  return new Map(tied);
}

function groupByHost({ observed }: Context): ReadonlyMap<string, readonly ObservedNode[]> {
  return Map.groupBy(stayingNodes(observed), ({ pod }) => pod?.spec?.nodeName ?? '');
}

interface CrowdedPlace {
  readonly from: string;
  readonly to: string;
  /** The host with the most pods in the crowded place. */
  readonly host: Host;
  /** The host with the fewest pods in the other place. */
  readonly target: Host;
}

/** Compares the places with the most and the fewest pods: single hosts, or the hosts of a zone. */
function findCrowdedPlace(
  hosts: readonly Host[],
  countOf: (host: Host) => number,
  placeOf: (host: Host) => string | undefined,
): CrowdedPlace | undefined {
  const places = [...Map.groupBy(hosts, placeOf)].map(([name = '', own]) => {
    const sorted = own.toSorted((left, right) => countOf(left) - countOf(right));
    return { name, sorted, count: sorted.reduce((sum, host) => sum + countOf(host), 0) };
  });
  places.sort((left, right) => left.count - right.count);
  const [least, most] = [places[0], places.at(-1)];
  const [target, host] = [least?.sorted[0], most?.sorted.at(-1)];
  if (least === undefined || most === undefined || target === undefined || host === undefined) {
    return undefined;
  }
  // A move to a host with as many pods would only crowd that host.
  const helps = most.count - least.count >= 2 && countOf(target) < countOf(host);
  return helps ? { from: most.name, to: least.name, host, target } : undefined;
}

/** Ignores affinity to other pods and free resources, which only the scheduler of Kubernetes knows. */
function canRunPods(host: Host, context: Context): boolean {
  const { labels, taints, isLost, isCordoned } = host;
  const { nodeSelector = {}, affinity } = context.cluster.spec.scheduling ?? {};
  return (
    !isLost &&
    !isCordoned &&
    Object.entries(nodeSelector).every(([name, value]) => labels[name] === value) &&
    matchesNodeAffinity(host, affinity) &&
    toleratesTaints(context.cluster, taints)
  );
}
