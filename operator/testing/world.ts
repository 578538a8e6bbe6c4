/**
 * A test environment for the operator: a fake API server with simulated Kubernetes controllers and
 * nodes. Time passes only if a test advances `offsetMs`.
 */
import type { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeApi } from '@r-db/kubernetes/testing/fake-api.ts';
import { FakeApiClient } from '@r-db/kubernetes/testing/fake-api-client.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { KubernetesLeases } from '@r-db/leases/kubernetes-leases.ts';
import { shardOfLeaseName } from '@r-db/proto/leases.ts';
import type { NodeReplicas } from '@r-db/proto/node-replicas.ts';
import { EventRecorder } from '../event-recorder.ts';
import { listWarnings } from '../event-warnings.ts';
import type { RDbBackupSpec } from '../jobs/rdbbackup.ts';
import type { RDbImportSpec } from '../jobs/rdbimport.ts';
import type { KubernetesObject, ObjectKey } from '../kubernetes-objects.ts';
import type { View } from '../object-api.ts';
import { createObjectApi } from '../object-client.ts';
import { clusterNameOf } from '../object-names.ts';
import { ObservationHistory } from '../observation-history.ts';
import { asCluster, type RDbCluster, type RDbClusterSpec } from '../rdbcluster.ts';
import { type Outcome, type ReconcileOptions, reconcile } from '../reconcile.ts';
import type { Figures, ShardLoad, Tools } from '../reconcile-context.ts';
import { usesVolume } from '../specs/volumes.ts';
import { FakeKubernetes } from './fake-kubernetes.ts';

export const defaultSpec: RDbClusterSpec = {
  nodes: 3,
  shards: 6,
  replicationFactor: 1,
  resources: { requests: { cpu: '250m', memory: '1Gi' }, limits: { memory: '1Gi' } },
  memory: { budgetPercent: 75, whenFull: 'Refuse' },
  compression: { mode: 'Disabled' },
  rebalance: { mode: 'Automatic', maxConcurrentMoves: 4 },
  failover: { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 600 },
  service: {
    type: 'ClusterIP',
    ipFamilyPolicy: 'PreferDualStack',
    perNode: false,
    externalTrafficPolicy: 'Cluster',
  },
  terminationGracePeriodSeconds: 300,
  networkPolicy: 'Managed',
  paused: false,
};

/** What a world needs of an API server. */
export interface WorldApi extends AsyncDisposable {
  readonly objects: FakeObjects;
}

export interface WorldOptions<Api extends WorldApi> {
  readonly api: Api;
  readonly client: KubernetesClient;
  /** Default: the API server itself. */
  readonly view?: View;
  /** Milliseconds since 1970. Default: the real time. */
  readonly clockMs?: () => number;
}

/** Fields of a spec. `undefined` removes a field. */
export type SpecChange = {
  readonly [K in keyof RDbClusterSpec]?: RDbClusterSpec[K] | undefined;
};

export class World<Api extends WorldApi = FakeApi> implements AsyncDisposable {
  readonly api: Api;
  readonly kubernetes: FakeKubernetes;
  readonly client: KubernetesClient;
  readonly view: View;
  /** If true, nodes without an entry in `answers` don't answer. */
  silent = false;
  /** Nodes that don't answer the requests for their figures. */
  readonly unanswering = new Set<string>();
  /** Answers of nodes about their replicas, by name. */
  readonly answers = new Map<string, NodeReplicas>();
  /** Answer of the pods of imports. */
  importProgress: string | undefined;
  /** Data and operations of shards. */
  readonly loads = new Map<number, { readonly bytes?: number; readonly operations?: number }>();
  /** Whether all nodes can split shards. */
  splitsShards = false;
  /** Part of the memory budget that each node uses, for autoscaling. */
  memoryUsed = 0;
  /** Memory budget of each node. */
  budgetBytes = 1024 ** 3;
  tools: Tools;
  offsetMs = 0;

  readonly #clockMs: () => number;

  constructor({ api, client, view = liveView(client), clockMs = Date.now }: WorldOptions<Api>) {
    this.api = api;
    this.#clockMs = clockMs;
    this.kubernetes = new FakeKubernetes(api, () => this.nowMs());
    this.client = client;
    this.view = view;
    this.tools = this.#makeTools();
  }

  static async start(): Promise<World> {
    const api = await FakeApi.start();
    return new World({ api, client: new FakeApiClient(api) });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.client.connection.close();
    await this.api[Symbol.asyncDispose]();
  }

  nowMs(): number {
    return this.#clockMs() + this.offsetMs;
  }

  /** Simulates a restart of the operator, which loses everything outside of the API server. */
  restartOperator(): void {
    this.tools = this.#makeTools();
  }

  create(spec: Partial<RDbClusterSpec> = {}, name = 'demo'): RDbCluster {
    return asCluster(
      this.api.objects.create(resourceTypes.RDbCluster, 'default', {
        metadata: { name, namespace: 'default' },
        spec: { ...defaultSpec, ...spec },
      }) as unknown as KubernetesObject,
    );
  }

  createBackup(spec: Partial<RDbBackupSpec> = {}, name = 'nightly'): void {
    const defaults = { cluster: 'demo', to: { claimName: 'backups' }, suspend: false };
    this.api.objects.create(resourceTypes.RDbBackup, 'default', {
      metadata: { name, namespace: 'default' },
      spec: { ...defaults, ...spec },
    });
  }

  createImport(spec: Partial<RDbImportSpec> = {}, name = 'takeover'): void {
    this.api.objects.create(resourceTypes.RDbImport, 'default', {
      metadata: { name, namespace: 'default' },
      spec: { cluster: 'demo', cutOver: false, ...spec },
    });
  }

  get cluster(): RDbCluster {
    return asCluster(this.get(resourceTypes.RDbCluster, 'demo'));
  }

  /** Throws if the object does not exist. */
  get(resource: Resource, name: string): KubernetesObject {
    const object = this.find(resource, name);
    if (object === undefined) throw new Error(`no ${resource.kind} ${name}`);
    return object;
  }

  find(resource: Resource, name: string): KubernetesObject | undefined {
    return this.api.objects.get(resource, 'default', name) as KubernetesObject | undefined;
  }

  list(resource: Resource): KubernetesObject[] {
    return this.api.objects.list(resource, 'default') as unknown as KubernetesObject[];
  }

  /** Changes an object, as another client of the API server would. */
  edit(
    resource: Resource,
    name: string,
    change: (object: KubernetesObject) => object,
    subresource?: 'status',
  ): void {
    const before = this.api.objects.get(resource, 'default', name);
    if (before === undefined) throw new Error(`no ${resource.kind} ${name}`);
    const after = change(before as unknown as KubernetesObject);
    this.api.objects.replace(resource, before, after as never, subresource);
  }

  editSpec(change: SpecChange): void {
    this.edit(resourceTypes.RDbCluster, 'demo', (object) => ({
      ...object,
      spec: { ...object.spec, ...change },
    }));
  }

  annotate(annotations: Readonly<Record<string, string>>): void {
    this.edit(resourceTypes.RDbCluster, 'demo', (object) => ({
      ...object,
      metadata: { ...object.metadata, annotations },
    }));
  }

  reconcile({
    view = this.view,
    ...options
  }: ReconcileOptions & { readonly view?: View } = {}): Promise<Outcome> {
    const key = { namespace: 'default', name: 'demo' };
    return reconcile(this.tools, view, key, { figures: this.figures(), ...options });
  }

  /** What the nodes would report about their data. */
  figures(): Figures | undefined {
    const shards = new Map<number, ShardLoad>();
    for (const lease of this.list(resourceTypes.Lease)) {
      const shard = shardOfLeaseName('demo', lease.metadata.name);
      if (shard === undefined || lease.spec?.['holderIdentity'] === undefined) continue;
      const { bytes = 0, operations = 0 } = this.loads.get(shard) ?? {};
      shards.set(shard, { keys: 0, bytes, operationsPerSecond: operations });
    }
    const { budgetBytes, splitsShards, memoryUsed } = this;
    const load = {
      memoryUsed,
      budgetBytes,
      splitsShards,
      cpuUsed: undefined,
      isDiskFailing: false,
    };
    const nodes = new Map(
      this.list(resourceTypes.Pod)
        .filter(({ metadata }) => !this.unanswering.has(metadata.name))
        .map(({ metadata }) => [metadata.name, load]),
    );
    return { collectedMs: this.nowMs(), shards, nodes };
  }

  /** Reconciles and simulates Kubernetes until nothing changes any more. */
  async settle(rounds = 30): Promise<Outcome> {
    for (let round = 0; round < rounds; round++) {
      const before = this.api.objects.version;
      const outcome = await this.reconcile();
      this.kubernetes.act();
      if (this.api.objects.version === before) return outcome;
    }
    throw new Error(`not settled after ${rounds} rounds`);
  }

  /** Settles now, and after each minute. */
  async passMinutes(minutes: number): Promise<void> {
    const rounds = 150;
    await this.settle(rounds);
    for (let minute = 0; minute < minutes; minute++) {
      this.offsetMs += 60_000;
      await this.settle(rounds);
    }
  }

  /** Returns the nodes in the in-sync set of each shard. */
  listInSync(): string[][] {
    return this.list(resourceTypes.Lease)
      .flatMap(({ metadata }) => metadata.annotations?.['rdb.dev/in-sync'] ?? [])
      .map((set) => set.split(',').map((member) => member.replace(/\/.*/, '')));
  }

  condition(type: string) {
    return this.cluster.status?.conditions?.find((condition) => condition.type === type);
  }

  reasonOf(type: string): string | undefined {
    return this.condition(type)?.reason;
  }

  /** Reasons of all Events so far, sorted. */
  eventReasons(): string[] {
    const events = this.list(resourceTypes.Event) as unknown as { reason: string }[];
    return events.map(({ reason }) => reason).sort();
  }

  /** The answer of a node that has reloaded its settings. By default it has no replicas. */
  answerOf(node: string, replicas: NodeReplicas['replicas'] = []): NodeReplicas {
    const files = this.find(resourceTypes.ConfigMap, 'demo-config')?.data;
    return {
      node,
      incarnation: 'f'.repeat(16),
      clusterId: this.cluster.metadata.uid,
      minInSyncReplicas: Number(files?.['RDB_MIN_IN_SYNC_REPLICAS'] ?? 1),
      replicas,
    };
  }

  /** A node with a volume reports its copies as soon as it runs. */
  #answerNow(node: string): NodeReplicas | undefined {
    const pod = this.find(resourceTypes.Pod, node);
    const member = this.kubernetes.lastMemberOf(node);
    const serving = member !== undefined && this.kubernetes.isAlive(member) ? member : undefined;
    if (!usesVolume(pod?.spec)) return { ...this.answerOf(node), ...serving };
    if (this.kubernetes.broken.has(node)) return undefined;
    const hasLease = (shard: number) =>
      this.find(resourceTypes.Lease, `demo-shard-${shard}`) !== undefined;
    const { shards } = this.cluster.spec;
    const replicas = this.kubernetes.copies.report(node, shards, hasLease);
    return { ...this.answerOf(node, replicas), ...serving };
  }

  #makeTools(): Tools {
    const api = createObjectApi(this.client);
    const nowMs = () => this.nowMs();
    return {
      api,
      leases: (namespace) => new KubernetesLeases({ client: this.client, namespace }),
      events: new EventRecorder({ api, instance: 'test', nowMs, onLost: () => {} }),
      history: new ObservationHistory(),
      listHosts: async () => this.kubernetes.listHosts(),
      listWarnings: (regarding) => listWarnings(this.client, regarding),
      fetchFigures: async () => undefined,
      fetchReplicas: async ({ node }) => {
        return this.answers.get(node) ?? (this.silent ? undefined : this.#answerNow(node));
      },
      fetchImportProgress: async () => this.importProgress,
      location: { namespace: 'rdb-system', labels: { app: 'operator' } },
      image: 'rdb.dev/r-db:test',
      nowMs,
      randomHex: (bytes) => '0123456789abcdef'.repeat(bytes / 8),
    };
  }
}

/** Reads everything directly from the API server, with the same labels as the operator's caches. */
export function liveView(client: KubernetesClient): View {
  return {
    get: (resource: Resource, key: ObjectKey) => client.get<KubernetesObject>(resource, key),
    async listOfCluster(resource, { namespace, name }) {
      const { items } = await client.list<KubernetesObject>(resource, { namespace });
      return items.filter((one) => clusterNameOf({ ...one, kind: resource.kind }) === name);
    },
  };
}

/** Removes everything that differs between runs: times, UIDs, versions and incarnations. */
export function normalized(object: KubernetesObject): unknown {
  const text = JSON.stringify(object, (name, value: unknown) =>
    volatileFields.has(name) ? undefined : sorted(value),
  );
  return JSON.parse(
    text
      .replace(/00000000-0000-4000-8000-[0-9a-f]{12}/g, 'UID')
      .replace(/demo-(\d)\/[0-9a-f]{16}/g, 'demo-$1/INCARNATION')
      .replace(/"rdb\.dev\/(revision|applied-hash|template-hash)":"[^"]*"/g, '"rdb.dev/$1":"X"')
      .replace(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, 'TIME'),
  );
}

const volatileFields = new Set([
  'resourceVersion',
  'generation',
  'observedGeneration',
  'leaseTransitions',
]);

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value).sort(([left], [right]) => (left < right ? -1 : 1)),
  );
}
