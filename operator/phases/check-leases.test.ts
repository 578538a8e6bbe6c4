import { readFileSync } from 'node:fs';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { parsedShardLease } from '../parsed-leases.ts';
import { World } from '../testing/world.ts';

const { Lease } = resourceTypes;

describe('Leases that were set back to an older state', () => {
  let world: World;
  let saved: KubernetesObject[];
  beforeEach(async () => {
    world = await World.start();
    world.create({ shards: 1 });
    await world.settle();
    saved = world.list(Lease);
    world.kubernetes.restartContainer('demo-0');
    await world.settle();
    world.offsetMs += limits.resetReportedMs;
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  function content() {
    const parsed = parsedShardLease(world.get(Lease, 'demo-shard-0')).content;
    if (!parsed.ok) throw parsed.error;
    return parsed.content;
  }
  /** Lets all nodes report that they know this Lease. */
  function report({ epoch, generation, revision, inSync, leader } = content(), leaseLost = false) {
    for (const node of ['demo-0', 'demo-1', 'demo-2']) {
      const leading = node === leader?.node;
      const copy = { generation: leading ? generation : 0, lastEpoch: epoch, lastSequence: 1 };
      const replica = { shard: 0, leading, epoch, revision, inSync, leaseLost, ...copy };
      world.answers.set(node, { ...world.answerOf(node, [replica]), ...(leading && leader) });
    }
  }
  function restore(prefix: string): void {
    for (const { metadata, spec } of saved.filter((one) => one.metadata.name.startsWith(prefix))) {
      world.edit(Lease, metadata.name, (lease) => ({
        ...{ ...lease, spec },
        metadata: { ...lease.metadata, annotations: metadata.annotations },
      }));
    }
  }
  async function reconcileTwice(): Promise<void> {
    await world.reconcile();
    world.offsetMs += limits.vanishedMs;
    await world.reconcile();
  }
  function deleteByAdvice(): void {
    const message = world.condition('Degraded')?.message ?? '';
    const [command = '?', selector = ''] = /delete lease -l (\S+)$/.exec(message) ?? [];
    const runbook = readFileSync(new URL('../../docs/runbook.md', import.meta.url), 'utf8');
    expect(runbook).to.contain(command);
    for (const lease of world.list(Lease)) {
      const labels = Object.entries(lease.metadata.labels ?? {}).map((pair) => pair.join('='));
      const isSelected = selector.split(',').every((label) => labels.includes(label));
      if (isSelected) world.api.objects.delete(Lease, lease as never);
    }
  }

  it('count as current only after a leader has agreed with them', async () => {
    const isCurrent = () => world.tools.history.isLeaseCurrent(world.cluster.metadata.uid, 0);
    world.restartOperator();
    await world.reconcile();
    expect(isCurrent(), 'without a leader').to.equal(false);
    report();
    await world.passMinutes(2);
    expect(isCurrent(), 'with a leader').to.equal(true);
    world.kubernetes.nodesAct = false;
    restore('demo-shard-');
    await world.passMinutes(2);
    expect(isCurrent(), 'after the restore').to.equal(false);
  });

  for (const prefix of ['demo-shard-', 'demo-']) {
    for (const restarts of [false, true]) {
      it(`stay unchanged until a person deletes them (${prefix}*, new operator: ${restarts})`, async () => {
        const latest = content();
        report();
        restore(prefix);
        const old = content();
        if (restarts) world.restartOperator();
        await reconcileTwice();
        expect(content()).to.deep.equal(old);
        expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
        expect(world.reasonOf('Ready')).to.equal('Blocked');
        deleteByAdvice();
        await reconcileTwice();
        expect(world.reasonOf('Degraded')).to.equal('LeasesLost');
        report(latest, true);
        await world.reconcile();
        await reconcileTwice();
        expect(content()).to.deep.include({ leader: latest.leader, generation: latest.generation });
        expect(world.reasonOf('Degraded')).to.equal('NoFault');
      });
    }
  }

  it('restart no shard whose member answers, although its node Lease names another', async () => {
    const latest = content();
    report();
    restore('demo-node-');
    await reconcileTwice();
    expect(content()).to.deep.equal(latest);
  });

  it('are created again with a copy that has moved to another node since', async () => {
    const leader = { node: 'demo-2', incarnation: 'a'.repeat(16) };
    const latest = { ...content(), epoch: 9, leader, inSync: [leader] };
    world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
    report(latest, true);
    world.silent = true;
    world.answers.delete('demo-2');
    await world.reconcile();
    expect(world.find(Lease, 'demo-shard-0')).to.equal(undefined);
    report(latest, true);
    await world.reconcile();
    expect(content()).to.deep.include({ leader, generation: latest.generation });
  });

  it('restart no shard for a minute while ready nodes, which can have its data, are silent', async () => {
    const latest = content();
    restore('demo-shard-');
    const old = content();
    world.silent = true;
    await world.reconcile();
    world.offsetMs += limits.unhealthyAfterMs / 2;
    await world.reconcile();
    expect(content()).to.deep.equal(old);
    report(latest);
    world.offsetMs += limits.unhealthyAfterMs;
    await world.reconcile();
    world.answers.clear();
    await world.reconcile();
    expect(content(), 'after an answer, the minute begins again').to.deep.equal(old);
    world.offsetMs += limits.unhealthyAfterMs;
    await world.reconcile();
    expect(content().generation).to.equal(old.generation + 1);
  });

  it('keep the data of a leader after its shard has also restarted on another node', async () => {
    const leader = { node: 'demo-2', incarnation: 'a'.repeat(16) };
    const latest = { ...content(), generation: 1, epoch: 9, leader, inSync: [leader] };
    report(content(), true);
    const restarted = world.answers.get('demo-0') ?? expect.fail();
    world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
    report(latest, true);
    world.answers.set('demo-0', restarted);
    await reconcileTwice();
    expect(world.find(Lease, 'demo-shard-0')).to.equal(undefined);
    expect(world.condition('Degraded')?.message).to.match(
      /restarted on demo-0, .* demo-2 still serves/,
    );
    expect(world.condition('Progressing')?.message).to.equal('Restoring shards 0');
    world.kubernetes.restartContainer('demo-0');
    report(latest, true);
    await world.reconcile();
    expect(content()).to.deep.include({ leader, generation: 1 });
  });

  for (const isNoticed of [true, false]) {
    it(`delay a hibernation until their repair (noticed before: ${isNoticed})`, async () => {
      const replicas = () => world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas'];
      const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
      world.editSpec({ persistence, replicationFactor: 3 });
      await world.settle(60);
      // The members of this Lease still run, so only their answers show that it is old.
      const latest = { ...content(), revision: content().revision + 1 };
      report(latest);
      if (isNoticed) await world.passMinutes(1);
      world.editSpec({ hibernate: true });
      await reconcileTwice();
      expect(replicas()).to.equal(3);
      expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
      expect(world.condition('Progressing')?.message).to.contain('hibernate');
      deleteByAdvice();
      await reconcileTwice();
      expect(replicas()).to.equal(3);
      report(latest, true);
      await world.reconcile();
      world.answers.clear();
      await world.settle();
      expect(replicas()).to.equal(0);
    });
  }

  it('delay a hibernation although one round of answers is missing', async () => {
    const replicas = () => world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas'];
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    world.editSpec({ persistence, replicationFactor: 3 });
    await world.settle(60);
    report({ ...content(), revision: content().revision + 1 });
    world.editSpec({ hibernate: true });
    await reconcileTwice();
    expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
    expect(replicas()).to.equal(3);
    world.answers.clear();
    world.silent = true;
    await world.reconcile();
    expect(replicas()).to.equal(3);
  });

  it('delay a hibernation for another minute after each report of the nodes', async () => {
    const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
    world.editSpec({ persistence, replicationFactor: 3 });
    await world.settle(60);
    world.editSpec({ hibernate: true });
    world.silent = true;
    await world.reconcile();
    report({ ...content(), revision: content().revision + 1 });
    await world.passMinutes(2);
    expect(world.reasonOf('Degraded')).to.equal('LeasesOutdated');
    world.answers.clear();
    await world.reconcile();
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.equal(3);
  });

  it('are not confused with an old cache', async () => {
    report();
    const view: View = {
      get: world.view.get,
      listOfCluster: async (resource, key) =>
        resource === Lease ? saved : await world.view.listOfCluster(resource, key),
    };
    await world.reconcile({ view });
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });
});
