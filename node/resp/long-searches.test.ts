import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const { abandonedSearchMs } = serverLimits;

for (const way of ['direct', 'any', 'forwarded']) {
  describe(`KEYS (${way})`, () => {
    afterEach(() => void Object.assign(serverLimits, { abandonedSearchMs }));

    async function serveLeader() {
      const served = await serveAny(2, {
        shards: 1,
        bounds: { inputBytes: 2 ** 17, outputBytes: 2 ** 23 },
      });
      const [leader] = served.nodes;
      if (leader === undefined) throw new Error('no node');
      const port = way === 'direct' ? leader.port : (served.ports[way === 'any' ? 0 : 1] ?? 0);
      return { ...served, engine: leader.engine, port };
    }

    it('ends when its client has gone, so that the next one can run', async () => {
      Object.assign(serverLimits, { abandonedSearchMs: 1 });
      await using served = await serveLeader();
      await using client = await RawClient.connect(served.port);
      await using next = await RawClient.connect(served.port);
      const scan = served.engine.scan.bind(served.engine);
      const begun = Promise.withResolvers<void>();
      // A search with a pattern never ends.
      served.engine.scan = (shard, cursor, options, ...times) => {
        begun.resolve();
        return { ...scan(shard, cursor, options, ...times), cursor: options.match ? 1n : 0n };
      };
      client.command('KEYS', 'a*');
      await begun.promise;
      client.command('PING').socket.end();
      expect(await runCommand(next, 'KEYS', '*')).to.deep.equal([]);
    });

    it('is refused if too many long patterns wait behind another search', async () => {
      await using served = await serveLeader();
      await using stack = new AsyncDisposableStack();
      const scan = served.engine.scan.bind(served.engine);
      served.engine.scan = (...given) => ({ ...scan(...given), cursor: 1n });
      const replies: Promise<string>[] = [];
      for (let count = 0; count < 10; count++) {
        const client = stack.use(await RawClient.connect(served.port));
        replies.push(client.command('KEYS', 'a'.repeat(10_000)).line());
      }
      expect(await Promise.race(replies)).to.match(/^-BUSY the memory for commands that wait/);
      served.engine.scan = scan;
      expect(await Promise.all(replies)).to.include('*0');
      for (const { statistics } of served.nodes) {
        expect(statistics.sum('heldLocalBytes')).to.equal(0);
      }
    });

    it('answers a client that has only closed its side, as nc does', async () => {
      Object.assign(serverLimits, { abandonedSearchMs: 3_600_000 });
      await using served = await serveLeader();
      await using client = await RawClient.connect(served.port);
      client.command('KEYS', '*').socket.end();
      expect(await client.rest()).to.equal('*0\r\n');
    });
  });
}
