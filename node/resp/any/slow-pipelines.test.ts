/** Pipelines on the port `any` that need so many commits that they outlast the time for a failover. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

const writes = 60;
/** With the longer time, each commit outlasts the patience of the command behind it. */
const cases = [400, 2500].flatMap((commitMs) =>
  ['its leader', 'another node'].map((name, entry) => ({ commitMs, name, entry })),
);

describe('a slow pipeline', () => {
  for (const { commitMs, name, entry } of cases) {
    it(`gets all replies at ${name}, and its first ones early, with commits of ${commitMs} ms`, async () => {
      await using served = await serveAny(2, { shards: 1 });
      await using client = await RawClient.connect(served.ports[entry] ?? 0);
      const commits = served.commits[0] ?? expect.fail('no node');
      let laterMs = 0;
      for (const { services } of served.nodes) {
        const { monotonicMs } = services.clock;
        Object.assign(services.clock, { monotonicMs: () => monotonicMs() + laterMs });
      }
      // Each change of this value fills a batch.
      const length = 2 ** 21;
      await client.expect(['SETRANGE', 'k', `${length - 1}`, 'x'], `:${length}\r\n`);
      commits.setReplicated(0, true);
      const { batches } = (served.nodes[0] ?? expect.fail('no node')).services;
      const hold = batches.hold.bind(batches);
      batches.hold = (holder) => {
        const held = hold(holder);
        if (held > 0) setImmediate(commitSlowly);
        return held;
      };
      function commitSlowly(): void {
        laterMs += commitMs;
        commits.seal(0);
        commits.resolve(0, 'committed');
      }
      client.send(Buffer.concat(Array(writes).fill(encode(['APPEND', 'k', 'x']))));
      expect(await client.line()).to.contain(`:${length + 1}`);
      expect(laterMs).to.be.below((writes * commitMs) / 2);
      for (let count = 2; count <= writes; count++) {
        expect(await client.line()).to.contain(`:${length + count}`);
      }
      expect(laterMs).to.equal(writes * commitMs);
    });
  }
});
