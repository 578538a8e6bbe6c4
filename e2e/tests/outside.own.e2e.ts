/**
 * Tests Redis clients that reach a cluster only by ports of the Kubernetes nodes, while the
 * NetworkPolicy is active.
 */
import { connect } from '@r-db/client';
import { expect } from 'chai';
import { Cluster, Redis } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { openBullMQ, Runs, runJobs } from '../applications/bullmq/tested-queues.ts';
import { hosts } from '../cluster/layout.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { makeCluster, nodeHost, nodePods } from '../support/demo.ts';
import { deleteNamespace, getJson, kubectl, makeNamespace, wait } from '../support/kubectl.ts';
import { requireOperator } from '../support/operator.ts';
import { PolicyEngine } from '../support/policy-engine.ts';
import { incarnationsOf, nodeOf, shardsOf } from '../support/shards.ts';

const namespace = 'e2e-outside';
const name = 'open';
/** Time until the kubelets have passed the addresses to the nodes. */
const reloadedMs = 150_000;
const keys = Array.from({ length: 200 }, (_, index) => `outside:${index}`);

describe('clients outside of Kubernetes', function () {
  this.timeout(2 * reloadedMs);
  let engine: PolicyEngine;
  before(async () => {
    await requireOperator();
    await deleteNamespace(namespace);
    await makeNamespace(namespace);
    // With few shards, a node may lead none, and then CLUSTER SLOTS doesn't name it.
    await makeCluster(namespace, name, { shards: 12, service: { type: 'NodePort' } }, 60);
    engine = await PolicyEngine.start(namespace);
  });
  after(async () => {
    await engine?.[Symbol.asyncDispose]();
    await deleteNamespace(namespace);
  });

  const address = async (): Promise<string> => {
    const { status } = await readObject<{ status: { externalAddress?: string } }>('RDbCluster', {
      namespace,
      name,
    });
    return status.externalAddress ?? '';
  };
  /** Waits until each Kubernetes node leads to the same addresses. Returns them. */
  async function namedAddresses(count: number): Promise<readonly string[]> {
    let named: readonly string[] = [];
    const port = Number((await address()).split(':').at(-1));
    // A Kubernetes node leads to a random pod, so it can miss one that has the old addresses.
    const entrances = [
      ...[0, 1, 2].map((ordinal) => ({ host: nodeHost(namespace, name, ordinal), port: 6381 })),
      ...[...hosts, ...hosts].map((host) => ({ host: host.address, port })),
    ];
    await waitUntil(`clients get ${count} addresses`, reloadedMs, async () => {
      for (const entrance of entrances) {
        const client = new Redis({ ...entrance, retryStrategy: null });
        client.on('error', () => undefined);
        try {
          const slots = await client.cluster('SLOTS');
          named = [
            ...new Set(slots.map(([, , leader]) => leader?.slice(0, 2).join(':') ?? '')),
          ].sort();
        } catch (error) {
          return `${entrance.host}: ${(error as Error).message}`;
        } finally {
          client.disconnect();
        }
        if (named.length !== count) return `${entrance.host}: ${named.join(' ')}`;
      }
      return true;
    });
    return named;
  }
  async function checkClusterClient(value: string): Promise<readonly string[]> {
    const [host = '', port] = (await address()).split(':');
    const cluster = new Cluster([{ host, port: Number(port) }]);
    try {
      await Promise.all(keys.map((key) => cluster.set(key, value)));
      const read = await Promise.all(keys.map((key) => cluster.get(key)));
      expect(new Set(read)).to.deep.equal(new Set([value]));
      // Each key is at exactly one master.
      const found = await Promise.all(cluster.nodes('master').map((one) => one.keys('outside:*')));
      expect(found.flat()).to.have.members(keys);
      return cluster.nodes().map(({ options }) => `${options.host}:${options.port}`);
    } finally {
      cluster.disconnect();
    }
  }

  it('use one address, as plain clients and as cluster clients', async () => {
    await wait('condition=ExternallyReachable', 60, '-n', namespace, `rdb/${name}`);
    const named = await namedAddresses(1);
    expect(named).to.deep.equal([await address()]);
    expect(await checkClusterClient('cluster')).to.deep.equal(named);
    const [host = '', port] = (await address()).split(':');
    const plain = new Redis({ host, port: Number(port) });
    try {
      expect(new Set(await plain.mget(keys))).to.deep.equal(new Set(['cluster']));
    } finally {
      plain.disconnect();
    }
  });

  it('use the same address for gRPC', async () => {
    const service = await getJson<{
      readonly spec: { readonly ports: readonly { name: string; nodePort: number }[] };
    }>('service', `${name}-external`, '-n', namespace);
    const port = service.spec.ports.find((one) => one.name === 'grpc')?.nodePort;
    await using client = await connect({ addresses: [`${hosts[0]?.address}:${port}`] });
    const values = await Promise.all(keys.map((key) => client.get(key)));
    expect(new Set(values.map((value) => value?.text))).to.deep.equal(new Set(['cluster']));
  });

  it('run all jobs of a queue while every pod is replaced', async () => {
    const runs = new Runs({ repeatsStalled: true });
    await using queue = openBullMQ(`redis://${await address()}/1`, runs);
    await runJobs(queue, runs, async () => {
      for (const { metadata } of await nodePods(namespace, name)) {
        const before = await incarnationsOf(namespace, name);
        await kubectl('delete', 'pod', metadata.name, '-n', namespace);
        await waitUntil(`${metadata.name} is in sync again`, reloadedMs, async () => {
          const shards = await shardsOf(namespace, name);
          return shards.every(
            ({ inSync }) =>
              inSync.length === 3 &&
              inSync.some((one) => nodeOf(one) === metadata.name && !before.has(one)),
          );
        });
      }
    });
  });

  it('use one address for each node with perNode', async () => {
    const spec = { service: { type: 'NodePort', perNode: true } };
    const patch = JSON.stringify({ spec });
    await kubectl('patch', 'rdb', name, '-n', namespace, '--type=merge', '-p', patch);
    const named = await namedAddresses(3);
    const used = await checkClusterClient('direct');
    expect(used).to.include.members([...named]);
    const node = new Redis(`redis://${named[0]}`);
    try {
      const replies = await node.pipeline(keys.map((key) => ['get', key])).exec();
      const targets = replies?.flatMap(
        ([error]) => error?.message.replace(/^MOVED \d+ /, '') ?? [],
      );
      expect(targets).not.to.have.length(0);
      expect(named.slice(1)).to.include.members([...new Set(targets)]);
    } finally {
      node.disconnect();
    }
  });
});
