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
    waiting,
    events,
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

describe('CLIENT UNBLOCK during an attempt', () => {
  const beginAttempt = ({ clients, waiting }: ReturnType<typeof makeWaiters>): WaitingClient => {
    const client = clients[0] ?? expect.fail('no client');
    client.retry = () => {};
    waiting.retry(client);
    return client;
  };

  it('ends the waiting once, after the attempt has found nothing', async () => {
    using waiters = makeWaiters();
    const { waiting, events } = waiters;
    const client = beginAttempt(waiters);
    const results = [waiting.unblock(client, undefined), waiting.unblock(client, undefined)];
    waiting.wait(client);
    expect(events).to.deep.equal([]);
    expect(await Promise.all(results)).to.deep.equal([true, false]);
    expect(events).to.deep.equal(['end a']);
  });

  it('ends neither a command that has found an element, nor the next one', async () => {
    using waiters = makeWaiters();
    const { waiting, events } = waiters;
    const client = beginAttempt(waiters);
    const result = waiting.unblock(client, undefined);
    waiting.remove(client);
    waiting.wait(client);
    expect(await result).to.equal(false);
    expect(events).to.deep.equal([]);
  });
});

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
