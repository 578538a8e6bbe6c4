/**
 * Writes the planned assignments into the shard Leases, in steps that keep every copy that may be
 * needed. Changes only shards with a serving leader, because an election must not be disturbed.
 * Repairs assignments that can't be parsed or that name unknown nodes, and reports that in an
 * Event.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames, formatShardLease, type ShardLeaseContent } from '@r-db/proto/leases.ts';
import { recordRefusal } from '../apply-object.ts';
import { keyOf } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { ApiError, eachBounded } from '../object-api.ts';
import type { ShardLease } from '../observe-cluster.ts';
import { isEquivalent, nextAssignment } from '../plan/assignment-steps.ts';
import { awayNodes, isFree, toPlanNodes, withAssignment } from '../plan/current-assignments.ts';
import { isNodeNeeded } from '../plan/remaining-nodes.ts';
import { type Copies, copiesOf } from '../plan/serving-copies.ts';
import { findSuspectNodes } from '../plan/unreachable-nodes.ts';
import { findLeadersOnLostHosts } from '../plan/unready-leaders.ts';
import { wantedPlacement } from '../plan/wanted-placement.ts';
import { fetchReplicasOf } from '../query-node.ts';
import { type Context, requestRecheck } from '../reconcile-context.ts';

export interface AssignmentChange {
  readonly shard: ShardLease;
  readonly content: ShardLeaseContent;
  readonly assignment: readonly string[];
  /** What is wrong with the old assignment. Undefined if it is valid but differs from the plan. */
  readonly problem: string | undefined;
}

export async function updateAssignments(context: Context): Promise<void> {
  const changes = planAssignmentChanges(context);
  if (await usesReleasedPod(context, changes)) {
    return requestRecheck(context.findings, limits.releaseRetryMs);
  }
  const minInSyncOf = await minInSyncOfLeaders(context, changes.filter(removesCopy));
  await eachBounded(changes, limits.requestsAtOnce, async (change) => {
    const leader = change.content.leader?.node ?? '';
    const minInSync = minInSyncOf.get(leader) ?? Number.POSITIVE_INFINITY;
    // The leader has not yet loaded the lower minInSyncReplicas. Without this copy it would refuse
    // writes.
    if (removesCopy(change) && minInSync > change.assignment.length) {
      return requestRecheck(context.findings, limits.failoverSettledMs);
    }
    await writeAssignment(context, change);
  });
}

/** Asks the API server before an empty leaving pod gets data, because the cached StatefulSet can be old. */
async function usesReleasedPod(
  { observed, tools }: Context,
  changes: readonly AssignmentChange[],
): Promise<boolean> {
  const assigned = new Set(changes.flatMap(({ assignment }) => assignment));
  const last = observed.nodes.findLast(
    (node) => assigned.has(node.name) && !isNodeNeeded(observed, node),
  );
  if (last === undefined || observed.statefulSet === undefined) return false;
  const current = await tools.api.get(resourceTypes.StatefulSet, keyOf(observed.statefulSet));
  return last.ordinal >= Number(current?.spec?.['replicas'] ?? 0);
}

function removesCopy({ content, assignment }: AssignmentChange): boolean {
  const isMember = (node: string) => content.inSync.some((member) => member.node === node);
  return content.assignment.some((node) => !assignment.includes(node) && isMember(node));
}

/**
 * Asks the leaders for their current minInSyncReplicas. Nodes reload settings some time after a
 * change of the ConfigMap.
 */
async function minInSyncOfLeaders(
  context: Context,
  changes: readonly AssignmentChange[],
): Promise<ReadonlyMap<string, number>> {
  const leaders = new Set(changes.map(({ content }) => content.leader?.node));
  const minInSyncOf = new Map<string, number>();
  await eachBounded(context.observed.nodes, limits.requestsAtOnce, async (node) => {
    if (!leaders.has(node.name)) return;
    const answer = await fetchReplicasOf(context, node);
    if (answer !== undefined) minInSyncOf.set(node.name, answer.minInSyncReplicas);
  });
  return minInSyncOf;
}

/** Pure: only plans the changes. */
export function planAssignmentChanges(context: Context): AssignmentChange[] {
  const { observed, cluster, tools } = context;
  const plan = wantedPlacement(context).assignments;
  const onLostHosts = findLeadersOnLostHosts(context);
  const nodes = new Set(observed.nodes.map(({ name }) => name));
  const present = nodes.difference(awayNodes(context));
  const suspects = new Set(findSuspectNodes(context));
  return [...observed.shards].flatMap(([number, shard]): AssignmentChange[] => {
    const remembered = tools.history.lastKnownShard(cluster.metadata.uid, number)?.assignment;
    const content = shard.content ?? withAssignment(shard, remembered, toPlanNodes(observed));
    if (content === undefined) return [];
    const problem = assignmentProblem(shard, nodes);
    const { assignment: current } = content;
    const { leader = onLostHosts.get(number), inSync } = copiesOf(observed)(number);
    const copies = { leader, inSync };
    // Suspect followers come last, because a leader hands over to the first node of the assignment.
    const mustFollow = (node: string) => node !== leader && inSync.has(node) && suspects.has(node);
    const planned = (plan[number] ?? []).toSorted(
      (left, right) => Number(mustFollow(left)) - Number(mustFollow(right)),
    );
    const assignment = mayChangeAssignment(shard, content, copies, present)
      ? nextAssignment({ current, planned, copies, nodes })
      : current;
    const unread = shard.content === undefined;
    if (!unread && isEquivalent(assignment, current)) return [];
    return [{ shard, content, assignment, problem }];
  });
}

/**
 * The first node of the assignment takes a free Lease. So the assignment of a free shard may change
 * only if nobody ever led it, or if that node is away or does not exist.
 */
function mayChangeAssignment(
  { content: readable }: ShardLease,
  content: ShardLeaseContent,
  copies: Copies,
  present: ReadonlySet<string>,
): boolean {
  if (copies.leader !== undefined || readable === undefined) return true;
  return isFree(content) && (content.epoch === 0 || !present.has(content.assignment[0] ?? ''));
}

function assignmentProblem(
  { content, lease }: ShardLease,
  nodes: ReadonlySet<string>,
): string | undefined {
  const text = lease.annotations[annotationNames.assignment];
  const shown = text === undefined ? 'missing' : JSON.stringify(text.slice(0, 80));
  if (content === undefined) return `${shown}, which is not a list of nodes`;
  const unknown = content.assignment.filter((node) => !nodes.has(node));
  return unknown.length === 0
    ? undefined
    : `${shown}, and there is no node ${unknown.join(', ')} in this cluster`;
}

async function writeAssignment(context: Context, change: AssignmentChange): Promise<void> {
  const { tools, cluster, findings } = context;
  const { shard, content, assignment, problem } = change;
  const { lease } = shard;
  const next = { ...content, assignment, revision: content.revision + 1 };
  const store = tools.leases(cluster.metadata.namespace);
  const outcome = await store.update(lease, formatShardLease(next, tools.nowMs()));
  if (outcome.kind === 'refused' && outcome.reason === 'Forbidden') {
    return recordRefusal(
      context,
      `Lease ${lease.name}`,
      new ApiError('Forbidden', outcome.message),
    );
  }
  // The leader has changed the Lease, or the cache is stale. Decide again with the current content.
  if (outcome.kind !== 'won') return requestRecheck(findings, limits.failoverSettledMs);
  if (problem === undefined) return;
  await tools.events.record(cluster, {
    reason: 'AssignmentRepaired',
    type: 'Warning',
    message: `Annotation ${annotationNames.assignment} of Lease ${lease.name} was ${problem}; the operator has replaced it by ${assignment.join(',')}`,
    occasion: `${lease.uid} ${lease.resourceVersion}`,
  });
}
