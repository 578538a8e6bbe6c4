/** Restarts and drains a cluster with one copy of each shard, whose data must survive. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { runCommand, waitUntil } from '../cluster/run-command.ts';
import { makeCluster, nodeHost, nodePods, waitUntilStable } from '../support/demo.ts';
import {
  deleteNamespace,
  getItems,
  kubectl,
  makeNamespace,
  tryKubectl,
  wait,
} from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { Traffic } from '../support/traffic.ts';

const namespace = 'e2e-hosts';
const name = 'single';
const keys = 20;
const withinMs = 120_000;

describe('hosts and restarts with one copy of each shard', function hosts() {
  this.timeout(5 * 60_000);
  let traffic: Traffic;

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
    await makeCluster(namespace, name, { shards: 6, replicationFactor: 1 });
    traffic = new Traffic(
      [0, 1, 2].map((ordinal) => nodeHost(namespace, name, ordinal)),
      { keys },
    );
  });
  after(async () => {
    await kubectl('uncordon', 'n1', 'n2', 'n3');
    await deleteNamespace(namespace);
  });

  const pods = () => nodePods(namespace, name);
  const uids = async () => (await pods()).map(({ metadata }) => metadata.uid);
  const hostsOfPods = async () => new Set((await pods()).map(({ spec }) => spec.nodeName));
  const drain = (host: string) =>
    kubectl(
      ...['drain', host, '--ignore-daemonsets', '--delete-emptydir-data'],
      ...[`--pod-selector=rdb.dev/cluster=${name}`, `--timeout=${withinMs / 1000}s`],
    );

  it('kubectl rollout restart replaces every pod, and loses nothing', async () => {
    const before = await uids();
    await kubectl('rollout', 'restart', '-n', namespace, `statefulset/${name}`);
    await waitUntil('every pod is new', withinMs, async () => {
      const now = await uids();
      return now.length === 3 && now.every((uid) => !before.includes(uid));
    });
    await wait('condition=Ready', withinMs / 1000, '-n', namespace, `rdb/${name}`);
  });

  it('an empty pod on a cordoned host does not allow the eviction of others', async () => {
    const mayEvict = async (pod: string): Promise<boolean> => {
      const path = `/api/v1/namespaces/${namespace}/pods/${pod}/eviction?dryRun=All`;
      const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name: pod } };
      const { code, stderr } = await tryKubectl(
        ['create', '--raw', path, '-f', '-'],
        JSON.stringify(eviction),
      );
      if (code !== 0) expect(stderr).to.contain('disruption budget');
      return code === 0;
    };
    await waitUntilStable({ namespace, name }, withinMs / 1000);
    const all = await pods();
    const host = all[0]?.spec.nodeName ?? '';
    await kubectl('cordon', host);
    try {
      await waitUntil('the data has left the host', withinMs, () => mayEvict(`${name}-0`));
      for (const { metadata } of all.filter(({ spec }) => spec.nodeName !== host)) {
        expect(await mayEvict(metadata.name), metadata.name).to.equal(false);
      }
    } finally {
      await kubectl('uncordon', host);
    }
    await waitUntil(
      'the pod is protected again',
      withinMs,
      async () => !(await mayEvict(`${name}-0`)),
    );
    await waitUntilStable({ namespace, name }, withinMs / 1000);
  });

  it('kubectl drain waits until the data has moved', async () => {
    await drain('n2');
    await wait('condition=Ready', withinMs / 1000, '-n', namespace, `rdb/${name}`);
    expect(await hostsOfPods()).not.to.include('n2');
    await kubectl('uncordon', 'n2');
    const { errors, wrong, operations } = await traffic.stop();
    expect(errors).to.deep.equal([]);
    expect(wrong).to.deep.equal([]);
    expect(operations).to.be.above(1000);
    const events = await getItems<{ reason: string }>('events', '-n', namespace);
    expect(events.map(({ reason }) => reason)).not.to.include('ShardsReset');
  });

  it('a drain of the only pod that stays in a scale-in loses nothing', async () => {
    await waitUntilStable({ namespace, name }, withinMs / 1000);
    const host = (await pods())[0]?.spec.nodeName ?? '';
    await kubectl('cordon', host);
    await kubectl('scale', '-n', namespace, `rdb/${name}`, '--replicas=1');
    await wait('jsonpath={.status.targetNodes}=1', withinMs / 1000, '-n', namespace, `rdb/${name}`);
    await drain(host);
    await waitUntil('one pod is left', withinMs, async () => (await pods()).length === 1);
    await waitUntilStable({ namespace, name }, withinMs / 1000);
    const count = await runCommand(['redis-cli', '-h', nodeHost(namespace, name, 0), 'DBSIZE']);
    expect(Number(count)).to.equal(keys);
  });
});
