import dns from 'node:dns';
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { TestPeer } from './testing/test-peer.ts';

describe('peers with a slow DNS', () => {
  const { lookup } = dns;
  afterEach(() => {
    dns.lookup = lookup;
  });

  it('connect although each lookup outlasts its attempt, and queue no further lookups', async () => {
    using dialer = new TestPeer('demo-0', 'a', { promiseMs: 200 });
    using listener = new TestPeer('demo-1', 'b', { promiseMs: 200 });
    const { host, port } = await listener.listen();
    let running = 0;
    let runningMax = 0;
    Reflect.set(dns, 'lookup', async (_: string, options: dns.LookupOptions, done: () => void) => {
      runningMax = Math.max(runningMax, ++running);
      await wait(1100, undefined, { ref: false });
      running--;
      lookup(host, options, done);
    });
    dialer.peers.setAddresses(new Map([['demo-1', { host: 'demo-1.invalid', port }]]));
    while (dialer.peers.connectionTo('demo-1') === undefined && runningMax < 2) await wait(10);
    expect(runningMax).to.equal(1);
  });
});
