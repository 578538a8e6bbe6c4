/**
 * Simulates the StatefulSet controller, the scheduler, the kubelets and the nodes, one step at a
 * time.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { leaseOf } from '@r-db/leases/raw-lease.ts';
import {
  formatNodeLease,
  formatShardLease,
  leaseRevision,
  type Member,
  memberText,
  type ShardLeaseContent,
  sameMember,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import type { JsonObject } from '../canonical-json.ts';
import type { Host } from '../hosts.ts';
import { controllerOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { parsedNodeLease, parsedShardLease } from '../parsed-leases.ts';
import { usesVolume } from '../specs/volumes.ts';
import { FakeCopies } from './fake-copies.ts';
import { FakeJobs } from './fake-jobs.ts';
import { beginsBatch, createClaims, hasClaims } from './fake-volumes.ts';

const namespace = 'default';
/** The same value as in node/replication/core/limits.ts. */
const freeWaitMs = 10_000;
/** Keeps a deleted pod until its process has ended. */
const processFinalizer = 'rdb.dev/simulated-process';

export class FakeKubernetes {
  readonly zones = new Map<string, string>([
    ['host-0', 'z1'],
    ['host-1', 'z2'],
    ['host-2', 'z3'],
  ]);
  /** Names of pods that never become ready. */
  readonly broken = new Set<string>();
  /** Names of pods that wait for DNS. They are not ready, but their nodes replicate and lead. */
  readonly unresolved = new Set<string>();
  /**
   * Errors for pods that can't be created. The controller then waits until the StatefulSet changes.
   */
  readonly refused = new Map<string, string>();
  /** Hosts that don't report any more, with the time of their last report. */
  readonly lostHosts = new Map<string, number>();
  readonly cordonedHosts = new Set<string>();
  /** Hosts without resources for a pod. */
  readonly fullHosts = new Set<string>();
  /** The host of each local volume, by pod. The pod can run on no other one. */
  readonly volumeHosts = new Map<string, string>();
  /** Images with which no pod becomes ready. */
  readonly brokenImages = new Set<unknown>();
  /** Names of nodes whose copies never catch up. */
  readonly stuck = new Set<string>();
  /** Names of nodes that other leaders remove from their in-sync sets. Their pods stay ready. */
  readonly cutOffFollowers = new Set<string>();
  /** The copies on the volumes of nodes. */
  readonly copies = new FakeCopies();
  readonly jobs: FakeJobs;
  /** A deleted pod serves for this time. Its node hands over, but can still get copies. */
  graceMs = 0;
  /** Whether nodes take free Leases. */
  nodesAct = true;
  /** Whether nodes split shards. */
  nodesSplit = true;
  readonly #api: { readonly objects: FakeObjects };
  readonly #nowMs: () => number;
  #incarnations = 0;
  /** The UID of the pod in which an incarnation began. */
  readonly #podOf = new Map<string, string | undefined>();
  /** Version of the StatefulSet at the last refused pod. */
  #triedVersion: string | undefined;

  constructor(api: { readonly objects: FakeObjects }, nowMs: () => number) {
    this.#api = api;
    this.#nowMs = nowMs;
    this.jobs = new FakeJobs(api, nowMs);
  }

  act(): void {
    this.jobs.act();
    for (const set of this.#list(resourceTypes.StatefulSet)) this.#statefulSet(set);
    for (const pod of this.#list(resourceTypes.Pod)) this.#kubelet(pod);
    if (!this.nodesAct) return;
    for (const pod of this.#list(resourceTypes.Pod)) this.#node(pod);
  }

  listHosts(): Host[] {
    return [...this.zones].map(([name, zone]) => ({
      name,
      zone,
      address: addressOfHost(name),
      isLost: this.lostHosts.has(name),
      sinceMs: this.lostHosts.get(name) ?? 0,
      isCordoned: this.cordonedHosts.has(name),
      labels: {},
      taints: [],
    }));
  }

  /** Restarts the process in a pod: a new incarnation in the same pod. */
  restartContainer(name: string): void {
    const pod = this.#get(resourceTypes.Pod, name);
    if (pod !== undefined) this.#register(pod);
  }

  /** The pod is not ready any more, and the API server knows it at once. */
  breakPod(name: string): void {
    this.broken.add(name);
    const pod = this.#get(resourceTypes.Pod, name);
    if (pod !== undefined) this.#kubelet(pod);
  }

  /** Removes the pod at once, without a grace period. */
  removePod(name: string): void {
    const pod = this.#api.objects.get(resourceTypes.Pod, namespace, name);
    if (pod === undefined) return;
    const metadata = { ...pod.metadata, finalizers: [] };
    this.#api.objects.delete(resourceTypes.Pod, { ...pod, metadata });
  }

  /** Deletes the pod like `kubectl delete`. It serves until its grace period has ended. */
  deletePod(name: string): void {
    const pod = this.#api.objects.get(resourceTypes.Pod, namespace, name);
    if (pod !== undefined) this.#api.objects.delete(resourceTypes.Pod, pod);
  }

  /** Creates a warning Event in the format of controllers and kubelets. */
  warn(regarding: { readonly kind: string; readonly name: string }, reason: string, note: string) {
    this.#api.objects.create(resourceTypes.Event, namespace, {
      metadata: { name: `${regarding.name}.${this.#api.objects.version}` },
      regarding: { ...regarding, namespace: namespace },
      ...{ type: 'Warning', reason, note },
      deprecatedLastTimestamp: new Date(this.#nowMs()).toISOString(),
    });
  }

  #statefulSet(set: KubernetesObject): void {
    const { replicas = 0, template } = set.spec as unknown as {
      replicas?: number;
      template: { metadata: KubernetesObject['metadata']; spec: JsonObject };
    };
    const { name, uid = '' } = set.metadata;
    if (this.#triedVersion === set.metadata.resourceVersion) return;
    let hasFailed = false;
    for (let ordinal = 0; ordinal < replicas; ordinal++) {
      if (hasFailed && beginsBatch(ordinal)) break;
      const pod = this.#get(resourceTypes.Pod, `${name}-${ordinal}`);
      if (pod !== undefined) {
        this.#adopt(set, pod);
        hasFailed ||= !hasClaims(set, pod);
        continue;
      }
      const refusal = this.refused.get(`${name}-${ordinal}`);
      if (refusal !== undefined) {
        this.#triedVersion = set.metadata.resourceVersion;
        const note = `create Pod ${name}-${ordinal} in StatefulSet ${name} failed error: ${refusal}`;
        this.warn({ kind: 'StatefulSet', name }, 'FailedCreate', note);
        return;
      }
      const claims = createClaims(this.#api.objects, set, `${name}-${ordinal}`);
      const volumes = [...(template.spec['volumes'] as unknown as object[]), ...claims];
      this.#api.objects.create(resourceTypes.Pod, namespace, {
        metadata: {
          ...template.metadata,
          name: `${name}-${ordinal}`,
          finalizers: this.graceMs > 0 ? [processFinalizer] : [],
          labels: { ...template.metadata.labels, 'apps.kubernetes.io/pod-index': `${ordinal}` },
          ownerReferences: [ownerOf(set)],
        },
        spec: { ...template.spec, volumes, nodeName: this.#chooseHost(name, ordinal) },
      });
    }
    for (const pod of hasFailed ? [] : this.#list(resourceTypes.Pod)) {
      this.#adopt(set, pod);
      if (pod.metadata.ownerReferences?.[0]?.uid !== uid) continue;
      const ordinal = Number(pod.metadata.name.slice(name.length + 1));
      if (ordinal >= replicas) this.deletePod(pod.metadata.name);
    }
    this.#observe(set);
  }

  #observe({ status, metadata: { name, generation } }: KubernetesObject): void {
    if (status?.['observedGeneration'] === generation) return;
    this.#status(resourceTypes.StatefulSet, name, { observedGeneration: generation });
  }

  /** Pods of a deleted StatefulSet get the next one as their owner. */
  #adopt(set: KubernetesObject, pod: KubernetesObject): void {
    const { ownerReferences, labels = {}, name } = pod.metadata;
    if (ownerReferences === undefined || ownerReferences.length > 0) return;
    const { selector } = set.spec as unknown as {
      readonly selector: { readonly matchLabels: Readonly<Record<string, string>> };
    };
    if (Object.entries(selector.matchLabels).some(([key, value]) => labels[key] !== value)) return;
    const metadata = { ...pod.metadata, ownerReferences: [ownerOf(set)] };
    this.#replace(resourceTypes.Pod, name, { ...pod, metadata });
  }

  /** Chooses the host with the fewest pods, like the scheduler. */
  #chooseHost(set: string, ordinal: number): string | undefined {
    const own = this.volumeHosts.get(`${set}-${ordinal}`);
    if (own !== undefined) return own;
    const used = this.#list(resourceTypes.Pod).map(({ spec }) => spec?.['nodeName']);
    const podsOn = (host: string) => used.filter((one) => one === host).length;
    const hosts = [...this.zones.keys()];
    // Without other reasons, pods have the hosts of their ordinals.
    const inOrder = hosts.map((_, index) => hosts[(ordinal + index) % hosts.length] ?? '');
    return inOrder
      .filter((host) => !this.cordonedHosts.has(host) && !this.fullHosts.has(host))
      .toSorted((left, right) => podsOn(left) - podsOn(right))[0];
  }

  #kubelet(pod: KubernetesObject): void {
    const { name, deletionTimestamp, ...rest } = pod.metadata;
    const { finalizers = [] } = rest as { finalizers?: readonly string[] };
    if (deletionTimestamp !== undefined && finalizers.includes(processFinalizer)) {
      if (this.#nowMs() - Date.parse(deletionTimestamp) >= this.graceMs) this.removePod(name);
      return;
    }
    const containers = pod.spec?.['containers'] as readonly { image: string }[];
    const hasImage = !containers.some(({ image }) => this.brokenImages.has(image));
    const ready = hasImage && !this.broken.has(name) && !this.unresolved.has(name);
    const running = pod.status?.['phase'] === 'Running';
    if (running && isReady(pod) === ready) return;
    const time = new Date(this.#nowMs()).toISOString();
    this.#status(resourceTypes.Pod, name, {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: time }],
      containerStatuses: [{ name: 'node', ready, state: { running: {} } }],
    });
  }

  #runsNode(pod: KubernetesObject): boolean {
    return isReady(pod) || this.unresolved.has(pod.metadata.name);
  }

  #node(pod: KubernetesObject): void {
    if (!this.#runsNode(pod)) return;
    const cluster = clusterOf(pod);
    const ordinal = pod.metadata.name.slice(cluster.length + 1);
    const raw = this.#get(resourceTypes.Lease, `${cluster}-node-${ordinal}`);
    const parsed = raw === undefined ? undefined : parsedNodeLease(raw).content;
    if (parsed?.ok !== true) return;
    const { member, podUid } = parsed.content;
    if (member === undefined || podUid !== pod.metadata.uid) {
      this.#register(pod);
      return;
    }
    for (const lease of this.#list(resourceTypes.Lease)) this.#shard(lease, cluster, member);
  }

  #register(pod: KubernetesObject): void {
    const cluster = clusterOf(pod);
    const node = pod.metadata.name;
    const name = `${cluster}-node-${node.slice(cluster.length + 1)}`;
    const raw = this.#get(resourceTypes.Lease, name);
    if (raw === undefined) return;
    const before = parsedNodeLease(raw).content;
    if (!before.ok) return;
    const incarnation = (++this.#incarnations).toString(16).padStart(16, '0');
    this.#podOf.set(`${node}/${incarnation}`, pod.metadata.uid);
    this.copies.sync(node);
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
    const isStored = usesVolume(this.#get(resourceTypes.Pod, self.node)?.spec);
    const next =
      (isStored ? this.#continueCopy(shard, parsed.content, self) : undefined) ??
      this.#next(parsed.content, self, madeMs);
    if (isStored && sameMember((next ?? parsed.content).leader, self)) {
      if (parsed.content.inSync.length === 0) this.copies.begin(shard);
      this.copies.commit(shard, next ?? parsed.content);
    }
    if (next === undefined) return;
    this.#write(
      raw,
      formatShardLease({ ...next, revision: parsed.content.revision + 1 }, this.#nowMs()),
    );
  }

  /** The leader of the parent prepares the new shard, splits its own one, and removes the parent. */
  #split(raw: KubernetesObject, planned: ShardLeaseContent, self: Member): void {
    const name = `${raw.metadata.name.replace(/\d+$/, '')}${planned.parent}`;
    const parent = this.#get(resourceTypes.Lease, name);
    const parsed = parent && parsedShardLease(parent).content;
    if (!parsed?.ok || !sameMember(parsed.content.leader, self) || !this.nodesSplit) return;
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
    if (source === undefined || !this.copies.recover(shard, source, self)) return undefined;
    return {
      ...{ ...content, epoch: epoch + 1, generation: generation + 1 },
      ...{ leader: self, inSync: [self], recoverFrom: undefined },
    };
  }

  #next(content: ShardLeaseContent, self: Member, madeMs: number): ShardLeaseContent | undefined {
    const { inSync, leader, assignment } = content;
    const epoch = content.epoch + 1;
    if (sameMember(leader, self)) return this.#lead(content, self);
    if (inSync.length === 0) {
      // Wait some time for the first node of the assignment. Then the next ready node takes the
      // Lease.
      const isLate = this.#nowMs() - madeMs >= freeWaitMs;
      const there = assignment.filter((node) => this.#aliveMember(node) !== undefined);
      if ((isLate ? there : assignment)[0] !== self.node) return undefined;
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
        (member) => !sameMember(member, self) && !this.cutOffFollowers.has(member.node),
      ),
    ].filter((member) => !this.stuck.has(member.node) || sameMember(member, self));
    const same =
      next.length === inSync.length &&
      next.every((member) => inSync.some((other) => sameMember(member, other)));
    if (!same) return { ...content, inSync: next };
    const first = next.find(({ node }) => node === assignment[0]);
    if (first === undefined || sameMember(first, self)) return undefined;
    return { ...content, leader: first, epoch: content.epoch + 1 };
  }

  /** True if this incarnation still runs, with all of its data. */
  isAlive(member: Member): boolean {
    return sameMember(this.#aliveMember(member.node), member);
  }

  #aliveMember(node: string): Member | undefined {
    const pod = this.#get(resourceTypes.Pod, node);
    if (pod === undefined || !this.#runsNode(pod)) return undefined;
    const cluster = clusterOf(pod);
    const raw = this.#get(resourceTypes.Lease, `${cluster}-node-${node.slice(cluster.length + 1)}`);
    const parsed = raw === undefined ? undefined : parsedNodeLease(raw).content;
    if (parsed?.ok !== true || parsed.content.podUid !== pod.metadata.uid) return undefined;
    return parsed.content.member;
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
    this.#replace(resourceTypes.Lease, raw.metadata.name, {
      ...raw,
      metadata: { ...raw.metadata, annotations: merged },
      spec: { ...raw.spec, ...spec },
    });
  }

  #status(resource: (typeof resourceTypes)['Pod'], name: string, status: object): void {
    const before = this.#api.objects.get(resource, namespace, name);
    if (before === undefined) return;
    this.#api.objects.replace(resource, before, { ...before, status } as never, 'status');
  }

  #replace(resource: (typeof resourceTypes)['Lease'], name: string, object: object): void {
    const before = this.#api.objects.get(resource, namespace, name);
    if (before === undefined) return;
    this.#api.objects.replace(resource, before, object as never);
  }

  #get(resource: (typeof resourceTypes)['Pod'], name: string): KubernetesObject | undefined {
    return this.#api.objects.get(resource, namespace, name) as KubernetesObject | undefined;
  }

  #list(resource: (typeof resourceTypes)['Pod']): KubernetesObject[] {
    const objects = this.#api.objects.list(resource, namespace) as unknown as KubernetesObject[];
    return objects.filter((object) => controllerOf(object)?.kind !== 'Job');
  }
}

/** `host-2` has the address 192.0.2.2. */
const addressOfHost = (name: string): string => `192.0.2.${name.replace(/^\D+/, '')}`;

function isReady(pod: KubernetesObject): boolean {
  const conditions = pod.status?.['conditions'] as { type: string; status: string }[] | undefined;
  return conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ?? false;
}

function ownerOf({ metadata: { name, uid = '' } }: KubernetesObject) {
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid, controller: true };
}

function clusterOf(pod: KubernetesObject): string {
  return pod.metadata.labels?.['rdb.dev/cluster'] ?? '';
}
