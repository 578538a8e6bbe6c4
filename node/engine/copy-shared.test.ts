import { expect } from 'chai';
import { describe, it } from 'mocha';
import { copyOfShared, copyShared } from './copy-shared.ts';

describe('copies out of shared memory', () => {
  const shared = new Uint8Array(new SharedArrayBuffer(100));
  shared.set(Array.from({ length: 100 }, (_, index) => index));

  it('have exactly the wanted bytes', () => {
    expect([...copyOfShared(shared, 7, 10)]).to.deep.equal([7, 8, 9]);
    expect(copyOfShared(shared, 7, 7)).to.have.length(0);
    const to = new Uint8Array(6);
    copyShared(shared, { to, at: 2, from: 97, end: 100 });
    expect([...to]).to.deep.equal([0, 0, 97, 98, 99, 0]);
  });

  it('do not change with the memory', () => {
    const copy = copyOfShared(shared, 0, 50);
    shared.fill(1);
    expect([...copy]).to.deep.equal(Array.from({ length: 50 }, (_, index) => index));
  });

  // Only Node.js before 26.4 needs the special case for that.
  it('can begin above 4 GiB', () => {
    // Only the written pages need memory.
    const wide = new Uint8Array(new SharedArrayBuffer(2 ** 32 + 100));
    for (const from of [2 ** 32 - 2, 2 ** 32, 2 ** 32 + 50]) {
      wide.set([1, 2, 3], from);
      expect([...copyOfShared(wide, from, from + 3)], `at ${from}`).to.deep.equal([1, 2, 3]);
    }
  });
});
