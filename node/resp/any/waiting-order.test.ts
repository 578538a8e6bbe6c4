import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

describe('clients that wait for a list of another node', () => {
  it('get single elements in the order of their arrival', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using clients = new AsyncDisposableStack();
    const writer = clients.use(await RawClient.connect(served.ports[0] ?? 0));
    // No attempt by a timer may overtake the others.
    const clock = served.nodes[1]?.services.clock ?? expect.fail('there is no second node');
    const stoppedMs = clock.monotonicMs();
    const stopped = mock.method(clock, 'monotonicMs', () => stoppedMs);
    clients.defer(() => stopped.mock.restore());
    const waiting: Promise<number>[] = [];
    const untilAllListen = async (): Promise<void> => {
      while (served.routers[1]?.arrivalListeners.size !== waiting.length) await nextTurn();
    };
    for (let index = 0; index < 5; index++) {
      const client = clients.use(await RawClient.connect(served.ports[1] ?? 0));
      waiting.push(runCommand(client, 'BLPOP', 'jobs', '0').then(() => index));
      await untilAllListen();
    }
    for (let index = 0; index < 5; index++) {
      await runCommand(writer, 'RPUSH', 'jobs', 'job');
      expect(await Promise.race(waiting)).to.equal(index);
      await waiting.shift();
      await untilAllListen();
    }
  });
});
