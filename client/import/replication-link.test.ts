import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readAheadBytes } from './limits.ts';
import { ReplicationLink } from './replication-link.ts';
import { FakeSource } from './testing/fake-source.ts';

describe('the link to a live source', () => {
  it('gathers a bounded batch while the cluster applies the last one', async () => {
    const value = 'x'.repeat(1_000);
    const commands = Array.from({ length: 5_000 }, (_, index) => ['SET', `${index}`, value]);
    await using source = await FakeSource.start({
      file: Buffer.alloc(0),
      commands,
      answer: () => undefined,
    });
    const { hostname: host, port } = new URL(source.url);
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using link = await ReplicationLink.open({ host, port: Number(port) }, options);
    await link.copyAll(async () => undefined);
    const batches: string[][] = [];
    for await (const batch of link.commands()) {
      batches.push(batch.map(({ words }) => String(words[1])));
      if (batches.flat().length >= commands.length) break;
      // The time of a commit.
      await wait(100);
    }
    expect(batches.flat()).to.deep.equal(commands.map(([, key]) => key));
    const longestBytes = Math.max(...batches.map(({ length }) => length)) * value.length;
    expect(longestBytes).to.be.within(readAheadBytes / 2, 2 * readAheadBytes);
  }).timeout(30_000);
});
