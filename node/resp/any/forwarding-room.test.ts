import { expect } from 'chai';
import { describe, it } from 'mocha';
import { errorCodes } from '../../runtime/error-codes.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';
import { encodeCommand } from './encode-command.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestRouter } from './request-router.ts';

const bounds = { inputBytes: 2 ** 18, outputBytes: 2 ** 23 };
const roomBytes = (bounds.inputBytes * 3) / 8;
const keys = Array.from({ length: 1000 }, (_, index) => `k${index}`);

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await new Promise(setImmediate);
}

/** The second node leads the key `a`, and answers nothing until `resume`. The first one leads `b`. */
async function serveStalled() {
  const served = await serveAny(2, { shards: 2, bounds });
  const { statistics, services } = served.nodes[0] as Served;
  const router = served.routers[1] as RequestRouter;
  const onRequest = router.onRequest.bind(router);
  const requests: Parameters<typeof onRequest>[] = [];
  router.onRequest = (...request) => {
    // Nodes also send this question without a client.
    if (Buffer.from(request[2].commands).includes('EVENTTYPES')) onRequest(...request);
    else requests.push(request);
  };
  const clients: RawClient[] = [];
  return {
    requests,
    statistics,
    /** Sends a command on a new connection, and waits until the node has read it. */
    async sendCommand(...words: readonly string[]): Promise<RawClient> {
      const client = await RawClient.connect(served.ports[0] ?? 0);
      clients.push(client);
      const bytes = statistics.sum('inputBytes') + encodeCommand(words).length;
      client.command(...words);
      await until(() => statistics.sum('inputBytes') >= bytes);
      return client;
    },
    /** Lets the first node handle its pending events, and then moves its clock. */
    async passTime(ms: number): Promise<void> {
      const { clock, time } = services;
      await (await this.sendCommand('PING')).line();
      await time.nextTurn();
      const { monotonicMs } = clock;
      clock.monotonicMs = () => monotonicMs() + ms;
    },
    resume(): void {
      router.onRequest = onRequest;
      for (const request of requests) onRequest(...request);
    },
    async [Symbol.asyncDispose](): Promise<void> {
      for (const client of clients) await client[Symbol.asyncDispose]();
      await served[Symbol.asyncDispose]();
    },
  };
}

describe('commands that wait for another node', () => {
  for (const [words, reply] of [
    [['INFO', 'keyspace', ...Array(1000).fill('')], /^\$/],
    [['EXISTS', ...keys], /^:0/],
    [['TOUCH', ...Array(9000).fill('a')], /^:0/],
    [['SET', 'a', 'x'.repeat(100_000)], /^\+OK/],
    [['COPY', 'a', '{a}2', ...Array(1000).fill('REPLACE')], /^:0/],
    [['PUBLISH', 'c'.repeat(40_000), 'x'], /^:0/],
  ] as const) {
    it(`begin only while they have room, and short ones pass them: ${words[0]}`, async () => {
      await using node = await serveStalled();
      const clients = [];
      for (let index = 0; index < 4; index++) clients.push(await node.sendCommand(...words));
      await until(() => node.requests.length > 0);
      const waiter = await node.sendCommand('BLPOP', 'b', '0');
      expect(await (await node.sendCommand('RPUSH', 'b', 'x')).line()).to.equal(':1');
      expect(await waiter.line()).to.equal('*2');
      expect(node.requests.length).to.equal(1);
      node.resume();
      for (const client of clients) expect(await client.line()).to.match(reply);
      expect(node.statistics.sum('heldLocalBytes')).to.be.at.most(2048);
    });
  }

  for (const [words, bytes] of [
    [['EXISTS', ...keys], roomBytes],
    [['GET', 'a'], 1024],
    [['WATCH', '{a}'.repeat(2000)], 6000],
  ] as const) {
    it(`count after their connections have closed: ${words[0]}`, async () => {
      await using node = await serveStalled();
      (await node.sendCommand(...words)).socket.resetAndDestroy();
      await until(() => node.statistics.connections() === 0);
      expect(node.statistics.sum('heldLocalBytes')).to.be.at.least(bytes);
      node.resume();
      await until(() => node.statistics.sum('heldLocalBytes') === 0);
    });
  }
});

describe('a write that waits for room', () => {
  async function sendBehindFullRoom(node: Awaited<ReturnType<typeof serveStalled>>) {
    await node.sendCommand('EXISTS', ...keys);
    await until(() => node.requests.length > 0);
    return node.sendCommand('SET', 'b', 'old'.repeat(300));
  }

  it('is refused in time, also if nothing else happens', async () => {
    await using node = await serveStalled();
    const client = await sendBehindFullRoom(node);
    await node.passTime(forwardingLimits.forwardingRoomPatienceMs);
    expect(await client.line()).to.match(/^-BUSY/);
    client.command('STRLEN', 'b');
    expect(await client.line()).to.equal(':0');
  });

  it('counts as an error if it is refused, and MONITOR does not show it', async () => {
    await using node = await serveStalled();
    const monitor = await node.sendCommand('MONITOR');
    await monitor.line();
    const client = await sendBehindFullRoom(node);
    client.send(`SET b ${'inline'.repeat(100)}\r\nECHO end\r\n`);
    await node.passTime(forwardingLimits.forwardingRoomPatienceMs);
    for (const name of ['EXISTS', 'PING', 'ECHO']) {
      expect((await monitor.line()).split('"')[1]).to.equal(name);
    }
    expect(node.statistics.errorsOf(errorCodes.indexOf('BUSY'))).to.equal(2);
  });

  it('does not overwrite a newer one after its client has given up', async () => {
    await using node = await serveStalled();
    const client = await sendBehindFullRoom(node);
    client.socket.end();
    expect(await (await node.sendCommand('SET', 'b', 'new')).line()).to.equal('+OK');
    await node.passTime(1000);
    node.resume();
    const reply = await client.line();
    expect(await (await node.sendCommand('STRLEN', 'b')).line()).to.equal(':3');
    expect(reply).to.match(/^-BUSY/);
  });
});
