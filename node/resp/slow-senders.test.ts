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
