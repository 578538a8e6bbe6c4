import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import { serverLimits } from '../runtime/limits.ts';
import { type WaitingClient, WaitingClients } from './waiting-clients.ts';

const { elementCheckMs, elementRetryMs, longRetryBytesMax } = serverLimits;

/** The clients `a`, `b` and `c` have long commands. No attempt finds elements. */
function makeWaiters({ untilMs = Number.POSITIVE_INFINITY, isBusy = false } = {}) {
  let nowMs = 0;
  const waiting = new WaitingClients({
    engine: makeHarness().engine,
    clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
    time: { runLater: (task) => isBusy || task() },
    statistics: { set: () => {} },
  });
  const events: string[] = [];
  const clients = ['a', 'b', 'c', 'short'].map((name) => {
    const client: WaitingClient = {
      ...{ slot: 0, seen: 0, untilMs, commandBytes: name === 'short' ? 20 : longRetryBytesMax },
      ...{ command: new Uint8Array(0), database: 0 },
      retry: () => {
        events.push(name);
        waiting.wait(client);
      },
      end: () => {
        events.push(`end ${name}`);
        waiting.remove(client);
      },
    };
    waiting.wait(client);
    return client;
  });
  return {
    clients,
    expectRounds: async (...rounds: readonly string[]): Promise<void> => {
      for (const round of rounds) {
        events.length = 0;
        nowMs += elementRetryMs;
        while (events.length === 0) await delay(elementCheckMs);
        expect(events.join(', ')).to.equal(round);
      }
    },
    [Symbol.dispose]: () => {
      for (const client of clients) waiting.remove(client);
    },
  };
}

describe('long commands that wait for elements', () => {
  it('take turns, and delay no short ones', async () => {
    using waiters = makeWaiters();
    await waiters.expectRounds('a, short');
    waiters.clients[1]?.end();
    await waiters.expectRounds('c, short', 'a, short', 'c, short');
  });

  it('get no turn while earlier attempts wait for the thread', async () => {
    using waiters = makeWaiters({ isBusy: true });
    await waiters.expectRounds('a, short', 'short');
  });

  it('have their turn before they time out', async () => {
    using waiters = makeWaiters({ untilMs: 2 * elementRetryMs });
    await waiters.expectRounds('a, short', 'b, end a, end b, end short', 'c, end c');
  });
});
