import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { gatherChunks } from './gather-chunks.ts';
import { readAheadBytes } from './limits.ts';

describe('the gathered chunks of a live source', () => {
  it('stay bounded if short and long chunks alternate', async () => {
    const pair = [Buffer.alloc(10), Buffer.alloc(100_000)];
    const sent = Array.from({ length: 300 }, () => pair).flat();
    const lengths: number[] = [];
    for await (const { length } of gatherChunks(sent)) {
      lengths.push(length);
      await nextTurn();
    }
    expect(lengths.reduce((sum, length) => sum + length)).to.equal(300 * 100_010);
    expect(Math.max(...lengths)).to.be.within(readAheadBytes / 2, 3 * readAheadBytes);
  });
});
