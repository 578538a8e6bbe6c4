import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { ClientTime } from '../runtime/client-time.ts';
import { withClient } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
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
