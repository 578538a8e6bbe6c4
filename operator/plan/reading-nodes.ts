import type { NodeReplicas, ReplicaState } from '@r-db/proto/node-replicas.ts';
import { limits } from '../limits.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { nodesWithFailingDisks } from './failing-disks.ts';
import { waitingSinceMs } from './pod-health.ts';

/**
 * Returns the nodes that still read their volumes. A long log can take any time, and must not count as missing.
 * A node stays in this set for a moment, because one answer can be late. So it also stays during a fast crash loop.
 */
export function findReadingNodes(
  { observed, cluster, figures, tools, nowMs }: Context,
  answers: readonly { readonly node: string; readonly replicas: readonly ReplicaState[] }[],
): ReadonlySet<string> {
  const failing = figures === undefined ? [] : nodesWithFailingDisks(figures);
  const reading = observed.nodes.filter(({ name, pod }) => {
    const replicas = answers.find(({ node }) => node === name)?.replicas;
    const reads =
      replicas !== undefined &&
      isUnread(replicas) &&
      usesVolume(pod?.spec) &&
      !failing.includes(name);
    const subject = `${cluster.metadata.uid}/${name} reads its volume`;
    const sinceMs = tools.history.unchangedSinceMs(subject, String(reads), nowMs);
    return reads || nowMs - sinceMs < limits.copiesMs;
  });
  return new Set(reading.map(({ name }) => name));
}

/** Finds the nodes whose processes repeatedly end before they have read their volume, as with a damaged one. */
export function recordFailingReaders(
  { observed, findings, tools: { history } }: Context,
  answers: readonly NodeReplicas[],
): void {
  for (const { name, pod } of observed.nodes) {
    if (pod === undefined) continue;
    // The count begins again if the pod was ready in between.
    const subject = `${pod.metadata.uid} since ${waitingSinceMs(pod)}`;
    const answer = answers.find(({ node }) => node === name);
    if (answer !== undefined) {
      history.recordReader(subject, isUnread(answer.replicas) ? answer.incarnation : undefined);
    }
    if (history.countReaders(subject) > limits.podRestartsMin) findings.failingReaders.add(name);
  }
}

const isUnread = (replicas: readonly ReplicaState[]): boolean =>
  replicas.every(({ storedCopy }) => storedCopy === undefined);
