import { readFileSync } from 'node:fs';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { ApiError, type View } from '../object-api.ts';
import { annotations, hashSeedEntry, ownedLabels } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

const { Lease, PersistentVolumeClaim: claims, Pod, RDbCluster, Secret } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const spec = { replicationFactor: 3, persistence };

describe('the volumes of a deleted cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const seed = () => world.get(Secret, 'demo-peers').data?.[hashSeedEntry];
  const advice = () => world.condition('Ready')?.message ?? '';
  const generation = () =>
    world.get(Lease, 'demo-shard-0').metadata.annotations?.['rdb.dev/generation'];

  /** Deletes the cluster, and creates it again. Returns the UID of the old one. */
  async function recreate(changes: Partial<RDbClusterSpec> = {}): Promise<string> {
    const { uid } = world.cluster.metadata;
    world.api.objects.delete(RDbCluster, world.cluster as never);
    world.kubernetes.act();
    Object.assign(world.tools, { randomHex: (bytes: number) => 'ee'.repeat(bytes) });
    world.create({ ...spec, ...changes });
    await world.settle();
    return uid;
  }
  async function start(changes: Partial<RDbClusterSpec> = {}): Promise<void> {
    world.create({ ...spec, ...changes });
    await world.settle();
    for (let write = 0; write < 5; write++) world.kubernetes.act();
  }
  function annotate(uid: string): void {
    world.edit(RDbCluster, 'demo', ({ metadata, ...cluster }) => ({
      ...cluster,
      metadata: { ...metadata, annotations: { [annotations.adoptVolumes]: uid } },
    }));
  }
  async function expectNothingBegun(): Promise<void> {
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Blocked');
    expect([...world.list(Pod), ...world.list(Lease)]).to.deep.equal([]);
    expect(world.find(Secret, 'demo-peers')).to.equal(undefined);
  }
  function expectContinued(generations: number): void {
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(generation()).to.equal(`${generations}`);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.include('ShardsReset');
  }

  for (const labels of [{}, ownedLabels('demo', 'node')]) {
    it(`serve a new one if their claims were made in advance, with ${Object.keys(labels).length} labels`, async () => {
      for (const ordinal of [0, 1, 2]) {
        world.api.objects.create(claims, 'default', {
          metadata: { name: `data-demo-${ordinal}`, labels },
          spec: { resources: { requests: { storage: '2Gi' } } },
        });
      }
      await start();
      const first = seed();
      const uid = await recreate();
      await expectNothingBegun();
      annotate(uid);
      await world.settle();
      expectContinued(2);
      expect(seed()).to.equal(first);
    });
  }

  /** Claims that a person makes from snapshots have no annotation. */
  function unmarkClaims(labels: Readonly<Record<string, string>>): void {
    for (const { metadata } of world.list(claims)) {
      world.edit(claims, metadata.name, (claim) => ({
        ...claim,
        metadata: { ...claim.metadata, labels, annotations: {} },
      }));
    }
  }

  for (const labels of [{}, ownedLabels('demo', 'node')]) {
    it(`serve a new one if their claims were restored with ${Object.keys(labels).length} labels`, async () => {
      await start({ nodes: 4 });
      const first = seed();
      unmarkClaims(labels);
      const uid = await recreate({ nodes: 3 });
      await expectNothingBegun();
      expect(advice()).to.contain('first raise nodes to 4');
      world.editSpec({ nodes: 5 });
      await expectNothingBegun();
      annotate(uid);
      await world.settle();
      expectContinued(2);
      expect(seed()).to.equal(first);
    });
  }

  for (const labels of [{}, ownedLabels('demo', 'node')]) {
    it(`delay a hibernation if their claims were restored with ${Object.keys(labels).length} labels`, async () => {
      await start();
      const first = seed();
      unmarkClaims(labels);
      const uid = await recreate({ hibernate: true });
      await expectNothingBegun();
      world.editSpec({ hibernate: false });
      annotate(uid);
      await world.settle();
      expectContinued(2);
      expect(seed()).to.equal(first);
    });
  }

  it('delay a hibernation while the API server fails to show them', async () => {
    await start();
    unmarkClaims({});
    world.api.objects.delete(RDbCluster, world.cluster as never);
    world.kubernetes.act();
    world.create({ ...spec, hibernate: true });
    world.api.setFault(({ resource }) => (resource === Secret ? { code: 500 } : undefined));
    await world.reconcile({ failures: 10 }).catch(() => undefined);
    world.api.setFault(() => undefined);
    await expectNothingBegun();
  });

  it('are all found if their claims were restored, and one is missing', async () => {
    await start({ nodes: 6, replicationFactor: 2 });
    unmarkClaims({});
    world.api.objects.delete(RDbCluster, world.cluster as never);
    world.kubernetes.act();
    world.api.objects.delete(claims, world.get(claims, 'data-demo-3') as never);
    world.create({ ...spec, replicationFactor: 2 });
    await expectNothingBegun();
    expect(advice()).to.contain('first raise nodes to 6');
  });

  it('stay if their claims were restored, and a smaller cluster has no volumes', async () => {
    await start({ nodes: 5 });
    unmarkClaims(ownedLabels('demo', 'node'));
    await recreate({ persistence: { ...persistence, mode: 'Disabled' } });
    expect(world.list(claims)).to.have.length(5);
  });

  it('stay if their claims were restored, and a cluster that cannot read them is deleted', async () => {
    await start();
    unmarkClaims(ownedLabels('demo', 'node'));
    await recreate({ persistence: { ...persistence, mode: 'Disabled' } });
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource === Pod && before && !after) world.kubernetes.broken.add(before.metadata.name);
    });
    world.editSpec({ persistence: { ...persistence, whenDeleted: 'Delete' } });
    await world.settle();
    world.api.objects.delete(RDbCluster, world.cluster as never);
    world.kubernetes.act();
    expect(world.list(claims)).to.have.length(3);
  });

  it('keep their Secret if a running cluster turns on volumes, and refuses a restored one', async () => {
    await start();
    const { data } = world.get(Secret, 'demo-volumes');
    unmarkClaims({});
    await recreate({ persistence: { ...persistence, mode: 'Disabled' } });
    world.api.objects.delete(claims, world.get(claims, 'data-demo-0') as never);
    world.api.objects.onChange(({ resource, before, after }) => {
      const name = before?.metadata.name;
      if (resource === Pod && name === 'demo-1' && !after) world.kubernetes.broken.add(name);
    });
    world.editSpec({ persistence });
    await world.settle();
    expect(world.list(claims)).to.have.length(3);
    expect(world.get(Secret, 'demo-volumes').data).to.deep.equal(data);
  });

  it('get no empty shards while the cache lacks the adopted claims', async () => {
    await start();
    unmarkClaims({});
    annotate(await recreate());
    await world.reconcile();
    const view: View = {
      get: (resource, key) => world.view.get(resource, key),
      listOfCluster: async (resource, ...rest) =>
        resource === claims ? [] : await world.view.listOfCluster(resource, ...rest),
    };
    await world.reconcile({ view });
    expect(world.list(Lease)).to.deep.equal([]);
    await world.settle();
    expectContinued(2);
  });

  it('serve a new one with their data when a person names them, also a second time', async () => {
    await start();
    const first = seed();
    for (const generations of [2, 3]) {
      const uid = await recreate();
      annotate('another');
      await expectNothingBegun();
      expect(advice()).to.contain(`annotate --overwrite rdb demo rdb.dev/adopt-volumes=${uid}`);
      annotate(uid);
      await world.settle();
      expectContinued(generations);
      expect(seed()).to.equal(first);
    }
  });

  it('serve a new one if their Secret was deleted during a hibernation', async () => {
    await start();
    world.editSpec({ hibernate: true });
    await world.settle();
    world.api.objects.delete(Secret, world.get(Secret, 'demo-volumes') as never);
    await world.settle();
    annotate(await recreate());
    await world.settle();
    expectContinued(2);
  });

  it('keep their Secret and their pods if the Secret of the peers gets another hash seed', async () => {
    await start();
    const podUids = () => world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    const running = podUids();
    const { data } = world.get(Secret, 'demo-volumes');
    const other = { [hashSeedEntry]: Buffer.from('ab'.repeat(8)).toString('base64') };
    world.edit(Secret, 'demo-peers', (one) => ({ ...one, data: { ...one.data, ...other } }));
    world.restartOperator();
    world.editSpec({ terminationGracePeriodSeconds: 77 });
    await world.settle();
    expect(podUids()).to.deep.equal(running);
    expect(world.get(Secret, 'demo-volumes').data).to.deep.equal(data);
    expect(world.reasonOf('Degraded')).to.equal('SecretLost');
    const first = { [hashSeedEntry]: data?.[hashSeedEntry] };
    world.edit(Secret, 'demo-peers', (one) => ({ ...one, data: { ...one.data, ...first } }));
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keep their Secret as long as any claim exists', async () => {
    await start({ nodes: 1, replicationFactor: 1 });
    world.editSpec({ nodes: 3, replicationFactor: 3 });
    await world.settle();
    world.api.objects.delete(RDbCluster, world.cluster as never);
    for (const claim of world.list(claims)) {
      expect(world.find(Secret, 'demo-volumes')).to.not.equal(undefined);
      world.api.objects.delete(claims, claim as never);
    }
    expect(world.find(Secret, 'demo-volumes')).to.equal(undefined);
  });

  it('are described even if the API server refuses other owners for their Secret', async () => {
    const { api } = world.tools;
    const replace: typeof api.replace = async (resource, object, ...rest) => {
      const { name, ownerReferences } = object.metadata;
      const before = world.get(resource, name).metadata.ownerReferences;
      if (resource === Secret && ownerReferences?.length !== before?.length) {
        throw new ApiError('Forbidden', "cannot set an ownerRef on a resource you can't delete");
      }
      return await api.replace(resource, object, ...rest);
    };
    world.tools = { ...world.tools, api: { ...api, replace } };
    await start();
    for (const generations of [2, 3]) {
      annotate(await recreate({ nodes: 4 }));
      await world.settle();
      expectContinued(generations);
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    }
  });

  it('are adopted only after the orphans of that cluster are gone', async () => {
    await start();
    const [first, { uid }] = [seed(), world.cluster.metadata];
    const { objects } = world.api;
    objects.delete(RDbCluster, world.cluster as never, {}, 'Orphan');
    world.create(spec);
    annotate(uid);
    await world.reconcile();
    expect(advice()).to.contain('--cascade=orphan').and.not.contain('delete or rename');
    objects.delete(Secret, world.get(Secret, 'demo-peers') as never);
    await world.reconcile();
    expect(advice()).to.contain('--cascade=orphan');

    const page = readFileSync(new URL('../../docs/operations.md', import.meta.url), 'utf8');
    const kinds = /kubectl delete (statefulset,\S+)/.exec(page)?.[1]?.split(',') ?? [];
    for (const resource of Object.values(resourceTypes)) {
      if (!kinds.includes(resource.kind.toLowerCase())) continue;
      for (const object of world.list(resource)) {
        const { labels = {} } = object.metadata;
        if (labels['app.kubernetes.io/component'] === 'volumes') continue;
        if (labels['rdb.dev/cluster'] === 'demo') objects.delete(resource, object as never);
      }
    }
    await recreate();
    annotate(uid);
    await world.settle();
    expectContinued(2);
    expect(seed()).to.equal(first);
  });

  for (const replicationFactor of [1, 3]) {
    it(`serve a new one whose image is corrected later, with ${replicationFactor} copies`, async () => {
      await start({ replicationFactor });
      world.kubernetes.brokenImages.add('r-db:typo');
      annotate(await recreate({ replicationFactor, image: 'r-db:typo' }));
      await world.settle();
      world.editSpec({ image: 'r-db:next' });
      await world.passMinutes(1);
      expectContinued(2);
    });
  }

  it('serve a new one whose mistyped image is removed later', async () => {
    await start();
    world.kubernetes.brokenImages.add('r-db:typo');
    annotate(await recreate({ image: 'r-db:typo' }));
    await world.settle();
    const state = { waiting: { reason: 'ImagePullBackOff' } };
    for (const { metadata, status } of world.list(resourceTypes.Pod)) {
      const failed = { ...status, containerStatuses: [{ name: 'node', state }] };
      world.edit(resourceTypes.Pod, metadata.name, (pod) => ({ ...pod, status: failed }), 'status');
    }
    world.editSpec({ image: undefined });
    await world.passMinutes(1);
    expectContinued(2);
  });

  it('keep their data if the operator ends in the middle', async () => {
    await start();
    annotate(await recreate());
    let updates = 0;
    world.api.setFault(({ verb, resource }) =>
      verb === 'update' && resource === claims && ++updates > 1 ? { code: 500 } : undefined,
    );
    await world.settle().catch(() => undefined);
    expect(updates).to.be.above(1);
    expect(world.list(Lease)).to.deep.equal([]);
    world.api.setFault(() => undefined);
    world.restartOperator();
    await world.settle();
    expectContinued(2);
  });

  for (const marked of [1, 3]) {
    it(`serve a third cluster if the second one is deleted after it has marked ${marked} claims`, async () => {
      await start();
      const uid = await recreate();
      annotate(uid);
      let updates = 0;
      world.api.setFault(({ verb, resource }) =>
        verb === 'update' && resource === claims && ++updates > marked ? { code: 403 } : undefined,
      );
      await world.reconcile().catch(() => undefined);
      world.api.setFault(() => undefined);
      await recreate();
      expect(advice()).to.contain(`${annotations.adoptVolumes}=${uid}`);
      annotate(uid);
      await world.settle();
      expectContinued(2);
    });
  }

  it('wait for enough nodes, because the operator would delete the other volumes', async () => {
    await start({ nodes: 5 });
    annotate(await recreate({ nodes: 3 }));
    await expectNothingBegun();
    expect(advice()).to.contain('first raise nodes to 5');
    expect(world.list(claims)).to.have.length(5);
    world.editSpec({ nodes: 6 });
    await world.settle();
    expectContinued(2);
  });

  it('need a new cluster, and one that turns on persistence later explains that', async () => {
    await start();
    annotate(await recreate({ persistence: { ...persistence, mode: 'Disabled' } }));
    world.editSpec({ persistence });
    await world.settle();
    expect(world.condition('Degraded')?.message).to.contain('is created with persistence');
  });

  it('need the same number of shards', async () => {
    await start({ shards: 6 });
    annotate(await recreate({ shards: 8 }));
    await expectNothingBegun();
    expect(advice()).to.contain('create it with shards: 6');
  });

  it('need their Secret, which a cluster without volumes does not touch', async () => {
    await start();
    const secret = world.get(Secret, 'demo-volumes');
    const uid = await recreate({ persistence: { ...persistence, mode: 'Disabled' } });
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.get(Secret, 'demo-volumes')).to.deep.equal(secret);
    world.api.objects.delete(Secret, secret as never);
    await recreate();
    annotate(uid);
    await expectNothingBegun();
    expect(advice()).to.contain('Secret demo-volumes does not describe these volumes');
  });

  it('serve a new cluster that begins in hibernation', async () => {
    await start();
    annotate(await recreate({ hibernate: true }));
    // The kubelets report the ends.
    world.api.objects.onChange(({ resource, before, after }) => {
      if (resource !== Pod || after !== undefined) return;
      world.tools.history.recordEndedPod(before?.metadata.uid ?? '');
    });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Hibernating');
    world.editSpec({ hibernate: false });
    await world.settle();
    expectContinued(3);
  });
});
