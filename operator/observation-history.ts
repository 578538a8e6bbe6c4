/**
 * Remembers facts that the API server no longer shows: the pod of each incarnation, pods that have
 * ended, and since when a pod is missing. They only make the operator faster or more certain. After
 * a restart it knows less and waits longer, but makes the same decisions.
 */
import { hash } from 'node:crypto';
import { isLaterLease } from '@r-db/proto/lease-order.ts';
import { type Member, memberText } from '@r-db/proto/leases.ts';
import { setBounded } from './bounded-map.ts';
import {
  annotationOf,
  controllerOf,
  type KubernetesObject,
  keyOf,
  type ObjectKey,
  type Pod,
} from './kubernetes-objects.ts';
import { limits } from './limits.ts';
import { MoveProgress } from './move-progress.ts';
import { annotations } from './object-names.ts';
import { OperationAverages } from './operation-averages.ts';
import { addSample, type LoadHistory, type LoadSample } from './plan/load-history.ts';
import type { Grant } from './plan/plan-users.ts';
import type { PeerSecret } from './specs/peer-secret.ts';

export interface KnownShard {
  readonly epoch: number;
  readonly generation: number;
  readonly revision: number;
  readonly assignment: readonly string[];
  readonly inSync: readonly Member[];
  readonly splitEpoch?: number | undefined;
}

interface Refusals {
  readonly state: string;
  readonly lastMs: number;
  readonly totalMs: number;
}

/** Consecutive errors of the API server at the removal of `tolerationSeconds` from pods. */
export interface FailedRemoval {
  readonly count: number;
  readonly retryAtMs: number;
  readonly message: string;
}

/** The kubelet begins the message of a pod in this way if it refuses to start it. */
const rejectionPrefix = 'Pod was rejected: ';

export class ObservationHistory {
  readonly moves = new MoveProgress();
  readonly operations = new OperationAverages();
  readonly #shards = new Map<string, KnownShard>();
  readonly #currentLeases = new Map<string, true>();
  readonly #leaseChecksMs = new Map<string, number>();
  readonly #podOfMember = new Map<string, string>();
  readonly #hasPodEnded = new Map<string, true>();
  readonly #evictions = new Map<string, string>();
  readonly #rejections = new Map<string, string>();
  readonly #claimedEnds = new Map<string, true>();
  readonly #firstNoticedMs = new Map<string, number>();
  readonly #states = new Map<string, { readonly state: string; readonly sinceMs: number }>();
  readonly #readers = new Map<string, { readonly incarnation: string; readonly count: number }>();
  readonly #refusals = new Map<string, Refusals>();
  readonly #failedRemovals = new Map<string, FailedRemoval>();
  readonly #peerSecrets = new Map<string, PeerSecret>();
  readonly #reportedGenerations = new Map<string, string>();
  readonly #grants = new Map<string, readonly Grant[]>();
  readonly #lostGenerations = new Map<string, number>();
  readonly #hibernatedGenerations = new Map<string, number>();
  readonly #lossCounts = new Map<string, number>();
  readonly #loads = new Map<string, LoadHistory>();
  readonly #problems = new Map<string, string | undefined>();

  /** Records that a node Lease named this incarnation and this pod. */
  recordMember(clusterUid: string, member: Member, podUid: string): void {
    setBounded(this.#podOfMember, `${clusterUid}/${memberText(member)}`, podUid);
  }

  podUidOf(clusterUid: string, member: Member): string | undefined {
    return this.#podOfMember.get(`${clusterUid}/${memberText(member)}`);
  }

  /**
   * Records whether a pod has ended. Call this for every change of a pod, including its deletion.
   */
  recordPod(pod: Pod): void {
    const { uid } = pod.metadata;
    if (uid !== undefined && hasEnded(pod)) this.recordEndedPod(uid);
    const rejectionKey = rejectionKeyOf(keyOf(pod), controllerOf(pod)?.uid);
    if (isAdmitted(pod)) this.#rejections.delete(rejectionKey);
    if (!wasEvicted(pod)) return;
    const message = pod.status?.message ?? 'the Events of its pod have the reason';
    // Copy the slice, because V8 would otherwise keep the whole message in memory.
    const start = structuredClone(message.slice(0, limits.evictionMessageCharactersMax).trim());
    setBounded(this.#evictions, evictionKeyOf(pod), start);
    if (start.startsWith(rejectionPrefix)) {
      setBounded(this.#rejections, rejectionKey, start.slice(rejectionPrefix.length));
    }
  }

  /** Returns why the kubelet has rejected a pod of this StatefulSet, unless it has admitted a later one with its name. */
  findRejection(statefulSet: KubernetesObject, podName: string): string | undefined {
    const pod = { ...keyOf(statefulSet), name: podName };
    return this.#rejections.get(rejectionKeyOf(pod, statefulSet.metadata.uid));
  }

  /** Returns the kubelet's message if it has evicted a pod with the same name and template. */
  findEviction(pod: Pod): string | undefined {
    return this.#evictions.get(evictionKeyOf(pod));
  }

  /** Records that the kubelet has reported the end of this pod. */
  recordEndedPod(uid: string): void {
    setBounded(this.#hasPodEnded, uid, true);
  }

  /** Records an end that an object of a cluster names. It only counts there, because a node can write any UID into its Lease. */
  recordClaimedEnd(clusterUid: string, podUid: string): void {
    setBounded(this.#claimedEnds, `${clusterUid}/${podUid}`, true);
  }

  /** True if the kubelet or this cluster has reported that the pod terminated for good. */
  hasPodEnded(clusterUid: string, podUid: string): boolean {
    return this.#hasPodEnded.has(podUid) || this.#claimedEnds.has(`${clusterUid}/${podUid}`);
  }

  /** Records the content of a shard Lease, in case somebody deletes the Lease. */
  recordShard(clusterUid: string, shard: number, shardState: KnownShard): void {
    const key = `${clusterUid}/${shard}`;
    const before = this.#shards.get(key);
    const { epoch, generation, revision, assignment, inSync, splitEpoch } = shardState;
    const same =
      before?.epoch === epoch &&
      before.generation === generation &&
      before.revision === revision &&
      before.assignment.join() === assignment.join();
    if (same) return;
    if (before === undefined && epoch === 0) this.confirmLease(clusterUid, shard);
    if (before !== undefined && isLaterLease(before, shardState)) {
      this.#currentLeases.delete(key);
      this.planLeaseCheck(clusterUid, 0);
    }
    const known = { epoch, generation, revision, assignment, inSync, splitEpoch };
    setBounded(this.#shards, key, known);
  }

  lastKnownShard(clusterUid: string, shard: number): KnownShard | undefined {
    return this.#shards.get(`${clusterUid}/${shard}`);
  }

  /** Records that a shard Lease is not a restored one, because it is new or its leader agrees with it. */
  confirmLease(clusterUid: string, shard: number): void {
    setBounded(this.#currentLeases, `${clusterUid}/${shard}`, true);
  }

  /** True if the Lease was confirmed, and has not gone back since (rule: recover-by-old-lease). */
  isLeaseCurrent(clusterUid: string, shard: number): boolean {
    return this.#currentLeases.has(`${clusterUid}/${shard}`);
  }

  /** Records when the phase `checkLeases` must ask the nodes again. */
  planLeaseCheck(clusterUid: string, atMs: number): void {
    setBounded(this.#leaseChecksMs, clusterUid, atMs);
  }

  nextLeaseCheckMs(clusterUid: string): number {
    return this.#leaseChecksMs.get(clusterUid) ?? 0;
  }

  /** Records the content of a cluster's Secret, in case somebody deletes the Secret. */
  recordPeerSecret(clusterUid: string, secret: PeerSecret): void {
    setBounded(this.#peerSecrets, clusterUid, secret);
  }

  knownPeerSecret(clusterUid: string): PeerSecret | undefined {
    return this.#peerSecrets.get(clusterUid);
  }

  /** Records the annotation with the reported generations, in case somebody deletes the ConfigMap. */
  recordReportedGenerations(clusterUid: string, annotation: string): void {
    setBounded(this.#reportedGenerations, clusterUid, annotation);
  }

  knownReportedGenerations(clusterUid: string): string | undefined {
    return this.#reportedGenerations.get(clusterUid);
  }

  /** Records the rights of each password, because pods can have it longer than the spec. */
  recordGrants(clusterUid: string, grants: readonly Grant[]): void {
    setBounded(this.#grants, clusterUid, grants);
  }

  knownGrants(clusterUid: string): readonly Grant[] {
    return this.#grants.get(clusterUid) ?? [];
  }

  /** Records that a generation of a shard began with empty data. A repeated report counts once. */
  recordLoss(
    clusterUid: string,
    { shard, generation }: Record<'shard' | 'generation', number>,
  ): void {
    const key = `${clusterUid}/${shard}`;
    if (this.#lostGenerations.get(key) === generation) return;
    setBounded(this.#lostGenerations, key, generation);
    setBounded(this.#lossCounts, clusterUid, this.countLosses(clusterUid) + 1);
  }

  countLosses(clusterUid: string): number {
    return this.#lossCounts.get(clusterUid) ?? 0;
  }

  /** Records that a generation of a shard has ended because its cluster hibernates. */
  recordHibernation(
    clusterUid: string,
    { shard, generation }: Record<'shard' | 'generation', number>,
  ): void {
    setBounded(this.#hibernatedGenerations, `${clusterUid}/${shard}`, generation);
  }

  hibernatedGeneration(clusterUid: string, shard: number): number | undefined {
    return this.#hibernatedGenerations.get(`${clusterUid}/${shard}`);
  }

  /** Adds a sample of a cluster's load, and returns the samples of the last `keepMs`. */
  recordLoad(clusterUid: string, sample: LoadSample | undefined, keepMs: number): LoadHistory {
    const before = this.#loads.get(clusterUid) ?? [];
    const after = sample === undefined ? before : addSample(before, sample, keepMs);
    setBounded(this.#loads, clusterUid, after);
    return after;
  }

  /**
   * Returns for how long evictions have been refused in this state. A long time without an attempt counts
   * like one pause, because the budget can have been open in it.
   */
  recordRefusedEviction(clusterUid: string, state: string, nowMs: number): number {
    const before = this.#refusals.get(clusterUid);
    const totalMs =
      before?.state === state
        ? before.totalMs + Math.min(nowMs - before.lastMs, limits.evictionRetryMs)
        : 0;
    setBounded(this.#refusals, clusterUid, { state, lastMs: nowMs, totalMs });
    return totalMs;
  }

  /** Undefined records a success. */
  recordFailedRemoval(clusterUid: string, failure: FailedRemoval | undefined): void {
    if (failure === undefined) this.#failedRemovals.delete(clusterUid);
    else setBounded(this.#failedRemovals, clusterUid, failure);
  }

  findFailedRemoval(clusterUid: string): FailedRemoval | undefined {
    return this.#failedRemovals.get(clusterUid);
  }

  /** Records a process that reads the volume of this subject. Undefined records that one has read all of it. */
  recordReader(subject: string, incarnation: string | undefined): void {
    const before = this.#readers.get(subject);
    if (incarnation === undefined) this.#readers.delete(subject);
    else if (before?.incarnation !== incarnation) {
      setBounded(this.#readers, subject, { incarnation, count: (before?.count ?? 0) + 1 });
    }
  }

  /** Returns how many processes in a row have begun to read that volume. */
  countReaders(subject: string): number {
    return this.#readers.get(subject)?.count ?? 0;
  }

  /** Calls a costly check once for each input, which must be JSON. The check must be a pure function with its own name. */
  checkOnce<T>(findProblem: (input: T) => string | undefined, input: T): string | undefined {
    const key = hash('sha256', JSON.stringify([findProblem.name, input]));
    const problem = this.#problems.has(key) ? this.#problems.get(key) : findProblem(input);
    setBounded(this.#problems, key, problem);
    return problem;
  }

  /** Returns when a fact was first noticed. Call `forgetFact` when it is no longer true. */
  firstNoticedMs(fact: string, nowMs: number): number {
    const before = this.#firstNoticedMs.get(fact);
    if (before !== undefined) return before;
    setBounded(this.#firstNoticedMs, fact, nowMs);
    return nowMs;
  }

  /** Unlike `firstNoticedMs`, this records nothing. */
  findNoticedMs(fact: string): number | undefined {
    return this.#firstNoticedMs.get(fact);
  }

  /**
   * Returns since when a subject has been in this state, as far as this operator has seen. Call this in
   * every state: after another one, the time begins again.
   */
  unchangedSinceMs(subject: string, state: string, nowMs: number): number {
    const before = this.#states.get(subject);
    if (before?.state === state) return before.sinceMs;
    setBounded(this.#states, subject, { state, sinceMs: nowMs });
    return nowMs;
  }

  /** Lets the times of `unchangedSinceMs` begin again, for all subjects that begin with this UID. */
  forgetStates(clusterUid: string): void {
    for (const subject of this.#states.keys()) {
      if (subject.startsWith(`${clusterUid}/`)) this.#states.delete(subject);
    }
  }

  forgetFact(fact: string): void {
    this.#firstNoticedMs.delete(fact);
  }
}

/** The kubelet only reports the containers of a pending pod after it has admitted that pod. */
function isAdmitted({ status }: Pod): boolean {
  const { phase, containerStatuses = [] } = status ?? {};
  return phase === 'Running' || (phase === 'Pending' && containerStatuses.length > 0);
}

/** If the node obeys the kubelet's signal in time, its pod has the phase Succeeded, and no reason. */
function wasEvicted({ metadata, status }: Pod): boolean {
  const isFinal = status?.phase === 'Failed' || status?.phase === 'Succeeded';
  return status?.reason === 'Evicted' || (isFinal && metadata.deletionTimestamp === undefined);
}

/** Returns a hash, because a tenant can write an annotation of any length. */
function evictionKeyOf(pod: Pod): string {
  const { namespace, name } = pod.metadata;
  return hash('sha256', `${namespace}/${name}/${annotationOf(pod, annotations.templateHash)}`);
}

/** Returns a hash, because a tenant can write any text as the UID of an owner. */
function rejectionKeyOf({ namespace, name }: ObjectKey, ownerUid: string | undefined): string {
  return hash('sha256', `${namespace}/${name}/${ownerUid}`);
}

/**
 * True if all containers have terminated and Kubernetes will not restart any. In any other pod a
 * terminated container proves nothing, because it may already run again.
 */
export function hasEnded(pod: Pod): boolean {
  const { phase, containerStatuses = [] } = pod.status ?? {};
  const terminated =
    containerStatuses.length > 0 &&
    containerStatuses.every(({ state }) => state?.terminated !== undefined);
  const last = pod.metadata.deletionTimestamp !== undefined;
  return terminated && (last || phase === 'Failed' || phase === 'Succeeded');
}
