import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { ClientTime } from '../runtime/client-time.ts';
import { withClient } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { TestCommits } from '../server/testing/test-commits.ts';
import { InputAllowance } from './input-allowance.ts';

const { takeBytes } = InputAllowance.prototype;
const { isOverAfter } = ClientTime.prototype;
const busy = '-BUSY too many commands are waiting, try again later\r\n';

/** Resolves at the first refusal. */
function refuseAllInput(): Promise<void> {
  ClientTime.prototype.isOverAfter = () => false;
  return new Promise((resolve) => {
    InputAllowance.prototype.takeBytes = () => {
      resolve();
      return false;
    };
  });
}

describe('a connection whose input has no room', () => {
  afterEach(() => {
    InputAllowance.prototype.takeBytes = takeBytes;
    ClientTime.prototype.isOverAfter = isOverAfter;
  });

  it('gets the reply to a forwarded write before the error', async () => {
    await using served = await serveAny(2, { shards: 2 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    void refuseAllInput();
    expect(await client.send('INCR a\r\nPING\r\n').rest()).to.equal(`:1\r\n${busy}`);
  });

  it('gets a whole long value before the error', () =>
    withClient(async (client) => {
      await client.expect(['SET', 'a', 'x'.repeat(1_000_000)], '+OK\r\n');
      void refuseAllInput();
      const all = await client.send(`GET a\r\n${'PING\r\n'.repeat(200)}`).rest();
      expect(all.replace(/x{1000000}/, 'value')).to.equal(`$1000000\r\nvalue\r\n${busy}`);
    }));

  it('runs its whole pipeline after a slow command of another client', () =>
    withClient(
      async (client, { engine, services: { batches, clock } }) => {
        const commits = new TestCommits({ engine, batches, onBatchOver: () => undefined });
        commits.setReplicated(0, true);
        let nowMs = clock.monotonicMs();
        clock.monotonicMs = engine.readMonotonicMs = () => nowMs;
        const refused = refuseAllInput();
        // The time passes after the intake has read the clock for all chunks.
        ClientTime.prototype.isOverAfter = () => {
          nowMs += 2 * engineLimits.callMsMax;
          return true;
        };
        client.send('INCR a\r\n'.repeat(3));
        await refused;
        commits.seal(0);
        commits.resolve(0, 'committed');
        expect(await client.read(12)).to.equal(':1\r\n:2\r\n:3\r\n');
      },
      { shards: 1 },
    ));

  for (const name of ['MULTI', 'exec', 'RESET']) {
    it(`runs no command behind a skipped ${name}`, () =>
      withClient(async (client) => {
        client.send('*1\r\n');
        await refuseAllInput();
        client.send(`$${name.length}\r\n${name}\r\nINCR a\r\nQUIT\r\n`);
        expect(await client.rest()).to.match(/^-BUSY .*\r\n$/);
      }));
  }
});
