import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serveResp } from '../server/testing/serve-resp.ts';
import { InputSpool, SpoolMemory } from './input-spool.ts';

describe('spools whose room is needed for data', () => {
  it('cost the largest one its connection, after some time', async () => {
    const budget = 32 * 2 ** 20;
    await using served = await serveResp({ budgetBytes: budget });
    const { engine, statistics: totals } = served;
    const memory = new SpoolMemory({
      engine,
      totals,
      statistics: totals.rows[0] ?? expect.fail('no thread'),
    });
    const ended: number[] = [];
    for (const share of [1 / 32, 1 / 16]) {
      const destroy = (): void => {
        ended.push(share);
        spool.free();
      };
      const spool = new InputSpool(memory, { destroy });
      expect(spool.reserveBytes(share * budget)).to.equal(true);
    }
    memory.cutOffExcess(100, 30);
    const full = { ...engine.memoryStatistics(), used: budget };
    engine.memoryStatistics = () => full;
    memory.cutOffExcess(130, 30);
    expect(ended).to.deep.equal([]);
    for (const nowMs of [131, 1000]) memory.cutOffExcess(nowMs, 30);
    expect(ended).to.deep.equal([1 / 16]);
  });
});
