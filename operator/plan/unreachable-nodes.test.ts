import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { FakeBudget } from '../testing/fake-budget.ts';
import { World } from '../testing/world.ts';

describe('a ready node that is cut off from everything', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  async function cutOffNode(spec: Partial<RDbClusterSpec>): Promise<void> {
    world.create({ shards: 12, ...spec });
    await world.settle();
    world.unanswering.add('demo-1');
    world.kubernetes.stuck.add('demo-1');
    world.kubernetes.restartContainer('demo-1');
  }

  const countAssignedCopies = (): number =>
    world
      .list(resourceTypes.Lease)
      .filter(({ metadata }) => metadata.annotations?.['rdb.dev/assignment']?.includes('demo-1'))
      .length;

  it('is replaced after a minute if shards refuse writes without it', async () => {
    await cutOffNode({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.passMinutes(1);
    for (const members of world.listInSync()) expect(members).to.have.length(2);
  });

  it('is replaced after replaceNodeAfterSeconds', async () => {
    const failover = { promiseMilliseconds: 1000, replaceNodeAfterSeconds: 180 };
    await cutOffNode({ replicationFactor: 2, minInSyncReplicas: 1, failover });
    await world.passMinutes(2);
    expect(countAssignedCopies()).to.equal(8);
    await world.passMinutes(1);
    expect(countAssignedCopies()).to.equal(0);
    for (const members of world.listInSync()) expect(members).to.have.length(2);
  });

  it('stays in the condition Degraded, and gets no copies until it is back', async () => {
    await cutOffNode({ replicationFactor: 2, minInSyncReplicas: 2 });
    for (let round = 0; round < 6; round++) {
      await world.passMinutes(2);
      expect(world.reasonOf('Degraded')).to.equal('NodesUnreachable');
      expect(countAssignedCopies()).to.equal(0);
    }
    expect(world.condition('Degraded')?.message).to.match(/^[^\n]* logs demo-1$/);
    expect(world.eventReasons()).to.include('NodesUnreachable');
    world.unanswering.clear();
    world.kubernetes.stuck.clear();
    await world.passMinutes(1);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    expect(countAssignedCopies()).to.equal(8);
  });

  it('gets no copies after a restart of the operator', async () => {
    await cutOffNode({ replicationFactor: 2, minInSyncReplicas: 2 });
    await world.passMinutes(2);
    world.restartOperator();
    await world.passMinutes(0);
    expect(countAssignedCopies()).to.equal(0);
  });

  for (const replicationFactor of [1, 3]) {
    it(`is reported, and keeps its ${replicationFactor === 1 ? 'only ' : ''}copies if no other node can get them`, async () => {
      world.create({ shards: 12, replicationFactor });
      await world.settle();
      world.unanswering.add('demo-1');
      await world.passMinutes(12);
      expect(world.reasonOf('Degraded')).to.equal('NodesUnreachable');
      expect(countAssignedCopies()).to.equal(4 * replicationFactor);
    });
  }

  it('is not confused with a node that renews its Lease', async () => {
    world.create({ replicationFactor: 2 });
    await world.settle();
    world.unanswering.add('demo-1');
    for (let minute = 0; minute < 3; minute++) {
      await world.passMinutes(0);
      world.offsetMs += 60_000;
      // Its clock is an hour late.
      const renewTime = new Date(world.nowMs() - 3_600_000).toISOString().replace('Z', '000Z');
      world.edit(resourceTypes.Lease, 'demo-node-1', (lease) => ({
        ...lease,
        spec: { ...lease.spec, renewTime },
      }));
      await world.settle();
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    }
  });

  it('is not confused with an operator that reaches no node', async () => {
    world.create({ replicationFactor: 2 });
    await world.settle();
    world.unanswering.add('demo-0').add('demo-1').add('demo-2');
    await world.passMinutes(3);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });
});

describe('an unreachable node that still reaches its peers', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** The node stays in its in-sync sets and leads its shards, but changes no Lease. */
  async function silenceNode(spec: Partial<RDbClusterSpec>): Promise<void> {
    world.create(spec);
    await world.passMinutes(0);
    world.unanswering.add('demo-1');
    world.kubernetes.trustsLease = ({ node }) => node !== 'demo-1';
    await world.passMinutes(1);
  }

  const cordonHostOf = (pod: string) =>
    world.kubernetes.cordonedHosts.add(
      String(world.get(resourceTypes.Pod, pod).spec?.['nodeName']),
    );

  const listEvictable = (): string[] =>
    ['demo-0', 'demo-1', 'demo-2'].filter((pod) => new FakeBudget(world.api).allowsEviction(pod));

  const countPreferredShards = (node: string): number =>
    world
      .list(resourceTypes.Lease)
      .filter(({ metadata }) => metadata.annotations?.['rdb.dev/assignment']?.startsWith(node))
      .length;

  it('stops a rollout, because it could not remove an ended pod from its in-sync sets', async () => {
    await silenceNode({ replicationFactor: 3 });
    world.restartOperator();
    world.editSpec({ image: 'r-db:next' });
    await world.passMinutes(2);
    expect(world.eventReasons()).not.to.include('ReplacingNode');
    world.unanswering.clear();
    world.kubernetes.trustsLease = () => true;
    await world.passMinutes(1);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('lets a rollout replace a pod that is not ready', async () => {
    await silenceNode({ replicationFactor: 3 });
    world.kubernetes.breakPod('demo-2');
    world.editSpec({ image: 'r-db:next' });
    await world.passMinutes(1);
    expect(world.eventReasons()).to.include('ReplacingNode');
  });

  for (const replicationFactor of [2, 3]) {
    it(`only allows the drain of its own host, with ${replicationFactor} copies`, async () => {
      await silenceNode({ replicationFactor });
      cordonHostOf('demo-0');
      await world.passMinutes(0);
      expect(listEvictable()).to.deep.equal([]);
      expect(world.condition('Evictable')).to.include({ status: 'False', reason: 'NodesCutOff' });
      world.kubernetes.cordonedHosts.clear();
      cordonHostOf('demo-1');
      await world.passMinutes(0);
      expect(listEvictable()).to.deep.equal(['demo-1']);
    });
  }

  it('gets no leadership in a drain', async () => {
    await silenceNode({ replicationFactor: 3 });
    cordonHostOf('demo-0');
    await world.passMinutes(1);
    expect(['demo-1', 'demo-2'].map(countPreferredShards)).to.deep.equal([2, 4]);
  });

  it('gets no leadership in a scale-in', async () => {
    await silenceNode({ replicationFactor: 2 });
    world.editSpec({ nodes: 2 });
    await world.passMinutes(1);
    expect(['demo-0', 'demo-1'].map(countPreferredShards)).to.deep.equal([4, 2]);
  });

  it('does not make the healthy targets of its copies count as stalled', async () => {
    await silenceNode({ replicationFactor: 1 });
    cordonHostOf('demo-1');
    await world.passMinutes(7);
    expect(world.condition('Degraded')?.message).not.to.match(/demo-[02]/);
  });

  it('does not delay the drain of another host with copies that it never sends', async () => {
    await silenceNode({ replicationFactor: 1, shards: 12 });
    cordonHostOf('demo-1');
    await world.passMinutes(1);
    cordonHostOf('demo-0');
    await world.passMinutes(1);
    expect(listEvictable()).to.deep.equal(['demo-0']);
  });
});
