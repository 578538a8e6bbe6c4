import { type Resource, resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { asImport } from '../jobs/rdbimport.ts';
import { ApiError } from '../object-api.ts';
import { World } from '../testing/world.ts';

const { Job, PersistentVolumeClaim, Pod, StatefulSet } = resourceTypes;
const persistence = { mode: 'Log', volumeClaim: {}, whenDeleted: 'Retain' } as const;
const larger = { ...persistence, volumeClaim: { size: '50Gi' } };
const denial = new ApiError('Forbidden', 'admission webhook "policy" denied the request');

describe('a cluster with volumes under an admission policy', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create({ nodes: 4, replicationFactor: 2, persistence });
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  /** Rejects these requests as long as `findError` returns an error. */
  function refuse(
    verb: 'create' | 'replace' | 'delete',
    refused: Resource,
    findError = (_object: unknown): ApiError | undefined => denial,
  ): void {
    const { api } = world.tools;
    const send = async (resource: Resource, ...rest: unknown[]) => {
      const error = resource === refused ? findError(rest[0]) : undefined;
      if (error !== undefined) throw error;
      return await Reflect.apply(api[verb], api, [resource, ...rest]);
    };
    world.tools = { ...world.tools, api: { ...api, [verb]: send } };
  }
  const uidOfSet = () => world.find(StatefulSet, 'demo')?.metadata.uid;

  async function expectRepair(): Promise<void> {
    world.kubernetes.breakPod('demo-1');
    await world.passMinutes(11);
    for (const nodes of world.listInSync()) expect(nodes).to.have.length(2);
  }

  it('keeps its StatefulSet if the next one is refused', async () => {
    const uid = uidOfSet();
    refuse('create', StatefulSet);
    world.editSpec({ persistence: larger });
    await world.settle();
    expect(uidOfSet()).to.equal(uid);
    expect(world.condition('Degraded')?.message).to.contain(denial.message);
  });

  it('keeps its StatefulSet while the refusal of another object would prevent the next one', async () => {
    const uid = uidOfSet();
    refuse('replace', PersistentVolumeClaim);
    world.editSpec({ persistence: { ...larger, whenDeleted: 'Delete' } });
    await world.settle();
    expect(uidOfSet()).to.equal(uid);
  });

  for (const hibernate of [false, true]) {
    it(`${hibernate ? 'wakes up' : 'grows'} while its StatefulSet can't be replaced`, async () => {
      world.editSpec({ hibernate });
      await world.passMinutes(2);
      refuse('create', StatefulSet);
      world.editSpec({ hibernate: false, nodes: 5, persistence: larger });
      await world.passMinutes(2);
      expect(world.list(Pod)).to.have.length(5);
    });
  }

  it('wakes up with its old template while the new one is refused', async () => {
    refuse('replace', StatefulSet, (set) =>
      JSON.stringify(set).includes('r-db:new') ? denial : undefined,
    );
    const uids = () => world.list(Pod).map(({ metadata }) => metadata.uid ?? '');
    const stopped = uids();
    world.editSpec({ image: 'r-db:new', hibernate: true });
    await world.passMinutes(2);
    expect(world.list(Pod)).to.have.length(0);
    for (const uid of stopped) world.tools.history.recordEndedPod(uid);
    world.editSpec({ hibernate: false });
    await world.passMinutes(1);
    const started = uids();
    await world.passMinutes(3);
    expect(uids()).to.have.length(4).and.to.eql(started);
    expect(world.condition('Available')?.status).to.equal('True');
    expect(world.condition('Degraded')?.message).to.contain(denial.message);
  });

  it('runs all backups although their old Jobs must stay', async () => {
    world.kubernetes.jobs.endOf = () => ({ succeeds: true, output: '{}' });
    for (const name of ['a', 'b']) {
      world.createBackup({ schedule: '* * * * *', to: { claimName: name } }, name);
    }
    refuse('delete', Job);
    await world.passMinutes(12);
    const jobs = world.list(Job).filter(({ metadata }) => metadata.name.startsWith('b'));
    expect(jobs.length).to.be.at.least(10);
  });

  it('reports why an import gets no order to take over', async () => {
    refuse('replace', Pod);
    world.createImport({ server: { name: 'old', key: 'url' }, cutOver: true });
    await world.passMinutes(1);
    const { status } = asImport(world.get(resourceTypes.RDbImport, 'takeover'));
    expect(status?.conditions?.[0]?.message).to.contain(denial.message);
  });

  it('gets the next StatefulSet if a quota allows only one', async () => {
    const uid = uidOfSet();
    const quota = new ApiError(
      'Forbidden',
      'exceeded quota: team, requested: count/statefulsets.apps=1',
    );
    refuse('create', StatefulSet, () => (uidOfSet() === undefined ? undefined : quota));
    world.editSpec({ persistence: larger });
    await world.settle();
    expect(uidOfSet()).to.be.a('string').and.not.to.equal(uid);
  });

  it('continues if the claim of a removed node must stay', async () => {
    refuse('delete', PersistentVolumeClaim);
    world.editSpec({ nodes: 3 });
    await world.passMinutes(1);
    expect(world.list(Pod)).to.have.length(3);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.eventReasons()).to.include('VolumeKept');
    await expectRepair();
  });

  for (const [before, after] of [
    ['Retain', 'Delete'],
    ['Delete', 'Retain'],
  ] as const) {
    it(`repairs shards although its claims can't change to ${after}`, async () => {
      world.editSpec({ persistence: { ...persistence, whenDeleted: before } });
      await world.settle();
      refuse('replace', PersistentVolumeClaim);
      world.editSpec({ persistence: { ...persistence, whenDeleted: after } });
      await expectRepair();
      expect(world.condition('Degraded')?.message).to.contain('PersistentVolumeClaim data-demo-0');
    });
  }
});
