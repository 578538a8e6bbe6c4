/** The autoscaler of Kubernetes chooses the number of nodes by their load. */
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { makeCluster, nodeHost } from '../support/demo.ts';
import { apply, deleteNamespace, kubectl, makeNamespace } from '../support/kubectl.ts';
import { MetricsApi } from '../support/metrics-api.ts';
import { requireOperator } from '../support/operator.ts';
import { scaledMs, scaledSpec, waitForNodes } from '../support/scaled-cluster.ts';
import { Traffic } from '../support/traffic.ts';

const namespace = 'e2e-hpa';
const cluster = { namespace, name: 'scaled' };
const hosts = [0, 1].map((ordinal) => nodeHost(namespace, cluster.name, ordinal));

describe('autoscaling', function autoscaling() {
  this.timeout(3 * scaledMs);

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
  });
  after(() => deleteNamespace(namespace));

  it('works with a HorizontalPodAutoscaler, while clients read and write', async () => {
    await makeCluster(namespace, 'scaled', scaledSpec);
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
    const traffic = new Traffic(hosts, { keys: 20 });
    metrics.cpuMillicores = 100;
    await waitForNodes(cluster, 3);
    metrics.cpuMillicores = 10;
    await waitForNodes(cluster, 2);
    const report = await traffic.stop();
    expect(report.errors).to.deep.equal([]);
    expect(report.wrong).to.deep.equal([]);
    await kubectl('delete', 'hpa', '-n', namespace, 'scaled');
    await kubectl('delete', 'rdb', '-n', namespace, 'scaled', '--timeout=60s');
  });
});
