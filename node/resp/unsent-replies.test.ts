import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ThreadStatistics } from '../runtime/statistics.ts';
import { UnsentReplies } from './unsent-replies.ts';

describe('replies that wait for their commit', () => {
  it('take the room of the slowest readers, but only if that is enough', () => {
    const statistics = { add: () => {} } as unknown as ThreadStatistics;
    const unsent = new UnsentReplies({ bytesMax: 100, statistics });
    const closed: string[] = [];
    for (const name of ['slowest', 'slow']) {
      const reader = { chokedSinceMs: 1, holdsReplyRoom: false, holdsArena: false };
      unsent.set({ ...reader, spoolInput: () => {}, destroy: () => closed.push(name) }, 45);
    }
    expect(unsent.hold(20)).to.equal(true);
    expect(unsent.hold(81)).to.equal(false);
    expect(closed).to.deep.equal(['slowest']);
    unsent.release(20);
    expect(unsent.bytes).to.equal(45);
    expect(unsent.hold(100)).to.equal(true);
  });
});
