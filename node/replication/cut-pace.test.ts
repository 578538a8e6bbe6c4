import { ManualScheduler } from '@r-db/kubernetes/testing/manual-scheduler.ts';
import { expect } from 'chai';
import { incarnation } from './core/identity.ts';
import { CutPace, type CutRequest } from './cut-pace.ts';
import { limits } from './limits.ts';

const [one, two] = [incarnation('demo-1/a'), incarnation('demo-2/b')];

describe('CutPace', () => {
  const slotMs = (limits.cutBytes / limits.cutBytesPerSecondMin) * 1_000;
  let scheduler: ManualScheduler;
  let taken: number[];
  let pace: CutPace;
  let busyShare: number;
  const ask = (bytes: number, to: CutRequest['to'] = one): void =>
    pace.schedule({
      to,
      takePart: () => {
        taken.push(scheduler.nowMs());
        pace.hold(to, bytes);
        return bytes;
      },
    });

  beforeEach(() => {
    scheduler = new ManualScheduler();
    taken = [];
    busyShare = 1;
    const bytesMax = limits.cutBytes * 8;
    pace = new CutPace({ scheduler, bytesMax, takeBusyShare: () => busyShare });
  });

  it('takes the parts of many shards one after the other, even after an idle time', async () => {
    await scheduler.advance(10_000);
    const nowMs = scheduler.nowMs();
    for (let shard = 0; shard < 4; shard++) ask(limits.cutBytes);
    expect(taken).to.deep.equal([]);
    await scheduler.advance(10 * slotMs);
    expect(taken).to.have.length(4);
    taken.forEach((tookMs, slot) => {
      expect(tookMs).to.be.closeTo(nowMs + slot * slotMs, 0.001);
    });
  });

  it('never exceeds the rate of the settings, although the thread is idle', async () => {
    busyShare = 0;
    pace.limitRate(limits.cutBytes);
    for (let part = 0; part < 4; part++) {
      ask(limits.cutBytes);
      await scheduler.advance(1_000);
      pace.release(one, limits.cutBytes);
    }
    const [firstMs = 0] = taken;
    expect(taken).to.deep.equal([0, 1, 2, 3].map((second) => firstMs + second * 1_000));
  });

  it('takes small parts at once, because only bytes count', async () => {
    for (let shard = 0; shard < 4; shard++) ask(0);
    await scheduler.advance(0);
    expect(taken).to.deep.equal([0, 0, 0, 0].map(() => scheduler.nowMs()));
  });

  it('continues for replicas while a backup holds a long part', async () => {
    for (let shard = 0; shard < 2; shard++) ask(limits.cutBytes * 100, 'backups');
    await scheduler.advance(60_000);
    expect(taken).to.have.length(1);
    ask(limits.cutBytes);
    await scheduler.advance(slotMs);
    expect(pace.bytes).to.equal(limits.cutBytes * 101);
  });

  it("stops for a replica that doesn't acknowledge, and continues for others", async () => {
    for (let shard = 0; shard < 64; shard++) ask(limits.cutBytes);
    await scheduler.advance(60_000);
    expect(taken).to.have.length(4);
    ask(limits.cutBytes, two);
    await scheduler.advance(slotMs);
    expect(taken).to.have.length(5);
    pace.release(one, limits.cutBytes);
    await scheduler.advance(60_000);
    expect(taken).to.have.length(6);
  });

  it('takes one part of any length, and waits for its acknowledgement', async () => {
    const long = limits.cutBytes * 100;
    for (const to of [one, two, one]) ask(long, to);
    await scheduler.advance(600_000);
    expect(taken).to.have.length(1);
    pace.release(one, long);
    await scheduler.advance(600_000);
    expect(taken).to.have.length(2);
  });

  it('retries a busy shard, and serves the others meanwhile', async () => {
    let busy = true;
    pace.schedule({ to: one, takePart: () => (busy ? undefined : taken.push(-1)) });
    ask(1);
    await scheduler.advance(5);
    expect(taken).to.have.length(1);
    busy = false;
    await scheduler.advance(limits.retryMs);
    expect(taken[1]).to.equal(-1);
  });

  it('sends faster while the thread is idle, and slower again when clients need it', async () => {
    /** Acknowledges each part at once, and returns the bytes per second. */
    const measureRate = async (seconds: number): Promise<number> => {
      const untilMs = scheduler.nowMs() + seconds * 1_000;
      let bytes = 0;
      const next = (): void =>
        pace.schedule({
          to: one,
          takePart: () => {
            bytes += limits.cutBytes;
            if (scheduler.nowMs() < untilMs) next();
            return limits.cutBytes;
          },
        });
      next();
      await scheduler.advance(seconds * 1_000 + 100);
      return bytes / seconds;
    };
    const { cutBytesPerSecondMin: least } = limits;
    expect(await measureRate(2)).to.be.closeTo(least, least / 20);
    busyShare = 0.5;
    expect(await measureRate(1)).to.be.above(least * 8);
    busyShare = 1;
    await measureRate(1);
    expect(await measureRate(1)).to.be.closeTo(least, least / 20);
  });
});
