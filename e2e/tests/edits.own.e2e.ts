/**
 * The spec changes at random while recorded clients read and write. Each change comes before the last
 * one is complete. The simulation of the operator does the same with an API server in memory.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { waitUntil } from '../cluster/run-command.ts';
import { readObject } from '../support/api-server.ts';
import { testEnvironment } from '../support/environment.ts';
import { makeFaultCluster } from '../support/fault-clusters.ts';
import { type FaultCluster, FaultScenario } from '../support/fault-scenario.ts';
import { type Condition, kubectl } from '../support/kubectl.ts';
import { operatorPods } from '../support/operator.ts';
import { signalPod } from '../support/pods.ts';
import { type Edit, RandomEdits } from '../support/random-edits.ts';

const { seed } = testEnvironment();
const edited: FaultCluster = {
  ...{ namespace: 'e2e-histories', name: 'edited', nodes: 3, shards: 12, replicationFactor: 3 },
};
const editsMs = 45_000;
/** Time between two edits. Most changes take longer. */
const pauseMs = { min: 1_000, max: 8_000 } as const;
/** Time for all pods and copies after the last edit, on a machine that is busy with the clients. */
const settledMs = 240_000;

interface Cluster {
  readonly metadata: { readonly generation: number };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly conditions?: readonly Condition[];
  };
}

describe('a spec that changes at random', function edits() {
  this.timeout(editsMs + settledMs + 180_000);

  it(`loses no write, and the last spec wins (--seed ${seed})`, async () => {
    await makeFaultCluster(edited);
    const { namespace, name, nodes, replicationFactor } = edited;
    const random = new RandomEdits(seed, edited, { nodesMax: 5, copiesMin: 2, copiesMax: 3 });
    const { history } = await FaultScenario.play('random edits of the spec', edited, async () => {
      const endMs = performance.now() + editsMs;
      while (performance.now() < endMs) {
        const edit = random.next();
        process.stdout.write(`      ${JSON.stringify(edit)}\n`);
        await carryOut(edit);
        await sleep(pauseMs.min + random.random() * (pauseMs.max - pauseMs.min));
      }
      await patchSpec({ nodes, replicationFactor, image: null });
      await waitUntil('the cluster is as its spec describes it', settledMs, isSettled);
    });
    // On a busy machine, clients time out while all pods are replaced. `scale.own.e2e.ts` shows that changes
    // of the size alone cost no operation.
    const done = history.filter(({ outcome }) => outcome === 'ok').length / history.length;
    expect(done, 'part of the operations that succeeded').to.be.above(0.8);
    await kubectl('delete', 'rdb', '-n', namespace, name, '--timeout=60s');
  });
});

/** The kubelet reports a killed container as ready for another second. */
let killedContainer: string | undefined;

async function carryOut(edit: Edit): Promise<void> {
  if (edit.kind === 'patch') return await patchSpec(edit.spec);
  const [operator] = await operatorPods();
  const container = operator?.status.containerStatuses?.[0];
  // After several kills in a row, the kubelet waits before it starts the next container.
  if (!operator || !container?.ready || container.containerID === killedContainer) return;
  killedContainer = container.containerID;
  signalPod(operator, 'SIGKILL');
}

async function patchSpec(spec: object): Promise<void> {
  const { namespace, name } = edited;
  const patch = JSON.stringify({ spec });
  await kubectl('patch', 'rdb', name, '-n', namespace, '--type=merge', '-p', patch);
}

async function isSettled(): Promise<boolean> {
  const { namespace, name } = edited;
  const { metadata, status } = await readObject<Cluster>('RDbCluster', { namespace, name });
  const statusOf = (type: string) => status?.conditions?.find((one) => one.type === type)?.status;
  return (
    status?.observedGeneration === metadata.generation &&
    statusOf('Ready') === 'True' &&
    statusOf('InSync') === 'True' &&
    statusOf('Progressing') === 'False'
  );
}
