import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Connection } from './api-server-connection.ts';
import { sendRequest } from './api-server-request.ts';
import { ManualScheduler } from './testing/manual-scheduler.ts';

describe('a request to the API server', () => {
  it('fails if the answer switches to another protocol', async () => {
    await using server = createServer(({ socket }) =>
      socket.end('HTTP/1.1 101 x\r\nconnection: upgrade\r\nupgrade: x\r\n\r\n'),
    ).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const connection = {
      server: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
      access: async () => ({ headers: {}, agent: new Agent() }),
    } as Connection;
    const answer = sendRequest(connection, new ManualScheduler(), {
      method: 'GET',
      path: '/',
      timeoutMs: 1000,
    });
    expect(await answer.catch((error: unknown) => error)).to.include({ reason: 'Broken' });
  });
});
