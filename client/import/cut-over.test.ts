import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RedisConnection } from '../redis/redis-connection.ts';
import { CutOver } from './cut-over.ts';
import { pauseMs } from './limits.ts';
import { FakeSource } from './testing/fake-source.ts';

const timeoutMs = 10_000;
const { signal } = new AbortController();

describe('the cut-over from several masters', () => {
  const startSource = () =>
    FakeSource.start({ file: Buffer.alloc(0), commands: [], answer: () => undefined });

  async function pauseOf(cutOver: CutOver, source: FakeSource): Promise<void> {
    const { hostname: host, port } = new URL(source.url);
    const address = { host, port: Number(port) };
    await using connection = await RedisConnection.open(address, { timeoutMs, signal });
    await cutOver.ready();
    await cutOver.pause(address, connection);
  }

  it('waits until all lags are short at the same time, and then has a fresh permit', async () => {
    const one = { host: 'one', port: 1 };
    const other = { host: 'other', port: 1 };
    const steps: string[] = [];
    const cutOver = new CutOver(Promise.resolve(), 2, async () => {
      if (!steps.includes('permit')) cutOver.reportLag(one, { isClose: false });
      steps.push('permit');
    });
    cutOver.reportLag(one, { isClose: false });
    void Promise.race([cutOver.ready(), cutOver.ready()]).then(() => steps.push('pause'));
    cutOver.reportLag(other, { isClose: false });
    for (const master of [one, other, one]) {
      steps.push(master.host);
      cutOver.reportLag(master, { isClose: true });
      await nextTurn();
    }
    expect(steps).to.deep.equal(['one', 'other', 'permit', 'one', 'permit', 'pause']);
  });

  const before = 'run_id:a\r\nrole:master\r\nrdb_changes_since_last_save:5\r\n';
  for (const [event, after, hasHeld] of [
    ['a restart', before.replace(':a', ':b'), false],
    ['a failover', before.replace('master', 'slave'), false],
    ['a write', before.replace('5', '6'), false],
    ['a snapshot', before.replace('5', '0'), true],
  ] as const) {
    it(`is ${hasHeld ? '' : 'not '}confirmed after ${event} during the pause`, async () => {
      let text = before;
      await using source = await FakeSource.start({
        ...{ file: Buffer.alloc(0), commands: [] },
        answer: ([name]) => (name === 'INFO' ? `$${text.length}\r\n${text}\r\n` : undefined),
      });
      const cutOver = new CutOver(Promise.resolve(), 1);
      await pauseOf(cutOver, source);
      text = after;
      expect(await cutOver.renewPauses(timeoutMs)).to.have.length(hasHeld ? 0 : 1);
    });
  }

  it('is not confirmed after the pause has run out', async () => {
    await using source = await startSource();
    const cutOver = new CutOver(Promise.resolve(), 1);
    await pauseOf(cutOver, source);
    const { now } = Date;
    Date.now = () => now() + pauseMs;
    try {
      expect(await cutOver.renewPauses(timeoutMs)).to.have.length(1);
    } finally {
      Date.now = now;
    }
  });

  for (const [refused, last, isEnded] of [
    ['nothing', ['CLIENT KILL ID 7', 'CLIENT UNPAUSE'], true],
    ['KILL', ['CLIENT KILL ID 7', 'CLIENT UNPAUSE'], false],
    ['ID', ['CLIENT UNPAUSE'], false],
  ] as const) {
    it(`prevents or reports the late arrival of a pause, if the source refuses ${refused}`, async () => {
      await using source = await FakeSource.start({
        ...{ file: Buffer.alloc(0), commands: [] },
        answer: ([, name]) => {
          if (name === refused) return '-NOPERM\r\n';
          // The connection breaks before the import has a reply.
          return name === 'PAUSE' ? '?\r\n' : undefined;
        },
      });
      const cutOver = new CutOver(Promise.resolve(), 1);
      expect(await pauseOf(cutOver, source).catch(String)).to.contain('broke');
      expect(await cutOver.endPauses(timeoutMs)).to.have.length(isEnded ? 0 : 1);
      expect(source.received.slice(-last.length)).to.deep.equal(last);
    });
  }

  for (const hasTakenOver of [true, false]) {
    const name = hasTakenOver ? 'lasts the whole time' : 'ends the pause of all if one fails';
    it(`begins when all are ready, and ${name}`, async () => {
      await using one = await startSource();
      await using other = await startSource();
      const cutOver = new CutOver(Promise.resolve(), 2);
      const first = pauseOf(cutOver, one);
      const isEarly = await Promise.race([
        first.then(() => true),
        new Promise((resolve) => setImmediate(resolve, false)),
      ]);
      expect(isEarly).to.equal(false);
      expect(one.received).to.deep.equal([]);
      await Promise.all([first, pauseOf(cutOver, other)]);
      await (hasTakenOver ? cutOver.renewPauses(timeoutMs) : cutOver.endPauses(timeoutMs));
      const pause = ['CLIENT ID', 'CLIENT PAUSE 600000 WRITE', 'INFO'];
      const received = [pause, hasTakenOver ? pause : 'CLIENT UNPAUSE'].flat();
      expect([one.received, other.received]).to.deep.equal([received, received]);
    });
  }
});
