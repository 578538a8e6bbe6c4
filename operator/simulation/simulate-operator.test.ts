import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type BrokenReport, brokenReports } from '../testing/fake-copies.ts';
import { simulateDrains } from './simulate-drains.ts';
import { simulateOperator } from './simulate-operator.ts';
import { simulateVolumes } from './simulate-volumes.ts';

describe('the simulated operator', () => {
  for (let seed = 1; seed <= randomRuns(40); seed++) {
    it(`reaches every spec without a loss, whatever fails, and then writes nothing (seed ${seed})`, async () => {
      expect((await simulateOperator(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (let seed = 1; seed <= randomRuns(20); seed++) {
    it(`loses nothing if two nodes pause and a third one fails (seed ${seed})`, async () => {
      expect((await simulateOperator(seed, { pauses: true })).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (let seed = 1; seed <= randomRuns(20); seed++) {
    it(`keeps the data of volumes through hibernations and adoptions (seed ${seed})`, async () => {
      expect((await simulateVolumes(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (let seed = 1; seed <= randomRuns(40); seed++) {
    it(`lets no drain take the last copy of a shard (seed ${seed})`, async () => {
      expect((await simulateDrains(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (const seed of [2_484, 3_146]) {
    it(`leaves the pod of a scale-in out of the budget, despite old caches (seed ${seed})`, async () => {
      expect((await simulateDrains(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  for (const seed of [457, 535]) {
    it(`recreates no Lease from outdated memory before volumes are read (seed ${seed})`, async () => {
      expect((await simulateVolumes(seed)).violation).to.equal(undefined);
    }).timeout(120_000);
  }

  it('removes no pod that its old caches do not know', async () => {
    expect((await simulateOperator(5_197)).violation).to.equal(undefined);
  }).timeout(120_000);

  for (const broken of Object.keys(brokenReports) as BrokenReport[]) {
    it(`notices lost data with the mistake ${broken}`, async () => {
      let violation: string | undefined;
      for (let seed = 1; violation === undefined && seed <= 200; seed++) {
        ({ violation } = await simulateOperator(seed, { broken }));
      }
      expect(violation).to.match(/continues with write/);
    }).timeout(120_000);
  }
});
