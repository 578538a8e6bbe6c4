import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { median, percentile, ratios, spread } from './statistics.ts';

const values = fc.array(fc.double({ min: 0, max: 1e9, noNaN: true }), { minLength: 1 });

describe('statistics', () => {
  it('the median is the middle value, or the mean of the two middle values', () => {
    expect(median([3])).to.equal(3);
    expect(median([9, 1, 5])).to.equal(5);
    expect(median([4, 1, 10, 2])).to.equal(3);
  });

  it('the median has the same number of values on each side', async () => {
    await fc.assert(
      fc.property(values, (all) => {
        const middle = median(all);
        const below = all.filter((value) => value < middle).length;
        const above = all.filter((value) => value > middle).length;
        expect(below).to.be.at.most(all.length / 2);
        expect(above).to.be.at.most(all.length / 2);
      }),
    );
  });

  it('a spread has the smallest and the largest value', () => {
    expect(spread([2, 9, 4])).to.deep.equal({ median: 4, min: 2, max: 9 });
  });

  it('ratios compare each round with its neighbour, not with the median of all', () => {
    // The machine was three times slower in the second round, for both servers.
    expect(ratios([20, 8, 22], [10, 4, 10])).to.deep.equal({ median: 2, min: 2, max: 2.2 });
  });

  it('a percentile is one of the values', () => {
    const hundred = Array.from({ length: 100 }, (_, index) => index + 1);
    expect(percentile(hundred, 0.5)).to.equal(50);
    expect(percentile(hundred, 0.99)).to.equal(99);
    expect(percentile(hundred, 1)).to.equal(100);
    expect(percentile(hundred, 0)).to.equal(1);
  });

  it('an empty list and unequal lists are rejected', () => {
    expect(() => median([])).to.throw('no values');
    expect(() => spread([1, Number.NaN])).to.throw('not all of these are numbers');
    expect(() => ratios([1, 2], [1])).to.throw('2 rounds cannot be paired with 1');
    expect(() => ratios([1], [0])).to.throw('raise --seconds');
  });
});
