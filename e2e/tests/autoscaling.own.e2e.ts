/** The number of nodes follows the load: chosen by Kubernetes' own autoscaler, or by the operator. */
import { randomBytes } from 'node:crypto';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { makeCluster, nodeHost } from '../support/demo.ts';
import { apply, deleteNamespace, kubectl, makeNamespace } from '../support/kubectl.ts';
import { MetricsApi } from '../support/metrics-api.ts';
import { requireOperator } from '../support/operator.ts';
import { Traffic } from '../support/traffic.ts';

const namespace = 'e2e-autoscaling';
const scaledMs = 180_000;
/** About 1 % of the memory of a node. */
const keysAtOnce = 20;
/** A fast machine would fill the nodes before the status changes. */
const keysMax = 50 * keysAtOnce;
const spec = {
  ...{ nodes: 2, shards: 12, replicationFactor: 2, minInSyncReplicas: 1 },
  resources: { requests: { cpu: '100m', memory: '256Mi' }, limits: { memory: '512Mi' } },
};

interface Scaled {
  readonly spec: { readonly nodes: number };
  readonly status: {
    readonly nodes: number;
    readonly readyNodes: number;
    readonly targetNodes: number;
    readonly autoscaling?: { readonly lastChange?: string };
  };
}

describe('autoscaling', function autoscaling() {
  this.timeout(3 * scaledMs);

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
  });
  after(() => deleteNamespace(namespace));

  const read = (name: string) => readObject<Scaled>('RDbCluster', { namespace, name });
  const waitForNodes = (name: string, nodes: number) =>
    waitUntil(`${name} has ${nodes} nodes`, scaledMs, async () => {
      const { status } = await read(name);
      return [status.nodes, status.readyNodes, status.targetNodes].every((one) => one === nodes);
    });
  const hostsOf = (name: string) => [0, 1].map((index) => nodeHost(namespace, name, index));

  it('works with a HorizontalPodAutoscaler, while clients read and write', async () => {
    await makeCluster(namespace, 'scaled', spec);
    await using metrics = await MetricsApi.start();
    metrics.cpuMillicores = 50;
    const target = { type: 'Utilization', averageUtilization: 50 };
    const behavior = { stabilizationWindowSeconds: 0 };
    await apply({
      apiVersion: 'autoscaling/v2',
      kind: 'HorizontalPodAutoscaler',
      metadata: { name: 'scaled', namespace },
      spec: {
        scaleTargetRef: { apiVersion: 'rdb.dev/v1alpha1', kind: 'RDbCluster', name: 'scaled' },
        ...{ minReplicas: 2, maxReplicas: 3 },
        metrics: [{ type: 'Resource', resource: { name: 'cpu', target } }],
        behavior: { scaleUp: behavior, scaleDown: behavior },
      },
    });
    const traffic = new Traffic(hostsOf('scaled'), { keys: 20 });
    metrics.cpuMillicores = 100;
    await waitForNodes('scaled', 3);
    metrics.cpuMillicores = 10;
    await waitForNodes('scaled', 2);
    const report = await traffic.stop();
    expect(report.errors).to.deep.equal([]);
    expect(report.wrong).to.deep.equal([]);
    await kubectl('delete', 'hpa', '-n', namespace, 'scaled');
    await kubectl('delete', 'rdb', '-n', namespace, 'scaled', '--timeout=60s');
  });

  it('of the operator adds a node when there is more data, with an Event', async () => {
    const autoscaling = { minNodes: 2, maxNodes: 3, targetMemoryPercent: 10 };
    await makeCluster(namespace, 'automatic', { ...spec, autoscaling });
    const client = new Cluster(hostsOf('automatic').map((host) => ({ host, port: 6379 })));
    const value = randomBytes(64 * 1024);
    try {
      const memoryUsed = ['-o', 'jsonpath={.status.memoryUsed}'];
      let keys = 0;
      // The status follows the data after some seconds.
      await waitUntil('15 % of the memory is in use', scaledMs, async () => {
        for (const end = Math.min(keys + keysAtOnce, keysMax); keys < end; keys++) {
          await client.set(`key:${keys}`, value);
        }
        const text = await kubectl('get', 'rdb', '-n', namespace, 'automatic', ...memoryUsed);
        return Number.parseInt(text, 10) >= 15;
      });
      await waitForNodes('automatic', 3);
      expect(await client.getBuffer('key:0')).to.deep.equal(value);
    } finally {
      client.disconnect();
    }
    const { spec: after, status } = await read('automatic');
    expect(after.nodes).to.equal(2);
    expect(status.autoscaling?.lastChange).to.match(/^From 2 to 3 nodes: .* above the target/);
    const events = await kubectl('events', '-n', namespace, '--for', 'rdb/automatic');
    expect(events).to.match(/Normal +AddingNodes/);
  });
});
