import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { limits } from '../limits.ts';
import type { ObservedNode } from '../observe-cluster.ts';
import type { Context } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { nodesWithFailingDisks } from './failing-disks.ts';
import { identifyLastRestart, waitingSinceMs } from './pod-health.ts';

type Answer = Pick<NodeReplicas, 'node' | 'replicas'>;

interface UnreadVolumes {
  readonly shard: number;
  /** The nodes that have not reported their copies of this shard. */
  readonly nodes: readonly string[];
  /** The result of `findReadingNodes`. */
  readonly reading: ReadonlySet<string>;
}

interface ReaderVerdict {
  /** The nodes that read now. No time ends the wait for them. */
  readonly awaited: readonly string[];
  /** One of them is in no known crash loop, so it can finish without help. */
  readonly isAnyBusy: boolean;
  /** The nodes whose next attempt can bring a copy. The shard must not begin empty because of `Reset`. */
  readonly retrying: readonly string[];
}

/**
 * Decides what the readers of volumes mean for a shard, with or without a Lease. A crash loop reads forever.
 * Only a person can give it up, because its next attempt can succeed.
 */
export function judgeReaders(
  { acceptance, findings: { failingReaders, retryingReaders } }: Context,
  { shard, nodes, reading }: UnreadVolumes,
): ReaderVerdict {
  const readers = nodes.filter((node) => reading.has(node));
  const busy = readers.filter((node) => !failingReaders.has(node));
  const isAnyBusy = busy.length > 0;
  if (acceptance.shards.has(shard)) return { awaited: busy, isAnyBusy, retrying: [] };
  const retrying = nodes.filter((node) => retryingReaders.has(node));
  return { awaited: readers, isAnyBusy, retrying };
}

/**
 * Returns the nodes that still read their volumes. A long log can take any time, and must not count as missing.
 * A node stays in this set for a moment, because one answer can be late. So it also stays during a fast crash loop.
 */
export function findReadingNodes(
  context: Context,
  answers: readonly Answer[],
): ReadonlySet<string> {
  const { observed, cluster, tools, nowMs } = context;
  const reading = observed.nodes.filter((node) => {
    const reads = isReadingNow(context, node, answers);
    const subject = `${cluster.metadata.uid}/${node.name} reads its volume`;
    const sinceMs = tools.history.unchangedSinceMs(subject, String(reads), nowMs);
    return reads || nowMs - sinceMs < limits.copiesMs;
  });
  return new Set(reading.map(({ name }) => name));
}

/** Fills `failingReaders` and `retryingReaders` of the findings. Call this before a decision about unread volumes. */
export function recordReaders(context: Context, answers: readonly NodeReplicas[]): void {
  recordFailingReaders(context, answers);
  recordRetryingReaders(context, answers);
}

/** Finds the nodes whose processes repeatedly end before they have read their volume, as with a damaged one. */
function recordFailingReaders(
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

/**
 * Finds the nodes whose last attempt can be recent. The status of the pod shows each crash, and the kubelet delays
 * the next start by five minutes at most. A restarted operator begins this time again, so it only waits longer.
 */
function recordRetryingReaders(context: Context, answers: readonly Answer[]): void {
  const { observed, findings, cluster, tools, nowMs } = context;
  for (const node of observed.nodes) {
    const subject = `${cluster.metadata.uid}/${node.name} tries to read its volume`;
    const reads = isReadingNow(context, node, answers);
    const attempt = `${reads} ${identifyLastRestart(node.pod)}`;
    const idleMs = nowMs - tools.history.unchangedSinceMs(subject, attempt, nowMs);
    if (reads || idleMs < limits.volumesMs || findings.failingReaders.has(node.name)) {
      findings.retryingReaders.add(node.name);
    }
  }
}

function isReadingNow(
  { figures }: Context,
  { name, pod }: ObservedNode,
  answers: readonly Answer[],
): boolean {
  const replicas = answers.find(({ node }) => node === name)?.replicas;
  if (replicas === undefined || !isUnread(replicas) || !usesVolume(pod?.spec)) return false;
  return figures === undefined || !nodesWithFailingDisks(figures).includes(name);
}

const isUnread = (replicas: Answer['replicas']): boolean =>
  replicas.every(({ storedCopy }) => storedCopy === undefined);
