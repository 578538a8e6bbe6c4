import type { V1PolicyRule } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { annotationNames } from '@r-db/proto/leases.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { usesVolume } from '../specs/volumes.ts';
import { defaultSpec, World } from '../testing/world.ts';

const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;

describe('hibernation', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const pods = () => world.list(resourceTypes.Pod);
  const contentsOfLeases = () =>
    world.list(resourceTypes.Lease).map(({ metadata, spec }) => [metadata.annotations, spec]);
  const canUpdate = (lease: string): boolean =>
    (world.get(resourceTypes.Role, 'demo-nodes')['rules'] as unknown as V1PolicyRule[]).some(
      ({ verbs, resourceNames }) => verbs.includes('update') && resourceNames?.includes(lease),
    );
  const canUpdateLeases = () => canUpdate('demo-shard-0');

  it('stops all pods, and changes neither Leases nor volumes', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    const leases = contentsOfLeases();
    expect(canUpdateLeases()).to.equal(true);
    world.editSpec({ hibernate: true });
    await world.reconcile();
    // The nodes can't leave their in-sync sets.
    expect(canUpdateLeases()).to.equal(false);
    await world.settle();
    expect(pods()).to.have.length(0);
    world.offsetMs += 10 * limits.unhealthyAfterMs;
    await world.settle();
    expect(contentsOfLeases()).to.deep.equal(leases);
    expect(world.list(resourceTypes.PersistentVolumeClaim)).to.have.length(3);
    expect(world.condition('Ready')).to.include({ status: 'False', reason: 'Hibernating' });
    expect(world.reasonOf('Progressing')).to.equal('Stable');
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    expect(world.eventReasons()).to.include('Hibernating').and.not.to.include('Unavailable');
  });

  for (const [state, change] of [
    ['paused', { paused: true }],
    ['invalid', { resources: { limits: { memory: '1Mi' } } }],
  ] as const) {
    it(`names the spec as the reason if the pods of a ${state} cluster don't start again`, async () => {
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.settle();
      world.editSpec({ ...change, hibernate: false });
      await world.settle();
      world.offsetMs += limits.podMissingMs;
      await world.settle();
      expect(world.condition('Degraded')?.message).to.contain('spec is paused or invalid');
    });

    it(`is not reported while the pods of a ${state} cluster continue`, async () => {
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      world.editSpec({ hibernate: true, ...change });
      await world.settle();
      expect(pods()).to.have.length(3);
      expect(world.condition('Available')?.status).to.equal('True');
      expect(world.reasonOf('Ready')).to.not.equal('Hibernating');
    });
  }

  it('ends with all data, even if the operator restarts meanwhile', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.reconcile();
    // The kubelets report the ends.
    for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
    await world.settle();
    world.restartOperator();
    await world.settle();
    world.editSpec({ hibernate: false });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(pods()).to.have.length(3);
    expect(canUpdateLeases()).to.equal(true);
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('ShardsReset');
  });

  for (const returnsEarlier of [false, true]) {
    it(`needs no person if the operator misses the end of the pods (returns before the wake: ${returnsEarlier})`, async () => {
      const listRecords = () =>
        world
          .list(resourceTypes.Lease)
          .flatMap(({ metadata }) => metadata.annotations?.[annotationNames.ended] ?? []);
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.reconcile();
      for (const ordinal of [0, 1, 2].filter((one) => canUpdate(`demo-node-${one}`))) {
        const incarnation = world.kubernetes.lastMemberOf(`demo-${ordinal}`)?.incarnation;
        world.edit(resourceTypes.Lease, `demo-node-${ordinal}`, (lease) => {
          const annotations = {
            ...lease.metadata.annotations,
            [annotationNames.ended]: incarnation,
          };
          return { ...lease, metadata: { ...lease.metadata, annotations } };
        });
      }
      while (pods().length > 0) world.kubernetes.act();
      world.restartOperator();
      if (returnsEarlier) {
        await world.settle();
        expect(listRecords(), 'with these, a node could continue alone').to.deep.equal([]);
        world.restartOperator();
      }
      world.editSpec({ hibernate: false });
      await world.passMinutes(2);
      expect(world.reasonOf('Ready'), world.condition('Degraded')?.message).to.equal('Ready');
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
    });
  }

  for (const isInterrupted of [false, true]) {
    it(`needs no person if the operator restarts while the new pods start (interrupted: ${isInterrupted})`, async () => {
      const hibernate = async (): Promise<void> => {
        world.editSpec({ hibernate: true });
        for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
        await world.settle();
      };
      /** The new pods take their node Leases, but the operator doesn't reach them yet. */
      const startPods = async (): Promise<void> => {
        world.silent = true;
        world.editSpec({ hibernate: false });
        await world.settle();
        expect(pods()).to.have.length(3);
      };
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      await hibernate();
      if (isInterrupted) {
        await startPods();
        await hibernate();
        await world.passMinutes(2);
        expect(pods()).to.have.length(0);
      }
      await startPods();
      world.restartOperator();
      world.silent = false;
      await world.passMinutes(2);
      expect(world.reasonOf('Ready'), world.condition('Degraded')?.message).to.equal('Ready');
      expect(world.kubernetes.copies.losses).to.deep.equal([]);
    });
  }

  it('needs no person if the operator restarts after it has replaced the StatefulSet', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ hibernate: true });
    for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
    await world.settle();
    world.silent = true;
    const larger = { ...persistence, volumeClaim: { size: '50Gi' } };
    world.editSpec({ hibernate: false, persistence: larger });
    await world.settle();
    expect(world.eventReasons()).to.include('VolumesChanging');
    world.restartOperator();
    world.silent = false;
    await world.passMinutes(2);
    expect(world.reasonOf('Ready'), world.condition('Degraded')?.message).to.equal('Ready');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
  });

  it('ends with all data if it was interrupted before the pods could start', async () => {
    const failover = { ...defaultSpec.failover, totalLoss: 'Reset' } as const;
    world.create({ replicationFactor: 3, persistence, failover });
    await world.settle();
    world.editSpec({ hibernate: true });
    for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
    await world.settle();
    world.editSpec({ hibernate: false });
    await world.reconcile();
    world.editSpec({ hibernate: true });
    await world.reconcile();
    world.offsetMs += 2 * limits.volumesMs;
    world.editSpec({ hibernate: false });
    await world.settle();
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('ShardsReset');
  });

  it('ends with all data after a change is undone with which no pod became ready', async () => {
    world.create({ replicationFactor: 3, persistence, image: 'r-db:good' });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.reconcile();
    for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
    await world.settle();
    world.kubernetes.brokenImages.add('r-db:typo');
    world.editSpec({ hibernate: false, image: 'r-db:typo' });
    await world.settle();
    expect(world.reasonOf('Ready')).not.to.equal('Ready');
    world.editSpec({ image: 'r-db:good' });
    await world.settle(60);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.kubernetes.copies.losses).to.deep.equal([]);
    expect(world.eventReasons()).not.to.include('ShardsReset');
  });

  it("is not confused with pods that fail while a new template can't start", async () => {
    world.create({ replicationFactor: 3, persistence, image: 'r-db:good' });
    await world.settle();
    world.kubernetes.brokenImages.add('r-db:typo');
    world.editSpec({ image: 'r-db:typo' });
    await world.settle();
    const uids = () => pods().map(({ metadata }) => metadata.uid);
    const before = uids();
    for (const { metadata } of pods()) world.kubernetes.breakPod(metadata.name);
    await world.settle();
    expect(uids()).to.deep.equal(before);
  });

  it('keeps the Secret without which nobody can read the volumes', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.settle();
    world.restartOperator();
    await world.settle();
    const secret = world.get(resourceTypes.Secret, 'demo-peers');
    world.api.objects.delete(resourceTypes.Secret, secret as never);
    await world.settle();
    expect(world.get(resourceTypes.Secret, 'demo-peers').data).to.deep.equal(secret.data);
    expect(world.eventReasons()).to.include('SecretRecreated');
    expect(world.reasonOf('Ready')).to.equal('Hibernating');
  });

  it('waits until every pod has a volume', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    world.editSpec({ persistence, hibernate: true });
    await world.reconcile();
    await world.reconcile();
    expect(pods()).to.have.length(3);
    await world.settle(60);
    expect(pods()).to.have.length(0);
    expect(world.list(resourceTypes.PersistentVolumeClaim)).to.have.length(3);
  });

  /** Kubernetes keeps a claim with this finalizer until its pod has ended. */
  function deleteClaim(name: string): void {
    const { objects } = world.api;
    const { PersistentVolumeClaim } = resourceTypes;
    const claim = objects.patch(
      PersistentVolumeClaim,
      world.get(PersistentVolumeClaim, name) as never,
      {
        metadata: { finalizers: ['kubernetes.io/pvc-protection'] },
      },
    );
    objects.delete(PersistentVolumeClaim, claim);
  }

  it('waits while a claim would end with its pod, and a condition names it', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    deleteClaim('data-demo-1');
    world.editSpec({ hibernate: true });
    await world.settle();
    expect(pods()).to.have.length(3);
    expect(world.reasonOf('Degraded')).to.equal('ClaimsDeleted');
    expect(world.condition('Degraded')?.message).to.include('data-demo-1');
  });

  it('is like a replacement of the only node, which such a claim stops, too', async () => {
    world.create({ nodes: 1, replicationFactor: 1, persistence });
    await world.settle();
    const [{ metadata: before } = expect.fail('no pod')] = pods();
    deleteClaim('data-demo-0');
    world.editSpec({ threads: 2 });
    await world.settle();
    expect(pods()[0]?.metadata.uid).to.equal(before.uid);
    expect(world.reasonOf('Progressing')).to.equal('AwaitingDataLossAcceptance');
  });

  for (const deleted of [0, 1, defaultSpec.shards]) {
    it(`ends with the volumes, even if the spec no longer wants them, with ${deleted} deleted Leases`, async () => {
      world.create({ replicationFactor: 1, persistence });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.reconcile();
      for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
      await world.settle();
      for (let shard = 0; shard < deleted; shard++) {
        const lease = world.get(resourceTypes.Lease, `demo-shard-${shard}`);
        world.api.objects.delete(resourceTypes.Lease, lease as never);
      }
      world.editSpec({ hibernate: false, persistence: undefined });
      await world.settle(100);
      // Failovers have followed the recovery. Now the operator would report a loss.
      world.offsetMs += limits.failoverSettledMs;
      await world.settle();
      expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('ShardsReset');
      // Then the data moves to nodes without volumes.
      expect(world.reasonOf('Ready')).to.equal('Ready');
      expect(pods().map(({ spec }) => usesVolume(spec))).to.deep.equal([false, false, false]);
    });
  }

  it('keeps the hash seed of the volumes if a new operator finds no Secret', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.settle();
    const secret = world.get(resourceTypes.Secret, 'demo-peers');
    world.api.objects.delete(resourceTypes.Secret, secret as never);
    world.restartOperator();
    Object.assign(world.tools, { randomHex: (bytes: number) => 'ee'.repeat(bytes) });
    await world.settle();
    const { data } = world.get(resourceTypes.Secret, 'demo-peers');
    expect(data?.['RDB_HASH_SEED']).to.equal(secret.data?.['RDB_HASH_SEED']);
  });

  for (const remedy of ['restores the Secret of the volumes', 'deletes the claims'] as const) {
    it(`invents no hash seed if both Secrets are lost, until a person ${remedy}`, async () => {
      const { PersistentVolumeClaim, Secret } = resourceTypes;
      world.create({ replicationFactor: 3, persistence });
      await world.settle();
      world.editSpec({ hibernate: true });
      await world.settle();
      const saved = world.get(Secret, 'demo-volumes');
      for (const secret of world.list(Secret)) world.api.objects.delete(Secret, secret as never);
      world.restartOperator();
      Object.assign(world.tools, { randomHex: (bytes: number) => 'ee'.repeat(bytes) });
      await world.settle();
      expect(world.list(Secret)).to.deep.equal([]);
      expect(world.reasonOf('Degraded')).to.equal('SecretLost');
      const keepsData = remedy !== 'deletes the claims';
      if (keepsData) {
        const { name, namespace, labels } = saved.metadata;
        const metadata = { name, namespace, labels };
        await world.tools.api.create(Secret, { ...saved, metadata } as typeof saved);
      } else {
        for (const claim of world.list(PersistentVolumeClaim)) {
          world.api.objects.delete(PersistentVolumeClaim, claim as never);
        }
      }
      await world.settle();
      const seed = world.get(Secret, 'demo-peers').data?.['RDB_HASH_SEED'];
      expect(seed === saved.data?.['RDB_HASH_SEED']).to.equal(keepsData);
      expect(world.reasonOf('Degraded')).to.equal('NoFault');
    });
  }

  it('waits while only running nodes have the hash seed', async () => {
    const { Secret } = resourceTypes;
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    const saved = world.get(Secret, 'demo-peers');
    for (const secret of world.list(Secret)) world.api.objects.delete(Secret, secret as never);
    world.restartOperator();
    world.editSpec({ hibernate: true });
    await world.settle();
    expect(pods()).to.have.length(3);
    expect(canUpdateLeases()).to.equal(true);
    expect(world.reasonOf('Ready')).to.equal('Blocked');
    expect(world.condition('Degraded')?.message.match(/is missing/g)).to.have.length(1);
    const { name, namespace, labels, ownerReferences } = saved.metadata;
    const metadata = { name, namespace, labels, ownerReferences };
    await world.tools.api.create(Secret, { ...saved, metadata } as typeof saved);
    await world.settle();
    expect(pods()).to.have.length(0);
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
  });

  it('waits for the end of a restore, because its Job never runs twice', async () => {
    world.create({ persistence, restoreFrom: { from: { claimName: 'backups' } } });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.settle();
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.equal(3);
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '' });
    await world.settle();
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.equal(0);
    expect(world.reasonOf('Restored')).to.equal('RestoreComplete');
  });

  it('waits for a restore that cannot begin before the last pod is ready', async () => {
    const restoreFrom = { from: { claimName: 'backups' } };
    world.kubernetes.broken.add('demo-2');
    world.create({ replicationFactor: 3, persistence, hibernate: true, restoreFrom });
    await world.passMinutes(2);
    expect(world.reasonOf('Ready')).to.equal('AwaitingRestore');
    world.kubernetes.broken.clear();
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '' });
    await world.settle();
    expect(world.reasonOf('Restored')).to.equal('RestoreComplete');
    expect(world.reasonOf('Ready')).to.equal('Hibernating');
  });

  it('waits for a restore whose Job the cache still lacks', async () => {
    world.create({ persistence, hibernate: true, restoreFrom: { from: { claimName: 'backups' } } });
    await world.settle();
    const get: View['get'] = async (resource, key) =>
      resource === resourceTypes.Job ? undefined : await world.view.get(resource, key);
    await world.reconcile({ view: { ...world.view, get } });
    expect(world.get(resourceTypes.StatefulSet, 'demo').spec?.['replicas']).to.equal(3);
  });

  it('follows a change of whenDeleted, so that a deletion keeps the volumes', async () => {
    world.create({ persistence: { ...persistence, whenDeleted: 'Delete' } });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.settle();
    world.editSpec({ persistence });
    await world.settle();
    world.api.objects.delete(resourceTypes.RDbCluster, world.cluster as never);
    expect(world.list(resourceTypes.PersistentVolumeClaim)).to.have.length(3);
  });

  it('stops pods whose StatefulSet was just being replaced', async () => {
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ persistence: { ...persistence, volumeClaim: { size: '8Gi' } } });
    await world.reconcile();
    expect(world.find(resourceTypes.StatefulSet, 'demo')).to.equal(undefined);
    world.editSpec({ hibernate: true });
    await world.settle();
    expect(pods()).to.have.length(0);
  });

  it('does not let clients into a new cluster before its restore', async () => {
    world.create({ persistence, hibernate: true, restoreFrom: { from: { claimName: 'backups' } } });
    await world.settle();
    world.editSpec({ hibernate: false });
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('AwaitingRestore');
  });

  it('ends without an Event about a failover, which a later failure still has', async () => {
    const settleReported = async () => {
      await world.settle();
      world.offsetMs += limits.failoverSettledMs;
      await world.settle();
    };
    world.create({ replicationFactor: 3, persistence });
    await world.settle();
    world.editSpec({ hibernate: true });
    await world.reconcile();
    for (const { metadata } of pods()) world.tools.history.recordEndedPod(metadata.uid ?? '');
    await world.settle();
    world.editSpec({ hibernate: false });
    await settleReported();
    expect(world.eventReasons()).to.include('ShardsRecovered').and.not.to.include('Failover');
    world.offsetMs += limits.resetReportedMs;
    for (const { metadata } of pods()) world.kubernetes.restartContainer(metadata.name);
    await settleReported();
    expect(world.eventReasons()).to.include('Failover');
  });
});
