import { once } from 'node:events';
import { connect as connectPlain } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect, type TLSSocket } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { accessLimits } from '../access/limits.ts';
import { UserReader } from '../access/read-users.ts';
import { serverLimits } from '../runtime/limits.ts';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { encode } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { inputMeter } from '../sockets/traffic-meters.ts';

const authority = makeAuthority();
const ca = authority.certificate;
const certificates = { ...authority.issue('node'), authorities: ca, clients: 'None' } as const;
const { table: users } = new UserReader().read(
  { users: '', password: 'secret', passwordsDirectory: undefined },
  new Map(),
);

/** Sends each byte in its own record, and all records at once. Returns the replies until the connection closes. */
async function sendByteRecords(text: string): Promise<string> {
  await using served = await serveResp({ certificates, users });
  const plain = connectPlain(served.port, '127.0.0.1');
  const wire = new Duplex({
    read: () => undefined,
    write(record: Buffer, _, done) {
      plain.write(record);
      done();
    },
  });
  plain.on('data', (bytes) => wire.push(bytes)).on('error', () => undefined);
  plain.on('close', () => wire.push(null));
  const secure = connect({ socket: wire, host: '127.0.0.1', ca });
  await once(secure, 'secureConnect');
  plain.cork();
  for (const byte of text) {
    await new Promise((resolve) => {
      secure.write(byte, resolve);
    });
  }
  plain.uncork();
  return (await secure.toArray()).join('');
}

describe('many short TLS records', () => {
  const commands = `GET ${'k'.repeat(4 * accessLimits.strangerRecordsMax)}\r\nQUIT\r\n`;

  it('end the connection of a stranger', async () => {
    expect(await sendByteRecords(commands)).to.equal('');
  });

  it('are accepted behind a login', async () => {
    expect(await sendByteRecords(`AUTH secret\r\n${commands}`)).to.equal('+OK\r\n$-1\r\n+OK\r\n');
  });
});

describe('input that waits in TLS connections', () => {
  const surplus = 8;

  /** Opens more connections than may keep input without a login. Each sends `text` at once. */
  async function sendFromMany(
    port: number,
    text: string,
    count = accessLimits.backloggedStrangersMax + surplus,
  ): Promise<TLSSocket[]> {
    const sockets: TLSSocket[] = [];
    while (sockets.length < count) {
      const socket = connect({ port, host: '127.0.0.1', ca });
      await once(socket, 'secureConnect');
      socket.on('error', () => undefined).write(text);
      sockets.push(socket);
    }
    return sockets;
  }

  for (const command of ['HELLO', 'QUIT']) {
    it(`remains only for a few strangers that repeat ${command}`, async () => {
      // On a slow machine, the first connections would otherwise end before the last ones begin.
      const times = { ...serverLimits, lingerMs: 60_000 };
      await using served = await serveResp({ certificates, users, times });
      const sockets = await sendFromMany(served.port, `${command}\r\n`.repeat(40_000));
      const user = connect({ port: served.port, host: '127.0.0.1', ca });
      user.write('AUTH secret\r\nINFO stats\r\nQUIT\r\n');
      const info = (await user.toArray()).join('');
      for (const socket of sockets) socket.destroy();
      expect(info).to.contain(`rejected_connections:${surplus}\r\n`);
    });
  }

  for (const login of ['AUTH secret', 'HELLO 3 AUTH default secret']) {
    it(`remains for many users that send it together behind ${login}`, async () => {
      await using served = await serveResp({ certificates, users });
      const sockets = await sendFromMany(served.port, '', 2 * accessLimits.backloggedStrangersMax);
      const reads = `GET ${'k'.repeat(100)}\r\n`.repeat(500);
      for (const socket of sockets) socket.write(`${encode(login.split(' '))}${reads}QUIT\r\n`);
      await Promise.allSettled(sockets.map((socket) => socket.toArray()));
      expect(served.statistics.sum('connectionsRefused')).to.equal(0);
    });
  }

  it('remains for all users', async () => {
    await using served = await serveResp({ certificates, users });
    const reads = `GET ${'k'.repeat(1000)}\r\n`.repeat(200);
    const sockets = await sendFromMany(
      served.port,
      `${encode(['AUTH', 'secret'])}BLPOP a 1\r\n${reads}QUIT\r\n`,
    );
    for (const socket of sockets) {
      const replies = (await socket.toArray()).join('');
      expect(replies).to.equal(`+OK\r\n*-1\r\n${'$-1\r\n'.repeat(200)}+OK\r\n`);
    }
  });
});

describe('the input of a stranger after QUIT', () => {
  it('is not read, and the reply still arrives', async () => {
    await using served = await serveResp({ certificates, users });
    const socket = connect({ port: served.port, host: '127.0.0.1', ca });
    await once(socket, 'secureConnect');
    let checks = 0;
    inputMeter.onMuchTraffic = () => checks++;
    socket.on('error', () => undefined).write(`QUIT\r\n${'x'.repeat(2 ** 23)}`);
    const [reply] = await once(socket, 'data');
    for (let left = 500; left > 0; left--) await nextTurn();
    inputMeter.onMuchTraffic = undefined;
    socket.destroy();
    expect(String(reply)).to.equal('+OK\r\n');
    expect(checks).to.be.at.most(1);
  });
});
