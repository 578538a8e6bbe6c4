import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { limits } from '../limits.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { nodesWithFailingDisks } from './failing-disks.ts';

/**
 * Returns the nodes that still read their volumes. A long log can take any time, and must not count as missing.
 * A node stays in this set for a moment, because one answer can be late. A crash loop has longer gaps.
 */
export function findReadingNodes(
  { observed, cluster, figures, tools, nowMs }: Context,
  answers: readonly { readonly node: string; readonly replicas: readonly ReplicaState[] }[],
): ReadonlySet<string> {
  const failing = figures === undefined ? [] : nodesWithFailingDisks(figures);
  const reading = observed.nodes.filter(({ name, pod }) => {
    const replicas = answers.find(({ node }) => node === name)?.replicas;
    const isUnread = replicas?.every(({ storedCopy }) => storedCopy === undefined) === true;
    const reads = isUnread && usesVolume(pod?.spec) && !failing.includes(name);
    const subject = `${cluster.metadata.uid}/${name} reads its volume`;
    const sinceMs = tools.history.unchangedSinceMs(subject, String(reads), nowMs);
    return reads || nowMs - sinceMs < limits.copiesMs;
  });
  return new Set(reading.map(({ name }) => name));
}
