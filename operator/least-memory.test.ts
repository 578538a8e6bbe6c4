import { readFileSync } from 'node:fs';
import { computeMemoryBudget } from '@r-db/node/server/memory-budget.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { leastMemoryMebibytes, type MemoryNeeds } from './least-memory.ts';
import { limits } from './limits.ts';

const mebibyte = 1024 ** 2;

function canStart(limitMebibytes: number, needs: MemoryNeeds): boolean {
  try {
    computeMemoryBudget({
      ...{ memoryLimitBytes: limitMebibytes * mebibyte, origin: 'test', percent: 75 },
      ...{ ...needs, connectionsMax: needs.connections ?? 10_000 },
      ...{ keyBytesMax: 64 * 1024, valueBytesMax: 16 * mebibyte },
    });
    return true;
  } catch {
    return false;
  }
}

describe('the least memory of a node', () => {
  const cases = [1, 2, 3, 4, 8, 16, 32, 64].flatMap((threads) =>
    [undefined, 20_000, 100_000, 1_000_000].flatMap((connections) =>
      [false, true].flatMap((usesTls) =>
        [false, true].map((hasVolume) => ({ threads, connections, usesTls, hasVolume })),
      ),
    ),
  );

  it('is nearly what nodes need, and never more', () => {
    for (const needs of cases) {
      const least = leastMemoryMebibytes(needs);
      const text = `${JSON.stringify(needs)}: ${least} MiB`;
      expect(canStart(Math.max(512, Math.ceil(least * 1.1)), needs), text).to.equal(true);
      // The API server refuses less than 512 MiB in any case.
      if (least > 512) expect(canStart(least - 1, needs), text).to.equal(false);
    }
  });

  it('grows with the limits of scripts, but never beyond what nodes need', () => {
    for (const needs of cases.map((one) => ({ ...one, scriptLimitFactor: 4 }))) {
      const least = leastMemoryMebibytes(needs);
      // Other parts grow with the limit, and the estimate omits that.
      expect(canStart(Math.ceil(least * 1.5), needs), JSON.stringify(needs)).to.equal(true);
      expect(canStart(least - 1, needs), JSON.stringify(needs)).to.equal(false);
    }
  });

  it('is also what the API server checks', () => {
    const crd = readFileSync(new URL('../crds/rdbclusters.rdb.dev.yaml', import.meta.url), 'utf8');
    const { nodeMebibytes, threadMebibytes } = limits;
    expect(crd).to.contain(`double(${nodeMebibytes} + ${threadMebibytes} * self.threads)`);
  });
});
