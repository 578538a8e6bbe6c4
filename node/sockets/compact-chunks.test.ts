import { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { waitingChunksOf } from './compact-chunks.ts';
import { guardTls } from './guard-tls.ts';
import { limits } from './limits.ts';
import { StreamSocket } from './stream-socket.ts';
import { TlsAcceptor } from './tls-acceptor.ts';
import { inputMeter } from './traffic-meters.ts';

const ignore = (): void => {};
const listener = { received: ignore, sent: ignore, ended: ignore, closed: ignore };
const owners: Record<string, (socket: Socket) => void> = {
  'a stream socket': (socket) => new StreamSocket(socket, listener).pause(),
  'a TLS socket': (socket) =>
    guardTls(Object.assign(socket, { disableRenegotiation() {} }) as never),
  'a new connection': (socket) => {
    const certificates = { ...makeAuthority().issue('node'), authorities: undefined };
    const acceptor = new TlsAcceptor({ ...certificates, clients: 'None' });
    acceptor.accept(socket, { onAccepted: ignore, onPlain: ignore, onFailure: ignore });
  },
};

describe('short chunks', () => {
  const input = Buffer.from(Array.from({ length: 60_000 }, (_, index) => index % 251));

  for (const [name, takeOver] of Object.entries(owners)) {
    it(`wait in few buffers of their own in ${name}`, () => {
      for (const lengths of [[1], [3, 2, 1], [1, 9000], [700, 1]]) {
        const socket = new Socket().setMaxListeners(0);
        takeOver(socket);
        const read: Buffer[] = [];
        for (let at = 0, count = 0; at < input.length; count++) {
          const end = at + (lengths[count % lengths.length] ?? 1);
          socket.push(input.subarray(at, end));
          if (count % 5000 === 4999) read.push(socket.read(4200));
          at = end;
        }
        const waiting = waitingChunksOf(socket).filter((chunk) => chunk !== null);
        expect(waiting.length).to.be.within(1, 24);
        expect(waiting.some(({ buffer }) => buffer === input.buffer)).to.equal(false);
        while (socket.readableLength > 0) read.push(socket.read());
        expect(Buffer.concat(read).equals(input)).to.equal(true);
        socket.destroy();
      }
    });
  }

  it('stop the writer of a TLS connection that sends nothing', () => {
    const stuck = Object.assign(new Duplex({ read: ignore, write: ignore }), { encrypted: true });
    const socket = new StreamSocket(stuck as never, listener);
    let writes = 0;
    while (socket.write(Buffer.of(1))) writes++;
    expect(writes).to.equal(limits.secureWritesMax);
  });
});

describe('much input in one turn of the event loop', () => {
  for (const [name, takeOver] of Object.entries(owners)) {
    it(`causes checks of the garbage in ${name}`, () => {
      const socket = new Socket();
      takeOver(socket);
      let checks = 0;
      inputMeter.onMuchTraffic = () => checks++;
      for (let left = 4; left > 0; left--) socket.push(Buffer.alloc(limits.meteredBytes / 2));
      inputMeter.onMuchTraffic = undefined;
      socket.destroy();
      expect(checks).to.equal(2);
    });
  }
});
