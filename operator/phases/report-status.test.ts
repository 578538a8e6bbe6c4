import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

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
