import { expect } from 'chai';
import { describe, it } from 'mocha';
import { type StartProgress, trackProgress } from './start-progress.ts';

describe('the progress of a starting node', () => {
  it('includes copies that get in sync without more memory, but not those that return', () => {
    let progress: StartProgress | undefined;
    const times = [1, 2, 0, 2, 3].map((copiesInSync, nowMs) => {
      progress = trackProgress(progress, { memoryUsed: 0.5, copiesInSync }, nowMs);
      return progress.advancedMs;
    });
    expect(times).to.deep.equal([undefined, 1, 1, 1, 4]);
  });
});
