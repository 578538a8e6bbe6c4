import { expect } from 'chai';
import { describe, it } from 'mocha';
import { chooseCopy, type StoredCopyName } from './choose-copy.ts';

const member = (node: string, digit: string) => ({ node, incarnation: digit.repeat(16) });
const copy = (
  node: string,
  digit: string,
  [generation, epoch, sequence]: readonly [number, number, number],
): StoredCopyName => ({ member: member(node, digit), generation, epoch, sequence });

describe('the choice of a stored copy', () => {
  const inSync = [member('demo-0', 'a'), member('demo-1', 'b')];
  const choose = (...names: StoredCopyName[]) =>
    chooseCopy({ inSync, generation: 2, epoch: 7 }, names);

  it('prefers the highest epoch, then the highest sequence', () => {
    const older = copy('demo-0', 'a', [2, 6, 90]);
    const shorter = copy('demo-0', 'a', [2, 7, 11]);
    const best = copy('demo-1', 'b', [2, 7, 12]);
    expect(choose(older, best)).to.equal(best);
    expect(choose(best, shorter)).to.equal(best);
  });

  it('ignores copies of other generations, and of incarnations outside the set', () => {
    const best = copy('demo-0', 'a', [2, 3, 1]);
    const earlier = copy('demo-1', 'b', [1, 9, 9]);
    const restarted = copy('demo-1', 'c', [2, 9, 9]);
    const left = copy('demo-2', 'd', [2, 9, 9]);
    expect(choose(earlier, restarted, left, best)).to.equal(best);
    expect(choose(earlier, restarted, left)).to.equal(undefined);
  });

  it('takes a copy outside the set only if it continues the log of the best member', () => {
    const ofMember = copy('demo-0', 'a', [2, 7, 12]);
    const longer = copy('demo-2', 'd', [2, 7, 13]);
    expect(choose(ofMember, longer)).to.equal(longer);
    for (const position of [
      [2, 7, 12],
      [2, 6, 90],
      [1, 7, 90],
    ] as const) {
      expect(choose(copy('demo-2', 'd', position), ofMember)).to.equal(ofMember);
    }
  });

  it('ignores the last entries of a deposed leader, because its successor can have served without them', () => {
    // The disk of the successor has failed, so it lacks the empty entry of epoch 8.
    const ofSuccessor = copy('demo-0', 'a', [2, 7, 12]);
    const ofDeposed = copy('demo-2', 'd', [2, 7, 13]);
    const lease = { inSync: [ofSuccessor.member], generation: 2, epoch: 8 };
    expect(chooseCopy(lease, [ofDeposed, ofSuccessor])).to.equal(ofSuccessor);
  });
});
