import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type OutagePlan, type OutageStep, planBadVolumes } from './outage-plan.ts';
import { runOutage, simulateOutages } from './simulate-outages.ts';

type Scenario = Pick<OutagePlan, 'copies' | 'totalLoss' | 'steps'>;

/** The cluster begins with as many nodes as copies, and its shards then move to new nodes. */
const runAfterMoves = ({ steps, ...scenario }: Scenario) =>
  runOutage({
    ...{ ...scenario, seed: 1, nodes: scenario.copies },
    steps: [['nodes', 5], ['wait', 28], ...steps],
  });

const lateNewNodes = [2, 3, 4].map((node): OutageStep => ['late', node, 40]);
const restoreWhileStopped: OutageStep[] = [['end', 'deleted', 'all'], ['restore-leases']];
/** This node keeps its old copies, because it is away while the shards continue. */
const loseOldNode: OutageStep[] = [
  ['late', 1, 20],
  ['end', 'deleted', 1],
  ['wait', 8],
];

const scenarios: Readonly<Record<string, Scenario>> = {
  'one old member has a copy, and the new nodes are late': {
    ...{ copies: 2, totalLoss: 'Hold' },
    steps: [...loseOldNode, ...lateNewNodes, ...restoreWhileStopped],
  },
  'a person deletes the restored Leases, and the new nodes are late': {
    ...{ copies: 1, totalLoss: 'Reset' },
    steps: [...lateNewNodes, ...restoreWhileStopped, ['wait', 12], ['delete-leases']],
  },
  'a wrong Secret keeps the new nodes away': {
    ...{ copies: 1, totalLoss: 'Reset' },
    steps: [...lateNewNodes, ...restoreWhileStopped, ['wait', 8], ['wrong-secret', 900]],
  },
  'one old member has a copy when a person deletes the restored Leases': {
    ...{ copies: 2, totalLoss: 'Hold' },
    steps: [
      ...loseOldNode,
      ...lateNewNodes,
      ...restoreWhileStopped,
      ['wait', 12],
      ['delete-leases'],
    ],
  },
  'the cluster wakes up with restored Leases and fewer nodes': {
    ...{ copies: 1, totalLoss: 'Hold' },
    steps: [['hibernate'], ['wait', 24], ['restore-leases'], ['nodes', 1]],
  },
  'the Leases are restored under running nodes, and a leaving node is away': {
    ...{ copies: 1, totalLoss: 'Hold' },
    steps: [['late', 2, 40], ['end', 'deleted', 2], ['wait', 4], ['restore-leases'], ['nodes', 1]],
  },
  'the Leases are restored, the last leaving node is away, and one round of answers is missing': {
    ...{ copies: 1, totalLoss: 'Hold' },
    steps: [
      ['nodes', 3],
      ['wait', 28],
      ['late', 2, 40],
      ['end', 'deleted', 2],
      ['wait', 4],
      ['restore-leases'],
      ['silence', 4],
      ['nodes', 1],
    ],
  },
};

describe('a simulated outage of a cluster with volumes', () => {
  for (let seed = 1; seed <= randomRuns(240); seed++) {
    it(`loses no stored write, and ends with leaders (seed ${seed})`, async () => {
      expect((await simulateOutages(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (const [name, scenario] of Object.entries(scenarios)) {
    it(`loses nothing if ${name}`, async () => {
      const { violation, limit, trace } = await runAfterMoves(scenario);
      expect(violation ?? limit, trace.join('\n')).to.equal(undefined);
    }).timeout(120_000);
  }

  it('loses nothing if the power fails just after a node has joined, and the Leases are deleted', async () => {
    const steps: OutageStep[] = [['nodes', 5], ['wait', 12], ['power-failure'], ['delete-leases']];
    const plan = { seed: 492, nodes: 1, copies: 1, totalLoss: 'Reset', steps } as const;
    const { violation, limit } = await runOutage(plan);
    expect(violation ?? limit).to.equal(undefined);
  }).timeout(120_000);

  it('names the known limit if the new nodes are later than the wait', async () => {
    const late = [2, 3, 4].map((node): OutageStep => ['late', node, 700]);
    const steps = [...late, ...restoreWhileStopped];
    const { limit } = await runAfterMoves({ copies: 1, totalLoss: 'Reset', steps });
    expect(limit).to.equal('Reset waits for ten minutes');
  }).timeout(120_000);
});

const damageAfterStop = (seconds: number): OutageStep[] => [
  ['end', 'deleted', 'all'],
  ['damage', 1, seconds],
];

/** Each cluster has three nodes. */
const badVolumeScenarios: Readonly<Record<string, Scenario>> = {
  'the only copy is damaged, and its node restarts every five minutes': {
    ...{ copies: 1, totalLoss: 'Hold' },
    steps: [['damage', 1, 300]],
  },
  'the host of the only copy is deleted': {
    ...{ copies: 1, totalLoss: 'Reset' },
    steps: [['delete-host', 1]],
  },
  'the last node has a new volume, and is not enough for writes': {
    ...{ copies: 3, totalLoss: 'Hold' },
    steps: [
      ['delete-host', 0],
      ['delete-host', 1],
      ['delete-volume', 2],
    ],
  },
  'the Leases are deleted, and a node always reads its damaged volume': {
    ...{ copies: 2, totalLoss: 'Reset' },
    steps: [...damageAfterStop(0), ['delete-leases'], ['restart-operator']],
  },
  'the Leases are deleted between two starts of a node with a damaged volume': {
    ...{ copies: 2, totalLoss: 'Hold' },
    steps: [...damageAfterStop(300), ['wait', 20], ['delete-leases'], ['restart-operator']],
  },
  'the Leases and a host are deleted': {
    ...{ copies: 2, totalLoss: 'Hold' },
    steps: [['end', 'crashed', 'all'], ['delete-host', 1], ['delete-leases']],
  },
};

describe('a simulated outage with bad volumes', () => {
  for (let seed = 1; seed <= randomRuns(120); seed++) {
    it(`keeps the writes of good volumes, and ends with leaders (seed ${seed})`, async () => {
      expect((await simulateOutages(seed, planBadVolumes)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (const [name, scenario] of Object.entries(badVolumeScenarios)) {
    it(`ends by the advice of the conditions if ${name}`, async () => {
      const { violation, limit, trace } = await runOutage({ ...scenario, seed: 1, nodes: 3 });
      expect(violation ?? limit, trace.join('\n')).to.equal(undefined);
    }).timeout(120_000);
  }
});
