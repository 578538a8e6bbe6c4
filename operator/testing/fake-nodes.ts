/** Simulates the processes in the pods, as far as they write Leases and volumes. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { leaseOf } from '@r-db/leases/raw-lease.ts';
import {
  formatNodeLease,
  formatShardLease,
  leaseRevision,
  type Member,
  memberText,
  type NodeLeaseContent,
  type ShardLeaseContent,
  sameMember,
  shardLeaseName,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { objectNames } from '../object-names.ts';
import { parsedNodeLease, parsedShardLease } from '../parsed-leases.ts';
import { minInSync, settingIn } from '../specs/config-map.ts';
import { usesVolume } from '../specs/volumes.ts';
import type { FakeCopies } from './fake-copies.ts';
import { type FakeNamespace, isReady } from './fake-namespace.ts';

/** The same value as in node/replication/core/limits.ts. */
const freeWaitMs = 10_000;

export type LeaseFilter = (self: Member, shard: number, content: ShardLeaseContent) => boolean;

/** The settings of a test. `FakeKubernetes` describes them. */
interface NodeConditions {
  readonly unresolved: ReadonlySet<string>;
  readonly stuck: ReadonlySet<string>;
  readonly cutOffFollowers: ReadonlySet<string>;
  readonly nodesSplit: boolean;
  readonly awaitsCopies: boolean;
  readonly copies: FakeCopies;
  readonly trustsLease: LeaseFilter;
}

interface FakeNodesOptions {
  readonly objects: FakeNamespace;
  readonly conditions: NodeConditions;
  nowMs(): number;
}

export class FakeNodes {
  readonly #objects: FakeNamespace;
  readonly #conditions: NodeConditions;
  readonly #nowMs: () => number;
  #incarnations = 0;
  /** The UID of the pod in which an incarnation began. */
  readonly #podOf = new Map<string, string | undefined>();
  /** The UIDs of the pods whose nodes have seen the Leases of all shards. */
  readonly #informedPods = new Set<string | undefined>();
  /** The UIDs of the pods that only lack shard Leases or copies to get ready. */
  readonly #waitingPods = new Set<string | undefined>();

  constructor({ objects, conditions, nowMs }: FakeNodesOptions) {
    this.#objects = objects;
    this.#conditions = conditions;
    this.#nowMs = nowMs;
  }

  runNode(pod: KubernetesObject): void {
    if (!this.#runsNode(pod)) return;
    const cluster = clusterOf(pod);
    const ordinal = pod.metadata.name.slice(cluster.length + 1);
    const raw = this.#objects.get(resourceTypes.Lease, `${cluster}-node-${ordinal}`);
    const parsed = raw === undefined ? undefined : parsedNodeLease(raw).content;
    if (parsed?.ok !== true) return;
    const { member, podUid } = parsed.content;
    if (member === undefined || podUid !== pod.metadata.uid) {
      this.registerNode(pod);
      return;
    }
    for (const lease of this.#objects.list(resourceTypes.Lease)) {
      this.#shard(lease, cluster, member);
    }
  }

  /** Returns true if the pod is ready. A healthy node runs even while it waits for shard Leases or copies. */
  probeNode(pod: KubernetesObject, isHealthy: boolean): boolean {
    const isWaiting = isHealthy && !(this.#hasSeenShardLeases(pod) && this.#hasCopies(pod));
    if (isWaiting) this.#waitingPods.add(pod.metadata.uid);
    else this.#waitingPods.delete(pod.metadata.uid);
    return isHealthy && !isWaiting;
  }

  /** With a volume, the Lease of one shard is enough. */
  #hasSeenShardLeases(pod: KubernetesObject): boolean {
    if (this.#informedPods.has(pod.metadata.uid)) return true;
    const cluster = clusterOf(pod);
    const shards = Number(
      this.#objects.get(resourceTypes.RDbCluster, cluster)?.spec?.['shards'] ?? 0,
    );
    const exists = Array.from(
      { length: shards },
      (_, shard) =>
        this.#objects.get(resourceTypes.Lease, shardLeaseName(cluster, shard)) !== undefined,
    );
    if (exists.includes(false)) return usesVolume(pod.spec) && exists.includes(true);
    this.#informedPods.add(pod.metadata.uid);
    return true;
  }

  #hasCopies(pod: KubernetesObject): boolean {
    if (!this.#conditions.awaitsCopies || isReady(pod)) return true;
    const self = this.#findProcess(pod.metadata.name);
    if (self === undefined) return false;
    const cluster = clusterOf(pod);
    const shards = Number(this.#objects.get(resourceTypes.RDbCluster, cluster)?.spec?.['shards']);
    return Array.from({ length: shards }).every((_, shard) => {
      const lease = this.#objects.get(resourceTypes.Lease, shardLeaseName(cluster, shard));
      const parsed = lease && parsedShardLease(lease).content;
      if (parsed?.ok !== true) return false;
      const { assignment, inSync } = parsed.content;
      return !assignment.includes(self.node) || inSync.some((one) => sameMember(one, self));
    });
  }

  registerNode(pod: KubernetesObject): void {
    const cluster = clusterOf(pod);
    const node = pod.metadata.name;
    const name = `${cluster}-node-${node.slice(cluster.length + 1)}`;
    const raw = this.#objects.get(resourceTypes.Lease, name);
    if (raw === undefined) return;
    const before = parsedNodeLease(raw).content;
    if (!before.ok) return;
    const incarnation = (++this.#incarnations).toString(16).padStart(16, '0');
    this.#podOf.set(`${node}/${incarnation}`, pod.metadata.uid);
    this.#conditions.copies.sync(node);
    const port = (port: number) => [{ host: `${node}.${cluster}-nodes.default.svc`, port }];
    const write = formatNodeLease({
      ...before.content,
      member: { node, incarnation },
      addresses: { resp: port(6379), grpc: port(7379), peer: port(8379) },
      podUid: pod.metadata.uid,
      version: '0.1.0',
      renewTimeMs: this.#nowMs(),
      revision: before.content.revision + 1,
    });
    this.#write(raw, write);
  }

  /** Simulates the replica of one node: it takes the Lease, leads, or follows without delay. */
  #shard(raw: KubernetesObject, cluster: string, self: Member): void {
    if (!raw.metadata.name.startsWith(`${cluster}-shard-`)) return;
    const parsed = parsedShardLease(raw).content;
    if (!parsed.ok) return;
    if (parsed.content.parent !== undefined) {
      this.#split(raw, parsed.content, self);
      return;
    }
    const madeMs = Date.parse(String(raw.metadata.creationTimestamp));
    const shard = shardOfLeaseName(cluster, raw.metadata.name) ?? 0;
    const isStored = usesVolume(this.#objects.get(resourceTypes.Pod, self.node)?.spec);
    const { content } = parsed;
    if (!this.#conditions.trustsLease(self, shard, content)) return;
    const edited =
      (isStored ? this.#continueCopy(shard, content, self) : undefined) ??
      this.#next(content, self, { madeMs, copiesMin: this.#readMinInSync(cluster) });
    const isLeader = sameMember((edited ?? content).leader, self);
    const next = isLeader ? this.#recordEligible(cluster, content, edited) : edited;
    if (isStored && isLeader) {
      if (content.inSync.length === 0) this.#conditions.copies.begin(shard);
      this.#conditions.copies.commit(shard, next ?? content);
    }
    if (next === undefined) return;
    this.#write(raw, formatShardLease({ ...next, revision: content.revision + 1 }, this.#nowMs()));
  }

  /** Adds the eligible replicas to an edit, like node/replication/core/eligible.ts. Undefined: nothing changes. */
  #recordEligible(
    cluster: string,
    base: ShardLeaseContent,
    edit: ShardLeaseContent | undefined,
  ): ShardLeaseContent | undefined {
    const next = edit ?? base;
    const needsFollower = this.#readMinInSync(cluster) > 1;
    const isAlone = next.inSync.filter((one) => this.keepsCopy(one)).length === 1;
    const hasSameData = next.generation === base.generation;
    // Only the next process of a node proves to a leader that the earlier one has ended.
    const staying = (base.eligible ?? []).filter((one) =>
      sameMember(this.readNodeLease(one.node)?.member, one),
    );
    const eligible = [...staying, ...base.inSync.filter((one) => this.keepsCopy(one))].filter(
      (one) =>
        needsFollower &&
        isAlone &&
        hasSameData &&
        !next.inSync.some((member) => sameMember(member, one)),
    );
    if (edit === undefined && eligible.length === (base.eligible?.length ?? 0)) return undefined;
    return { ...next, eligible: eligible.length === 0 ? undefined : eligible };
  }

  #readMinInSync(cluster: string): number {
    const configMap = this.#objects.get(resourceTypes.ConfigMap, objectNames(cluster).configMap);
    return Number(settingIn(configMap, minInSync) ?? 1);
  }

  /** The leader of the parent prepares the new shard, splits its own one, and removes the parent. */
  #split(raw: KubernetesObject, planned: ShardLeaseContent, self: Member): void {
    const name = `${raw.metadata.name.replace(/\d+$/, '')}${planned.parent}`;
    const parent = this.#objects.get(resourceTypes.Lease, name);
    const parsed = parent && parsedShardLease(parent).content;
    if (!parsed?.ok || !sameMember(parsed.content.leader, self)) return;
    if (!this.#conditions.nodesSplit || parsed.content.eligible !== undefined) return;
    const { leader, inSync, epoch } = parsed.content;
    const revision = planned.revision + 1;
    const next = { ...planned, leader, inSync, epoch, revision, parent: undefined };
    this.#write(raw, formatShardLease(next, this.#nowMs()));
  }

  /** All members have ended, and this node has the copy that continues. */
  #continueCopy(
    shard: number,
    content: ShardLeaseContent,
    self: Member,
  ): ShardLeaseContent | undefined {
    const { inSync, recoverFrom, epoch, generation } = content;
    const [only] = inSync;
    const isAlone =
      inSync.length === 1 &&
      only?.node === self.node &&
      only.incarnation !== self.incarnation &&
      this.#podOf.get(memberText(only)) === this.#podOf.get(memberText(self));
    const source = recoverFrom ?? (isAlone ? only : undefined);
    const { copies } = this.#conditions;
    if (source === undefined || !copies.recover(shard, source, self)) return undefined;
    return {
      ...{ ...content, epoch: epoch + 1, generation: generation + 1 },
      ...{ leader: self, inSync: [self], recoverFrom: undefined },
    };
  }

  #next(
    content: ShardLeaseContent,
    self: Member,
    { madeMs, copiesMin }: Record<'madeMs' | 'copiesMin', number>,
  ): ShardLeaseContent | undefined {
    const { inSync, leader, assignment } = content;
    const epoch = content.epoch + 1;
    if (sameMember(leader, self)) return this.#lead(content, self);
    if (inSync.length === 0) {
      // Wait some time for the first node of the assignment. Then the next ready node takes the
      // Lease, if enough nodes are there for writes.
      const isLate = this.#nowMs() - madeMs >= freeWaitMs;
      const there = assignment.filter((node) => this.#aliveMember(node) !== undefined);
      const [next] = isLate && there.length >= copiesMin ? there : assignment;
      if (next !== self.node) return undefined;
      return { ...content, epoch, leader: self, inSync: [self] };
    }
    const alive = inSync.filter((member) => this.isAlive(member));
    if (!sameMember(alive[0], self)) return undefined;
    if (leader === undefined) return { ...content, epoch, leader: self };
    if (this.isAlive(leader)) return undefined;
    const lastFailover = {
      node: leader.node,
      cause: 'LeaderLost',
      time: new Date(this.#nowMs()).toISOString(),
      detectionMilliseconds: 1000,
      promotionMilliseconds: 5,
    };
    const rest = inSync.filter((member) => !sameMember(member, leader));
    return { ...content, epoch, leader: self, inSync: rest, lastFailover };
  }

  #lead(content: ShardLeaseContent, self: Member): ShardLeaseContent | undefined {
    const { assignment, inSync } = content;
    const assigned = assignment.flatMap((node) => this.#aliveMember(node) ?? []);
    const all = assigned.length === assignment.length;
    const others = inSync.filter(
      (member) => !all && this.isAlive(member) && !assignment.includes(member.node),
    );
    const next = [
      self,
      ...[...assigned, ...others].filter(
        (member) => !sameMember(member, self) && !this.#conditions.cutOffFollowers.has(member.node),
      ),
    ].filter((member) => !this.#conditions.stuck.has(member.node) || sameMember(member, self));
    const same =
      next.length === inSync.length &&
      next.every((member) => inSync.some((other) => sameMember(member, other)));
    if (!same) return { ...content, inSync: next };
    const first = next.find(({ node }) => node === assignment[0]);
    if (first === undefined || sameMember(first, self)) return undefined;
    return { ...content, leader: first, epoch: content.epoch + 1 };
  }

  /** True if this incarnation still serves, with all of its data. */
  isAlive(member: Member): boolean {
    return sameMember(this.#aliveMember(member.node), member);
  }

  /** True if the process of this incarnation still exists. It can be paused. */
  keepsCopy(member: Member): boolean {
    return sameMember(this.#findProcess(member.node), member);
  }

  #aliveMember(node: string): Member | undefined {
    const pod = this.#objects.get(resourceTypes.Pod, node);
    return pod !== undefined && this.#runsNode(pod) ? this.#findProcess(node) : undefined;
  }

  #findProcess(node: string): Member | undefined {
    const pod = this.#objects.get(resourceTypes.Pod, node);
    const lease = this.readNodeLease(node);
    return pod !== undefined && lease?.podUid === pod.metadata.uid ? lease?.member : undefined;
  }

  readNodeLease(node: string): NodeLeaseContent | undefined {
    const raw = this.#objects.get(resourceTypes.Lease, node.replace(/\d+$/, 'node-$&'));
    const parsed = raw === undefined ? undefined : parsedNodeLease(raw).content;
    return parsed?.ok === true ? parsed.content : undefined;
  }

  #runsNode(pod: KubernetesObject): boolean {
    const { name, uid } = pod.metadata;
    return isReady(pod) || this.#waitingPods.has(uid) || this.#conditions.unresolved.has(name);
  }

  #write(
    raw: KubernetesObject,
    {
      annotations,
      spec,
    }: { annotations: Readonly<Record<string, string | null>>; spec: Readonly<object> },
  ): void {
    const merged: Record<string, string> = { ...raw.metadata.annotations };
    for (const [name, value] of Object.entries(annotations)) {
      if (value === null) delete merged[name];
      else merged[name] = value;
    }
    if (!leaseRevision(leaseOf(raw)).ok) throw new Error('unreadable revision');
    this.#objects.replace(resourceTypes.Lease, raw.metadata.name, {
      ...raw,
      metadata: { ...raw.metadata, annotations: merged },
      spec: { ...raw.spec, ...spec },
    });
  }
}

function clusterOf(pod: KubernetesObject): string {
  return pod.metadata.labels?.['rdb.dev/cluster'] ?? '';
}
