import type { V1PodDisruptionBudgetSpec } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeObjects } from '@r-db/kubernetes/testing/fake-objects.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Pod } from '../kubernetes-objects.ts';
import type { View } from '../object-api.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import { MemoryClient } from '../simulation/memory-client.ts';
import { simulationLimits } from '../simulation/simulation-limits.ts';
import { World, type WorldApi } from '../testing/world.ts';
import { containerImage } from './node-image.ts';
import { isReady } from './pod-health.ts';

interface Drain {
  readonly from: number;
  readonly to: number;
  /** There are six shards, and each node has a budget of 1000 bytes. */
  readonly bytes: number;
  /** Ordinals of the pods whose hosts are cordoned. */
  readonly hosts: readonly number[];
  /** Pods that are not ready in the first rounds. */
  readonly unready?: readonly string[];
  /** The drain begins when the leaving pods have no shards any more. */
  readonly isLate?: true;
  readonly image?: string;
}

const roundMs = 10_000;
const dnsRounds = 4;
const image = 'rdb.dev/r-db:next';
const toOne = { from: 3, to: 1, bytes: 100, hosts: [0] };
const drains: Record<string, Drain> = {
  'the only staying pod': toOne,
  'a staying pod, if the other has too little room': { from: 4, to: 2, bytes: 250, hosts: [1] },
  'a pod while the leaving ones are empty': { ...toOne, isLate: true },
  'a pod while the leaving ones are not ready': { ...toOne, unready: ['demo-1', 'demo-2'] },
  'all hosts in a scale-in': { ...toOne, hosts: [0, 1, 2] },
  'all hosts': { from: 3, to: 3, bytes: 250, hosts: [0, 1, 2] },
  'all hosts with room on one pod': { from: 3, to: 3, bytes: 100, hosts: [0, 1, 2] },
  'two pods with room for one': { from: 3, to: 3, bytes: 250, hosts: [0, 1] },
  'a pod in a rollout with room for one': { from: 3, to: 3, bytes: 250, hosts: [0], image },
  'a leaving pod in a rollout': { ...toOne, hosts: [1], image },
};

describe('evictions with one copy', () => {
  for (const [name, drain] of Object.entries(drains)) {
    for (let seed = 0; seed < randomRuns(2); seed++) {
      it(`lose nothing in a drain of ${name}, seed ${seed}`, () => runDrain(drain, seed));
    }
  }

  const moves: Record<string, (world: World<WorldApi>) => void> = {
    drain: (world) => world.kubernetes.cordonedHosts.add('host-1'),
    'scale-in': (world) => world.editSpec({ nodes: 1 }),
  };
  for (const [name, startMove] of Object.entries(moves)) {
    for (const hasBegun of [false, true]) {
      it(`wait for a ready target in a ${hasBegun ? 'running' : 'new'} ${name}`, async () => {
        await using world = await startWorld({ from: 2, bytes: 100 });
        const { kubernetes } = world;
        const before = listLeaders(world);
        startMove(world);
        kubernetes.stuck.add('demo-0');
        for (let round = 0; hasBegun && round < 3; round++) await runRound(world);
        kubernetes.unresolved.add('demo-0');
        kubernetes.act();
        kubernetes.stuck.clear();
        for (let round = 0; round < 10; round++) await runRound(world);
        expect(listLeaders(world)).to.deep.equal(before);
        expect(listEvictable(world)).to.deep.equal([]);
        if (name === 'drain') {
          expect(world.condition('Evictable')?.message).to.contain('are ready: demo-0');
        }
        kubernetes.unresolved.clear();
        for (let round = 0; round < 10; round++) await runRound(world);
        expect(listHolders(world)).to.deep.equal(Array(6).fill('demo-0'));
      });
    }
  }

  for (const fault of ['not ready', 'cordoned']) {
    it(`keep the source of a finished copy whose target is ${fault}`, async () => {
      const rebalance = { maxConcurrentMoves: 6 };
      await using world = await startWorld({ from: 3, bytes: 100 }, { rebalance });
      world.kubernetes.cordonedHosts.add('host-1');
      while (listHolders(world).includes('demo-1')) await runRound(world);
      if (fault === 'cordoned') world.kubernetes.cordonedHosts.add('host-0');
      else world.kubernetes.breakPod('demo-0');
      await world.reconcile();
      expect(listEvictable(world).map(({ metadata }) => metadata.name)).to.deep.equal([]);
    });
  }

  it('never take the target of a finished copy while a rollout takes its source', async () => {
    const rebalance = { maxConcurrentMoves: 6 };
    await using world = await startWorld({ from: 2, bytes: 100 }, { rebalance });
    const isEnding = ({ metadata }: Pod) => metadata.deletionTimestamp !== undefined;
    world.editSpec({ image });
    // The first new pod gets all shards of the second one.
    while (!listPods(world).some((pod) => isReady(pod) && containerImage(pod.spec) === image)) {
      await runRound(world);
    }
    while (listHolders(world).length > 0) await runRound(world);
    const target = listPods(world).find(({ spec }) => containerImage(spec) === image);
    world.kubernetes.cordonedHosts.add(target?.spec?.nodeName ?? '');
    await world.reconcile();
    const going = [...listEvictable(world), ...listPods(world).filter(isEnding)];
    expect(going.map(({ metadata }) => metadata.name)).to.have.length.below(2);
    for (let round = 0; round < 30; round++) await runRound(world);
    expect(listPods(world).map(({ spec }) => containerImage(spec))).to.deep.equal([image, image]);
  });

  it('move no data to a pod that only an old cache shows as kept', async () => {
    await using world = await startWorld(toOne);
    world.editSpec({ nodes: 1 });
    while (usesLeavingPods(world)) await runRound(world);
    const old = world.get(resourceTypes.StatefulSet, 'demo');
    await world.reconcile();
    const view: View = {
      ...world.view,
      get: async (resource, key) =>
        resource.kind === 'StatefulSet' ? old : world.view.get(resource, key),
    };
    world.kubernetes.cordonedHosts.add('host-0');
    await world.reconcile({ view });
    expect(usesLeavingPods(world)).to.equal(false);
  });

  it('never recreate a pod that tolerates the cordon, and name it', async () => {
    const scheduling = { tolerations: [{ operator: 'Exists' }] };
    await using world = await startWorld({ from: 3, bytes: 250 }, { scheduling });
    const listUids = () => listPods(world).map(({ metadata }) => metadata.uid);
    const before = listUids();
    world.kubernetes.cordonedHosts.add('host-0').add('host-1');
    for (let round = 0; round < 20; round++) await runRound(world);
    expect(listUids()).to.have.members(before);
    expect(listEvictable(world).map(({ metadata }) => metadata.name)).to.deep.equal(['demo-0']);
    expect(world.condition('Evictable')?.message).to.contain('until demo-0 is recreated');
  });

  it('name the pod for which a scale-in pauses', async () => {
    await using world = await startWorld(toOne);
    world.kubernetes.cordonedHosts.add('host-0');
    world.editSpec({ nodes: 1 });
    for (let round = 0; round < 20; round++) await runRound(world);
    expect(listPods(world)).to.have.length(3);
    expect(world.condition('Progressing')?.message).to.contain('or uncordoned: demo-0');
  });

  it('give up only the drained pod if no data fits elsewhere', async () => {
    await using world = await startWorld({ from: 3, bytes: 400 });
    world.editSpec({ image });
    await world.settle();
    expect(listEvictable(world)).to.deep.equal([]);
    world.kubernetes.cordonedHosts.add('host-1');
    await world.settle();
    expect(listEvictable(world).map(({ metadata }) => metadata.name)).to.deep.equal(['demo-1']);
    expect(world.condition('Evictable')?.message).to.contain('the data is lost');
  });
});

async function runDrain(drain: Drain, seed: number): Promise<void> {
  await using world = await startWorld(drain);
  const { kubernetes } = world;
  const random = seededRandom(seed);
  const createdMs = new Map<string, number>();
  world.api.objects.onChange(({ resource, before, after }) => {
    if (resource.kind === 'Pod' && before === undefined && after !== undefined) {
      kubernetes.unresolved.add(after.metadata.name);
      createdMs.set(after.metadata.name, world.nowMs());
    }
    if (resource.kind !== 'Pod' || after !== undefined) return;
    expect(listHolders(world), 'nodes with only copies').not.to.include(before?.metadata.name);
  });
  world.editSpec({ nodes: drain.to, image: drain.image });
  for (let left = Math.floor(random() * 3); left > 0; left--) await runRound(world);
  while (drain.isLate && usesLeavingPods(world)) await runRound(world);
  const hosts = drain.hosts.map((ordinal) => `host-${ordinal}`);
  hosts.push(...hosts.splice(0, Math.floor(random() * hosts.length)));
  for (const host of hosts) kubernetes.cordonedHosts.add(host);
  for (const name of drain.unready ?? []) kubernetes.breakPod(name);
  const isDone = (pod: Pod) =>
    isReady(pod) && (drain.image === undefined || containerImage(pod.spec) === image);
  for (let round = 0; ; round++) {
    expect(round, 'rounds').to.be.below(120);
    if (round === 8) kubernetes.broken.clear();
    for (const [name, sinceMs] of createdMs) {
      if (world.nowMs() - sinceMs >= dnsRounds * roundMs) kubernetes.unresolved.delete(name);
    }
    await runRound(world);
    const early = listLeaders(world).filter((name) => kubernetes.unresolved.has(name));
    expect(early, 'leaders that are not ready').to.deep.equal([]);
    const pods = listPods(world);
    const left = hosts.filter((host) => pods.some(({ spec }) => spec?.nodeName === host));
    if (left.length === 0 && pods.length === drain.to && pods.every(isDone)) return;
    // Even seeds drain one host after the other. Odd ones evict any pod that the budget allows.
    const pod = listEvictable(world).find(
      ({ spec }) => seed % 2 === 1 || spec?.nodeName === left[0],
    );
    if (pod === undefined) continue;
    expect(listHolders(world), 'nodes with only copies').not.to.include(pod.metadata.name);
    kubernetes.deletePod(pod.metadata.name);
  }
}

async function startWorld({ from, bytes }: Pick<Drain, 'from' | 'bytes'>, spec = {}) {
  const objects = new FakeObjects();
  const world = new World({
    api: { objects, [Symbol.asyncDispose]: async () => {} },
    client: new MemoryClient({ objects, faultOf: () => undefined }),
    clockMs: () => simulationLimits.startMs,
  });
  objects.nowMs = () => world.nowMs();
  for (const host of [3, 4, 5]) world.kubernetes.zones.set(`host-${host}`, 'z1');
  world.kubernetes.graceMs = 2 * roundMs;
  world.budgetBytes = 1000;
  for (let shard = 0; shard < 6; shard++) world.loads.set(shard, { bytes });
  world.create({ nodes: from, ...spec });
  await world.settle();
  // Real pods have been ready for a long time when they are evicted.
  world.offsetMs += 3_600_000;
  return world;
}

async function runRound(world: World<WorldApi>): Promise<void> {
  world.offsetMs += roundMs;
  await world.reconcile();
  world.kubernetes.act();
}

const listPods = (world: World<WorldApi>) => world.list(resourceTypes.Pod) as Pod[];

function listShards(world: World<WorldApi>) {
  return world.list(resourceTypes.Lease).flatMap((lease) => {
    if (!lease.metadata.name.includes('-shard-')) return [];
    const parsed = parsedShardLease(lease).content;
    return parsed.ok ? [parsed.content] : [];
  });
}

const usesLeavingPods = (world: World<WorldApi>) =>
  /demo-[12]/.test(JSON.stringify(listShards(world)));

const listLeaders = (world: World<WorldApi>) =>
  listShards(world).flatMap(({ leader }) => leader?.node ?? []);

function listHolders(world: World<WorldApi>) {
  return listShards(world).flatMap(({ inSync }) => (inSync.length === 1 ? inSync[0]?.node : []));
}

/** The ready pods of which Kubernetes would evict one. */
function listEvictable(world: World<WorldApi>): Pod[] {
  const budget = world.get(resourceTypes.PodDisruptionBudget, 'demo');
  const { maxUnavailable, selector } = budget.spec as V1PodDisruptionBudgetSpec;
  const exempt = selector?.matchExpressions?.[0]?.values ?? [];
  const ready = listPods(world).filter(isReady);
  const covered = ready.filter(({ metadata }) => !exempt.includes(metadata.name));
  const expected = Number(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']);
  const isOpen = covered.length > expected - Number(maxUnavailable);
  return ready.filter((pod) => isOpen || !covered.includes(pod));
}
