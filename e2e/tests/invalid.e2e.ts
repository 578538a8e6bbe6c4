/**
 * The API server rejects invalid objects at once, with a message that describes the correct form.
 */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import {
  claim,
  invalidBackups,
  invalidChanges,
  invalidClusters,
  invalidImports,
} from '../support/invalid-specs.ts';
import { apply, deleteNamespace, kubectl, makeNamespace, tryKubectl } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';

const namespace = 'e2e-invalid';

describe('invalid objects', () => {
  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
    await apply(cluster('there', { paused: true, shards: 16 }));
  });
  after(() => deleteNamespace(namespace));

  for (const { why, name, spec, message } of invalidClusters) {
    it(`rejects ${why}`, async () => {
      const object = JSON.stringify(cluster(name ?? 'demo', spec));
      const words = ['create', '--dry-run=server', '--validate=strict', '-f', '-'];
      const { code, stderr } = await tryKubectl(words, object);
      expect(stderr.replace(/\s+/g, ' ')).to.match(message);
      expect(code).to.equal(1);
    });
  }

  for (const { why, name = 'nightly', spec, message } of invalidBackups) {
    it(`rejects a backup ${why}`, async () => {
      const object = { ...backup(name), spec: { cluster: 'there', ...spec } };
      const words = ['create', '--dry-run=server', '--validate=strict', '-f', '-'];
      const { code, stderr } = await tryKubectl(words, JSON.stringify(object));
      expect(stderr.replace(/\s+/g, ' ')).to.match(message);
      expect(code).to.equal(1);
    });
  }

  for (const { why, spec, message } of invalidImports) {
    it(`rejects an import ${why}`, async () => {
      const object = {
        ...backup('takeover'),
        kind: 'RDbImport',
        spec: { cluster: 'there', ...spec },
      };
      const words = ['create', '--dry-run=server', '--validate=strict', '-f', '-'];
      const { code, stderr } = await tryKubectl(words, JSON.stringify(object));
      expect(stderr.replace(/\s+/g, ' ')).to.match(message);
      expect(code).to.equal(1);
    });
  }

  it('rejects another place for a backup that is made once', async () => {
    await apply({ ...backup('once'), spec: { cluster: 'missing', to: claim } });
    const patch = JSON.stringify({ spec: { to: { claimName: 'other' } } });
    const words = ['patch', 'rdbbackup', 'once', '-n', namespace, '--type=merge', '-p', patch];
    const { stderr } = await tryKubectl(words);
    expect(stderr.replace(/\s+/g, ' ')).to.match(/the backup is made only once/);
  });

  it('rejects another offset of the databases for an import', async () => {
    const spec = { cluster: 'missing', server: { name: 'old', key: 'url' }, databaseOffset: 1 };
    await apply({ ...backup('shifted'), kind: 'RDbImport', spec });
    for (const databaseOffset of [2, null]) {
      const patch = JSON.stringify({ spec: { databaseOffset } });
      const words = ['patch', 'rdbimport', 'shifted', '-n', namespace, '--type=merge', '-p', patch];
      const { stderr } = await tryKubectl(words);
      expect(stderr.replace(/\s+/g, ' ')).to.match(/an import runs only once/);
    }
  });

  for (const { why, spec, message } of invalidChanges) {
    it(`rejects a change ${why}`, async () => {
      const patch = JSON.stringify({ spec });
      const words = ['patch', 'rdb', 'there', '-n', namespace, '--type=merge', '-p', patch];
      const { code, stderr } = await tryKubectl([...words, '--dry-run=server']);
      expect(stderr.replace(/\s+/g, ' ')).to.match(message);
      expect(code).to.equal(1);
    });
  }

  it('accepts the shortest one, and fills in the defaults', async () => {
    await apply(cluster('short', { paused: true }));
    const spec = await kubectl('get', 'rdb', 'short', '-n', namespace, '-o', 'jsonpath={.spec}');
    expect(JSON.parse(spec)).to.deep.include({ nodes: 3, shards: 12, replicationFactor: 3 });
  });

  it('refuses fewer nodes than copies by the scale subresource, too', async () => {
    const words = ['scale', 'rdb', 'there', '-n', namespace, '--replicas=2', '--dry-run=server'];
    const { code, stderr } = await tryKubectl(words);
    expect(stderr).to.match(/nodes must be at least replicationFactor/);
    expect(code).to.equal(1);
  });
});

function backup(name: string): object {
  return { apiVersion: 'rdb.dev/v1alpha1', kind: 'RDbBackup', metadata: { name, namespace } };
}

function cluster(name: string, spec: unknown): unknown {
  return {
    apiVersion: 'rdb.dev/v1alpha1',
    kind: 'RDbCluster',
    metadata: { name, namespace },
    spec,
  };
}
