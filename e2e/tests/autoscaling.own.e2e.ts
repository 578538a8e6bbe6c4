/** The operator chooses the number of nodes by their data. */
import { randomBytes } from 'node:crypto';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { makeCluster, nodeHost } from '../support/demo.ts';
import { deleteNamespace, kubectl, makeNamespace } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { readScaled, scaledMs, scaledSpec, waitForNodes } from '../support/scaled-cluster.ts';

const namespace = 'e2e-autoscaling';
const cluster = { namespace, name: 'automatic' };
const hosts = [0, 1].map((ordinal) => nodeHost(namespace, cluster.name, ordinal));
/** About 1 % of the memory of a node. */
const keysAtOnce = 20;
/** A fast machine would fill the nodes before the status changes. */
const keysMax = 50 * keysAtOnce;

describe('autoscaling', function autoscaling() {
  this.timeout(3 * scaledMs);

  before(async () => {
    await requireOperator();
    await makeNamespace(namespace);
  });
  after(() => deleteNamespace(namespace));

  it('of the operator adds a node when there is more data, with an Event', async () => {
    const autoscaling = { minNodes: 2, maxNodes: 3, targetMemoryPercent: 10 };
    await makeCluster(namespace, 'automatic', { ...scaledSpec, autoscaling }, 120);
    const client = new Cluster(hosts.map((host) => ({ host, port: 6379 })));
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
      await waitForNodes(cluster, 3);
      expect(await client.getBuffer('key:0')).to.deep.equal(value);
    } finally {
      client.disconnect();
    }
    const { spec: after, status } = await readScaled(cluster);
    expect(after.nodes).to.equal(2);
    expect(status.autoscaling?.lastChange).to.match(/^From 2 to 3 nodes: .* above the target/);
    const events = await kubectl('events', '-n', namespace, '--for', 'rdb/automatic');
    expect(events).to.match(/Normal +AddingNodes/);
  });
});
