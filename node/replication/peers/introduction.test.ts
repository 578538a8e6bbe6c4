import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { PeerHello, PeerRefusalReason } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { afterEach, describe, it } from 'mocha';
import { limits } from './limits.ts';
import { helloOf } from './peer-hello.ts';
import { proveOpening, step } from './peer-proofs.ts';
import type { PeerAddress } from './peer-transport.ts';
import { identityOf, key, TestPeer } from './testing/test-peer.ts';

const other = Buffer.alloc(32, 'o');
const third = Buffer.alloc(32, 't');

/** Returns everything that the other side sends until it closes the connection. */
async function repliesTo(address: PeerAddress, bytes: Uint8Array): Promise<Buffer> {
  const socket = connect(address);
  const replies: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => replies.push(chunk));
  socket.on('error', () => {});
  socket.write(bytes);
  await once(socket, 'close');
  return Buffer.concat(replies);
}

function framed(...parts: readonly Uint8Array[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(4), ...parts]);
  bytes.writeUInt32BE(bytes.length - 4);
  return bytes;
}

/** Builds the first message of a node by hand. */
function opening(by: Buffer, node = 'demo-1', to = 'demo-0'): Buffer {
  const nonce = Buffer.alloc(32, 1);
  const hello = PeerHello.encode(helloOf(identityOf(node, 'b'), to)).finish();
  return framed(
    Buffer.of(step.opening),
    nonce,
    Buffer.of(1),
    proveOpening(by, nonce, hello),
    hello,
  );
}

describe('introduction of a peer', () => {
  const running = new Set<Disposable>();
  const keep = <T extends Disposable>(one: T): T => {
    running.add(one);
    return one;
  };
  const start = (...given: ConstructorParameters<typeof TestPeer>) => keep(new TestPeer(...given));
  afterEach(() => {
    for (const one of running) one[Symbol.dispose]();
    running.clear();
  });

  /** Starts a proxy that sees all bytes between two nodes. */
  async function between(onPair: (dialer: Socket) => void): Promise<PeerAddress> {
    const sockets = new Set<Socket>();
    const server = createServer((socket) => {
      sockets.add(socket);
      socket.on('error', () => {});
      onPair(socket);
    }).listen({ port: 0, host: '127.0.0.1' });
    await once(server, 'listening');
    keep({
      [Symbol.dispose]: () => {
        server.close();
        for (const socket of sockets) socket.destroy();
      },
    });
    return { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  }

  it('sends nothing to a client without the key, whatever the client sends', async () => {
    const a = start('demo-0', 'a');
    const address = await a.listen();
    const hello = PeerHello.encode(helloOf(identityOf('demo-1', 'b'), 'demo-0')).finish();
    const noProofs = framed(Buffer.of(step.opening), Buffer.alloc(32), Buffer.of(0), hello);
    for (const bytes of [
      opening(other),
      noProofs,
      framed(),
      Buffer.from('GET / HTTP/1.1\r\n\r\n'),
    ]) {
      expect(await repliesTo(address, bytes)).to.have.length(0);
      expect(a.refusals.at(-1)?.reason).to.equal(PeerRefusalReason.KEY);
      expect(a.refusals.at(-1)?.message).to.contain('127.0.0.1');
    }
    await fc.assert(
      fc.property(fc.uint8Array({ minLength: 33, maxLength: 900 }), async (bytes) => {
        expect(await repliesTo(address, framed(Buffer.of(step.opening), bytes))).to.have.length(0);
      }),
      { numRuns: 50 },
    );
    expect(a.events).to.deep.equal([]);
  });

  it('keeps the first bytes of a frame until its length is complete', async () => {
    const answered = Promise.withResolvers<Buffer>();
    const a = start('demo-0', 'a');
    const socket = connect(await a.listen());
    socket.on('data', answered.resolve);
    const conclusion = framed(Buffer.of(step.conclusion), Buffer.alloc(32));
    socket.write(Buffer.concat([opening(key), conclusion.subarray(0, 3)]));
    await answered.promise;
    socket.write(conclusion.subarray(3));
    await once(socket, 'close');
    // The node has read the whole conclusion, whose proof is wrong.
    expect(a.refusals[0]?.message).to.contain('repeats a recorded introduction');
  });

  it('fails for a recorded introduction', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    const address = await a.listen();
    const recorded: Buffer[] = [];
    const proxy = await between((dialer) => {
      const onward = connect(address);
      onward.on('error', () => {});
      dialer.on('data', (chunk: Buffer) => recorded.push(chunk));
      dialer.pipe(onward).pipe(dialer);
    });
    b.peers.setAddresses(new Map([['demo-0', proxy]]));
    await a.saw('demo-1/b up');
    b[Symbol.dispose]();
    await a.saw('demo-1/b down');
    expect((await repliesTo(address, Buffer.concat(recorded))).length).to.be.greaterThan(0);
    await a.until(() => a.refusals.length > 0);
    expect(a.refusals[0]?.message).to.contain('repeats');
    expect(a.events.filter((event) => event.endsWith(' up'))).to.have.length(1);
  });

  it('fails for a node that gets its own bytes back', async () => {
    const a = start('demo-0', 'a');
    const address = await a.listen();
    const mirror = await between((dialer) => {
      const back = connect(address);
      back.on('error', () => {});
      dialer.pipe(back).pipe(dialer);
    });
    a.peers.setAddresses(new Map([['demo-1', mirror]]));
    await a.until(() => a.refusals.length >= 2);
    const echo = await between((dialer) => dialer.pipe(dialer));
    a.peers.setAddresses(new Map([['demo-2', echo]]));
    await a.until(() => a.refusals.some(({ message }) => message.includes('listens for demo-2')));
    expect(a.events).to.deep.equal([]);
  });

  const rotations: [string, readonly Buffer[], readonly Buffer[], boolean][] = [
    ['only one has the new key yet', [other, key], [key], true],
    ['both have both', [other, key], [other, key], true],
    ['only one still has the old key', [other, key], [other], true],
    ['two rotations overlap', [third, other, key], [key], true],
    ['they share none', [other], [key], false],
    ['one has none', [], [key], false],
  ];
  for (const [what, first, second, passes] of rotations) {
    it(`${passes ? 'succeeds' : 'fails'} while a key is replaced and ${what}`, async () => {
      for (const [dialing, listening] of [
        [first, second],
        [second, first],
      ]) {
        const a = start('demo-0', 'a', { keys: dialing ?? [] });
        const b = start('demo-1', 'b', { keys: listening ?? [] });
        a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
        if (passes) await Promise.all([a.saw('demo-1/b up'), b.saw('demo-0/a up')]);
        else await Promise.all([a, b].map((one) => one.until(() => one.refusals.length > 0)));
        if (!passes) expect([...a.events, ...b.events]).to.deep.equal([]);
      }
    });
  }

  it('is repeated after the key of a connection was removed, and only then', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
    await Promise.all([a.saw('demo-1/b up'), b.saw('demo-0/a up')]);
    for (const one of [a, b]) one.peers.setKeys([other, key]);
    a.peers.setKeys([other]);
    await a.until(() => a.events.length === 3);
    expect(a.events).to.deep.equal(['demo-1/b up', 'demo-1/b down', 'demo-1/b up']);
    expect(a.refusals).to.deep.equal([]);
  });

  it('succeeds while strangers occupy all places again and again', async () => {
    const a = start('demo-0', 'a');
    const address = await a.listen();
    const strangers = new Set<Socket>();
    const isOver = { now: false };
    const intrude = (): void => {
      if (isOver.now) return;
      const socket = connect(address);
      strangers.add(socket);
      socket.on('error', () => {});
      // Half of an opening.
      socket.write(opening(key).subarray(0, 100));
      socket.once('close', () => {
        strangers.delete(socket);
        intrude();
      });
    };
    keep({
      [Symbol.dispose]: () => {
        isOver.now = true;
        for (const socket of strangers) socket.destroy();
      },
    });
    for (let count = 0; count < limits.strangersMax + 20; count++) intrude();
    const last = [...strangers].at(-1);
    if (last?.connecting) await once(last, 'connect');
    for (const [name, incarnation] of [
      ['demo-1', 'b'],
      ['demo-2', 'c'],
    ] as const) {
      const peer = start(name, incarnation);
      peer.peers.setAddresses(new Map([['demo-0', address]]));
      await a.saw(`${name}/${incarnation} up`);
    }
  });
});
