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
async function serveStalled(shards = 2) {
  const served = await serveAny(2, { shards, bounds });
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
    served,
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
    /** Otherwise a slow machine could open the reserve before `passTime`. */
    stopClock(): void {
      const nowMs = services.clock.monotonicMs();
      services.clock.monotonicMs = () => nowMs;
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

describe('commands for healthy shards, while an outage fills the room', () => {
  const long = 'x'.repeat(100_000);
  const medium = 'x'.repeat(4000);

  for (const [name, count, words, reply] of [
    ['long writes', 3, ['SET', 'a', long], '+OK'],
    ['many shorter writes', 60, ['SET', 'a', medium], '+OK'],
    ['commands for all shards', 3, ['EXISTS', 'b2', ...keys], ':0'],
  ] as const) {
    it(`pass ${name}, which get no more room`, async () => {
      await using node = await serveStalled();
      const stuck = [];
      for (let index = 0; index < count; index++) stuck.push(await node.sendCommand(...words));
      const client = await node.sendCommand('SET', 'b', medium);
      await node.passTime(1000);
      const begun = node.requests.length;
      expect(await client.line()).to.equal('+OK');
      await client.expect(['SET', 'b', long], '+OK\r\n');
      await client.expect(['EVAL', 'return 7', '1', 'b'], ':7\r\n');
      await client.expect(['EXISTS', 'b', 'b'], ':2\r\n');
      expect(node.requests.length).to.equal(begun);
      node.resume();
      for (const one of stuck) expect(await one.line()).to.equal(reply);
      expect(node.statistics.sum('heldLocalBytes')).to.be.at.most(2048);
    });
  }

  it('begin at once if the leader has no connection, but without the rest of their pipeline', async () => {
    await using node = await serveStalled();
    node.stopClock();
    node.served.disconnect(1);
    await node.sendCommand('SET', 'a', long);
    const client = await node.sendCommand('PUBLISH', 'c', medium);
    expect(await client.line()).to.equal(':0');
    client.send(Buffer.concat(['b', 'a'].map((key) => encodeCommand(['SET', key, medium]))));
    expect(await client.line()).to.equal('+OK');
  });

  it('do not share the reserve with the other shards of a silent node', async () => {
    await using node = await serveStalled(4);
    Object.defineProperty(node.served.routers[0], 'links', {
      value: [{ node: '1', silentMs: 1000 }],
    });
    for (const key of ['a', 'c']) await node.sendCommand('SET', key, long);
    await node.sendCommand('PUBLISH', long, 'x');
    const client = await node.sendCommand('SET', 'b', medium);
    await node.passTime(1000);
    expect(await client.line()).to.equal('+OK');
    expect(node.requests.length).to.equal(1);
  });

  it('include those that clients send at their start', async () => {
    await using node = await serveStalled();
    node.stopClock();
    node.served.disconnect(1);
    await node.sendCommand('SET', 'a', long);
    // These would keep the reserve until the shard returns.
    for (const command of ['INFO server keyspace', 'SCRIPT FLUSH', 'DBSIZE']) {
      for (let index = 0; index < 2; index++) await node.sendCommand(...command.split(' '));
    }
    expect(await (await node.sendCommand('info')).line()).to.match(/^\$/);
    expect(await (await node.sendCommand('script', 'load', 'return 7')).line()).to.equal('$40');
    expect(await (await node.sendCommand('SCRIPT', 'EXISTS', 'f')).line()).to.equal('*1');
  }).timeout(20_000);

  it('keep a part of the reserve while many clients start', async () => {
    await using node = await serveStalled();
    node.stopClock();
    await node.sendCommand('SET', 'a', long);
    for (let index = 0; index < 6; index++) await node.sendCommand('INFO');
    const client = await node.sendCommand('SET', 'b', medium);
    await node.passTime(1000);
    expect(await client.line()).to.equal('+OK');
    await node.passTime(0);
    const begun = node.requests.filter(([, , { commands }]) =>
      Buffer.from(commands).includes('INFO'),
    );
    expect(begun.length).to.equal(2);
  });

  it('begin only while the reserve has room', async () => {
    await using node = await serveStalled(4);
    node.stopClock();
    node.served.lead(3, undefined);
    await node.sendCommand('SET', 'a', long);
    const clients = [];
    for (let index = 0; index < 3; index++) clients.push(await node.sendCommand('SET', 'c', long));
    await node.passTime(0);
    expect(node.requests.length).to.equal(1);
    node.resume();
    for (const client of clients) expect(await client.line()).to.equal('+OK');
  });
});

describe('a write that waits for room', () => {
  async function sendBehindFullRoom(node: Awaited<ReturnType<typeof serveStalled>>, key = 'a') {
    await node.sendCommand('EXISTS', ...keys);
    await until(() => node.requests.length > 0);
    return node.sendCommand('SET', key, 'old'.repeat(300));
  }

  it('is refused in time, also if nothing else happens', async () => {
    await using node = await serveStalled();
    const client = await sendBehindFullRoom(node);
    await node.passTime(forwardingLimits.forwardingRoomPatienceMs);
    expect(await client.line()).to.match(/^-BUSY/);
    node.resume();
    client.command('STRLEN', 'a');
    expect(await client.line()).to.equal(':0');
  });

  it('counts as an error if it is refused, and MONITOR does not show it', async () => {
    await using node = await serveStalled();
    const monitor = await node.sendCommand('MONITOR');
    await monitor.line();
    const client = await sendBehindFullRoom(node);
    client.send(`SET a ${'inline'.repeat(100)}\r\nECHO end\r\n`);
    await node.passTime(forwardingLimits.forwardingRoomPatienceMs);
    for (const name of ['EXISTS', 'PING', 'ECHO']) {
      expect((await monitor.line()).split('"')[1]).to.equal(name);
    }
    expect(node.statistics.errorsOf(errorCodes.indexOf('BUSY'))).to.equal(2);
  });

  it('does not overwrite a newer one after its client has given up', async () => {
    await using node = await serveStalled();
    node.stopClock();
    const client = await sendBehindFullRoom(node, 'b');
    client.socket.end();
    expect(await (await node.sendCommand('SET', 'b', 'new')).line()).to.equal('+OK');
    await node.passTime(1000);
    node.resume();
    const reply = await client.line();
    expect(await (await node.sendCommand('STRLEN', 'b')).line()).to.equal(':3');
    expect(reply).to.match(/^-BUSY/);
  });
});
