import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { mock } from 'node:test';
import { connect } from 'node:tls';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { checkHellos, keyGroups } from './client-hello.ts';
import { limits } from './limits.ts';
import { type Certificates, TlsAcceptor } from './tls-acceptor.ts';

const authority = makeAuthority();
const own = authority.issue('node');

// Messages are hexadecimal texts here.
const hexOf = (value: number, bytes = 2) => value.toString(16).padStart(2 * bytes, '0');
const vector = (hex: string, bytes = 2) => hexOf(hex.length / 2, bytes) + hex;
const entry = (type: number, hex: string) => hexOf(type) + vector(hex);
const record = (hex: string) => Buffer.from(`160303${vector(hex)}`, 'hex');
/** The beginning of the fixed random number of a HelloRetryRequest. */
const retryMark = 'cf21ad74e59a6111';

function buildHello({ keys = [keyGroups.X25519], more = '' } = {}): string {
  const groups = [...new Set([keyGroups.X25519MLKEM768, ...keys])];
  const extensions = [
    entry(43, '020304'),
    entry(13, vector('040308040807')),
    entry(10, vector(groups.map((group) => hexOf(group)).join(''))),
    entry(51, vector(keys.map((group) => entry(group, '09'.repeat(32))).join(''))),
  ];
  const body = `0303${'07'.repeat(32)}00${vector('1301')}0100${vector(extensions.join('') + more)}`;
  return `01${vector(body, 3)}`;
}

async function serveTls(clients: Certificates['clients'] = 'None') {
  const stack = new AsyncDisposableStack();
  const acceptor = new TlsAcceptor({ ...own, authorities: authority.certificate, clients });
  const server = createServer({ pauseOnConnect: true }, (socket) => {
    stack.defer(() => void socket.destroy());
    // Only the bounds may close a connection.
    socket.setTimeout = () => socket;
    acceptor.accept(socket, { onAccepted: (one) => one.pipe(one), onPlain() {}, onFailure() {} });
  });
  await once(stack.use(server).listen(0, '127.0.0.1'), 'listening');
  const { address: host, port } = server.address() as AddressInfo;
  /** Returns a function that sends bytes. It resolves with the next answer, or with `closed`. */
  const openRaw = () => {
    const socket = createConnection(port, host).on('error', () => undefined);
    return (bytes: Buffer) =>
      new Promise<string>((resolve) => {
        socket.once('data', (answer) => resolve(answer.toString('hex')));
        socket.once('close', () => resolve('closed')).write(bytes);
      });
  };
  return { host, port, openRaw, [Symbol.asyncDispose]: () => stack.disposeAsync() };
}

const costlyHellos = {
  'announces 128 KiB': record('0101ffff'),
  'names many issuers': record(buildHello({ more: entry(47, vector('00023000'.repeat(500))) })),
  'has a record for each byte': Buffer.concat(buildHello().match(/../g)?.map(record) ?? []),
};

describe('the hello of a TLS client', () => {
  for (const [name, bytes] of Object.entries(costlyHellos)) {
    it(`is refused if it ${name}, also as the second one`, async () => {
      await using served = await serveTls();
      expect(await served.openRaw()(bytes)).to.equal('closed');
      const send = served.openRaw();
      expect(await send(record(buildHello({ keys: [] })))).to.include(retryMark);
      expect(await send(bytes)).to.equal('closed');
    });
  }

  it('counts as final only if OpenSSL asks for no second one', async () => {
    await using served = await serveTls();
    for (let unknown = 0; unknown < 40; unknown++) {
      const keys = Array.from({ length: unknown }, (_, index) => 0x7000 + index);
      const bytes = record(buildHello({ keys: [...keys, keyGroups.X25519] }));
      const answer = await served.openRaw()(bytes);
      expect(answer).to.match(/^16/);
      if (answer.includes(retryMark)) expect(checkHellos(bytes)).to.equal('retried');
    }
  });

  for (const ecdhCurve of [...Object.keys(keyGroups), 'ffdhe4096:X25519']) {
    it(`can offer ${ecdhCurve}`, async () => {
      await using served = await serveTls();
      const { host, port } = served;
      const socket = connect({ host, port, ecdhCurve, ca: authority.certificate });
      socket.write('echo');
      expect(String(await once(socket, 'data'))).to.equal('echo');
      socket.destroy();
    });
  }

  it('counts as costly without a fast group', () => {
    const stateOf = (...keys: number[]) => checkHellos(record(buildHello({ keys })));
    expect(stateOf(keyGroups.secp521r1)).to.equal('costly');
    expect(stateOf(keyGroups.secp521r1, keyGroups.secp256r1)).to.equal('final');
  });

  it('gets a fast group in TLS 1.2 if it offers one', async () => {
    await using served = await serveTls();
    const options = { ecdhCurve: 'P-521:P-256', maxVersion: 'TLSv1.2' } as const;
    const socket = connect(served.port, served.host, { ...options, ca: authority.certificate });
    await once(socket, 'secureConnect');
    expect(socket.getEphemeralKeyInfo()).to.include({ size: 256 });
    socket.destroy();
  });

  it('can arrive in parts, and have a long ticket', () => {
    const hello = buildHello({ more: entry(35, '00'.repeat(5000)) });
    const bytes = Buffer.concat(hello.match(/.{1,1024}/g)?.map(record) ?? []);
    for (let end = 0; end <= bytes.length; end++) {
      const expected = end < bytes.length ? 'incomplete' : 'final';
      expect(checkHellos(bytes.subarray(0, end))).to.equal(expected);
    }
  });

  it('causes no exception with any damage', async () => {
    const changes = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 3 });
    const property = fc.property(changes, (all) => {
      const bytes = record(buildHello());
      for (const [at, value] of all) bytes[at % bytes.length] = value;
      checkHellos(bytes);
    });
    await fc.assert(property, { numRuns: 5000 });
  });
});

describe('a plain connection behind many costly hellos', () => {
  it('is served before most of them', async () => {
    const acceptor = new TlsAcceptor({ ...own, authorities: undefined, clients: 'None' });
    const { promise, resolve: onPlain } = Promise.withResolvers<Socket>();
    const sockets: Socket[] = [];
    const countAnswers = () => sockets.filter((socket) => socket.bytesWritten > 0).length;
    await using server = createServer({ pauseOnConnect: true }, (socket) => {
      sockets.push(socket);
      acceptor.accept(socket, { onAccepted() {}, onPlain, onFailure() {} });
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const { address: host, port } = server.address() as AddressInfo;
    const startMs = performance.now();
    const clock = mock.method(performance, 'now', () => startMs + 15 * countAnswers());
    const hellos = Array<Buffer>(40).fill(record(buildHello()));
    for (const bytes of [...hellos, 'GET']) {
      createConnection(port, host)
        .on('error', () => undefined)
        .resume()
        .write(bytes);
    }
    const answers = await promise.then(countAnswers);
    clock.mock.restore();
    for (const socket of sockets) socket.destroy();
    expect(answers).to.be.below(5);
  });
});

describe('clients that stop in the middle of their certificates', () => {
  for (const unknown of [0, limits.helloKeysMax]) {
    it(`lose their connections beyond a bound, after ${unknown} unknown keys`, async () => {
      await using served = await serveTls('Optional');
      const keys = Array.from({ length: unknown }, (_, index) => 0x7000 + index);
      const answers: Promise<string>[] = [];
      for (let count = 0; count <= limits.partialHandshakesMax; count++) {
        const send = served.openRaw();
        const hello = record(buildHello({ keys: [...keys, keyGroups.X25519] }));
        expect(await send(hello)).not.to.include(retryMark);
        answers.push(send(Buffer.from(`1703031000${'00'.repeat(100)}`, 'hex')));
      }
      expect(await Promise.race(answers)).to.equal('closed');
    });
  }
});

describe('many clients with certificates', () => {
  /** Resolves with a function that sends the next bytes after the hello, and with the outcome. */
  async function prepareClient(address: { host: string; port: number }) {
    const socket = createConnection(address.port, address.host).on('error', () => undefined);
    let held = Buffer.alloc(0);
    const wire = new Duplex({
      read() {},
      write(bytes, _, done) {
        if (socket.bytesRead === 0) socket.write(bytes);
        else held = Buffer.concat([held, bytes]);
        done();
      },
    });
    socket.setNoDelay().on('data', (bytes) => wire.push(bytes));
    const identity = { cert: own.certificate, key: own.key };
    const client = connect({ socket: wire, ...identity, rejectUnauthorized: false });
    await new Promise((resolve) => client.write(Buffer.alloc(30_000), resolve));
    const isServed = new Promise((resolve) => {
      client.once('data', () => resolve(true));
      socket.once('close', () => resolve(false));
    });
    return { isServed, send: (from: number, to?: number) => socket.write(held.subarray(from, to)) };
  }

  for (const first of [0, 100]) {
    it(`can all send ${first} bytes of them, and then the rest with much data`, async () => {
      await using served = await serveTls('Required');
      const length = limits.partialHandshakesMax + 5;
      const clients = await Promise.all(Array.from({ length }, () => prepareClient(served)));
      for (const { send } of clients) send(0, first);
      // Steps run in order, so the node has handled those bytes after this answer.
      await served.openRaw()(record(buildHello()));
      for (const { send } of clients) send(first);
      expect(await Promise.all(clients.map(({ isServed }) => isServed))).not.to.include(false);
    });
  }
});
