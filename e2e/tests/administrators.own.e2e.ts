/**
 * Situations that administrators meet: quotas, mistyped images, and hosts that are drained or
 * full.
 */
import { expect } from 'chai';
import { after, afterEach, before, describe, it } from 'mocha';
import { cut, heal } from '../cluster/faults.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { respConnect } from '../history/resp-store.ts';
import { readObject } from '../support/api-server.ts';
import { patchSpec, waitForCondition } from '../support/cluster-object.ts';
import { demoObject, makeCluster, nodeHost, nodePods, waitUntilStable } from '../support/demo.ts';
import { Filler } from '../support/filler.ts';
import {
  apply,
  type Condition,
  deleteNamespace,
  kubectl,
  makeNamespace,
  tryKubectl,
  wait,
} from '../support/kubectl.ts';
import { operatorPods, requireOperator } from '../support/operator.ts';
import { saveLeases } from '../support/saved-leases.ts';

const namespace = 'e2e-admin';
const againMs = 60_000;
const inNamespace = ['-n', namespace] as const;
const small = { shards: 12 };
/** Allows one pod on each host. One of the three hosts takes no pods, so one pod finds no place. */
const onePodAHost = {
  scheduling: {
    topologySpreadConstraints: [
      {
        maxSkew: 1,
        topologyKey: 'kubernetes.io/hostname',
        whenUnsatisfiable: 'DoNotSchedule',
        nodeTaintsPolicy: 'Ignore',
      },
    ],
  },
};

interface Status {
  readonly image?: string;
  readonly conditions?: readonly Condition[];
}

describe('administrators', function administrators() {
  this.timeout(5 * 60_000);

  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeNamespace(namespace);
  });
  afterEach(async () => {
    await kubectl('uncordon', 'n1', 'n2', 'n3');
    await kubectl('delete', 'rdb', '--all', ...inNamespace, '--timeout=60s');
  });
  after(() => deleteNamespace(namespace));

  async function status(name: string): Promise<Status> {
    return (await readObject<{ status?: Status }>('RDbCluster', { namespace, name })).status ?? {};
  }

  const waitForReason = (name: string, type: string, reason: string, withinMs = againMs) =>
    waitForCondition({ namespace, name }, { type, reason }, withinMs);
  const ready = (name: string) =>
    wait('condition=Ready', againMs / 1000, ...inNamespace, `rdb/${name}`);
  const patch = (name: string, spec: object) => patchSpec({ namespace, name }, spec);
  const rdb = (pod: string, ...args: string[]) =>
    tryKubectl(['exec', ...inNamespace, pod, '--', 'rdb', ...args]);

  it('read that a quota blocks the pods, and only need to raise it', async () => {
    const quota = {
      apiVersion: 'v1',
      kind: 'ResourceQuota',
      metadata: { name: 'team', namespace },
    };
    await apply({ ...quota, spec: { hard: { 'limits.memory': '600Mi' } } });
    // The API server enforces a quota only after its controller has written the status.
    const isCounted = 'jsonpath={.status.used.limits\\.memory}=0';
    await wait(isCounted, againMs / 1000, ...inNamespace, 'resourcequota/team');
    const object = demoObject();
    const metadata = { name: 'quota', namespace };
    await apply({ ...object, metadata, spec: { ...object.spec, ...small } });
    // The operator can miss the pods before the StatefulSet controller has reported the reason.
    await waitUntil('the condition names the quota', againMs, async () => {
      const message = await waitForReason('quota', 'Degraded', 'PodsNotCreated');
      return /exceeded quota: team/.test(message) || message;
    });
    await kubectl('delete', 'resourcequota', 'team', ...inNamespace);
    await ready('quota');
  });

  it('fix a mistyped image by removing it, and lose nothing', async () => {
    await makeCluster(namespace, 'typo', small);
    const { image } = await status('typo');
    expect(image).to.be.a('string');
    expect((await rdb('typo-0', 'set', 'kept', 'yes')).code).to.equal(0);
    await patch('typo', { image: 'rdb.dev/r-bd:0.2.0' });
    expect(await waitForReason('typo', 'Degraded', 'NodesUnhealthy')).to.match(
      /typo-\d: .*(Image|image)/,
    );
    await patch('typo', { image: null });
    await waitUntil('all pods have the image again', againMs, async () => {
      const pods = await nodePods(namespace, 'typo');
      const images = pods.map(({ spec }) => (spec.containers[0] as { image?: string }).image);
      return images.length === 3 && images.every((one) => one === image);
    });
    await ready('typo');
    expect(await rdb('typo-1', 'get', 'kept')).to.include({ code: 0, stdout: 'yes\n' });
  });

  it('repair old Leases as after a restore of etcd, and lose nothing', async () => {
    await makeCluster(namespace, 'old', small);
    const selector = 'rdb.dev/cluster=old';
    const restoreLeases = await saveLeases({ namespace, selector });
    await kubectl('delete', 'pod', 'old-1', ...inNamespace);
    await wait('create', againMs / 1000, ...inNamespace, 'pod/old-1');
    await wait('condition=Ready', againMs / 1000, ...inNamespace, 'pod/old-1');
    await waitUntilStable({ namespace, name: 'old' }, 120);
    const keys = ['a', 'b', 'c', 'd'];
    for (const key of keys) expect((await rdb('old-0', 'set', key, 'new')).code).to.equal(0);
    await restoreLeases();
    await waitForReason('old', 'Degraded', 'LeasesOutdated');
    await kubectl('delete', 'lease', '-l', `${selector},rdb.dev/kind=Shard`, ...inNamespace);
    await waitUntilStable({ namespace, name: 'old' }, 120);
    for (const key of keys) {
      expect(await rdb('old-1', 'get', key)).to.include({ code: 0, stdout: 'new\n' });
    }
  });

  it('get all shards of a new cluster although one pod finds no host', async () => {
    await kubectl('cordon', 'n3');
    const object = demoObject();
    const metadata = { name: 'two', namespace };
    await apply({ ...object, metadata, spec: { ...object.spec, ...small, ...onePodAHost } });
    await wait('condition=Available', againMs / 1000, ...inNamespace, 'rdb/two');
    for (const key of ['a', 'b', 'c', 'd', 'e', 'f']) {
      expect(await rdb('two-0', 'set', key, '1'), key).to.include({ code: 0 });
    }
    expect(await waitForReason('two', 'Degraded', 'NodesUnhealthy')).to.match(
      /can't be scheduled: 0\/3/,
    );
    await kubectl('uncordon', 'n3');
    await wait('condition=InSync', againMs / 1000, ...inNamespace, 'rdb/two');
  });

  it('read that memory is full, inspect the full node, and free memory', async () => {
    const resources = { requests: { cpu: '100m' }, limits: { memory: '512Mi' } };
    await makeCluster(namespace, 'full', { ...small, resources });
    const hosts = [0, 1, 2].map((ordinal) => `${nodeHost(namespace, 'full', ordinal)}:6379`);
    const filler = new Filler((shard) => respConnect(hosts)(shard), small.shards);
    expect((await filler.fill()).size).to.equal(small.shards);
    expect(await waitForReason('full', 'MemoryFull', 'WritesRefused')).to.match(
      /budget of full-\d.* is left/,
    );
    expect(await kubectl('get', 'rdb', 'full', ...inNamespace)).to.match(/ (9[5-9]|100)% /);
    // The tool takes its memory from the same container.
    for (const pod of ['full-0', 'full-1', 'full-2']) {
      expect((await rdb(pod, 'status')).stdout).to.match(/nodes 3\/3 up/);
    }
    await filler.empty();
    await waitForReason('full', 'MemoryFull', 'EnoughMemory');
    const pods = await nodePods(namespace, 'full');
    const restarts = pods.map(({ status }) => status.containerStatuses?.[0]?.restartCount);
    expect(restarts).to.deep.equal([0, 0, 0]);
  });

  it('drain a host while a node is missing if enough copies remain, or read why not', async () => {
    await makeCluster(namespace, 'drained', { ...small, ...onePodAHost });
    const [first, second] = await nodePods(namespace, 'drained');
    await kubectl('cordon', first?.spec.nodeName ?? '');
    await kubectl('delete', 'pod', first?.metadata.name ?? '', ...inNamespace);
    const words = ['drain', second?.spec.nodeName ?? '', '--pod-selector=rdb.dev/cluster=drained'];
    const flags = ['--delete-emptydir-data', '--ignore-daemonsets'];
    const refused = await tryKubectl([...words, ...flags, '--timeout=10s']);
    expect(refused.code).not.to.equal(0);
    expect(refused.stderr).to.match(/disruption budget/);
    const message = await waitForReason('drained', 'Evictable', 'AwaitingNodes');
    expect(message).to.contain(`Not ready: ${first?.metadata.name}.`);
    await patch('drained', { minInSyncReplicas: 1 });
    const drained = await tryKubectl([...words, ...flags, '--timeout=60s']);
    expect(drained.code, drained.stderr).to.equal(0);
    await kubectl('uncordon', 'n1', 'n2', 'n3');
    await ready('drained');
  });

  it('drain a host with two pods that can start nowhere else, but no second one', async () => {
    await makeCluster(namespace, 'pairs', {
      ...small,
      nodes: 6,
      scheduling: { spread: 'Required' },
    });
    const drain = (host: string, seconds: number) =>
      tryKubectl([
        ...['drain', host, '--pod-selector=rdb.dev/cluster=pairs'],
        ...['--delete-emptydir-data', `--timeout=${seconds}s`],
      ]);
    const drained = await drain('n3', 60);
    expect(drained.code, drained.stderr).to.equal(0);
    expect((await drain('n2', 10)).code).not.to.equal(0);
    const hosts = (await nodePods(namespace, 'pairs')).flatMap(({ spec }) => spec.nodeName ?? []);
    expect(hosts.sort()).to.deep.equal(['n1', 'n1', 'n2', 'n2']);
    await kubectl('uncordon', 'n2', 'n3');
    await ready('pairs');
  });

  it('can evict only one pod while those of a scale-in do not end', async () => {
    await makeCluster(namespace, 'fewer', { ...small, nodes: 4 });
    const setFinalizers = (finalizers: readonly string[]) =>
      kubectl(
        'patch',
        'pod/fewer-3',
        ...inNamespace,
        '--type=merge',
        '-p',
        JSON.stringify({ metadata: { finalizers } }),
      );
    const read = (object: string, path: string) =>
      kubectl('get', object, ...inNamespace, `-o=jsonpath={${path}}`);
    await setFinalizers(['example.com/hold']);
    try {
      await patch('fewer', { nodes: 3 });
      await waitUntil('the last pod has stopped', 120_000, async () =>
        /Succeeded|Failed/.test(await read('pod/fewer-3', '.status.phase')),
      );
      expect(Number(await read('pdb/fewer', '.status.disruptionsAllowed'))).to.equal(1);
    } finally {
      await setFinalizers([]);
    }
  });

  it('can not drain the last copy in sync while two ready nodes are cut apart', async () => {
    await makeCluster(namespace, 'apart', { ...small, nodes: 2, replicationFactor: 2 });
    const pods = await nodePods(namespace, 'apart');
    const drainLeader = async (seconds: number) => {
      const leader = await kubectl(
        'get',
        'lease/apart-shard-0',
        ...inNamespace,
        '-o=jsonpath={.spec.holderIdentity}',
      );
      const pod = pods.find(({ metadata }) => leader.startsWith(metadata.name));
      return tryKubectl([
        ...['drain', pod?.spec.nodeName ?? '', '--delete-emptydir-data', `--timeout=${seconds}s`],
        `--pod-selector=statefulset.kubernetes.io/pod-name=${pod?.metadata.name}`,
      ]);
    };
    await cut(pods[0]?.status.podIP ?? '', pods[1]?.status.podIP ?? '');
    try {
      await waitUntil('no shard can spare a copy', againMs, async () =>
        /^Not in sync.* shards 0-11 /.test(
          await waitForReason('apart', 'Evictable', 'AwaitingNodes'),
        ),
      );
      expect((await drainLeader(10)).stderr).to.match(/disruption budget/);
    } finally {
      await heal();
    }
    await waitForReason('apart', 'Evictable', 'OneAtATime');
    const drained = await drainLeader(60);
    expect(drained.code, drained.stderr).to.equal(0);
  });

  it('read that a host is lost, and get its pod on another host after they confirm it', async () => {
    await makeCluster(namespace, 'lost', small);
    // With a time limit, Kubernetes would delete the pods of all lost hosts at once.
    await waitUntil('the pods tolerate an outage without a time limit', againMs, async () => {
      const tolerations = (await nodePods(namespace, 'lost')).flatMap(
        ({ spec }) => spec.tolerations,
      );
      const endless = tolerations.filter((one) => one.tolerationSeconds === undefined);
      return (
        (endless.length > 0 && endless.length === tolerations.length) || JSON.stringify(tolerations)
      );
    });
    const busy = (await operatorPods()).map(({ spec }) => spec.nodeName);
    const pods = await nodePods(namespace, 'lost');
    const pod = pods.find(({ spec }) => !busy.includes(spec.nodeName));
    if (pod === undefined) throw new Error('the operator is on every host');
    const { nodeName: host } = pod.spec;
    const outOfService = 'node.kubernetes.io/out-of-service';
    await cut(host, 'all');
    try {
      const message = await waitForReason('lost', 'Degraded', 'HostsLost', 2 * againMs);
      const [, command = ''] = /kubectl (taint .*)$/m.exec(message) ?? [];
      expect(command).to.contain(`${host} ${outOfService}=`);
      await kubectl(...command.split(' '));
      await waitUntil('the pod is on another host', againMs, async () => {
        const now = (await nodePods(namespace, 'lost')).find(
          ({ metadata }) => metadata.name === pod.metadata.name,
        );
        return now !== undefined && now.spec.nodeName !== undefined && now.spec.nodeName !== host;
      });
      await wait('condition=InSync', againMs / 1000, ...inNamespace, 'rdb/lost');
    } finally {
      await heal();
      await tryKubectl(['taint', 'nodes', host, `${outOfService}-`]);
      await wait('condition=Ready', againMs / 1000, `node/${host}`);
    }
  });
});
