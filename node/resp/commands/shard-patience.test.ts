import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { withClient } from '../../server/testing/expect-replies.ts';
import { ShardPatience } from './shard-patience.ts';

describe('a command that waits for a batch, such as FLUSHALL', () => {
  it('continues before the end of the turn, which seals the next batch', () =>
    withClient(async (_client, { engine, services }) => {
      engine.waitForShard = () => new Promise(() => {});
      const waiting = new ShardPatience(services, 0).wait();
      services.batches.resolve(0, 1, 'committed');
      expect(await Promise.race([waiting, nextTurn('too late')])).to.equal(true);
    }));
});
