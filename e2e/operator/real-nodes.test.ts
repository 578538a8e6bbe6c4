/** Tests the operator together with real nodes, on a fake API server and without Kubernetes. */
import { resourceTypes } from '@r-db/kubernetes/resources.ts';
import { limits } from '@r-db/operator/limits.ts';
import { World } from '@r-db/operator/testing/world.ts';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { RealNodes } from './real-nodes.ts';

const keyCount = 300;

describe('an operator with real nodes', function () {
  this.timeout(240_000);
  let world: World;
  let nodes: RealNodes;
  let client: Cluster;

  before(async () => {
    world = await World.start();
    nodes = await RealNodes.start(world);
    // The promises are long, because a node on a busy machine must not look dead while it waits
    // for a processor.
    world.create({
      replicationFactor: 3,
      failover: { promiseMilliseconds: 5000, replaceNodeAfterSeconds: 600 },
    });
    await nodes.converge(isWhole);
    client = new Cluster([nodes.address], { clusterRetryStrategy: () => 100 });
    client.on('error', () => {});
    for (let key = 0; key < keyCount; key++) await client.set(`key${key}`, key);
  });
  after(async () => {
    client?.disconnect();
    await nodes?.[Symbol.asyncDispose]();
    await world?.[Symbol.asyncDispose]();
  });

  const shards = () =>
    world.list(resourceTypes.Lease).filter(({ metadata }) => metadata.name.includes('-shard-'));
  const annotation = (name: string) =>
    shards().map(({ metadata }) => metadata.annotations?.[`rdb.dev/${name}`] ?? '');
  const copies = () => annotation('in-sync').map((text) => text.split(',').length);

  function isWhole(): boolean {
    return world.reasonOf('Ready') === 'Ready' && world.reasonOf('InSync') === 'AllInSync';
  }

  async function allKeysAreThere(): Promise<void> {
    const values = await Promise.all(
      Array.from({ length: keyCount }, (_, key) => client.get(`key${key}`)),
    );
    expect(values).to.deep.equal(Array.from({ length: keyCount }, (_, key) => String(key)));
    expect(new Set(annotation('generation'))).to.deep.equal(new Set(['1']));
  }

  it('keeps every key while copies are removed and added', async () => {
    world.editSpec({ replicationFactor: 1 });
    await nodes.converge(() => isWhole() && copies().every((count) => count === 1));
    await allKeysAreThere();
    world.editSpec({ replicationFactor: 3 });
    await nodes.converge(() => isWhole() && copies().every((count) => count === 3));
    await allKeysAreThere();
    expect(world.cluster.status).to.include({ minInSyncReplicas: 2 });
  });

  it('keeps every key while pods are replaced, and accepts writes meanwhile', async () => {
    const before = world.list(resourceTypes.Pod).map(({ metadata }) => metadata.uid);
    const acknowledged: string[] = [];
    const writes: Promise<unknown>[] = [];
    // One write at each check. The nodes may reject some for a moment, but acknowledged ones must
    // stay.
    const write = (key: string) =>
      client.set(key, key).then(
        () => acknowledged.push(key),
        () => {},
      );
    world.editSpec({ terminationGracePeriodSeconds: 60 });
    await nodes.converge(() => {
      writes.push(write(`more${writes.length}`));
      const pods = world.list(resourceTypes.Pod);
      return isWhole() && pods.every(({ metadata }) => !before.includes(metadata.uid));
    });
    await Promise.all(writes);
    await allKeysAreThere();
    expect(acknowledged).to.have.length.above(0);
    const values = await Promise.all(acknowledged.map((key) => client.get(key)));
    expect(values).to.deep.equal(acknowledged);
    expect(world.cluster.status?.lastFailovers).to.deep.equal([]);
  });

  const isStable = () => world.reasonOf('Progressing') === 'Stable';

  it('keeps every key while shards split for a new node, and while it leaves', async () => {
    world.splitsShards = true;
    const isOn = (node: string) => annotation('in-sync').some((text) => text.includes(node));
    world.editSpec({ nodes: 4 });
    const hasSplit = () => world.cluster.status?.shards?.inSync === 8;
    await nodes.converge(() => isWhole() && isOn('demo-3') && isStable() && hasSplit());
    expect(shards()).to.have.length(8);
    await allKeysAreThere();
    world.editSpec({ nodes: 3 });
    await nodes.converge(
      () => isWhole() && !isOn('demo-3') && world.find(resourceTypes.Pod, 'demo-3') === undefined,
    );
    await nodes.converge(() => world.find(resourceTypes.Lease, 'demo-node-3') === undefined);
    await allKeysAreThere();
    const seen = String(await client.nodes()[0]?.cluster('NODES'));
    expect(seen).not.to.contain('demo-3');
  });

  it('creates deleted Leases again, and keeps the data', async () => {
    // The last one belongs to a shard that was split off.
    for (const name of ['demo-shard-0', 'demo-shard-7']) {
      const lease = world.api.objects.get(resourceTypes.Lease, 'default', name);
      if (lease === undefined) throw new Error('no Lease');
      world.api.objects.delete(resourceTypes.Lease, lease);
      await nodes.converge(() => world.find(resourceTypes.Lease, name) !== undefined && isWhole());
      await allKeysAreThere();
    }
    expect(world.eventReasons().filter((reason) => reason === 'LeaseRecreated')).to.have.length(2);
  });

  it('loses nothing with a node that dies, and reports the failover', async () => {
    nodes.kill('demo-1');
    await nodes.converge(() => (world.cluster.status?.shards?.underReplicated ?? 0) > 0);
    await nodes.converge(isWhole);
    world.offsetMs += limits.failoverSettledMs;
    await nodes.converge(() => world.cluster.status?.lastFailovers?.length === 1);
    expect(world.cluster.status?.lastFailovers?.[0]).to.include({ node: 'demo-1' });
    await allKeysAreThere();
  });

  it('keeps every key if all Leases are set back, and a person follows the runbook', async () => {
    const { Lease } = resourceTypes;
    const saved = world.list(Lease);
    // Afterwards, the saved Leases name only processes that have ended.
    for (const ordinal of [0, 1, 2]) {
      const member = String(world.get(Lease, `demo-node-${ordinal}`).spec?.['holderIdentity']);
      nodes.kill(`demo-${ordinal}`);
      const hasLeft = () => !annotation('in-sync').join().includes(member);
      await nodes.converge(() => hasLeft() && copies().every((count) => count === 3) && isWhole());
    }
    await client.set('later', 'kept');
    for (const { metadata, spec } of saved) {
      world.edit(Lease, metadata.name, (lease) => ({
        ...{ ...lease, spec },
        metadata: { ...lease.metadata, annotations: metadata.annotations },
      }));
    }
    await nodes.converge(() => world.reasonOf('Degraded') === 'LeasesOutdated');
    for (const lease of shards()) world.api.objects.delete(Lease, lease as never);
    await nodes.converge(() => isWhole() && world.reasonOf('Degraded') === 'NoFault');
    await allKeysAreThere();
    expect(await client.getset('later', 'changed')).to.equal('kept');
  });
});
