import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { limits } from '../limits.ts';
import { hourMs, loadTraces } from '../testing/load-traces.ts';
import {
  type Demand,
  type SimulatedMoment,
  simulateAutoscaling,
} from '../testing/simulate-autoscaling.ts';
import { type NodeCountInput, planNodeCount, type ScalingTargets } from './plan-node-count.ts';

const targets: ScalingTargets = {
  minNodes: 3,
  maxNodes: 12,
  targetMemoryPercent: 60,
  targetCPUPercent: 70,
  scaleInDelaySeconds: 3600,
};

const changesOf = (moments: readonly SimulatedMoment[]) =>
  moments.flatMap((moment) => {
    const { decision, nodes } = moment;
    return decision === undefined || decision.nodes === nodes
      ? []
      : [{ ...moment, isMore: decision.nodes > nodes }];
  });

describe('the autoscaler', () => {
  for (const [name, trace] of Object.entries(loadTraces)) {
    it(`follows the load with few changes: ${name}`, () => {
      const moments = simulateAutoscaling({ ...trace, targets, startNodes: 3 });
      expect(Math.max(...moments.map(({ memoryPart }) => memoryPart))).to.be.below(0.85);
      expect(changesOf(moments).length).to.be.within(1, trace.changesMax);
    });
  }

  it('changes its direction only after a real change of the load', async () => {
    const steps = fc.array(
      fc.record({
        hours: fc.integer({ min: 1, max: 40 }),
        percent: fc.integer({ min: 5, max: 100 }),
      }),
      { minLength: 2, maxLength: 8 },
    );
    await fc.assert(
      fc.property(steps, steps, (memory, cpu) => {
        const demandAt = (atMs: number): Demand => ({
          memory: 5 * valueAt(memory, atMs),
          cpu: 6 * valueAt(cpu, atMs),
        });
        const durationMs = 40 * hourMs;
        const stepMs = 120_000;
        const moments = simulateAutoscaling({
          demandAt,
          durationMs,
          stepMs,
          targets,
          startNodes: 3,
        });
        const changes = changesOf(moments);
        for (const [index, change] of changes.entries()) {
          const before = changes[index - 1];
          if (before === undefined || before.isMore === change.isMore) {
            continue;
          }
          const between = moments.filter(
            ({ atMs }) => atMs >= before.atMs - hourMs && atMs <= change.atMs,
          );
          const ratio = Math.max(
            ...(['memory', 'cpu'] as const).map((name) => {
              const values = between.map((moment) => moment[name]);
              return Math.max(...values) / Math.min(...values);
            }),
          );
          expect(ratio).to.be.above(1.2);
        }
      }),
      { numRuns: randomRuns(25) },
    );
  });

  /** The load moves in straight lines from one value to the next, and then stays. */
  function valueAt(steps: readonly { hours: number; percent: number }[], atMs: number): number {
    let startMs = 0;
    let before = steps[0]?.percent ?? 0;
    for (const { hours, percent } of steps) {
      const endMs = startMs + hours * hourMs;
      if (atMs < endMs) {
        return (before + ((percent - before) * (atMs - startMs)) / (endMs - startMs)) / 100;
      }
      [startMs, before] = [endMs, percent];
    }
    return before / 100;
  }

  const budgetBytes = 1000;
  const steady = (usedBytes: number, minutes = 90, cpu?: number) =>
    Array.from({ length: minutes + 1 }, (_, minute) => ({
      atMs: minute * 60_000,
      usedBytes,
      cpu,
    }));
  const plan = (change: Partial<NodeCountInput>) =>
    planNodeCount({
      ...{ targets: { ...targets, targetCPUPercent: undefined }, nodes: 4, isChanging: false },
      ...{ history: steady(2000), budgetBytes, shards: 64, replicationFactor: 3, ...change },
    });

  it('does nothing without need, without figures, and while nodes or data move', () => {
    expect(plan({})).to.equal(undefined);
    expect(plan({ history: [] })).to.equal(undefined);
    expect(plan({ history: steady(3900), isChanging: true })).to.equal(undefined);
    expect(plan({ history: steady(100), isChanging: true })).to.equal(undefined);
  });

  it('explains its decisions with numbers', () => {
    expect(plan({ history: steady(2900) })).to.deep.equal({
      nodes: 5,
      reason: 'Memory',
      message: 'the fullest of 4 nodes uses 72.5 % of its memory budget, above the target of 60 %',
    });
    const cpuTargets = { ...targets, targetCPUPercent: 70 };
    const busy = plan({ history: steady(2000, 90, 3.5), targets: cpuTargets });
    expect(busy).to.include({ nodes: 6, reason: 'CPU' });
    expect(busy?.message).to.equal(
      'the busiest of 4 nodes uses 87.5 % of its CPU, above the target of 70 %',
    );
    const low = plan({ history: steady(1200) });
    expect(low).to.include({ nodes: 3, reason: 'LowLoad' });
    expect(low?.message).to.match(
      /^in the last 60 minutes, the fullest of 3 nodes would have used/,
    );
  });

  it('ignores a short peak, but not if memory is nearly full', () => {
    const peak = (usedBytes: number) => [
      ...steady(2000),
      { atMs: 91 * 60_000, usedBytes, cpu: undefined },
    ];
    expect(plan({ history: peak(3000) })).to.equal(undefined);
    expect(plan({ history: peak(3700) })).to.include({ reason: 'Memory' });
    expect(plan({ history: peak(3700).slice(-1) })).to.include({ reason: 'Memory' });
  });

  it('adds nodes early if memory use grows fast', () => {
    const history = steady(0, 15).map(({ atMs }) => ({
      atMs,
      usedBytes: (atMs / 60_000) * 150,
      cpu: undefined,
    }));
    const decision = plan({ history });
    expect(decision).to.include({ reason: 'MemoryGrowth' });
    expect(decision?.message).to.match(/are expected in 10 minutes$/);
  });

  it('removes nodes only after the delay, and never for a load without figures of the CPU', () => {
    expect(plan({ history: steady(1200, 59) })).to.equal(undefined);
    expect(plan({ history: steady(1200), targets })).to.equal(undefined);
    expect(plan({ history: steady(1200, 90, 1), targets })).to.include({ nodes: 3 });
  });

  it('does not exceed maxNodes, and reports that more are needed', () => {
    const history = steady(3400);
    const five = { ...targets, maxNodes: 5, targetCPUPercent: undefined };
    expect(plan({ history, targets: five })).to.include({ nodes: 5, reason: 'Memory' });
    const limited = plan({ history, targets: five, nodes: 5 });
    expect(limited).to.include({ nodes: 5, reason: 'AtMaximum' });
    expect(limited?.message).to.match(/6 nodes are needed, but maxNodes is 5$/);
  });

  it('carries out a lower maxNodes, but keeps as many nodes as the data needs', () => {
    const lower = { ...targets, maxNodes: 5 };
    expect(plan({ nodes: 9, targets: lower })).to.include({ nodes: 5, reason: 'Maximum' });
    const full = plan({ nodes: 9, targets: lower, history: steady(5000) });
    expect(full).to.include({ nodes: 6, reason: 'Maximum' });
    expect(5000 / 6 / budgetBytes).to.be.below(limits.memoryLowPercent / 100);
  });

  it('adds no node that would hold no data', () => {
    const few = { shards: 4, replicationFactor: 1, nodes: 3, history: steady(9000) };
    expect(plan(few)).to.include({ nodes: 4 });
    expect(plan({ ...few, nodes: 4 })).to.equal(undefined);
    // 12 shards on 6 to 11 nodes: one node has 2 shards.
    const limited = { ...few, shards: 12, targets: { ...targets, maxNodes: 10 } };
    expect(plan({ ...limited, nodes: 5 })).to.include({ nodes: 6, reason: 'Memory' });
    expect(plan({ ...limited, nodes: 6 })).to.include({ nodes: 6, reason: 'AtMaximum' });
  });

  it('adds nodes for the memory although maxNodes allows none that help the CPU', () => {
    const busy = { shards: 12, nodes: 6, targets: { ...targets, maxNodes: 10 } };
    expect(plan({ ...busy, history: steady(5300, 90, 5.5) })).to.include({
      nodes: 9,
      reason: 'Memory',
    });
  });

  it('removes nodes with a CPU target and a delay below the time of its average', () => {
    const short = { ...targets, scaleInDelaySeconds: 60 };
    expect(plan({ history: steady(1200, 15, 1), targets: short })).to.include({ nodes: 3 });
    expect(plan({ history: steady(1200, 15, 2.5), targets: short })).to.equal(undefined);
  });

  it('follows the CPU although a new node did not report its use once', () => {
    const history = steady(2000, 50, 3.5).map((one, minute) =>
      minute === 10 ? { ...one, cpu: undefined } : one,
    );
    expect(plan({ history, targets })).to.include({ nodes: 6, reason: 'CPU' });
  });
});
