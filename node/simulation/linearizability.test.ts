import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { linearizabilityFault, type RegisterOperation } from './linearizability.ts';

const operation = (
  kind: 'read' | 'write',
  value: string | undefined,
  startMs: number,
  endMs: number,
): RegisterOperation => ({ kind, value, startMs, endMs });

describe('linearizabilityFault', () => {
  it('accepts operations one after the other', () => {
    const history = [
      operation('read', undefined, 0, 1),
      operation('write', 'a', 2, 3),
      operation('read', 'a', 4, 5),
    ];
    expect(linearizabilityFault(history)).to.equal(undefined);
  });

  it('rejects a read of an overwritten value', () => {
    const history = [
      operation('write', 'a', 0, 1),
      operation('write', 'b', 2, 3),
      operation('read', 'a', 4, 5),
    ];
    expect(linearizabilityFault(history)).to.be.a('string');
  });

  it('accepts that a write without an answer happens late or never, but not twice', () => {
    const unknown = operation('write', 'a', 0, Number.POSITIVE_INFINITY);
    const later = operation('write', 'b', 2, 3);
    const first = operation('read', 'b', 4, 5);
    const second = operation('read', 'a', 6, 7);
    expect(linearizabilityFault([unknown, later, first])).to.equal(undefined);
    expect(linearizabilityFault([unknown, later, first, second])).to.equal(undefined);
    const third = operation('read', 'b', 8, 9);
    expect(linearizabilityFault([unknown, later, first, second, third])).to.be.a('string');
  });

  it('rejects a value that nobody wrote', () => {
    expect(linearizabilityFault([operation('read', 'z', 0, 1)])).to.contain('never written');
  });

  it('agrees with a search of all orders', async () => {
    const time = fc.integer({ min: 0, max: 12 });
    const value = fc.constantFrom(undefined, 'a', 'b', 'c');
    const read = fc.tuple(value, time, time).map(([of, a, b]) => {
      return operation('read', of, Math.min(a, b), Math.max(a, b) + 0.5);
    });
    const write = (of: string) =>
      fc.tuple(time, time).map(([a, b]) => {
        return operation('write', of, Math.min(a, b), Math.max(a, b) + 0.5);
      });
    const history = fc
      .tuple(write('a'), write('b'), write('c'), fc.array(read, { maxLength: 3 }))
      .map(([a, b, c, reads]) => [a, b, c, ...reads]);
    await fc.assert(
      fc.property(history, (operations) => {
        const fault = linearizabilityFault(operations);
        expect(fault === undefined).to.equal(hasOrder(operations, undefined));
      }),
      { numRuns: randomRuns(2_000) },
    );
  });
});

/** The slow reference. It searches for an order that respects the times and explains every read. */
function hasOrder(left: readonly RegisterOperation[], value: string | undefined): boolean {
  if (left.length === 0) return true;
  const firstEndMs = Math.min(...left.map(({ endMs }) => endMs));
  return left.some((one) => {
    if (one.startMs > firstEndMs) return false;
    if (one.kind === 'read' && one.value !== value) return false;
    const rest = left.filter((other) => other !== one);
    return hasOrder(rest, one.kind === 'write' ? one.value : value);
  });
}
