/** A shard moves to a new node, whose volume then has the only copy. Restored Leases still name the old node. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { patchSpec, waitForCondition } from '../support/cluster-object.ts';
import { makeCluster, nodePods, waitUntilStable } from '../support/demo.ts';
import { deleteNamespace, getItems, kubectl, makeNamespace } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { expectSampleKeys, writeSampleKeys } from '../support/sample-keys.ts';
import { saveLeases } from '../support/saved-leases.ts';
import { deleteVolumes, makeVolumes, persistence, renewVolume } from '../support/volumes.ts';

const namespace = 'e2e-restored';
const name = 'moved';
const cluster = { namespace, name, nodes: 2, shards: 2, replicationFactor: 1 };
const selector = `rdb.dev/cluster=${name},rdb.dev/kind=Shard`;
const againMs = 180_000;

describe('restored Leases of a shard that has moved', function restoredLeases() {
  this.timeout(2 * againMs);

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeVolumes(cluster);
    await makeNamespace(namespace);
    const { shards, replicationFactor } = cluster;
    const spec = { nodes: 1, shards, replicationFactor, persistence };
    await makeCluster(namespace, name, { ...spec, failover: { totalLoss: 'Hold' } }, 120);
  });
  after(async () => {
    await deleteNamespace(namespace);
    await deleteVolumes(cluster);
  });

  it('keep its node while a person asks for fewer nodes and a hibernation', async () => {
    const restoreLeases = await moveShard('first');
    await restoreLeases();
    await waitForCondition(cluster, { type: 'Degraded', reason: 'LeasesOutdated' }, againMs);
    const pods = await listPodUids();
    await patchSpec(cluster, { nodes: 1, hibernate: true });
    await waitForCondition(cluster, { type: 'Progressing', reason: 'Blocked' }, againMs);
    expect(await listPodUids()).to.deep.equal(pods);
    await patchSpec(cluster, { hibernate: false });
    await kubectl('delete', 'lease', '-l', selector, '-n', namespace);
    await expectOneNodeWith('first');
  });

  it('keep its volume if the cluster wakes with fewer nodes', async () => {
    await renewVolume(cluster, 1);
    const restoreLeases = await moveShard('second');
    await patchSpec(cluster, { hibernate: true });
    await waitUntil('all pods have ended', againMs, async () => (await listPodUids()).length === 0);
    await restoreLeases();
    await patchSpec(cluster, { nodes: 1, hibernate: false });
    const message = await waitForCondition(
      cluster,
      { type: 'Degraded', reason: 'DataLossHeld' },
      againMs,
    );
    const [, advice = ''] = /kubectl (-n \S+ annotate .*)/.exec(message) ?? [];
    await kubectl(...advice.split(' '));
    await expectOneNodeWith('second');
  });
});

/** Adds a node, and writes all keys after a shard has moved there. Returns a function that restores the earlier Leases. */
async function moveShard(value: string): Promise<() => Promise<void>> {
  const restoreLeases = await saveLeases({ namespace, selector });
  await patchSpec(cluster, { nodes: 2 });
  await waitUntil('only the new node has a shard', againMs, async () => {
    const leases = await getItems('lease', '-l', selector, '-n', namespace);
    const sets = leases.map(({ metadata }) => metadata.annotations?.['rdb.dev/in-sync'] ?? '');
    return sets.some((set) => set.startsWith(`${name}-1/`) && !set.includes(','));
  });
  await waitUntilStable(cluster, againMs / 1000);
  await writeSampleKeys(cluster, value);
  return restoreLeases;
}

async function expectOneNodeWith(value: string): Promise<void> {
  await waitUntil('the second claim is gone', againMs, async () => {
    return (await getItems('pvc', '-n', namespace)).length === 1;
  });
  await waitUntilStable(cluster, againMs / 1000);
  await expectSampleKeys(cluster, value);
}

const listPodUids = async () =>
  (await nodePods(namespace, name))
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .map(({ metadata }) => metadata.uid);
