import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Serving } from '../engine/shard-functions.ts';
import { ParkReason } from '../engine/types.ts';
import { ClientTime } from '../runtime/client-time.ts';
import { serverLimits } from '../runtime/limits.ts';
import { Turn } from '../runtime/turn.ts';
import { ParkedCommand, type ParkedOwner } from './parked-command.ts';
import type { ConnectionContext } from './resp-context.ts';

const promiseMs = 1_000;
const leader = { role: 'leader', epoch: 1, generation: 1, writable: true } as const;

const usualMs = serverLimits.patiencePromises * promiseMs;
const isolated = () => ({ ...leader, readUntilMs: promiseMs });

interface Delays {
  /** The thread notices the end of each patience this late. */
  readonly stallMs?: number;
  /** The batch ends after half of the patience. The command then waits for its turn, and parks again. */
  readonly retry?: { readonly turnMs: number; readonly reason: Reason };
}
type Reason = Parameters<ParkedCommand['park']>[1];

function makeContext(monotonicMs: () => number, serving: () => Serving): ConnectionContext {
  return {
    batches: { requestTurn: () => {} },
    clock: { monotonicMs },
    engine: { serving },
    parking: { park: () => true },
    settings: () => ({ promiseMilliseconds: promiseMs }),
    time: { runWoken: (_: number, task: () => void) => task() },
    totals: { sum: () => 0 },
  } as unknown as ConnectionContext;
}

/** Lets a write wait for a shard that it never gets. Returns its error, and how long it has waited. */
function waitBehindBatch(
  servingAt: (waitedMs: number) => Serving,
  { stallMs = 0, retry }: Delays = {},
) {
  const startMs = 1;
  let nowMs = startMs;
  let error: string | undefined;
  const context = makeContext(
    () => nowMs,
    () => servingAt(nowMs - startMs),
  );
  const command: ParkedCommand = new ParkedCommand(context, {
    heldBytes: 0,
    parkedCommand: new Uint8Array(0),
    retryParked: () => {
      nowMs += retry?.turnMs ?? 0;
      command.park(0, retry?.reason ?? ParkReason.Frozen);
    },
    replaceParked: () => false,
    fail: (text) => expect.fail(text),
    client: { hasLeft: false },
    refuseParked: (text) => {
      error = text?.split(' ')[0];
    },
  });
  command.park(0, ParkReason.Frozen);
  if (retry !== undefined) {
    nowMs += usualMs / 2;
    command.wake();
  }
  while (error === undefined) {
    nowMs = Math.max(nowMs, command.parkedUntilMs) + stallMs;
    if (command.hasMoreTime()) command.wake();
    else command.giveUp();
  }
  return { error, waitedMs: nowMs - startMs };
}

describe('a write behind a slow batch', () => {
  it('gets its shard, even if each batch ends in a turn without time for clients', () => {
    let nowMs = 1;
    const clock = { monotonicMs: () => nowMs };
    const time = new ClientTime({ clock, turn: new Turn() });
    let hasRun = false;
    const command = new ParkedCommand(
      { ...makeContext(clock.monotonicMs, isolated), time },
      {
        heldBytes: 0,
        parkedCommand: new Uint8Array(0),
        retryParked: () => {
          hasRun = !time.isOver;
        },
        replaceParked: () => false,
        fail: (text) => expect.fail(text),
        client: { hasLeft: false },
        refuseParked: () => undefined,
      },
    );
    expect(time.isOver).to.equal(false);
    for (const runs of [false, true]) {
      command.park(0, ParkReason.Frozen);
      nowMs += serverLimits.overdueMs / 2;
      command.wake();
      expect(hasRun).to.equal(runs);
    }
  });

  it('waits longer while the leader gets new promises', () => {
    const outcome = waitBehindBatch((ms) => ({ ...leader, readUntilMs: ms + promiseMs }));
    expect(outcome).to.deep.equal({
      error: 'TRYAGAIN',
      waitedMs: serverLimits.slowShardPatienceMs,
    });
  });

  it('waits longer if the promises arrive late, or the leader hands over', () => {
    const late = waitBehindBatch((ms) => ({ ...leader, readUntilMs: ms - 100 }));
    expect(late.waitedMs).to.equal(serverLimits.slowShardPatienceMs);
    const handing = waitBehindBatch((ms) => ({
      ...leader,
      writable: false,
      readUntilMs: ms + 100,
    }));
    expect(handing.waitedMs).to.be.at.least(serverLimits.slowShardPatienceMs);
  });

  it('is refused soon if the leader is isolated', () => {
    expect(waitBehindBatch(isolated)).to.deep.equal({ error: 'TRYAGAIN', waitedMs: usualMs });
  });

  it('waits longer if its thread is stalled, but not for ever', () => {
    const { waitedMs } = waitBehindBatch(isolated, { stallMs: usualMs });
    expect(waitedMs).to.equal(serverLimits.slowShardPatienceMs);
  });

  it('does not count the time in which it waits for other clients', () => {
    const retry = { turnMs: 1_500, reason: ParkReason.Frozen };
    expect(waitBehindBatch(isolated, { retry }).waitedMs).to.equal(usualMs + retry.turnMs);
  });

  it('has its whole patience for a hand-over that follows', () => {
    const retry = { turnMs: 0, reason: ParkReason.NotServing };
    const outcome = waitBehindBatch(isolated, { retry });
    expect(outcome).to.deep.equal({ error: 'CLUSTERDOWN', waitedMs: 1.5 * usualMs });
  });
});

describe('a command that finds a batch in flight', () => {
  it('requests a turn for its thread if it has waited long', () => {
    const requested: number[] = [];
    let nowMs = 1;
    const context = makeContext(() => nowMs, isolated);
    context.batches.requestTurn = (shard) => void requested.push(shard);
    const command = new ParkedCommand(context, {} as ParkedOwner);
    command.park(5, ParkReason.Frozen);
    expect(requested).to.deep.equal([]);
    nowMs += serverLimits.overtakenMs;
    command.park(5, ParkReason.Frozen);
    expect(requested).to.deep.equal([5]);
  });
});
