import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeApi } from '@r-db/kubernetes/testing/fake-api.ts';
import { FakeApiClient } from '@r-db/kubernetes/testing/fake-api-client.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { View } from '../object-api.ts';
import { World } from '../testing/world.ts';
import { asBackup, type RDbBackupSpec } from './rdbbackup.ts';

const { Job, RDbBackup } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const correction = { jobs: { nodeSelector: { disk: 'ssd' } } };

describe('a backup whose pod can not start', () => {
  let world: World;
  beforeEach(async () => {
    const api = await FakeApi.start();
    const startMs = Date.parse('2026-12-24T12:00:00Z');
    world = new World({ api, client: new FakeApiClient(api), clockMs: () => startMs });
    world.api.objects.nowMs = () => world.nowMs();
    world.create({ replicationFactor: 3, persistence });
    world.kubernetes.jobs.waiting = { reason: 'ImagePullBackOff', message: 'not found' };
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const statusOf = (name = 'nightly') => asBackup(world.get(RDbBackup, name)).status ?? {};
  const reasonOf = (name?: string) =>
    statusOf(name).conditions?.find(({ type }) => type === 'Running')?.reason;
  const editBackup = (change: Partial<RDbBackupSpec>) =>
    world.edit(RDbBackup, 'nightly', (one) => ({ ...one, spec: { ...one.spec, ...change } }));
  const refuseJobs = (code: number) =>
    world.api.setFault(({ verb, resource }) =>
      verb === 'create' && resource.kind === 'Job' ? { code } : undefined,
    );

  async function getStuck(spec: Partial<RDbBackupSpec> = { schedule: '@daily' }): Promise<void> {
    world.createBackup(spec);
    await world.settle();
    world.offsetMs += 86_400_000;
    await world.settle();
    expect(reasonOf()).to.equal('CannotStart');
  }

  async function expectSuccess(): Promise<void> {
    world.api.setFault(() => undefined);
    world.restartOperator();
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '{}' });
    await world.settle();
    expect(statusOf()).not.to.have.any.keys('lastFailure', 'pendingJob');
    expect(statusOf()).to.have.property('lastSuccess');
    expect(world.eventReasons()).not.to.include('BackupFailed');
  }

  for (const [kind, spec] of Object.entries({ once: {}, daily: { schedule: '@daily' } })) {
    for (const code of [403, 500]) {
      it(`is made ${kind} although its new Job first gets the error ${code}`, async () => {
        await getStuck(spec);
        refuseJobs(code);
        world.editSpec(correction);
        await world.settle().catch(() => {});
        expect(world.list(Job)).to.deep.equal([]);
        await expectSuccess();
        expect(world.list(Job)).to.have.length(1);
      });
    }
  }

  it('is made although the cache still has the deleted Job', async () => {
    await getStuck();
    const jobs = world.list(Job);
    const view: View = {
      ...world.view,
      listOfCluster: async (resource, key) =>
        resource === Job ? jobs : await world.view.listOfCluster(resource, key),
    };
    refuseJobs(403);
    world.editSpec(correction);
    for (let round = 0; round < 3; round++) await world.reconcile({ view });
    await expectSuccess();
  });

  it('is made although the cache has an old status at a second correction', async () => {
    await getStuck();
    const backups = world.list(RDbBackup);
    const view: View = {
      ...world.view,
      listOfCluster: async (resource, key) =>
        resource === RDbBackup ? backups : await world.view.listOfCluster(resource, key),
    };
    world.editSpec(correction);
    while (reasonOf() !== 'Running') await world.reconcile();
    // The first step creates the pod, and the second one reports its fault.
    for (let step = 0; step < 2; step++) world.kubernetes.act();
    world.editSpec({ jobs: undefined });
    await world.reconcile({ view });
    await expectSuccess();
  });

  it('begins again if somebody deletes its Job', async () => {
    await getStuck({});
    world.api.objects.delete(Job, world.list(Job)[0] as never);
    await expectSuccess();
  });

  it('gets no new Job while it is suspended', async () => {
    await getStuck();
    editBackup({ suspend: true });
    world.editSpec(correction);
    await world.settle();
    expect(world.list(Job)).to.have.length(0);
    editBackup({ suspend: false });
    await expectSuccess();
  });

  it('gets no new Job while the cluster hibernates', async () => {
    await getStuck();
    world.editSpec({ ...correction, hibernate: true });
    await world.settle();
    expect(world.list(Job)).to.have.length(0);
    expect(reasonOf()).to.equal('Waiting');
  });

  for (const [reason, spec] of Object.entries({
    Waiting: {},
    StoreInUse: { schedule: '@daily' },
  })) {
    it(`gets no new Job for the store of another one: ${reason}`, async () => {
      const to = { claimName: 'taken' };
      world.createBackup({ ...spec, to }, 'first');
      await getStuck();
      editBackup({ to });
      await world.settle();
      expect(world.list(Job)).to.have.length(1);
      expect(reasonOf()).to.equal(reason);
    });
  }

  it('keeps its store after it has started, also if its spec names another one', async () => {
    await getStuck();
    world.kubernetes.jobs.waiting = undefined;
    await world.settle();
    editBackup({ to: { claimName: 'other' } });
    world.createBackup({}, 'second');
    await world.settle();
    expect(reasonOf('second')).to.equal('Waiting');
  });
});

describe('a hibernation that is not applied', () => {
  for (const change of [{ paused: true }, { threads: 64 }]) {
    it(`stops neither backups nor their alert, with ${JSON.stringify(change)}`, async () => {
      await using world = await World.start();
      world.create({ persistence });
      await world.settle();
      world.createBackup({ schedule: '0 * * * *' });
      world.editSpec({ ...change, hibernate: true });
      world.offsetMs += 3_600_000;
      const { backups } = await world.settle();
      expect(world.list(Job)).to.have.length(1);
      expect(backups[0]?.deadlineMs).to.be.a('number');
    });
  }
});
