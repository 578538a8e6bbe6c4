import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { settings } from '@r-db/node/config/schema.ts';
import { parseUsers } from '@r-db/proto/users.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import type { KubernetesObject } from '../kubernetes-objects.ts';
import type { SpecUser } from '../rdbcluster.ts';
import { World } from '../testing/world.ts';

const app: SpecUser = {
  name: 'app',
  access: 'ReadWrite',
  keys: ['app:*'],
  passwordSecret: { name: 'app-redis', key: 'password' },
};

describe('passwords of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const template = () =>
    world.get(resourceTypes.StatefulSet, 'demo').spec?.['template'] as unknown as {
      spec: {
        volumes: { name: string; projected?: object }[];
        containers: { env: { name: string; value?: string }[] }[];
      };
    };
  const passwordsIn = ({ spec }: ReturnType<typeof template>) =>
    spec.volumes.find(({ name }) => name === 'passwords')?.projected;
  const variablesIn = ({ spec }: ReturnType<typeof template>) =>
    spec.containers[0]?.env.map(({ name }) => name) ?? [];
  const usersInConfig = () => world.get(resourceTypes.ConfigMap, 'demo-config').data?.['RDB_USERS'];
  const putSecret = (name: string, data: Record<string, string>) => {
    const metadata = { name, namespace: 'default' };
    const object = { apiVersion: 'v1', kind: 'Secret', metadata, data };
    world.api.objects.create(resourceTypes.Secret, 'default', object);
  };

  it('need no other pods if only the order of the users changes', async () => {
    const ops = { ...app, name: 'ops' };
    world.create({ users: [ops, app] });
    await world.settle();
    const { spec } = template();
    world.editSpec({ users: [app, ops] });
    await world.settle();
    expect(template().spec).to.deep.equal(spec);
  });

  it('are not in the pods of a cluster without authentication', async () => {
    world.create({ authentication: 'Disabled' });
    await world.settle();
    expect(passwordsIn(template())).to.equal(undefined);
    expect(variablesIn(template())).not.to.include('RDB_PASSWORDS_DIRECTORY');
    expect(world.find(resourceTypes.Secret, 'demo-auth')).to.equal(undefined);
  });

  it('come from the Secrets of the users, which only the kubelet passes on', async () => {
    putSecret('app-redis', { password: Buffer.from('geheim\n').toString('base64') });
    world.create({ users: [app] });
    await world.settle();
    expect(passwordsIn(template())).to.deep.equal({
      defaultMode: 0o440,
      sources: [
        {
          secret: { name: 'app-redis', items: [{ key: 'password', path: 'app' }], optional: true },
        },
      ],
    });
    expect(variablesIn(template())).to.include('RDB_PASSWORDS_DIRECTORY');
    expect(settings.users.parse(usersInConfig() ?? '')).to.have.property('value');
    expect(parseUsers(usersInConfig() ?? '')).to.deep.equal([
      { name: 'app', access: 'ReadWrite', keys: ['app:*'] },
    ]);
    expect(world.condition('ConfigurationValid')?.reason).to.equal('Valid');
    for (const resource of Object.values(resourceTypes)) {
      if (resource === resourceTypes.Secret) continue;
      const text = JSON.stringify(world.api.objects.list(resource, undefined));
      expect(text, resource.kind).not.to.contain('geheim');
    }
  });

  it('are reported if their Secret is missing or invalid, while the cluster serves', async () => {
    world.create({ users: [app] });
    await world.settle();
    expect(world.condition('ConfigurationValid')).to.include({
      status: 'False',
      reason: 'PasswordInvalid',
      message:
        'The password of user app in Secret app-redis is missing: create the Secret with the key password',
    });
    expect(world.eventReasons()).to.include('PasswordInvalid');
    expect(world.reasonOf('Ready')).to.equal('Ready');
    putSecret('app-redis', { other: 'eA==' });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain('has no key password');
    world.editSpec({
      users: [{ ...app, passwordSecret: { name: 'app-redis', key: 'constructor' } }],
    });
    await world.settle();
    expect(world.condition('ConfigurationValid')?.message).to.contain('has no key constructor');
  });

  it('keep all pods while one is missing, because new pods would lock its user out', async () => {
    putSecret('app-redis', { password: 'eA==' });
    world.create({ replicationFactor: 3, users: [app] });
    await world.settle();
    const listPods = () => world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    const before = listPods();
    world.editSpec({ users: [{ ...app, passwordSecret: { name: 'typo', key: 'password' } }] });
    await world.settle();
    expect(listPods()).to.deep.equal(before);
    expect(world.condition('Progressing')?.message).to.include('all users have valid passwords');
    putSecret('typo', { password: 'eA==' });
    await world.settle();
    expect(listPods()).not.to.include.members(before.slice(0, 1));
  });

  it('can be generated once, for the user default', async () => {
    world.create({ authentication: 'Password' });
    await world.settle();
    const secret = world.get(resourceTypes.Secret, 'demo-auth');
    const password = Buffer.from(secret.data?.['password'] ?? '', 'base64').toString();
    expect(password).to.match(/^[0-9a-f]{32}$/);
    expect(secret.metadata.ownerReferences?.[0]?.uid).to.equal(world.cluster.metadata.uid);
    expect(passwordsIn(template())).to.have.nested.property('sources[0].secret.name', 'demo-auth');
    expect(parseUsers(usersInConfig() ?? '')).to.deep.equal([
      { name: 'default', access: 'Admin', keys: ['*'] },
    ]);
    world.restartOperator();
    await world.settle();
    expect(world.get(resourceTypes.Secret, 'demo-auth').data).to.deep.equal(secret.data);
  });

  it('stay in a Secret that has lost its owner, and the advice repairs that', async () => {
    putSecret('demo-auth', { password: 'bWluZQ==' });
    world.create();
    await world.settle();
    const [, patch = ''] = / -p '(.*)'$/.exec(world.condition('Degraded')?.message ?? '') ?? [];
    world.edit(resourceTypes.Secret, 'demo-auth', (secret) => ({
      ...secret,
      metadata: { ...secret.metadata, ...(JSON.parse(patch) as KubernetesObject).metadata },
    }));
    await world.settle();
    expect(world.reasonOf('Ready')).to.equal('Ready');
    expect(world.get(resourceTypes.Secret, 'demo-auth').data).to.deep.equal({
      password: 'bWluZQ==',
    });
  });

  it('are required by default, in new clusters', async () => {
    world.create();
    await world.settle();
    expect(passwordsIn(template())).to.have.nested.property('sources[0].secret.name', 'demo-auth');
    expect(world.cluster.status?.authentication).to.equal('Password');
    // Without this setting, nobody could log in.
    expect(parseUsers(usersInConfig() ?? '')).to.deep.equal([
      { name: 'default', access: 'Admin', keys: ['*'] },
    ]);
  });

  it('are not required in clusters that an older operator has created', async () => {
    world.create({ authentication: 'Disabled' });
    await world.settle();
    world.editSpec({ authentication: undefined });
    world.edit(resourceTypes.RDbCluster, 'demo', ({ status: _, ...rest }) => rest, 'status');
    await world.settle();
    expect(passwordsIn(template())).to.equal(undefined);
    expect(world.cluster.status?.authentication).to.equal('Disabled');
    expect(world.find(resourceTypes.Secret, 'demo-auth')).to.equal(undefined);
  });

  it('stay required after an older operator has rewritten the status and the template', async () => {
    world.create();
    await world.settle();
    world.edit(resourceTypes.StatefulSet, 'demo', (set) =>
      JSON.parse(JSON.stringify(set).replaceAll('"name":"passwords"', '"name":"other"')),
    );
    world.edit(resourceTypes.RDbCluster, 'demo', ({ status: _, ...rest }) => rest, 'status');
    await world.settle();
    expect(world.cluster.status?.authentication).to.equal('Password');
  });

  it('are not required there while the StatefulSet is being replaced', async () => {
    world.create({ authentication: 'Disabled' });
    await world.settle();
    const set = world.get(resourceTypes.StatefulSet, 'demo');
    world.api.objects.delete(resourceTypes.StatefulSet, set as never, {}, 'Orphan');
    world.editSpec({ authentication: undefined });
    const withoutField = ({ status, ...rest }: KubernetesObject) => {
      const { authentication: _, ...older } = status ?? {};
      return { ...rest, status: older };
    };
    world.edit(resourceTypes.RDbCluster, 'demo', withoutField, 'status');
    await world.settle();
    expect(passwordsIn(template())).to.equal(undefined);
    expect(world.cluster.status?.authentication).to.equal('Disabled');
  });

  it('stay required when all users are removed', async () => {
    putSecret('app-redis', { password: 'eA==' });
    world.create({ users: [app] });
    await world.settle();
    world.editSpec({ users: undefined });
    await world.settle();
    expect(passwordsIn(template())).to.have.nested.property('sources[0].secret.name', 'demo-auth');
  });

  it('can be turned off while clients still send them', async () => {
    world.create({ users: [{ ...app, database: 3 }], authentication: 'Disabled' });
    await world.settle();
    expect(passwordsIn(template())).to.equal(undefined);
    expect(parseUsers(usersInConfig() ?? '')).to.deep.equal([
      { name: 'app', access: 'ReadWrite', keys: ['app:*'], database: 3 },
    ]);
  });
});
