import type { V1PersistentVolumeClaim } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { isApiError } from '../object-api.ts';
import { LaggingView } from '../simulation/lagging-view.ts';
import { makesClaims, usesVolume } from '../specs/volumes.ts';
import { World } from '../testing/world.ts';

const claims = resourceTypes.PersistentVolumeClaim;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('the volumes of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const claimNames = () => world.list(claims).map(({ metadata }) => metadata.name);
  const sizes = () =>
    world.list(claims).map((claim) => {
      const { spec } = claim as unknown as V1PersistentVolumeClaim;
      return spec?.resources?.requests?.['storage'];
    });

  it('are claimed for each pod, with three times the memory limit', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(claimNames()).to.deep.equal(['data-demo-0', 'data-demo-1', 'data-demo-2']);
    expect(sizes()).to.deep.equal(['3Gi', '3Gi', '3Gi']);
    expect(world.get(resourceTypes.Pod, 'demo-0').spec).to.satisfy(usesVolume);
  });

  it('bring no former node back if a running cluster loses a Lease', async () => {
    world.kubernetes.zones.set('host-3', 'z4');
    world.create({ nodes: 4, replicationFactor: 2, persistence });
    await world.settle();
    world.api.setFault(({ resource, verb }) =>
      resource === claims && verb === 'delete' ? { code: 403 } : undefined,
    );
    world.editSpec({ nodes: 3 });
    await world.passMinutes(10);
    expect(claimNames()).to.include('data-demo-3');
    const { Lease, StatefulSet } = resourceTypes;
    world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
    await world.reconcile();
    expect(world.get(StatefulSet, 'demo').spec?.['replicas']).to.equal(3);
  });

  it('keep the class that a policy has set in the StatefulSet', async () => {
    const { api } = world.tools;
    const { create } = api;
    api.create = (resource, object) => {
      const changed = structuredClone(object);
      const templates = changed.spec?.['volumeClaimTemplates'] ?? [];
      for (const { spec = {} } of templates as unknown as V1PersistentVolumeClaim[]) {
        spec.storageClassName = 'company';
      }
      return create(resource, changed);
    };
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ nodes: 4 });
    await world.settle(100);
    expect(claimNames()).to.have.length(4);
    expect(JSON.stringify(world.get(resourceTypes.StatefulSet, 'demo'))).to.contain('company');
    expect(world.eventReasons()).not.to.include('VolumesChanging');
  });

  it('grow with the spec, and never shrink', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ persistence: { ...persistence, volumeClaim: { size: '8Gi' } } });
    await world.settle();
    expect(sizes()).to.deep.equal(['8Gi', '8Gi', '8Gi']);
    world.editSpec({ persistence });
    await world.settle();
    expect(sizes()).to.deep.equal(['8Gi', '8Gi', '8Gi']);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keep their limit when they grow, because Kubernetes refuses its removal', async () => {
    const resources = { requests: { storage: '2Gi' }, limits: { storage: '10Gi' } };
    const claim = { metadata: { name: 'data-demo-0' }, spec: { resources } };
    world.api.objects.create(claims, 'default', claim);
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    const grown = { ...resources, requests: { storage: '3072Mi' } };
    expect(world.get(claims, 'data-demo-0').spec?.['resources']).to.deep.equal(grown);
  });

  it('need not grow if they are larger than their claims have requested', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    const status = { phase: 'Bound', capacity: { storage: '10Gi' } };
    world.edit(claims, 'data-demo-1', (claim) => ({ ...claim, status }), 'status');
    world.editSpec({ persistence: { ...persistence, volumeClaim: { size: '8Gi' } } });
    await world.settle();
    expect(sizes()).to.deep.equal(['8Gi', '3Gi', '8Gi']);
  });

  it('are reported while the storage system ignores their new size', async () => {
    const setCapacity = (storage: string) => {
      const status = { phase: 'Bound', capacity: { storage } };
      world.edit(claims, 'data-demo-1', (claim) => ({ ...claim, status }), 'status');
    };
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    setCapacity('2Gi');
    world.editSpec({ persistence: { ...persistence, volumeClaim: { size: '8Gi' } } });
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).not.to.equal('VolumeTooSmall');
    world.offsetMs += limits.volumeGrowthMs;
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain(
      'data-demo-1 still has 2Gi instead of 8Gi',
    );
    setCapacity('8Gi');
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).not.to.equal('VolumeTooSmall');
  });

  it('are reported if their class does not let them grow', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.api.objects.validate = (resource, object) =>
      resource === claims && JSON.stringify(object).includes('"8Gi"')
        ? 'only dynamically provisioned pvc can be resized'
        : undefined;
    const volumeClaim = { size: '8Gi' };
    world.editSpec({ persistence: { ...persistence, volumeClaim, whenDeleted: 'Delete' } });
    await world.settle();
    expect(sizes()).to.deep.equal(['3Gi', '3Gi', '3Gi']);
    expect(world.condition('ConfigurationValid')?.reason).to.equal('VolumeTooSmall');
    expect(world.condition('ConfigurationValid')?.message).to.match(
      /data-demo-0 can't grow to 8Gi: .*only dynamically provisioned/,
    );
    // Other changes of the claims are possible.
    expect(world.get(claims, 'data-demo-0').metadata.ownerReferences).to.have.length(1);
  });

  it('stay when the cluster is deleted, unless whenDeleted is Delete', async () => {
    for (const whenDeleted of ['Retain', 'Delete'] as const) {
      world.create({ replicationFactor: 3, persistence: { ...persistence, whenDeleted } });
      await world.settle();
      world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
      expect(claimNames()).to.have.length(whenDeleted === 'Retain' ? 3 : 0);
      for (const claim of world.list(claims)) world.api.objects.delete(claims, claim as never);
    }
  });

  for (const [state, change] of [
    ['running', {}],
    ['paused', { paused: true }],
    ['hibernating', { hibernate: true }],
    ['invalid', { resources: { limits: { memory: '1Mi' } } }],
    ['stateless', { persistence: { ...persistence, mode: 'Disabled' } }],
  ] as const) {
    it(`stay if whenDeleted becomes Retain before the deletion of a ${state} cluster`, async () => {
      world.create({
        replicationFactor: 3,
        persistence: { ...persistence, whenDeleted: 'Delete' },
      });
      await world.settle();
      world.editSpec({ persistence, ...change });
      await world.settle();
      world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
      expect(claimNames()).to.have.length(3);
      expect(world.find(resourceTypes.Secret, 'demo-volumes')).to.not.equal(undefined);
    });
  }

  it('are deleted with a node that leaves, after its data has moved', async () => {
    world.create({ nodes: 5, replicationFactor: 3, persistence });
    await world.settle();
    expect(claimNames()).to.have.length(5);
    world.editSpec({ nodes: 3 });
    await world.settle();
    expect(claimNames()).to.deep.equal(['data-demo-0', 'data-demo-1', 'data-demo-2']);
    expect(world.eventReasons()).to.include('VolumeDeleted');
    world.editSpec({ nodes: 4 });
    await world.settle();
    expect(claimNames()).to.have.length(4);
  });

  it('are kept by an operator with old caches if their nodes have returned', async () => {
    world.create({ nodes: 3, replicationFactor: 1, persistence });
    await world.settle();
    world.api.setFault(({ verb, resource }) =>
      verb === 'delete' && resource === claims ? { code: 429 } : undefined,
    );
    world.editSpec({ nodes: 2 });
    await world.settle().catch((error: unknown) => expect(String(error)).to.contain('429'));
    const view = new LaggingView(world.api.objects, Object.values(resourceTypes));
    world.api.setFault(() => undefined);
    world.editSpec({ nodes: 3 });
    await world.settle();
    await world
      .reconcile({ view })
      .catch((error: unknown) => expect(isApiError(error)).to.equal(true));
    expect(claimNames()).to.deep.equal(['data-demo-0', 'data-demo-1', 'data-demo-2']);
  });

  it('can be turned on and off while the cluster serves', async () => {
    world.create({ nodes: 5, replicationFactor: 3 });
    await world.settle();
    const before = world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    const useVolumes = () => world.list(resourceTypes.Pod).map(({ spec }) => usesVolume(spec));
    world.editSpec({ persistence });
    await world.settle(100);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(useVolumes()).to.deep.equal([true, true, true, true, true]);
    expect(world.list(resourceTypes.Pod)).to.have.length(before.length);
    expect(world.eventReasons()).to.include('VolumesChanging').and.not.to.include('ShardsReset');
    world.editSpec({ persistence: undefined });
    await world.settle(100);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(useVolumes()).to.deep.equal([false, false, false, false, false]);
  });

  it('are turned on again while the cache lacks the StatefulSet without them', async () => {
    const { StatefulSet } = resourceTypes;
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ persistence: undefined });
    await world.reconcile();
    world.kubernetes.act();
    expect(world.find(StatefulSet, 'demo')).to.equal(undefined);
    await world.reconcile();
    expect(makesClaims(world.get(StatefulSet, 'demo'))).to.equal(false);
    // A real API server refuses every update that changes the claims.
    world.api.setFault(({ verb, resource }) =>
      verb === 'update' && resource === StatefulSet ? { code: 422 } : undefined,
    );
    world.editSpec({ persistence });
    const cached = Object.values(resourceTypes).filter((one) => one !== StatefulSet);
    await world.reconcile({ view: new LaggingView(world.api.objects, cached) });
    world.api.setFault(() => undefined);
    await world.settle(100);
    expect(world.eventReasons()).not.to.include('Rejected');
    expect(makesClaims(world.get(StatefulSet, 'demo'))).to.equal(true);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('are turned on even if a pod is lost meanwhile', async () => {
    world.create({ nodes: 5, replicationFactor: 3 });
    await world.settle();
    world.editSpec({ persistence });
    await world.reconcile();
    await world.reconcile();
    world.kubernetes.removePod('demo-4');
    await world.settle(100);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.list(resourceTypes.Pod)).to.have.length(5);
    expect(world.eventReasons()).not.to.include('ShardsReset');
  });

  it('let a lost pod start while they are turned on, even if a shard has no Lease', async () => {
    const { Lease, StatefulSet } = resourceTypes;
    world.create({ nodes: 5, replicationFactor: 3 });
    await world.settle();
    world.editSpec({ persistence });
    await world.reconcile();
    world.kubernetes.act();
    await world.reconcile();
    expect(makesClaims(world.get(StatefulSet, 'demo'))).to.equal(true);
    world.api.setFault(({ verb, resource }) =>
      verb === 'create' && resource.kind === 'Lease' ? { code: 403 } : undefined,
    );
    world.api.objects.delete(Lease, world.get(Lease, 'demo-shard-0') as never);
    world.kubernetes.removePod('demo-4');
    await world.settle(100);
    expect(world.list(resourceTypes.Pod)).to.have.length(5);
  });

  it('are turned on by the same change that corrects a mistyped image', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.kubernetes.brokenImages.add('typo');
    world.editSpec({ image: 'typo' });
    await world.settle();
    world.editSpec({ image: 'corrected', persistence });
    await world.settle(100);
    for (const pod of world.list(resourceTypes.Pod)) {
      expect(usesVolume(pod.spec), pod.metadata.name).to.equal(true);
    }
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keep the old StatefulSet while the API server would refuse the new one', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    const { uid } = world.get(resourceTypes.StatefulSet, 'demo').metadata;
    world.api.setFault(({ verb, resource }) =>
      verb === 'create' && resource.kind === 'StatefulSet' ? { code: 422 } : undefined,
    );
    world.editSpec({ persistence });
    await world.settle();
    expect(world.reasonOf('ConfigurationValid')).to.equal('Rejected');
    expect(world.find(resourceTypes.StatefulSet, 'demo')?.metadata.uid).to.equal(uid);
    world.api.setFault(() => undefined);
    await world.settle(100);
    expect(claimNames()).to.have.length(3);
  });

  it('are refused if shards have split', async () => {
    world.splitsShards = true;
    world.create({ nodes: 4, shards: 4, replicationFactor: 3 });
    await world.settle(60);
    expect(world.cluster.status?.shards?.total).to.equal(8);
    world.editSpec({ persistence });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain('split from 4 into 8');
    expect(world.list(claims)).to.have.length(0);
  });

  it('prevent splits, and a warning reports too few shards', async () => {
    world.splitsShards = true;
    world.create({ nodes: 4, shards: 2, replicationFactor: 3, persistence });
    await world.settle(60);
    expect(world.cluster.status?.shards?.total).to.equal(2);
    expect(world.condition('ConfigurationValid')?.reason).to.equal('MoreNodesThanShards');
    expect(world.condition('ConfigurationValid')?.message).to.contain('can not split shards yet');
  });

  it('keep the only copy while its pod is replaced', async () => {
    world.create({ nodes: 1, replicationFactor: 1, persistence });
    await world.settle();
    const { uid = '' } = world.get(resourceTypes.Pod, 'demo-0').metadata;
    world.editSpec({ threads: 2 });
    // The kubelet reports the end.
    world.tools.history.recordEndedPod(uid);
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.get(resourceTypes.Pod, 'demo-0').metadata.uid).not.to.equal(uid);
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    // Without the volume, the data would be lost.
    world.editSpec({ persistence: undefined });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
  });

  it('need another StatefulSet if their class is removed from the spec', async () => {
    world.create({ persistence: { ...persistence, volumeClaim: { storageClassName: 'fsat' } } });
    await world.settle();
    const { uid } = world.get(resourceTypes.StatefulSet, 'demo').metadata;
    world.editSpec({ persistence });
    await world.settle();
    // A real API server refuses every update that changes the claims.
    const set = world.get(resourceTypes.StatefulSet, 'demo');
    expect(set.metadata.uid).not.to.equal(uid);
    expect(JSON.stringify(set)).not.to.contain('fsat');
  });
});
