import { settings } from '@r-db/node/config/schema.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { asCluster } from '../rdbcluster.ts';
import { resolveSpec } from '../resolve-spec.ts';
import { defaultSpec } from '../testing/world.ts';
import { settingFiles } from './config-map.ts';
import { buildPeerSecret } from './peer-secret.ts';
import { buildTemplate } from './pod-template.ts';
import { mountDirectories } from './settings-mounts.ts';

/**
 * Nodes refuse to start with an unknown setting. So they must accept every setting that the
 * operator sets.
 */
describe('the settings of the pods', () => {
  const byName = new Map(
    Object.values(settings).map((setting) => [setting.name as string, setting]),
  );
  const cluster = asCluster({
    apiVersion: 'rdb.dev/v1alpha1',
    kind: 'RDbCluster',
    metadata: { name: 'demo', namespace: 'default', uid: 'uid-1', generation: 1 },
    spec: {
      ...defaultSpec,
      rebalance: { ...defaultSpec.rebalance, maxBandwidth: '2.5Gi' },
    } as never,
  });
  const { spec } = buildTemplate(cluster, {
    resolved: resolveSpec(cluster),
    image: 'image',
    files: {},
    delivery: mountDirectories('demo'),
  });
  const [container] = spec['containers'] as unknown as {
    env: { name: string; value?: string }[];
  }[];
  const env = container?.env ?? [];

  it('are known to nodes, with valid values', () => {
    expect(env).to.have.length.above(15);
    for (const { name, value } of env) {
      const setting = byName.get(name);
      expect(setting, name).not.to.equal(undefined);
      if (value === undefined || value.includes('$(')) continue;
      expect(setting?.parse(value), name).to.have.property('value');
    }
  });

  it('include everything that nodes need', () => {
    const { data = {} } = buildPeerSecret(cluster, { peerKey: '', hashSeed: '' });
    const given = [...env.map(({ name }) => name), ...Object.keys(data)];
    const needed = [...byName.values()].filter(({ required }) => required).map(({ name }) => name);
    expect(given).to.include.members(needed as string[]);
    for (const name of Object.keys(data)) expect(byName.get(name)?.secret, name).to.equal(true);
  });

  it('are in the template only if nodes can not reload them', () => {
    const reloadable = env.filter(({ name }) => byName.get(name)?.reloadable === true);
    expect(reloadable).to.deep.equal([]);
  });

  it('are files only if nodes reload them', () => {
    for (const [name, value] of Object.entries(settingFiles(cluster, resolveSpec(cluster)))) {
      expect(byName.get(name)?.reloadable, name).to.equal(true);
      expect(byName.get(name)?.parse(value), name).to.have.property('value');
    }
  });

  it('contain the factor for scripts, if the promise and the memory allow it', () => {
    const spec = { ...cluster.spec, scriptLimitFactor: 8 };
    const changed = { ...cluster, spec };
    const resolved = resolveSpec(changed);
    expect(resolved.problems.join()).to.match(
      /promiseMilliseconds to 2000.*scriptLimitFactor lower/,
    );
    const failover = { ...spec.failover, promiseMilliseconds: 2000 };
    const resources = { limits: { memory: '2Gi' } };
    expect(
      resolveSpec({ ...cluster, spec: { ...spec, failover, resources } }).problems,
    ).to.deep.equal([]);
    const template = buildTemplate(changed, {
      ...{ resolved, image: 'image', files: {}, delivery: mountDirectories('demo') },
    });
    expect(JSON.stringify(template.spec)).to.contain(
      '{"name":"RDB_SCRIPT_LIMIT_FACTOR","value":"8"}',
    );
    expect(byName.get('RDB_SCRIPT_LIMIT_FACTOR')?.parse('8')).to.have.property('value', 8);
  });

  it('contain the memory for subscriptions, if the limit allows it', () => {
    const clients = { subscriptionMebibytes: 128 };
    const resources = { limits: { memory: '512Mi' } };
    const changed = { ...cluster, spec: { ...cluster.spec, clients, resources } };
    const resolved = resolveSpec(changed);
    expect(resolved.problems.join()).to.contain('clients.subscriptionMebibytes lower');
    const template = buildTemplate(changed, {
      ...{ resolved, image: 'image', files: {}, delivery: mountDirectories('demo') },
    });
    const name = 'RDB_SUBSCRIPTION_MEBIBYTES';
    expect(JSON.stringify(template.spec)).to.contain(JSON.stringify({ name, value: '128' }));
    expect(byName.get(name)?.parse('128')).to.have.property('value', 128);
    expect(JSON.stringify(spec)).not.to.contain(name);
  });

  it('follow the fields that few clusters have', () => {
    const more: Partial<typeof defaultSpec> = {
      clients: { maxConnections: 20_000 },
      monitoring: { perShardMetrics: false },
      logLevel: 'debug',
    };
    const changed = { ...cluster, spec: { ...cluster.spec, ...more } };
    const resolved = resolveSpec(changed);
    expect(settingFiles(changed, resolved)).to.include({
      RDB_LOG_LEVEL: 'debug',
      RDB_PER_SHARD_METRICS: 'false',
    });
    const template = buildTemplate(changed, {
      ...{ resolved, image: 'image', files: {}, delivery: mountDirectories('demo') },
    });
    expect(JSON.stringify(template.spec)).to.contain(
      '{"name":"RDB_CONNECTIONS_MAX","value":"20000"}',
    );
    expect(JSON.stringify(spec)).not.to.contain('RDB_CONNECTIONS_MAX');
    for (const name of ['RDB_LOG_LEVEL', 'RDB_PER_SHARD_METRICS']) {
      expect(settingFiles(cluster, resolveSpec(cluster))).not.to.have.property(name);
    }
  });

  it('turn events of keys on only if the user does', () => {
    const filesOf = (notifyKeyspaceEvents: string) =>
      settingFiles({ spec: { ...defaultSpec, notifyKeyspaceEvents } }, resolveSpec(cluster));
    const name = 'RDB_NOTIFY_KEYSPACE_EVENTS';
    expect(filesOf('')).not.to.have.property(name);
    expect(filesOf('Ex')).to.include({ [name]: 'Ex' });
    expect(byName.get(name)?.parse('Ex')).to.deep.equal({ value: 'Ex' });
    expect(byName.get(name)?.parse('Eq')).to.have.property('expected');
  });

  it('limit the bandwidth of copies only if the user does', () => {
    const filesOf = (maxBandwidth?: string) => {
      const rebalance = { ...defaultSpec.rebalance, ...(maxBandwidth && { maxBandwidth }) };
      return settingFiles({ spec: { ...defaultSpec, rebalance } }, resolveSpec(cluster));
    };
    expect(filesOf()).not.to.have.property('RDB_COPY_BANDWIDTH');
    expect(filesOf('64Mi')).to.include({ RDB_COPY_BANDWIDTH: String(64 * 1024 ** 2) });
  });
});
