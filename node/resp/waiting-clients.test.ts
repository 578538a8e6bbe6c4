import { setTimeout as delay } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import { serverLimits } from '../runtime/limits.ts';
import { type WaitingClient, WaitingClients } from './waiting-clients.ts';

const { elementCheckMs, elementRetryMs, longRetryBytesMax } = serverLimits;

describe('clients that wait for elements', () => {
  it('repeat long commands in turns, and short ones at once', async () => {
    let nowMs = 0;
    let isBusy = false;
    const waiting = new WaitingClients({
      engine: makeHarness().engine,
      clock: { nowMs: () => nowMs, monotonicMs: () => nowMs },
      time: { runLater: (task) => isBusy || task() },
      statistics: { set: () => {} },
    });
    const retried: number[] = [];
    using stack = new DisposableStack();
    const clients = [...Array(4).fill(longRetryBytesMax), 20].map((commandBytes, index) => {
      const client: WaitingClient = {
        ...{ slot: 0, seen: 0, untilMs: Number.POSITIVE_INFINITY, commandBytes, end: () => {} },
        retry: () => {
          retried.push(index);
          waiting.wait(client);
        },
      };
      waiting.wait(client);
      return stack.adopt(client, () => waiting.remove(client));
    });
    const nextRetries = async (): Promise<number[]> => {
      nowMs += elementRetryMs;
      while (retried.length === 0) await delay(elementCheckMs);
      return retried.splice(0);
    };
    expect(await nextRetries()).to.deep.equal([0, 4]);
    waiting.remove(clients[2] as WaitingClient);
    for (const long of [1, 3, 0]) expect(await nextRetries()).to.deep.equal([long, 4]);
    isBusy = true;
    expect(await nextRetries()).to.deep.equal([1, 4]);
    expect(await nextRetries()).to.deep.equal([4]);
  });
});
