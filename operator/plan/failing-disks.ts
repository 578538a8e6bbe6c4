import { namesText } from '../condition-format.ts';
import { limits } from '../limits.ts';
import { type Context, type Figures, requestRecheck } from '../reconcile-context.ts';
import { claimOfNode } from '../specs/volumes.ts';

/** Names the nodes that leave their shards to others, because their disk stores nothing. */
export function failingDisksText({ figures, cluster }: Context): string | undefined {
  const names = figures === undefined ? [] : nodesWithFailingDisks(figures);
  if (names.length === 0) return undefined;
  return (
    `The volumes of ${namesText(names)} (PersistentVolumeClaims ${namesText(names.map(claimOfNode))}) are full, ` +
    `return errors, hang or are too slow. For the reason: kubectl -n ${cluster.metadata.namespace} logs ${names[0]}`
  );
}

/** Returns sorted names, of ready nodes and of others. */
export function nodesWithFailingDisks({ nodes, failingStartingNodes }: Figures): string[] {
  const ready = [...nodes.keys()].filter((node) => nodes.get(node)?.isDiskFailing === true);
  return [...ready, ...(failingStartingNodes ?? [])].sort();
}

/** Returns the ready nodes whose disks have failed for some time. They can't complete a copy. */
export function findLastingDiskFailures({
  cluster,
  figures,
  findings,
  tools,
  nowMs,
}: Context): ReadonlySet<string> {
  const lasting = new Set<string>();
  for (const [node, { isDiskFailing }] of figures?.nodes ?? []) {
    const fact = `${cluster.metadata.uid}/${node} has a failing disk`;
    if (isDiskFailing !== true) {
      tools.history.forgetFact(fact);
      continue;
    }
    const leftMs = tools.history.firstNoticedMs(fact, nowMs) + limits.unhealthyAfterMs - nowMs;
    if (leftMs > 0) requestRecheck(findings, leftMs);
    else lasting.add(node);
  }
  return lasting;
}
