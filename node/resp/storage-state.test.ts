import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Serving } from '../engine/shard-functions.ts';
import { storageError } from './storage-state.ts';

describe('the error of a command that waited in vain', () => {
  const counters = { diskFailing: 0, copiesLoading: 0 };
  const statistics = { sum: (name: string) => (counters as Record<string, number>)[name] ?? 0 };
  const leader: Serving = {
    ...{ role: 'leader', epoch: 1, generation: 1, readUntilMs: 1, writable: false },
  };

  it('names the volume only if that is the reason', () => {
    expect(storageError(statistics, leader)).to.equal(undefined);
    expect(storageError(statistics, { role: 'starting' })).to.equal(undefined);
    counters.copiesLoading = 2;
    expect(storageError(statistics, { role: 'starting' })).to.match(/^LOADING /);
    expect(storageError(statistics, leader)).to.equal(undefined);
    counters.diskFailing = 1;
    expect(storageError(statistics, leader)).to.match(/^MISCONF /);
    expect(storageError(statistics, { ...leader, writable: true })).to.equal(undefined);
    expect(storageError(statistics, { role: 'elsewhere' })).to.equal(undefined);
  });
});
