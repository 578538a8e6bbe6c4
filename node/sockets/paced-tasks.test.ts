import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { limits } from './limits.ts';
import { PacedTasks } from './paced-tasks.ts';

describe('paced tasks', () => {
  it('run in their order, and leave the event loop to others after each slice', async () => {
    let nowMs = 0;
    const tasks = new PacedTasks(() => nowMs);
    const done: number[] = [];
    /** Number of tasks that were done when each turn ended. */
    const turns: number[] = [];
    for (let index = 0; index < 10; index++) {
      tasks.add(
        () => {
          done.push(index);
          process.nextTick(() => {
            nowMs += limits.handshakeSliceMs / 2;
          });
        },
        { address: '' },
      );
    }
    while (done.length < 10) {
      await nextTurn();
      turns.push(done.length);
    }
    expect(done).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
    const steps = turns.map((count, index) => count - (turns[index - 1] ?? 0));
    expect(Math.max(...steps)).to.equal(2);

    tasks.add(() => done.push(10), { address: '' });
    while (done.length < 11) await nextTurn();
  });

  it('wait for new connections, but not for ever', async () => {
    let nowMs = 0;
    const tasks = new PacedTasks(() => nowMs);
    const startsMs: number[] = [];
    const task = (): void => {
      startsMs.push(nowMs);
      nowMs += 10;
    };
    for (const address of ['a', 'b']) tasks.add(task, { address });
    for (; startsMs.length < 2; nowMs++) {
      tasks.yieldToAccepts();
      await nextTurn();
    }
    expect(startsMs).to.deep.equal([0, 10 + 10 * limits.acceptTimeFactor]);
  });
});
