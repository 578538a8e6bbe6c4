import { expect } from 'chai';
import { describe, it } from 'mocha';
import { scriptPermission } from './script-permission.ts';

describe('the check of a command in a script', () => {
  const findProblem = scriptPermission(['*:own']) ?? expect.fail('no check');
  const long = 'x'.repeat(1_000_000);

  it('leaves no copies of long arguments behind', () => {
    const before = process.memoryUsage().arrayBuffers;
    for (let left = 100; left > 0; left--) {
      expect(findProblem(['SET', 'a:own', long])).to.equal(undefined);
      expect(process.memoryUsage().arrayBuffers - before).to.be.below(4 * long.length);
    }
  });

  it('sees all keys between long arguments', () => {
    expect(findProblem(['MSET', 'a:own', long, 'b:own', long])).to.equal(undefined);
    expect(findProblem(['MSET', 'a:own', long, 'b:ow', 'n'])).to.include("can't access");
  });
});
