import { expect } from 'chai';
import { describe, it } from 'mocha';
import { containerLimits, findMemoryStatistics } from '../config/cgroup.ts';
import { ConfigurationError } from '../config/errors.ts';
import { limits, mebibyte } from '../config/limits.ts';
import { minimalEnvironment as minimal } from '../config/testing/minimal.ts';
import { readConfiguration } from './configuration.ts';
import {
  type BudgetInput,
  computeMemoryBudget,
  type MemoryBudget,
  sumOfBounds,
} from './memory-budget.ts';

function fromFiles(files: Record<string, string>) {
  return (path: string) => files[path];
}

const v2 = {
  '/sys/fs/cgroup/cgroup.controllers': 'cpu memory\n',
  '/proc/self/cgroup': '0::/\n',
  '/sys/fs/cgroup/memory.max': '1073741824\n',
  '/sys/fs/cgroup/cpu.max': '150000 100000\n',
};
const v1 = {
  '/proc/self/cgroup': '4:memory:/kubepods/pod1/abc\n3:cpu,cpuacct:/kubepods/pod1/abc\n',
  '/sys/fs/cgroup/memory/memory.limit_in_bytes': '2147483648\n',
  '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '200000\n',
  '/sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n',
};

describe('limits of the container', () => {
  it('reads version 2', () => {
    expect(containerLimits(fromFiles(v2))).to.deep.equal({ memoryBytes: 2 ** 30, cpus: 1.5 });
    expect(findMemoryStatistics(fromFiles(v2), 2 ** 30)).to.equal('/sys/fs/cgroup/memory.stat');
    expect(findMemoryStatistics(fromFiles(v2), 2 ** 29)).to.equal(undefined);
  });

  it('uses the smallest limit of all parent groups in version 2', () => {
    const nested = {
      ...v2,
      '/proc/self/cgroup': '0::/a/b\n',
      '/sys/fs/cgroup/a/b/memory.max': 'max\n',
      '/sys/fs/cgroup/a/memory.max': '536870912\n',
      '/sys/fs/cgroup/a/b/cpu.max': 'max 100000\n',
    };
    expect(containerLimits(fromFiles(nested))).to.deep.equal({ memoryBytes: 2 ** 29, cpus: 1.5 });
  });

  it('reads version 1 in a container, where the path of the host is missing', () => {
    expect(containerLimits(fromFiles(v1))).to.deep.equal({ memoryBytes: 2 ** 31, cpus: 2 });
  });

  it('recognizes that there is no limit', () => {
    const unlimited = {
      '/sys/fs/cgroup/memory/memory.limit_in_bytes': '9223372036854771712\n',
      '/sys/fs/cgroup/cpu/cpu.cfs_quota_us': '-1\n',
      '/sys/fs/cgroup/cpu/cpu.cfs_period_us': '100000\n',
    };
    for (const files of [unlimited, {}, { ...v2, ...{ '/sys/fs/cgroup/memory.max': 'max' } }]) {
      expect(containerLimits(fromFiles(files)).memoryBytes).to.equal(undefined);
    }
    expect(containerLimits(fromFiles(unlimited)).cpus).to.equal(undefined);
  });
});

describe('memory budget', () => {
  const input = {
    origin: 'test',
    percent: 75,
    threads: 1,
    connectionsMax: 1000,
    usesTls: false,
    keyBytesMax: 64 * 1024,
    valueBytesMax: 16 * mebibyte,
  };

  it('is never above the limit, with all parts of the node, for all limits and threads', () => {
    for (const threads of [1, 2, 4, 16, 64]) {
      for (const connectionsMax of [1, 10_000, 100_000]) {
        let found = 0;
        for (let limit = 512; limit <= 65_536; limit = Math.ceil(limit * 1.3)) {
          const given = { ...input, threads, connectionsMax, memoryLimitBytes: limit * mebibyte };
          const budget = budgetOf(given);
          if (budget === undefined) continue;
          found++;
          expect(sumOfBounds(budget.bounds), `${limit} MiB`).to.be.at.most(limit * mebibyte);
          expect(budget.bounds.arena.dataBytes).to.equal(budget.budgetBytes);
        }
        expect(found, `${threads} threads, ${connectionsMax} connections`).to.be.above(5);
      }
    }
  });

  it('has room for data and the longest values on the smallest node, with all defaults', () => {
    const { configuration } = readConfiguration({ ...minimal, RDB_MEMORY_LIMIT: '512Mi' }, []);
    const { budgetBytes, bounds } = configuration.budget;
    expect(budgetBytes).to.be.above(128 * mebibyte);
    expect(bounds.serving.callBytes).to.be.above(2 * configuration.valueBytesMax);
  });

  it('is a share of a large limit', () => {
    const large = computeMemoryBudget({ ...input, percent: 50, memoryLimitBytes: 4096 * mebibyte });
    expect(large.budgetBytes).to.equal(2048 * mebibyte);
  });

  it('is at most one arena, and reports the unused rest', () => {
    const huge = computeMemoryBudget({ ...input, memoryLimitBytes: 32_768 * mebibyte });
    expect(huge.reservedBytes).to.equal(limits.arenaBytesMax);
    expect(huge.budgetBytes).to.be.lessThan(limits.arenaBytesMax);
    expect(huge.budgetBytes + huge.unusedBytes).to.equal(24_576 * mebibyte);
  });

  it('needs 64-bit addresses only if the data does not fit below 4 GiB', () => {
    const fits = computeMemoryBudget({ ...input, memoryLimitBytes: 5300 * mebibyte });
    expect(fits.reservedBytes).to.equal(limits.narrowArenaBytesMax);
    const large = computeMemoryBudget({ ...input, memoryLimitBytes: 16_384 * mebibyte });
    expect(large.reservedBytes).to.be.above(limits.narrowArenaBytesMax);
    expect(large.budgetBytes).to.equal(12_288 * mebibyte);
    expect(large.unusedBytes).to.equal(0);
  });

  it('refuses a limit below 512 MiB, and one that leaves too little for data', () => {
    const below = { ...input, memoryLimitBytes: 512 * mebibyte - 1 };
    expect(() => computeMemoryBudget(below)).to.throw(
      /memory limit is 511Mi \(test\).*at least 512Mi/,
    );
    const crowded = { ...input, memoryLimitBytes: 512 * mebibyte, threads: 8 };
    expect(() => computeMemoryBudget(crowded)).to.throw(/8 threads.* lower RDB_THREADS/);
    const equipped = { ...crowded, usesTls: true, hasVolume: true };
    expect(() => computeMemoryBudget(equipped)).to.throw('8 threads, TLS, a volume, ');
    const thrifty = { ...input, memoryLimitBytes: 512 * mebibyte, percent: 10 };
    expect(() => computeMemoryBudget(thrifty)).to.throw('RDB_MEMORY_BUDGET_PERCENT');
    const long = { ...input, memoryLimitBytes: 512 * mebibyte, valueBytesMax: 64 * mebibyte };
    expect(() => computeMemoryBudget(long)).to.throw(/values of 64Mi .* RDB_VALUE_BYTES_MAX/);
  });
});

/** Returns undefined if the limit is too small. */
function budgetOf(input: BudgetInput): MemoryBudget | undefined {
  try {
    return computeMemoryBudget(input);
  } catch (error) {
    if (error instanceof ConfigurationError) return undefined;
    throw error;
  }
}

describe('configuration of a node', () => {
  it('uses the limits of the container', () => {
    const { configuration } = readConfiguration(minimal, [], fromFiles(v2));
    expect(configuration.threads).to.equal(2);
    expect(configuration.budget.budgetBytes).to.be.lessThan(0.75 * 2 ** 30);
    expect(configuration.advertiseHost).to.equal('demo-0');
  });

  it('prefers settings to the limits of the container', () => {
    const environment = { ...minimal, RDB_THREADS: '1', RDB_MEMORY_LIMIT: '4Gi' };
    const { configuration } = readConfiguration(environment, [], fromFiles(v2));
    expect(configuration.threads).to.equal(1);
    expect(configuration.budget.budgetBytes).to.be.within(2 * 2 ** 30, 3 * 2 ** 30);
  });

  it('takes the configured memory for subscriptions and their garbage from the data', () => {
    const budgetWith = (mebibytes: string): MemoryBudget =>
      readConfiguration({ ...minimal, RDB_SUBSCRIPTION_MEBIBYTES: mebibytes }, [], fromFiles(v2))
        .configuration.budget;
    const [small, large] = [budgetWith('10'), budgetWith('30')];
    expect(large.bounds.serving.subscriptionBytes).to.equal(2 * 30 * mebibyte);
    expect(small.budgetBytes - large.budgetBytes).to.equal(4 * 2 * 20 * mebibyte);
    expect(() => budgetWith('128')).to.throw(/lower .*RDB_SUBSCRIPTION_MEBIBYTES/);
  });

  it('reserves memory for subscriber counts, but not that of data or subscriptions', () => {
    const { bounds } = readConfiguration(minimal, [], fromFiles(v2)).configuration.budget;
    expect(bounds.reports.reportBytes).to.equal(6 * mebibyte);
    expect(bounds.process.processBytes + bounds.reports.reportBytes).to.equal(96 * mebibyte);
    expect(bounds.serving.subscriptionBytes).to.equal(8 * mebibyte);
  });

  it('names RDB_MEMORY_LIMIT if it is too small', () => {
    const environment = { ...minimal, RDB_MEMORY_LIMIT: '100Mi' };
    expect(() => readConfiguration(environment, [], fromFiles(v2))).to.throw(
      /100Mi \(RDB_MEMORY_LIMIT\)/,
    );
  });
});
