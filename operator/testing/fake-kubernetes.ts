/**
 * Simulates the StatefulSet controller, the scheduler and the kubelets, one step at a time.
 * `FakeNodes` simulates the processes in the pods.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import type { Member } from '@r-db/proto/leases.ts';
import type { JsonObject } from '../canonical-json.ts';
import type { Host } from '../hosts.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { FakeCopies } from './fake-copies.ts';
import { FakeJobs } from './fake-jobs.ts';
import { FakeNamespace, isReady, namespace } from './fake-namespace.ts';
import { FakeNodes, type LeaseFilter } from './fake-nodes.ts';
import { beginsBatch, createClaims, hasClaims } from './fake-volumes.ts';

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
  /** Whether a pod only gets ready with its copies in sync, like a real one. That takes some more steps. */
  awaitsCopies = false;
  /** Whether nodes take free Leases. */
  nodesAct = true;
  /** Whether nodes split shards. */
  nodesSplit = true;
  /** Whether a process acts on this state of a shard Lease. */
  trustsLease: LeaseFilter = () => true;
  readonly #api: { readonly objects: FakeObjects };
  readonly #namespace: FakeNamespace;
  readonly #nodes: FakeNodes;
  readonly #nowMs: () => number;
  /** Version of the StatefulSet at the last refused pod. */
  #triedVersion: string | undefined;

  constructor(api: { readonly objects: FakeObjects }, nowMs: () => number) {
    this.#api = api;
    this.#nowMs = nowMs;
    this.#namespace = new FakeNamespace(api);
    this.#nodes = new FakeNodes({ objects: this.#namespace, conditions: this, nowMs });
    this.jobs = new FakeJobs(api, nowMs);
  }

  act(): void {
    this.jobs.act();
    for (const set of this.#namespace.list(resourceTypes.StatefulSet)) this.#statefulSet(set);
    for (const pod of this.#namespace.list(resourceTypes.Pod)) this.#kubelet(pod);
    if (!this.nodesAct) return;
    for (const pod of this.#namespace.list(resourceTypes.Pod)) this.#nodes.runNode(pod);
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
    const pod = this.#namespace.get(resourceTypes.Pod, name);
    if (pod !== undefined) this.#nodes.registerNode(pod);
  }

  /** True if this incarnation still serves, with all of its data. */
  isAlive(member: Member): boolean {
    return this.#nodes.isAlive(member);
  }

  /** True if the process of this incarnation still exists. The one of a broken pod is only paused. */
  keepsCopy(member: Member): boolean {
    return this.#nodes.keepsCopy(member);
  }

  /** Returns the latest incarnation of a node, even if its pod is gone. */
  lastMemberOf(node: string): Member | undefined {
    return this.#nodes.readNodeLease(node)?.member;
  }

  /** The pod is not ready any more, and the API server knows it at once. */
  breakPod(name: string): void {
    this.broken.add(name);
    const pod = this.#namespace.get(resourceTypes.Pod, name);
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
      const pod = this.#namespace.get(resourceTypes.Pod, `${name}-${ordinal}`);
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
    for (const pod of hasFailed ? [] : this.#namespace.list(resourceTypes.Pod)) {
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
    this.#namespace.replace(resourceTypes.Pod, name, { ...pod, metadata });
  }

  /** Chooses the host with the fewest pods, like the scheduler. */
  #chooseHost(set: string, ordinal: number): string | undefined {
    const own = this.volumeHosts.get(`${set}-${ordinal}`);
    if (own !== undefined) return this.#canSchedule(own) ? own : undefined;
    const used = this.#namespace.list(resourceTypes.Pod).map(({ spec }) => spec?.['nodeName']);
    const podsOn = (host: string) => used.filter((one) => one === host).length;
    const hosts = [...this.zones.keys()];
    // Without other reasons, pods have the hosts of their ordinals.
    const inOrder = hosts.map((_, index) => hosts[(ordinal + index) % hosts.length] ?? '');
    return inOrder
      .filter((host) => this.#canSchedule(host))
      .toSorted((left, right) => podsOn(left) - podsOn(right))[0];
  }

  #canSchedule(host: string): boolean {
    return !this.cordonedHosts.has(host) && !this.fullHosts.has(host);
  }

  /** A pod without a host stays pending until one is free. */
  #schedule(pod: KubernetesObject): void {
    const { name } = pod.metadata;
    const [, set = '', ordinal] = /^(.*)-(\d+)$/.exec(name) ?? [];
    const nodeName = this.#chooseHost(set, Number(ordinal));
    if (nodeName !== undefined) {
      this.#namespace.replace(resourceTypes.Pod, name, { ...pod, spec: { ...pod.spec, nodeName } });
    } else if (pod.status?.['phase'] !== 'Pending') {
      const lastTransitionTime = new Date(this.#nowMs()).toISOString();
      const condition = { type: 'PodScheduled', status: 'False', reason: 'Unschedulable' };
      const message = this.volumeHosts.has(name)
        ? "1 node(s) didn't match PersistentVolume's node affinity"
        : 'no host is available';
      const conditions = [{ ...condition, message, lastTransitionTime }];
      this.#status(resourceTypes.Pod, name, { phase: 'Pending', conditions });
    }
  }

  #kubelet(pod: KubernetesObject): void {
    const { name, deletionTimestamp, ...rest } = pod.metadata;
    const { finalizers = [] } = rest as { finalizers?: readonly string[] };
    if (deletionTimestamp !== undefined && finalizers.includes(processFinalizer)) {
      if (this.#nowMs() - Date.parse(deletionTimestamp) >= this.graceMs) this.removePod(name);
      return;
    }
    const isOfSet = pod.metadata.ownerReferences?.[0]?.kind === 'StatefulSet';
    if (isOfSet && pod.spec?.['nodeName'] === undefined) {
      this.#schedule(pod);
      return;
    }
    const containers = pod.spec?.['containers'] as readonly { image: string }[];
    const hasImage = !containers.some(({ image }) => this.brokenImages.has(image));
    const isHealthy = hasImage && !this.broken.has(name) && !this.unresolved.has(name);
    const ready = this.#nodes.probeNode(pod, isHealthy);
    const running = pod.status?.['phase'] === 'Running';
    if (running && isReady(pod) === ready) return;
    const time = new Date(this.#nowMs()).toISOString();
    this.#status(resourceTypes.Pod, name, {
      phase: 'Running',
      conditions: [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: time }],
      containerStatuses: [{ name: 'node', ready, state: { running: {} } }],
    });
  }

  #status(resource: (typeof resourceTypes)['Pod'], name: string, status: object): void {
    const before = this.#api.objects.get(resource, namespace, name);
    if (before === undefined) return;
    this.#api.objects.replace(resource, before, { ...before, status } as never, 'status');
  }
}

/** `host-2` has the address 192.0.2.2. */
const addressOfHost = (name: string): string => `192.0.2.${name.replace(/^\D+/, '')}`;

function ownerOf({ metadata: { name, uid = '' } }: KubernetesObject) {
  return { apiVersion: 'apps/v1', kind: 'StatefulSet', name, uid, controller: true };
}
