import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readBounded, sendRequest } from './pod-request.ts';

const bytesMax = 1_000_000;
const ok = 'HTTP/1.1 200 OK\r\n';

/** Returns the body, or undefined if the answer is refused. The pod never ends the connection. */
async function askPod(answer: string): Promise<string | undefined> {
  await using pod = createServer((socket) => {
    socket.on('error', () => undefined).once('data', () => socket.write(answer));
  }).listen(0, '127.0.0.1');
  await once(pod, 'listening');
  const socket = connect((pod.address() as AddressInfo).port, '127.0.0.1');
  try {
    const response = await sendRequest(socket, { path: '/', signal: new AbortController().signal });
    return (await readBounded(response, bytesMax))?.toString();
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

describe('the answer of a pod', () => {
  it('can have any length up to the bound', async () => {
    for (const body of ['', 'x', '0123456789'.repeat(bytesMax / 10)]) {
      expect(await askPod(`${ok}content-length: ${body.length}\r\n\r\n${body}`)).to.equal(body);
    }
  });

  const valid = `${ok}content-length: 1\r\n\r\nx`;
  for (const [name, answer] of Object.entries({
    'many interim responses': 'HTTP/1.1 102\r\n\r\n'.repeat(20_000) + valid,
    'many empty lines': '\r\n'.repeat(200_000) + valid,
    'a body in chunks': `${ok}transfer-encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n`,
    'no length': `${ok}\r\nx`,
    'a length above the bound': `${ok}content-length: ${bytesMax + 1}\r\n\r\nx`,
  })) {
    it(`is refused at once with ${name}`, async () => {
      expect(await askPod(answer)).to.equal(undefined);
    }).timeout(5_000);
  }
});
