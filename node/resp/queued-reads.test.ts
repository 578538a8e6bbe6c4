import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, describe, it } from 'mocha';
import { RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { encodeCommand } from './any/encode-command.ts';
import { SubscriberSharing } from './pubsub/subscriber-sharing.ts';

const bounds = { inputBytes: 2 ** 18, outputBytes: 2 ** 23 };

/** Serves two nodes, on which searches keep the queues for keys and channels until `endSearches`. */
async function serveSearching() {
  const served = await serveAny(2, { shards: 16, bounds });
  const [[node], [anyPort = 0]] = [served.nodes, served.ports];
  if (node === undefined) throw new Error('no node');
  const { promise, resolve: endSearches } = Promise.withResolvers<void>();
  const search = () => promise;
  for (const { services } of served.nodes) {
    const { keyLists, channelLists } = services.reads;
    for (const queue of [keyLists, channelLists]) void queue.run(search, () => false);
  }
  const all: RawClient[] = [];
  /** Sends the commands on `count` new connections, and waits until the node has read all. */
  const sendCommands = async (
    commands: string,
    { port, count }: { readonly port: number; readonly count: number },
  ) => {
    const input = Buffer.concat(commands.split(', ').map((one) => encodeCommand(one.split(' '))));
    const bytes = node.statistics.sum('inputBytes') + count * input.length;
    const clients = await Promise.all(Array.from({ length: count }, () => RawClient.connect(port)));
    all.push(...clients);
    for (const client of clients) client.socket.write(input);
    while (node.statistics.sum('inputBytes') < bytes) await nextTurn();
    await node.services.time.nextTurn();
    return clients;
  };
  const close = async () => {
    endSearches();
    for (const client of all) await client[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  };
  return { node, anyPort, sendCommands, endSearches, [Symbol.asyncDispose]: close };
}

describe('reads that wait behind a long search', () => {
  afterEach(() => mock.restoreAll());

  for (const [command, count] of [
    ['KEYS *', 1],
    ['KEYS *', 8],
    ['PUBSUB CHANNELS', 8],
  ] as const) {
    it(`continue in slices: ${count} times ${command}`, async () => {
      // A tick would list the channels for other nodes, which must not count as a step of the command.
      mock.method(SubscriberSharing.prototype, 'share', async () => undefined);
      await using served = await serveSearching();
      const { port, services } = served.node;
      const { clock, engine, pubsub } = services;
      const clients = await served.sendCommands(command, { port, count });
      let nowMs = clock.monotonicMs();
      clock.monotonicMs = () => nowMs;
      const steps = { inTurn: 0, most: 0 };
      const slowDown =
        <Given extends unknown[], Result>(read: (...given: Given) => Result) =>
        (...given: Given): Result => {
          nowMs += 50;
          steps.most = Math.max(steps.most, ++steps.inTurn);
          setImmediate(() => steps.inTurn--);
          return read(...given);
        };
      engine.scan = slowDown(engine.scan.bind(engine));
      const { interest } = pubsub;
      interest.listPresentNames = slowDown(interest.listPresentNames.bind(interest));
      served.endSearches();
      for (const client of clients) expect(await client.line()).to.equal('*0');
      expect(steps.most).to.be.within(1, 2);
    });
  }

  for (const command of ['KEYS *', 'SELECT 1, KEYS *', 'PUBSUB CHANNELS']) {
    it(`leave the forwarding room when their clients have gone: ${command}`, async () => {
      await using served = await serveSearching();
      const { node, anyPort: port } = served;
      await served.sendCommands(command, { port, count: 1 });
      const clients = await served.sendCommands(command, { port, count: 80 });
      for (const { socket } of clients) socket.resetAndDestroy();
      while (node.statistics.connections() > 1) await nextTurn();
      await using other = await RawClient.connect(port);
      await other.expect(['GET', 'a'], '$-1\r\n');
    });
  }
});
