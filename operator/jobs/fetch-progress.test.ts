import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { fetchImportProgress } from './fetch-progress.ts';

/** The pod of an import can run any image of a tenant. */
async function askPod(status: number, body: string): Promise<string | undefined> {
  const head = `HTTP/1.1 ${status} Any\r\ncontent-length: ${body.length}\r\nconnection: close\r\n\r\n`;
  await using pod = createServer((socket) => {
    socket.on('error', () => {}).once('data', () => socket.end(head + body));
  }).listen(0, '127.0.0.1');
  await once(pod, 'listening');
  const { port } = pod.address() as AddressInfo;
  return await fetchImportProgress({ host: '127.0.0.1', port });
}

describe('the question for the progress of an import', () => {
  it('returns a short answer', async () => {
    expect(await askPod(200, '{}')).to.equal('{}');
  });

  it('survives a pod that accepts no connection', async () => {
    expect(await fetchImportProgress({ host: '127.0.0.1', port: 1 })).to.equal(undefined);
  });

  for (const status of [101, 200, 302, 500]) {
    it(`survives a long answer with the status ${status} before the end of the connection`, async () => {
      expect(await askPod(status, 'x'.repeat(70_000))).to.equal(undefined);
    }).timeout(10_000);
  }
});
