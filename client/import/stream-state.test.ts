import { expect } from 'chai';
import { describe, it } from 'mocha';
import { partElementsMax } from './limits.ts';
import { type PendingEntry, streamStateCommands } from './stream-state.ts';

function claimsOf(entries: readonly Partial<PendingEntry>[]): string[] {
  const usual = { consumer: Buffer.from('a'), deliveredAtMs: 5n, deliveries: 1n };
  const pending = entries.map((entry, index) => ({ ...usual, id: `1-${index}`, ...entry }));
  const groups = [{ name: Buffer.from('g'), lastId: '2-0', read: -1n, consumers: [], pending }];
  const stream = { length: 0n, lastId: '2-0', deletedId: '0-0', added: 0n, groups };
  return [...streamStateCommands(Buffer.from('s'), stream)]
    .filter(([name]) => name === 'XCLAIM')
    .map((words) => words.slice(3, -2).join(' '));
}

describe('the pending entries of a long stream', () => {
  it('share a command if they were delivered together', () => {
    const others = [
      { deliveries: 2n },
      {},
      { deliveredAtMs: 6n },
      {},
      { consumer: Buffer.from('b') },
    ];
    expect(claimsOf([{}, {}, ...others])).to.deep.equal([
      'a 0 1-0 1-1 TIME 5 RETRYCOUNT 1',
      'a 0 1-2 TIME 5 RETRYCOUNT 2',
      'a 0 1-3 TIME 5 RETRYCOUNT 1',
      'a 0 1-4 TIME 6 RETRYCOUNT 1',
      'a 0 1-5 TIME 5 RETRYCOUNT 1',
      'b 0 1-6 TIME 5 RETRYCOUNT 1',
    ]);
  });

  it('need several commands if they are many', () => {
    expect(claimsOf(Array(partElementsMax + 1).fill({}))).to.have.length(2);
  });
});
