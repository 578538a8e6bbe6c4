import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { JsonObject } from '../canonical-json.ts';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import { limits } from '../limits.ts';
import { annotations, hashSeedEntry } from '../object-names.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { resolveSpec } from '../resolve-spec.ts';
import { settingFiles } from '../specs/config-map.ts';
import { readPeerSecret } from '../specs/peer-secret.ts';
import { buildTemplate } from '../specs/pod-template.ts';
import { mountFiles } from '../specs/settings-mounts.ts';
import { World } from '../testing/world.ts';

const testSeed = 'fedcba9876543210';

const newerFields: Readonly<Record<string, Partial<RDbClusterSpec>>> = {
  authentication: { authentication: 'Password' },
  tls: { tls: { mode: 'Managed', clientCertificates: 'None' } },
  persistence: { persistence: { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } },
  'memory.whenFull': { memory: { budgetPercent: 75, whenFull: 'EvictLRU' } },
  compression: { compression: { mode: 'Automatic' } },
  transactions: { transactions: 'PerSlot' },
  scriptLimitFactor: { scriptLimitFactor: 1 },
};

describe('a cluster of version 0.1', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ replicationFactor: 3 });
    await world.settle();
    makeEarlier();
    world.restartOperator();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const configMap = () => world.get(resourceTypes.ConfigMap, 'demo-config').data;
  const pods = () => world.list(resourceTypes.Pod);
  const uids = () => pods().map(({ metadata }) => metadata.uid);
  const secret = () => readPeerSecret(world.get(resourceTypes.Secret, 'demo-peers'));

  it('replaces its pods after a person accepts the loss, because new nodes get no data from old ones', async () => {
    const before = uids();
    await world.settle();
    expect(uids()).to.deep.equal(before);
    expect(world.condition('Ready')?.reason).to.equal('AwaitingDataLossAcceptance');
    expect(world.condition('Ready')?.message).to.contain('nodes of version 0.1');
    const { metadata } = world.get(resourceTypes.StatefulSet, 'demo');
    const hash = metadata.annotations?.[annotations.templateHash] ?? '';
    world.annotate({ [annotations.acceptDataLoss]: hash });
    while (uids().some((uid) => before.includes(uid))) {
      // Containers of old pods can't restart without the seed.
      expect(configMap()).to.include({ [hashSeedEntry]: testSeed });
      await world.reconcile();
      world.kubernetes.act();
    }
    await world.settle();
    world.offsetMs += limits.vanishedMs;
    await world.settle();
    // The hash seed is unchanged, and only the Secret contains it.
    expect(secret()?.hashSeed).to.equal(testSeed);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    for (const resource of [
      resourceTypes.ConfigMap,
      resourceTypes.StatefulSet,
      resourceTypes.Pod,
    ]) {
      expect(JSON.stringify(world.list(resource)), resource.kind).not.to.contain(testSeed);
    }
  });

  it('keeps its pods while they have the old image, which does not know the Secret', async () => {
    const before = uids();
    world.tools = { ...world.tools, image: 'rdb.dev/r-db:next' };
    await world.settle();
    expect(uids()).to.deep.equal(before);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(configMap()).to.include({ [hashSeedEntry]: testSeed });
    expect(secret()?.hashSeed).to.equal(testSeed);
    const { metadata } = world.get(resourceTypes.StatefulSet, 'demo');
    expect(metadata.annotations).not.to.have.property(annotations.hashSeed);

    // Change the image and change it back. A pod that is created meanwhile must have settings that
    // the old image knows.
    world.editSpec({ image: 'rdb.dev/r-db:next' });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    world.kubernetes.removePod('demo-2');
    world.kubernetes.act();
    expect(JSON.stringify(world.get(resourceTypes.Pod, 'demo-2').spec)).to.contain('demo-peers');
    world.editSpec({ image: 'rdb.dev/r-db:test' });
    await world.settle();
    expect(JSON.stringify(pods().map(({ spec }) => spec))).not.to.contain('demo-peers');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  for (const [field, change] of Object.entries(newerFields)) {
    it(`refuses ${field} until it gets a newer image`, async () => {
      world.tools = { ...world.tools, image: 'rdb.dev/r-db:next' };
      await world.settle();
      const objects = () => [
        configMap(),
        uids(),
        world.get(resourceTypes.StatefulSet, 'demo').spec,
      ];
      const before = objects();
      world.editSpec(change);
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('ConfigurationInvalid');
      expect(world.condition('Ready')?.message).to.contain(`version 0.1 can't apply ${field}:`);
      expect(objects()).to.deep.equal(before);

      world.editSpec({ image: 'rdb.dev/r-db:next' });
      await world.settle();
      expect(world.reasonOf('Ready')).to.equal('AwaitingDataLossAcceptance');
    });
  }

  it('never gets another hash seed, even without its ConfigMap', async () => {
    const object = world.api.objects.get(resourceTypes.ConfigMap, 'default', 'demo-config');
    if (object !== undefined) world.api.objects.delete(resourceTypes.ConfigMap, object);
    await world.settle();
    expect(secret()?.hashSeed).to.equal(testSeed);
  });

  /** Creates the objects in the same way as an operator of version 0.1. */
  function makeEarlier(): void {
    const { cluster } = world;
    const resolved = resolveSpec(cluster);
    const { spec, hash, metadata } = buildTemplate(cluster, {
      resolved,
      image: 'rdb.dev/r-db:test',
      files: settingFiles(cluster, resolved),
      delivery: mountFiles('demo'),
    });
    const annotated = (object: KubernetesObject, texts: Record<string, string>) => ({
      ...object.metadata,
      annotations: { ...object.metadata.annotations, ...texts },
    });
    world.edit(resourceTypes.ConfigMap, 'demo-config', (object) => ({
      ...object,
      metadata: annotated(object, { [annotations.appliedHash]: 'earlier' }),
      data: { ...object.data, [hashSeedEntry]: testSeed },
    }));
    world.edit(resourceTypes.StatefulSet, 'demo', (object) => ({
      ...object,
      metadata: annotated(object, {
        [annotations.appliedHash]: 'earlier',
        [annotations.templateHash]: hash,
        [annotations.hashSeed]: testSeed,
      }),
      spec: { ...object.spec, template: { metadata, spec } as unknown as JsonObject },
    }));
    for (const pod of pods()) {
      world.edit(resourceTypes.Pod, pod.metadata.name, (object) => ({
        ...object,
        metadata: annotated(object, { [annotations.templateHash]: hash }),
        spec: { ...spec, nodeName: object.spec?.['nodeName'] },
      }));
    }
    const secret = world.api.objects.get(resourceTypes.Secret, 'default', 'demo-peers');
    if (secret !== undefined) world.api.objects.delete(resourceTypes.Secret, secret);
    world.kubernetes.act();
  }
});
