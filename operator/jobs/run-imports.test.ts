import type { V1Job } from '@kubernetes/client-node';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { annotationOf } from '../kubernetes-objects.ts';
import { annotations } from '../object-names.ts';
import { World } from '../testing/world.ts';
import { asImport } from './rdbimport.ts';

const { Job, Pod, RDbCluster, RDbImport } = resourceTypes;
const server = { name: 'old-redis', key: 'url' };

describe('imports', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const statusOf = (name = 'takeover') => asImport(world.get(RDbImport, name)).status ?? {};
  const conditionOf = (name?: string) => statusOf(name).conditions?.[0];
  const setPodAddress = () =>
    world.edit(
      ...[Pod, 'takeover-import-abcde'],
      ({ status, ...pod }) => ({ ...pod, status: { ...status, podIP: '10.0.0.1' } }),
      'status',
    );

  it('follow a server, until the spec orders the cluster to take over', async () => {
    world.create();
    world.createImport({ server });
    await world.settle();
    expect(conditionOf()?.reason).to.equal('Copying');
    const { spec } = world.get(Job, 'takeover-import') as unknown as V1Job;
    expect(spec?.backoffLimit).to.equal(0);
    const container = spec?.template.spec?.containers[0];
    expect(container?.args).to.deep.equal(['rdb', 'import']);
    const url = { name: 'RDB_IMPORT_URL', valueFrom: { secretKeyRef: server } };
    expect(container?.env).to.deep.include(url);
    setPodAddress();
    world.importProgress = JSON.stringify({ phase: 'Following', keys: 7, lagBytes: 12, more: 'x' });
    await world.settle();
    expect(conditionOf()?.reason).to.equal('Following');
    expect(statusOf()).to.include({ keys: 7, lagBytes: 12 }).and.not.have.property('more');
    const order = () => annotationOf(world.get(Pod, 'takeover-import-abcde'), annotations.cutOver);
    expect(order()).to.equal(undefined);
    world.edit(RDbImport, 'takeover', (one) => ({ ...one, spec: { ...one.spec, cutOver: true } }));
    await world.settle();
    expect(order()).to.equal('true');
    const output = JSON.stringify({ phase: 'TakingOver', keys: 8, lagBytes: 0, comparedKeys: 5 });
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output });
    await world.settle();
    expect(conditionOf()).to.include({ reason: 'ImportComplete', status: 'True' });
    expect(statusOf()).to.include({ keys: 8, lagBytes: 0, comparedKeys: 5 });
    expect(world.eventReasons()).to.include('ImportComplete');
    world.api.objects.delete(Job, world.get(Job, 'takeover-import') as never);
    world.restartOperator();
    await world.settle();
    expect(world.list(Job)).to.deep.equal([]);
  });

  it('of files run one after the other, and have the reason of a failure', async () => {
    world.createImport({ file: { claimName: 'dumps', path: 'monday/dump.rdb' } }, 'first');
    world.createImport({ file: { claimName: 'dumps', path: 'dump.rdb' } }, 'second');
    await world.settle();
    expect(conditionOf('first')?.reason).to.equal('ClusterMissing');
    world.create();
    await world.settle();
    const [job, ...others] = world.list(Job) as unknown as V1Job[];
    expect(others).to.deep.equal([]);
    const pod = job?.spec?.template.spec;
    expect(pod?.containers[0]?.args).to.deep.equal(['rdb', 'import', '/import/monday/dump.rdb']);
    const persistentVolumeClaim = { claimName: 'dumps', readOnly: true };
    expect(pod?.volumes).to.deep.include({ name: 'import', persistentVolumeClaim });
    expect(conditionOf('second')?.message).to.contain('RDbImport first writes into the cluster');
    const output = '5 keys\nrdb import: the file is damaged at byte 99\n';
    world.kubernetes.jobs.endOf = () => ({ succeeds: false, output });
    await world.settle();
    expect(conditionOf('first')).to.include({
      ...{ reason: 'ImportFailed', message: 'the file is damaged at byte 99' },
    });
    expect(world.eventReasons()).to.include('ImportFailed');
  });

  for (const [error, message] of [
    [
      'the cluster already has 7 keys: --flush deletes them first, and --replace only replaces those with equal names',
      'the cluster already has 7 keys: delete them or choose an empty cluster, and create another RDbImport',
    ],
    [
      'keys can be missing: import again with --flush, while nobody moves slots',
      'keys can be missing: import again, while nobody moves slots. For that, empty the cluster and create another RDbImport',
    ],
    [
      'Sentinels have made b:6379 the master: import from that server, with --flush',
      'Sentinels have made b:6379 the master: import from that server. For that, empty the cluster and create another RDbImport',
    ],
  ] as const) {
    it(`advise no option of the command line after "${error.split(':')[0]}"`, async () => {
      world.create();
      world.createImport({ server });
      world.kubernetes.jobs.endOf = () => ({
        succeeds: false,
        output: `rdb import: INVALID: ${error}\n`,
      });
      await world.settle();
      expect(conditionOf()).to.include({ reason: 'ImportFailed', message: `INVALID: ${message}` });
    });
  }

  it('of files mention no server in their conditions', async () => {
    world.create();
    world.createImport({ file: { claimName: 'dumps', path: 'dump.rdb' } });
    await world.settle();
    setPodAddress();
    await world.settle();
    await world.passMinutes(1);
    expect(conditionOf()).to.include({
      reason: 'NoAnswer',
      message: 'The pod of the import does not answer the operator, so its progress is unknown.',
    });
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '{"keys":8}' });
    await world.settle();
    expect(conditionOf()).to.include({
      reason: 'ImportComplete',
      message: 'The cluster has all data of the file, unless spec.acceptMissing is set.',
    });
  });

  it('of files can accept missing data', async () => {
    world.create();
    world.createImport({ file: { claimName: 'dumps', path: 'dump.rdb' }, acceptMissing: true });
    await world.settle();
    const { spec } = world.get(Job, 'takeover-import') as unknown as V1Job;
    expect(spec?.template.spec?.containers[0]?.args).to.include('--accept-missing');
  });

  for (const [kind, source, args] of [
    ['servers', { server }, ['rdb', 'import']],
    ['files', { file: { claimName: 'dumps', path: 'a.rdb' } }, ['rdb', 'import', '/import/a.rdb']],
  ] as const) {
    for (const [databaseOffset, option] of [
      [2, ['--database-offset', '2']],
      [0, []],
    ] as const) {
      it(`of ${kind} get ${option.join(' ') || 'no option'} for the offset ${databaseOffset}`, async () => {
        world.create();
        world.createImport({ ...source, databaseOffset });
        await world.settle();
        const { spec } = world.get(Job, 'takeover-import') as unknown as V1Job;
        expect(spec?.template.spec?.containers[0]?.args).to.deep.equal([...args, ...option]);
      });
    }
  }

  it('do not keep the cluster from reporting its status if theirs is refused', async () => {
    world.api.setFault(({ resource, subresource }) =>
      resource === RDbImport && subresource === 'status' ? { code: 403 } : undefined,
    );
    world.create();
    world.createImport({ server });
    for (let round = 0; world.reasonOf('Ready') !== 'Ready'; round++) {
      const error = await world.reconcile().then(() => undefined, String);
      expect(error, `round ${round}`).to.match(/403/);
      expect(round).to.be.below(20);
      world.kubernetes.act();
    }
  });

  it('end with their cluster even if the first deletion of the Job fails', async () => {
    world.create();
    world.createImport({ server });
    await world.settle();
    world.api.objects.delete(RDbCluster, world.get(RDbCluster, 'demo') as never);
    const { tools } = world;
    const api = { ...tools.api, delete: () => Promise.reject(new Error('no answer')) };
    world.tools = { ...tools, api };
    expect(await world.reconcile().catch(String)).to.contain('no answer');
    world.tools = tools;
    await world.settle();
    expect(world.list(Job)).to.have.length(0);
    expect(conditionOf()?.message).to.equal('The cluster was deleted');
  });

  it('wait for the pod of a deleted one, also if it stays on a lost host', async () => {
    world.create();
    world.createImport({ server }, 'first');
    await world.settle();
    world.edit(Pod, 'first-import-abcde', (pod) => ({
      ...pod,
      metadata: { ...pod.metadata, finalizers: ['test/still-running'] },
    }));
    world.api.objects.delete(RDbImport, world.get(RDbImport, 'first') as never);
    world.kubernetes.deletePod('first-import-abcde');
    world.createImport({ server });
    world.offsetMs += 600_000;
    await world.settle();
    expect(conditionOf()?.reason).to.equal('Waiting');
    expect(conditionOf()?.message).to.match(/^Pod first-import-abcde .* host is off/);
    world.kubernetes.removePod('first-import-abcde');
    await world.settle();
    expect(conditionOf()?.reason).to.equal('Copying');
  });

  it('wait for the pod of a Job that was deleted without it', async () => {
    world.create();
    world.createImport({ server }, 'first');
    await world.settle();
    world.api.objects.delete(Job, world.get(Job, 'first-import') as never, {}, 'Orphan');
    world.createImport({ server });
    await world.settle();
    expect(conditionOf()?.message).to.contain('Pod first-import-abcde');
  });

  it('end with their cluster', async () => {
    world.create();
    world.createImport({ server });
    await world.settle();
    world.api.objects.delete(RDbCluster, world.get(RDbCluster, 'demo') as never);
    await world.settle();
    expect(world.list(Job)).to.deep.equal([]);
    expect(conditionOf()).to.include({
      reason: 'ImportFailed',
      message: 'The cluster was deleted',
    });
  });

  for (const phase of ['Following', 'TakingOver']) {
    it(`stay in the phase ${phase} while their pod does not answer`, async () => {
      world.create();
      world.createImport({ server });
      await world.settle();
      setPodAddress();
      world.importProgress = JSON.stringify({ phase, keys: 7 });
      await world.settle();
      world.importProgress = undefined;
      await world.settle();
      expect(conditionOf()?.reason).to.equal(phase);
      expect(statusOf().keys).to.equal(7);
    });
  }

  it('show no old distance if their pod or their source stays silent', async () => {
    world.create();
    world.createImport({ server });
    await world.settle();
    setPodAddress();
    for (const [silence, reason] of [
      [undefined, 'NoAnswer'],
      ['{"phase":"Following"}', 'Following'],
    ]) {
      world.importProgress = JSON.stringify({ phase: 'Following', lagBytes: 0 });
      await world.settle();
      expect([conditionOf()?.reason, statusOf().lagBytes]).to.deep.equal(['Following', 0]);
      world.importProgress = silence;
      await world.passMinutes(1);
      world.restartOperator();
      await world.settle();
      expect([conditionOf()?.reason, statusOf().lagBytes]).to.deep.equal([reason, undefined]);
    }
  });

  it('show missing data, and pass its acceptance to the pod', async () => {
    world.create();
    world.createImport({ server, cutOver: true });
    await world.settle();
    setPodAddress();
    world.importProgress = JSON.stringify({ phase: 'DataMissing', missing: 2 });
    await world.settle();
    expect([conditionOf()?.reason, statusOf().missing]).to.deep.equal(['DataMissing', 2]);
    world.edit(RDbImport, 'takeover', (one) => ({
      ...one,
      spec: { ...one.spec, acceptMissing: true },
    }));
    await world.settle();
    const pod = world.get(Pod, 'takeover-import-abcde');
    expect(annotationOf(pod, annotations.cutOver)).to.equal('accept-missing');
  });
});
