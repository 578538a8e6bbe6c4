import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RawClient } from './raw-client.ts';
import { serveResp } from './serve-resp.ts';

describe('RawClient', () => {
  it('reports another reply at once, even if it is shorter', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    await client.expect(['PING'], '+PONG\r\n');
    const failure = await client.expect(['PING'], '-ERR a longer reply\r\n').catch(String);
    expect(failure).to.equal('Error: PING: "+PONG\\r\\n" instead of "-ERR a longer reply\\r\\n"');
  });

  it('does not copy all unread bytes for each chunk', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const text = 'a\rb\nc'.repeat(200);
    const concat = mock.method(Buffer, 'concat');
    for (const byte of `${text}\r\nend`) client.socket.emit('data', Buffer.from(byte));
    concat.mock.restore();
    expect(concat.mock.callCount()).to.be.below(20);
    expect([await client.line(), await client.read(3)]).to.deep.equal([text, 'end']);
  });
});
