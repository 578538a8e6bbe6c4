import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../server/testing/expect-replies.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';

const leader = {
  role: 'leader',
  epoch: 1,
  generation: 1,
  readUntilMs: Number.POSITIVE_INFINITY,
} as const;

describe('a pipeline behind a long command that waits on a full node', () => {
  for (const count of [1, 20_000]) {
    it(`runs all its ${count} commands in their order`, async () => {
      await using served = await serveAny(1, { shards: 1 });
      const { engine, port } = served.nodes[0] ?? expect.fail('no node');
      await using client = await RawClient.connect(port);
      await using other = await RawClient.connect(port);
      engine.publish(0, { ...leader, writable: false });
      const long = encode(['SET', 'a', 'x'.repeat(300_000)]);
      client.send(long);
      const listClients = async () => String(await runCommand(other, 'CLIENT', 'LIST'));
      while (!(await listClients()).includes(`qbuf=${long.length} `));
      await new Promise<void>((resolve) => {
        engine.allocateBuffer = () => {
          resolve();
          return 0;
        };
        client.send('INCR count\r\n'.repeat(count)).socket.end();
      });
      engine.publish(0, { ...leader, writable: true });
      const counts = Array.from({ length: count }, (_, index) => `:${index + 1}\r\n`);
      expect(await client.rest()).to.equal(`+OK\r\n${counts.join('')}`);
    });
  }
});
