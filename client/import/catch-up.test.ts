import { expect } from 'chai';
import { describe, it } from 'mocha';
import { CatchUp } from './catch-up.ts';

/** The source writes 2 MB in each second. Returns the first second from `wantedAt` on in which the cut-over can begin. */
function findCutOver(lagSecondsAt: (second: number) => number, wantedAt = 0): number | undefined {
  const catchUp = new CatchUp();
  for (let second = 0; second < 300; second++) {
    const offset = (100 + second) * 2e6;
    catchUp.addSample({
      nowMs: second * 1_000,
      offset,
      applied: offset - lagSecondsAt(second) * 2e6,
    });
    if (second >= wantedAt && catchUp.hasCaughtUp && catchUp.isClose) return second;
  }
  return undefined;
}

describe('the lag of an import', () => {
  it('permits the cut-over at once if it is short', () => {
    expect(findCutOver(() => 0.1)).to.equal(0);
  });

  it('permits the cut-over if it stays at some seconds', () => {
    expect(findCutOver(() => 3)).to.equal(6);
  });

  it('delays the cut-over while it shrinks', () => {
    expect(findCutOver((second) => 32 - second)).to.equal(32);
  });

  it('prevents the cut-over once it has grown too long', () => {
    expect(findCutOver((second) => 1 + 0.6 * second, 10)).to.equal(undefined);
  });

  it('delays the cut-over after a burst of writes, although it was short before', () => {
    const lagSecondsAt = (second: number) => (second < 20 ? 0.1 : Math.max(0, 100 - second));
    expect(findCutOver(lagSecondsAt, 21)).to.be.within(80, 100);
  });

  it('prevents the cut-over while it is long, or nothing arrives', () => {
    expect(findCutOver(() => 11)).to.equal(undefined);
    expect(findCutOver((second) => 1 + second)).to.equal(undefined);
  });
});
