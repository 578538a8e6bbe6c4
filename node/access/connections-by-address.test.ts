import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ConnectionsByAddress } from './connections-by-address.ts';

describe('connections without a login', () => {
  it('give way from the address that has the most, the oldest first', () => {
    const waiting = new ConnectionsByAddress<string>();
    for (const name of ['a1', 'b1', 'b2', 'b3', 'b4']) waiting.add(name, name.charAt(0));
    waiting.delete('b2');
    const taken = Array.from({ length: 5 }, () => waiting.takeLeastWanted());
    expect(taken).to.deep.equal(['b1', 'b3', 'a1', 'b4', undefined]);
  });
});
