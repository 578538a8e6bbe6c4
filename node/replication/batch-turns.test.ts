import { once } from 'node:events';
import { mock } from 'node:test';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { BatchTurns } from './batch-turns.ts';
import { limits } from './limits.ts';
import { AwayEnd, HomeEnd, makeThreadLinks, portsOf } from './thread-links.ts';

describe('the turns of data threads', () => {
  let sealed: number[];
  let turns: BatchTurns;
  beforeEach(() => {
    mock.timers.enable({ apis: ['setTimeout'] });
    sealed = [];
    turns = new BatchTurns((shard) => sealed.push(shard));
  });
  afterEach(() => mock.timers.reset());

  it('keep the next batch of one shard open until all requesting threads have written', () => {
    for (const thread of [1, 2]) turns.requestTurn(3, thread);
    for (const shard of [3, 4]) turns.handleCommit(shard);
    for (const shard of [3, 4]) turns.handleGathered(shard, 0);
    turns.handleGathered(3, 1);
    expect(sealed).to.deep.equal([4]);
    turns.handleGathered(3, 2);
    expect(sealed).to.deep.equal([4, 3]);
  });

  it('delay only one batch if the thread writes nothing', () => {
    turns.requestTurn(3, 1);
    turns.handleCommit(3);
    turns.handleGathered(3, 0);
    mock.timers.tick(limits.threadTurnMsMax);
    turns.handleCommit(3);
    turns.handleGathered(3, 0);
    expect(sealed).to.deep.equal([3, 3]);
  });

  it('are requested through the links between threads', async () => {
    const [home, other] = makeThreadLinks(2);
    const [port] = home === undefined ? [] : portsOf(home);
    if (home === undefined || other === undefined || port === undefined) {
      throw new Error('no links');
    }
    using _close = { [Symbol.dispose]: () => port.close() };
    void new HomeEnd(home, turns);
    const away = new AwayEnd(other, { onResolved: () => {}, onAbandoned: () => {} });
    away.requestTurn(0);
    await once(port, 'message');
    turns.handleCommit(0);
    turns.handleGathered(0, 0);
    expect(sealed).to.deep.equal([]);
    away.gathered(0);
    await once(port, 'message');
    expect(sealed).to.deep.equal([0]);
  });
});
