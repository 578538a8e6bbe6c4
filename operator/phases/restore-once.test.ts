import type { V1Job, V1JobSpec, V1NetworkPolicy, V1Service } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { jobPodSelector } from '../jobs/job-pod.ts';
import { asBackup } from '../jobs/rdbbackup.ts';
import { asImport } from '../jobs/rdbimport.ts';
import { limits } from '../limits.ts';
import type { View } from '../object-api.ts';
import { defaultSpec, World } from '../testing/world.ts';

const { Job, Pod, RDbCluster, Service } = resourceTypes;
const s3 = {
  bucket: 'backups',
  prefix: 'demo',
  endpoint: 'http://minio:9000',
  secretName: 'minio',
};

describe('a new cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const containerOf = (spec: V1JobSpec | undefined) => spec?.template.spec?.containers[0];

  it('is filled with a backup once, when all shards have a leader', async () => {
    const clients = { from: [] };
    const restoreFrom = { from: { s3 } };
    world.create({ replicationFactor: 3, restoreFrom, clients });
    world.createBackup({ to: { s3 } });
    await world.settle();
    const policy = world.get(resourceTypes.NetworkPolicy, 'demo') as unknown as V1NetworkPolicy;
    const matchLabels = jobPodSelector('demo');
    expect(policy.spec?.ingress?.[2]).to.deep.include({
      from: [policy.spec?.podSelector, { matchLabels }].map((podSelector) => ({ podSelector })),
    });
    const [job, ...others] = world.list(Job) as unknown as V1Job[];
    expect(others).to.deep.equal([]);
    expect(job?.metadata?.name).to.equal('demo-restore');
    expect(job?.spec?.backoffLimit).to.equal(0);
    expect(containerOf(job?.spec)?.args).to.deep.equal(['backup', 'restore', 's3://backups/demo']);
    expect(world.reasonOf('Restored')).to.equal('Restoring');
    // A backup of a part of the keys would be the newest one, and the only one that is kept.
    const backup = () => asBackup(world.get(resourceTypes.RDbBackup, 'nightly')).status;
    expect(backup()?.conditions?.[1]?.reason).to.equal('Waiting');
    const status = { conditions: [{ type: 'Complete', status: 'True' }] };
    world.edit(Job, 'demo-restore', (object) => ({ ...object, status }) as never, 'status');
    await world.settle();
    expect(world.reasonOf('Restored')).to.equal('RestoreComplete');
    expect(backup()?.conditions?.[1]?.reason).to.equal('Running');
    world.api.objects.delete(Job, world.get(Job, 'demo-restore') as never);
    await world.settle();
    expect(world.list(Job).map(({ metadata }) => metadata.name)).to.deep.equal([backup()?.job]);
    expect(world.reasonOf('Restored')).to.equal('RestoreComplete');
  });

  it('gets no second restore while the pod of a deleted Job can write', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    world.edit(Pod, 'demo-restore-abcde', (pod) => ({
      ...pod,
      metadata: { ...pod.metadata, finalizers: ['test/still-running'] },
    }));
    world.api.objects.delete(Job, world.get(Job, 'demo-restore') as never);
    world.kubernetes.deletePod('demo-restore-abcde');
    await world.settle();
    expect(world.list(Job)).to.have.length(0);
    expect(world.condition('Restored')?.message).to.contain('Pod demo-restore-abcde');
    world.kubernetes.removePod('demo-restore-abcde');
    await world.settle();
    expect(world.list(Job)).to.have.length(1);
  });

  it('waits for the pod of a Job that was deleted without it, also after a cancellation', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    world.api.objects.delete(Job, world.get(Job, 'demo-restore') as never, {}, 'Orphan');
    await world.settle();
    expect(world.list(Job)).to.have.length(0);
    world.editSpec({ restoreFrom: undefined });
    await world.settle();
    expect(openServices()).not.to.include('demo');
    expect(world.condition('Ready')?.message).to.contain('Pod demo-restore-abcde');
    world.kubernetes.removePod('demo-restore-abcde');
    await world.settle();
    expect(openServices()).to.include('demo');
  });

  it('is filled with the last good backup of an RDbBackup, once there is one', async () => {
    const encryptionKey = { name: 'keys', key: 'backup' };
    world.createBackup({ cluster: 'old', to: { s3 }, encryptionKey });
    world.create({ restoreFrom: { rdbBackup: 'nightly' } });
    await world.settle();
    expect(world.list(Job)).to.deep.equal([]);
    expect(world.condition('Restored')?.message).to.contain('RDbBackup nightly has no backup yet');
    const lastSuccess = { time: '2026-12-24T03:01:00Z', seconds: 60, backup: 'old-2026' };
    const { RDbBackup } = resourceTypes;
    const nameless = { lastSuccess: { time: lastSuccess.time, seconds: 60 } };
    world.edit(RDbBackup, 'nightly', (one) => ({ ...one, status: nameless }), 'status');
    await world.settle();
    expect(world.condition('Restored')?.message).to.contain('set spec.restoreFrom.backup');
    world.edit(RDbBackup, 'nightly', (one) => ({ ...one, status: { lastSuccess } }), 'status');
    await world.settle();
    const container = containerOf((world.get(Job, 'demo-restore') as unknown as V1Job).spec);
    expect(container?.args).to.include.members(['restore', 's3://backups/demo', 'old-2026']);
    expect(container?.env?.map(({ name }) => name)).to.include('RDB_BACKUP_KEY_FILE');
  });

  it('does not guess the last backup of its own RDbBackup, because others can share the store', async () => {
    world.createBackup({ to: { s3 } });
    const status = { lastSuccess: { time: '2026-12-24T03:01:00Z', seconds: 60 } };
    world.edit(resourceTypes.RDbBackup, 'nightly', (one) => ({ ...one, status }), 'status');
    world.create({ restoreFrom: { rdbBackup: 'nightly' } });
    await world.settle();
    expect(world.list(Job)).to.deep.equal([]);
    expect(world.condition('Restored')?.message).to.contain('2026-12-24T03:01:00Z');
  });

  it('is not full because an earlier cluster with its name was', async () => {
    const restoreFrom = { from: { s3 } };
    const earlier = world.create({ restoreFrom });
    await world.settle();
    const status = { conditions: [{ type: 'Complete', status: 'True' }] };
    world.edit(Job, 'demo-restore', (object) => ({ ...object, status }) as never, 'status');
    const { metadata, ...job } = world.get(Job, 'demo-restore');
    world.api.objects.delete(RDbCluster, world.get(RDbCluster, 'demo') as never);
    // Kubernetes deletes the objects of the earlier cluster later.
    world.api.objects.create(Job, 'default', { ...job, metadata } as never);
    world.edit(Job, 'demo-restore', (object) => ({ ...object, status }) as never, 'status');
    world.create({ restoreFrom });
    world.createBackup({ to: { s3 } });
    await world.settle();
    expect(metadata.ownerReferences?.[0]?.uid).to.equal(earlier.metadata.uid);
    expect(world.reasonOf('Restored')).to.equal('Restoring');
    expect(world.reasonOf('Progressing')).to.equal('AwaitingDeletion');
    world.api.objects.delete(Job, world.get(Job, 'demo-restore') as never);
    await world.settle();
    const own = world.get(Job, 'demo-restore').metadata.ownerReferences?.[0]?.uid;
    expect(own).to.equal(world.cluster.metadata.uid);
    expect(world.reasonOf('Restored')).to.equal('Restoring');
    expect(world.list(Job)).to.have.length(1);
  });

  it('gets the newest backup of its store if its own RDbBackup is new, too', async () => {
    // Somebody has applied the same files to another Kubernetes.
    world.createBackup({ to: { s3 }, schedule: '@daily' });
    world.create({ restoreFrom: { rdbBackup: 'nightly' } });
    await world.settle();
    const container = containerOf((world.get(Job, 'demo-restore') as unknown as V1Job).spec);
    expect(container?.args).to.deep.equal(['backup', 'restore', 's3://backups/demo']);
  });

  /** Returns the names of the Services that lead to a pod. */
  const openServices = (): string[] =>
    (world.list(resourceTypes.Service) as unknown as V1Service[])
      .filter(({ spec }) =>
        world.list(resourceTypes.Pod).some(({ metadata }) => {
          const selector = Object.entries(spec?.selector ?? {});
          return selector.every(([name, value]) => metadata.labels?.[name] === value);
        }),
      )
      .map(({ metadata }) => metadata?.name ?? '')
      .sort();

  it('accepts no applications until it has all keys', async () => {
    const service = { ...defaultSpec.service, type: 'NodePort' } as const;
    world.create({ restoreFrom: { from: { s3 } }, service });
    await world.settle();
    expect(openServices()).to.deep.equal(['demo-nodes']);
    expect(world.reasonOf('Ready')).to.equal('AwaitingRestore');
    const container = containerOf((world.get(Job, 'demo-restore') as unknown as V1Job).spec);
    expect(container?.env).to.deep.include({ name: 'RDB_ADDRESSES', value: 'demo-nodes:7379' });
    const status = { conditions: [{ type: 'Complete', status: 'True' }] };
    world.edit(Job, 'demo-restore', (object) => ({ ...object, status }) as never, 'status');
    await world.settle();
    expect(openServices()).to.deep.equal(['demo', 'demo-external', 'demo-nodes']);
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('keeps its applications if restoreFrom is added later', async () => {
    world.create({});
    await world.settle();
    world.editSpec({ restoreFrom: { from: { s3 } } });
    await world.settle();
    expect(world.reasonOf('Restored')).to.equal('Restoring');
    expect(openServices()).to.include('demo');
    expect(world.reasonOf('Ready')).to.equal('Ready');
  });

  it('names what prevents the restore', async () => {
    const message = 'secret "minio" not found';
    world.kubernetes.jobs.waiting = { reason: 'CreateContainerConfigError', message };
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    expect(world.reasonOf('Restored')).to.equal('Restoring');
    expect(world.condition('Restored')?.message).to.contain(message);
  });

  const jobStates = Object.entries({
    runs: {},
    'can not start': { waiting: { reason: 'ImagePullBackOff', message: 'not found' } },
    'has no pod': { refusal: 'exceeded quota' },
  });

  for (const [state, jobs] of jobStates) {
    it(`cancels a restore that ${state} when restoreFrom is removed`, async () => {
      Object.assign(world.kubernetes.jobs, jobs);
      world.create({ restoreFrom: { from: { s3 } } });
      await world.settle();
      world.editSpec({ restoreFrom: undefined });
      await world.settle();
      expect(world.list(Job)).to.deep.equal([]);
      expect(world.eventReasons()).to.include('RestoreCancelled');
      expect(openServices()).to.include('demo');
      expect(world.reasonOf('Ready')).to.equal('Ready');
    });
  }

  const setFinalizersOf = (name: string, finalizers: string[]) =>
    world.edit(Pod, name, (pod) => ({ ...pod, metadata: { ...pod.metadata, finalizers } }));
  const setFinalizers = (...finalizers: string[]) =>
    setFinalizersOf('demo-restore-abcde', finalizers);
  const deleteObject = (resource: typeof Job, name: string) =>
    world.api.objects.delete(resource, world.get(resource, name) as never);

  for (const [circumstance, cause] of Object.entries({
    'nothing else': () => {},
    'a pause': () => world.editSpec({ paused: true }),
    'a deleted Job': () => deleteObject(Job, 'demo-restore'),
    'a deleted Service': () => deleteObject(Service, 'demo'),
    'a cache without its pod': async () => {
      const listOfCluster: View['listOfCluster'] = async (...given) =>
        (await world.view.listOfCluster(...given)).filter(
          ({ metadata }) => metadata.name !== 'demo-restore-abcde',
        );
      for (let count = 0; count < 2; count++) {
        await world.reconcile({ view: { ...world.view, listOfCluster } });
      }
    },
  })) {
    it(`has no applications or backups while a cancelled restore can write, with ${circumstance}`, async () => {
      world.create({ restoreFrom: { from: { s3 } } });
      world.createBackup();
      await world.settle();
      setFinalizers('test/slow');
      world.editSpec({ restoreFrom: undefined });
      await cause();
      await world.settle();
      expect(openServices()).not.to.include('demo');
      expect(world.condition('Ready')?.message).to.contain('Pod demo-restore-abcde');
      expect(world.get(resourceTypes.RDbBackup, 'nightly').status).not.to.have.property('job');
      setFinalizers();
      world.editSpec({ paused: false });
      await world.settle();
      expect(openServices()).to.include('demo');
    });
  }

  it('waits for the restore of a deleted cluster, which could replace writes of applications', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    setFinalizers('test/slow');
    deleteObject(resourceTypes.RDbCluster, 'demo');
    world.offsetMs += 60_000;
    world.api.objects.nowMs = () => world.nowMs();
    world.create({});
    await world.settle();
    expect(openServices()).to.deep.equal(['demo-nodes']);
    expect(world.condition('Ready')?.message).to.match(/Pod demo-restore-abcde .* host is off/);
    setFinalizers();
    await world.settle();
    expect(openServices()).to.include('demo');
  });

  it('waits for the import into a deleted cluster, which could replace writes of applications', async () => {
    world.create({});
    world.createImport({ server: { name: 'old-redis', key: 'url' } });
    await world.settle();
    const pod = 'takeover-import-abcde';
    setFinalizersOf(pod, ['test/slow']);
    deleteObject(resourceTypes.RDbImport, 'takeover');
    deleteObject(RDbCluster, 'demo');
    world.offsetMs += 60_000;
    world.api.objects.nowMs = () => world.nowMs();
    world.create({});
    await world.settle();
    expect(openServices()).to.deep.equal(['demo-nodes']);
    expect(world.condition('Ready')?.message).to.match(/Pod takeover-import-abcde .* host is off/);
    setFinalizersOf(pod, []);
    await world.settle();
    expect(openServices()).to.include('demo');
  });

  it('does not wait for an import that was created together with it', async () => {
    world.create({});
    world.createImport({ server: { name: 'old-redis', key: 'url' } });
    await world.settle();
    expect(world.find(Pod, 'takeover-import-abcde')).not.to.equal(undefined);
    expect(openServices()).to.include('demo');
  });

  it('names the restore pod of a deleted cluster to backups and imports that wait for it', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    setFinalizers('test/slow');
    deleteObject(RDbCluster, 'demo');
    world.create({});
    world.createBackup();
    world.createImport({ server: { name: 'old-redis', key: 'url' } });
    await world.settle();
    const backup = asBackup(world.get(resourceTypes.RDbBackup, 'nightly')).status;
    const takeover = asImport(world.get(resourceTypes.RDbImport, 'takeover')).status;
    for (const condition of [backup?.conditions?.[1], takeover?.conditions?.[0]]) {
      expect(condition?.message).to.match(/^Pod demo-restore-abcde .* host is off/);
    }
  });

  it('begins no second restore before a cancelled one has ended', async () => {
    const restoreFrom = { from: { s3 } };
    world.create({ restoreFrom });
    await world.settle();
    const { uid } = world.get(Job, 'demo-restore').metadata;
    setFinalizers('test/slow');
    for (const change of [undefined, restoreFrom]) {
      world.editSpec({ restoreFrom: change });
      await world.settle();
    }
    expect(world.get(Job, 'demo-restore').metadata.uid).to.equal(uid);
    setFinalizers();
    await world.settle();
    expect(world.get(Job, 'demo-restore').metadata.uid).not.to.equal(uid);
  });

  it('is not closed again because the cache still has its closed Service', async () => {
    const restoreFrom = { from: { s3 } };
    world.create({ restoreFrom });
    await world.settle();
    const stale = [world.get(Service, 'demo')];
    world.editSpec({ restoreFrom: undefined });
    await world.settle();
    world.editSpec({ restoreFrom });
    const get: View['get'] = async (resource, key) =>
      (resource === Service && key.name === 'demo' && stale.pop()) || world.view.get(resource, key);
    await world.reconcile({ view: { ...world.view, get } });
    expect(openServices()).to.include('demo');
  });

  for (const [state, jobs] of jobStates) {
    const prefix = state === 'runs' ? 'demo' : 'corrected';
    it(`restores ${prefix} if restoreFrom changes while the Job ${state}`, async () => {
      Object.assign(world.kubernetes.jobs, jobs);
      world.create({ restoreFrom: { from: { s3 } } });
      await world.settle();
      world.offsetMs += limits.podMissingMs;
      world.editSpec({ restoreFrom: { from: { s3: { ...s3, prefix: 'corrected' } } } });
      await world.settle();
      const container = containerOf((world.get(Job, 'demo-restore') as unknown as V1Job).spec);
      expect(container?.args).to.include(`s3://backups/${prefix}`);
    });
  }

  it('does not restore the old source if a stuck restore now names a missing RDbBackup', async () => {
    const { jobs } = world.kubernetes;
    jobs.waiting = { reason: 'CreateContainerConfigError', message: 'secret minio not found' };
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    world.editSpec({ restoreFrom: { rdbBackup: 'other' } });
    await world.settle();
    expect(world.list(Job)).to.deep.equal([]);
    expect(world.condition('Restored')?.message).to.contain('RDbBackup other does not exist');
  });

  it('keeps a deleted Service closed, also if Ready reports another problem', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    await world.settle();
    world.kubernetes.breakPod('demo-0');
    world.kubernetes.restartContainer('demo-0');
    while (world.reasonOf('Ready') === 'AwaitingRestore') {
      world.offsetMs += 60_000;
      await world.reconcile();
    }
    deleteObject(Service, 'demo');
    world.kubernetes.broken.clear();
    await world.settle();
    expect(openServices()).not.to.include('demo');
  });

  it('opens a deleted Service again if the restore was added while the cluster served', async () => {
    world.create({});
    await world.settle();
    world.editSpec({ restoreFrom: { from: { s3 } } });
    await world.settle();
    deleteObject(Service, 'demo');
    await world.settle();
    expect(openServices()).to.include('demo');
  });

  for (const how of ['cancelled', 'deleted']) {
    it(`starts no backup while a ${how} restore can write, also with open Services`, async () => {
      world.create({});
      await world.settle();
      world.editSpec({ restoreFrom: { from: { s3 } } });
      world.createBackup();
      await world.settle();
      setFinalizers('test/slow');
      world.editSpec({ restoreFrom: undefined });
      if (how === 'deleted') deleteObject(Job, 'demo-restore');
      await world.settle();
      expect(world.list(Job).map(({ metadata }) => metadata.name)).to.deep.equal(
        how === 'deleted' ? [] : ['demo-restore'],
      );
    });
  }

  it('can continue without the restore if that has failed', async () => {
    world.create({ restoreFrom: { from: { s3 } } });
    world.createBackup();
    world.kubernetes.jobs.endOf = () => ({ succeeds: false, output: 'it already has 5 keys' });
    await world.settle();
    expect(world.reasonOf('Restored')).to.equal('RestoreFailed');
    expect(world.condition('Restored')?.message).to.contain('correct the cause and delete the Job');
    expect(world.condition('Restored')?.message).to.contain('remove spec.restoreFrom to keep');
    const backup = () => asBackup(world.get(resourceTypes.RDbBackup, 'nightly')).status;
    expect(backup()?.conditions?.[1]?.reason).to.equal('Waiting');
    expect(openServices()).not.to.include('demo');
    expect(world.condition('Ready')?.message).to.contain('remove spec.restoreFrom to keep');
    world.kubernetes.jobs.endOf = () => undefined;
    world.editSpec({ restoreFrom: undefined });
    await world.settle();
    expect(openServices()).to.include('demo');
    expect(world.condition('Restored')).to.equal(undefined);
    expect(backup()?.conditions?.[1]?.reason).to.equal('Running');
  });
});
