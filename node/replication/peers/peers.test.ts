import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { PeerRefusalReason } from '@r-db/proto/generated/rdb/v1/peer.ts';
import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import type { ByteSocket } from '../../sockets/byte-socket.ts';
import { epoch, generation, type Incarnation } from '../core/identity.ts';
import type { ShardMessage } from '../core/replica-messages.ts';
import { Introduction } from './introduction.ts';
import { helloOf, type PeerIdentity, refusalOf } from './peer-hello.ts';
import { identityOf, key, TestPeer } from './testing/test-peer.ts';

const message = (committed: number): ShardMessage => ({
  generation: generation(1),
  epoch: epoch(1),
  body: { kind: 'commit', committed },
});

/**
 * Sends the message until it arrives, like a replica: again after each change of the connection.
 */
async function deliver(from: TestPeer, to: TestPeer): Promise<void> {
  const { node, incarnation } = to.self;
  while (to.received.length === 0) {
    const events = from.events.length;
    from.peers.send(`${node}/${incarnation}` as Incarnation, 0, message(1));
    from.peers.flush();
    await Promise.race([
      to.until(() => to.received.length > 0),
      from.until(() => from.events.length > events),
    ]);
  }
}

describe('connections between nodes', () => {
  const running = new Set<Disposable>();
  const start = (...given: ConstructorParameters<typeof TestPeer>): TestPeer => {
    const peer = new TestPeer(...given);
    running.add(peer);
    return peer;
  };
  afterEach(() => {
    for (const one of running) one[Symbol.dispose]();
    running.clear();
  });

  it('come up if either side knows the other, and deliver messages in order', async () => {
    for (const dialer of [0, 1]) {
      const pair = [start('demo-0', 'a'), start('demo-1', 'b')] as const;
      const addresses = [await pair[0].listen(), await pair[1].listen()];
      pair[dialer]?.peers.setAddresses(new Map([[`demo-${1 - dialer}`, addresses[1 - dialer]]]));
      await Promise.all([pair[0].saw('demo-1/b up'), pair[1].saw('demo-0/a up')]);
      for (let index = 0; index < 1_000; index++) {
        pair[0].peers.send('demo-1/b' as Incarnation, 3, message(index));
        if (index % 100 === 0) pair[0].peers.flush();
      }
      expect(pair[0].peers.waiting).to.equal(true);
      pair[0].peers.flush();
      await pair[1].until(() => pair[1].received.length === 1_000);
      expect(pair[1].received).to.deep.equal(Array.from({ length: 1_000 }, (_, index) => index));
      for (const one of pair) one[Symbol.dispose]();
    }
  });

  it('deliver the last messages of a node that ends, also if the kernel has no room for them', async () => {
    const [a, b] = [start('demo-0', 'a'), start('demo-1', 'b')];
    a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
    await Promise.all([a.saw('demo-1/b up'), b.saw('demo-0/a up')]);
    const connection = a.peers.connectionTo('demo-1');
    const answer = { outcome: 'executed', replies: Buffer.alloc(2 ** 20) } as const;
    while (connection?.unsentBytes === 0) connection.answerRequest(1, answer);
    connection?.send(0, message(7));
    await a.peers.closeAfterSending(Number.POSITIVE_INFINITY);
    await b.saw('demo-0/a down');
    expect(b.received).to.deep.equal([7]);
  });

  it('are reduced to one if both sides dial', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    const [toA, toB] = [await a.listen(), await b.listen()];
    a.peers.setAddresses(new Map([['demo-1', toB]]));
    b.peers.setAddresses(new Map([['demo-0', toA]]));
    await Promise.all([a.saw('demo-1/b up'), b.saw('demo-0/a up')]);
    // If both were equally fast, messages on the closed connection are lost and sent again.
    await Promise.all([deliver(a, b), deliver(b, a)]);
    const remaining = () => [
      a.peers.connection('demo-1/b' as Incarnation),
      b.peers.connection('demo-0/a' as Incarnation),
    ];
    await a.until(() => remaining()[0]?.isDialer === true);
    await b.until(() => remaining()[1]?.isDialer === false);
    const before = remaining();
    // This is longer than the second side waits before it dials.
    const { promise: waited, resolve } = Promise.withResolvers<void>();
    realScheduler.after(100, resolve);
    const keepAlive = setInterval(() => {}, 50);
    await waited;
    clearInterval(keepAlive);
    expect(remaining()).to.deep.equal(before);
  });

  it('count as missing before they come up and after they break, but not after a refusal', async () => {
    const [a, b] = [start('demo-0', 'a'), start('demo-1', 'b')];
    expect(a.peers.missingMs('demo-1')).to.be.at.least(0);
    a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
    expect(a.peers.missingMs('demo-1')).to.be.at.least(0);
    await a.saw('demo-1/b up');
    expect(a.peers.missingMs('demo-1')).to.equal(undefined);
    a.peers.reconnect();
    expect(a.peers.missingMs('demo-1')).to.be.at.least(0);
    b[Symbol.dispose]();
    await a.saw('demo-1/b refused');
    expect(a.peers.missingMs('demo-1')).to.equal(undefined);
  });

  for (const ending of ['reconnect', Symbol.dispose] as const) {
    it(`are not offered for new requests while their end is reported: ${String(ending)}`, async () => {
      const [a, b] = [start('demo-0', 'a'), start('demo-1', 'b')];
      a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
      await a.saw('demo-1/b up');
      const states: object[] = [];
      a.onClosed = () => {
        const isOffered = a.peers.connectionTo('demo-1') !== undefined;
        states.push({ isOffered, isMissing: a.peers.missingMs('demo-1') !== undefined });
      };
      a.peers[ending]();
      expect(states).to.deep.equal([{ isOffered: false, isMissing: true }]);
    });
  }

  it('report at once that a process has ended, and that another one has started', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    const address = await b.listen();
    a.peers.setAddresses(new Map([['demo-1', address]]));
    await a.saw('demo-1/b up');
    b[Symbol.dispose]();
    await a.saw('demo-1/b refused');
    expect(a.events.slice(0, 3)).to.deep.equal([
      'demo-1/b up',
      'demo-1/b down',
      'demo-1/b refused',
    ]);
    const c = start('demo-1', 'c');
    await c.listen(address.port);
    await a.saw('demo-1/c up');
    expect(a.peers.connection('demo-1/b' as Incarnation)).to.equal(undefined);
  });

  it('stay open if this process got no processor time for longer than a promise', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
    await Promise.all([a.saw('demo-1/b up'), b.saw('demo-0/a up')]);
    const untilMs = performance.now() + 1_500;
    while (performance.now() < untilMs);
    // The late timers run first, then this one.
    await new Promise((resolve) => setTimeout(resolve, 20));
    expect([...a.events, ...b.events]).to.deep.equal(['demo-1/b up', 'demo-0/a up']);
  });

  it('are replaced if the peer sends nothing for a promise', async () => {
    // This peer introduces itself, and then sends nothing.
    const introductions: Introduction[] = [];
    const sockets: ByteSocket[] = [];
    const silent = createServer({ pauseOnConnect: true }, (socket) => {
      const introduction = new Introduction({
        acceptsTls: false,
        socket,
        self: identityOf('demo-1', 'b'),
        keys: [key],
        dialed: undefined,
        onPeer: ({ socket }) => {
          sockets.push(socket);
          return { received: () => {}, sent: () => {}, ended: () => {}, closed: () => {} };
        },
        onFailed: () => {},
      });
      introductions.push(introduction);
    }).listen({ port: 0, host: '127.0.0.1' });
    await once(silent, 'listening');
    running.add({
      [Symbol.dispose]: () => {
        silent.close();
        for (const one of introductions) one.close();
        for (const socket of sockets) socket.destroy();
      },
    });
    const a = start('demo-0', 'a');
    const { port } = silent.address() as AddressInfo;
    a.peers.setAddresses(new Map([['demo-1', { host: '127.0.0.1', port }]]));
    await a.saw('demo-1/b down');
    await a.until(() => a.events.filter((event) => event === 'demo-1/b up').length === 2);
  });

  const strangers: [string, Partial<PeerIdentity>, PeerRefusalReason, string][] = [
    ['another cluster', { clusterId: 'd' }, PeerRefusalReason.CLUSTER, 'of the cluster d'],
    ['another shape', { shards: 8 }, PeerRefusalReason.SHAPE, '8 shards'],
    ['another hash seed', { hashSeedCheck: 8n }, PeerRefusalReason.SHAPE, 'hash seed'],
    ['another node than was meant', { node: 'demo-7' }, PeerRefusalReason.NODE, 'demo-7'],
  ];
  for (const [what, given, reason, words] of strangers) {
    it(`are refused by ${what}, with the reason`, async () => {
      const a = start('demo-0', 'a');
      const b = start('demo-1', 'b', given);
      a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
      await a.until(() => a.refusals.length > 0);
      expect(a.refusals[0]?.reason).to.equal(reason);
      expect(a.refusals[0]?.message).to.contain(words);
      expect(a.events).to.deep.equal([]);
    });
  }

  it('are refused if the other node is too old to know that shards were split', () => {
    const [self, old] = [identityOf('demo-0', 'a'), identityOf('demo-1', 'b')];
    const hello = { ...helloOf(old, ''), protocol: 1 };
    const after = (hasSplits: boolean) =>
      refusalOf({ ...self, hasSplits: () => hasSplits }, hello, undefined);
    expect(after(false)).to.equal(undefined);
    expect(after(true)?.reason).to.equal(PeerRefusalReason.PROTOCOL);
    expect(after(true)?.message).to.match(/^demo-1 has version .* use a newer image$/);
  });

  it('are refused if the other node is too old to read the data of the cluster', () => {
    const [self, old] = [identityOf('demo-0', 'a'), identityOf('demo-1', 'b')];
    const hello = { ...helloOf(old, ''), contentFormat: 0 };
    const after = (used: number) =>
      refusalOf({ ...self, usedContentFormat: () => used }, hello, undefined);
    expect(after(0)).to.equal(undefined);
    expect(after(1)?.reason).to.equal(PeerRefusalReason.PROTOCOL);
    expect(after(1)?.message).to.match(/^demo-1 has version .* use a newer image$/);
  });

  it('end with a clear reason if the other side uses another protocol', async () => {
    const a = start('demo-0', 'a');
    const { port } = await a.listen();
    const socket = connect({ port, host: '127.0.0.1' });
    socket.on('error', () => {});
    socket.resume();
    socket.write('GET / HTTP/1.1\r\n\r\n');
    await a.until(() => a.refusals.length > 0);
    expect(a.refusals[0]?.reason).to.equal(PeerRefusalReason.KEY);
    await once(socket, 'close');
  });

  it('transmit the request to leave', async () => {
    const a = start('demo-0', 'a');
    const b = start('demo-1', 'b');
    a.peers.setAddresses(new Map([['demo-1', await b.listen()]]));
    await a.saw('demo-1/b up');
    a.peers.leave(false);
    await b.saw('demo-0/a leaves as a');
  });
});
