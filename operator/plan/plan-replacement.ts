/** Chooses the next pod to replace, so that a change of the template reaches one node at a time. */
import { listHolders, type ShardLeaseContent } from '@r-db/proto/leases.ts';
import { annotationOf } from '../kubernetes-objects.ts';
import { annotations } from '../object-names.ts';
import type { Observed, ObservedNode } from '../observe-cluster.ts';
import type { PodTemplate } from '../specs/pod-template.ts';
import { needsSeedInConfigMap } from '../specs/settings-mounts.ts';
import { usesVolume } from '../specs/volumes.ts';
import { hasDeletedClaim } from './deleted-claims.ts';
import { lacksShardLease } from './missing-leases.ts';
import { cannotStartNode, isNodeCrashing, isReady, isTerminating } from './pod-health.ts';
import { isNodeNeeded, remainingNodes } from './remaining-nodes.ts';
import { copiesOf, findUnderReplicated, runsEligible } from './serving-copies.ts';
import { waitsForUnboundClaim } from './unbound-claims.ts';

export type Replacement =
  /** Every pod has the wanted template. */
  | { readonly kind: 'done' }
  /**
   * Wait, because a pod is starting or ending, a new pod is not ready, or copies are not in sync.
   */
  | {
      readonly kind: 'wait';
      readonly outdated: readonly string[];
      /** Shards whose copies must all be in sync first. */
      readonly underReplicated: readonly number[];
      /** Only leaving pods are outdated, and they will probably go soon. */
      readonly mayLeave?: true;
      readonly probation?: Probation;
    }
  /** The next pod has the only copies of its shards, so they must move to other nodes first. */
  | {
      readonly kind: 'evacuate';
      readonly node: ObservedNode;
      readonly outdated: readonly string[];
    }
  /** No other node can take over the data of the next pod, and nobody has accepted the loss. */
  | {
      readonly kind: 'ask';
      readonly outdated: readonly string[];
      readonly why: 'OneCopy' | 'EarlierNodes';
    }
  | {
      readonly kind: 'replace';
      readonly node: ObservedNode;
      readonly outdated: readonly string[];
      /** No other node has the data. It stays on the volume, and its shards wait for the new pod. */
      readonly isOnlyStored?: true;
      /** The pod can't start, so it has no data in memory. */
      readonly hasNoProcess?: true;
    };

/** A new pod is ready, but must stay so before the next pod goes. */
interface Probation {
  readonly node: string;
  /** The whole time for which it must be ready. */
  readonly durationMs: number;
  /** How it has failed with the new template. Undefined if only `minReadySeconds` demands the wait. */
  readonly failure: string | undefined;
}

interface ReplacementOptions {
  readonly template: PodTemplate;
  /** A person has accepted the loss of data. */
  readonly accepted: boolean;
  /** Copies that each shard needs before a pod is replaced. Default: `replicationFactor`. */
  readonly copiesMin?: number;
  /** Returns the hash of the template that a pod gets while an earlier one blocks its volume. */
  readonly interimHash?: () => string;
}

interface Rollout extends ReplacementOptions {
  /** Nodes whose pods have another template. */
  readonly outdated: readonly ObservedNode[];
  /** Names of the outdated nodes. */
  readonly names: readonly string[];
  /** The other nodes that the cluster needs. Their pods are new or missing. */
  readonly fresh: readonly ObservedNode[];
  /** Nodes of version 0.1 can't prove the key of the cluster, so newer nodes accept no data from them. */
  readonly isCutOff: boolean;
  readonly blocking: ReturnType<typeof findBlockingNode>;
}

/**
 * Chooses one pod at a time. A serving pod is replaced only while every copy of every shard is in
 * sync. Then other nodes have all of its data, and take over its shards.
 * Leaving pods come last, because new pods with more memory can allow them to go.
 */
export function planReplacement(observed: Observed, options: ReplacementOptions): Replacement {
  const rollout = describeRollout(observed, options);
  const { names: outdated, fresh, isCutOff } = rollout;
  if (outdated.length === 0) return { kind: 'done' };
  const waiting: Replacement = { kind: 'wait', outdated, underReplicated: [] };
  if (observed.nodes.some(({ pod }) => pod !== undefined && isTerminating(pod))) {
    return planSuccessor(observed, rollout) ?? waiting;
  }
  const repair = planRepair(observed, rollout);
  if (repair !== undefined) return repair;
  // If a new pod does not become ready, stop. The next one would fail, too.
  if (!isCutOff && fresh.some(({ pod }) => !isReady(pod))) return waiting;
  return planNextPod(observed, rollout);
}

function describeRollout(observed: Observed, options: ReplacementOptions): Rollout {
  const { template } = options;
  const nodes = remainingNodes(observed);
  const outdated = nodes.filter(
    ({ pod }) => pod !== undefined && annotationOf(pod, annotations.templateHash) !== template.hash,
  );
  return {
    ...options,
    outdated,
    names: outdated.map(({ name }) => name),
    fresh: nodes.filter((node) => !outdated.includes(node) && isNodeNeeded(observed, node)),
    isCutOff:
      !needsSeedInConfigMap(template.spec) &&
      outdated.some(({ pod }) => needsSeedInConfigMap(pod?.spec)),
    blocking: findBlockingNode(nodes, template),
  };
}

/** An ending node waits until another one has its data. So a pod that can't start must not wait for that end. */
function planSuccessor(observed: Observed, rollout: Rollout): Replacement | undefined {
  const { blocking, fresh, outdated, names, template } = rollout;
  if (blocking !== undefined) return undefined;
  // If a new pod can't start or crashes, an old one that only lacks a host is the better successor.
  const isFailing = fresh.some(({ pod }) => pod && (cannotStartNode(pod) || isNodeCrashing(pod)));
  const isStuck = ({ pod }: ObservedNode): boolean =>
    pod !== undefined &&
    !isTerminating(pod) &&
    (cannotStartNode(pod) || (pod.spec?.nodeName === undefined && !isFailing));
  const losesStoredCopy = (node: ObservedNode): boolean =>
    usesVolume(node.pod?.spec) &&
    !keepsVolume(observed, node, template) &&
    (lacksShardLease(observed) || holdsCopy(observed, node.name));
  const node = outdated.find((one) => isStuck(one) && !losesStoredCopy(one));
  return node && { kind: 'replace', node, outdated: names, hasNoProcess: true };
}

/** Replaces an old pod without which new pods can't start or become ready. */
function planRepair(observed: Observed, rollout: Rollout): Replacement | undefined {
  const { blocking, names: outdated } = rollout;
  // This only takes effect while shards are lost. Otherwise `buildNextStatefulSet` lets the missing pods start first.
  if (blocking?.blocksOthers === true && !holdsOnlyCopy(observed, blocking.node.name)) {
    return { kind: 'replace', node: blocking.node, outdated };
  }
  const unbound = usesVolume(rollout.template.spec)
    ? undefined
    : rollout.outdated.find((one) => waitsForUnboundClaim(observed, one));
  if (unbound !== undefined) {
    return { kind: 'replace', node: unbound, outdated, hasNoProcess: true };
  }
  const node = findStrandedNode(observed, rollout);
  return node && { kind: 'replace', node, outdated, isOnlyStored: true };
}

/** Prefers pods whose data nobody needs. */
function planNextPod(observed: Observed, rollout: Rollout): Replacement {
  const { blocking, isCutOff, names: outdated } = rollout;
  const candidates = blocking === undefined ? rollout.outdated : [blocking.node];
  // The missing copies of a pod that is not ready can need the new template, for example more memory.
  const idle = [...candidates, ...findRepairableNodes(rollout)].find(
    ({ pod, name }) =>
      !isReady(pod) && (!holdsCopy(observed, name) || (!isCutOff && isSpare(observed, name))),
  );
  const staying = candidates.filter(({ isLeaving }) => !isLeaving);
  // Leaving pods go from low to high ordinals. The highest is removed once it is empty, and its room is then lost.
  const queue = staying.length > 0 ? inOrder(observed, staying) : candidates;
  const node = idle ?? queue.find((one) => !isNodeNeeded(observed, one));
  if (node !== undefined) return { kind: 'replace', node, outdated };
  return planServingPod(observed, rollout, queue);
}

/** A pod behind a blocking one can't get its volume yet. But it can get the rest of the spec, such as a corrected image. */
function findRepairableNodes({ blocking, outdated, interimHash }: Rollout): ObservedNode[] {
  const hash = blocking && interimHash?.();
  if (hash === undefined) return [];
  return outdated.filter(({ pod }) => pod && annotationOf(pod, annotations.templateHash) !== hash);
}

/** Replaces a pod of the queue only if its data is safe, or if a person has accepted the loss. */
function planServingPod(
  observed: Observed,
  { template, accepted, copiesMin, isCutOff, names: outdated }: Rollout,
  queue: readonly ObservedNode[],
): Replacement {
  const [next] = queue;
  if (next === undefined) return { kind: 'done' };
  if (accepted) return { kind: 'replace', node: next, outdated };
  if (isCutOff) return { kind: 'ask', outdated, why: 'EarlierNodes' };
  if (observed.cluster.spec.replicationFactor === 1) {
    const harmless = queue.find(({ name }) => !holdsOnlyCopy(observed, name));
    if (harmless !== undefined) return { kind: 'replace', node: harmless, outdated };
    return remainingNodes(observed).length === 1
      ? replaceOnlyCopy(observed, next, { template, outdated })
      : { kind: 'evacuate', node: next, outdated };
  }
  const underReplicated = findUnderReplicated(observed, copiesOf(observed), copiesMin);
  return underReplicated.length === 0
    ? { kind: 'replace', node: next, outdated }
    : { kind: 'wait', outdated, underReplicated };
}

/** The data can't move to other nodes. Only a volume that the new pod gets, too, can keep it. */
export function replaceOnlyCopy(
  observed: Observed,
  node: ObservedNode,
  { template, outdated }: { readonly template: PodTemplate; readonly outdated: readonly string[] },
): Replacement {
  if (!keepsVolume(observed, node, template)) return { kind: 'ask', outdated, why: 'OneCopy' };
  const underReplicated = isReady(node.pod) ? findLoadingShards(observed, outdated) : [];
  return underReplicated.length === 0
    ? { kind: 'replace', node, outdated, isOnlyStored: true }
    : { kind: 'wait', outdated, underReplicated };
}

/** A replaced pod is ready before it has loaded its only copies. These shards have no leader until then. */
function findLoadingShards(observed: Observed, outdated: readonly string[]): number[] {
  const copies = copiesOf(observed);
  return [...observed.shards].flatMap(([shard, { content }]) => {
    const holder = content?.recoverFrom ?? content?.inSync[0];
    const isReplaced = holder !== undefined && !outdated.includes(holder.node);
    return isReplaced && copies(shard).leader === undefined ? [shard] : [];
  });
}

/**
 * Several pods can start with a wrong template, as after a hibernation. Then their copies never get in sync, but the volumes
 * have the data. New pods may need these volumes to become ready, so it is enough that their processes have started.
 */
function findStrandedNode(observed: Observed, { template, outdated, fresh }: Rollout) {
  const isStranded = (node: ObservedNode): boolean =>
    !isReady(node.pod) && keepsVolume(observed, node, template);
  const hasStarted = ({ pod, lease }: ObservedNode): boolean =>
    pod !== undefined && lease?.content?.podUid === pod.metadata.uid;
  const isLoading = ({ name }: ObservedNode): boolean =>
    observed.shards.values().some(({ content }) => content?.recoverFrom?.node === name);
  const affected = outdated.filter((node) => !node.isLeaving || isStranded(node));
  if (!fresh.every(hasStarted)) return undefined;
  // While old pods serve, one that has started can still become ready by itself. But a load can need the new template.
  const stranded = affected.every(isStranded)
    ? affected
    : affected.filter((node) => isStranded(node) && (!hasStarted(node) || isLoading(node)));
  // New pods aren't ready before the missing Leases are back, and these can wait for any volume.
  const isNeeded = ({ name }: ObservedNode): boolean =>
    lacksShardLease(observed) || !isSpare(observed, name);
  return stranded.find((node) => isNeeded(node) && !runsEligible(observed, node));
}

function keepsVolume(observed: Observed, node: ObservedNode, template: PodTemplate): boolean {
  return (
    usesVolume(node.pod?.spec) && usesVolume(template.spec) && !hasDeletedClaim(observed, node)
  );
}

/**
 * Finds the first pod that should have a volume and has none. The StatefulSet controller fails at such
 * a pod, because the volumes of a pod can't change. It processes pods in batches of 1, 2, 4, and so on,
 * and stops after a batch with a failure. So pods must get their volumes in the order of their ordinals.
 * `blocksOthers`: the controller can't create a missing pod before this one is replaced.
 */
export function findBlockingNode(nodes: readonly ObservedNode[], template: PodTemplate) {
  if (!usesVolume(template.spec)) return undefined;
  const node = nodes.find(({ pod }) => pod !== undefined && !usesVolume(pod.spec));
  if (node === undefined) return undefined;
  const batchOf = (ordinal: number) => Math.floor(Math.log2(ordinal + 1));
  const blocksOthers = nodes.some(
    ({ pod, ordinal }) => pod === undefined && batchOf(ordinal) > batchOf(node.ordinal),
  );
  return { node, blocksOthers };
}

/**
 * Sorts pods that are not ready first, then those that lead the fewest shards, then the highest
 * ordinals.
 */
function inOrder(observed: Observed, nodes: readonly ObservedNode[]): ObservedNode[] {
  const led = (name: string) =>
    [...observed.shards.values()].filter(({ content }) => content?.leader?.node === name).length;
  return [...nodes].sort(
    (left, right) =>
      Number(isReady(left.pod)) - Number(isReady(right.pod)) ||
      led(left.name) - led(right.name) ||
      right.ordinal - left.ordinal,
  );
}

/** True if the node is in an in-sync set, or eligible. Also true if a Lease can't be parsed, for safety. */
export function holdsCopy(observed: Observed, node: string): boolean {
  return [...observed.shards.values()].some(
    ({ content }) => content === undefined || listHolders(content).some((one) => one.node === node),
  );
}

/** True if each shard that is in sync on a node has all its other copies on nodes that serve. */
function isSpare(observed: Observed, node: string): boolean {
  const othersMin = Math.max(1, observed.cluster.spec.replicationFactor - 1);
  const copies = copiesOf(observed);
  return [...observed.shards].every(([shard, { content }]) => {
    if (content === undefined) return false;
    if (listHolders(content).every((one) => one.node !== node)) return true;
    const { inSync } = copies(shard);
    return content.assignment.filter((one) => one !== node && inSync.has(one)).length >= othersMin;
  });
}

/**
 * True if the shard can lose its data with the node, now or when its current move is complete. The
 * leader removes copies from nodes that are not assigned.
 */
export function needsNode(
  { inSync, assignment }: Pick<ShardLeaseContent, 'inSync' | 'assignment'>,
  node: string,
): boolean {
  const isHolder = inSync.some((member) => member.node === node);
  const others = inSync.filter((member) => member.node !== node);
  const staying = others.filter((member) => assignment.includes(member.node));
  return (isHolder || assignment.includes(node)) && inSync.length > 0 && staying.length === 0;
}

/**
 * True if a shard has no copy that is in sync and stays on another node. Also true if a Lease can't
 * be parsed, for safety.
 */
export function holdsOnlyCopy(observed: Observed, node: string): boolean {
  return [...observed.shards.values()].some(({ content }) => {
    if (content === undefined) return true;
    return needsNode(content, node);
  });
}
