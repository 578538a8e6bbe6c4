import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Connection } from './api-server-connection.ts';
import { sendRequest } from './api-server-request.ts';
import { BoundedJson } from './bounded-json.ts';
import { ManualScheduler } from './testing/manual-scheduler.ts';

describe('long answers of the API server', function () {
  this.timeout(30_000);

  it('let a short answer overtake them, such as the Lease of the operator', async () => {
    const secret = JSON.stringify({ data: 'a'.repeat(500_000) });
    await using server = createServer(({ url }, response) =>
      response.end(url === '/secret' ? secret : '{}'),
    ).listen(0, '127.0.0.1');
    await once(server, 'listening');
    const connection = {
      server: new URL(`http://127.0.0.1:${(server.address() as AddressInfo).port}`),
      access: async () => ({ headers: {}, agent: new Agent() }),
    } as Connection;
    const ended: string[] = [];
    const read = async (path: string): Promise<void> => {
      const parser = new BoundedJson('whole', { bytesMax: 2 ** 20 });
      const request = { method: 'GET', path, parser, timeoutMs: 1000 } as const;
      await sendRequest(connection, new ManualScheduler(), request);
      ended.push(path);
    };
    const secrets = Array.from({ length: 32 }, () => read('/secret'));
    await Promise.race(secrets);
    await Promise.all([read('/lease'), ...secrets]);
    expect(ended.indexOf('/lease')).to.be.below(16);
  });
});
