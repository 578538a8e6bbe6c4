/** The operator starts without knowing what has happened to a cluster. Only the nodes have seen it. */
import { expect } from 'chai';
import { after, afterEach, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { patchSpec, waitForCondition } from '../support/cluster-object.ts';
import { makeCluster, nodePods, waitUntilStable } from '../support/demo.ts';
import {
  deleteNamespace,
  getItems,
  getJson,
  kubectl,
  makeNamespace,
  tryKubectl,
} from '../support/kubectl.ts';
import { requireOperator, scaleOperator } from '../support/operator.ts';
import { expectSampleKeys, writeSampleKeys } from '../support/sample-keys.ts';
import { saveLeases } from '../support/saved-leases.ts';
import { deleteVolumes, makeVolumes, persistence } from '../support/volumes.ts';

const namespace = 'e2e-missed';
const inNamespace = ['-n', namespace] as const;
const split = { namespace, name: 'split', nodes: 2, shards: 2, replicationFactor: 2 };
const sleepy = { ...split, name: 'sleepy' };
const againSeconds = 120;
const againMs = againSeconds * 1000;

describe('an operator that has missed changes', function missedChanges() {
  this.timeout(3 * againMs);

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeVolumes(sleepy);
    await makeNamespace(namespace);
    const { nodes, shards, replicationFactor } = split;
    const spec = { nodes, shards, replicationFactor, failover: { totalLoss: 'Hold' } };
    await Promise.all([
      makeCluster(
        namespace,
        split.name,
        { ...spec, rebalance: { mode: 'Disabled' } },
        againSeconds,
      ),
      makeCluster(namespace, sleepy.name, { ...spec, persistence }, againSeconds),
    ]);
  });
  afterEach(() => scaleOperator(1));
  after(async () => {
    await deleteNamespace(namespace);
    await deleteVolumes(sleepy);
  });

  it('learns splits from the nodes after a restore of etcd', async () => {
    const selector = `rdb.dev/cluster=${split.name},rdb.dev/kind=Shard`;
    const listRanges = async () =>
      (await getItems('lease', '-l', selector, ...inNamespace)).map(({ metadata }) =>
        ['first-slot', 'last-slot'].map((name) => metadata.annotations?.[`rdb.dev/${name}`]),
      );
    const restoreLeases = await saveLeases({ namespace, selector });
    await patchSpec(split, { rebalance: { mode: 'Automatic' } });
    await waitUntil('both shards have split', againMs, async () => {
      return (await listRanges()).filter(([, last]) => last !== undefined).length === 4;
    });
    await waitUntilStable(split, againSeconds);
    await writeSampleKeys(split, 'after the splits');
    const ranges = await listRanges();

    await scaleOperator(0);
    await restoreLeases();
    await kubectl('delete', 'lease', 'split-shard-2', 'split-shard-3', ...inNamespace);
    await kubectl('annotate', 'configmap', 'split-config', 'rdb.dev/splits-', ...inNamespace);
    await scaleOperator(1);
    await waitForCondition(split, { type: 'Degraded', reason: 'LeasesOutdated' }, againMs);
    await kubectl('delete', 'lease', '-l', selector, ...inNamespace);
    await waitForCondition(split, { type: 'Degraded', reason: 'NoFault' }, againMs);
    await waitUntilStable(split, againSeconds);
    expect(await listRanges()).to.deep.equal(ranges);
    await expectSampleKeys(split, 'after the splits');
    await writeSampleKeys(split, 'after the repair');
  });

  it('finds a copy of each shard after drains without shard Leases', async () => {
    const selector = `rdb.dev/cluster=${split.name},rdb.dev/kind=Shard`;
    await waitUntilStable(split, againSeconds);
    await writeSampleKeys(split, 'before the drains');
    const [first, second] = await nodePods(namespace, split.name);
    const host = second?.spec.nodeName ?? '';

    await scaleOperator(0);
    await kubectl('delete', 'lease', '-l', selector, ...inNamespace);
    await kubectl('delete', 'pod', `${first?.metadata.name}`, ...inNamespace);
    await waitUntil('the new node waits for the Leases', againMs, async () => {
      const [pod] = await nodePods(namespace, split.name);
      const answer = await fetch(`http://${pod?.status.podIP}:9121/readyz`).catch(() => undefined);
      return (await answer?.text())?.startsWith('no valid Lease') ?? false;
    });
    const refused = await tryKubectl([
      ...['drain', host, '--delete-emptydir-data', '--timeout=10s'],
      `--pod-selector=statefulset.kubernetes.io/pod-name=${second?.metadata.name}`,
    ]).finally(() => kubectl('uncordon', host));
    expect(refused.stderr).to.match(/disruption budget/);
    await scaleOperator(1);
    await kubectl(
      'wait',
      '--for=condition=Ready',
      `pod/${first?.metadata.name}`,
      '--timeout=2m',
      ...inNamespace,
    );
    await waitUntilStable(split, againSeconds);
    await expectSampleKeys(split, 'before the drains');
  });

  it('wakes a cluster whose pods have ended without it', async () => {
    const role = ['role', `${sleepy.name}-nodes`, ...inNamespace];
    const untilStopped = () =>
      waitUntil('all pods have ended', againMs, async () => {
        return (await nodePods(namespace, sleepy.name)).length === 0;
      });
    const wake = async () => {
      await patchSpec(sleepy, { hibernate: false });
      await waitUntilStable(sleepy, againSeconds);
    };
    await patchSpec(sleepy, { hibernate: true });
    await untilStopped();
    const { rules } = await getJson<{ rules: unknown }>(...role);
    await wake();
    await writeSampleKeys(sleepy, 'before the night');

    // These are the last changes of an operator that ends at the worst moment.
    await scaleOperator(0);
    await patchSpec(sleepy, { hibernate: true });
    await kubectl('patch', ...role, '--type=merge', '-p', JSON.stringify({ rules }));
    await kubectl('scale', 'statefulset', sleepy.name, '--replicas=0', ...inNamespace);
    await untilStopped();
    await scaleOperator(1);
    await waitForCondition(sleepy, { type: 'Ready', reason: 'Hibernating' }, againMs);
    await wake();
    await expectSampleKeys(sleepy, 'before the night');
  });
});
