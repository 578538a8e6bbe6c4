import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { InputAllowance } from './input-allowance.ts';
import { reserveSearchArguments } from './long-searches.ts';

describe('the memory for the arguments of a search', () => {
  it('includes the compiled pattern of SCAN', () => {
    let heldBytes = 0;
    const allowance: Pick<InputAllowance, 'takeQueued' | 'releaseQueued'> = {
      takeQueued: (_place, bytes) => {
        heldBytes += bytes;
        return true;
      },
      releaseQueued: (_place, bytes) => {
        heldBytes -= bytes;
      },
    };
    const release = reserveSearchArguments(allowance as InputAllowance, 'SCAN', 16_000);
    // The pattern can consist of 8,000 classes with 256 bits each.
    expect(heldBytes).to.be.above(8000 * 32);
    release?.();
    expect(heldBytes).to.equal(0);
  });
});
