import { mock } from 'node:test';
import { setImmediate as nextTurn, setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { serverLimits } from '../runtime/limits.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveResp } from '../server/testing/serve-resp.ts';
import { CommandRunner } from './command-runner.ts';
import { inputLimits } from './limits.ts';

const mebibyte = 2 ** 20;

/** Room for two commands of a mebibyte, and little more. */
const smallNode = { budgetBytes: 24 * mebibyte, valueBytesMax: 2 * mebibyte } as const;

function beginSet(client: RawClient, announced: number, sent: number): void {
  client.send(`*3\r\n$3\r\nSET\r\n$1\r\na\r\n$${announced}\r\n${'x'.repeat(sent)}`);
}

describe('clients that keep a node waiting', () => {
  it('lose their incomplete commands to clients that send', async () => {
    await using served = await serveResp(smallNode);
    const stalled = await Promise.all(
      Array.from({ length: 10 }, () => RawClient.connect(served.port)),
    );
    for (const client of stalled) beginSet(client, mebibyte, 500_000);
    await using client = await RawClient.connect(served.port);
    for (let index = 0; index < 10; index++) {
      await client.expect(['SET', `b${index % 2}`, 'y'.repeat(mebibyte)], '+OK\r\n');
    }
    for (const client of stalled) client.socket.destroy();
  });

  for (const [kind, commandBytes] of [
    ['short', 4_000],
    ['long', 100_000],
  ] as const) {
    it(`leave room for complete ${kind} commands that wait for their shard`, async () => {
      await using served = await serveResp({
        ...smallNode,
        bounds: { inputBytes: mebibyte, outputBytes: mebibyte },
      });
      const stalled = await Promise.all(
        Array.from({ length: 100 }, () => RawClient.connect(served.port)),
      );
      const announced = kind === 'short' ? 16_000 : mebibyte;
      for (const client of stalled) beginSet(client, announced, announced - 500);
      await using client = await RawClient.connect(served.port);
      // Short commands continue in the arena when they have used their part of the heap.
      const shortage = kind === 'short' ? 'heldArenaBytes' : 'overloads';
      while (served.statistics.sum(shortage) === 0) await client.expect(['PING'], '+PONG\r\n');
      // Before this, the server can't know that the others have stopped, and may answer BUSY.
      await wait(inputLimits.senderSilenceMs + 100);
      for (let shard = 0; shard < 4; shard++) served.engine.publish(shard, { role: 'starting' });
      const reply = client.expect(['SET', 'b', 'y'.repeat(commandBytes)], '+OK\r\n');
      await wait(20);
      for (let shard = 0; shard < 4; shard++) served.lead(shard, true);
      await reply;
      for (const one of stalled) one.socket.destroy();
    });
  }

  it('all get room for the beginnings of short commands, as after one record of TLS', async () => {
    await using served = await serveResp({
      bounds: { inputBytes: 2 ** 16, outputBytes: mebibyte },
    });
    const clients = await Promise.all(
      Array.from({ length: 40 }, () => RawClient.connect(served.port)),
    );
    const [length, rest] = [8000, 500];
    for (const client of clients) beginSet(client, length, length - rest);
    await using other = await RawClient.connect(served.port);
    while (served.statistics.sum('inputBytes') < clients.length * (length - rest)) {
      await other.expect(['PING'], '+PONG\r\n');
    }
    for (const client of clients) client.send(`${'x'.repeat(rest)}\r\n`);
    const replies = await Promise.all(clients.map((client) => client.line()));
    for (const client of clients) client.socket.destroy();
    expect([...new Set(replies)]).to.deep.equal(['+OK']);
  });

  it('keep their connections if these short commands then wait for their shard', async () => {
    await using served = await serveResp({
      bounds: { inputBytes: 2 ** 16, outputBytes: mebibyte },
    });
    await using stack = new AsyncDisposableStack();
    const clients: RawClient[] = [];
    while (clients.length < 40) clients.push(stack.use(await RawClient.connect(served.port)));
    const { engine, statistics } = served;
    const [length, rest] = [8000, 500];
    for (const client of clients) beginSet(client, length, length - rest);
    while (statistics.sum('inputBytes') < clients.length * (length - rest)) await nextTurn();
    for (let shard = 0; shard < 4; shard++) engine.publish(shard, { role: 'starting' });
    for (const client of clients) client.send(`${'x'.repeat(rest)}\r\n`);
    while (statistics.sum('inputBytes') < clients.length * length) await nextTurn();
    for (let shard = 0; shard < 4; shard++) served.lead(shard, true);
    const replies = await Promise.all(clients.map((client) => client.line()));
    expect([...new Set(replies)]).to.deep.equal(['+OK']);
  });

  it('can pause within a command, also behind one that had to wait', async () => {
    await using served = await serveResp({ times: { ...serverLimits, tickMs: 5 } });
    const { engine, statistics } = served;
    await using client = await RawClient.connect(served.port);
    await using other = await RawClient.connect(served.port);
    const untilMoved = async (): Promise<void> => {
      const movedMs = statistics.sum('movedMs');
      while (statistics.sum('movedMs') === movedMs) await other.expect(['PING'], '+PONG\r\n');
    };
    for (let shard = 0; shard < 4; shard++) engine.publish(shard, { role: 'starting' });
    const rest = 10;
    client.command('SET', 'b', 'y'.repeat(engineLimits.inputWindowBytes));
    beginSet(client, 100, 100 - rest);
    while (statistics.sum('parked') === 0) await untilMoved();
    for (let shard = 0; shard < 4; shard++) served.lead(shard, true);
    expect(await client.line()).to.equal('+OK');
    // The server looks for slow clients each time.
    for (let count = 0; count < 3; count++) await untilMoved();
    client.send(`${'x'.repeat(rest)}\r\n`);
    expect(await client.line()).to.equal('+OK');
  });

  it('wait for room while all make progress, and get all replies', async () => {
    await using served = await serveResp(smallNode);
    const clients = await Promise.all(
      Array.from({ length: 8 }, () => RawClient.connect(served.port)),
    );
    const replies = clients.map(async (client) => {
      client.command('SET', 'a', 'z'.repeat(mebibyte));
      return await client.line();
    });
    expect(new Set(await Promise.all(replies))).to.deep.equal(new Set(['+OK']));
    for (const client of clients) client.socket.destroy();
  });

  it('do not wait for each other if their commands grow at the same time', growCommands).timeout(
    30_000,
  );

  it('keep their connections if these commands also wait for their turn', async () => {
    let calls = 0;
    const busy = mock.method(CommandRunner.prototype, 'mustWaitForTurn', () => ++calls % 3 !== 0);
    await growCommands().finally(() => busy.mock.restore());
  }).timeout(30_000);

  async function growCommands(): Promise<void> {
    await using served = await serveResp(smallNode);
    const pairs = Array.from({ length: 30 }, () => ['a', 'z'.repeat(50_000)]).flat();
    for (const command of [
      encode(['SET', 'a', 'z'.repeat(mebibyte)]),
      encode(['MSET', ...pairs]),
    ]) {
      await using stack = new AsyncDisposableStack();
      const clients: RawClient[] = [];
      while (clients.length < 8) clients.push(stack.use(await RawClient.connect(served.port)));
      for (let at = 0; at < command.length; at += 100_000) {
        for (const client of clients) client.send(command.subarray(at, at + 100_000));
        await nextTurn();
      }
      for (const client of clients) expect(await client.line()).to.equal('+OK');
      expect(served.statistics.sum('heldArenaBytes')).to.equal(0);
    }
  }

  it('are cut off when their replies take too much memory, and others are served', async () => {
    await using served = await serveResp({
      bounds: { inputBytes: mebibyte, outputBytes: mebibyte },
    });
    await using writer = await RawClient.connect(served.port);
    await writer.expect(['SET', 'a', 'v'.repeat(60_000)], '+OK\r\n');
    const readers = await Promise.all(
      Array.from({ length: 20 }, () => RawClient.connect(served.port)),
    );
    for (const reader of readers) {
      reader.socket.pause();
      for (let index = 0; index < 300; index++) reader.command('GET', 'a');
    }
    while (served.statistics.sum('slowConsumers') === 0) {
      await writer.expect(['PING'], '+PONG\r\n');
    }
    await writer.expect(['SET', 'b', '1'], '+OK\r\n');
    for (const reader of readers) reader.socket.destroy();
  });
});
