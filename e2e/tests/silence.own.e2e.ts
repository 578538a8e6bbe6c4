/**
 * Nodes run but do not answer. They are stopped, or cut from everything, from the API server, or
 * from their peers.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { ports } from '@r-db/operator/object-names.ts';
import { expect } from 'chai';
import { after, afterEach, before, describe, it } from 'mocha';
import { cut, heal } from '../cluster/faults.ts';
import { waitUntil } from '../cluster/run-command.ts';
import { shardKeys } from '../history/keys.ts';
import { RecordedConnection, type Reply } from '../history/recorded-connection.ts';
import { nodePods } from '../support/demo.ts';
import { testEnvironment } from '../support/environment.ts';
import { againWithinMs, makeFaultCluster, requireThree } from '../support/fault-clusters.ts';
import {
  type FaultCluster,
  FaultScenario,
  type Findings,
  waitUntilLeadersReturn,
} from '../support/fault-scenario.ts';
import { kubectl, wait } from '../support/kubectl.ts';
import { type Pod, signalPod } from '../support/pods.ts';
import { ledBy, nodeOf, shardsOf } from '../support/shards.ts';

/**
 * This is long enough for every promise to expire several times. The connections of the node stay
 * open meanwhile.
 */
const silentMs = 10_000;
/** For faults that must disturb nobody. It is shorter than a failover. */
const quietMs = testEnvironment().promiseMs;

describe('nodes that do not answer', function nodesThatFallSilent() {
  this.timeout(150_000);
  let three: FaultCluster;
  before(async () => {
    three = await requireThree();
  });
  afterEach(async () => {
    await heal();
    for (const pod of await nodePods(three.namespace, three.name)) signalPod(pod, 'SIGCONT');
  });
  after(() => kubectl('wait', '--for=condition=Ready', '--timeout=60s', 'nodes', '--all'));

  /**
   * Silences a leading node for a while. At the end other nodes lead its shards. If nobody may
   * notice the fault, the node still leads.
   */
  const silence = (
    title: string,
    begin: (pod: Pod) => Promise<void> | void,
    { end = heal, noticed = true }: { end?: typeof begin; noticed?: boolean } = {},
  ): Promise<Findings> =>
    FaultScenario.play(title, three, async (scenario) => {
      const pod = await scenario.leadingPod();
      const { name } = pod.metadata;
      await scenario.strike([name], async (before) => {
        await begin(pod);
        await sleep(silentMs);
        const led = ledBy(await scenario.shards(), name);
        expect(led, `shards that ${name} leads after ${title}`).to.equal(
          noticed ? 0 : ledBy(before, name),
        );
        await end(pod);
        await scenario.waitUntilInSync();
      });
    });
  /**
   * Cuts pods and not their hosts. Otherwise the nodes of another cluster would fail over too, and
   * take processor time.
   */
  const cutFromPeers = async (
    pod: Pod,
    way: 'both' | 'out' | 'in',
    { namespace, name } = three,
  ): Promise<void> => {
    const from = pod.status.podIP;
    for (const { metadata, status } of await nodePods(namespace, name)) {
      if (metadata.name === pod.metadata.name) continue;
      if (way === 'in') await cut(status.podIP, from, { oneWay: true });
      else await cut(from, status.podIP, { oneWay: way === 'out' });
    }
  };

  it('a leader that is cut from the API server for 10 s: nobody notices', async () => {
    // Clients would notice a hand-over if the leader can't learn its result.
    await waitUntilLeadersReturn(three);
    const findings = await silence(
      'connection to the API server cut for 10 s',
      ({ spec }) => cut(spec.nodeName, 'api'),
      { noticed: false },
    );
    expectBelow(findings, quietMs);
  });

  it('a leader that is cut from its peers for 10 s', async () => {
    await silence('connections to the peers cut for 10 s', (pod) => cutFromPeers(pod, 'both'));
  });

  it('a leader whose messages to its peers are lost for 10 s', async () => {
    await silence('messages of a leader to its peers lost for 10 s', (pod) =>
      cutFromPeers(pod, 'out'),
    );
  });

  it('a leader that gets no messages from its peers for 10 s', async () => {
    await silence('messages of the peers to a leader lost for 10 s', (pod) =>
      cutFromPeers(pod, 'in'),
    );
  });

  it('a node that stays cut from its peers is not ready until the cut ends', async () => {
    await waitUntilLeadersReturn(three);
    const [pod, ...others] = await nodePods(three.namespace, three.name);
    if (pod === undefined) throw new Error('the cluster has no pods');
    const inNamespace = ['-n', three.namespace];
    const nameOf = ({ metadata }: Pod) => `pod/${metadata.name}`;
    const cluster = [...inNamespace, `rdb/${three.name}`];
    await cutFromPeers(pod, 'both');
    await wait('condition=Ready=false', 60, ...inNamespace, nameOf(pod));
    await wait(
      'jsonpath={.status.conditions[?(@.type=="Degraded")].reason}=NodesUnhealthy',
      30,
      ...cluster,
    );
    await wait('condition=Ready', 0, ...inNamespace, ...others.map(nameOf));
    await heal();
    await wait('condition=Ready', 15, ...inNamespace, nameOf(pod));
    await wait('condition=InSync', 60, ...cluster);
  });

  // Recorded clients leave such a node at their first error, so their histories don't test this.
  it('a replaced leader that clients still reach: each command ends with an error', async () => {
    // With a higher minimum, the error of writes changes to NOREPLICAS some seconds after the cut.
    const cluster = { ...three, name: 'replaced' };
    await makeFaultCluster(cluster, { minInSyncReplicas: 1 });
    await waitUntilLeadersReturn(cluster);
    const readShard = async () => (await shardsOf(cluster.namespace, cluster.name))[0];
    const [key = '', queue = ''] = shardKeys('replaced', cluster.shards)[0]?.registers ?? [];
    const pods = await nodePods(cluster.namespace, cluster.name);
    const findLeader = async (): Promise<Pod | undefined> => {
      const node = nodeOf((await readShard())?.leader);
      return pods.find(({ metadata }) => metadata.name === node);
    };
    const old = (await findLeader()) ?? expect.fail('shard 0 has no leader');
    const waiting = sendCommand(old, ['BLPOP', queue, '0']);
    await waitUntil('the command waits', 10_000, async () =>
      JSON.stringify(await sendCommand(old, ['INFO', 'clients'])).includes('blocked_clients:1'),
    );
    await cut(old.status.podIP, 'api');
    await cutFromPeers(old, 'both', cluster);
    await waitUntil('another node accepts a write', 30_000, async () => {
      const leader = (await findLeader()) ?? old;
      return leader !== old && (await sendCommand(leader, ['SET', key, 'new'])).kind === 'text';
    });
    // The old copy lacks the key, so these commands would change nothing there.
    const commands = [`GET ${key}`, `DEL ${key}`, `SET ${key} old XX`, `EXPIRE ${key} 1`];
    const sent = commands.map((command) => sendCommand(old, command.split(' ')));
    for (const reply of await Promise.all([waiting, ...sent])) {
      expect(JSON.stringify(reply)).to.contain('CLUSTERDOWN');
    }
    await heal();
    await wait('condition=InSync', 60, '-n', cluster.namespace, `rdb/${cluster.name}`);
    await kubectl('delete', 'rdb', '-n', cluster.namespace, cluster.name, '--timeout=60s');
  });

  // These come last, because the first test would wait half a minute until the leaders return.
  it('a leader that is stopped for 10 s', async () => {
    const findings = await silence(
      'SIGSTOP of a leader for 10 s',
      (pod) => signalPod(pod, 'SIGSTOP'),
      { end: (pod) => signalPod(pod, 'SIGCONT') },
    );
    expectBelow(findings, againWithinMs);
  });

  it('a leader that is cut from everything for 10 s', async () => {
    const findings = await silence('network of a leader cut for 10 s', ({ status }) =>
      cut(status.podIP, 'all'),
    );
    expectBelow(findings, againWithinMs);
  });

  it('two nodes that are stopped until the third one is killed: no write is lost', async () => {
    const title = 'SIGSTOP of two of three nodes, then SIGKILL of the third';
    await FaultScenario.play(title, three, async (scenario) => {
      const pods = await scenario.podsByLeadership();
      const [last, ...others] = pods;
      if (last === undefined) throw new Error('the cluster has no pods');
      const names = pods.map(({ metadata }) => metadata.name);
      await scenario.strike(names, async (before) => {
        for (const pod of others) signalPod(pod, 'SIGSTOP');
        await waitUntil('the third node is the last member of all sets', 30_000, async () =>
          (await scenario.shards()).every(({ inSync }) => inSync.length === 1),
        );
        signalPod(last, 'SIGKILL');
        for (const pod of others) signalPod(pod, 'SIGCONT');
        await scenario.waitForSuccessors([last.metadata.name], before);
      });
      await scenario.waitUntilInSync();
    });
  });
});

/** Sends one command to the port `direct`, on a connection of its own. */
async function sendCommand({ status }: Pod, words: readonly string[]): Promise<Reply> {
  const address = `${status.podIP}:${ports.resp}`;
  const connection = await RecordedConnection.open(address, { timeoutMs: silentMs });
  return await connection.command(words).finally(() => connection.close());
}

function expectBelow({ figures }: Findings, ms: number): void {
  for (const [role, { reads, writes }] of figures) {
    expect(reads.maxMs, `reads of shards that lost ${role}`).to.be.below(ms);
    expect(writes.maxMs, `writes of shards that lost ${role}`).to.be.below(ms);
  }
}
