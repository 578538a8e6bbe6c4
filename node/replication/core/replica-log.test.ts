import { expect } from 'chai';
import { describe, it } from 'mocha';
import { InvariantError } from './assert.ts';
import { epoch } from './identity.ts';
import { limits } from './limits.ts';
import { LogMemory } from './log-memory.ts';
import { contentOf, entriesOf, positionOf } from './message-text.ts';
import { start } from './position.ts';
import { Log } from './replica-log.ts';

const memoryOf = (shardBytes: number): LogMemory => new LogMemory({ bytesMax: 0, shardBytes });

const logOf = (text: string, bytesMax = 100_000): Log => {
  const log = new Log(memoryOf(bytesMax));
  log.merge(entriesOf(text));
  return log;
};

describe('log', () => {
  it('keeps pending and applied entries apart', () => {
    const log = logOf('1.1=a,1.2=b,1.3=c');
    expect(log.apply(2).map(({ sequence }) => sequence)).to.deep.equal([1, 2]);
    expect(log.applied).to.deep.equal(positionOf('1.2'));
    expect(log.pending.map(({ sequence }) => sequence)).to.deep.equal([3]);
    expect(log.apply(2)).to.deep.equal([]);
  });

  it('replaces pending entries from the first difference', () => {
    const log = logOf('1.1=a,1.2=b,1.3=c');
    log.apply(1);
    log.merge(entriesOf('1.1=a,2.2=x'));
    expect(log.last).to.include(positionOf('2.2'));
    expect(log.holds(positionOf('1.2'))).to.equal(false);
    expect(log.holds(positionOf('2.2'))).to.equal(true);
  });

  it('throws an InvariantError instead of changing an applied entry', () => {
    const log = logOf('1.1=a,1.2=b');
    log.apply(2);
    expect(() => log.merge(entriesOf('2.2=x'))).to.throw(InvariantError, 'would be replaced');
    expect(() => log.holds(positionOf('2.2'))).to.throw(InvariantError, 'differs');
    expect(() => log.merge(entriesOf('1.2=other'))).to.throw(InvariantError, 'checksums');
  });

  it('sends only few short entries at once if each copies a long value', () => {
    const log = new Log(memoryOf(100_000), () => limits.messageCopiedBytesMax / 2);
    log.merge(entriesOf('1.1=a,1.2=b,1.3=c,1.4=d'));
    expect(log.entriesAfter(start).map(({ sequence }) => sequence)).to.deep.equal([1, 2]);
  });

  it('refuses an entry after a gap', () => {
    const entry = { epoch: epoch(1), sequence: 3, ...contentOf('c') };
    expect(() => logOf('1.1=a').append(entry)).to.throw(InvariantError, 'gap');
  });

  it('forgets applied entries above its limit, but not the last batch if a joining replica needs it', () => {
    const log = new Log(memoryOf(2 * (2 + limits.entryBytesExtra)));
    for (let sequence = 1; sequence <= 6; sequence++) {
      log.append({ epoch: epoch(1), sequence, ...contentOf('ab') });
      log.apply(sequence);
    }
    expect(log.hasEntriesAfter(start)).to.equal(false);
    expect(log.entriesAfter(positionOf('1.4')).length).to.equal(2);
    log.merge(entriesOf('1.7=aaaa,1.8=bbbb'));
    log.apply(8);
    expect(log.entriesAfter(positionOf('1.7')).length).to.equal(1);
    expect(log.hasEntriesAfter(positionOf('1.6'))).to.equal(false);
    log.merge(entriesOf(`1.9=${'long'.repeat(100)}`));
    log.apply(9);
    expect([log.bytes, log.hasEntriesAfter(positionOf('1.9'))]).to.deep.equal([0, true]);
    log.merge(entriesOf(`1.10=${'long'.repeat(100)}`));
    log.apply(10, true);
    expect(log.entriesAfter(positionOf('1.9')).length).to.equal(1);
  });

  it('can keep more than its share while other logs keep less', () => {
    const entryBytes = 2 + limits.entryBytesExtra;
    const memory = new LogMemory({ bytesMax: 20 * entryBytes, shardBytes: 2 * entryBytes });
    const [one, other] = [new Log(memory), new Log(memory)];
    const fill = (log: Log): void => {
      for (let time = 0; time < 20; time++) {
        const sequence = log.last.sequence + 1;
        log.append({ epoch: epoch(1), sequence, ...contentOf('ab') });
        log.apply(sequence);
      }
    };
    fill(one);
    // If there are several segments, whole ones are dropped.
    expect(one.bytes).to.be.within(3 * entryBytes, 10 * entryBytes);
    fill(other);
    expect(other.bytes).to.be.at.least(2 * entryBytes);
    expect(memory.bytes).to.be.at.most(10 * entryBytes);
    fill(one);
    expect(memory.bytes).to.be.within(other.bytes, 10 * entryBytes);
    one.reset(start);
    expect(memory.bytes).to.equal(other.bytes);
  });

  it('starts at the position of a snapshot', () => {
    const log = logOf('1.1=a');
    log.reset(positionOf('2.9'));
    expect(log.last).to.deep.equal(positionOf('2.9'));
    expect(log.holds(positionOf('1.3'))).to.equal(true);
  });
});
