import { expect } from 'chai';
import { describe, it } from 'mocha';
import { forwardingLimits } from './limits.ts';
import { UnfinishedReplies } from './unfinished-replies.ts';

describe('unfinished replies', () => {
  it('let a request continue after the older ones, although newer ones have taken the memory', () => {
    const unfinished = new UnfinishedReplies();
    const bytes = forwardingLimits.unfinishedReplyBytes;
    const [older, short, newer] = [[{}, {}], {}, [{}, {}]] as const;
    for (const request of older) unfinished.markPaused(request, bytes);
    expect(unfinished.mustYield(short)).to.equal(true);
    unfinished.markPaused(short, 0);
    for (const request of older) unfinished.endPause(request);
    for (const request of newer) unfinished.markPaused(request, bytes);
    expect(unfinished.mustYield(short)).to.equal(false);
    unfinished.endPause(short);
    expect(newer.map((request) => unfinished.mustYield(request))).to.deep.equal([false, true]);
  });
});
