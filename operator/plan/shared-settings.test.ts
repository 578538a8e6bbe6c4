import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { parseUsers } from '@r-db/proto/users.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { hashOf } from '../canonical-json.ts';
import { annotations } from '../object-names.ts';
import type { RDbClusterSpec, SpecUser } from '../rdbcluster.ts';
import { type SpecChange, World } from '../testing/world.ts';

const admin = { name: 'default', access: 'Admin', keys: ['*'] } as const;
const limited = { name: 'default', access: 'ReadWrite', keys: ['w*'] } as const;
const userWith = (key: string, change: Partial<SpecUser> = {}): SpecUser => ({
  ...limited,
  passwordSecret: { name: 'own', key },
  ...change,
});

describe('settings that old and new pods share', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    const secret = { metadata: { name: 'own' }, data: { old: 'eA==', new: 'eQ==' } };
    world.api.objects.create(resourceTypes.Secret, 'default', secret);
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const files = () => world.get(resourceTypes.ConfigMap, 'demo-config').data ?? {};
  const users = () => parseUsers(files()['RDB_USERS'] ?? '');
  const change = async (spec: SpecChange) => {
    world.editSpec(spec);
    await world.reconcile();
    // Now only the pods have the old template.
    world.restartOperator();
    await world.reconcile();
  };
  const beginRollout = async (before: Partial<RDbClusterSpec>, after: SpecChange) => {
    world.create({ replicationFactor: 3, ...before });
    await world.settle();
    await change(after);
  };

  const tls = { mode: 'Managed', clientCertificates: 'Required' } as const;
  const optional = { ...tls, plainConnections: 'Accepted' } as const;
  for (const [name, before, after, plain] of [
    ['optional TLS is removed', optional, undefined, 'Accepted'],
    ['required TLS is removed', tls, undefined, undefined],
    ['TLS is disabled with plain connections', tls, { ...optional, mode: 'Disabled' }, 'Accepted'],
  ] as const) {
    it(`suit the old pods after ${name}`, async () => {
      await beginRollout({ tls: before }, { tls: after });
      expect(files()['RDB_TLS_PLAIN_CONNECTIONS']).to.equal(plain);
      expect(files()['RDB_TLS_CLIENT_CERTIFICATES']).to.equal('Required');
      await world.settle();
      expect(Object.keys(files()).join()).not.to.contain('TLS');
    });
  }

  it('require certificates of clients until all pods require passwords instead', async () => {
    await beginRollout(
      { tls, authentication: 'Disabled' },
      { tls: { ...optional, clientCertificates: 'None' }, authentication: 'Password' },
    );
    expect(files()['RDB_TLS_CLIENT_CERTIFICATES']).to.equal('Required');
    expect(files()).not.to.have.property('RDB_TLS_PLAIN_CONNECTIONS');
    await world.settle();
    expect(files()['RDB_TLS_CLIENT_CERTIFICATES']).to.equal('None');
  });

  it('give an old password no new rights, and revoke removed users at once', async () => {
    const before = [userWith('old'), userWith('old', { name: 'ops' })];
    await beginRollout({ users: before }, { users: undefined });
    expect(users()).to.deep.equal([limited]);
    // The later change of this annotation makes the kubelet update the files.
    const { metadata } = world.get(resourceTypes.Pod, 'demo-1');
    expect(metadata.annotations?.[annotations.settings]).to.equal(hashOf(files()));
    await world.settle();
    expect(users()).to.deep.equal([admin]);
  });

  it('give a new password no old rights', async () => {
    await beginRollout({}, { users: [userWith('new')] });
    expect(users()).to.deep.equal([limited]);
  });

  for (const [before, after, common] of [
    [{ keys: ['a*', 'bb*', 'c'] }, { keys: ['aa*', 'b*', 'd'] }, { keys: ['aa*', 'bb*'] }],
    [{ database: 1 }, {}, { database: 1 }],
    [{ database: 1 }, { database: 2 }, { database: 2, access: 'ReadOnly', keys: [] }],
  ] as const) {
    it(`have only the common rights ${JSON.stringify(common)} for two Secrets`, async () => {
      await beginRollout({ users: [userWith('old', before)] }, { users: [userWith('new', after)] });
      expect(users()).to.deep.equal([{ ...limited, ...common }]);
    });
  }

  it('do not make the password of a removed user valid again', async () => {
    await beginRollout({ users: [userWith('old')] }, { users: [userWith('old', { name: 'b' })] });
    await change({ users: [userWith('new')] });
    expect(users()).to.deep.equal([]);
    await world.settle();
    expect(users()).to.deep.equal([limited]);
  });

  it('have new rights at once if the Secret stays', async () => {
    await beginRollout({ users: [userWith('old')] }, { users: [userWith('old', admin)] });
    expect(users()).to.deep.equal([admin]);
  });

  it('keep the users while old pods still require a login', async () => {
    const before = { users: [userWith('old', { name: 'app' })] };
    await beginRollout(before, { users: undefined, authentication: 'Disabled' });
    expect(users()).to.deep.equal([{ ...limited, name: 'app' }]);
    await world.settle();
    expect(users()).to.deep.equal([admin]);
  });

  const deleteConfigMap = () =>
    world.api.objects.delete(
      resourceTypes.ConfigMap,
      world.get(resourceTypes.ConfigMap, 'demo-config') as never,
    );

  for (const after of [
    { users: [userWith('new', admin)] },
    { users: undefined, authentication: 'Disabled' },
  ] as const) {
    it(`keep the rights if the ConfigMap is deleted after ${JSON.stringify(after)}`, async () => {
      await beginRollout({ users: [userWith('old')] }, after);
      deleteConfigMap();
      await world.reconcile();
      expect(users()).to.deep.equal([limited]);
    });
  }

  it('return the rights when mistyped keys are corrected', async () => {
    world.create({ replicationFactor: 3, users: [userWith('old')] });
    await world.settle();
    for (const [keys, common] of [
      [['typo*'], []],
      [['*'], limited.keys],
    ] as const) {
      world.editSpec({ users: [userWith('new', { keys })] });
      await world.reconcile();
      await world.reconcile();
      expect(users()).to.deep.equal([{ ...limited, keys: common }]);
    }
  });

  it('keep the only users of the pods until their successors have passwords', async () => {
    await beginRollout({}, { users: [userWith('typo', { name: 'app' })] });
    await world.settle();
    expect(users()).to.deep.equal([admin, { ...limited, name: 'app' }]);
    await change({ users: [userWith('new', { name: 'app' })] });
    expect(users()).to.deep.equal([{ ...limited, name: 'app' }]);
  });

  it('revoke a user despite a missing password if another one can log in', async () => {
    const before = [userWith('old'), userWith('old', { name: 'ops' })];
    await beginRollout({ users: before }, { users: [userWith('typo')] });
    expect(users()).to.deep.equal([limited]);
  });

  it('do not bring a revoked user back because of a later typo', async () => {
    world.create({ replicationFactor: 3 });
    await world.settle();
    for (const key of ['new', 'typo']) {
      world.editSpec({ users: [userWith(key, { name: 'app' })] });
      await world.reconcile();
      expect(users()).to.deep.equal([{ ...limited, name: 'app' }]);
    }
  });
});
