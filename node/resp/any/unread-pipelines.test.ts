import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestRouter } from './request-router.ts';

const inputBytes = 2 ** 18;
const roomBytes = (inputBytes * 3) / 8;
/** This is more than the buffers of the kernel hold. */
const valueBytes = 12_000_000;

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await nextTurn();
}

/** The node has 1 MiB for unread replies. The second one leads the only shard. */
async function serveLongValue({ hasReplyRoom = true } = {}) {
  const served = await serveAny(2, { shards: 1, bounds: { inputBytes, outputBytes: 2 ** 21 } });
  served.lead(0, 1);
  const { statistics } = served.nodes[0] as Served;
  // The room for long replies is another bound, which would admit only one reader.
  if (hasReplyRoom) (served.routers[0] as RequestRouter).hold(-4 * valueBytes);
  const client = await RawClient.connect(served.ports[0] ?? 0);
  const clients = [client];
  await client.expect(['SETRANGE', 'a', `${valueBytes - 1}`, 'x'], `:${valueBytes}\r\n`);
  return {
    ...{ served, statistics, client },
    /** Asks for the value, and reads nothing. Each key of the command behind it keeps about 500 bytes. */
    async sendUnread(keyCount: number): Promise<RawClient> {
      const reader = await RawClient.connect(served.ports[0] ?? 0);
      clients.push(reader);
      const keys = Array.from({ length: keyCount }, (_, index) => `${index}`);
      const repeated = statistics.sum('repeatedRequests');
      reader.socket.pause();
      reader.send(Buffer.concat([encode(['GET', 'a']), encode(['EXISTS', 'a', ...keys])]));
      await until(
        () => reader.socket.readableLength > 0 || statistics.sum('repeatedRequests') > repeated,
      );
      return reader;
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const one of clients) await one[Symbol.asyncDispose]();
      await served[Symbol.asyncDispose]();
    },
  };
}

/** Returns the last bytes of both replies. `RawClient` would copy the value for each piece. */
async function readEnd({ socket }: RawClient): Promise<string> {
  let end = '';
  socket.removeAllListeners('data');
  socket.on('data', (bytes: Buffer) => {
    end = (end + bytes.subarray(-7).toString()).slice(-7);
  });
  socket.resume();
  await until(() => /:\d\r\n/.test(end) || !socket.readable);
  return end;
}

describe('commands behind a reply that their client does not read', () => {
  const script = ['EVAL', 'return 7', '1', 'b'];

  it('leave the forwarding room to others, and return to it when they continue', async () => {
    await using node = await serveLongValue();
    const reader = await node.sendUnread(300);
    await node.client.expect(script, ':7\r\n');
    node.served.lead(0, undefined);
    const repeated = node.statistics.sum('repeatedRequests');
    const end = readEnd(reader);
    await until(() => node.statistics.sum('repeatedRequests') > repeated);
    expect(node.statistics.sum('heldLocalBytes')).to.be.at.least(roomBytes);
    node.served.lead(0, 1);
    expect(await end).to.equal('x\r\n:1\r\n');
    expect(node.statistics.sum('heldLocalBytes')).to.be.at.most(2048);
  });

  it('cost the slowest client its connection if they exceed the memory for replies', async () => {
    await using node = await serveLongValue();
    await node.sendUnread(1400);
    const second = await node.sendUnread(1400);
    await node.client.expect(script, ':7\r\n');
    expect(node.statistics.sum('slowConsumers')).to.equal(1);
    expect(await readEnd(second)).to.equal('x\r\n:1\r\n');
    expect(node.statistics.sum('heldLocalBytes')).to.be.at.most(2048);
  });

  it('end with their connection if commands that wait for the memory of that reply fill the room', async () => {
    await using node = await serveLongValue({ hasReplyRoom: false });
    await node.sendUnread(1);
    // The silence of the reader only begins when the buffers of the kernel are full.
    await until(() => node.statistics.sum('unsentBytes') > 0);
    const second = await node.sendUnread(300);
    const { clock } = (node.served.nodes[0] as Served).services;
    const { monotonicMs } = clock;
    clock.monotonicMs = () => monotonicMs() + forwardingLimits.blockingReaderMs;
    await node.client.expect(script, ':7\r\n');
    expect(node.statistics.sum('slowConsumers')).to.equal(1);
    expect(await readEnd(second)).to.equal('x\r\n:1\r\n');
  });

  it('stay unparsed if one of them alone would exceed that memory', async () => {
    await using node = await serveLongValue();
    const reader = await node.sendUnread(3000);
    await node.client.expect(script, ':7\r\n');
    expect(await readEnd(reader)).to.equal('x\r\n:1\r\n');
  });
});

describe('a reply that is longer than the room for all replies', () => {
  it('delays no shorter replies while its client reads it', async () => {
    await using node = await serveLongValue({ hasReplyRoom: false });
    const value = 'v'.repeat(40_000);
    const bulk = `$${value.length}\r\n${value}\r\n`;
    const reader = await node.sendUnread(1);
    await node.client.expect(['MSET', 'b', value, 'c', value], '+OK\r\n');
    await node.client.expect(['GET', 'b'], bulk);
    await node.client.expect(['MGET', 'b', 'c'], `*2\r\n${bulk}${bulk}`);
    await node.client.expect(['GETDEL', 'b'], bulk);
    expect(node.statistics.sum('repeatedRequests')).to.equal(0);
    expect(await readEnd(reader)).to.equal('x\r\n:1\r\n');
  });
});

describe('a long reply that waits behind an unread one of the same pipeline', () => {
  it('delays no shorter replies of other clients', async () => {
    await using served = await serveAny(2, {
      shards: 2,
      bounds: { inputBytes, outputBytes: 2 ** 21 },
    });
    served.lead(0, 0);
    served.lead(1, 1);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using reader = await RawClient.connect(served.ports[0] ?? 0);
    const value = 'v'.repeat(40_000);
    await client.expect(['SET', 'c', value], '+OK\r\n');
    await client.expect(['SETRANGE', 'a', `${valueBytes - 1}`, 'x'], `:${valueBytes}\r\n`);
    await client.expect(['SETRANGE', 'b', '2999999', 'x'], ':3000000\r\n');
    reader.socket.pause();
    // Each leader answers its first command, so `b` arrives before the second `a`.
    const reads = ['a', 'a', 'b'].map((key) => encode(['GET', key]));
    reader.send(Buffer.concat([...reads, encode(['EXISTS', 'a'])]));
    await until(() => reader.socket.readableLength > 0);
    await client.expect(['GET', 'c'], `$${value.length}\r\n${value}\r\n`);
    expect(await readEnd(reader)).to.equal('x\r\n:1\r\n');
  });
});
