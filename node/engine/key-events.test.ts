import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ArrivalWake } from './arrival-wake.ts';
import { changeKinds, eventBits, firstChangeKind } from './event-codes.ts';
import { commands } from './redis-commands.ts';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

/** Returns the commands and keys of the changes since the last call. */
function takeChanges({ engine }: Harness): string[] {
  const { list } = engine.keptEvents.takeChanges();
  return list.map(({ event, key, database }) => {
    const row = commands[(event & eventBits.commandMask) - 1];
    return `${row?.name ?? 'other'} ${key} ${database}`;
  });
}

describe('events of keys', () => {
  it('exist only while they are on', () => {
    const harness = makeHarness();
    run(harness, ['SET', 'a', '1']);
    harness.engine.setEventMode('all');
    run(harness, ['SET', 'a', '1']);
    run(harness, ['GET', 'a']);
    harness.engine.setDatabase(harness.connection, 1);
    run(harness, ['MSET', 'a', '1', 'b', '1']);
    expect(takeChanges(harness)).to.deep.equal(['SET a 0', 'MSET a 1', 'MSET b 1']);
    harness.engine.setEventMode('losses');
    run(harness, ['SET', 'a', '1']);
    harness.engine.setEventMode('off');
    run(harness, ['DEL', 'a']);
    expect(takeChanges(harness)).to.deep.equal([]);
  });

  it('of MSETEX are those of MSET if it keeps the expiry', () => {
    const harness = makeHarness();
    harness.engine.setEventMode('all');
    for (const option of ['EX 9', 'KEEPTTL', 'EX 9']) {
      run(harness, `MSETEX 1 a 1 ${option}`.split(' '));
    }
    expect(takeChanges(harness)).to.deep.equal(['MSETEX a 0', 'MSET a 0', 'MSETEX a 0']);
  });

  it('of a replicated shard come with the commit, and never after a rollback', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine, connection } = harness;
    engine.setReplicated(0, true);
    engine.setEventMode('all');
    for (const [key, isKept] of [
      ['lost', false],
      ['kept', true],
    ] as const) {
      run(harness, ['SET', key, '1']);
      run(harness, ['DEL', key]);
      expect(engine.seal(0)).to.be.an('object');
      expect(takeChanges(harness)).to.deep.equal([]);
      expect(isKept ? engine.commit(0) : engine.rollback(0)).to.equal(true);
      engine.settleConnection(connection, isKept);
      expect(takeChanges(harness)).to.deep.equal(isKept ? ['SET kept 0', 'DEL kept 0'] : []);
    }
  });

  it('of typed operations name the commands that do the same', () => {
    const harness = makeHarness();
    harness.engine.setEventMode('all');
    const key = Buffer.from('a');
    const value = Buffer.from('1');
    const operations = [
      { kind: 'set', key, value },
      { kind: 'set', key, value, expireAtMs: 'keep' },
      { kind: 'increment', key, by: 1n },
      { kind: 'append', key, value },
      { kind: 'touch', key, expireAtMs: 9_000_000 },
      { kind: 'delete', key },
    ] as const;
    for (const operation of operations) harness.engine.batch([operation], 1_000_000, 1);
    const names = ['SET', 'GETSET', 'INCRBY', 'APPEND', 'GETEX', 'DEL'];
    expect(takeChanges(harness)).to.deep.equal(names.map((name) => `${name} a 0`));
  });

  it('distinguish keys that expire from evicted ones', () => {
    const harness = makeHarness({ shards: 1 });
    const { engine } = harness;
    const takeLosses = (): unknown[] =>
      engine.keptEvents.takeChanges().list.map(({ event }) => {
        const kind = (event & eventBits.commandMask) - 1 - firstChangeKind;
        return (event & eventBits.replacesExpired) === 0 ? changeKinds[kind] : 'expired';
      });
    engine.setEventMode('losses');
    run(harness, ['SET', 'a', '1', 'PX', '1']);
    expect(engine.sweep([0], 100, Number.MAX_SAFE_INTEGER)).to.equal(1);
    expect(takeLosses()).to.deep.equal(['expired']);
    // A slice compares random keys and evicts few of them.
    for (let key = 0; key < 1000; key++) run(harness, ['SET', `${key}`, '1']);
    engine.setEvictionPolicy('EvictLRU', 1 << 20);
    engine.setFollowerMissing(0, 1 << 20);
    expect(engine.evict(1, 1n, 1_000_000, 1)).to.be.greaterThan(0);
    expect(new Set(takeLosses())).to.deep.equal(new Set(['EVICTION']));
  });

  it('stay on when a thread stops waiting for elements', async () => {
    const harness = makeHarness();
    const arrival = Promise.withResolvers<void>();
    new ArrivalWake(harness.arena, arrival.resolve).listen();
    harness.engine.setEventMode('all');
    run(harness, ['RPUSH', 'list', 'a']);
    await arrival.promise;
    run(harness, ['SET', 'a', '1']);
    expect(takeChanges(harness)).to.deep.equal(['RPUSH list 0', 'SET a 0']);
  });
});
