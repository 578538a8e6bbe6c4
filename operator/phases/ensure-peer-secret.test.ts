import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { readPeerSecret } from '../specs/peer-secret.ts';
import { World } from '../testing/world.ts';

const testKey = '0123456789abcdef'.repeat(4);
const testSeed = '0123456789abcdef';

describe('the Secret of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3 });
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const secret = () => world.get(resourceTypes.Secret, 'demo-peers');
  const remove = () => {
    const object = world.api.objects.get(resourceTypes.Secret, 'default', 'demo-peers');
    if (object !== undefined) world.api.objects.delete(resourceTypes.Secret, object);
    // A newly generated key would now be different.
    world.tools = { ...world.tools, randomHex: (bytes) => 'ff'.repeat(bytes) };
  };

  it('has a key and the hash seed, an owner, and exists before the pods', async () => {
    await world.settle();
    expect(readPeerSecret(secret())).to.deep.equal({ peerKey: testKey, hashSeed: testSeed });
    expect(secret().metadata.ownerReferences?.[0]?.uid).to.equal(world.cluster.metadata.uid);
    const created = world.api.writes.filter(({ verb }) => verb === 'create');
    const kinds = created.map(({ resource }) => resource.kind);
    expect(kinds.indexOf('Secret')).to.be.below(kinds.indexOf('StatefulSet'));
  });

  it('is the only object with the key', async () => {
    await world.settle();
    const texts = [testKey, Buffer.from(testKey).toString('base64')];
    for (const resource of Object.values(resourceTypes)) {
      if (resource === resourceTypes.Secret) continue;
      const text = JSON.stringify(world.api.objects.list(resource, undefined));
      for (const one of texts) expect(text, resource.kind).not.to.contain(one);
    }
    expect(secret().metadata.annotations ?? {}).to.deep.equal({});
  });

  it('returns with the same content after a deletion, and an Event reports that', async () => {
    await world.settle();
    remove();
    await world.settle();
    expect(readPeerSecret(secret())).to.deep.equal({ peerKey: testKey, hashSeed: testSeed });
    expect(world.eventReasons()).to.include('SecretRecreated');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('gets no new content while running nodes have the old one', async () => {
    await world.settle();
    world.restartOperator();
    remove();
    world.editSpec({ terminationGracePeriodSeconds: 60 });
    expect((await world.settle()).kind).to.equal('blocked');
    expect(world.find(resourceTypes.Secret, 'demo-peers')).to.equal(undefined);
    expect(world.condition('Degraded')).to.include({ status: 'True', reason: 'SecretLost' });
    expect(world.condition('Degraded')?.message).to.contain('Secret demo-peers is missing');
    expect(world.reasonOf('Ready')).to.equal('Blocked');
    expect(world.reasonOf('Available')).to.equal('ShardsLed');
    expect(world.eventReasons()).to.include('SecretLost').and.not.include('ReplacingNode');
  });

  it('gets new content when no node runs any more', async () => {
    await world.settle();
    world.restartOperator();
    remove();
    for (const ordinal of [0, 1, 2]) {
      world.edit(resourceTypes.Pod, `demo-${ordinal}`, pending, 'status');
    }
    await world.reconcile();
    expect(readPeerSecret(secret())?.peerKey).to.equal('ff'.repeat(32));
  });

  const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Delete' } as const;
  for (const [what, spec] of [
    ['without volumes', {}],
    ['with volumes', { persistence }],
  ] as const) {
    it(`is not lost while the pods of an earlier cluster ${what} end`, async () => {
      world.kubernetes.graceMs = 30_000;
      world.editSpec(spec);
      await world.settle();
      // Unlike real nodes, fake ones would take the Leases of the next cluster.
      world.kubernetes.nodesAct = false;
      world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
      world.create({ replicationFactor: 3, ...spec });
      await world.settle();
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
      expect(world.reasonOf('Progressing')).to.equal('AwaitingDeletion');
      expect(world.condition('Progressing')?.message).to.contain('Pod demo-0');
      expect(world.find(resourceTypes.Secret, 'demo-peers')).to.equal(undefined);
      expect(world.find(resourceTypes.StatefulSet, 'demo')).to.equal(undefined);
      world.offsetMs += world.kubernetes.graceMs;
      world.kubernetes.act();
      world.kubernetes.nodesAct = true;
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(world.eventReasons()).not.to.include('SecretLost');
    });
  }

  it('is lost if the ending pods belong to the cluster itself', async () => {
    world.kubernetes.graceMs = 30_000;
    await world.settle();
    world.restartOperator();
    remove();
    const statefulSet = world.get(resourceTypes.StatefulSet, 'demo');
    world.api.objects.delete(resourceTypes.StatefulSet, statefulSet as never);
    await world.reconcile();
    expect(world.reasonOf('Degraded')).to.equal('SecretLost');
  });

  const damages: readonly [string, Record<string, string>][] = [
    ['without a key', { RDB_HASH_SEED: testSeed }],
    ['with half a key', { RDB_HASH_SEED: testSeed, RDB_PEER_KEY: testKey.slice(32) }],
    ['with another hash seed', { RDB_HASH_SEED: 'f'.repeat(16), RDB_PEER_KEY: testKey }],
  ];
  for (const [what, texts] of damages) {
    it(`is not used ${what}, and returns as it was once it is deleted`, async () => {
      await world.settle();
      const entries = Object.entries(texts).map(([name, text]) => [name, btoa(text)]);
      world.edit(resourceTypes.Secret, 'demo-peers', (object) => ({
        ...object,
        data: Object.fromEntries(entries),
      }));
      await world.settle();
      expect(world.condition('Degraded')?.reason).to.equal('SecretLost');
      expect(world.condition('Degraded')?.message).to.contain('Delete it');
      remove();
      await world.settle();
      expect(readPeerSecret(secret())).to.deep.equal({ peerKey: testKey, hashSeed: testSeed });
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    });
  }

  it('is not changed if it has another owner', async () => {
    const data = { RDB_PEER_KEY: btoa('f'.repeat(64)), RDB_HASH_SEED: btoa('f'.repeat(16)) };
    world.api.objects.create(resourceTypes.Secret, 'default', {
      metadata: { name: 'demo-peers' },
      data,
    });
    await world.settle();
    expect(world.condition('Degraded')?.reason).to.equal('ForeignObject');
    expect(secret().data).to.deep.equal(data);
    expect(world.find(resourceTypes.StatefulSet, 'demo')).to.equal(undefined);
  });

  it('must not be deleted if it has lost its owner while nodes run', async () => {
    await world.settle();
    world.edit(resourceTypes.Secret, 'demo-peers', (object) => ({
      ...object,
      metadata: { ...object.metadata, ownerReferences: [] },
    }));
    await world.reconcile();
    expect(world.condition('Degraded')?.message)
      .to.contain("Don't delete it")
      .and.not.contain('delete or rename');
  });

  it('is never listed or watched, because the operator lacks the permission', async () => {
    await world.settle();
    const verbs = world.api.requests
      .filter(({ resource }) => resource === resourceTypes.Secret)
      .map(({ verb }) => verb);
    expect([...new Set(verbs)].sort()).to.deep.equal(['create', 'get']);
  });

  const pending = (pod: object) => ({ ...pod, status: { phase: 'Pending' } });
});
