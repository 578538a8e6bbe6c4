/**
 * Runs the operator against an API server in memory, with stale caches, lost answers and crashes,
 * while the spec changes at random and nodes fail. The same seed gives the same run.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { listHolders, sameMember, shardOfLeaseName } from '@r-db/proto/leases.ts';
import { asBackup } from '../jobs/rdbbackup.ts';
import { asImport } from '../jobs/rdbimport.ts';
import { annotationOf, controllerOf, type KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import type { BrokenReport } from '../testing/fake-copies.ts';
import type { SpecChange, World, WorldApi } from '../testing/world.ts';
import { wantedNodes } from '../wanted-nodes.ts';
import { FaultyOperator, type SimulatedRun, Violation } from './faulty-operator.ts';
import { simulationLimits } from './simulation-limits.ts';

export interface SimulationOptions {
  readonly broken?: BrokenReport | undefined;
  /** Two nodes pause together, so that shards get eligible replicas. Then a third node can fail. */
  readonly pauses?: boolean;
}

export async function simulateOperator(
  seed: number,
  options: SimulationOptions = {},
): Promise<SimulatedRun> {
  const operator = new FaultyOperator(seed);
  const run = new Run(operator, options);
  return await operator.judgeScenario(async () => {
    await run.disturb();
    await run.settle();
    await run.rest();
  });
}

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

class Run {
  readonly #operator: FaultyOperator;
  readonly #trace: string[];
  readonly #random: () => number;
  readonly #pauses: boolean;
  readonly #objects: FakeObjects;
  readonly #world: World<WorldApi>;
  /** True while a failure that the test has caused removes a pod. */
  #isPodFailing = false;
  #loss: string | undefined;
  /** The names of the Jobs that the operator has created. */
  readonly #jobs: string[] = [];
  /** The nodes store their data. */
  #hasVolumes = false;
  /** Nodes that have lost their power. */
  readonly #returning: string[] = [];

  constructor(operator: FaultyOperator, { broken, pauses = false }: SimulationOptions) {
    this.#operator = operator;
    this.#pauses = pauses;
    this.#trace = operator.trace;
    this.#random = operator.random;
    this.#objects = operator.objects;
    this.#world = operator.world;
    this.#world.kubernetes.copies.broken = broken;
    const end = { succeeds: true, output: '{"backup":"demo","bytes":1}' };
    this.#world.kubernetes.jobs.endOf = ({ metadata }) =>
      this.#mayEnd(metadata.name) && this.#random() < 0.5 ? end : undefined;
    this.#objects.onChange(({ resource, before, after }) => {
      if (resource.kind === 'Pod' && after === undefined && before !== undefined) {
        this.#checkRemoval(before.metadata.name);
      }
      if (resource.kind === 'Job' && before === undefined && after !== undefined) {
        this.#jobs.push(after.metadata.name);
      }
    });
  }

  /** Changes the spec, lets nodes fail, and interrupts the operator. */
  async disturb(): Promise<void> {
    const factor = this.#pauses ? 3 : this.#operator.choose([1, 2, 3]);
    const nodes = factor + this.#operator.choose([0, 1, 2]);
    this.#hasVolumes = this.#random() < 0.4;
    this.#world.create({
      ...{ nodes, shards: this.#operator.choose([3, 6, 12]), replicationFactor: factor },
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
    for (let step = 0; step < simulationLimits.steps; step++) {
      this.#world.offsetMs += this.#random() * simulationLimits.stepMsMax;
      await this.#act(this.#random());
      if (this.#loss !== undefined) throw new Violation(this.#loss);
    }
    this.#operator.hasFaults = false;
  }

  async #act(chance: number): Promise<void> {
    if (this.#returning.length > 0 && this.#random() < 0.2) this.#returnNode();
    if (this.#pauses && this.#random() < 0.2) this.#pauseOrFailNodes();
    else if (chance < 0.45) await this.#operator.reconcile();
    else if (chance < 0.75) this.#world.kubernetes.act();
    else if (chance < 0.84) this.#editSpec();
    else if (chance < 0.85) this.#orderCutOver();
    else if (chance < 0.9) this.#operator.restart();
    else if (chance < 0.93) await this.#operator.reconcileOld();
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
    this.#trace.push('all nodes and hosts are healthy again');
    let quietMs = 0;
    let idleMs = 0;
    for (let round = 0; round < simulationLimits.settleRounds; round++) {
      const before = this.#objects.version;
      await this.#operator.reconcile();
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
      await this.#operator.reconcile();
      if (this.#objects.version === before) continue;
      const last = this.#objects.changes.at(-1);
      const name = `${last?.resource.kind} ${(last?.after ?? last?.before)?.metadata.name}`;
      throw new Violation(`the operator writes ${name} at rest`);
    }
  }

  /** An import follows its source until somebody orders the cluster to take over. */
  #mayEnd(job: string): boolean {
    if (job !== 'takeover-import') return true;
    const pod = this.#world.find(resourceTypes.Pod, `${job}-abcde`);
    return pod !== undefined && annotationOf(pod, annotations.cutOver) === 'true';
  }

  #orderCutOver(): void {
    this.#trace.push('the cluster takes over');
    this.#world.edit(resourceTypes.RDbImport, 'takeover', (one) => ({
      ...one,
      spec: { ...one.spec, cutOver: true },
    }));
  }

  #editSpec(): void {
    const { nodes, replicationFactor, autoscaling } = this.#world.cluster.spec;
    const factor = this.#operator.choose([1, 2, 3]);
    const minNodes = replicationFactor;
    const limited = { minNodes, maxNodes: minNodes + 2, scaleInDelaySeconds: 300 };
    const changes: readonly SpecChange[] = [
      { nodes: replicationFactor + this.#operator.choose([0, 1, 2, 3]) },
      { replicationFactor: Math.min(nodes, autoscaling?.minNodes ?? nodes, factor) },
      { autoscaling: this.#operator.choose([undefined, limited]) },
      { image: this.#operator.choose(['rdb.dev/r-db:a', 'rdb.dev/r-db:b']) },
      {
        rebalance: {
          mode: this.#operator.choose(['Automatic', 'Disabled']),
          maxConcurrentMoves: 2,
        },
      },
      { podMetadata: { labels: { turn: String(this.#trace.length) } } },
    ];
    const change = this.#operator.choose(changes);
    // With autoscaling, full nodes cause more of them, and empty ones fewer.
    this.#world.memoryUsed = this.#operator.choose([0, 0.9]);
    this.#trace.push(`spec: ${JSON.stringify(change)}, memory used: ${this.#world.memoryUsed}`);
    this.#world.editSpec(change);
  }

  #toggleHost(): void {
    const { cordonedHosts, zones } = this.#world.kubernetes;
    const host = this.#operator.choose([...zones.keys()]);
    this.#trace.push(`${host} is ${cordonedHosts.has(host) ? 'back' : 'cordoned'}`);
    if (!cordonedHosts.delete(host)) cordonedHosts.add(host);
  }

  /** All processes end at the same time. Their nodes return one after the other, in any order. */
  #failPower(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods().map(({ metadata }) => metadata.name);
    this.#trace.push('all nodes lose their power');
    for (const pod of pods) kubernetes.breakPod(pod);
    kubernetes.copies.losePower(this.#random);
    this.#returning.push(...pods);
  }

  /** One node has its power again. */
  #returnNode(): void {
    const { kubernetes } = this.#world;
    const node = this.#operator.choose(this.#returning);
    this.#returning.splice(this.#returning.indexOf(node), 1);
    this.#trace.push(`${node} returns`);
    kubernetes.broken.delete(node);
    kubernetes.restartContainer(node);
  }

  /** Only one node fails at a time, and only if others have all of its data. */
  #failNode(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods();
    if (pods.some(({ metadata }) => metadata.deletionTimestamp !== undefined)) return;
    if (this.#returning.length > 0) return;
    const pod = this.#operator.choose(pods.map(({ metadata }) => metadata.name));
    if (kubernetes.broken.size > 0) {
      this.#trace.push('the broken node recovers');
      kubernetes.broken.clear();
      return;
    }
    if (pod === undefined || this.#onlyCopies(pod).length > 0 || !this.#areAllInSync()) return;
    this.#causeFailure(pod, this.#operator.choose(['breaks', 'restarts', 'vanishes'] as const));
  }

  /** Pauses two nodes. During their pause, another node fails if a living process has all of its data. */
  #pauseOrFailNodes(): void {
    const { kubernetes } = this.#world;
    const pods = this.#pods().map(({ metadata }) => metadata);
    if (pods.some(({ deletionTimestamp }) => deletionTimestamp !== undefined)) return;
    if (this.#returning.length > 0) return;
    const chooseRunning = () =>
      this.#operator.choose(pods.filter(({ name }) => !kubernetes.broken.has(name)))?.name;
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
    this.#causeFailure(pod, this.#operator.choose(['restarts', 'vanishes'] as const));
  }

  #causeFailure(pod: string, kind: 'breaks' | 'restarts' | 'vanishes'): void {
    const { kubernetes } = this.#world;
    this.#trace.push(`${pod} ${kind}`);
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
}

/** Returns the number of a shard from the name of its Lease. */
function numberOf({ metadata }: KubernetesObject): number {
  return shardOfLeaseName('demo', metadata.name) ?? Number.NaN;
}
