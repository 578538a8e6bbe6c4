import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, Socket } from 'node:net';
import { expect } from 'chai';
import type { ByteSocket } from './byte-socket.ts';
import { HandleSocket } from './handle-socket.ts';
import { openSocket, type SocketKind } from './open-socket.ts';
import { StreamSocket } from './stream-socket.ts';

const kinds: readonly (readonly [SocketKind, new (...of: never[]) => ByteSocket])[] = [
  ['fastest', HandleSocket],
  ['stream', StreamSocket],
];

/** Far more than the kernel buffers of both sides can hold. */
const muchBytes = 16 * 1024 * 1024;

/** Records the events of a socket. */
class RecordedEvents {
  readonly events: string[] = [];
  bytes = Buffer.alloc(0);
  error: NodeJS.ErrnoException | undefined;
  readonly socket: ByteSocket;
  /** Called while the socket passes on bytes. */
  onBytes = (): void => {};
  #changed = (): void => {};

  constructor(accepted: Socket, kind: SocketKind) {
    const record = (event: string): void => {
      this.events.push(event);
      this.#changed();
    };
    this.socket = openSocket(
      accepted,
      {
        received: (bytes) => {
          this.bytes = Buffer.concat([this.bytes, bytes]);
          this.onBytes();
          this.#changed();
        },
        sent: () => record('sent'),
        ended: () => record('ended'),
        closed: (error) => {
          this.error = error;
          record('closed');
        },
      },
      kind,
    );
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      await new Promise<void>((resolve) => {
        this.#changed = resolve;
      });
    }
  }

  saw(event: string): Promise<void> {
    return this.until(() => this.events.includes(event));
  }
}

/** Returns a pattern without repeated parts that are close to each other. */
function pattern(bytes: number): Buffer {
  const made = Buffer.alloc(bytes);
  for (let at = 0; at + 4 <= bytes; at += 4) made.writeUInt32LE((at * 2654435761) % 2 ** 32, at);
  return made;
}

async function readAll(socket: Socket): Promise<Buffer> {
  const parts: Buffer[] = [];
  for await (const part of socket) parts.push(part as Buffer);
  return Buffer.concat(parts);
}

for (const [kind, shape] of kinds) {
  describe(`a socket (${kind})`, () => {
    let server: Server;
    const open: { destroy(): void }[] = [];

    before(async () => {
      server = createServer({ pauseOnConnect: true, allowHalfOpen: true });
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
    });
    afterEach(() => {
      for (const socket of open) socket.destroy();
      open.length = 0;
    });
    after(async () => {
      // The server has forgotten every connection: else it would never end.
      server.close();
      await once(server, 'close');
    });

    async function pair(): Promise<{ client: Socket; recorded: RecordedEvents }> {
      const { port } = server.address() as AddressInfo;
      const accepted = once(server, 'connection') as Promise<[Socket]>;
      const client = connect({ port, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
      client.on('error', () => undefined);
      const [socket] = await accepted;
      const recorded = new RecordedEvents(socket, kind);
      open.push(client, recorded.socket);
      return { client, recorded };
    }

    it('has the requested kind', async () => {
      const { recorded } = await pair();
      expect(recorded.socket).to.be.instanceOf(shape);
    });

    it('passes on bytes in order and then the end, and can still answer', async () => {
      const { client, recorded } = await pair();
      const sentBytes = pattern(300_000);
      client.end(sentBytes);
      await recorded.saw('ended');
      expect(recorded.bytes.equals(sentBytes)).to.equal(true);
      expect(recorded.socket.write(Buffer.from('bye'))).to.equal(true);
      recorded.socket.end();
      expect((await readAll(client)).toString()).to.equal('bye');
      await recorded.saw('closed');
      expect(recorded.events).to.deep.equal(['ended', 'closed']);
      expect(recorded.error).to.equal(undefined);
    });

    it('allows the caller to overwrite accepted bytes, and reads the others later', async () => {
      const { client, recorded } = await pair();
      const reused = Buffer.from('first');
      expect(recorded.socket.write(reused)).to.equal(true);
      reused.write('later');
      const much = pattern(muchBytes);
      expect(recorded.socket.write(much)).to.equal(false);
      expect(recorded.socket.write(Buffer.from('last'))).to.equal(false);
      expect(recorded.socket.unsentBytes)
        .to.be.greaterThan(4)
        .and.at.most(muchBytes + 4);
      const read = readAll(client);
      await recorded.saw('sent');
      expect(recorded.socket.unsentBytes).to.equal(0);
      recorded.socket.end();
      const got = await read;
      expect(got.equals(Buffer.concat([Buffer.from('first'), much, Buffer.from('last')]))).to.equal(
        true,
      );
      expect(recorded.events).to.deep.equal(['sent']);
    });

    it('sends waiting bytes before it ends', async () => {
      const { client, recorded } = await pair();
      const much = pattern(muchBytes);
      expect(recorded.socket.write(much)).to.equal(false);
      recorded.socket.end();
      expect((await readAll(client)).equals(much)).to.equal(true);
    });

    it('sends several waiting writes before it ends, and ignores later ones', async () => {
      const much = pattern(muchBytes);
      for (const writesLate of [false, true]) {
        const { client, recorded } = await pair();
        // The second write waits behind the first, and the third begins while the second is sent.
        recorded.socket.write(much);
        recorded.socket.write(much);
        let length = 0;
        for await (const part of client) {
          const before = length;
          length += (part as Buffer).length;
          if (before > muchBytes || length <= muchBytes) continue;
          recorded.socket.write(much);
          recorded.socket.end();
          if (writesLate) expect(recorded.socket.write(much)).to.equal(true);
        }
        expect(length).to.equal(3 * muchBytes);
        await recorded.saw('sent');
      }
    });

    it('reads nothing while it is paused', async () => {
      const { client, recorded } = await pair();
      expect(recorded.socket.isPaused).to.equal(false);
      recorded.socket.pause();
      expect(recorded.socket.isPaused).to.equal(true);
      const other = await pair();
      client.write('one');
      other.client.write('two');
      // Was written later and read: the first would have been, too.
      await other.recorded.until(() => other.recorded.bytes.length === 3);
      expect(recorded.bytes.length).to.equal(0);
      recorded.socket.resume();
      await recorded.until(() => recorded.bytes.length === 3);
      expect(recorded.bytes.toString()).to.equal('one');
    });

    it('is closed once after `destroy` has returned, and then accepts no bytes', async () => {
      const { client, recorded } = await pair();
      recorded.socket.write(pattern(muchBytes));
      recorded.socket.destroy();
      expect(recorded.events).to.deep.equal([]);
      recorded.socket.destroy();
      expect(recorded.socket.destroyed).to.equal(true);
      expect(recorded.socket.write(Buffer.from('x'))).to.equal(true);
      recorded.socket.pause();
      recorded.socket.resume();
      recorded.socket.end();
      await Promise.all([recorded.saw('closed'), once(client.resume(), 'end')]);
      expect(recorded.events).to.deep.equal(['closed']);
      expect(recorded.error).to.equal(undefined);
    });

    it('is closed with the error of the operating system when the peer resets it', async () => {
      const { client, recorded } = await pair();
      client.write('x');
      await recorded.until(() => recorded.bytes.length === 1);
      client.resetAndDestroy();
      await recorded.saw('closed');
      expect(recorded.error?.code).to.equal('ECONNRESET');
    });

    it('can be destroyed by its own listener', async () => {
      const { client, recorded } = await pair();
      recorded.onBytes = () => recorded.socket.destroy();
      client.write('x');
      await recorded.saw('closed');
      expect(recorded.events).to.deep.equal(['closed']);
    });

    it('separates its bytes from those of other sockets', async () => {
      const pairs: Awaited<ReturnType<typeof pair>>[] = [];
      for (let index = 0; index < 20; index++) pairs.push(await pair());
      for (const [index, { client }] of pairs.entries()) {
        for (let turn = 0; turn < 50; turn++) client.write(`${index},`.repeat(200));
      }
      for (const [index, { recorded }] of pairs.entries()) {
        const expected = `${index},`.repeat(10_000);
        await recorded.until(() => recorded.bytes.length >= expected.length);
        expect(recorded.bytes.toString() === expected).to.equal(true);
      }
    });
  });
}

describe('a socket without a known handle', () => {
  it('uses the public interface', () => {
    const recorded = new RecordedEvents(new Socket(), 'fastest');
    expect(recorded.socket).to.be.instanceOf(StreamSocket);
    recorded.socket.destroy();
  });
});
