/**
 * Finds the serving copies of each shard. A copy serves if its incarnation is in the in-sync set,
 * if the node Lease names the same incarnation, and if its pod is ready.
 */
import { type Member, sameMember } from '@r-db/proto/leases.ts';
import { type Observed, type ObservedNode, stayingNodes } from '../observe-cluster.ts';
import type { Resolved } from '../resolve-spec.ts';
import { minInSync, settingIn } from '../specs/config-map.ts';
import { lacksShardLease } from './missing-leases.ts';
import { isReady, mayRunNode, passesProbe } from './pod-health.ts';

export interface Copies {
  /** Node of the leader. Undefined if it does not serve. */
  readonly leader: string | undefined;
  /** Nodes with serving copies in sync, including the leader. */
  readonly inSync: ReadonlySet<string>;
}

const noCopies: Copies = { leader: undefined, inSync: new Set() };

type CopiesOf = (shard: number) => Copies;

const known = new WeakMap<Observed, CopiesOf>();

/** Returns the copies by shard. A shard without a valid Lease has none. */
export function copiesOf(observed: Observed): CopiesOf {
  const before = known.get(observed);
  if (before !== undefined) return before;
  const copies = findCopies(observed, isReady);
  known.set(observed, copies);
  return copies;
}

function findCopies(observed: Observed, podServes: typeof isReady): CopiesOf {
  const serving = servingMembers(observed, podServes);
  const copies = new Map<number, Copies>();
  for (const [shard, { content }] of observed.shards) {
    if (content === undefined) continue;
    const serves = (member: Member) => sameMember(serving.get(member.node), member);
    const { leader, inSync } = content;
    copies.set(shard, {
      leader: leader !== undefined && serves(leader) ? leader.node : undefined,
      inSync: new Set(inSync.filter(serves).map(({ node }) => node)),
    });
  }
  return (shard) => copies.get(shard) ?? noCopies;
}

/** Returns the incarnation of each node whose pod serves. */
function servingMembers(
  observed: Observed,
  podServes: typeof isReady,
): ReadonlyMap<string, Member> {
  return new Map(
    observed.nodes.flatMap(({ name, pod, lease }) => {
      const { member, podUid } = lease?.content ?? {};
      const current = podUid === undefined || podUid === pod?.metadata.uid;
      return member !== undefined && current && podServes(pod) ? [[name, member] as const] : [];
    }),
  );
}

/** Returns the shards whose leader serves. */
export function ledShards(observed: Observed): ReadonlySet<number> {
  const copies = copiesOf(observed);
  return new Set([...observed.shards.keys()].filter((shard) => copies(shard).leader !== undefined));
}

/**
 * Like `ledShards`, but it includes shards whose leader ends and hands over to another serving copy.
 * It also includes those of `unreadyLeaders`, if a ready node can forward to them.
 * Clients notice no outage then. This is only for the status: plans must not rely on such a leader.
 */
export function availableShards(
  observed: Observed,
  unreadyLeaders: ReadonlyMap<number, ObservedNode>,
): ReadonlySet<number> {
  const staying = copiesOf(observed);
  const running = findCopies(observed, passesProbe);
  const canForward = observed.nodes.some(({ pod }) => isReady(pod));
  return new Set(
    [...observed.shards.keys()].filter((shard) =>
      unreadyLeaders.has(shard)
        ? canForward
        : running(shard).leader !== undefined && staying(shard).inSync.size > 0,
    ),
  );
}

/** True if the process in this node's pod is an eligible replica. It can become the last copy (rule: last-member-trusted). */
export function runsEligible({ shards }: Observed, { pod, lease }: ObservedNode): boolean {
  const { member, podUid } = lease?.content ?? {};
  if (podUid !== pod?.metadata.uid || !mayRunNode(pod)) return false;
  return [...shards.values()].some(({ content }) =>
    content?.eligible?.some((one) => sameMember(one, member)),
  );
}

/** True if all shards have a leader, and all nodes that stay are ready. */
export function allNodesServe(observed: Observed): boolean {
  const isLed = [...observed.shards.values()].every(({ content }) => content?.leader !== undefined);
  return (
    !lacksShardLease(observed) && isLed && stayingNodes(observed).every(({ pod }) => isReady(pod))
  );
}

/**
 * Returns the shards with fewer copies in sync than `copiesMin`, or with an assigned copy
 * that is not in sync.
 */
export function findUnderReplicated(
  { cluster, shards, shardCount }: Observed,
  copies: ReturnType<typeof copiesOf>,
  copiesMin = cluster.spec.replicationFactor,
) {
  return Array.from({ length: shardCount }, (_, shard) => shard).filter((shard) => {
    const { inSync } = copies(shard);
    const assignment = shards.get(shard)?.content?.assignment ?? [];
    return inSync.size < copiesMin || !assignment.every((node) => inSync.has(node));
  });
}

/**
 * Replaces minInSyncReplicas by the value that nodes should use now. A higher value waits until
 * every shard has enough copies in sync. Otherwise no shard would take writes while its new copies
 * catch up. It also waits until all copies have a node, or else writes would need each remaining copy.
 */
export function withEffectiveMinInSync(observed: Observed, resolved: Resolved): Resolved {
  const wanted = resolved.minInSyncReplicas;
  const before = Number(settingIn(observed.configMap, minInSync));
  if (!Number.isInteger(before) || before < 1 || before >= wanted) return resolved;
  const copies = copiesOf(observed);
  const enough = Array.from(
    { length: observed.shardCount },
    (_, shard) =>
      copies(shard).inSync.size >= wanted &&
      (observed.shards.get(shard)?.content?.assignment.length ?? 0) >=
        observed.cluster.spec.replicationFactor,
  ).every((one) => one);
  return enough ? resolved : { ...resolved, minInSyncReplicas: before };
}
