import type { Connection } from '@r-db/kubernetes/api-server-connection.ts';
import { kubeconfigTextConnection } from '@r-db/kubernetes/kubeconfig.ts';
import { KubernetesClient } from '@r-db/kubernetes/kubernetes-client.ts';
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { FakeApi } from '@r-db/kubernetes/testing/fake-api.ts';
import type { Json } from '@r-db/kubernetes/testing/fake-objects.ts';
import { until } from '@r-db/kubernetes/testing/until.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { EventLog, newShardLease, shardSelector } from './contract-tools.ts';
import { KubernetesLeases } from './kubernetes-leases.ts';
import { leaseBoundOf } from './lease-selection.ts';
import { leaseStoreContract } from './lease-store-contract.ts';
import { leaseOf, newRaw } from './raw-lease.ts';
import { fakeApiFaults } from './testing/fake-api-faults.ts';

const namespace = 'default';

leaseStoreContract(
  'Kubernetes',
  async () => {
    const api = await FakeApi.start();
    const connections = [0, 1].map(() => kubeconfigTextConnection(api.kubeconfig()));
    const [under, other] = connections.map(
      (connection) =>
        new KubernetesLeases({
          client: new KubernetesClient({ connection }),
          namespace,
          retryFirstMs: 1,
        }),
    );
    if (under === undefined || other === undefined) throw new Error('two stores were made');
    return {
      store: under,
      other,
      putRaw: async (raw) => {
        const { name } = leaseOf(raw);
        const stored = api.objects.get(resourceTypes.Lease, namespace, name);
        if (stored === undefined) throw new Error(`${name} is missing`);
        return leaseOf(api.objects.replace(resourceTypes.Lease, stored, raw as Json));
      },
      faults: fakeApiFaults(api),
      async [Symbol.asyncDispose]() {
        for (const connection of connections) connection.close();
        await api[Symbol.asyncDispose]();
      },
    };
  },
  { faults: true },
);

describe('Leases in Kubernetes', () => {
  let api: FakeApi;
  let connection: Connection;
  let store: KubernetesLeases;
  let errors: string[];
  beforeEach(async () => {
    api = await FakeApi.start();
    connection = kubeconfigTextConnection(api.kubeconfig());
    errors = [];
    store = new KubernetesLeases({
      client: new KubernetesClient({ connection }),
      namespace,
      retryFirstMs: 1,
      onError: ({ message }) => errors.push(message),
    });
  });
  afterEach(async () => {
    connection.close();
    await api[Symbol.asyncDispose]();
  });

  it('use quorum reads, and write whole objects with their version', async () => {
    const lease = await store.create(newShardLease('demo-shard-0'));
    await store.get('demo-shard-0');
    await store.update(lease, { spec: { holderIdentity: 'demo-0/0123456789abcdef' } });
    const [, get, put] = api.requests;
    expect(get?.query.has('resourceVersion')).to.equal(false);
    expect(put?.verb).to.equal('update');
    expect(put?.body['metadata']).to.deep.include({ resourceVersion: '1', uid: lease.uid });
    expect(put?.body['spec']).to.deep.include({ acquireTime: '2026-11-23T12:00:00.123456Z' });
  });

  it('report that nothing was sent when the API server is down', async () => {
    const lease = await store.create(newShardLease('demo-shard-0'));
    await api.setOutage('refusing');
    // A new connection, because an open one can be broken without the client knowing it.
    const fresh = kubeconfigTextConnection(api.kubeconfig());
    const client = new KubernetesClient({ connection: fresh });
    const outcome = await new KubernetesLeases({ client, namespace }).update(lease, {});
    expect(outcome).to.include({ kind: 'refused', reason: 'Unreachable' });
  });

  it('leave an update unresolved if its connection breaks', async () => {
    const lease = await store.create(newShardLease('demo-shard-0'));
    api.setFault(({ verb }) => (verb === 'update' ? { cut: 'after' } : undefined));
    expect((await store.update(lease, {})).kind).to.equal('unresolved');
    expect((await store.get('demo-shard-0'))?.resourceVersion).to.equal('2');
  });

  it('reject a Lease that Kubernetes finds invalid, and report why', async () => {
    const lease = await store.create(newShardLease('demo-shard-0'));
    const outcome = await store.update(lease, { spec: { leaseTransitions: -1 } });
    expect(outcome).to.include({ kind: 'refused', reason: 'Invalid' });
    expect(outcome.kind === 'refused' && outcome.message).to.contain('spec.leaseTransitions');
  });

  const nested = (levels: number): Json => (levels === 0 ? {} : { 'f:a': nested(levels - 1) });
  const burdens: Record<string, Json> = {
    nothing: {},
    'deep fields': nested(1_000),
    'more than a line of a watch': { 'f:a': 'x'.repeat(5 * 1024 ** 2) },
  };
  const createWith = (name: string, fieldsV1: Json) => {
    const raw = newRaw(newShardLease(name), namespace) as { metadata: object };
    const object = { ...raw, metadata: { ...raw.metadata, managedFields: [{ fieldsV1 }] } };
    api.objects.create(resourceTypes.Lease, namespace, object as Json);
  };

  for (const [what, burden] of Object.entries(burdens)) {
    it(`leave out Leases of other clusters that have their labels and ${what}`, async () => {
      createWith('other-shard-0', burden);
      const events = new EventLog();
      const names: string[] = [];
      await using watch = store.watch(shardSelector, (event) => {
        names.push(event.lease.name);
        events.push(event);
      });
      await watch.ready;
      createWith('demo-shard-0-shard-1', burden);
      const own = await store.create(newShardLease('demo-shard-0'));
      await events.until(({ lease }) => lease.uid === own.uid);
      expect(names).to.deep.equal([own.name]);
      expect(await store.list(shardSelector)).to.deep.equal([own]);
      expect(errors).to.deep.equal([]);
    });
  }

  it('report an own Lease that is too large, and never list it as missing', async () => {
    createWith('demo-shard-0', nested(1_000));
    await using watch = store.watch(shardSelector, () => errors.push('an event'));
    await watch.ready;
    const error = await store.list(shardSelector).catch((one: Error) => one.message);
    expect(error).to.match(/^Lease demo-shard-0 is too large or too deeply nested/);
    expect(errors).to.deep.equal([error]);
  });

  it('keep the text of an error in a watch, although it has no name', () => {
    const status = { kind: 'Status', metadata: {}, code: 410, message: 'too old' };
    expect(leaseBoundOf(shardSelector).trimObject?.(status)).to.deep.equal(status);
  });

  it('continue to watch after an outage, and report the age', async () => {
    const events = new EventLog();
    await using watch = store.watch(shardSelector, events.push);
    await watch.ready;
    await api.setOutage('refusing');
    await until(() => errors.some((message) => message.includes('no connection')));
    const age = watch.ageMs();
    await until(() => watch.ageMs() > age);
    await api.setOutage('none');
    const lease = await store.create(newShardLease('demo-shard-0'));
    await events.until((event) => event.lease.uid === lease.uid);
    expect(watch.ageMs()).to.be.below(5_000);
  });
});
