import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { shardsMax } from '@r-db/proto/limits.ts';
import { formatFigures, parseFigures } from '@r-db/proto/node-figures.ts';
import { acceptQuestion, proofHeader } from '@r-db/proto/operator-questions.ts';
import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { fetchFigures } from './node-client.ts';

const key = Buffer.alloc(32, 'k');
const figures = {
  memoryUsed: 0.5,
  budgetBytes: 2e9,
  cpuCores: 1.5,
  led: [{ shard: 3, keys: 10, bytes: 1000, operationsPerSecond: 7 }],
};
const body = Buffer.from(formatFigures(figures));
const question = { path: '/figures', clusterId: 'b7a1', node: 'demo-0' };

describe('the answer of a node to the operator', () => {
  const servers: Server[] = [];
  afterEach(() => {
    for (const server of servers.splice(0)) {
      server.close();
      server.closeAllConnections();
    }
  });

  async function ask(answer: RequestListener): ReturnType<typeof fetchFigures> {
    const server = createServer(answer).listen({ port: 0, host: '127.0.0.1' });
    servers.push(server);
    await once(server, 'listening');
    const { port } = server.address() as AddressInfo;
    const address = { host: '127.0.0.1', port };
    const node = { address, keys: [key], clusterId: 'b7a1', node: 'demo-0' };
    // This server knows no TLS, like nodes of an older version.
    const answers = [true, false].map((usesTls) => fetchFigures({ ...node, usesTls }, 5_000));
    const [first, second] = await Promise.all(answers);
    expect(first).to.deep.equal(second);
    return first;
  }

  it('is accepted from a node that proves the key', async () => {
    const answer = await ask(({ headers }, response) => {
      const sign = acceptQuestion([key], headers[proofHeader] as string, question);
      response.setHeader(proofHeader, sign?.(body) ?? '').end(body);
    });
    expect(answer).to.deep.equal(figures);
  });

  it('is refused without a proof, or with the proof of another answer', async () => {
    expect(await ask((_, response) => response.end(body))).to.equal(undefined);
    const changed = await ask(({ headers }, response) => {
      const sign = acceptQuestion([key], headers[proofHeader] as string, question);
      response.setHeader(proofHeader, sign?.(Buffer.from('{}')) ?? '').end(body);
    });
    expect(changed).to.equal(undefined);
    const moved = await ask((_, response) => response.writeHead(302, { location: '/' }).end());
    expect(moved).to.equal(undefined);
  });

  it('is refused if it is far longer than any figures', async () => {
    const long = Buffer.concat([body, Buffer.alloc(1024 ** 2, ' ')]);
    const answer = await ask(({ headers }, response) => {
      const sign = acceptQuestion([key], headers[proofHeader] as string, question);
      response.setHeader(proofHeader, sign?.(long) ?? '').end(long);
    });
    expect(answer).to.equal(undefined);
  });

  it('is accepted with the longest figures of all shards', async () => {
    const most = 2 ** 53;
    const shard = { shard: shardsMax, keys: most, bytes: most, operationsPerSecond: 1e-5 / 3 };
    const longest = { ...figures, led: Array(shardsMax).fill(shard) };
    const long = Buffer.from(formatFigures(longest));
    const answer = await ask(({ headers }, response) => {
      const sign = acceptQuestion([key], headers[proofHeader] as string, question);
      response.setHeader(proofHeader, sign?.(long) ?? '').end(long);
    });
    expect(answer).to.deep.equal(longest);
  });

  for (const head of [
    '101 x\r\nconnection: upgrade\r\nupgrade: x',
    '100 x',
    '200 x\r\ncontent-length: 9',
  ]) {
    it(`is missing if the connection ends after the status ${head.slice(0, 3)}`, async () => {
      expect(await ask(({ socket }) => socket.end(`HTTP/1.1 ${head}\r\n\r\n`))).to.equal(undefined);
    });
  }

  it('is refused if its format is invalid', () => {
    expect(parseFigures(body.toString())).to.deep.equal(figures);
    for (const text of [
      '',
      '[]',
      '{}',
      '{"memoryUsed":-1,"led":[]}',
      '{"memoryUsed":1,"led":[3]}',
      '{"memoryUsed":1,"led":[],"cpuCores":"1"}',
      '{"memoryUsed":1e999,"led":[]}',
      '{"memoryUsed":1,"led":[{"shard":0,"keys":1,"bytes":1e308}]}',
    ]) {
      expect(parseFigures(text)).to.equal(undefined);
    }
  });

  it('is accepted from an older node, which reports less', () => {
    const text = '{"memoryUsed":0.5,"led":[{"shard":3,"keys":10,"bytes":1000}]}';
    expect(parseFigures(text)).to.deep.equal({
      memoryUsed: 0.5,
      led: [{ shard: 3, keys: 10, bytes: 1000, operationsPerSecond: 0 }],
    });
  });
});
