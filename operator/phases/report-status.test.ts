import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('the condition Available, while the pod of a leader ends', () => {
  for (const { replicationFactor, passesProbe, reason } of [
    { replicationFactor: 3, passesProbe: true, reason: 'ShardsLed' },
    { replicationFactor: 3, passesProbe: false, reason: 'ShardsWithoutLeader' },
    { replicationFactor: 1, passesProbe: true, reason: 'ShardsWithoutLeader' },
  ]) {
    it(`is ${reason} with ${replicationFactor} copies, if its probe ${passesProbe ? 'passes' : 'fails'}`, async () => {
      await using world = await World.start();
      world.kubernetes.graceMs = 10_000;
      world.create({ replicationFactor });
      await world.settle();
      const { Pod } = resourceTypes;
      const pod = world.get(Pod, 'demo-2');
      const conditions = [{ type: 'Ready', status: passesProbe ? 'True' : 'False' }];
      const changed = { ...pod, status: { ...pod.status, conditions } };
      world.api.objects.replace(Pod, pod as never, changed as never, 'status');
      world.api.objects.delete(Pod, world.get(Pod, 'demo-2') as never);
      await world.reconcile();
      expect(world.reasonOf('Available')).to.equal(reason);
      expect(world.reasonOf('InSync')).to.equal('ReplicasOutOfSync');
      expect(world.eventReasons().includes('Unavailable')).to.equal(reason !== 'ShardsLed');
    });
  }
});

describe('Events of a running cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 2, minInSyncReplicas: 2, persistence });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const count = (reason: string) => world.eventReasons().filter((one) => one === reason).length;

  it('do not report a creation when its StatefulSet is replaced', async () => {
    world.editSpec({ persistence: { ...persistence, volumeClaim: { size: '8Gi' } } });
    await world.settle();
    expect(count('Creating')).to.equal(1);
  });

  it('report the start and the end of each outage within one second', async () => {
    const nowMs = world.nowMs();
    world.nowMs = () => nowMs;
    for (let outage = 0; outage < 3; outage++) {
      world.kubernetes.broken.add('demo-2');
      for (let step = 0; step < 5; step++) world.kubernetes.act();
      await world.settle();
      world.kubernetes.broken.clear();
      await world.settle();
    }
    expect([count('Unavailable'), count('Available')]).to.deep.equal([3, 4]);
  });

  it('report no outage that the status never had, because nothing would report its end', async () => {
    world.kubernetes.broken.add('demo-2');
    world.kubernetes.act();
    world.api.setFault(({ resource, subresource }) =>
      resource === resourceTypes.RDbCluster && subresource === 'status' ? { code: 409 } : undefined,
    );
    expect(await world.reconcile().catch(String)).to.contain('409');
    world.api.setFault(() => undefined);
    world.kubernetes.broken.clear();
    for (let step = 0; step < 5; step++) world.kubernetes.act();
    await world.settle();
    expect([count('Unavailable'), count('Available')]).to.deep.equal([0, 1]);
  });
});
