import type { V1Job } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeApi } from '@r-db/kubernetes/testing/fake-api.ts';
import { FakeApiClient } from '@r-db/kubernetes/testing/fake-api-client.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../limits.ts';
import type { RDbClusterSpec } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';
import { asBackup, type RDbBackupStatus } from './rdbbackup.ts';

const { Job, RDbBackup, RDbCluster } = resourceTypes;
const s3 = {
  bucket: 'backups',
  prefix: 'demo',
  endpoint: 'http://minio:9000',
  secretName: 'minio',
};
const dayMs = 86_400_000;
const result = { backup: 'demo-2026-12-24T03-00-00Z', bytes: 42 * 1024 ** 2 };
const good = { succeeds: true, output: JSON.stringify(result) };
const bad = { succeeds: false, output: 'reading\nrdb backup: the bucket is missing\n' };

describe('backups', () => {
  let world: World;
  beforeEach(async () => {
    const api = await FakeApi.start();
    const startMs = Date.parse('2026-12-24T12:00:00Z');
    world = new World({ api, client: new FakeApiClient(api), clockMs: () => startMs });
    world.api.objects.nowMs = () => world.nowMs();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const statusOf = (name = 'nightly'): RDbBackupStatus =>
    asBackup(world.get(RDbBackup, name)).status ?? {};
  const reasonOf = (type: string, name?: string) =>
    statusOf(name).conditions?.find((condition) => condition.type === type)?.reason;
  const messageOf = (type: string, name?: string) =>
    statusOf(name).conditions?.find((condition) => condition.type === type)?.message;
  const jobs = () => world.list(Job).map(({ metadata }) => metadata.name);
  const wait = async (ms: number) => {
    world.offsetMs += ms;
    await world.settle();
  };

  it('get only the login of their Secret, which the endpoint can not expand', async () => {
    world.create();
    world.createBackup({
      to: { s3: { ...s3, endpoint: 'http://other/$(AWS_SECRET_ACCESS_KEY)' } },
    });
    await world.settle();
    const { spec } = world.get(Job, jobs()[0] ?? '') as unknown as V1Job;
    const container = spec?.template.spec?.containers[0];
    expect(container).to.not.have.property('envFrom');
    const variables = container?.env?.filter(({ name }) => name.startsWith('AWS_')) ?? [];
    expect(variables.map(({ valueFrom }) => valueFrom?.secretKeyRef)).to.deep.equal([
      undefined,
      { name: 'minio', key: 'AWS_ACCESS_KEY_ID' },
      { name: 'minio', key: 'AWS_SECRET_ACCESS_KEY' },
      { name: 'minio', key: 'AWS_SESSION_TOKEN', optional: true },
    ]);
  });

  for (const output of ['null', '{"backup":{},"bytes":"many"}']) {
    it(`ignore the result ${output} of another image`, async () => {
      world.kubernetes.jobs.endOf = () => ({ succeeds: true, output });
      world.create();
      world.createBackup({ to: { s3 } });
      await world.settle();
      expect(statusOf().lastSuccess).to.have.keys('time', 'seconds');
    });
  }

  const passwordSecret = { name: 'demo-auth', key: 'password' };
  const admin = { name: 'ops', access: 'Admin', keys: ['*'], passwordSecret } as const;
  for (const change of [
    { users: [admin] },
    { authentication: 'Disabled' },
    { tls: { mode: 'Managed' } },
  ]) {
    it(`wait until all pods have a change of ${Object.keys(change)}`, async () => {
      world.create({ replicationFactor: 3, authentication: 'Password' });
      await world.settle();
      world.editSpec(change as Partial<RDbClusterSpec>);
      world.createBackup({ to: { s3 } });
      await world.reconcile();
      expect(messageOf('Running')).to.include('passwords or certificates');
      expect(jobs()).to.deep.equal([]);
      await world.settle();
      expect(reasonOf('Running')).to.equal('Running');
    });
  }

  it('do not wait for ever if such a change is stuck', async () => {
    world.create({ replicationFactor: 3, authentication: 'Password' });
    await world.settle();
    world.editSpec({ users: [{ ...admin, passwordSecret: { name: 'typo', key: 'password' } }] });
    world.createBackup({ to: { s3 } });
    await world.settle();
    expect(reasonOf('Running')).to.equal('Waiting');
    await wait(limits.backupAwaitsLoginsMs);
    expect(reasonOf('Running')).to.equal('Running');
  });

  it('without a schedule are made once, and their results stay without the Job', async () => {
    world.create();
    world.createBackup({ to: { s3 } });
    await world.settle();
    expect(reasonOf('Running')).to.equal('Running');
    const [name = ''] = jobs();
    const { spec, metadata } = world.get(Job, name) as unknown as V1Job;
    expect(metadata?.ownerReferences?.[0]).to.include({ kind: 'RDbBackup', name: 'nightly' });
    const container = spec?.template.spec?.containers[0];
    expect(container?.args).to.deep.equal(['backup', 'create', 's3://backups/demo']);
    expect(container?.env).to.deep.include({ name: 'RDB_ADDRESSES', value: 'demo:7379' });
    // A Job that can't start must fail at some time, because it prevents others.
    expect(spec?.activeDeadlineSeconds).to.equal(86_400);
    world.kubernetes.jobs.endOf = () => good;
    await wait(5_000);
    expect(statusOf().lastSuccess).to.deep.include({
      backup: result.backup,
      size: '42Mi',
      seconds: 5,
    });
    expect(reasonOf('BackedUp')).to.equal('BackupComplete');
    expect(reasonOf('Running')).to.equal('Idle');
    expect(world.eventReasons()).to.include('BackupComplete');
    world.api.objects.delete(Job, world.get(Job, name) as never);
    world.restartOperator();
    await wait(dayMs);
    expect(jobs()).to.deep.equal([]);
    expect(reasonOf('BackedUp')).to.equal('BackupComplete');
  });

  it('with a schedule are repeated, and the newest Jobs stay', async () => {
    world.create();
    world.createBackup({ schedule: '@daily', keep: 7 });
    await world.settle();
    expect(jobs()).to.deep.equal([]);
    expect(Date.parse(statusOf().nextTime ?? '') % dayMs).to.equal(0);
    world.kubernetes.jobs.endOf = () => good;
    for (let day = 1; day <= 4; day++) await wait(dayMs);
    expect(jobs()).to.have.length(3);
    const { spec } = world.list(Job).at(-1) as unknown as V1Job;
    const args = ['backup', 'create', '/backups', '--keep', '7'];
    expect(spec?.template.spec?.containers[0]?.args).to.deep.equal(args);
    world.edit(RDbBackup, 'nightly', ({ spec, ...one }) => ({
      ...one,
      spec: { ...spec, suspend: true },
    }));
    await wait(dayMs);
    expect(reasonOf('Running')).to.equal('Suspended');
    expect(reasonOf('BackedUp')).to.equal('BackupComplete');
  });

  it('that fail have the reason, and a deadline for the next good one', async () => {
    world.create();
    world.createBackup({ schedule: '@daily' });
    world.kubernetes.jobs.endOf = () => good;
    await wait(dayMs);
    const { backups: before } = await world.reconcile();
    world.kubernetes.jobs.endOf = () => bad;
    await wait(dayMs);
    expect(reasonOf('BackedUp')).to.equal('BackupFailed');
    const since = statusOf().lastSuccess?.time;
    expect(messageOf('BackedUp')).to.contain(
      `the bucket is missing. The last good one is of ${since}`,
    );
    expect(world.eventReasons()).to.include('BackupFailed');
    const { backups } = await world.reconcile();
    expect(backups).to.deep.equal(before);
    const midnight = Math.ceil(Date.parse(since ?? '') / dayMs) * dayMs;
    expect(backups[0]?.deadlineMs).to.equal(midnight + 3_600_000);
  });

  it('can run on the hosts that are only for the cluster', async () => {
    const tolerations = [{ key: 'databases', operator: 'Exists' }];
    world.create({ scheduling: { tolerations } });
    world.createBackup();
    await world.settle();
    const { spec } = world.list(Job)[0] as unknown as V1Job;
    expect(spec?.template.spec?.tolerations).to.deep.equal(tolerations);
  });

  it('leaves a lost host, even if the database pods stay there', async () => {
    const outage = {
      key: 'node.kubernetes.io/unreachable',
      operator: 'Exists',
      effect: 'NoExecute',
    };
    const limited = { ...outage, key: 'node.kubernetes.io/not-ready', tolerationSeconds: 60 };
    const tolerations = [limited, { operator: 'Exists' }];
    world.create({ scheduling: { tolerations } });
    world.createBackup();
    await world.settle();
    const { spec } = world.list(Job)[0] as unknown as V1Job;
    const first = { ...outage, tolerationSeconds: 300 };
    expect(spec?.template.spec?.tolerations).to.deep.equal([first, ...tolerations]);
  });

  it('name what prevents their pod', async () => {
    world.create();
    const message = 'secret "minio" not found';
    world.kubernetes.jobs.waiting = { reason: 'CreateContainerConfigError', message };
    world.createBackup();
    await world.settle();
    expect(reasonOf('Running')).to.equal('CannotStart');
    expect(messageOf('Running')).to.contain(message);
  });

  for (const change of [{ image: 'rdb:corrected' }, { jobs: { nodeSelector: { disk: 'ssd' } } }]) {
    it(`get a change of ${Object.keys(change)} only if their pod can not start`, async () => {
      const jobIds = () => world.list(Job).map(({ metadata }) => metadata.uid);
      world.create({ replicationFactor: 3 });
      world.createBackup({ to: { s3 } });
      await world.settle();
      const [first] = jobIds();
      world.editSpec(change);
      await world.settle();
      expect(jobIds()).to.deep.equal([first]);
      world.kubernetes.jobs.waiting = { reason: 'ImagePullBackOff', message: 'not found' };
      await world.settle();
      expect(jobIds()).to.have.length(1).and.not.include(first);
      expect(statusOf().lastFailure).to.equal(undefined);
    });
  }

  it('name why Kubernetes creates no pod for them', async () => {
    world.create();
    world.kubernetes.jobs.refusal = 'exceeded quota: team';
    world.createBackup();
    await world.settle();
    await wait(limits.podMissingMs + 1_000);
    const [name = ''] = jobs();
    expect(reasonOf('Running')).to.equal('CannotStart');
    expect(messageOf('Running')).to.equal(`Job ${name} has no pod: exceeded quota: team`);
    world.kubernetes.jobs.refusal = undefined;
    await world.settle();
    expect(reasonOf('Running')).to.equal('Running');
  });

  it('wait for their cluster, and end with it', async () => {
    world.createBackup();
    await world.settle();
    expect(reasonOf('Running')).to.equal('ClusterMissing');
    world.create();
    await world.settle();
    expect(reasonOf('Running')).to.equal('Running');
    world.api.objects.delete(RDbCluster, world.get(RDbCluster, 'demo') as never);
    await world.settle();
    expect(jobs()).to.deep.equal([]);
    expect(reasonOf('Running')).to.equal('ClusterMissing');
    expect(reasonOf('BackedUp')).to.equal('BackupFailed');
  });

  it('with one store never run together, and only one of them has a schedule', async () => {
    world.create();
    world.createBackup({}, 'first');
    world.createBackup({}, 'second');
    world.createBackup({ schedule: '@daily' }, 'third');
    world.createBackup({ schedule: '@hourly' }, 'zero');
    world.createBackup({ to: { s3 } }, 'elsewhere');
    await world.settle();
    expect(jobs()).to.have.length(2);
    expect(messageOf('Running', 'second')).to.contain('RDbBackup first writes to the same place');
    expect(reasonOf('Running', 'zero')).to.equal('StoreInUse');
    world.kubernetes.jobs.endOf = () => good;
    await world.settle();
    expect(reasonOf('BackedUp', 'second')).to.equal('BackupComplete');
  });

  it('have one store if their endpoints differ only in a slash at the end', async () => {
    world.create();
    world.createBackup({ schedule: '@daily', to: { s3 } }, 'first');
    const to = { s3: { ...s3, endpoint: `${s3.endpoint}/` } };
    world.createBackup({ schedule: '@hourly', to }, 'second');
    await world.settle();
    expect(reasonOf('Running', 'second')).to.equal('StoreInUse');
  });

  it('stay successful if their Job is deleted, although two clocks differ', async () => {
    world.create();
    world.createBackup();
    world.kubernetes.jobs.endOf = () => good;
    await world.settle();
    // The API server sets the time of the end, and the operator that of the start.
    const lastStartTime = new Date(world.nowMs() + 10_000).toISOString().replace('.000Z', 'Z');
    const status = { ...statusOf(), lastStartTime };
    world.edit(RDbBackup, 'nightly', (one) => ({ ...one, status }), 'status');
    world.api.objects.delete(Job, world.get(Job, status.job ?? '') as never);
    await world.settle();
    expect(reasonOf('BackedUp')).to.equal('BackupComplete');
  });

  it('are in time although the clock of the API server is behind', async () => {
    world.api.objects.nowMs = () => world.nowMs() - 1_000;
    world.create();
    world.createBackup({ schedule: '@daily' });
    await world.settle();
    await wait(dayMs / 2);
    expect(jobs()).to.have.length(1);
    world.kubernetes.jobs.endOf = () => good;
    await wait(5_000);
    const { backups } = await world.reconcile();
    expect(jobs()).to.have.length(1);
    const midnight = Date.parse('2026-12-26T00:00:00Z');
    expect(backups[0]?.deadlineMs).to.equal(midnight + limits.backupLateMs);
  });

  it('report a schedule without a date, and a Job that somebody has deleted', async () => {
    world.create();
    world.createBackup({ schedule: '0 3 31 2 *' }, 'never');
    world.createBackup();
    await world.settle();
    expect(messageOf('Running', 'never')).to.contain('it names no date that exists');
    const [name = ''] = jobs();
    world.api.objects.delete(Job, world.get(Job, name) as never);
    await world.settle();
    expect(jobs()).to.deep.equal([]);
    expect(messageOf('BackedUp')).to.contain(`somebody deleted Job ${name}`);
  });
});
