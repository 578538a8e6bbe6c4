import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

/** Waiting commands, and the commands that end them. */
const waiters = [
  ['BLPOP {k}a {k}b 0', 'RPUSH {k}b 1'],
  ['BLMOVE {k}from {k}to LEFT LEFT 0', 'LPUSH {k}from 1'],
  ['BLMPOP 0 1 {k}renamed LEFT', 'RENAME {k}to {k}renamed'],
  ['BZPOPMIN {k}z 0', 'ZADD {k}z 1 one'],
  ['XREAD BLOCK 0 STREAMS {k}s $', 'XADD {k}s * f v'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS {k}t >', 'XADD {k}t * f v'],
] as const;

/** Node 0 leads the only shard. The clocks are stopped, so no command runs again only because time has passed. */
async function serveTwoNodes(database: string) {
  const stack = new AsyncDisposableStack();
  const served = stack.use(await serveAny(2, { shards: 1 }));
  for (const { services } of served.routers) {
    const nowMs = services.clock.monotonicMs();
    services.clock.monotonicMs = () => nowMs;
  }
  const { statistics } = served.nodes[1] ?? expect.fail('no node');
  const connect = async (node: number): Promise<RawClient> => {
    const client = stack.use(await RawClient.connect(served.ports[node] ?? 0));
    await runCommand(client, 'SELECT', database);
    return client;
  };
  const { arrivalListeners } = served.routers[1] ?? expect.fail('no router');
  const awaitListeners = async (count: number): Promise<void> => {
    while (arrivalListeners.size !== count) await nextTurn();
  };
  return Object.assign(stack, { statistics, connect, awaitListeners });
}

for (const database of ['0', '1']) {
  describe(`a command that waits at a node without a copy, in database ${database}`, () => {
    it('runs again as soon as its own keys get elements', async () => {
      await using nodes = await serveTwoNodes(database);
      const writer = await nodes.connect(0);
      await runCommand(writer, 'XGROUP', 'CREATE', '{k}t', 'g', '$', 'MKSTREAM');
      const clients: RawClient[] = [];
      for (const [command] of waiters) {
        clients.push((await nodes.connect(1)).command(...command.split(' ')));
      }
      while (nodes.statistics.sum('blockedClients') < waiters.length) await nextTurn();

      const attempts = nodes.statistics.sum('forwardedRequests');
      const pushes = 30;
      for (let key = 0; key < pushes; key++) await runCommand(writer, 'RPUSH', `{k}${key}x`, '1');
      // Keys can share a counter.
      expect(nodes.statistics.sum('forwardedRequests') - attempts).to.be.below(pushes / 3);

      for (const [index, [, write]] of waiters.entries()) {
        await runCommand(writer, ...write.split(' '));
        expect(await readReply(clients[index] as RawClient), write).to.be.ok;
      }
      await nodes.awaitListeners(0);
    });

    it('continues to wait if another client gets the element, and misses no later one', async () => {
      await using nodes = await serveTwoNodes(database);
      const writer = await nodes.connect(0);
      const workers = [await nodes.connect(1), await nodes.connect(1), await nodes.connect(1)];
      const replies = workers.map((worker) => runCommand(worker, 'BLPOP', 'jobs', '0'));
      for (let left = workers.length; left > 0; left--) {
        await nodes.awaitListeners(left);
        await runCommand(writer, 'RPUSH', 'jobs', `job${left}`);
      }
      const jobs = (await Promise.all(replies)).map(String).sort();
      expect(jobs).to.deep.equal(['jobs,job1', 'jobs,job2', 'jobs,job3']);
    });

    it('leaves no listener behind if its client goes', async () => {
      await using nodes = await serveTwoNodes(database);
      const client = (await nodes.connect(1)).command('BLPOP', 'jobs', '0');
      await nodes.awaitListeners(1);
      client.socket.resetAndDestroy();
      await nodes.awaitListeners(0);
    });
  });
}
