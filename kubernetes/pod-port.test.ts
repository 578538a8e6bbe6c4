import { once } from 'node:events';
import { get } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { podPortConnectionsFew, podPortLongAnswersMax } from './limits.ts';
import { createPodServer, shared } from './pod-port.ts';

/** The probe timeout of the operator's pod template. */
const probeTimeoutMs = 5_000;
/**
 * Clients, server and probes share one thread here. Without a pause, the clients would use all of
 * its time.
 */
const intrusionPauseMs = 50;
/** More than the kernel buffers while the client reads nothing. */
const large = Buffer.alloc(16 * 2 ** 20, 'x');

describe('the HTTP port of a pod', () => {
  let port = 0;
  let onSlow = (): void => {};
  let onClosed = (): void => {};
  const server = () =>
    createPodServer((path, request) => {
      if (path === '/metrics') return { status: 200, body: large };
      if (path === '/slow') {
        onSlow();
        return once(request.socket, 'close').then(() => {
          setImmediate(onClosed);
          return { status: 200, body: large };
        });
      }
      if (path === '/broken') throw new Error('no figures');
      return { status: 200, body: 'ok\n' };
    });
  let running = server();
  const strangers = new Set<Socket>();

  beforeEach(async () => {
    running = server().listen({ port: 0, host: '127.0.0.1' });
    await once(running, 'listening');
    ({ port } = running.address() as AddressInfo);
  });
  afterEach(async () => {
    running.close();
    for (const socket of strangers) socket.destroy();
    running.closeAllConnections();
    await once(running, 'close');
  });

  /** Returns the status of a probe, or why there is none. */
  function probe(): Promise<number | string> {
    return new Promise((resolve) => {
      const timeout = probeTimeoutMs;
      const request = get({ port, host: '127.0.0.1', path: '/healthz', agent: false, timeout });
      request.once('response', (response) => resolve(response.resume().statusCode ?? 0));
      request.once('timeout', () => request.destroy(new Error('timeout')));
      request.once('error', (error) => resolve(error.message));
    });
  }

  /** Opens a harmful connection, and opens it again when it is closed. */
  function intrude(text: string, reads: boolean, server = running): void {
    if (server !== running || !server.listening) return;
    const socket = connect({ port, host: '127.0.0.1' });
    strangers.add(socket);
    socket.on('error', () => {});
    socket.write(text);
    if (reads) socket.resume();
    socket.once('close', () => {
      strangers.delete(socket);
      setTimeout(() => intrude(text, reads, server), intrusionPauseMs);
    });
  }

  const floods: [string, string, boolean][] = [
    ['send half a request', 'GET /healthz HTTP/1.1\r\nHost: a\r\n', true],
    ['send nothing', '', true],
    ['keep their connection after a request', 'GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n', true],
    ['ask for metrics and read nothing', 'GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n', false],
    ['announce a body', 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1000000\r\n\r\nx', true],
  ];
  for (const [what, text, reads] of floods) {
    it(`answers every probe while others ${what}`, async () => {
      for (let count = 0; count < podPortConnectionsFew * 10; count++) intrude(text, reads);
      const probes: Promise<number | string>[] = [];
      for (let count = 0; count < 20; count++) {
        probes.push(probe());
        await wait(100);
      }
      expect(await Promise.all(probes)).to.deep.equal(new Array(20).fill(200));
    });
  }

  const request = 'GET /healthz HTTP/1.1\r\nHost: a\r\n\r\n';

  for (const firstBytes of [1, request.length - 3, request.length - 1]) {
    it(`parses only the first request of a pipeline that begins with ${firstBytes} bytes`, async () => {
      let dropped = 0;
      running.on('dropRequest', () => dropped++);
      const socket = connect({ port, host: '127.0.0.1', noDelay: true });
      strangers.add(socket);
      const [accepted] = (await once(running, 'connection')) as [Socket];
      socket.write(request.slice(0, firstBytes));
      await once(accepted, 'data');
      socket.write(request.repeat(100).slice(firstBytes));
      expect(String(await once(socket, 'data'))).to.match(/^HTTP\/1\.1 200 /);
      expect(dropped).to.equal(0);
    });
  }

  it('closes a connection that sends no request in time', async () => {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.on('error', () => {});
    socket.resume().write('GET /healthz HTTP/1.1\r\n');
    await once(socket, 'close');
  });

  it('still serves long pages after clients left before their page was ready', async () => {
    for (let round = 0; round < 3 * podPortLongAnswersMax; round++) {
      const socket = connect({ port, host: '127.0.0.1' });
      const asked = new Promise<void>((resolve) => {
        onSlow = resolve;
      });
      socket.write('GET /slow HTTP/1.1\r\nHost: a\r\n\r\n');
      await asked;
      socket.destroy();
      await new Promise<void>((resolve) => {
        onClosed = resolve;
      });
    }
    const page = await fetch(`http://127.0.0.1:${port}/metrics`);
    expect((await page.arrayBuffer()).byteLength).to.equal(large.length);
  });

  it('ends a long page without a reset, which would end a port forwarding of kubectl', async () => {
    const socket = connect({ port, host: '127.0.0.1' });
    socket.write('GET /metrics HTTP/1.1\r\nHost: a\r\n\r\n');
    expect(Buffer.concat(await socket.toArray()).length).to.be.above(large.length);
  });

  it('rejects bodies and methods other than GET, and reports errors', async () => {
    const url = `http://127.0.0.1:${port}`;
    expect((await fetch(url, { method: 'POST', body: 'x' })).status).to.equal(405);
    const broken = await fetch(`${url}/broken?x=1`);
    expect([broken.status, await broken.text()]).to.deep.equal([500, 'no figures\n']);
    expect(broken.headers.get('connection')).to.equal('close');
    const socket = connect({ port, host: '127.0.0.1' });
    socket.write('GET / HTTP/1.1\r\nHost: a\r\nContent-Length: 3\r\n\r\nabc');
    const [reply] = (await once(socket, 'data')) as [Buffer];
    expect(reply.toString()).to.match(/^HTTP\/1\.1 413 /);
    socket.destroy();
  });
});

describe('a shared page', () => {
  it('is created once for concurrent requests, and again after a failure or when it is too old', async () => {
    let made = 0;
    let fails = true;
    const page = shared(20, async (kind: 'a' | 'b') => {
      made++;
      if (fails) throw new Error('not yet');
      return `${kind}${made}`;
    });
    const failed = await Promise.allSettled([page('a'), page('a')]);
    expect(failed.map(({ status }) => status)).to.deep.equal(['rejected', 'rejected']);
    fails = false;
    expect(await Promise.all([page('a'), page('a'), page('b')])).to.deep.equal(['a2', 'a2', 'b3']);
    await wait(25);
    expect(await page('a')).to.equal('a4');
  });
});
