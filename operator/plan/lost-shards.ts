/**
 * Finds shards that have lost every copy (rule: loss-assumed). A loss is certain if the kubelet
 * reported the end of the pod, if a newer incarnation runs in the same pod, or if the node has
 * recorded its own end. It is likely some
 * time after a pod has vanished. There is no loss while any copy may still exist.
 */
import {
  endedIncarnations,
  type Member,
  memberText,
  type ShardLeaseContent,
  sameMember,
} from '@r-db/proto/leases.ts';
import { limits } from '../limits.ts';
import { hasEnded, type ObservationHistory } from '../observation-history.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';

/** Causes of a loss. They appear in Leases, the status and Events. */
export type LossCause = 'ContainerRestarted' | 'PodEnded' | 'PodVanished';

/**
 * `NodeShutDown` is the cause for a node that shut down with the only copy. The node itself writes
 * no cause.
 */
const lossCauses: ReadonlySet<string> = new Set<LossCause | 'NodeShutDown'>([
  'ContainerRestarted',
  'NodeShutDown',
  'PodEnded',
  'PodVanished',
]);

/**
 * True if shards restarted empty in a failover of this cause. Otherwise the new leaders had all of
 * the data.
 */
export function isLoss(cause: string): boolean {
  return lossCauses.has(cause);
}

export type MemberState =
  | { readonly kind: 'present' }
  /** The incarnation has certainly ended. */
  | { readonly kind: 'gone'; readonly cause: LossCause }
  /** The pod does not exist any more, but the kubelet has not reported its end. */
  | { readonly kind: 'vanished'; readonly cause: LossCause; readonly sinceMs: number };

export interface Loss {
  readonly shard: number;
  /** The node whose loss is the latest, or the least certain. */
  readonly node: string;
  /** All nodes that had a copy. */
  readonly nodes: readonly string[];
  readonly cause: LossCause;
  /**
   * From this time on, the shard may restart without the acceptance of a person. In the past if the
   * loss is certain.
   */
  readonly dueMs: number;
  /** When the loss was first noticed, or the replacement pod was created. */
  readonly sinceMs: number;
  /** An eligible replica can still run, with all data. It must return to the set before anything is given up. */
  readonly hasEligible: boolean;
}

export interface LossContext {
  readonly history: ObservationHistory;
  readonly nowMs: number;
}

export function findLosses(observed: Observed, context: LossContext): Loss[] {
  const losses: Loss[] = [];
  for (const [shard, { content }] of observed.shards) {
    if (content === undefined || content.inSync.length === 0) continue;
    const loss = lossOf(content, observed, context);
    if (loss !== undefined) losses.push({ shard, ...loss });
  }
  return losses;
}

/** Returns undefined if a member of the in-sync set may still live. */
export function lossOf(
  { inSync, eligible = [] }: Pick<ShardLeaseContent, 'inSync' | 'eligible'>,
  observed: Observed,
  context: LossContext,
): Omit<Loss, 'shard'> | undefined {
  const states = inSync.map((member) => ({
    member,
    state: memberState(member, observed, context),
  }));
  const nodes = [...new Set(inSync.map(({ node }) => node))];
  const hasEligible = eligible.some(
    (one) => memberState(one, observed, context).kind === 'present',
  );
  let latest: Omit<Loss, 'shard'> | undefined;
  for (const { member, state } of states) {
    if (state.kind === 'present') return undefined;
    const sinceMs = state.kind === 'gone' ? context.nowMs : state.sinceMs;
    const dueMs = state.kind === 'gone' ? 0 : state.sinceMs + limits.vanishedMs;
    if (latest === undefined || dueMs > latest.dueMs) {
      latest = { node: member.node, nodes, cause: state.cause, dueMs, sinceMs, hasEligible };
    }
  }
  return latest;
}

export function memberState(member: Member, observed: Observed, context: LossContext): MemberState {
  const node = observed.nodes.find(({ name }) => name === member.node);
  if (node === undefined) return vanishedState(member, undefined, observed, context);
  const uid = observed.cluster.metadata.uid;
  const lease = node.lease?.content;
  const current = sameMember(lease?.member, member);
  const podUid = current ? lease?.podUid : context.history.podUidOf(uid, member);
  if (!current && lease?.member !== undefined && podUid !== undefined && podUid === lease.podUid) {
    return { kind: 'gone', cause: 'ContainerRestarted' };
  }
  const listed = node.lease === undefined ? [] : endedIncarnations(node.lease.lease);
  const hasEndedPod = podUid !== undefined && context.history.hasPodEnded(uid, podUid);
  if (hasEndedPod || listed.includes(member.incarnation)) {
    return { kind: 'gone', cause: 'PodEnded' };
  }
  const { pod } = node;
  if (pod !== undefined && mayRunIn(pod, node, { current, podUid })) {
    if (hasEnded(pod)) return { kind: 'gone', cause: 'PodEnded' };
    context.history.forgetFact(missingFact(member, observed));
    return { kind: 'present' };
  }
  // Without the pod's UID, the age of the new pod proves nothing. This incarnation may be the
  // younger one.
  const successor = podUid === undefined ? undefined : pod?.metadata.creationTimestamp;
  return vanishedState(member, successor, observed, context);
}

/** True if the incarnation may run in this pod. */
function mayRunIn(
  pod: NonNullable<ObservedNode['pod']>,
  node: ObservedNode,
  { current, podUid }: { readonly current: boolean; readonly podUid: string | undefined },
): boolean {
  if (podUid !== undefined) return podUid === pod.metadata.uid;
  // The incarnation's pod is unknown. It can't be this pod if the node Lease already names another
  // incarnation.
  return current || node.lease?.content?.member === undefined;
}

/**
 * The old pod vanished before its replacement was created. Without a replacement, use the time when
 * it was first missed.
 */
function vanishedState(
  member: Member,
  successorTime: string | undefined,
  observed: Observed,
  { history, nowMs }: LossContext,
): MemberState {
  const made = successorTime === undefined ? Number.NaN : Date.parse(successorTime);
  const sinceMs = Number.isNaN(made)
    ? history.firstNoticedMs(missingFact(member, observed), nowMs)
    : made;
  return { kind: 'vanished', cause: 'PodVanished', sinceMs };
}

function missingFact(member: Member, observed: Observed): string {
  return `${observed.cluster.metadata.uid}/${memberText(member)} missed`;
}
