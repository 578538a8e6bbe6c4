import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';

/** Most tests create their arbitraries before any hook has run. */
const lists = fc.array(fc.nat(), { maxLength: 60 });

describe('random lists in tests', () => {
  it('reach their greatest length', async () => {
    const samples = await fc.sample(lists, { seed: 1, numRuns: 500 });
    const lengths = samples.map(({ length }) => length);
    expect(Math.max(...lengths)).to.equal(60);
  });
});
