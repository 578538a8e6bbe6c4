import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason, type Serving } from '../engine/types.ts';
import { serverLimits } from '../runtime/limits.ts';
import { ParkedCommand } from './parked-command.ts';
import type { ConnectionContext } from './resp-context.ts';

const promiseMs = 1_000;
const leader = { role: 'leader', epoch: 1, generation: 1, writable: true } as const;

/** Lets a write wait behind a batch that never ends. Returns its error, and how long it has waited. */
function waitBehindBatch(servingAt: (waitedMs: number) => Serving) {
  const startMs = 1;
  let nowMs = startMs;
  let error: string | undefined;
  const context = {
    clock: { monotonicMs: () => nowMs },
    engine: { serving: () => servingAt(nowMs - startMs) },
    parking: { park: () => true },
    settings: () => ({ promiseMilliseconds: promiseMs }),
    totals: { sum: () => 0 },
  } as unknown as ConnectionContext;
  const command: ParkedCommand = new ParkedCommand(context, {
    retryParked: () => command.park(0, ParkReason.Frozen),
    replaceParked: () => false,
    refuseParked: (text) => {
      error = text?.split(' ')[0];
    },
  });
  command.park(0, ParkReason.Frozen);
  while (error === undefined) {
    nowMs = command.parkedUntilMs;
    if (command.hasMoreTime()) command.wake();
    else command.giveUp();
  }
  return { error, waitedMs: nowMs - startMs };
}

describe('a write behind a slow batch', () => {
  it('waits longer while the leader gets new promises', () => {
    const outcome = waitBehindBatch((ms) => ({ ...leader, readUntilMs: ms + promiseMs }));
    expect(outcome).to.deep.equal({
      error: 'TRYAGAIN',
      waitedMs: serverLimits.slowBatchPatienceMs,
    });
  });

  it('is refused soon if the leader is isolated', () => {
    const outcome = waitBehindBatch(() => ({ ...leader, readUntilMs: promiseMs }));
    expect(outcome).to.deep.equal({
      error: 'TRYAGAIN',
      waitedMs: serverLimits.patiencePromises * promiseMs,
    });
  });
});
