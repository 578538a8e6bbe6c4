/** A cluster gets two more nodes, and gives them up again, while recorded clients read and write. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { msBetween, type Operation } from '../history/operation.ts';
import { nodePods, waitUntilStable } from '../support/demo.ts';
import { makeFaultCluster, patientFailover } from '../support/fault-clusters.ts';
import { type FaultCluster, FaultScenario } from '../support/fault-scenario.ts';
import { kubectl } from '../support/kubectl.ts';
import { nodeOf } from '../support/shards.ts';

const namespace = 'e2e-histories';
const sized: FaultCluster = {
  ...{ namespace, name: 'sized', nodes: 3, shards: 12, replicationFactor: 3 },
};
/** Each node leads two shards, the fewest without a split. */
const coarse: FaultCluster = {
  ...{ namespace, name: 'coarse', nodes: 2, shards: 4, replicationFactor: 2 },
};
/** Time for new pods and for all moves, on a machine that is busy with the clients. */
const changeSeconds = 180;
/**
 * No node fails here, so clients can wait longer than for a failover. New nodes share two processors with a dozen
 * others, and their first replies took up to 2.7 s.
 */
const patience = { attemptMs: 10_000, operationMs: 15_000 };
/** Number of operations whose times are printed. They show whether one shard or one protocol was slow. */
const slowestShown = 6;
const logLinesShown = 30;

describe('a cluster that changes its size', function changingSize() {
  this.timeout((2 * changeSeconds + 180) * 1000);

  it('serves every operation while it gets two nodes more, and two fewer', async () => {
    await playWithoutFailure('kubectl scale 3 → 5 → 3', sized, async (play) => {
      const nodesWithCopies = async () =>
        new Set((await play.shards()).flatMap(({ inSync }) => inSync.map(nodeOf))).size;
      await scale(sized, 5);
      expect(await nodesWithCopies()).to.equal(5);
      await scale(sized, 3);
      expect(await nodesWithCopies()).to.equal(3);
    });
  });

  it('serves every operation while shards split for another node', async () => {
    await playWithoutFailure('shards split', coarse, async (play) => {
      await scale(coarse, 3);
      const startMs = performance.now();
      await waitUntil('two shards for each node to lead', changeSeconds * 1000, async () => {
        const leaders = (await play.shards()).map(({ leader }) => nodeOf(leader));
        const led = [0, 1, 2].map((node) => leaders.filter((one) => one === `coarse-${node}`));
        return led.every(({ length }) => length === 2);
      });
      const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
      process.stdout.write(`      6 shards after ${seconds} s\n`);
    });
  });
});

/** Creates a cluster, changes it under recorded clients, and deletes it. */
async function playWithoutFailure(
  title: string,
  cluster: FaultCluster,
  change: (play: FaultScenario) => Promise<void>,
): Promise<void> {
  await makeFaultCluster(cluster, { failover: patientFailover });
  const { history } = await FaultScenario.play(title, cluster, change, { patience });
  const describeOperation = (operation: Operation) => {
    const { process, kind, error = 'ok', startNs } = operation;
    const seconds = (msBetween(BigInt(history[0]?.startNs ?? 0), BigInt(startNs)) / 1000).toFixed(
      1,
    );
    return `${process} ${kind} ${error}, begun after ${seconds} s, took ${durationMs(operation).toFixed(0)} ms`;
  };
  const slowest = history.toSorted((a, b) => durationMs(b) - durationMs(a)).slice(0, slowestShown);
  for (const one of slowest) process.stdout.write(`      slowest: ${describeOperation(one)}\n`);
  const failures = history.filter(({ outcome }) => outcome !== 'ok');
  expect(failures.map(describeOperation), await readCampaignsAndPauses(cluster)).to.deep.equal([]);
  await kubectl('delete', 'rdb', '-n', namespace, cluster.name, '--timeout=60s');
}

/** Returns the log lines that distinguish a busy machine from a faulty hand-over. */
async function readCampaignsAndPauses({ name }: FaultCluster): Promise<string> {
  const logs = await kubectl('logs', '-n', namespace, '-l', `rdb.dev/cluster=${name}`, '--tail=-1');
  return logs
    .split('\n')
    .filter((line) => /"Campaign"|"pauseMs"/.test(line))
    .slice(-logLinesShown)
    .join('\n');
}

function durationMs({ startNs, endNs }: Operation): number {
  return msBetween(BigInt(startNs), BigInt(endNs));
}

/** Resolves when the data has moved, and the cluster has this number of pods. */
async function scale({ name }: FaultCluster, nodes: number): Promise<void> {
  const startMs = performance.now();
  await kubectl('scale', `rdb/${name}`, '-n', namespace, `--replicas=${nodes}`);
  await waitUntilStable({ namespace, name }, changeSeconds);
  await waitUntil(`${nodes} pods`, changeSeconds * 1000, async () => {
    return (await nodePods(namespace, name)).length === nodes;
  });
  const seconds = ((performance.now() - startMs) / 1000).toFixed(1);
  process.stdout.write(`      ${nodes} nodes after ${seconds} s\n`);
}
