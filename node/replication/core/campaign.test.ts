import { expect } from 'chai';
import { describe, it } from 'mocha';
import { emptyBatch } from '../empty-batch.ts';
import { epoch, generation, incarnation, revision } from './identity.ts';
import type { Effect, Input } from './inputs-and-effects.ts';
import type { ShardLease } from './lease.ts';
import { ShardCore } from './shard-core.ts';

const self = incarnation('demo-0/00000000000000aa');
const other = incarnation('demo-1/00000000000000bb');

describe('the campaign of a replica that never gave a promise', () => {
  it('has no time at which it was due, so the Lease contains no infinite duration', () => {
    const core = new ShardCore({
      self,
      totalLoss: 'Hold',
      emptyBatch,
      seed: 1,
      gone: new Set(),
      hasSlots: false,
      replication: { minInSync: 1, promiseMs: 1_000, logBytesMax: 1_000 },
    });
    let nowMs = 1_000;
    const step = (input: Input): readonly Effect[] => core.step(input, ++nowMs);
    const planned: ShardLease = {
      uid: 'u1',
      version: 'v1',
      revision: revision(1),
      epoch: epoch(0),
      generation: generation(1),
      leader: undefined,
      inSync: [],
      assignment: ['demo-0', 'demo-1'],
      firstSlot: 8_192,
      parent: 0,
    };
    const inSync = [self, other];
    const prepared = { ...planned, version: 'v2', revision: revision(2), leader: self, inSync };
    const lease = { ...prepared, epoch: epoch(3) };
    step({ kind: 'observed', lease: planned });
    step({ kind: 'parent', parent: { kind: 'leading', epoch: epoch(3), inSync } });
    step({ kind: 'won', request: 1, lease });
    // This node loses the parent, and then gets the split from the next leader.
    step({ kind: 'parent', parent: undefined });
    const at = { epoch: epoch(4), sequence: 7 };
    const split = { child: 1, generation: generation(1), firstSlot: 8_192, at };
    const effects = [...step({ kind: 'slots-received', split, copy: 'complete' })];
    for (const effect of effects) {
      if (effect.kind !== 'read-lease') continue;
      effects.push(...step({ kind: 'read', request: effect.request, lease }));
    }
    const write = effects.find(({ kind }) => kind === 'write-lease');
    expect(write).to.have.nested.property('edit.cause', 'Campaign');
    expect(write).not.to.have.property('dueMs');
  });
});
