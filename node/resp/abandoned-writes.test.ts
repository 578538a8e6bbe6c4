/** A client whose write has timed out closes its connection, and can send a newer write on another one. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { forwardingLimits } from './any/limits.ts';

const writes = {
  command: [['SET', 'k', 'old']],
  script: [['EVAL', 'return redis.call("SET", KEYS[1], "old")', '1', 'k']],
  transaction: [['MULTI'], ['SET', 'k', 'old'], ['EXEC']],
  pipeline: [
    ['SET', '{k}other', 'old'],
    ['SET', 'k', 'old'],
  ],
  'write behind a read': [
    ['EXISTS', 'k'],
    ['SET', 'k', 'old'],
  ],
};
const ways = ['the port direct', 'the port any', 'another node'];

/** The end of a connection, the check and its notice each need a turn of the event loop. */
async function awaitNotice(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await sleep(forwardingLimits.abandonedCheckMs);
}

/** The commands wait for the promises of their leader. Returns their replies, and the first line of a later GET. */
async function readAfterWait(way: number, commands: string[][], leaves: boolean): Promise<string> {
  await using served = await serveAny(2, { settings: { promiseMilliseconds: 60_000 }, shards: 1 });
  const { port, engine, statistics } = served.nodes[0] ?? expect.fail('no node');
  const serving = engine.serving(0);
  if (serving.role !== 'leader') expect.fail('no leader');
  engine.publish(0, { ...serving, writable: false, readUntilMs: 0 });
  await using client = await RawClient.connect([port, ...served.ports][way] ?? 0);
  client.socket.cork();
  for (const words of commands) client.command(...words);
  client.socket.uncork();
  while (statistics.sum('parked') === 0) await nextTurn();
  await sleep(serverLimits.abandonedWriteMs);
  if (leaves) await new Promise<void>((resolve) => client.socket.end(resolve));
  else client.command('QUIT');
  await awaitNotice();
  engine.publish(0, serving);
  const replies = await client.rest();
  await using reader = await RawClient.connect(port);
  return replies + (await reader.command('GET', 'k').line());
}

describe('a write that waits at a new leader', () => {
  for (const node of [0, 1]) {
    it(`also stops if it has waited at node ${node} before, and the leader is only busy`, async () => {
      await using served = await serveAny(2, {
        settings: { promiseMilliseconds: 60_000 },
        shards: 1,
      });
      const { port, services } = served.nodes[0] ?? expect.fail('no node');
      await using client = await RawClient.connect(served.ports[node] ?? 0);
      served.lead(0, undefined);
      client.command('SET', 'k', 'old');
      while (served.nodes[node]?.statistics.sum('repeatedRequests') === 0) await nextTurn();
      const { promise: postponed, resolve } = Promise.withResolvers<void>();
      services.time.isOverAfter = () => {
        resolve();
        return true;
      };
      served.lead(0, 0);
      await postponed;
      await sleep(serverLimits.abandonedWriteMs);
      client.socket.end();
      await awaitNotice();
      services.time.isOverAfter = () => false;
      expect(await client.rest()).to.match(/^-CLUSTERDOWN /);
      await using reader = await RawClient.connect(port);
      await reader.expect(['GET', 'k'], '$-1\r\n');
    });
  }

  it('takes the rest of its pipeline with it if its patience ends', async () => {
    await using served = await serveAny(1, { settings: { promiseMilliseconds: 200 }, shards: 2 });
    const { port, engine } = served.nodes[0] ?? expect.fail('no node');
    const serving = engine.serving(0);
    if (serving.role !== 'leader') expect.fail('no leader');
    engine.publish(0, { ...serving, writable: false, readUntilMs: 0 });
    await using client = await RawClient.connect(port);
    // The first key is in shard 0, and the second one in shard 1.
    client.socket.end('SET b old\r\nSET a old\r\n');
    expect(await client.rest()).to.equal('-CLUSTERDOWN Hash slot not served\r\n');
  });

  for (const [way, name] of ways.entries()) {
    it(`differs from a read, which still gets its reply through ${name}`, async () => {
      expect(await readAfterWait(way, [['EXISTS', 'k']], true)).to.equal(':0\r\n$-1');
    });

    for (const [kind, commands] of Object.entries(writes)) {
      it(`only runs if its client has stayed: a ${kind} through ${name}`, async () => {
        expect(await readAfterWait(way, commands, false)).to.match(/\n\$3$/);
        expect(await readAfterWait(way, commands, true)).to.match(/-CLUSTERDOWN .*\n\$-1$/s);
      });
    }
  }
});
