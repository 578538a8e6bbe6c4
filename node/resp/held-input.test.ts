import { expect } from 'chai';
import { describe, it } from 'mocha';
import { HeldInput } from './held-input.ts';
import type { InputAllowance } from './input-allowance.ts';

/** An allowance whose arena has room for one buffer, and which counts what is taken. */
function fakeAllowance({ evictsKeys = true } = {}) {
  const arena = Buffer.alloc(2 ** 20);
  const taken = { arena: 0, heap: 0 };
  let buffers = 0;
  const engine = {
    allocateBuffer: () => (buffers++ === 0 ? 8 : 0),
    input: new Uint8Array(600_000),
    evictsKeys: () => evictsKeys,
    view: (address: number, length: number) => arena.subarray(address, address + length),
  };
  const giveBack = (place: 'arena' | 'heap', bytes: number) => {
    taken[place] -= bytes;
  };
  const allowance = {
    engine,
    commandBytesMax: 2 ** 18,
    takeBytes: (place: 'arena' | 'heap', bytes: number) => {
      taken[place] += bytes;
      return true;
    },
    freeBuffer: ({ bytes }: { bytes: number }) => {
      taken.arena -= bytes;
    },
    endExemption: () => {},
    giveBack,
    cancelBytes: giveBack,
  };
  return { allowance: allowance as unknown as InputAllowance, taken };
}

describe('held input', () => {
  it('keeps only whole commands on the heap when data fills the arena', () => {
    const { allowance, taken } = fakeAllowance({ evictsKeys: false });
    allowance.engine.allocateBuffer(1);
    const bytes = Buffer.alloc(200_000);
    expect(new HeldInput(allowance, () => false).append(bytes)).to.equal(false);
    expect(new HeldInput(allowance, () => true).append(bytes)).to.equal(true);
    expect(taken).to.deep.equal({ arena: 0, heap: bytes.length });
  });

  it('keeps no more on the heap than fits into the input window', () => {
    const { allowance } = fakeAllowance();
    const held = new HeldInput(allowance, () => true);
    expect(held.append(allowance.engine.input)).to.equal(true);
    expect(held.append(Buffer.alloc(1))).to.equal(false);
    expect(held.address).to.equal(8);
  });

  it('moves from the arena to the heap when the arena is full and keys are evicted', () => {
    const { allowance, taken } = fakeAllowance();
    const held = new HeldInput(allowance, () => true);
    const bytes = Buffer.alloc(600_000, '0123456789');
    expect(held.append(bytes.subarray(0, 200_000))).to.equal(true);
    expect(held.address).to.equal(8);
    expect(held.append(bytes.subarray(200_000))).to.equal(true);
    expect(held.address).to.equal(0);
    expect(bytes.equals(held.view(0, held.length))).to.equal(true);
    expect(taken).to.deep.equal({ arena: 0, heap: 600_000 });
    held.free();
    expect(taken).to.deep.equal({ arena: 0, heap: 0 });
  });
});
