import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { World } from '../testing/world.ts';

interface Rule {
  readonly from?: readonly object[];
  readonly ports: readonly { readonly port: number }[];
}

const nodes = {
  podSelector: {
    matchLabels: {
      'app.kubernetes.io/name': 'r-db',
      'app.kubernetes.io/instance': 'demo',
      'app.kubernetes.io/component': 'node',
    },
  },
};
const operator = {
  namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'rdb-system' } },
  podSelector: { matchLabels: { app: 'operator' } },
};
const team = { namespaceSelector: { matchLabels: { team: 'a' } } };

describe('the NetworkPolicy of a cluster', () => {
  let world: World;
  beforeEach(async () => {
    world = await World.start();
    world.create();
    await world.settle();
  });
  afterEach(() => world[Symbol.asyncDispose]());

  const policy = () => world.find(resourceTypes.NetworkPolicy, 'demo');
  /** Allowed clients of a port. Undefined: everybody. */
  const sources = (port: number) => {
    const rules = policy()?.spec?.['ingress'] as unknown as readonly Rule[];
    const rule = rules.find(({ ports }) => ports.some((one) => one.port === port));
    expect(rule, `a rule for port ${port}`).not.to.equal(undefined);
    return rule?.from;
  };

  it('selects its pods, and allows everybody to connect only to the client ports', () => {
    expect(policy()?.spec).to.deep.include({ ...nodes, policyTypes: ['Ingress'] });
    expect(sources(8379)).to.deep.equal([nodes]);
    expect(sources(9121)).to.deep.equal([operator]);
    for (const port of [6379, 6380, 7379, 26_379]) expect(sources(port)).to.equal(undefined);
  });

  it('allows the sources in the spec, the nodes and the operator', async () => {
    world.editSpec({ clients: { from: [team] }, monitoring: { from: [team] } });
    await world.settle();
    expect(sources(8379)).to.deep.equal([nodes]);
    expect(sources(9121)).to.deep.equal([operator, team]);
    // Without the name, this would admit the Jobs of another chart with the same release name.
    const matchLabels = {
      'app.kubernetes.io/name': 'r-db',
      'app.kubernetes.io/instance': 'demo',
      'app.kubernetes.io/component': 'job',
    };
    const jobs = { podSelector: { matchLabels } };
    for (const port of [6379, 6380, 7379, 26_379]) {
      expect(sources(port)).to.deep.equal([nodes, jobs, team]);
    }
  });

  it('is restored after a change or a deletion', async () => {
    const before = policy()?.spec;
    world.edit(resourceTypes.NetworkPolicy, 'demo', (object) => ({
      ...object,
      spec: { ...object.spec, ingress: [{}] },
    }));
    await world.settle();
    expect(policy()?.spec).to.deep.equal(before);
    remove();
    await world.settle();
    expect(policy()?.spec).to.deep.equal(before);
  });

  it('is deleted with networkPolicy: None, and created again with Managed', async () => {
    world.editSpec({ networkPolicy: 'None' });
    await world.settle();
    expect(policy()).to.equal(undefined);
    expect(world.reasonOf('Ready')).to.equal('Ready');
    const writes = world.api.writes.length;
    await world.reconcile();
    expect(world.api.writes).to.have.length(writes);
    world.editSpec({ networkPolicy: 'Managed' });
    await world.settle();
    expect(policy()).not.to.equal(undefined);
  });

  it('is not changed if it has another owner', async () => {
    world.editSpec({ networkPolicy: 'None' });
    await world.settle();
    const metadata = { name: 'demo', labels: { 'rdb.dev/cluster': 'demo' } };
    world.api.objects.create(resourceTypes.NetworkPolicy, 'default', { metadata, spec: {} });
    await world.settle();
    expect(policy()?.spec).to.deep.equal({});
    expect(world.reasonOf('Degraded')).to.equal('NoFault');
    world.editSpec({ networkPolicy: 'Managed' });
    await world.settle();
    expect(world.condition('Degraded')?.message).to.contain('NetworkPolicy demo');
  });

  function remove(): void {
    const object = world.api.objects.get(resourceTypes.NetworkPolicy, 'default', 'demo');
    if (object !== undefined) world.api.objects.delete(resourceTypes.NetworkPolicy, object);
  }
});
