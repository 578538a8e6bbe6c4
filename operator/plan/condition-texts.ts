/** The messages of conditions about shards, nodes and data. */

import { problemText } from '@r-db/planner/find-problem.ts';
import { leaseSelector } from '@r-db/proto/leases.ts';
import { linesText, namesText, rangesText } from '../condition-format.ts';
import { annotations, objectNames, selectorText } from '../object-names.ts';
import type { Context } from '../reconcile-context.ts';
import { resolveMinInSync } from '../resolve-spec.ts';
import { ownerReference } from '../specs/owned-object.ts';
import { awaitedSecretsText } from './awaited-secrets.ts';
import { nodesWithFailingDisks } from './failing-disks.ts';
import { policyForLoss } from './loss-policy.ts';
import { isReady, isTerminating, mayRun, mountsSecret, type NodeFault } from './pod-health.ts';
import { neededNodes } from './remaining-nodes.ts';
import type { ShardSummary } from './shard-summary.ts';

export function specProblemText({ resolved, findings }: Context): string {
  return [...resolved.problems, ...findings.rejected].join('; ');
}

export function faultText(context: Context): string {
  const { foreign, forbidden } = context.findings;
  const texts: string[] = [];
  if (foreign.length > 0) texts.push(foreignText(context));
  if (forbidden.length > 0) texts.push(namesText(forbidden));
  return texts.join('. ');
}

/** Never advises the deletion of an object that running nodes need. */
function foreignText({ findings: { foreign }, observed, cluster }: Context): string {
  const { authSecret, peerSecret } = objectNames(cluster.metadata.name);
  const isSecretUsed =
    foreign.includes(`Secret ${peerSecret}`) &&
    observed.nodes.some(({ pod }) => mayRun(pod) && mountsSecret(pod, peerSecret));
  if (observed.hasOrphanedSet || isSecretUsed) {
    return (
      `${namesText(foreign)} does not belong to this cluster, as after a deletion with --cascade=orphan. ` +
      `Don't delete it yet, because pods with data can need it. Follow "Objects without an owner" in docs/operations.md`
    );
  }
  if (foreign.every((name) => name === `Secret ${authSecret}`)) {
    const patch = JSON.stringify({ metadata: { ownerReferences: [ownerReference(cluster)] } });
    return (
      `Secret ${authSecret} does not belong to this cluster, as after kubectl replace. Clients can need its password. ` +
      `Unless another program manages it, give it to the cluster: kubectl -n ${cluster.metadata.namespace} patch secret ${authSecret} --type=merge -p '${patch}'`
    );
  }
  return (
    `${namesText(foreign)} has another owner, so the operator does not change it: delete or rename it, or ` +
    'create the cluster with another name'
  );
}

export function foreignVolumesText({ findings, cluster }: Context): string {
  const { foreignVolumes: names, adoptionAdvice } = findings;
  const advice = adoptionAdvice ?? 'Only a new cluster that is created with persistence can use it';
  return (
    `PersistentVolumeClaims ${namesText(names)} have the data of an earlier cluster. ${advice}\nIf nobody needs it: ` +
    `kubectl -n ${cluster.metadata.namespace} delete pvc ${names.join(' ')}`
  );
}

export function outdatedLeasesText({ findings, cluster }: Context): string {
  const { namespace, name } = cluster.metadata;
  return (
    `The Leases of shards ${rangesText([...findings.outdatedShards])} were set back to an older state, so these ` +
    `shards can't change their leaders. Don't delete a pod. Read "After a restore of etcd" in docs/runbook.md, then: ` +
    `kubectl -n ${namespace} delete lease -l ${selectorText(leaseSelector(name, 'Shard'))}`
  );
}

export function leasesText(context: Context): string {
  const { shardsWithoutLease, unansweredNodes, awaitingVanished } = context.findings;
  const waits =
    unansweredNodes.size === 0 ? '' : `, waiting for ${namesText([...unansweredNodes])}`;
  const text = `The Leases of shards ${rangesText([...shardsWithoutLease])} were deleted${waits}`;
  if (awaitingVanished.size === 0) return text;
  return (
    `${text}. Only if the old processes of vanished pods have ended, and these nodes don't return, ` +
    `continue without their copies: ${acceptShardsCommand(context, awaitingVanished)}`
  );
}

export function forkedText({ findings: { forkedShards } }: Context): string {
  const forks = [...forkedShards.values()];
  const leaders = namesText([...new Set(forks.map(({ leader }) => leader))]);
  const restarted = namesText([...new Set(forks.flatMap((fork) => fork.restarted))]);
  return (
    `Shards ${rangesText([...forkedShards.keys()])} have restarted on ${restarted}, empty or with an old copy, but ${leaders} still serves ` +
    `their data. Keep ${leaders}, and read "After a restore of etcd" in docs/runbook.md`
  );
}

export function heldText(context: Context): string {
  const { heldShards, heldCopies, heldEligible, missingVolumes } = context.findings;
  const empty = [...heldShards].filter(
    (shard) => !heldCopies.has(shard) && !heldEligible.has(shard),
  );
  const texts: string[] = [];
  if (missingVolumes.size > 0) {
    texts.push(
      `The volumes of ${namesText([...missingVolumes].sort())} have not been read, and can have the latest data. ` +
        'Bring these nodes back first',
    );
  }
  const { totalLoss, problems } = context.resolved;
  if (totalLoss === 'Reset' && problems.length + context.findings.apiErrors.length > 0) {
    texts.push(
      'Only a fault of the spec or the API server holds these shards. After its end, totalLoss: Reset applies again',
    );
  }
  if (totalLoss === 'Reset' && policyForLoss(context) === 'Hold') {
    texts.push(`totalLoss: Reset applies again when ${awaitedSecretsText(context)}`);
  }
  if (heldCopies.size > 0) {
    const shards = rangesText([...heldCopies.keys()]);
    const nodes = [...new Set(heldCopies.values())].sort();
    texts.push(
      `Shards ${shards} have stored copies on ${namesText(nodes)}, which can lack later writes. To continue with ` +
        `them: ${acceptShardsCommand(context, heldCopies.keys())}`,
    );
  }
  if (heldEligible.size > 0) {
    const shards = rangesText([...heldEligible]);
    texts.push(
      `The last leader of shards ${shards} has vanished, and may still serve. Other nodes have all data, so don't ` +
        `delete their pods. Once the old process has ended, continue with them: ${acceptShardsCommand(context, heldEligible)}`,
    );
  }
  if (empty.length > 0) {
    const shards = rangesText(empty);
    texts.push(
      `Shards ${shards} have ${missingVolumes.size > 0 ? 'no other copy' : 'lost every copy'}. ` +
        `To restart them with empty data: ${acceptShardsCommand(context, empty)}`,
    );
  }
  return linesText(texts);
}

export function blockedCopiesText(context: Context): string {
  const { blockedCopies } = context.findings;
  const listAll = (field: 'writer' | 'substitute'): string[] =>
    [...new Set(blockedCopies.values().map((copy) => copy[field]))].sort();
  return (
    `Shards ${rangesText([...blockedCopies.keys()])} wait, because only these volumes have their last writes. Make room, or repair the disks. ` +
    `To lose these writes, and continue with the older copies of ${namesText(listAll('substitute'))}: ` +
    acceptCommand(context, listAll('writer').join())
  );
}

/** The command overwrites the annotation, so it repeats the accepted shards that still wait. */
export function acceptShardsCommand(context: Context, shards: Iterable<number>): string {
  const all = new Set([...context.acceptance.shards, ...shards]);
  return acceptCommand(context, rangesText([...all]));
}

function acceptCommand({ cluster }: Context, value: string): string {
  const { namespace, name } = cluster.metadata;
  const isSet = cluster.metadata.annotations?.[annotations.acceptDataLoss] !== undefined;
  return `kubectl -n ${namespace} annotate${isSet ? ' --overwrite' : ''} rdb ${name} ${annotations.acceptDataLoss}=${value}`;
}

export function acceptanceText(context: Context): string {
  const { findings } = context;
  const outdated = findings.replacement.kind === 'done' ? [] : findings.replacement.outdated;
  const why =
    findings.replacement.kind === 'ask' && findings.replacement.why === 'EarlierNodes'
      ? 'nodes of version 0.1 can not send their data to newer ones: copy it into another cluster first'
      : `with one copy of each shard, a replaced node loses its data${stuckText(context)}. To keep the data, add nodes`;
  return (
    `${namesText(outdated)} must be replaced because the spec has changed, and ${why}. ` +
    `To continue with the loss: ${acceptCommand(context, findings.template?.hash ?? '')}`
  );
}

/** Explains why the data can't move to other nodes first. */
function stuckText({ findings }: Context): string {
  const problem = findings.placement?.stuckEvacuation;
  return problem === undefined ? '' : `, which can not move to others: ${problemText(problem)}`;
}

export function replacementText(context: Context): string {
  const { replacement } = context.findings;
  if (replacement.kind === 'evacuate') {
    const { node, outdated } = replacement;
    return `Nodes to replace: ${namesText(outdated)}; the data of ${node.name} moves to other nodes first`;
  }
  const outdated = replacement.kind === 'done' ? [] : replacement.outdated;
  if (replacement.kind === 'wait' && replacement.mayLeave === true) {
    return `Nodes to replace: ${namesText(outdated)}; waiting a few minutes, because they leave the cluster`;
  }
  if (replacement.kind === 'wait' && replacement.probation !== undefined) {
    const { node, durationMs, failure } = replacement.probation;
    const why =
      failure === undefined
        ? 'of minReadySeconds'
        : `it has failed with the new template (${failure})`;
    return `Nodes to replace: ${namesText(outdated)}; waiting until ${node} has been ready for ${durationMs / 1000} s, because ${why}`;
  }
  const awaited = awaitedSecretsText(context);
  if (awaited !== undefined) {
    return `Nodes to replace: ${namesText(outdated)}; waiting until ${awaited}`;
  }
  const ending = context.observed.nodes.find(({ pod }) => pod !== undefined && isTerminating(pod));
  if (ending !== undefined) {
    return `Nodes to replace: ${namesText(outdated)}; waiting for the end of ${ending.name}`;
  }
  const underReplicated = replacement.kind === 'wait' ? replacement.underReplicated : [];
  const waits =
    underReplicated.length === 0
      ? ''
      : `; waiting until all copies of shards ${rangesText(underReplicated)} are in sync`;
  const lacksRoom = waits !== '' && context.findings.placement?.problems[0] !== undefined;
  const advice =
    lacksRoom && context.cluster.spec.replicationFactor > 1
      ? '. If they have no room, lower replicationFactor until the pods are replaced'
      : '';
  return `Nodes to replace: ${namesText(outdated)}${waits}${advice}`;
}

/** Describes changes of the number of copies that are not complete yet. */
export function copyChangesText({
  observed,
  cluster,
  resolved,
  findings,
}: Context): string | undefined {
  if (!findings.isComplete) return undefined;
  const { replicationFactor } = cluster.spec;
  const minInSyncReplicas = resolveMinInSync(cluster.spec);
  const others = [...observed.shards].flatMap(([shard, { content }]) =>
    content !== undefined && content.assignment.length < replicationFactor ? [shard] : [],
  );
  if (others.length > 0) {
    return `Shards ${rangesText(others)} do not have ${replicationFactor} assigned copies yet`;
  }
  if (resolved.minInSyncReplicas === minInSyncReplicas) return undefined;
  return (
    `minInSyncReplicas stays ${resolved.minInSyncReplicas} until every shard has ` +
    `${minInSyncReplicas} copies in sync`
  );
}

export function unavailableText(context: Context, { led, tooFewInSync }: ShardSummary): string {
  if (led.size < context.observed.shardCount) return unledText(context, led);
  const { minInSyncReplicas } = context.resolved;
  const hasEligible = tooFewInSync.some(
    (one) => context.observed.shards.get(one)?.content?.eligible,
  );
  const cause =
    unreadyText(context) + failingVolumesText(context) ||
    '; if this lasts, check the network between the pods, and their logs';
  return (
    `Shards ${rangesText(tooFewInSync)} refuse writes, because fewer than ${minInSyncReplicas} copies ` +
    `are in sync${cause}${hasEligible ? '. A node that has taken over alone refuses reads, too' : ''}`
  );
}

function unreadyText({ observed }: Context): string {
  const nodes = neededNodes(observed)
    .filter(({ pod }) => !isReady(pod))
    .map(({ name }) => name);
  return nodes.length === 0 ? '' : `; not ready: ${namesText(nodes)}`;
}

function failingVolumesText({ figures }: Context): string {
  const nodes = figures === undefined ? [] : nodesWithFailingDisks(figures);
  return nodes.length === 0 ? '' : `; failing volumes: ${namesText(nodes)}`;
}

function unledText(context: Context, led: ReadonlySet<number>): string {
  const { shardCount } = context.observed;
  const unled = Array.from({ length: shardCount }, (_, shard) => shard).filter(
    (shard) => !led.has(shard),
  );
  return `Shards ${rangesText(unled)} have no serving leader${unreadyText(context)}`;
}

export function progressText({ observed }: Context, led: ReadonlySet<number>): string {
  const nodes = neededNodes(observed);
  const ready = nodes.filter(({ pod }) => isReady(pod)).length;
  return `${ready} of ${nodes.length} nodes are ready, ${led.size} of ${observed.shardCount} shards are led`;
}

/**
 * Returns `demo-0, demo-1: ErrImagePull: …`, with nodes grouped by reason. Empty if no node has a
 * fault.
 */
export function nodesText({ observed, findings }: Context, reason?: NodeFault['reason']): string {
  const nodes = new Map<string, string[]>();
  for (const { name } of observed.nodes) {
    const fault = findings.nodeFaults.get(name);
    if (fault === undefined || (reason ?? fault.reason) !== fault.reason) continue;
    nodes.set(fault.text, [...(nodes.get(fault.text) ?? []), name]);
  }
  return linesText([...nodes].map(([text, names]) => `${namesText(names)}: ${text}`));
}
