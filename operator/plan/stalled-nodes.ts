/**
 * Finds ready nodes whose copies don't get in sync, for example without memory, or behind a broken
 * network link. Moves between other nodes must not wait for them.
 */
import { namesText } from '../condition-format.ts';
import { limits } from '../limits.ts';
import { unitsRoundedUp } from '../quantity.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';
import { isReady } from './pod-health.ts';
import { copiesOf, ledShards } from './serving-copies.ts';
import { findUnreachableNodes } from './unreachable-nodes.ts';

/** Returns the name of the target for each copy that a ready node is receiving. `places`: how many nodes of each assignment count. */
export function listCopyTargets(
  context: Context,
  places = context.cluster.spec.replicationFactor,
): string[] {
  const { observed } = context;
  const sending = findSendingShards(context);
  const ready = new Set(observed.nodes.filter(({ pod }) => isReady(pod)).map(({ name }) => name));
  const copies = copiesOf(observed);
  return [...observed.shards].flatMap(([shard, { content }]) => {
    if (!sending.has(shard) || content === undefined) return [];
    const { inSync } = copies(shard);
    const intended = content.assignment.slice(0, places);
    return intended.filter((node) => ready.has(node) && !inSync.has(node));
  });
}

/** Returns the shards whose leader can send copies. An unreachable one doesn't see its new assignment. */
export function findSendingShards(context: Context): ReadonlySet<number> {
  const unreachable = findUnreachableNodes(context);
  const copies = copiesOf(context.observed);
  const led = [...ledShards(context.observed)];
  return new Set(led.filter((shard) => !unreachable.includes(copies(shard).leader ?? '')));
}

/** Returns the ready nodes that complete no copies. An unreachable node counts without a further wait. */
export function findStalledNodes(context: Context): string[] {
  return [...new Set([...findOverdueNodes(context), ...findUnreachableNodes(context)])];
}

/** Returns the nodes that have lacked copies for longer than all of their data would need. */
function findOverdueNodes(context: Context): string[] {
  const { observed, cluster, tools, findings, nowMs } = context;
  // A repair moves a stalled node behind its replacement. It must not look healthy there.
  const targets = new Set(listCopyTargets(context, Number.POSITIVE_INFINITY));
  return observed.nodes.flatMap(({ name, lease }) => {
    const subject = `${cluster.metadata.uid}/${name} is catching up`;
    const state = `${targets.has(name)} ${lease?.content?.member?.incarnation}`;
    const sinceMs = tools.history.unchangedSinceMs(subject, state, nowMs);
    if (!targets.has(name)) return [];
    const leftMs = sinceMs + limits.stalledAfterMs + slowestCopyMs(context, name) - nowMs;
    if (leftMs <= 0) return [name];
    requestRecheck(findings, Math.min(leftMs, limits.resyncMs));
    return [];
  });
}

/** Returns the time that a healthy node may need to receive all of its shards. */
function slowestCopyMs({ observed, cluster, figures }: Context, node: string): number {
  const { maxBandwidth, maxConcurrentMoves } = cluster.spec.rebalance;
  const bandwidth = maxBandwidth === undefined ? undefined : unitsRoundedUp(maxBandwidth);
  // All moves can share the bandwidth of one sender.
  const share = (bandwidth ?? Number.POSITIVE_INFINITY) / maxConcurrentMoves;
  let bytes = 0;
  for (const [shard, { content }] of observed.shards) {
    if (content?.assignment.includes(node) !== true) continue;
    bytes += figures?.shards?.get(shard)?.bytes ?? figures?.estimatedBytes?.get(shard) ?? 0;
  }
  return (1000 * bytes) / Math.min(share, limits.slowCopyBytesPerSecond);
}

/** Returns undefined if no node is stalled. Failing disks and unreachable nodes have their own texts. */
export function stalledNodesText(context: Context): string | undefined {
  const { figures, cluster } = context;
  const unreachable = findUnreachableNodes(context);
  const names = findOverdueNodes(context).filter(
    (name) => figures?.nodes.get(name)?.isDiskFailing !== true && !unreachable.includes(name),
  );
  if (names.length === 0) return undefined;
  return (
    `Copies on ${namesText(names)} don't get in sync. Check the memory, and the network to their leaders. ` +
    `The log can have the reason: kubectl -n ${cluster.metadata.namespace} logs ${names[0]}`
  );
}
