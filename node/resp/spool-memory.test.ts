import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeStatistics, ProcessStatistics } from '../runtime/statistics.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { InputSpool } from './input-spool.ts';
import { inputLimits } from './limits.ts';
import { SpoolMemory } from './spool-memory.ts';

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

describe('spools that grow at the same time', () => {
  const { spoolBlockBytes, spoolShareMax, spoolReserveShare } = inputLimits;
  const budget = 256 * 2 ** 20;
  const block = new Uint8Array(spoolBlockBytes);

  for (const { name, threads, dataBytes, share } of [
    { name: 'in several threads', threads: 4, dataBytes: 0, share: spoolShareMax },
    { name: 'on a full node', threads: 1, dataBytes: budget, share: spoolReserveShare },
  ]) {
    it(`get half of the room, one after the other, ${name}`, async () => {
      await using served = await serveResp({ budgetBytes: budget });
      const { engine } = served;
      const totals = new ProcessStatistics(makeStatistics(threads), threads);
      const before = engine.memoryStatistics();
      engine.memoryStatistics = () => ({
        ...before,
        budget,
        used: dataBytes + totals.sum('spooledBytes'),
      });
      const spools = new Set<InputSpool>();
      for (const statistics of totals.rows) {
        const memory = new SpoolMemory({ engine, totals, statistics });
        const openSpool = () => new InputSpool(memory, { destroy: () => expect.fail('cut off') });
        // The oldest one waits behind BLPOP.
        openSpool().appendChunk(block);
        for (let count = 0; count < 4; count++) spools.add(openSpool());
      }
      while (spools.size > 0) {
        const grown = [...spools].filter((spool) => spool.appendChunk(block));
        expect(grown.length, 'spools that can grow').to.be.above(0);
        for (const spool of grown) {
          if (spool.length + spoolBlockBytes <= (share * budget) / 2) continue;
          spool.free();
          spools.delete(spool);
        }
      }
    });
  }
});
