import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readAheadBytes, startLineBytesMax } from './limits.ts';
import { ReplicationLink } from './replication-link.ts';
import { FakeSource } from './testing/fake-source.ts';

function openLink(port: number, silence: { silenceMs?: number } = {}): Promise<ReplicationLink> {
  const options = { timeoutMs: 10_000, signal: new AbortController().signal, ...silence };
  return ReplicationLink.open({ host: '127.0.0.1', port }, options);
}

describe('the link to a live source', () => {
  it('gathers a bounded batch while the cluster applies the last one', async () => {
    const value = 'x'.repeat(1_000);
    const commands = Array.from({ length: 5_000 }, (_, index) => ['SET', `${index}`, value]);
    await using source = await FakeSource.start({
      file: Buffer.alloc(0),
      commands,
      answer: () => undefined,
    });
    await using link = await openLink(Number(new URL(source.url).port));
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

  it('refuses a command that announces gigabytes', async () => {
    await using source = await FakeSource.start({
      ...{ file: Buffer.alloc(0), commands: [], answer: () => undefined },
      junk: '*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9999999999\r\n',
    });
    await using link = await openLink(Number(new URL(source.url).port));
    await link.copyAll(async () => undefined);
    const failure = await link.commands().next().catch(String);
    expect(failure).to.contain('a command of the source has more than 1024 MiB');
  });

  it('gives up if the source stops in the middle of the copy', async () => {
    await using server = createServer((socket) =>
      socket
        .on('error', () => {})
        .on('data', (data) =>
          socket.write(data.includes('PSYNC') ? '+FULLRESYNC a 0\r\n$100\r\nREDIS' : '+OK\r\n'),
        ),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await using link = await openLink((server.address() as AddressInfo).port, { silenceMs: 50 });
    const failure = await link.copyAll((reader) => reader.skip(1_000_000)).catch(String);
    expect(failure).to.contain('has sent nothing for 0.05 s during the copy');
  });

  it('refuses an endless line before the copy', async () => {
    const start = `+FULLRESYNC a 0\r\n${'x'.repeat(startLineBytesMax + 1)}`;
    await using server = createServer((socket) =>
      socket.on('data', (data) =>
        data.includes('PSYNC') ? socket.end(start) : socket.write('+OK\r\n'),
      ),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    await using link = await openLink((server.address() as AddressInfo).port);
    const failure = await link.copyAll(async () => undefined).catch(String);
    expect(failure).to.contain(`a line of more than ${startLineBytesMax} bytes`);
  });
});
