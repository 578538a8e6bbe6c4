/** A new cluster adopts volumes, so no shard has a Lease. The volume of `demo-0` is damaged. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { annotations } from '../object-names.ts';
import { World } from '../testing/world.ts';

const { Pod, RDbCluster } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('an accepted loss of shards without a Lease', () => {
  let world: World;
  let others: 'reading' | 'done';
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    const { uid } = world.cluster.metadata;
    world.api.objects.delete(RDbCluster, world.cluster as never);
    world.kubernetes.broken.add('demo-0');
    world.kubernetes.unresolved.add('demo-1').add('demo-2');
    world.create({ replicationFactor: 3, persistence });
    world.annotate({ [annotations.adoptVolumes]: uid });
    const { tools } = world;
    const fetchReplicas: typeof tools.fetchReplicas = async (target) => {
      const answer = await tools.fetchReplicas(target);
      if (answer === undefined || others === 'done') return answer;
      const replicas = answer.replicas.map(({ storedCopy: _, ...one }) => one);
      return { ...answer, replicas };
    };
    world.tools = { ...tools, fetchReplicas };
    others = 'reading';
    await world.settle();
    world.kubernetes.restartContainer('demo-0');
    world.annotate({ [annotations.adoptVolumes]: uid, [annotations.acceptDataLoss]: '0-5' });
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** The process has taken its node Lease, and ends before it answers. */
  function crash(): void {
    const finishedAt = new Date(world.nowMs()).toISOString();
    const state = { waiting: { reason: 'CrashLoopBackOff' } };
    const containerStatuses = [{ name: 'node', state, lastState: { terminated: { finishedAt } } }];
    const status = { phase: 'Running', containerStatuses };
    world.edit(Pod, 'demo-0', (pod) => ({ ...pod, status }), 'status');
  }

  async function expectRecovery(): Promise<void> {
    others = 'done';
    await world.passMinutes(4);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('ShardsReset');
    expect(world.kubernetes.copies.losses).to.eql([]);
    expect(world.cluster.metadata.annotations).not.to.have.property(annotations.acceptDataLoss);
  }

  it('stays until the crash of the silent node is known', async () => {
    others = 'done';
    await world.passMinutes(2);
    expect(world.listInSync()).to.eql([]);
    crash();
    await expectRecovery();
  });

  it('waits for nodes that still read good volumes', async () => {
    crash();
    await world.passMinutes(15);
    expect(world.listInSync()).to.eql([]);
    await expectRecovery();
  });
});
