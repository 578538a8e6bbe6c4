import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RedisConnection } from './redis-connection.ts';

describe('a connection to Redis', () => {
  it('wakes all callers that wait for its replies', async () => {
    await using server = createServer((socket) => socket.once('data', () => socket.end('+OK\r\n')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using connection = await RedisConnection.open({ host: '127.0.0.1', port }, options);
    const replies: unknown[] = [];
    connection.send(['PING'], (reply) => replies.push(String(reply)));
    await Promise.all([connection.settled(), connection.settled(), connection.settled()]);
    expect(replies).to.deep.equal(['OK']);
  });
});
