/**
 * Drains hosts while the operator rolls pods and changes their number. The operator can be away, and shard
 * Leases can be deleted. No node fails, so only the disruption budget and the operator decide which pods go.
 */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import {
  listHolders,
  type Member,
  type ShardLeaseContent,
  sameMember,
  shardOfLeaseName,
} from '@r-db/proto/leases.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import { FakeBudget } from '../testing/fake-budget.ts';
import type { World, WorldApi } from '../testing/world.ts';
import { FaultyOperator, type SimulatedRun, Violation } from './faulty-operator.ts';
import { simulationLimits } from './simulation-limits.ts';

const { Lease, Pod } = resourceTypes;

export async function simulateDrains(seed: number): Promise<SimulatedRun> {
  const operator = new FaultyOperator(seed);
  const run = new DrainRun(operator);
  return await operator.judgeScenario(async () => {
    await run.createCluster();
    await run.disturb();
    await run.repair();
  });
}

class DrainRun {
  readonly #operator: FaultyOperator;
  readonly #world: World<WorldApi>;
  readonly #budget: FakeBudget;
  /** The last content of each shard Lease. The nodes still know it after its deletion. */
  readonly #shards = new Map<number, ShardLeaseContent>();
  #isOperatorAway = false;

  constructor(operator: FaultyOperator) {
    this.#operator = operator;
    this.#world = operator.world;
    this.#budget = new FakeBudget(operator);
    this.#world.kubernetes.awaitsCopies = true;
    operator.objects.onChange(({ resource, after }) => {
      if (resource.kind !== 'Lease' || after === undefined) return;
      const shard = shardOfLeaseName('demo', after.metadata.name);
      if (shard === undefined) return;
      const parsed = parsedShardLease(after as unknown as KubernetesObject).content;
      if (parsed.ok) this.#shards.set(shard, parsed.content);
    });
  }

  async createCluster(): Promise<void> {
    const replicationFactor = this.#operator.choose([2, 3]);
    const nodes = replicationFactor + this.#operator.choose([0, 1, 2]);
    this.#operator.trace.push(`${nodes} nodes, ${replicationFactor} copies`);
    this.#world.create({ nodes, shards: 6, replicationFactor });
    await this.#runUntilStable();
  }

  async disturb(): Promise<void> {
    this.#operator.hasFaults = true;
    for (let step = 0; step < simulationLimits.drainSteps; step++) {
      this.#world.offsetMs += this.#operator.random() * simulationLimits.drainStepMsMax;
      await this.#act(this.#operator.random());
      this.#checkCopies();
    }
  }

  async repair(): Promise<void> {
    this.#operator.trace.push('the drains end');
    this.#world.kubernetes.cordonedHosts.clear();
    await this.#runUntilStable();
  }

  async #act(chance: number): Promise<void> {
    if (chance < 0.3) {
      if (!this.#isOperatorAway) await this.#reconcile();
    } else if (chance < 0.6) this.#world.kubernetes.act();
    else if (chance < 0.85) this.#evictPod();
    else if (chance < 0.91) this.#toggleCordon();
    else if (chance < 0.96) this.#editSpec();
    else if (chance < 0.99) this.#toggleOperator();
    else this.#deleteLeases();
  }

  async #runUntilStable(): Promise<void> {
    const world = this.#world;
    this.#operator.hasFaults = false;
    for (let round = 0; round < simulationLimits.settleRounds; round++) {
      const before = this.#operator.objects.version;
      await this.#reconcile();
      world.kubernetes.act();
      world.offsetMs += simulationLimits.stepMsMax;
      const isStable = world.reasonOf('Ready') === 'Ready' && this.#budget.countAllowed() === 1;
      if (isStable && this.#operator.objects.version === before) return;
      this.#checkCopies();
    }
    const messages = ['Ready', 'Evictable'].map((type) => world.condition(type)?.message);
    throw new Violation(`not settled: ${messages.join('. ')}`);
  }

  async #reconcile(): Promise<void> {
    const world = this.#world;
    const deleted = [...this.#shards].filter(
      ([shard]) => !world.find(Lease, `demo-shard-${shard}`),
    );
    world.answers.clear();
    for (const { metadata } of deleted.length > 0 ? world.list(Pod) : []) {
      const self = world.kubernetes.lastMemberOf(metadata.name);
      if (self === undefined || !world.kubernetes.isAlive(self)) continue;
      const replicas = deleted.map(([shard, content]) => describeReplica(shard, content, self));
      world.answers.set(self.node, { ...world.answerOf(self.node, replicas), ...self });
    }
    await this.#operator.reconcile();
  }

  #checkCopies(): void {
    for (const [shard, content] of this.#shards) {
      const holders = listHolders(content);
      const isGone =
        holders.length > 0 && !holders.some((one) => this.#world.kubernetes.keepsCopy(one));
      if (isGone || content.generation > 1) throw new Violation(`shard ${shard} has lost its data`);
    }
  }

  /** A drain evicts the pods of cordoned hosts. Other tools, such as a descheduler, evict any pod. */
  #evictPod(): void {
    const { kubernetes } = this.#world;
    const mayEvictAny = this.#operator.random() < 0.3;
    const pods = this.#world
      .list(Pod)
      .filter(({ spec }) => mayEvictAny || kubernetes.cordonedHosts.has(String(spec?.['nodeName'])))
      .filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    if (pods.length === 0) return;
    const { name } = this.#operator.choose(pods).metadata;
    if (!this.#budget.allowsEviction(name)) return;
    this.#operator.trace.push(`${name} is evicted`);
    kubernetes.deletePod(name);
  }

  #toggleCordon(): void {
    const { cordonedHosts, zones } = this.#world.kubernetes;
    const host = this.#operator.choose([...zones.keys()]);
    this.#operator.trace.push(`${host} is ${cordonedHosts.has(host) ? 'back' : 'cordoned'}`);
    if (!cordonedHosts.delete(host)) cordonedHosts.add(host);
  }

  #editSpec(): void {
    const nodes = this.#world.cluster.spec.replicationFactor + this.#operator.choose([0, 1, 2]);
    const image = `rdb.dev/r-db:${this.#operator.trace.length}`;
    const change = this.#operator.choose([{ nodes }, { image }]);
    this.#operator.trace.push(`spec: ${JSON.stringify(change)}`);
    this.#world.editSpec(change);
  }

  #toggleOperator(): void {
    this.#isOperatorAway = !this.#isOperatorAway;
    if (this.#isOperatorAway) this.#operator.trace.push('the operator is away');
    else this.#operator.restart();
  }

  #deleteLeases(): void {
    const shards = [...this.#shards.keys()];
    const chosen = this.#operator.choose([shards, [this.#operator.choose(shards)]]);
    this.#operator.trace.push(`the Leases of shards ${chosen.join(', ')} are deleted`);
    for (const shard of chosen) {
      const lease = this.#operator.objects.get(Lease, 'default', `demo-shard-${shard}`);
      if (lease !== undefined) this.#operator.objects.delete(Lease, lease);
    }
  }
}

/** Returns the report of a node about a shard whose Lease was deleted. */
function describeReplica(shard: number, content: ShardLeaseContent, self: Member): ReplicaState {
  const { epoch, generation, revision, inSync, leader } = content;
  const hasCopy = listHolders(content).some((one) => sameMember(one, self));
  const common = { shard, leading: sameMember(leader, self), leaseLost: true, lastSequence: 0 };
  return hasCopy
    ? { ...common, epoch, generation, lastEpoch: epoch, revision, inSync }
    : { ...common, epoch: 0, generation: 0, lastEpoch: 0, revision: 0, inSync: [] };
}
