import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { OneAtATime } from './one-at-a-time.ts';

const stays = (): boolean => false;
const isGone = (): boolean => true;

describe('tasks behind one that takes long', () => {
  it('keep their order, and only a few abandoned ones remain', async () => {
    const queue = new OneAtATime({ isOver: false, nextTurn });
    const first = Promise.withResolvers<void>();
    const failure = queue.run(() => first.promise, stays).catch(String);
    const steps: string[] = [];
    const tasks = ['a', 'b'].map((name) =>
      queue.run(async () => {
        steps.push(name);
        await nextTurn();
        steps.push(name);
      }, stays),
    );
    let abandoned = 1000;
    for (let left = abandoned; left > 0; left--) void queue.run(async () => abandoned--, isGone);
    await nextTurn();
    expect(abandoned).to.be.below(5);
    expect(steps).to.deep.equal([]);

    first.reject('failed');
    await Promise.all(tasks);
    expect(await failure).to.equal('failed');
    expect(steps.join('')).to.equal('aabb');
    expect(await queue.run(async () => abandoned, stays)).to.equal(0);
  });
});
