/**
 * Stops and starts a cluster with volumes, with late nodes, restored or deleted Leases, a wrong Secret, and bad volumes.
 * No shard must lose a write that a good volume of a member has, except within `known-limits.ts`. Each one must get a
 * leader again, if a person follows the conditions.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { unreachable } from '@r-db/proto/unreachable.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations } from '../object-names.ts';
import { claimOfNode, nodeOfClaim } from '../specs/volumes.ts';
import { defaultSpec, type World, type WorldApi } from '../testing/world.ts';
import { FaultyOperator, type SimulatedRun, Violation } from './faulty-operator.ts';
import { collectLossFacts, findKnownLimit, type LeaseFault } from './known-limits.ts';
import { type Ending, type OutagePlan, type OutageStep, planOutage } from './outage-plan.ts';
import { simulationLimits } from './simulation-limits.ts';
import { type BadVolume, nodeNames, StoredNodes, shards } from './stored-nodes.ts';

const { Lease, PersistentVolumeClaim, Pod, Secret } = resourceTypes;
const deletedHost = 'deleted-host';
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

/** The same seed gives the same run. A violation ends with a plan in which each step is necessary. */
export async function simulateOutages(seed: number, makePlan = planOutage): Promise<SimulatedRun> {
  let plan = makePlan(seed);
  let run = await runOutage(plan);
  if (run.violation === undefined) return run;
  for (let index = plan.steps.length - 1; index >= 0; index--) {
    const shorter = { ...plan, steps: plan.steps.toSpliced(index, 1) };
    const next = await runOutage(shorter);
    if (next.violation === undefined) continue;
    [plan, run, index] = [shorter, next, shorter.steps.length];
  }
  return { ...run, violation: `${run.violation}, after ${JSON.stringify(plan)}` };
}

export async function runOutage(plan: OutagePlan): Promise<SimulatedRun> {
  const operator = new FaultyOperator(plan.seed);
  const outage = new Outage(operator, plan);
  const run = await operator.judgeScenario(() => outage.followPlan());
  const { limit } = outage;
  return limit === undefined ? run : { ...run, violation: undefined, limit };
}

class Outage {
  limit: string | undefined;
  readonly #operator: FaultyOperator;
  readonly #world: World<WorldApi>;
  readonly #nodes: StoredNodes;
  readonly #plan: OutagePlan;
  #savedLeases: readonly KubernetesObject[] = [];
  #leases: LeaseFault = 'none';
  #silentUntilMs = 0;
  #secretRepair: { readonly atMs: number; readonly data: KubernetesObject['data'] } | undefined;
  #reportsEnds = true;
  /** The nodes that have had a bad volume. */
  readonly #spoiled = new Set<string>();
  #shown = { reason: undefined as string | undefined, sinceMs: 0 };

  constructor(operator: FaultyOperator, plan: OutagePlan) {
    const { world } = operator;
    [this.#operator, this.#world, this.#plan] = [operator, world, plan];
    this.#nodes = new StoredNodes(world);
    operator.hasFaults = false;
    for (const [host] of nodeNames.entries()) {
      world.kubernetes.zones.set(`host-${host}`, `z${host + 1}`);
    }
    world.kubernetes.cordonedHosts.add(deletedHost);
    operator.objects.onChange(({ resource, before, after }) => {
      if (before === undefined || after !== undefined) return;
      if (resource === PersistentVolumeClaim) {
        const node = nodeOfClaim(before.metadata.name);
        this.#nodes.badVolumes.delete(node);
        world.kubernetes.volumeHosts.delete(node);
      }
      if (resource === Pod && this.#reportsEnds) {
        world.tools.history.recordEndedPod(before.metadata.uid ?? '');
      }
    });
  }

  async followPlan(): Promise<void> {
    const { nodes, copies: replicationFactor, totalLoss, steps } = this.#plan;
    const failover = { ...defaultSpec.failover, totalLoss };
    this.#world.create({ nodes, shards: shards.length, replicationFactor, failover, persistence });
    await this.#awaitLeaders();
    this.#savedLeases = this.#listShardLeases();
    for (const step of steps) {
      this.#operator.trace.push(`step: ${step.join(' ')}`);
      await this.#applyStep(step);
    }
    // A crash loop causes writes forever, so a faulty operator would crash before the end of each long wait.
    if (this.#spoiled.size > 0) this.#operator.hasFaults = false;
    await this.#applyStep(['wake']);
    await this.#awaitLeaders();
  }

  async #applyStep(step: OutageStep): Promise<void> {
    const world = this.#world;
    const { nodes, replicationFactor } = world.cluster.spec;
    switch (step[0]) {
      case 'wait':
        return await this.#passTime(step[1] * 1_000, () => false);
      case 'nodes':
        return world.editSpec({ nodes: Math.max(step[1], replicationFactor) });
      case 'copies':
        return world.editSpec({ replicationFactor: Math.min(step[1], nodes) });
      case 'hibernate':
      case 'wake':
        return world.editSpec({ hibernate: step[0] === 'hibernate' });
      case 'end':
        return this.#endNodes(step[1], step[2] === 'all' ? nodeNames : [`demo-${step[2]}`]);
      case 'power-failure':
        this.#endNodes('crashed', nodeNames);
        return world.kubernetes.copies.losePower(this.#operator.random);
      case 'late':
      case 'slow':
        this.#nodes.nextStarts.set(`demo-${step[1]}`, { kind: step[0], delayMs: step[2] * 1_000 });
        return;
      case 'damage':
        return this.#spoilVolume(`demo-${step[1]}`, {
          kind: 'damaged',
          backOffMs: step[2] * 1_000,
        });
      case 'delete-host':
        return this.#spoilVolume(`demo-${step[1]}`, { kind: 'without host' });
      case 'delete-volume':
        return this.#deleteVolume(`demo-${step[1]}`);
      case 'restore-leases':
        return this.#restoreLeases();
      case 'delete-leases':
        return this.#deleteLeases();
      case 'wrong-secret':
        return this.#changeSecret(step[1] * 1_000);
      case 'silence':
        this.#silentUntilMs = world.nowMs() + step[1] * 1_000;
        return;
      case 'restart-operator':
        return this.#operator.restart();
      case 'faulty-api':
        this.#operator.hasFaults = true;
        return;
      default:
        unreachable(step);
    }
  }

  async #awaitLeaders(): Promise<void> {
    const world = this.#world;
    const isDone = (): boolean =>
      shards.every((shard) => this.#nodes.isLed(shard)) &&
      this.#nodes.areAllUp() &&
      !world.list(Pod).some(({ metadata }) => this.#nodes.badVolumes.has(metadata.name)) &&
      world.reasonOf('Ready') === 'Ready';
    await this.#passTime(simulationLimits.outageEndMs, isDone);
    if (isDone()) return;
    const [ready, degraded] = ['Ready', 'Degraded'].map((type) => world.condition(type)?.message);
    throw new Violation(`not settled: ${ready}; ${degraded}`);
  }

  /** The intervals grow while nothing changes, so that long waits cost little. */
  async #passTime(forMs: number, isDone: () => boolean): Promise<void> {
    const world = this.#world;
    const endMs = world.nowMs() + forMs;
    let stepMs: number = simulationLimits.outageStepMs;
    do {
      const before = this.#describeState();
      this.#nodes.updateAnswers({ isReachable: world.nowMs() >= this.#silentUntilMs });
      await this.#operator.reconcile();
      this.#followAdvice();
      this.#runNodes();
      const after = this.#describeState();
      if (after !== before) this.#operator.trace.push(`${world.offsetMs / 1_000} s: ${after}`);
      stepMs =
        after === before
          ? Math.min(2 * stepMs, limits.copiesMs / 2)
          : simulationLimits.outageStepMs;
      const untilMs = Math.min(endMs, this.#nodes.findNextStartMs());
      world.offsetMs += Math.min(stepMs, untilMs - world.nowMs());
    } while (world.nowMs() < endMs && !isDone());
  }

  #runNodes(): void {
    const outage = { world: this.#world, nodes: this.#nodes, leases: this.#leases };
    const before = shards.map((shard) => collectLossFacts(shard, outage));
    this.#nodes.act();
    const [loss] = this.#world.kubernetes.copies.losses;
    if (loss === undefined) return;
    const facts = before.find((_, shard) => loss.startsWith(`shard ${shard} `));
    this.limit = facts && findKnownLimit(facts);
    throw new Violation(loss);
  }

  /** A person follows the runbook: first all pods must run, and then the conditions name the repair. */
  #followAdvice(): void {
    const world = this.#world;
    if (this.#secretRepair !== undefined && world.nowMs() >= this.#secretRepair.atMs) {
      const { data } = this.#secretRepair;
      this.#operator.trace.push('a person repairs the Secret');
      world.edit(Secret, 'demo-peers', (secret) => ({ ...secret, data }));
      [this.#secretRepair, this.#nodes.canStart] = [undefined, true];
    }
    const { reason, message = '' } = world.condition('Degraded') ?? {};
    if (reason !== this.#shown.reason) this.#shown = { reason, sinceMs: world.nowMs() };
    if (world.nowMs() - this.#shown.sinceMs < simulationLimits.reactionMs) return;
    for (const [, node = ''] of message.matchAll(/delete pvc \S+ .*? delete pod (\S+)/g)) {
      // The condition can be older than the last repair.
      if (!this.#spoiled.has(node)) throw new Violation(`wrong advice: ${message}`);
      if (this.#nodes.badVolumes.has(node)) this.#deleteVolume(node);
    }
    if (!this.#nodes.areAllUp()) return;
    const isReported = (node: string) =>
      world.answers.has(node) || this.#nodes.badVolumes.has(node);
    if (!world.list(Pod).every(({ metadata }) => isReported(metadata.name))) return;
    if (reason === 'LeasesOutdated') this.#deleteLeases();
    // No condition can know that all volumes are lost for good.
    const pods = world.list(Pod).map(({ metadata }) => metadata.name);
    if (pods.every((node) => this.#nodes.badVolumes.has(node))) this.#deleteVolume(pods[0] ?? '');
    const awaited = this.#nodes.badVolumes.size > 0 ? world.condition('Progressing')?.message : '';
    const advice = `${message}\n${awaited}`;
    const [, held] = /accept-data-loss=(\S+)/.exec(advice) ?? [];
    if (held === undefined) return;
    this.#operator.trace.push(`a person follows this advice: ${advice}`);
    world.annotate({ ...world.cluster.metadata.annotations, [annotations.acceptDataLoss]: held });
  }

  #endNodes(how: Ending, nodes: readonly string[]): void {
    this.#reportsEnds = how !== 'vanished';
    for (const node of nodes) this.#nodes.endProcess(node, how);
    this.#reportsEnds = true;
  }

  #spoilVolume(node: string, volume: BadVolume): void {
    const { kubernetes } = this.#world;
    if (this.#world.find(PersistentVolumeClaim, claimOfNode(node)) === undefined) return;
    if (this.#nodes.badVolumes.has(node)) return;
    this.#nodes.badVolumes.set(node, volume);
    this.#spoiled.add(node);
    kubernetes.copies.loseVolume(node);
    if (volume.kind === 'without host') kubernetes.volumeHosts.set(node, deletedHost);
    this.#endNodes(volume.kind === 'damaged' ? 'crashed' : 'vanished', [node]);
  }

  #deleteVolume(node: string): void {
    const claim = this.#world.find(PersistentVolumeClaim, claimOfNode(node));
    if (claim === undefined) return;
    this.#world.kubernetes.copies.loseVolume(node);
    this.#endNodes('deleted', [node]);
    this.#operator.objects.delete(PersistentVolumeClaim, claim as never);
  }

  #restoreLeases(): void {
    for (const { metadata, spec } of this.#savedLeases) {
      if (this.#world.find(Lease, metadata.name) === undefined) continue;
      this.#leases = 'restored';
      this.#world.edit(Lease, metadata.name, (lease) => ({
        ...{ ...lease, spec },
        metadata: { ...lease.metadata, annotations: metadata.annotations },
      }));
    }
  }

  #deleteLeases(): void {
    this.#operator.trace.push('the shard Leases are deleted');
    this.#leases = this.#leases.startsWith('restored') ? 'restored and deleted' : 'deleted';
    for (const lease of this.#listShardLeases()) {
      this.#operator.objects.delete(Lease, lease as never);
    }
  }

  #changeSecret(forMs: number): void {
    const world = this.#world;
    const { data } = this.#secretRepair ?? world.get(Secret, 'demo-peers');
    [this.#secretRepair, this.#nodes.canStart] = [{ atMs: world.nowMs() + forMs, data }, false];
    const wrong = { ...data, RDB_HASH_SEED: btoa('ee'.repeat(8)) };
    world.edit(Secret, 'demo-peers', (secret) => ({ ...secret, data: wrong }));
  }

  #listShardLeases(): KubernetesObject[] {
    return shards.flatMap((shard) => this.#world.find(Lease, `demo-shard-${shard}`) ?? []);
  }

  #describeState(): string {
    const leases = shards.map((shard) => {
      const { epoch, inSync, recoverFrom } = this.#nodes.readLease(shard) ?? {};
      if (inSync === undefined) return 'no Lease';
      const source = recoverFrom === undefined ? '' : ` from ${recoverFrom.node}`;
      return `epoch ${epoch} [${inSync.map(({ node }) => node)}]${source}`;
    });
    const { broken } = this.#world.kubernetes;
    const pods = this.#world.list(Pod).map(({ metadata: { name } }) => name);
    const shown = pods.sort().map((name) => (broken.has(name) ? `(${name})` : name));
    return `${leases.join('; ')}; pods ${shown}; ${this.#world.reasonOf('Degraded')}`;
  }
}
