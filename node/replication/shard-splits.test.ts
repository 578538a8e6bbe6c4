import { expect } from 'chai';
import { describe, it } from 'mocha';
import { epoch, generation, incarnation, revision } from './core/identity.ts';
import type { Effect, Input } from './core/inputs-and-effects.ts';
import type { ShardLease } from './core/lease.ts';
import { messageOf } from './core/message-text.ts';
import { ShardCore } from './core/shard-core.ts';
import { emptyBatch } from './empty-batch.ts';
import type { ShardRunner } from './shard-runner.ts';
import { ShardSplits } from './shard-splits.ts';

const [a, b, c] = ['demo-0/a', 'demo-1/b', 'demo-2/c'].map((one) => incarnation(one));
const members = [a, b, c].filter((one) => one !== undefined);

const leaseOfParent: ShardLease = {
  uid: 'u1',
  version: 'v1',
  revision: revision(1),
  epoch: epoch(1),
  generation: generation(1),
  leader: a,
  inSync: members,
  assignment: ['demo-0', 'demo-1', 'demo-2'],
};

/** Runs the core of a shard, and records its effects. */
class Runner {
  readonly core: ShardCore;
  readonly effects: Effect[] = [];
  readonly shard: number;

  constructor(shard: number, options: Partial<ConstructorParameters<typeof ShardCore>[0]> = {}) {
    this.shard = shard;
    this.core = new ShardCore({
      self: incarnation('demo-1/b'),
      totalLoss: 'Hold',
      emptyBatch,
      seed: 1,
      gone: new Set(),
      ...options,
      hasSlots: shard === 0,
      replication: { minInSync: 1, promiseMs: 1_000, logBytesMax: 65_536 },
    });
  }

  input(input: Input, nowMs = 1_000): void {
    this.effects.push(...this.core.step(input, nowMs));
  }

  receiveSlots(): void {}
}

function connect(parent: Runner, child: Runner): ShardSplits {
  const runners = [parent, child] as unknown as ShardRunner[];
  const splits = new ShardSplits({
    engine: {
      splitShard: () => true,
      cellsOf: (shard) => (shard === 0 ? { first: 0, end: 1_024 } : { first: 0, end: 0 }),
    },
    runners,
    runnerOf: (shard) => runners[shard] as ShardRunner,
    redirects: { leader: () => undefined, setEarlyLeader: () => {} },
    broken: undefined,
  });
  splits.add(runners[1] as ShardRunner);
  return splits;
}

/**
 * A follower holds the split of epoch 1 as pending. Then it sees the Lease of the new shard. Returns
 * the splits that it applies while it has its copy.
 */
function splitsAfter(
  lease: Pick<ShardLease, 'epoch' | 'splitEpoch'>,
  isParentLost = false,
): Effect[] {
  const parent = new Runner(0);
  const child = new Runner(1);
  parent.input({ kind: 'observed', lease: leaseOfParent });
  const receive = (text: string) =>
    parent.input({
      kind: 'message',
      from: incarnation('demo-0/a'),
      message: messageOf(text.split(' ')),
    });
  receive('e1 g1 entries after 0.0 1.1=x committed 1');
  parent.input({ kind: 'data-created' });
  receive('e1 g1 entries after 0.0 1.1=x,1.2=split:1@8192 committed 1');
  const splits = connect(parent, child);
  const ofChild = { ...leaseOfParent, uid: 'u2', version: 'v9', firstSlot: 8_192, ...lease };
  child.input({ kind: 'observed', lease: { ...ofChild, leader: c, inSync: members.slice(1) } });
  if (isParentLost) {
    // Both Leases arrive in the same turn.
    splits.updateBeforeLease(parent as unknown as ShardRunner);
    const lost = { version: 'v10', revision: revision(2), generation: generation(2) };
    parent.input({
      kind: 'observed',
      lease: { ...leaseOfParent, ...lost, leader: undefined, inSync: [] },
    });
  }
  splits.update();
  const dropped = parent.effects.findIndex(({ kind }) => kind === 'drop-data');
  const kept = dropped < 0 ? parent.effects : parent.effects.slice(0, dropped);
  return kept.filter(({ kind }) => kind === 'split');
}

describe('a split whose commit nobody has announced', () => {
  it('is proven by the Lease of the new shard, even after a change of its leader', () => {
    expect(splitsAfter({ epoch: epoch(1), splitEpoch: epoch(1) })).to.have.length(1);
    expect(splitsAfter({ epoch: epoch(2), splitEpoch: epoch(1) })).to.have.length(1);
  });

  it('is applied before the next Lease of the old shard ends its copy', () => {
    expect(splitsAfter({ epoch: epoch(1), splitEpoch: epoch(1) }, true)).to.have.length(1);
  });

  it('is not proven if a later leader of the parent has split it', () => {
    expect(splitsAfter({ epoch: epoch(2), splitEpoch: epoch(2) })).to.have.length(0);
  });
});

describe('a copy that began while the Lease of a new shard was missing', () => {
  /** Returns whether the new shard still waits for its slots. It was split off in epoch 2. */
  function isWaitingAfter(entries: string): boolean {
    const parent = new Runner(0);
    const child = new Runner(1);
    parent.input({ kind: 'observed', lease: { ...leaseOfParent, epoch: epoch(3) } });
    const message = messageOf(`e3 g1 entries after 0.0 ${entries}`.split(' '));
    const received = { kind: 'message', from: incarnation('demo-0/a'), message } as const;
    parent.input(received);
    parent.input({ kind: 'data-created' });
    parent.input(received);
    const splits = connect(parent, child);
    const ofChild = { uid: 'u2', epoch: epoch(2), firstSlot: 8_192, splitEpoch: epoch(2) };
    child.input({ kind: 'observed', lease: { ...leaseOfParent, ...ofChild } });
    splits.update();
    return splits.isWaiting;
  }

  it('gives up the slots if its log has passed the epoch of the split', () => {
    expect(isWaitingAfter('3.1=x committed 1')).to.equal(false);
  });

  it('keeps them while it can still get the split, or the engine has yet to apply it', () => {
    expect(isWaitingAfter('2.1=x committed 1')).to.equal(true);
    expect(isWaitingAfter('2.1=split:1@8192,3.2=x committed 2')).to.equal(true);
  });
});

describe('a lost shard that this node begins again', () => {
  it('does not begin with all its slots if a split was planned in the same turn', () => {
    const before = incarnation('demo-1/a');
    const parent = new Runner(0, { totalLoss: 'Reset', gone: new Set([before]) });
    const child = new Runner(1);
    const splits = connect(parent, child);
    const lost = { ...leaseOfParent, leader: before, inSync: [before], assignment: ['demo-1'] };
    parent.input({ kind: 'observed', lease: lost });
    parent.input({ kind: 'data-created' });
    const restarts = () =>
      parent.effects.filter((one) => one.kind === 'write-lease' && one.edit.cause === 'Restart');
    const [first] = restarts();
    if (first?.kind !== 'write-lease') throw new Error('the node must begin the lost shard again');
    const { request } = first;
    parent.input({
      kind: 'refused',
      request,
      reason: 'TooManyRequests',
      message: 'too many requests',
    });
    const planned = { uid: 'u2', version: 'v2', epoch: epoch(0), firstSlot: 8_192, parent: 0 };
    child.input({
      kind: 'observed',
      lease: { ...leaseOfParent, ...planned, leader: undefined, inSync: [] },
    });
    splits.updateAfterLease(child as unknown as ShardRunner);
    // The retry comes before the end of the turn.
    parent.input({ kind: 'tick' }, 10_000);
    expect(restarts()).to.have.length(1);
  });
});
