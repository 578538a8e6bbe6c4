/**
 * A cluster with full memory keeps its data while pods are replaced. No container exceeds its
 * limit.
 */

import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { shardKeys } from '../history/keys.ts';
import { respConnect } from '../history/resp-store.ts';
import { ShardWriter } from '../soak/shard-writer.ts';
import { auditPosition, writesSince } from '../support/audit.ts';
import { demoObject, nodeHost, nodePods } from '../support/demo.ts';
import { makeFaultCluster } from '../support/fault-clusters.ts';
import { type FaultCluster, waitUntilInSync } from '../support/fault-scenario.ts';
import { kubectl } from '../support/kubectl.ts';
import type { Pod } from '../support/pods.ts';

const cluster: FaultCluster = {
  ...{ namespace: 'e2e-histories', name: 'brim', nodes: 3, shards: 64, replicationFactor: 3 },
};
/** Time to fill the nodes, which have only 768 MiB. */
const fillMs = 60_000;
/** Time for three nodes to end, start and receive all data, one after the other. */
const rolledMs = 300_000;
const seed = 1;

describe('a cluster whose memory is full', function fullCluster() {
  this.timeout(rolledMs + 120_000);
  const faults: string[] = [];
  let writers: readonly ShardWriter[] = [];

  before(async () => {
    await makeFaultCluster(cluster, demoObject().spec);
    await waitUntilInSync(cluster);
    const nodes = [0, 1, 2].map((node) => nodeHost(cluster.namespace, cluster.name, node));
    const connect = respConnect(nodes.map((host) => `${host}:6379`));
    writers = shardKeys('brim', cluster.shards).map(({ shard, registers }) => {
      return new ShardWriter({
        ...{ shard, store: connect(shard), prefix: registers[0] ?? '' },
        ...{ valueBytes: [10_000, 1_000_000], random: seededRandom(seed + shard) },
        evicts: false,
        report: { succeeded: () => {}, refused: () => {}, fault: (text) => faults.push(text) },
      });
    });
    const full = await all((writer) => writer.fill(performance.now() + fillMs));
    expect(full.filter(Boolean).length, 'shards that refused a write').to.be.above(0);
  });
  after(async () => {
    for (const writer of writers) writer.close();
    await kubectl('delete', 'rdb', '-n', cluster.namespace, cluster.name, '--timeout=60s');
  });

  const all = <Result>(act: (writer: ShardWriter) => Promise<Result>): Promise<Result[]> =>
    Promise.all(writers.map(act));

  async function expectAllThere(): Promise<void> {
    const shards = await waitUntilInSync(cluster);
    await all((writer) => writer.readAll());
    expect(faults).to.deep.equal([]);
    expect(shards.filter(({ generation }) => generation > 1)).to.deep.equal([]);
    const pods = await nodePods(cluster.namespace, cluster.name);
    const restarts = pods.map(({ status }) => status.containerStatuses?.[0]?.restartCount);
    expect(restarts, 'containers that ended').to.deep.equal([0, 0, 0]);
  }

  it('keeps everything when a pod is deleted', async () => {
    await kubectl('delete', 'pod', '-n', cluster.namespace, `${cluster.name}-1`);
    await expectAllThere();
  });

  it('refuses a memory limit that is too low for its data', async () => {
    const patch = JSON.stringify({ spec: { resources: { limits: { memory: '512Mi' } } } });
    const of = ['rdb', '-n', cluster.namespace, cluster.name];
    await kubectl('patch', ...of, '--type=merge', '--patch', patch);
    await kubectl('wait', ...of, '--for=condition=ConfigurationValid=False', '--timeout=60s');
    const readConditions = () => kubectl('get', ...of, '-o', 'jsonpath={.status.conditions}');
    // Until all nodes have answered, the operator refuses the limit without a figure.
    await waitUntil('the operator has measured the data', rolledMs, async () => {
      return !(await readConditions()).includes('has not measured the data yet');
    });
    expect(await readConditions()).to.match(/from 308Mi to 125Mi, and the data needs \d+Mi/);
    expect(await memoryLimits()).to.deep.equal(['768Mi', '768Mi', '768Mi']);
  });

  it('keeps everything when its memory limit is raised, and accepts writes after that', async () => {
    const patch = JSON.stringify({ spec: { resources: { limits: { memory: '1Gi' } } } });
    const of = ['rdb', '-n', cluster.namespace, cluster.name];
    const position = auditPosition();
    await kubectl('patch', ...of, '--type=merge', '--patch', patch);
    await waitUntil('all pods have the new limit', rolledMs, async () => {
      return (await memoryLimits()).every((limit) => limit === '1Gi');
    });
    const evictions = writesSince(position).filter(({ object }) => object.endsWith('/eviction'));
    expect(
      evictions.map(({ code }) => code),
      'answers to evictions',
    ).to.include(201);
    await expectAllThere();
    await all((writer) => writer.probe(1_000));
    expect(faults).to.deep.equal([]);
  });
});

async function memoryLimits(): Promise<readonly (string | undefined)[]> {
  interface Limited extends Pod {
    readonly spec: Pod['spec'] & {
      readonly containers: readonly { readonly resources: { limits: { memory?: string } } }[];
    };
  }
  const pods = (await nodePods(cluster.namespace, cluster.name)) as readonly Limited[];
  const limits = pods.map(({ spec }) => spec.containers[0]?.resources.limits.memory);
  return limits.length === cluster.nodes ? limits : [undefined];
}
