/**
 * One run of the simulation. Clients and random faults run on a cluster. Then the faults end, the
 * cluster must come to rest, and the checkers examine the results.
 */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import type { BreakableRule } from '../replication/core/rules.ts';
import { findMissingRepair, unrest } from './cluster-rest.ts';
import { watchMoments } from './moments.ts';
import type { Profile } from './profile.ts';
import { type ProfileName, profiles } from './profiles.ts';
import { Clients } from './simulated-clients.ts';
import { Cluster } from './simulated-cluster.ts';
import { type FaultContext, type FaultName, faults } from './simulated-faults.ts';
import { Operator } from './simulated-operator.ts';
import { pick, Violation, type World } from './simulation-world.ts';
import { startSteadyWrites } from './steady-writes.ts';
import { VirtualClock } from './virtual-clock.ts';

export interface RunOptions {
  readonly seed: number;
  readonly profile?: ProfileName | undefined;
  readonly broken?: BreakableRule | undefined;
  /** Replaces the minimum of the profile, as far as its smallest assignment allows. */
  readonly minInSync?: number | undefined;
  /** After the faults, all replicas must get in sync while clients still write. */
  readonly hasSteadyWrites?: boolean;
  readonly traced?: boolean;
}

export interface RunResult {
  readonly violation: Violation | undefined;
  readonly profile: ProfileName;
  readonly operations: number;
  /** Shards that lost their whole in-sync set, and so their data. */
  readonly lost: number;
  readonly epochs: number;
  readonly trace: readonly string[];
}

const promiseMs = 1_000;
const stepMs = 100;
const reconcileMs = 400;
/** Every profile has these faults unless it overrides them. Any follower can be full. */
const always: Profile['faults'] = { memory: 0.01 };
/**
 * Longest time until a cluster is at rest after the faults. It includes late requests, back-off,
 * snapshots and promises.
 */
const settleMs = 12_000;

export async function simulate({
  seed,
  broken,
  traced = false,
  ...given
}: RunOptions): Promise<RunResult> {
  const random = seededRandom(seed);
  const names = Object.keys(profiles) as ProfileName[];
  const drawn = pick(names, random) ?? 'general';
  const name = given.profile ?? drawn;
  const clock = new VirtualClock();
  const trace: string[] = [];
  const note = (line: () => string) => {
    if (traced) trace.push(`${clock.nowMs.toFixed(2).padStart(10)} ${line()}`);
  };
  const profile: Profile = profiles[name];
  const minInSync =
    given.minInSync === undefined
      ? profile.minInSync
      : Math.min(given.minInSync, ...profile.assigned);
  const run = new Run({ clock, random, broken, note }, { ...profile, minInSync });
  await run.run(given);
  const { cluster, clients } = run;
  return {
    violation: cluster.failure,
    profile: name,
    operations: clients.done,
    lost: cluster.lost,
    epochs: cluster.checkers.reduce((sum, { epochs }) => sum + epochs, 0),
    trace,
  };
}

class Run {
  readonly cluster: Cluster;
  readonly clients: Clients;
  readonly #operator: Operator;
  readonly #profile: Profile;
  readonly #faults: readonly (readonly [FaultName, number])[];
  readonly #context: FaultContext;
  #faulty = false;

  constructor(world: World, profile: Profile) {
    this.#profile = profile;
    this.cluster = new Cluster(world, { ...profile, promiseMs, ratesApart: 0.04 });
    this.clients = new Clients(this.cluster, profile);
    this.#operator = new Operator(this.cluster);
    this.#faults = Object.entries({ ...always, ...profile.faults }) as [FaultName, number][];
    this.#context = { ...profile, cluster: this.cluster, operator: this.#operator };
    watchMoments(this.cluster, profile, () => this.#faulty);
  }

  async run({ hasSteadyWrites }: Pick<RunOptions, 'hasSteadyWrites'>): Promise<void> {
    const { cluster, clients } = this;
    for (const node of cluster.names) cluster.start(node);
    this.#reconcile();
    await this.#pass(600);
    clients.start();
    this.#setFaults();
    for (let step = 0; step < this.#profile.steps && cluster.failure === undefined; step++) {
      await this.#pass(stepMs * 2 * cluster.world.random());
      this.#fault();
    }
    clients.stop();
    this.#makePeace();
    const unrepaired = hasSteadyWrites ? await this.#repairUnderWrites() : undefined;
    const restless = unrepaired ?? (await this.#waitWhile(unrest));
    // These reads find lost writes.
    clients.readAll();
    await this.#pass(100);
    cluster.guarded(() => {
      for (const checker of cluster.checkers) checker.checkHistories();
      if (restless !== undefined) throw new Violation('progress', restless);
    });
  }

  async #pass(byMs: number): Promise<void> {
    const { clock } = this.cluster.world;
    const endMs = clock.nowMs + byMs;
    // Short parts, so that a failure ends the run soon.
    while (clock.nowMs < endMs && this.cluster.failure === undefined) {
      await clock.runUntil(Math.min(endMs, clock.nowMs + 50));
    }
  }

  #reconcile(): void {
    this.cluster.guarded(() => this.#operator.reconcile());
    this.cluster.world.clock.after(reconcileMs, () => this.#reconcile());
  }

  #setFaults(): void {
    const { store, network } = this.cluster;
    const { lost, late, lateOf, busy, storeMs, watchMs, loss, doubled, slow, delayMs } =
      this.#profile;
    Object.assign(store.faults, { lost, late, lateOf, busy, latencyMs: storeMs, watchMs });
    Object.assign(network.faults, { lost: loss, doubled, slow, delayMs });
    this.#faulty = true;
  }

  #fault(): void {
    const { cluster } = this;
    const { random } = cluster.world;
    for (const [name, chance] of this.#faults) {
      if (random() >= chance) continue;
      const process = pick(cluster.processes, random);
      if (process === undefined) return;
      cluster.world.note(() => `fault: ${name}`);
      cluster.guarded(() => faults[name](this.#context, process));
    }
  }

  #makePeace(): void {
    const { cluster } = this;
    cluster.world.note(() => 'peace');
    this.#faulty = false;
    cluster.network.heal();
    Object.assign(cluster.network.faults, { lost: 0, doubled: 0, slow: 0 });
    Object.assign(cluster.store.faults, {
      outage: 'none',
      lost: 0,
      late: 0,
      lateOf: {},
      busy: 0,
      watchMs: 20,
    });
    cluster.endOrphans();
    for (const process of cluster.processes) {
      process.full = false;
      process.resume();
    }
    for (const node of cluster.names) {
      cluster.volumes?.repairDisk(node);
      if (cluster.process(node) === undefined) cluster.start(node);
    }
  }

  async #repairUnderWrites(): Promise<string | undefined> {
    using _writes = startSteadyWrites(this.cluster);
    const reason = await this.#waitWhile(findMissingRepair);
    return reason && `under steady writes, ${reason}`;
  }

  /** Returns the reason that still applies after `settleMs`, or undefined if none applied earlier. */
  async #waitWhile(findReason: typeof unrest): Promise<string | undefined> {
    const { cluster } = this;
    await this.#pass(500);
    for (let waitedMs = 0; cluster.failure === undefined; waitedMs += 100) {
      let reason: string | undefined;
      cluster.guarded(() => {
        reason = findReason(cluster);
      });
      if (reason === undefined || waitedMs >= settleMs) return reason;
      await this.#pass(100);
    }
    return undefined;
  }
}
