import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { asCluster } from './rdbcluster.ts';
import { resolveSpec } from './resolve-spec.ts';
import { defaultSpec } from './testing/world.ts';

const problemsOf = (names: { name: string; namespace: string }): readonly string[] =>
  resolveSpec(
    asCluster({
      apiVersion: 'rdb.dev/v1alpha1',
      kind: 'RDbCluster',
      metadata: { ...names, uid: 'uid-1', generation: 1 },
      spec: defaultSpec as never,
    }),
  ).problems;

describe('the names of a cluster and its namespace', () => {
  const name = 'c'.repeat(limits.clusterNameCharactersMax);

  it('are accepted if DNS can look up the last possible pod', () => {
    const namespace = 'n'.repeat(56);
    const query = `${name}-1023.${name}-nodes.${namespace}.svc.${namespace}.svc.cluster.local`;
    expect(query.length).to.be.within(252, 253);
    expect(problemsOf({ name, namespace })).to.deep.equal([]);
  });

  it('are refused if they are longer together', () => {
    expect(problemsOf({ name, namespace: 'n'.repeat(57) }).join()).to.contain('at most 51');
    expect(problemsOf({ name, namespace: 'n'.repeat(63) }).join()).to.contain('at most 45');
  });
});
