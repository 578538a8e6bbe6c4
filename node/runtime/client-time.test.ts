import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ClientTime } from './client-time.ts';
import { serverLimits } from './limits.ts';
import { Turn } from './turn.ts';

function makeTime(): { time: ClientTime; pass: (ms: number) => void } {
  let nowMs = 1000;
  const time = new ClientTime({ clock: { monotonicMs: () => nowMs }, turn: new Turn() });
  const pass = (ms: number): void => {
    nowMs += ms;
  };
  return { time, pass };
}

const { clientTurnMs, laterTurnMs, laterTurnMsMax, longCommandMs, overdueMs, overtimeMs } =
  serverLimits;

describe('time of clients', () => {
  it('ends when it is used up, and begins again in the next turn', async () => {
    const { time, pass } = makeTime();
    expect(time.isOver).to.equal(false);
    pass(clientTurnMs / 2);
    expect(time.isOver).to.equal(false);
    pass(clientTurnMs / 2);
    expect(time.isOver).to.equal(true);
    await new Promise(setImmediate);
    expect(time.isOver).to.equal(false);
  });

  it('runs as many waiting tasks in a turn as fit, in order, and lets other work run in between', async () => {
    const { time, pass } = makeTime();
    const seen: string[] = [];
    for (const name of ['a', 'b', 'c', 'd', 'e']) {
      void time.nextTurn().then(() => {
        seen.push(name);
        pass(laterTurnMs / 2);
      });
    }
    time.runLater(() => seen.push('f'));
    while (!seen.includes('f')) {
      await new Promise(setImmediate);
      seen.push('|');
    }
    expect(seen.join('').replace(/\|+/g, '|').replace(/^\|/, '')).to.equal('ab|cd|ef|');
  });

  it('grows for waiting tasks while other work makes each turn slow', async () => {
    const { time, pass } = makeTime();
    let usedMs = 0;
    for (let count = 0; count < 100; count++) {
      time.runLater(() => {
        usedMs += longCommandMs;
        pass(longCommandMs);
      });
    }
    const used: number[] = [];
    for (const otherMs of [0, 1_000, 0, 40, 40, 1_000, 1_000, 0]) {
      usedMs = 0;
      pass(otherMs);
      await new Promise(setImmediate);
      used.push(usedMs);
    }
    const [one, share] = [longCommandMs, 40 - serverLimits.slowTurnMs];
    expect(used).to.deep.equal([one, one, one, one, share, share, laterTurnMsMax, one]);
  });

  it('is extended only for overdue commands, and only up to a limit in each turn', async () => {
    const { time, pass } = makeTime();
    pass(overdueMs);
    for (let turn = 0; turn < 2; turn++) {
      expect(time.isOver).to.equal(false);
      pass(clientTurnMs);
      const ran: boolean[] = [];
      for (const sinceMs of [1000 + overdueMs, 1000, 1000, 1000]) {
        time.runWoken(sinceMs, () => {
          ran.push(!time.isOver);
          pass(overtimeMs / 2);
        });
        expect(time.isOverAfter(0)).to.equal(true);
      }
      expect(ran).to.deep.equal([false, true, true, false]);
      await new Promise(setImmediate);
    }
  });

  it('is extended for Redis commands after gRPC calls have used their overtime', () => {
    const { time, pass } = makeTime();
    expect(time.isOver).to.equal(false);
    pass(overdueMs);
    const ran: boolean[] = [];
    const task = (): void => {
      ran.push(!time.isOver);
      pass(overtimeMs);
    };
    for (const protocol of ['grpc', 'grpc', 'resp', 'resp'] as const) {
      time.runWoken(1000, task, protocol);
    }
    expect(ran).to.deep.equal([true, false, true, false]);
  });

  it('gives the next turn to waiting tasks after a long command', async () => {
    const { time, pass } = makeTime();
    const seen: string[] = [];
    time.runLater(() => seen.push('waiting'));
    expect(time.isOver).to.equal(false);
    pass(longCommandMs);
    expect(time.isOver).to.equal(true);
    await new Promise(setImmediate);
    expect(seen).to.deep.equal([]);
    expect(time.isOver).to.equal(true);
    expect(time.isOverAfter(1)).to.equal(true);
    time.runLater(() => seen.push('new'));
    await new Promise(setImmediate);
    expect(seen).to.deep.equal(['waiting', 'new']);
    expect(time.isOver).to.equal(false);
  });

  it('shares the time equally between long commands and the sending of replies', async () => {
    const { time, pass } = makeTime();
    let seen = '';
    const makeTask = (name: string, ms: number) => () => {
      seen += name;
      pass(ms);
    };
    for (let count = 0; count < 3; count++) time.runLater(makeTask('C', 4 * laterTurnMs));
    for (let count = 0; count < 10; count++) time.sendLater(makeTask('s', laterTurnMs));
    for (let turn = 0; turn < 7; turn++) {
      await new Promise(setImmediate);
      seen += '|';
    }
    expect(seen).to.equal('C|ssss|C|ssss|C|s|s|');
  });

  it('runs only one long command in a turn, also behind a sent reply', async () => {
    const { time, pass } = makeTime();
    let commands = 0;
    const runCommand = () => pass(laterTurnMsMax - ++commands);
    for (let count = 0; count < 2; count++) {
      time.runLater(runCommand);
      time.sendLater(runCommand);
    }
    for (let turn = 1; turn <= 4; turn++) {
      await new Promise(setImmediate);
      expect(commands).to.equal(turn);
    }
  });

  it('makes a returning task wait for another turn', async () => {
    const { time } = makeTime();
    const turns: number[] = [];
    let turn = 0;
    const again = () => {
      turns.push(turn);
      if (turns.length < 3) time.runLater(again);
    };
    time.runLater(again);
    for (; turn < 5; turn++) await new Promise(setImmediate);
    expect(new Set(turns).size).to.equal(3);
  });
});
