import { expect } from 'chai';
import { describe, it } from 'mocha';
import { systemClock } from '../runtime/clock.ts';
import { expectReplies, readReply, runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { ClientPause } from './client-pause.ts';

const hour = '3600000';

describe('CLIENT PAUSE', () => {
  it('refuses as Redis does', () =>
    expectReplies([
      ['CLIENT PAUSE', "-ERR wrong number of arguments for 'client|pause' command\r\n"],
      ['CLIENT PAUSE x', '-ERR timeout is not an integer or out of range\r\n'],
      ['CLIENT PAUSE -1', '-ERR timeout is negative\r\n'],
      ['CLIENT PAUSE 1 FOO', '-ERR CLIENT PAUSE mode must be WRITE or ALL\r\n'],
      ['CLIENT UNPAUSE', '+OK\r\n'],
    ]));

  it('releases a connection that closes while it waits', () => {
    const pause = new ClientPause(systemClock());
    const closed = new AbortController();
    pause.wait(() => expect.fail('the pause has kept the connection'), closed.signal);
    closed.abort();
    pause.end();
  });

  it('lets writes wait until UNPAUSE, on both ports and all threads', async () => {
    await using direct = await serveResp({ threads: 2 });
    await using any = await serveAny(1);
    for (const port of [direct.port, any.ports[0] ?? 0]) {
      await using admin = await RawClient.connect(port);
      await using old = await RawClient.connect(port);
      await runCommand(old, 'PING');
      await admin.expect(['CLIENT', 'PAUSE', hour, 'WRITE'], '+OK\r\n');
      await using young = await RawClient.connect(port);
      for (const client of [old, young]) {
        client.command('GET', 'k').command('INCR', 'k').command('GET', 'k');
        expect(await readReply(client)).to.equal(null);
      }
      await admin.expect(['GET', 'k'], '$-1\r\n');
      await admin.expect(['CLIENT', 'UNPAUSE'], '+OK\r\n');
      expect([await readReply(old), await readReply(young)].sort()).to.deep.equal([1, 2]);
    }
  });

  it('covers the clients of all nodes on the port any', async () => {
    await using served = await serveAny(3);
    await using admin = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(served.ports[1] ?? 0);
    await admin.expect(
      ['CLIENT', 'PAUSE', 'x'],
      `-ERR timeout is not an integer or out of range\r\n`,
    );
    await admin.expect(['CLIENT', 'PAUSE', hour, 'WRITE'], '+OK\r\n');
    other.command('GET', 'k').command('INCR', 'k');
    expect(await readReply(other)).to.equal(null);
    await admin.expect(['GET', 'k'], '$-1\r\n');
    await admin.expect(['client', 'unpause'], '+OK\r\n');
    expect(await readReply(other)).to.equal(1);
  });

  it('ends after its time, and lets all commands wait by default', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const startedMs = performance.now();
    client.command('CLIENT', 'PAUSE', '50').command('PING');
    expect(await readReply(client)).to.equal('OK');
    expect(await readReply(client)).to.equal('PONG');
    expect(performance.now() - startedMs).to.be.at.least(49);
  });

  it('does not keep connections that their clients have closed', async () => {
    await using served = await serveResp();
    await using admin = await RawClient.connect(served.port);
    const client = await RawClient.connect(served.port);
    await admin.expect(['CLIENT', 'PAUSE', hour, 'WRITE'], '+OK\r\n');
    client.command('SET', 'k', '1');
    client.socket.destroy();
    while (((await runCommand(admin, 'CLIENT', 'LIST')) as string).split('\n').length > 2);
    await admin.expect(['CLIENT', 'UNPAUSE'], '+OK\r\n');
    await admin.expect(['GET', 'k'], '$-1\r\n');
  });
});
