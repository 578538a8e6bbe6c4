import { namesText } from '../condition-format.ts';
import type { Context, Figures } from '../reconcile-context.ts';
import { claimOfNode } from '../specs/volumes.ts';

/** Names the nodes that leave their shards to others, because their disk stores nothing. */
export function failingDisksText({ figures, cluster }: Context): string | undefined {
  const names = figures === undefined ? [] : nodesWithFailingDisks(figures);
  if (names.length === 0) return undefined;
  return (
    `The volumes of ${namesText(names)} (PersistentVolumeClaims ${namesText(names.map(claimOfNode))}) are full, ` +
    `hang or are too slow. For the reason: kubectl -n ${cluster.metadata.namespace} logs ${names[0]}`
  );
}

/** Returns sorted names, of ready nodes and of others. */
export function nodesWithFailingDisks({ nodes, failingStartingNodes }: Figures): string[] {
  const ready = [...nodes.keys()].filter((node) => nodes.get(node)?.isDiskFailing === true);
  return [...ready, ...(failingStartingNodes ?? [])].sort();
}
