/** A command that waits for elements must take none that its client can't receive. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../server/testing/serve-any.ts';
import type { Served } from '../server/testing/serve-resp.ts';

const firstNode = ({ nodes }: AnyNodes): Served => nodes[0] ?? expect.fail('no node');

async function until(isDone: () => boolean): Promise<void> {
  while (!isDone()) await nextTurn();
}

async function expectKeptElement(port: number): Promise<void> {
  await using other = await RawClient.connect(port);
  await other.expect(['RPUSH', 'k', '1'], ':1\r\n');
  await other.expect(['LPOP', 'k'], '$1\r\n1\r\n');
}

describe('a client that waits for elements', () => {
  for (const name of ['direct', 'any'] as const) {
    const portOf = (served: AnyNodes): number =>
      name === 'any' ? (served.ports[0] ?? 0) : firstNode(served).port;

    it(`is closed if it has left before the waiting began, on the port ${name}`, async () => {
      await using served = await serveAny(1, { shards: 1 });
      await using client = await RawClient.connect(portOf(served));
      const commits = served.commits[0] ?? expect.fail('no node');
      commits.setReplicated(0, true);
      const { services, statistics } = firstNode(served);
      // The clock stops, because the port any refuses a BLPOP that a busy machine has delayed.
      const nowMs = services.clock.monotonicMs();
      Object.assign(services.clock, { monotonicMs: () => nowMs });
      // BLPOP runs after the commit, so the node sees the end of the connection first.
      client.command('SET', 'a', '1').command('WAIT', '0', '0').command('BLPOP', 'k', '0');
      await new Promise<void>((resolve) => client.socket.end(resolve));
      await until(() => statistics.sum('inputBytes') > 0);
      for (let turn = 0; turn < 3; turn++) await nextTurn();
      commits.setReplicated(0, false);
      expect(await client.rest()).to.match(/^\+OK\r\n:\d\r\n$/);
      await expectKeptElement(portOf(served));
    });
  }

  it('is closed when it leaves after an attempt had to wait for a later turn', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const { port, services, statistics } = firstNode(served);
    await using client = await RawClient.connect(port);
    const { time } = services;
    const { isOverAfter } = time;
    time.isOverAfter = () => {
      time.isOverAfter = isOverAfter;
      return true;
    };
    client.command('BLPOP', 'k', '0');
    await until(() => statistics.sum('blockedClients') === 1);
    client.socket.end();
    expect(await client.rest()).to.equal('');
    await expectKeptElement(port);
  });

  it('is like one that waits for replicas, which is also closed then', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const { port, services, statistics } = firstNode(served);
    await using client = await RawClient.connect(port);
    const { time } = services;
    const { isOverAfter } = time;
    time.isOverAfter = () => {
      time.isOverAfter = isOverAfter;
      return true;
    };
    client.command('WAIT', '9', '0');
    await until(() => statistics.sum('inputBytes') > 0);
    for (let turn = 0; turn < 5; turn++) await nextTurn();
    client.socket.end();
    expect(await client.rest()).to.equal('');
  });

  it('is closed when it leaves after it has sent a command during the first attempt', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const { port, statistics } = firstNode(served);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    served.lead(0, undefined);
    client.command('BLPOP', 'k', '0');
    await until(() => statistics.sum('repeatedRequests') > 0);
    const inputBytes = statistics.sum('inputBytes');
    client.command('PING');
    await until(() => statistics.sum('inputBytes') > inputBytes);
    served.lead(0, 0);
    await until(() => statistics.sum('blockedClients') === 1);
    client.socket.end();
    expect(await client.rest()).to.equal('');
    await expectKeptElement(port);
  });

  it("doesn't wait for a leader after it has left", async () => {
    // Other clients wait for ten minutes.
    await using served = await serveAny(1, {
      settings: { promiseMilliseconds: 60_000 },
      shards: 1,
    });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    served.lead(0, undefined);
    client.command('BLPOP', 'k', '0').socket.end();
    expect(await client.rest()).to.match(/^-CLUSTERDOWN /);
    await using flusher = await RawClient.connect(served.ports[0] ?? 0);
    flusher.command('FLUSHDB').socket.end();
    expect(await flusher.rest()).to.match(/^-UNKNOWN some keys may be deleted: CLUSTERDOWN /);
  });

  it('gets an error for each write of a pipeline if it has left, and no shard has a leader', async () => {
    await using served = await serveAny(1, {
      settings: { promiseMilliseconds: 60_000 },
      shards: 1,
    });
    served.lead(0, undefined);
    for (const key of ['k', 'other']) {
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      client.command('INCR', 'k').command('EXPIRE', key, '9').command('GET', 'k').socket.end();
      expect(await client.rest()).to.match(/^(-CLUSTERDOWN .*\r\n){3}$/);
    }
  });

  it('takes no element if it has left while an earlier command waited for a leader', async () => {
    await using served = await serveAny(1, {
      settings: { promiseMilliseconds: 60_000 },
      shards: 1,
    });
    const { port, statistics } = firstNode(served);
    await using other = await RawClient.connect(port);
    await other.expect(['RPUSH', 'k', '1'], ':1\r\n');
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    served.lead(0, undefined);
    client.command('GET', 'a').command('BLPOP', 'k', '0').command('WAIT', '9', '0').socket.end();
    await until(() => statistics.sum('repeatedRequests') > 0);
    await sleep(2 * serverLimits.abandonedWriteMs);
    served.lead(0, 0);
    expect(await client.rest()).to.match(/^\$-1\r\n-ERR the client has closed .*\r\n:\d\r\n$/);
    await other.expect(['LLEN', 'k'], ':1\r\n');
  });

  it('gets the reply to an attempt that runs when its node ends', async () => {
    await using served = await serveAny(1, {
      settings: { promiseMilliseconds: 60_000 },
      shards: 1,
    });
    const { port, servers, services, statistics } = firstNode(served);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(port);
    client.command('BLPOP', 'k', '0');
    await until(() => statistics.sum('blockedClients') === 1);
    const commits = served.commits[0] ?? expect.fail('no node');
    commits.setReplicated(0, true);
    // The next attempt takes the element, and waits for the commit.
    await using pusher = await RawClient.connect(port);
    const { hold } = services.batches;
    let writes = 0;
    services.batches.hold = (holder) => {
      const held = hold.call(services.batches, holder);
      writes += held;
      return held;
    };
    pusher.command('RPUSH', 'k', '1');
    await until(() => writes >= 2);
    void servers[0]?.drain();
    const { monotonicMs } = services.clock;
    const laterMs = (): number => monotonicMs() + serverLimits.drainPatienceMs;
    Object.assign(services.clock, { monotonicMs: laterMs });
    expect(await other.rest()).to.equal('');
    commits.setReplicated(0, false);
    expect(await client.rest()).to.equal('*2\r\n$1\r\nk\r\n$1\r\n1\r\n');
  });
});
