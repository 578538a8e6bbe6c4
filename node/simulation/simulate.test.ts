/**
 * A short run of the simulation. A failure names its seed and profile. To repeat it, run `npm run
 * simulate -- --seeds 1 --from <seed> --profile <profile> --trace`.
 */
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { BreakableRule } from '../replication/core/rules.ts';
import { rules } from './broken.ts';
import { hunt } from './hunt.ts';
import { type ProfileName, profiles } from './profiles.ts';
import { simulate } from './simulate.ts';

const seeds = randomRuns(100);
/** Far more than the slowest rule needs. */
const seedsToBreakMax = 1_000;
/**
 * These rules need many runs, so their search begins at a seed that has found them. After a change
 * of the simulation, the search just continues from there.
 */
const firstSeeds: Partial<Record<BreakableRule, number>> = {
  'commit-unstored': 48,
  'hand-over-outside-set': 206,
  'hand-over-reread': 69,
  'lease-anew-outside-set': 23,
  'names-not-incarnations': 66,
  'old-cut-installed': 83,
  'planned-set-too-small': 15,
  'read-across-leaderships': 57,
  'recover-same-generation': 32,
  'shrink-early-promise': 50,
  'shrink-unstored': 310,
  'take-over-reads-early': 58,
};

describe('simulation of clusters', function () {
  this.timeout(120_000);

  it('keeps every guarantee under random faults', async () => {
    const seen = { operations: 0, epochs: 0 };
    for (let seed = 1; seed <= seeds; seed++) {
      const { violation, profile, operations, epochs } = await simulate({ seed });
      if (violation !== undefined) throw new Error(`seed ${seed} (${profile}): ${violation}`);
      expect(operations, `operations of seed ${seed}`).to.be.above(0);
      seen.operations += operations;
      seen.epochs += epochs;
    }
    // Runs with few operations or without changes of leaders would prove nothing.
    expect(seen.operations).to.be.above(100 * seeds);
    expect(seen.epochs).to.be.above(2 * seeds);
  });

  it('keeps every guarantee in every profile if writes need two copies', async () => {
    for (const profile of Object.keys(profiles) as ProfileName[]) {
      for (let seed = 1; seed <= randomRuns(4); seed++) {
        const { violation } = await simulate({ seed, profile, minInSync: 2 });
        expect(violation, `seed ${seed} (${profile}), --min-in-sync 2`).to.equal(undefined);
      }
    }
  });

  it('gets all replicas in sync while clients still write, in every profile', async () => {
    for (const profile of Object.keys(profiles) as ProfileName[]) {
      for (let seed = 1; seed <= randomRuns(3); seed++) {
        const { violation } = await simulate({ seed, profile, hasSteadyWrites: true });
        expect(violation, `seed ${seed} (${profile}), --steady-writes`).to.equal(undefined);
      }
    }
  });

  it('repeats a run exactly for the same seed', async () => {
    const first = await simulate({ seed: 7, traced: true });
    const second = await simulate({ seed: 7, traced: true });
    expect(first.trace.length).to.be.above(100);
    expect(second.trace).to.deep.equal(first.trace);
  });

  it('continues with a restored volume that has every write', async () => {
    const { violation } = await simulate({ seed: 4999, profile: 'volume-losses' });
    expect(violation).to.equal(undefined);
  });

  it('gives a new shard the member that joins its parent during the split', async () => {
    const { violation } = await simulate({ seed: 205, profile: 'split-minimum' });
    expect(violation).to.equal(undefined);
  });

  it('keeps the leader if its deleted Lease is created again', async () => {
    const { violation } = await simulate({ seed: 19_435, profile: 'stops' });
    expect(violation).to.equal(undefined);
  });

  for (const rule of rules) {
    it(`notices ${rule}`, async () => {
      const from = firstSeeds[rule] ?? 1;
      const { violation } = await hunt({ rule, from, seeds: seedsToBreakMax });
      expect(violation, `after ${seedsToBreakMax} seeds`).to.be.an('error');
    });
  }
});
