import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RedisConnection } from './redis-connection.ts';

describe('a connection to Redis', () => {
  it('stops to wait for the reply to its login', async () => {
    const stop = new AbortController();
    await using server = createServer((socket) => socket.once('data', () => stop.abort('enough')));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const address = { host: '127.0.0.1', port, login: { user: 'app', password: 'secret' } };
    const opening = RedisConnection.open(address, { timeoutMs: 60_000, signal: stop.signal });
    expect(await opening.catch(String)).to.equal('enough');
  });

  for (const reply of [
    "ERR unknown command 'AUTH', with args beginning with: 'app' 'a-long-sec'",
    'WRONGPASS a-long-secret is not the password',
  ]) {
    it(`hides its password in the reply ${reply}`, async () => {
      await using server = createServer((socket) =>
        socket.once('data', () => socket.end(`-${reply}\r\n`)),
      );
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const { port } = server.address() as AddressInfo;
      const login = { user: 'app', password: 'a-long-secret' };
      const options = { timeoutMs: 10_000, signal: new AbortController().signal };
      const opening = RedisConnection.open({ host: '127.0.0.1', port, login }, options);
      const failure = await opening.catch(String);
      expect(failure).to.include(`refuses the login: ${reply.slice(0, 9)}`);
      expect(failure).not.to.include('a-long');
    });
  }

  it('fails if the server sends more replies than it has got commands', async () => {
    await using server = createServer((socket) =>
      socket.on('error', () => {}).on('data', () => socket.write('+OK\r\n+OK\r\n')),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using connection = await RedisConnection.open({ host: '127.0.0.1', port }, options);
    expect(await connection.call('PING')).to.equal('OK');
    expect(await connection.call('PING').catch(String)).to.contain('a reply without a command');
  });

  it('reports the error with which a server refuses it before the first command', async () => {
    await using server = createServer((socket) =>
      socket.on('error', () => {}).write('-ERR max number of clients reached\r\n'),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const closed = once(server, 'connection').then(([socket]) => once(socket.resume(), 'close'));
    const { port } = server.address() as AddressInfo;
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using connection = await RedisConnection.open({ host: '127.0.0.1', port }, options);
    await closed;
    const failure = await connection.call('PING').catch(String);
    expect(failure).to.contain('broke: ERR max number of clients reached');
  });

  it('refuses a reply that announces gigabytes', async () => {
    await using server = createServer((socket) =>
      socket.once('data', () => socket.end('$9999999999\r\n')),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using connection = await RedisConnection.open({ host: '127.0.0.1', port }, options);
    const failure = await connection.call('DUMP', 'long').catch(String);
    expect(failure).to.include('broke: a reply has more than 1024 MiB');
  });

  it('refuses an endless line', async () => {
    const line = '+'.repeat(2 ** 21);
    await using server = createServer((socket) =>
      socket.on('error', () => undefined).once('data', () => socket.end(line)),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { port } = server.address() as AddressInfo;
    const options = { timeoutMs: 10_000, signal: new AbortController().signal };
    await using connection = await RedisConnection.open({ host: '127.0.0.1', port }, options);
    expect(await connection.call('PING').catch(String)).to.contain('a line is longer');
  });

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
