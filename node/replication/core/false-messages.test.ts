import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { emptyBatch } from '../empty-batch.ts';
import { epoch, generation, type Incarnation, incarnation, revision } from './identity.ts';
import type { Effect, Input } from './inputs-and-effects.ts';
import type { ShardLease } from './lease.ts';
import type { LogEntry } from './position.ts';
import type { MessageBody } from './replica-messages.ts';
import { ShardCore } from './shard-core.ts';

const [leader, follower, third, stranger, earlier] = [
  'demo-0/a',
  'demo-1/b',
  'demo-2/c',
  'demo-9/z',
  'demo-0/y',
].map(incarnation) as [Incarnation, Incarnation, Incarnation, Incarnation, Incarnation];
const lease: ShardLease = {
  uid: 'u1',
  version: 'v3',
  revision: revision(3),
  epoch: epoch(1),
  generation: generation(1),
  leader,
  inSync: [leader, follower],
  assignment: ['demo-0', 'demo-1', 'demo-2'],
};

type MessageInput = Extract<Input, { kind: 'message' }>;

/** A core with a shell that carries out each effect at once. */
class Replica {
  readonly core: ShardCore;
  readonly effects: Effect[] = [];
  #nowMs = 1_000;

  constructor(self: Incarnation) {
    this.core = new ShardCore({
      self,
      gone: new Set(),
      totalLoss: 'Hold',
      emptyBatch,
      seed: 1,
      replication: { minInSync: 1, promiseMs: 1_000, logBytesMax: 200 },
    });
  }

  step(input: Input): void {
    this.#nowMs += 1;
    const effects = this.core.step(input, this.#nowMs);
    this.effects.push(...effects);
    for (const { kind } of effects) {
      if (kind === 'create-data') this.step({ kind: 'data-created' });
      if (kind === 'drop-data') this.step({ kind: 'data-dropped' });
      if (kind === 'install-cut') this.step({ kind: 'cut-installed', outcome: 'installed' });
      if (kind === 'stop-writes') this.step({ kind: 'writes-stopped' });
    }
  }
}

const entry = (ofEpoch: number, sequence: number, checksum = 7): LogEntry => ({
  epoch: epoch(ofEpoch),
  sequence,
  content: Buffer.from('x'),
  checksum,
});
const small = fc.integer({ min: 0, max: 6 });
const position = fc
  .tuple(small, fc.oneof(small, fc.constant(2 ** 52)))
  .map(([ofEpoch, sequence]) => ({ epoch: epoch(ofEpoch), sequence }));
/** All values that pass decoding and `message-checks.ts`. */
const bodies: fc.Arbitrary<MessageBody> = fc.oneof(
  fc
    .tuple(position, fc.array(fc.tuple(small, small), { maxLength: 4 }), small)
    .map(([previous, entries, committed]) => ({
      kind: 'entries' as const,
      previous,
      entries: entries.map(([ofEpoch, checksum], index) =>
        entry(ofEpoch, previous.sequence + 1 + index, checksum),
      ),
      committed,
    })),
  fc.nat().map((committed) => ({ kind: 'commit' as const, committed })),
  fc
    .tuple(small, position)
    .map(([snapshot, from]) => ({ kind: 'snapshot-begin' as const, snapshot, from, splits: [] })),
  fc.tuple(small, small, small, small).map(([snapshot, index, after, asOf]) => ({
    kind: 'snapshot-cut' as const,
    snapshot,
    index,
    after,
    asOf,
    cut: Buffer.from('c'),
  })),
  fc.tuple(small, small).map(([snapshot, cuts]) => ({
    kind: 'snapshot-end' as const,
    snapshot,
    cuts,
    sessions: Buffer.alloc(12),
  })),
  fc.tuple(position, position, fc.constantFrom('gap', 'out-of-memory', undefined)).map(
    ([held, applied, problem]) =>
      ({
        kind: 'acknowledgement',
        incarnation: third,
        held,
        applied,
        ...(problem === undefined ? {} : { problem }),
      }) as const,
  ),
  fc.tuple(small, small, fc.constantFrom(leader, follower, third, undefined)).map(
    ([ofEpoch, ofGeneration, named]) =>
      ({
        kind: 'hand-over',
        lease: {
          ...lease,
          revision: revision(99),
          version: 'v99',
          epoch: epoch(ofEpoch),
          generation: generation(ofGeneration),
          leader: named,
          inSync: named === undefined ? [] : [named],
        },
      }) as const,
  ),
  fc.constant({ kind: 'refusal' as const }),
);

function messages(senders: readonly Incarnation[]): fc.Arbitrary<MessageInput[]> {
  const one = fc
    .tuple(fc.constantFrom(...senders), fc.constantFrom(0, 1, 2, 3, 900), small, bodies)
    .map(
      ([from, ofEpoch, ofGeneration, body]): MessageInput => ({
        kind: 'message',
        from,
        message: {
          epoch: epoch(ofEpoch),
          generation: generation(ofGeneration < 5 ? 1 : 2),
          body: body.kind === 'acknowledgement' ? { ...body, incarnation: from } : body,
        },
      }),
    );
  return fc.array(one, { maxLength: 25 });
}

const given = (replica: Replica): string[] =>
  replica.effects
    .map(({ kind }) => kind)
    .filter((kind) => kind === 'begin-snapshot' || kind === 'drop-data');

describe('false but well-formed messages', () => {
  const runs = { numRuns: randomRuns(5_000), includeErrorInReport: true };

  function following(): Replica {
    const replica = new Replica(follower);
    replica.step({ kind: 'observed', lease });
    for (const sequence of [0, 0, 1, 2]) {
      replica.step(fromLeader(sequence, [entry(1, sequence + 1)], sequence));
    }
    expect(replica.core.positions.last.sequence).to.equal(3);
    replica.effects.length = 0;
    return replica;
  }

  function fromLeader(after: number, entries: readonly LogEntry[], committed: number): Input {
    const previous = { epoch: epoch(after === 0 ? 0 : 1), sequence: after };
    const body = { kind: 'entries', previous, entries, committed } as const;
    const message = { epoch: epoch(1), generation: generation(1), body };
    return { kind: 'message', from: leader, message };
  }

  it('a follower keeps its copy and its entries, and throws no error', async () => {
    await fc.assert(
      fc.property(messages([third, stranger, earlier]), (lies) => {
        const replica = following();
        for (const lie of lies) replica.step(lie);
        expect(given(replica)).to.deep.equal([]);
        expect(replica.core.positions.last.sequence).to.be.at.least(3);
        // The Lease soon shows a higher epoch. Until then, no false message keeps the leader from
        // leading that epoch.
        const next = { ...lease, revision: revision(4), version: 'v4', epoch: epoch(2) };
        replica.step({ kind: 'observed', lease: next });
        expect(replica.core.holding.epoch).to.equal(2);
        expect(
          replica.core.givePromise(
            { shard: 0, epoch: epoch(2), generation: generation(1) },
            leader,
            9_999,
          ),
        ).to.equal(undefined);
      }),
      runs,
    );
  });

  it('a member of the in-sync set keeps its copy even if its leader sends them', async () => {
    await fc.assert(
      fc.property(messages([leader, third]), (lies) => {
        const replica = following();
        for (const lie of lies) replica.step(lie);
        expect(given(replica)).to.deep.equal([]);
      }),
      runs,
    );
  });

  it('a leader commits no entry that its followers lack, and throws no error', async () => {
    await fc.assert(
      fc.property(messages([third, stranger, earlier]), (lies) => {
        const replica = following();
        const named = { ...lease, revision: revision(4), version: 'v4', epoch: epoch(2) };
        replica.step({
          kind: 'observed',
          lease: { ...named, leader: follower, inSync: [leader, follower] },
        });
        replica.step({ kind: 'peer', incarnation: leader, state: 'up' });
        for (const lie of lies) replica.step(lie);
        expect(given(replica)).to.deep.equal([]);
        expect(replica.effects.filter(({ kind }) => kind === 'commit')).to.deep.equal([]);
        expect(replica.core.positions.applied.sequence).to.be.at.most(3);
      }),
      runs,
    );
  });
});
