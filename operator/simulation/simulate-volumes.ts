/**
 * Runs a cluster with volumes through its whole life, at random: it hibernates, changes its size, loses Leases, and is
 * deleted and restored. No volume fails, so the operator must lose no write, and must not touch a claim of others.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationOf } from '../kubernetes-objects.ts';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { claimOfNode } from '../specs/volumes.ts';
import { defaultSpec, type SpecChange, type World, type WorldApi } from '../testing/world.ts';
import { FaultyOperator, type SimulatedRun, Violation } from './faulty-operator.ts';
import { simulationLimits } from './simulation-limits.ts';

const { Lease, PersistentVolumeClaim, Pod, RDbCluster } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const nodesMax = 5;
/** Another application can have a claim with the name of this node's one. */
const lastNode = `demo-${nodesMax - 1}`;

/** The same seed gives the same run. */
export async function simulateVolumes(seed: number): Promise<SimulatedRun> {
  const operator = new FaultyOperator(seed);
  const run = new VolumeRun(operator);
  return await operator.judgeScenario(async () => {
    run.createCluster();
    await run.settle();
    await run.disturb();
    await run.settle();
  });
}

class VolumeRun {
  readonly #operator: FaultyOperator;
  readonly #world: World<WorldApi>;
  readonly #hasForeignClaim: boolean;

  constructor(operator: FaultyOperator) {
    this.#operator = operator;
    this.#world = operator.world;
    this.#hasForeignClaim = operator.random() < 0.25;
    for (let host = 3; host < nodesMax; host++) {
      this.#world.kubernetes.zones.set(`host-${host}`, `z${host + 1}`);
    }
    // All pods end normally here, and the operator's watch shows that.
    operator.objects.onChange(({ resource, before, after }) => {
      if (resource !== Pod || after !== undefined) return;
      this.#world.tools.history.recordEndedPod(before?.metadata.uid ?? '');
    });
  }

  createCluster(): void {
    const operator = this.#operator;
    if (this.#hasForeignClaim) {
      const claim = { metadata: { name: claimOfNode(lastNode) }, spec: {} };
      operator.objects.create(PersistentVolumeClaim, 'default', claim);
      // The node refuses the volume.
      this.#world.kubernetes.broken.add(lastNode);
    }
    const replicationFactor = operator.choose([1, 2, 3]);
    const nodes = replicationFactor + operator.choose([0, 1]);
    const totalLoss = operator.choose(['Hold', 'Reset'] as const);
    const failover = { ...defaultSpec.failover, totalLoss };
    this.#create({ nodes, replicationFactor, failover, persistence });
  }

  async disturb(): Promise<void> {
    const operator = this.#operator;
    operator.hasFaults = true;
    for (let step = 0; step < simulationLimits.volumeSteps; step++) {
      this.#world.offsetMs += operator.random() * simulationLimits.stepMsMax;
      await this.#act(operator.random());
      this.#checkData();
    }
  }

  /** The cluster must wake up, and reach the size of its spec. */
  async settle(): Promise<void> {
    const world = this.#world;
    this.#operator.hasFaults = false;
    const nodes = Math.min(world.cluster.spec.nodes, nodesMax - Number(this.#hasForeignClaim));
    this.#edit({ hibernate: false, nodes });
    for (let round = 0; round < simulationLimits.volumeRounds; round++) {
      await this.#operator.reconcile();
      if (this.#isSettled()) return;
      this.#runKubernetes();
      this.#followAdvice();
      this.#checkData();
      world.offsetMs += simulationLimits.stepMsMax;
    }
    const { reason, message } = world.condition('Ready') ?? {};
    throw new Violation(`not settled: Ready has the reason ${reason}: ${message}`);
  }

  async #act(chance: number): Promise<void> {
    const operator = this.#operator;
    const { nodes, replicationFactor, hibernate = false } = this.#world.cluster.spec;
    if (chance < 0.42) await operator.reconcile();
    else if (chance < 0.78) this.#runKubernetes();
    else if (chance < 0.83) this.#followAdvice();
    else if (chance < 0.87) this.#edit({ hibernate: !hibernate });
    else if (chance < 0.91) this.#edit({ nodes: this.#chooseNodes(replicationFactor) });
    else if (chance < 0.92) this.#edit({ replicationFactor: this.#chooseFactor(nodes) });
    else if (chance < 0.94) operator.restart();
    else if (chance < 0.95) await operator.reconcileOld();
    else if (chance < 0.985) this.#deleteLeases();
    else this.#recreateCluster();
  }

  #runKubernetes(): void {
    this.#operator.trace.push('Kubernetes and the nodes act');
    this.#collectGarbage();
    this.#world.kubernetes.act();
  }

  /** An operator with old caches can create objects for a deleted cluster. */
  #collectGarbage(): void {
    const { objects } = this.#operator;
    const { uid } = this.#world.cluster.metadata;
    for (const resource of Object.values(resourceTypes)) {
      for (const object of objects.list(resource, 'default')) {
        const [owner] = object.metadata.ownerReferences ?? [];
        if (owner?.kind === RDbCluster.kind && owner.uid !== uid) objects.delete(resource, object);
      }
    }
  }

  #chooseNodes(least: number): number {
    return least + Math.floor(this.#operator.random() * (nodesMax - least + 1));
  }

  #chooseFactor(nodes: number): number {
    return Math.min(nodes, this.#operator.choose([1, 2, 3]));
  }

  #create(spec: Partial<RDbClusterSpec>): void {
    const { nodes, replicationFactor, hibernate } = spec;
    const totalLoss = spec.failover?.totalLoss;
    const shown = JSON.stringify({ nodes, replicationFactor, hibernate, totalLoss });
    this.#operator.trace.push(`a new cluster: ${shown}`);
    this.#world.create(spec);
  }

  #edit(change: SpecChange): void {
    this.#operator.trace.push(`spec: ${JSON.stringify(change)}`);
    this.#world.editSpec(change);
  }

  /** A cleanup removes Leases while no pod runs. */
  #deleteLeases(): void {
    // The operator would wait for the answer of the pod that never starts.
    if (this.#world.list(Pod).length > 0 || this.#hasForeignClaim) return;
    const part = this.#operator.choose(['-shard-', '-node-', 'demo-', '-shard-0']);
    this.#operator.trace.push(`the Leases with ${part} in their names are deleted`);
    for (const lease of this.#operator.objects.list(Lease, 'default')) {
      if (lease.metadata.name.includes(part)) this.#operator.objects.delete(Lease, lease);
    }
  }

  /** Claims from snapshots lack the annotation, and sometimes the labels. */
  #recreateCluster(): void {
    // An adoption takes all claims with the names of its nodes.
    if (this.#hasForeignClaim) return;
    const operator = this.#operator;
    const world = this.#world;
    const { spec } = world.cluster;
    const lost = operator.choose([{}, { annotations: {} }, { annotations: {}, labels: {} }]);
    operator.trace.push(`the cluster is deleted, and its claims get ${JSON.stringify(lost)}`);
    operator.objects.delete(RDbCluster, world.cluster as never);
    for (const { metadata } of world.list(Pod)) world.kubernetes.removePod(metadata.name);
    for (const { metadata } of world.list(PersistentVolumeClaim)) {
      world.edit(PersistentVolumeClaim, metadata.name, (claim) => ({
        ...claim,
        metadata: { ...claim.metadata, ...lost },
      }));
    }
    const nodes = this.#chooseNodes(spec.replicationFactor);
    this.#create({ ...spec, nodes, hibernate: operator.random() < 0.3 });
  }

  /** A person does what the condition names, to continue with the volumes. */
  #followAdvice(): void {
    const advice = this.#world.condition('Ready')?.message ?? '';
    const [, nodes] = /first raise nodes to (\d+)/.exec(advice) ?? [];
    const [, uid] = /adopt-volumes=(\S+)/.exec(advice) ?? [];
    const [, shards] = /accept-data-loss=(\S+)/.exec(advice) ?? [];
    if (nodes !== undefined) {
      this.#edit({ nodes: Math.max(Number(nodes), this.#world.cluster.spec.nodes) });
    }
    if (uid !== undefined) this.#annotate(annotations.adoptVolumes, uid);
    // An operator that has restarted can't know that the pods have ended. All volumes are there, so nothing gets lost.
    if (shards !== undefined) this.#annotate(annotations.acceptDataLoss, shards);
  }

  #annotate(name: string, value: string): void {
    this.#operator.trace.push(`annotation: ${name}=${value}`);
    this.#world.annotate({ ...this.#world.cluster.metadata.annotations, [name]: value });
  }

  #isSettled(): boolean {
    const world = this.#world;
    const isStable = world.reasonOf('Progressing') === 'Stable';
    const hasSize = world.list(Pod).length === world.cluster.spec.nodes;
    return isStable && hasSize && world.reasonOf('Ready') === 'Ready';
  }

  #checkData(): void {
    const [loss] = this.#world.kubernetes.copies.losses;
    if (loss !== undefined) throw new Violation(loss);
    if (!this.#hasForeignClaim) return;
    const claim = this.#world.find(PersistentVolumeClaim, claimOfNode(lastNode));
    if (claim === undefined || annotationOf(claim, annotations.clusterId) !== undefined) {
      throw new Violation('the operator has taken the claim of another application');
    }
  }
}
