import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const uuid = '0f8fad5b-d9cb-469f-a165-70867728950e';
/** Waiting commands, and the commands that end them. */
const waiters = [
  ['BLPOP a b 0', 'RPUSH b 1'],
  [`BLMOVE ${uuid} done LEFT LEFT 0`, `LPUSH ${uuid} 1`],
  ['BLMPOP 0 1 renamed LEFT', 'RENAME done renamed'],
  ['BZPOPMIN z 0', 'ZADD z 1 one'],
  ['XREAD BLOCK 0 STREAMS s $', 'XADD s * f v'],
  ['XREADGROUP GROUP g c BLOCK 0 STREAMS t >', 'XGROUP DESTROY t g'],
] as const;
const pushes = 20;

for (const name of ['any', 'direct']) {
  describe(`waiting commands on the port ${name}`, () => {
    it('run again for their own keys, but not for others of the same slot', async () => {
      await using stack = new AsyncDisposableStack();
      const served = stack.use(await serveAny(1, { shards: 1 }));
      const { engine, clock } = served.routers[0]?.services ?? expect.fail('no router');
      const node = served.nodes[0] ?? expect.fail('no node');
      const connect = async (): Promise<RawClient> => {
        const client = stack.use(
          await RawClient.connect(name === 'any' ? (served.ports[0] ?? 0) : node.port),
        );
        await runCommand(client, 'SELECT', '1');
        return client;
      };
      // Then no command runs again only because time has passed.
      const nowMs = clock.monotonicMs();
      clock.monotonicMs = () => nowMs;
      const writer = await connect();
      await runCommand(writer, 'XGROUP', 'CREATE', 't', 'g', '$', 'MKSTREAM');
      const clients: RawClient[] = [];
      for (const [command] of waiters) {
        clients.push((await connect()).command(...command.split(' ')));
      }
      while (node.statistics.sum('blockedClients') < waiters.length) await pause(1);

      let calls = 0;
      const execute = engine.execute.bind(engine);
      engine.execute = (...given) => {
        calls++;
        return execute(...given);
      };
      for (let key = 0; key < pushes; key++) {
        await runCommand(writer, 'RPUSH', `other${key}`, '1');
        await pause(serverLimits.elementCheckMs);
      }
      // The first arrival repeats each command, and keys can share a counter.
      expect(calls).to.be.within(pushes, pushes + 5 * waiters.length);

      for (const [index, [, write]] of waiters.entries()) {
        await runCommand(writer, ...write.split(' '));
        expect(await readReply(clients[index] as RawClient).catch(String), write).not.to.equal(
          null,
        );
      }
    });
  });
}
