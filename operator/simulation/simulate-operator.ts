/**
 * Runs the operator against an API server in memory, with stale caches, lost answers and crashes,
 * while the spec changes at random and nodes fail. The same seed gives the same run.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { listHolders, sameMember, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { asBackup } from '../jobs/rdbbackup.ts';
import { asImport } from '../jobs/rdbimport.ts';
import { annotationOf, controllerOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { isApiError } from '../object-api.ts';
import { annotations } from '../object-names.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import { nodeOfClaim } from '../specs/volumes.ts';
import type { BrokenReport } from '../testing/fake-copies.ts';
import { type SpecChange, World, type WorldApi } from '../testing/world.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { LaggingView } from './lagging-view.ts';
import { MemoryClient, type WriteFault } from './memory-client.ts';
import { simulationLimits } from './simulation-limits.ts';

export interface SimulatedRun {
  /** What went wrong, in a sentence. Undefined: nothing. */
  readonly violation: string | undefined;
  /** The actions, for a person who looks for the cause. */
  readonly trace: readonly string[];
}

export interface SimulationOptions {
  readonly broken?: BrokenReport | undefined;
  /** Two nodes pause together, so that shards get eligible replicas. Then a third node can fail. */
  readonly pauses?: boolean;
}

export async function simulateOperator(
  seed: number,
  options: SimulationOptions = {},
): Promise<SimulatedRun> {
  const run = new Run(seed, options);
  try {
    await run.disturb();
    await run.settle();
    await run.rest();
    return { violation: undefined, trace: run.trace };
  } catch (error) {
    if (!(error instanceof Violation)) throw error;
    return { violation: error.message, trace: run.trace };
  }
}

class Violation extends Error {}

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

const resources = Object.values(resourceTypes);

class Run {
  readonly trace: string[] = [];
  readonly #random: () => number;
  readonly #pauses: boolean;
  readonly #objects = new FakeObjects();
  readonly #world: World<WorldApi>;
  readonly #view: LaggingView;
  /** The caches of an operator that was paused, and does not know that another one has taken over. */
  readonly #oldView: LaggingView;
  /** Probability of a fault of each write. */
  #faults = 0;
  /** True after a simulated crash: the process writes nothing any more. */
  #hasCrashed = false;
  /** True while a failure that the test has caused removes a pod. */
  #isPodFailing = false;
  #loss: string | undefined;
  /** The names of the Jobs that the operator has created. */
  readonly #jobs: string[] = [];
  /** The nodes store their data. */
  #hasVolumes = false;
  /** Nodes that have lost their power. */
  readonly #returning: string[] = [];

  constructor(seed: number, { broken, pauses = false }: SimulationOptions) {
    this.#pauses = pauses;
    this.#random = seededRandom(seed);
    const objects = this.#objects;
    const api = { objects, [Symbol.asyncDispose]: async () => {} };
    this.#view = new LaggingView(objects, resources);
    this.#oldView = new LaggingView(objects, resources);
    this.#world = new World({
      api,
      client: new MemoryClient({ objects, faultOf: () => this.#chooseFault() }),
      view: this.#view,
      clockMs: () => simulationLimits.startMs,
    });
    objects.nowMs = () => this.#world.nowMs();
    this.#world.kubernetes.graceMs = simulationLimits.graceMs;
    this.#world.kubernetes.copies.broken = broken;
    const end = { succeeds: true, output: '{"backup":"demo","bytes":1}' };
    this.#world.kubernetes.jobs.endOf = ({ metadata }) =>
      this.#mayEnd(metadata.name) && this.#random() < 0.5 ? end : undefined;
    objects.onChange(({ resource, before, after }) => {
      if (resource.kind === 'Pod' && after === undefined && before !== undefined) {
        this.#checkRemoval(before.metadata.name);
      }
      if (
        resource.kind === 'PersistentVolumeClaim' &&
        after === undefined &&
        before !== undefined
      ) {
        this.trace.push(`the volume of ${nodeOfClaim(before.metadata.name)} is deleted`);
        this.#world.kubernetes.copies.deleteVolume(nodeOfClaim(before.metadata.name));
      }
      if (resource.kind === 'Job' && before === undefined && after !== undefined) {
        this.#jobs.push(after.metadata.name);
      }
    });
  }

  /** Changes the spec, lets nodes fail, and interrupts the operator. */
  async disturb(): Promise<void> {
    const factor = this.#pauses ? 3 : this.#choose([1, 2, 3]);
    const nodes = factor + this.#choose([0, 1, 2]);
    this.#hasVolumes = this.#random() < 0.4;
    this.#world.create({
      ...{ nodes, shards: this.#choose([3, 6, 12]), replicationFactor: factor },
      ...(this.#hasVolumes && { persistence }),
    });
    this.#world.createBackup({}, 'once');
    this.#world.createBackup({ schedule: '@daily', to: { claimName: 'others' } }, 'daily');
    this.#world.createImport({ server: { name: 'old-redis', key: 'url' } });
    for (let shard = 0; shard < 12; shard++) {
      this.#world.loads.set(shard, { bytes: this.#random() * 2 ** 26, operations: 100 });
    }
    this.#world.splitsShards = true;
    if (this.#random() < 0.3) this.#world.loads.set(0, { operations: limits.hotShardOperations });
    this.#faults = 0.05;
    for (let step = 0; step < simulationLimits.steps; step++) {
      this.#world.offsetMs += this.#random() * simulationLimits.stepMsMax;
      await this.#act(this.#random());
      if (this.#loss !== undefined) throw new Violation(this.#loss);
    }
    this.#faults = 0;
  }

  async #act(chance: number): Promise<void> {
    if (this.#returning.length > 0 && this.#random() < 0.2) this.#returnNode();
    if (this.#pauses && this.#random() < 0.2) this.#pauseOrFailNodes();
    else if (chance < 0.45) await this.#reconcile(this.#view);
    else if (chance < 0.75) this.#world.kubernetes.act();
    else if (chance < 0.84) this.#editSpec();
    else if (chance < 0.85) this.#orderCutOver();
    else if (chance < 0.9) this.#restartOperator();
    else if (chance < 0.93) await this.#reconcileOld();
    else if (chance < 0.95) this.#toggleHost();
    else if (chance < 0.98 && this.#hasVolumes) this.#failPower();
    else this.#failNode();
  }

  /** The cluster must reach the state of its spec, without a loss of data. */
  async settle(): Promise<void> {
    const { kubernetes } = this.#world;
    while (this.#returning.length > 0) this.#returnNode();
    kubernetes.broken.clear();
    kubernetes.cordonedHosts.clear();
    this.#orderCutOver();
    this.trace.push('all nodes and hosts are healthy again');
    let quietMs = 0;
    let idleMs = 0;
    for (let round = 0; round < simulationLimits.settleRounds; round++) {
      const before = this.#objects.version;
      this.#view.catchUp(() => 1);
      await this.#reconcile(this.#view);
      kubernetes.act();
      // While nothing changes, the operator reconciles less often.
      const { stepMsMax, quietStepMsMax } = simulationLimits;
      idleMs = this.#objects.version === before ? idleMs + stepMsMax : 0;
      const stepMs = Math.min(stepMsMax + idleMs / 4, quietStepMsMax);
      this.#world.offsetMs += stepMs;
      if (this.#loss !== undefined) throw new Violation(this.#loss);
      if (this.#world.reasonOf('Degraded') === 'DataLossHeld') {
        // A pod vanished while its node had no power. All stored copies are there again.
        const shards = this.#shards().length;
        this.#world.annotate({ [annotations.acceptDataLoss]: `0-${shards - 1}` });
      } else if (this.#world.reasonOf('Ready') === 'AwaitingDataLossAcceptance') {
        // A single node can't be replaced without a loss. With another node, its data can move.
        this.#world.editSpec({ nodes: 2, autoscaling: undefined });
      }
      const isReady = this.#world.reasonOf('Ready') === 'Ready';
      // Pods that share a host are recreated at most every half an hour.
      const isSpread = this.#world.reasonOf('Balanced') !== 'HostsShared';
      const isQuiet = this.#objects.version === before && isReady && isSpread;
      quietMs = isQuiet ? quietMs + stepMs : 0;
      // The load of shards is known after some time, and can then move leaders.
      if (quietMs >= simulationLimits.quietMs) break;
    }
    const problem = this.#findProblem();
    if (problem !== undefined) throw new Violation(`not settled: ${problem}`);
  }

  /** At rest, the operator writes nothing. */
  async rest(): Promise<void> {
    const before = this.#objects.version;
    const { restMinutes, restStepMinutes } = simulationLimits;
    for (let minute = 0; minute < restMinutes; minute += restStepMinutes) {
      this.#world.offsetMs += restStepMinutes * 60_000;
      this.#view.catchUp(() => 1);
      await this.#reconcile(this.#view);
      if (this.#objects.version === before) continue;
      const last = this.#objects.changes.at(-1);
      const name = `${last?.resource.kind} ${(last?.after ?? last?.before)?.metadata.name}`;
      throw new Violation(`the operator writes ${name} at rest`);
    }
  }

  /** Afterwards, its caches can get the current state, which is old when it reconciles again. */
  async #reconcileOld(): Promise<void> {
    await this.#reconcile(this.#oldView);
    if (this.#random() < 0.7) this.#oldView.catchUp(() => 1);
  }

  async #reconcile(view: LaggingView): Promise<void> {
    const world = this.#world;
    if (view === this.#view) view.catchUp(this.#faults === 0 ? () => 1 : this.#random);
    this.#hasCrashed = false;
    this.trace.push(view === this.#view ? 'reconcile' : 'an old operator reconciles');
    try {
      await world.reconcile({ view });
    } catch (error) {
      if (!isApiError(error)) throw error;
      this.trace.push(`failed: ${error.message}`);
    }
    if (this.#hasCrashed) this.#restartOperator();
  }

  #restartOperator(): void {
    this.trace.push('the operator restarts');
    this.#hasCrashed = false;
    this.#world.restartOperator();
  }

  #chooseFault(): WriteFault | undefined {
    if (this.#hasCrashed) return 'rejected';
    if (this.#random() >= this.#faults) return undefined;
    this.#hasCrashed = this.#random() < 0.3;
    const fault = this.#choose(['rejected', 'lost'] as const);
    this.trace.push(`${fault} write${this.#hasCrashed ? ', then a crash' : ''}`);
    return fault;
  }

  /** An import follows its source until somebody orders the cluster to take over. */
  #mayEnd(job: string): boolean {
    if (job !== 'takeover-import') return true;
    const pod = this.#world.find(resourceTypes.Pod, `${job}-abcde`);
    return pod !== undefined && annotationOf(pod, annotations.cutOver) === 'true';
  }

  #orderCutOver(): void {
    this.trace.push('the cluster takes over');
    this.#world.edit(resourceTypes.RDbImport, 'takeover', (one) => ({
      ...one,
      spec: { ...one.spec, cutOver: true },
    }));
  }

  #editSpec(): void {
    const { nodes, replicationFactor, autoscaling } = this.#world.cluster.spec;
    const factor = this.#choose([1, 2, 3]);
    const minNodes = replicationFactor;
    const limited = { minNodes, maxNodes: minNodes + 2, scaleInDelaySeconds: 300 };
    const changes: readonly SpecChange[] = [
      { nodes: replicationFactor + this.#choose([0, 1, 2, 3]) },
      { replicationFactor: Math.min(nodes, autoscaling?.minNodes ?? nodes, factor) },
      { autoscaling: this.#choose([undefined, limited]) },
      { image: this.#choose(['rdb.dev/r-db:a', 'rdb.dev/r-db:b']) },
      { rebalance: { mode: this.#choose(['Automatic', 'Disabled']), maxConcurrentMoves: 2 } },
      { podMetadata: { labels: { turn: String(this.trace.length) } } },
    ];
    const change = this.#choose(changes);
    // With autoscaling, full nodes cause more of them, and empty ones fewer.
    this.#world.memoryUsed = this.#choose([0, 0.9]);
    this.trace.push(`spec: ${JSON.stringify(change)}, memory used: ${this.#world.memoryUsed}`);
    this.#world.editSpec(change);
  }

  #toggleHost(): void {
    const { cordonedHosts, zones } = this.#world.kubernetes;
    const host = this.#choose([...zones.keys()]);
    this.trace.push(`${host} is ${cordonedHosts.has(host) ? 'back' : 'cordoned'}`);
    if (!cordonedHosts.delete(host)) cordonedHosts.add(host);
  }

  /** All processes end at the same time. Their nodes return one after the other, in any order. */
  #failPower(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods().map(({ metadata }) => metadata.name);
    this.trace.push('all nodes lose their power');
    for (const pod of pods) kubernetes.breakPod(pod);
    kubernetes.copies.losePower(this.#random);
    this.#returning.push(...pods);
  }

  /** One node has its power again. */
  #returnNode(): void {
    const { kubernetes } = this.#world;
    const node = this.#choose(this.#returning);
    this.#returning.splice(this.#returning.indexOf(node), 1);
    this.trace.push(`${node} returns`);
    kubernetes.broken.delete(node);
    kubernetes.restartContainer(node);
  }

  /** Only one node fails at a time, and only if others have all of its data. */
  #failNode(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods();
    if (pods.some(({ metadata }) => metadata.deletionTimestamp !== undefined)) return;
    if (this.#returning.length > 0) return;
    const pod = this.#choose(pods.map(({ metadata }) => metadata.name));
    if (kubernetes.broken.size > 0) {
      this.trace.push('the broken node recovers');
      kubernetes.broken.clear();
      return;
    }
    if (pod === undefined || this.#onlyCopies(pod).length > 0 || !this.#areAllInSync()) return;
    this.#causeFailure(pod, this.#choose(['breaks', 'restarts', 'vanishes'] as const));
  }

  /** Pauses two nodes. During their pause, another node fails if a living process has all of its data. */
  #pauseOrFailNodes(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods().map(({ metadata }) => metadata);
    if (pods.some(({ deletionTimestamp }) => deletionTimestamp !== undefined)) return;
    if (this.#returning.length > 0) return;
    const chooseRunning = () =>
      this.#choose(pods.filter(({ name }) => !kubernetes.broken.has(name)))?.name;
    if (kubernetes.broken.size === 0 && pods.length > 2 && this.#areAllInSync()) {
      this.#causeFailure(chooseRunning(), 'breaks');
      this.#causeFailure(chooseRunning(), 'breaks');
      return;
    }
    const pod = chooseRunning();
    const isSurvived = this.#shards().every((content) =>
      listHolders(content).some((one) => one.node !== pod && kubernetes.keepsCopy(one)),
    );
    if (kubernetes.broken.size !== 2 || pod === undefined || !isSurvived) return;
    this.#causeFailure(pod, this.#choose(['restarts', 'vanishes'] as const));
  }

  #causeFailure(pod: string, kind: 'breaks' | 'restarts' | 'vanishes'): void {
    const { kubernetes } = this.#world;
    this.trace.push(`${pod} ${kind}`);
    this.#isPodFailing = true;
    if (kind === 'breaks') kubernetes.breakPod(pod);
    if (kind === 'restarts') kubernetes.restartContainer(pod);
    if (kind === 'vanishes') kubernetes.removePod(pod);
    this.#isPodFailing = false;
  }

  /** Neither the operator nor a smaller StatefulSet removes the last copy of a shard. */
  #checkRemoval(pod: string): void {
    // The data on a volume survives the pod.
    if (this.#isPodFailing || this.#hasVolumes) return;
    const shards = this.#onlyCopies(pod);
    if (shards.length === 0) return;
    this.#loss = `${pod} was removed with the only copy of shard ${shards[0]}`;
  }

  /** The pods of nodes. */
  #pods() {
    return this.#world.list(resourceTypes.Pod).filter((pod) => controllerOf(pod)?.kind !== 'Job');
  }

  #shards() {
    return this.#world
      .list(resourceTypes.Lease)
      .filter(({ metadata }) => metadata.name.includes('-shard-'))
      .sort((left, right) => numberOf(left) - numberOf(right))
      .map((lease) => {
        const parsed = parsedShardLease(lease).content;
        if (!parsed.ok) throw new Violation(`${lease.metadata.name}: ${parsed.error.message}`);
        return parsed.content;
      });
  }

  /** Returns the shards whose data would be lost with this pod. */
  #onlyCopies(pod: string): number[] {
    const { kubernetes } = this.#world;
    return this.#shards().flatMap((content, shard) => {
      const holders = listHolders(content);
      const hasCopy = holders.some((one) => sameMember(one, kubernetes.lastMemberOf(pod)));
      const hasOther = holders.some((one) => one.node !== pod && kubernetes.isAlive(one));
      return hasCopy && !hasOther ? [shard] : [];
    });
  }

  #areAllInSync(): boolean {
    const { replicationFactor } = this.#world.cluster.spec;
    return this.#shards().every(
      ({ inSync }) =>
        inSync.filter((member) => this.#world.kubernetes.isAlive(member)).length >=
        replicationFactor,
    );
  }

  /** Returns undefined if the cluster is as its spec describes it. */
  #findProblem(): string | undefined {
    const { replicationFactor, shards, image, rebalance } = this.#world.cluster.spec;
    const nodes = wantedNodes(this.#world.cluster);
    const reason = this.#world.reasonOf('Ready');
    if (reason !== 'Ready') {
      return `Ready has the reason ${reason}: ${this.#world.condition('Ready')?.message}`;
    }
    const backup = asBackup(this.#world.get(resourceTypes.RDbBackup, 'once')).status;
    if (backup?.lastSuccess?.backup !== 'demo') return 'there is no backup';
    const imported = this.#world.get(resourceTypes.RDbImport, 'takeover');
    const [condition] = asImport(imported).status?.conditions ?? [];
    if (condition?.reason !== 'ImportComplete') {
      return `the import has the reason ${condition?.reason}: ${condition?.message}`;
    }
    // Each one runs once. A second import would replace newer data.
    if (this.#jobs.length !== 2) return `there were the Jobs ${this.#jobs.join(', ')}`;
    const pods = this.#pods();
    if (pods.length !== nodes) return `there are ${pods.length} pods instead of ${nodes}`;
    const template = this.#world.get(resourceTypes.StatefulSet, 'demo').metadata.annotations;
    const hash = template?.[annotations.templateHash];
    const outdated = pods.find(
      ({ metadata }) => metadata.annotations?.[annotations.templateHash] !== hash,
    );
    if (outdated !== undefined) return `${outdated.metadata.name} is outdated, image ${image}`;
    const all = this.#shards();
    // Shards also split because of their load, and never merge.
    const splits = rebalance.mode === 'Automatic' && nodes > 1 && !this.#hasVolumes;
    const enough = splits ? Math.max(shards, nodes * limits.shardsPerNodeMin) : shards;
    if (all.length < enough) return `there are ${all.length} shards instead of ${enough}`;
    const planned = all.findIndex(({ parent }) => parent !== undefined);
    if (planned >= 0) return `shard ${planned} is still planned`;
    const shard = all.findIndex(
      ({ inSync, assignment }) =>
        inSync.length !== replicationFactor || assignment.length !== replicationFactor,
    );
    if (shard >= 0) return `shard ${shard} does not have ${replicationFactor} copies`;
    if (this.#hasVolumes) return this.#world.kubernetes.copies.losses[0];
    const lost = all.findIndex(({ generation }) => generation > 1);
    return lost >= 0 ? `shard ${lost} has lost its data` : undefined;
  }

  #choose<T>(items: readonly T[]): T {
    return items[Math.floor(this.#random() * items.length)] as T;
  }
}

/** Returns the number of a shard from the name of its Lease. */
function numberOf({ metadata }: KubernetesObject): number {
  return shardOfLeaseName('demo', metadata.name) ?? Number.NaN;
}
