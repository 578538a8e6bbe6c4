import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ChangedKeys } from './changed-keys.ts';
import { attachEngine } from './engine.ts';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

const readAll = (reader: ChangedKeys): readonly string[] => reader.read(1000).keys;

function commit({ engine, connection }: Harness): Buffer {
  const batch = engine.seal(0);
  if (batch === undefined || batch === 'busy') throw new Error(`nothing sealed: ${batch}`);
  expect(engine.commit(0)).to.equal(true);
  engine.settleConnection(connection);
  return batch.content;
}

describe('changed keys', () => {
  it('are reported while somebody listens', () => {
    const harness = makeHarness();
    const reader = new ChangedKeys(harness.arena);
    run(harness, ['SET', 'before', '1']);
    reader.listen();
    run(harness, ['SET', 'a', '1']);
    run(harness, ['SELECT', '1']);
    harness.engine.setDatabase(harness.connection, 1);
    run(harness, ['MSET', 'a', '2', 'b', '2']);
    run(harness, ['GET', 'c']);
    run(harness, ['DEL', 'c', 'b']);
    expect(readAll(reader)).to.deep.equal(['a', 'a', 'b', 'b']);
    expect(readAll(reader)).to.deep.equal([]);
    reader.close();
    run(harness, ['SET', 'a', '1']);
    reader.listen();
    expect(readAll(reader)).to.deep.equal([]);
  });

  it('include the writes of all threads', () => {
    const harness = makeHarness({ threads: 2 });
    const other = attachEngine(harness.arena, 1);
    const reader = new ChangedKeys(harness.arena);
    reader.listen();
    run({ ...harness, engine: other, connection: other.openConnection() }, ['SET', 'b', '1']);
    run(harness, ['SET', 'a', '1']);
    expect(readAll(reader)).to.deep.equal(['a', 'b']);
  });

  it('of one thread do not wait for those of a busy one', () => {
    const harness = makeHarness({ threads: 2 });
    const other = attachEngine(harness.arena, 1);
    const reader = new ChangedKeys(harness.arena);
    reader.listen();
    run({ ...harness, engine: other, connection: other.openConnection() }, ['SET', 'b', '1']);
    for (let count = 0; count < 10; count++) run(harness, ['SET', 'a', '1']);
    expect([...reader.read(2).keys, ...reader.read(2).keys]).to.include('b');
  });

  it('of a replicated shard are reported after the commit, and of copies on request', () => {
    const leader = makeHarness({ shards: 1 });
    const follower = makeHarness({ shards: 1 });
    leader.engine.setReplicated(0, true);
    follower.engine.publish(0, { role: 'elsewhere', replicaReadable: true });
    const readers = [leader, follower].map(({ arena }) => new ChangedKeys(arena));
    const [ofLeader, ofFollower] = readers as [ChangedKeys, ChangedKeys];
    for (const reader of readers) reader.listen();
    run(leader, ['SET', 'a', '1']);
    expect(readAll(ofLeader)).to.deep.equal([]);
    follower.engine.apply(0, [commit(leader)]);
    expect(readAll(ofLeader)).to.deep.equal(['a']);
    expect(readAll(ofFollower)).to.deep.equal([]);
    ofFollower.listenToCopies();
    run(leader, ['SET', 'b', '1']);
    follower.engine.apply(0, [commit(leader)]);
    expect(readAll(ofFollower)).to.deep.equal(['b']);
    run(leader, ['SET', 'c', '1']);
    leader.engine.rollback(0);
    expect(readAll(ofLeader)).to.deep.equal(['b']);
  });

  it('keep their order when the ring begins again, also long ones', () => {
    const harness = makeHarness();
    const reader = new ChangedKeys(harness.arena);
    reader.listen();
    for (let index = 0; index < 200; index++) {
      const keys = [17, 3000, 65_000].map((length) => `${index}-`.padEnd(length, 'k'));
      for (const key of keys) run(harness, ['SET', key, '']);
      expect(reader.read(1000)).to.deep.equal({ keys, isIncomplete: false });
    }
  });

  it('are incomplete if a reader is too late, and complete afterwards', () => {
    const harness = makeHarness();
    const reader = new ChangedKeys(harness.arena);
    reader.listen();
    for (let index = 0; index < 40_000; index++) run(harness, ['SET', `key${index % 10}`, '']);
    expect(reader.read(100).isIncomplete).to.equal(true);
    run(harness, ['SET', 'a', '1']);
    expect(reader.read(100)).to.deep.equal({ keys: ['a'], isIncomplete: false });
  });

  it('have no names from a ring that was overwritten, however long they are', () => {
    const harness = makeHarness();
    const reader = new ChangedKeys(harness.arena);
    reader.listen();
    for (let count = 0; count < 200; count++) run(harness, ['SET', 'k'.repeat(65_000), '']);
    const { keys, isIncomplete } = reader.read(4096);
    expect({ names: keys.length, isIncomplete }).to.deep.equal({ names: 0, isIncomplete: true });
  });

  it('can be those of another node after the end of a leadership', () => {
    const { arena, engine } = makeHarness();
    const reader = new ChangedKeys(arena);
    reader.listen();
    expect(reader.hasLostShard()).to.equal(false);
    engine.publish(1, { role: 'elsewhere' });
    expect(reader.hasLostShard()).to.equal(true);
    expect(reader.hasLostShard()).to.equal(false);
  });
});
