import { rejects } from 'node:assert/strict';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import type { FakeObject } from '@r-db/kubernetes/testing/fake-objects.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { defaultSpec, World } from '../testing/world.ts';

const many = 40;
const service = { ...defaultSpec.service, type: 'NodePort', perNode: true } as const;

describe('the objects of many nodes and shards', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** Reconciles once while the API server refuses requests such as `create Lease`. */
  async function expectFewAttempts(request: string, code = 403): Promise<void> {
    let attempts = 0;
    world.api.setFault(({ verb, resource }) => {
      if (`${verb} ${resource.kind}` !== request) return undefined;
      attempts++;
      return { code };
    });
    expect((await world.reconcile()).kind).to.equal('blocked');
    expect(attempts).to.be.within(1, many / 2);
    world.api.setFault(() => undefined);
  }

  for (const kind of ['Service', 'Lease'] as const) {
    it(`are not all requested while a quota refuses each ${kind}`, async () => {
      world.create({ nodes: many, service });
      await expectFewAttempts(`create ${kind}`);
      expect(world.reasonOf('Degraded')).to.equal('Forbidden');
      expect((await world.reconcile()).kind).to.equal('done');
      expect(world.list(resourceTypes[kind]).length).to.be.above(many);
    });

    it(`are not all requested if the cluster is deleted at the third ${kind}`, async () => {
      world.create({ nodes: many, service });
      const cluster = world.cluster as unknown as FakeObject;
      let attempts = 0;
      world.api.setFault(({ verb, resource }) => {
        if (verb !== 'create' || resource.kind !== kind) return undefined;
        if (++attempts === 3) world.api.objects.delete(resourceTypes.RDbCluster, cluster);
        return undefined;
      });
      await rejects(world.reconcile(), /RDbCluster demo was deleted/);
      expect(attempts).to.be.within(3, many / 2);
      expect((await world.reconcile()).kind).to.equal('gone');
    });
  }

  it('are not all requested while deleted Leases are refused', async () => {
    world.create({ shards: many });
    await world.reconcile();
    for (let shard = 0; shard < many; shard++) {
      const key = { namespace: 'default', name: `demo-shard-${shard}` };
      await world.client.delete(resourceTypes.Lease, key);
    }
    await expectFewAttempts('create Lease');
  });

  it('do not all get a change that is refused', async () => {
    world.create({ nodes: many, service });
    await world.reconcile();
    world.editSpec({ service: { ...service, labels: { pool: '?' } } });
    await expectFewAttempts('update Service', 422);
  });

  it('get a change although missing ones are refused', async () => {
    world.create({ nodes: many, service });
    await world.reconcile();
    for (let node = 0; node < many - 1; node++) {
      const key = { namespace: 'default', name: `demo-${node}-external` };
      await world.client.delete(resourceTypes.Service, key);
    }
    world.editSpec({ service: { ...service, labels: { pool: 'blue' } } });
    await expectFewAttempts('create Service');
    const last = world.get(resourceTypes.Service, `demo-${many - 1}-external`);
    expect(last.metadata.labels).to.include({ pool: 'blue' });
  });

  it('are built in several turns of the event loop, even without requests', async () => {
    world.create({ nodes: many, service });
    await world.reconcile();
    const reads = { inTurn: 0, most: 0 };
    const counted = {
      ...service,
      // The builder of each Service reads this field once.
      get loadBalancerClass() {
        if (reads.inTurn++ === 0) setImmediate(() => Object.assign(reads, { inTurn: 0 }));
        reads.most = Math.max(reads.most, reads.inTurn);
        return undefined;
      },
    };
    const get: typeof world.view.get = async (resource, key) => {
      const object = await world.view.get(resource, key);
      if (object?.kind !== 'RDbCluster') return object;
      return { ...object, spec: { ...object.spec, service: counted as never } };
    };
    await world.reconcile({ view: { ...world.view, get } });
    expect(reads.most).to.be.within(1, many / 2);
  });
});

describe('the rights of the nodes', () => {
  for (const kind of ['ServiceAccount', 'Role'] as const) {
    it(`are not bound if the ${kind} has another owner`, async () => {
      await using world = await World.start();
      const metadata = { name: 'demo-nodes' };
      const foreign = world.api.objects.create(resourceTypes[kind], 'default', { metadata });
      world.create();
      await world.settle();
      expect(world.reasonOf('Degraded')).to.equal('ForeignObject');
      expect(world.list(resourceTypes.RoleBinding)).to.deep.equal([]);
      world.api.objects.delete(resourceTypes[kind], foreign as never);
      await world.passMinutes(1);
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }
});
