import type { StoredCopyName } from '@r-db/proto/choose-copy.ts';
import type { ReplicaState } from '@r-db/proto/node-replicas.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Holder } from './plan-recreated-lease.ts';
import { planStoredLease } from './plan-stored-lease.ts';

const member = (node: string, start: string) => ({ node, incarnation: start.repeat(16) });
const [a, b, c] = [member('demo-0', 'a'), member('demo-1', 'b'), member('demo-2', 'c')];
const recreated = { epoch: 1_000 };

/** The answer of a node that has restarted and knows no Lease. */
function restarted(node: string, ...copies: readonly StoredCopyName[]): Holder {
  const replica: ReplicaState = {
    ...{ shard: 0, leading: false, epoch: 0, generation: 0, lastEpoch: 0, lastSequence: 0 },
    ...{ leaseLost: true, revision: 0, inSync: [], storedCopy: copies },
  };
  return { member: member(node, 'f'), replica };
}

describe('a recreated Lease of a shard on volumes', () => {
  const answers = [
    restarted('demo-0', { member: a, generation: 2, epoch: 9, sequence: 4 }),
    restarted('demo-1', { member: b, generation: 2, epoch: 9, sequence: 7 }),
    restarted('demo-2', { member: c, generation: 1, epoch: 5, sequence: 90 }),
  ];

  it('lists the last in-sync set that the operator has seen', () => {
    const lastKnown = { epoch: 9, generation: 2, revision: 5, inSync: [b] };
    expect(planStoredLease({ answers, lastKnown }, recreated)).to.deep.equal({
      ...{ epoch: 1_000, generation: 2, inSync: [b], isSetKnown: true },
    });
  });

  it('adds the writer of a longer copy, unless the deleted Lease had a later epoch', () => {
    const listAt = (epoch: number) => {
      const lastKnown = { epoch, generation: 2, revision: 5, inSync: [a] };
      return planStoredLease({ answers, lastKnown }, recreated).inSync;
    };
    expect(listAt(9)).to.deep.equal([a, b]);
    expect(listAt(10)).to.deep.equal([a]);
  });

  for (const lastKnown of [undefined, { epoch: 5, generation: 1, revision: 5, inSync: [c] }]) {
    it(`lists the writers of the newest copies if the last set is ${lastKnown ? 'older' : 'unknown'}`, () => {
      expect(planStoredLease({ answers, lastKnown }, recreated)).to.deep.equal({
        ...{ epoch: 1_000, generation: 2, inSync: [a, b], isSetKnown: false },
      });
    });
  }

  it('never lists a running process, because it has no data', () => {
    const self = member('demo-0', 'f');
    const lastKnown = { epoch: 9, generation: 2, revision: 5, inSync: [self, b] };
    expect(planStoredLease({ answers, lastKnown }, recreated).inSync).to.deep.equal([b]);
  });
});
