import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { inputLimits } from './limits.ts';
import { type IncompleteCommand, type Sender, SlowSenders } from './slow-senders.ts';

class FakeSender implements Sender {
  readonly #command: IncompleteCommand;
  isCutOff = false;

  constructor(command: Partial<IncompleteCommand>) {
    this.#command = { bytes: 100, place: 'heap', begunMs: 0, lastBytesMs: 0, ...command };
  }

  get incomplete(): IncompleteCommand | undefined {
    return this.isCutOff ? undefined : this.#command;
  }

  cutOffSender(): void {
    this.isCutOff = true;
  }

  retryRoomless(): boolean {
    return true;
  }
}

describe('slow senders', () => {
  let nowMs = 10_000;
  const clock = { monotonicMs: () => nowMs };

  it('lose their memory, the slowest first, but never if they are fast enough', () => {
    const fast = { bytes: 10_000_000, lastBytesMs: nowMs };
    const elsewhere = { place: 'arena' as const };
    const senders = [{ bytes: 30 }, { bytes: 10 }, { bytes: 20 }, fast, elsewhere].map(
      (command) => new FakeSender(command),
    );
    const slow = new SlowSenders(clock, () => senders);
    slow.onRoom();
    expect(slow.cutOffSlowest('heap'), 'before the first look').to.equal(false);
    nowMs += 1;
    slow.check();
    expect(senders.map(({ isCutOff }) => isCutOff)).to.not.include(true);
    nowMs += inputLimits.senderSearchMs;
    const order: number[] = [];
    while (slow.cutOffSlowest('heap')) {
      order.push(senders.findIndex(({ isCutOff }, index) => isCutOff && !order.includes(index)));
    }
    expect(order).to.deep.equal([1, 2, 0]);
  });

  /** Returns silent senders, the slowest first, and an object that is ready to search them. */
  function prepareSearch(count: number) {
    const times = { begunMs: nowMs - 2_000, lastBytesMs: nowMs - 2_000 };
    const senders = Array.from(
      { length: count },
      (_, bytes) => new FakeSender({ bytes, ...times }),
    );
    const counts = { searches: 0 };
    const slow = new SlowSenders(clock, () => {
      counts.searches++;
      return senders;
    });
    slow.check();
    nowMs += inputLimits.senderSearchMs;
    return { senders, slow, counts };
  }

  it('need only one search, even if thousands are cut off', () => {
    const { senders, slow, counts } = prepareSearch(2_000);
    while (slow.cutOffSlowest('heap'));
    expect(senders.every(({ isCutOff }) => isCutOff)).to.equal(true);
    expect(counts.searches).to.equal(1);
  });

  it('stay if they have continued since the search', () => {
    const { senders, slow } = prepareSearch(3);
    slow.cutOffSlowest('heap');
    Object.assign(senders[1]?.incomplete ?? {}, { lastBytesMs: nowMs });
    slow.cutOffSlowest('heap');
    expect(senders.map(({ isCutOff }) => isCutOff)).to.deep.equal([true, false, true]);
  });

  it('are found although a search for the other place has failed', () => {
    const { slow } = prepareSearch(1);
    expect([slow.cutOffSlowest('arena'), slow.cutOffSlowest('heap')]).to.deep.equal([false, true]);
  });

  it('are not cut off if the thread itself was blocked', () => {
    const sender = new FakeSender({ place: 'arena' });
    const slow = new SlowSenders(clock, () => [sender]);
    slow.check();
    nowMs += 60_000;
    expect(slow.cutOffSlowest('arena')).to.equal(false);
    slow.check();
    expect(slow.cutOffSlowest('arena'), 'before the thread has read again').to.equal(false);
    expect(sender.isCutOff).to.equal(false);
    nowMs += serverLimits.tickMs;
    slow.check();
    expect(sender.isCutOff).to.equal(true);
  });
});
