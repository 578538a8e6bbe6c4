import { readFileSync } from 'node:fs';
import { engineLimits } from '@r-db/node/engine/limits.ts';
import { computeMemoryBudget } from '@r-db/node/server/memory-budget.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { dataBudgetMebibytes, leastMemoryMebibytes, type MemoryNeeds } from './least-memory.ts';

const mebibyte = 1024 ** 2;

const askNode = (limitMebibytes: number, needs: MemoryNeeds) =>
  computeMemoryBudget({
    ...{ memoryLimitBytes: limitMebibytes * mebibyte, origin: 'test' },
    ...{ ...needs, percent: needs.budgetPercent, connectionsMax: needs.connections ?? 10_000 },
    ...{ keyBytesMax: 64 * 1024, valueBytesMax: 16 * mebibyte },
  });

function canStart(limitMebibytes: number, needs: MemoryNeeds): boolean {
  try {
    askNode(limitMebibytes, needs);
    return true;
  } catch {
    return false;
  }
}

describe('the least memory of a node', () => {
  const cases = [1, 2, 3, 4, 8, 16, 32, 64].flatMap((threads) =>
    [undefined, 1, 500, 20_000, 100_000, 1_000_000].flatMap((connections) =>
      [false, true].flatMap((usesTls) =>
        [false, true].map((hasVolume) => ({ threads, connections, usesTls, hasVolume })),
      ),
    ),
  );

  const settings = [
    ...[1, 2, 4, 8].map((scriptLimitFactor) => ({ scriptLimitFactor })),
    ...[1, 128].map((subscriptionMebibytes) => ({ subscriptionMebibytes })),
  ];
  for (const setting of settings) {
    it(`is exactly what nodes need, with ${JSON.stringify(setting)}`, () => {
      for (const budgetPercent of [75, 10, 11]) {
        for (const needs of cases.map((one) => ({ ...one, ...setting, budgetPercent }))) {
          const least = leastMemoryMebibytes(needs);
          const text = `${JSON.stringify(needs)}: ${least} MiB`;
          expect(canStart(least, needs), text).to.equal(true);
          expect(canStart(least - 1, needs), text).to.equal(false);
        }
      }
    });
  }

  it('leaves as much of a higher limit for data as nodes do', () => {
    for (const needs of cases.map((one) => ({ ...one, budgetPercent: 75 }))) {
      for (const more of [0, 500, 4000, 14_000]) {
        const limit = leastMemoryMebibytes(needs) + more;
        const { budgetBytes, unusedBytes } = askNode(limit, needs);
        const writable = (budgetBytes + unusedBytes) * (1 - 1 / engineLimits.heapReserveParts);
        const difference = writable / mebibyte - dataBudgetMebibytes(limit, needs);
        expect(difference, `${JSON.stringify(needs)}: ${limit} MiB`).to.be.within(-0.01, 1);
      }
    }
  });

  it('is nearly what the API server checks for default settings, and never less', () => {
    const crd = readFileSync(new URL('../crds/rdbclusters.rdb.dev.yaml', import.meta.url), 'utf8');
    const [, forNode, forThread] = /double\((\d+) \+ (\d+) \* self\.threads\)/.exec(crd) ?? [];
    const defaults = {
      connections: undefined,
      usesTls: false,
      hasVolume: false,
      budgetPercent: 75,
    };
    for (let threads = 1; threads <= 64; threads++) {
      const checked = Math.max(512, Number(forNode) + Number(forThread) * threads);
      expect(leastMemoryMebibytes({ ...defaults, threads })).to.be.within(checked, checked * 1.05);
    }
  });
});
