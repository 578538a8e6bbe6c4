import { setImmediate as nextTurn } from 'node:timers/promises';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import {
  expectReplies,
  readReply,
  runCommand,
  withClient,
} from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveResp } from '../../server/testing/serve-resp.ts';

const message = (channel: string, text: string): string =>
  `*3\r\n$7\r\nmessage\r\n$${channel.length}\r\n${channel}\r\n$${text.length}\r\n${text}\r\n`;

describe('publish/subscribe on one node', () => {
  it('confirms each subscription, and counts those of the client', () =>
    expectReplies([
      [
        'SUBSCRIBE a b a',
        '*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:1\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\nb\r\n:2\r\n*3\r\n$9\r\nsubscribe\r\n$1\r\na\r\n:2\r\n',
      ],
      ['PING', '*2\r\n$4\r\npong\r\n$0\r\n\r\n'],
      ['PING x', '*2\r\n$4\r\npong\r\n$1\r\nx\r\n'],
      [
        'GET a',
        "-ERR Can't execute 'get': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context\r\n",
      ],
      ['PSUBSCRIBE x*', '*3\r\n$10\r\npsubscribe\r\n$2\r\nx*\r\n:3\r\n'],
      ['UNSUBSCRIBE a', '*3\r\n$11\r\nunsubscribe\r\n$1\r\na\r\n:2\r\n'],
      ['UNSUBSCRIBE', '*3\r\n$11\r\nunsubscribe\r\n$1\r\nb\r\n:1\r\n'],
      ['UNSUBSCRIBE', '*3\r\n$11\r\nunsubscribe\r\n$-1\r\n:1\r\n'],
      ['PUNSUBSCRIBE', '*3\r\n$12\r\npunsubscribe\r\n$2\r\nx*\r\n:0\r\n'],
      ['GET a', '$-1\r\n'],
    ]));

  it('ends the subscriptions of a client that has quit, but keeps its socket', () =>
    withClient(async (client, { port }) => {
      await using listener = await RawClient.connect(port);
      await readReply(listener.command('SUBSCRIBE', 'news'));
      await listener.expect(['QUIT'], '+OK\r\n');
      await client.expect(['PUBLISH', 'news', 'text'], ':0\r\n');
    }));

  it('serves others while it searches for channels with a slow pattern', () =>
    withClient(async (client, { port }) => {
      await using listener = await RawClient.connect(port);
      await using other = await RawClient.connect(port);
      for (const first of '0123456') {
        listener.command('SUBSCRIBE', first.padEnd(16_383, 'a'));
        await readReply(listener);
      }
      const replies: unknown[] = [];
      client.command('PUBSUB', 'CHANNELS', `*${'a'.repeat(2000)}b*`);
      const search = readReply(client).then((reply) => replies.push(reply));
      other.command('PING');
      await readReply(other).then((reply) => replies.push(reply));
      await search;
      expect(replies).to.deep.equal(['PONG', []]);
      const tooLong = '-ERR a pattern may have at most 16384 bytes\r\n';
      await client.expect(['PUBSUB', 'CHANNELS', 'a'.repeat(16_385)], tooLong);
    }));

  it('lists no channels that began during the search, so that its reply is bounded', () =>
    withClient(async (client, { port, services }) => {
      await using listener = await RawClient.connect(port);
      await readReply(listener.command('SUBSCRIBE', 'first'));
      const { interest } = services.pubsub;
      const listNames = interest.listPresentNames.bind(interest);
      let added = 0;
      // Each name that the search finds is followed by a new subscription.
      interest.listPresentNames = function* (kind) {
        for (const found of listNames(kind)) {
          if (added < 4) interest.change(0, { kind, name: `later-${++added}`, by: 1 });
          yield found;
        }
      };
      expect(await runCommand(client, 'PUBSUB', 'CHANNELS')).to.deep.equal(['first']);
      expect(added).to.equal(1);
    }));

  it('refuses subscriptions with names that would make each search slow', () =>
    withClient(async (client) => {
      for (const command of ['SUBSCRIBE', 'SSUBSCRIBE']) {
        const reply = await client.command(command, 'a'.repeat(16_384)).line();
        expect(reply).to.equal('-ERR a channel may have at most 16383 bytes');
      }
    }));

  it('sends messages in order to the clients of all threads', async () => {
    await using served = await serveResp({ threads: 3 });
    const clients = await Promise.all(
      Array.from({ length: 12 }, () => RawClient.connect(served.port)),
    );
    for (const client of clients) {
      await client.expect(['SUBSCRIBE', 'news'], '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n');
    }
    const publishers = await Promise.all(
      Array.from({ length: 6 }, () => RawClient.connect(served.port)),
    );
    for (const [index, publisher] of publishers.entries()) {
      await publisher.expect(['PUBLISH', 'news', `first${index}`], ':12\r\n');
      for (const client of clients) {
        expect(await client.read(message('news', 'first0').length)).to.equal(
          message('news', `first${index}`),
        );
      }
    }
    const [publisher] = publishers;
    for (let index = 0; index < 1000; index++) publisher?.command('PUBLISH', 'news', `${index}`);
    for (const client of clients) {
      for (let index = 0; index < 1000; index++) {
        expect(await readReply(client)).to.deep.equal(['message', 'news', `${index}`]);
      }
    }
    for (const client of [...clients, ...publishers]) client.socket.destroy();
  });

  it('delivers what was published before the end of a subscription', async () => {
    await using served = await serveResp({ threads: 2 });
    await using publisher = await RawClient.connect(served.port);
    for (let attempt = 0; attempt < 10; attempt++) {
      await using client = await RawClient.connect(served.port);
      client.command('PSUBSCRIBE', 'n*');
      await readReply(client);
      for (let index = 0; index < 500; index++) publisher.command('PUBLISH', 'news', `${index}`);
      for (let index = 0; index < 500; index++) expect(await readReply(publisher)).to.equal(1);
      client.command('PUNSUBSCRIBE');
      for (let index = 0; index < 500; index++) {
        expect(await readReply(client)).to.deep.equal(['pmessage', 'n*', 'news', `${index}`]);
      }
      expect(await readReply(client)).to.deep.equal(['punsubscribe', 'n*', 0]);
    }
  });

  it('disconnects a client that reads no messages, and the others get all', () =>
    withClient(
      async (client, { port, statistics }) => {
        await using slow = await RawClient.connect(port);
        for (const one of [client, slow]) {
          one.command('SUBSCRIBE', 'news');
          await readReply(one);
        }
        slow.socket.pause();
        await using publisher = await RawClient.connect(port);
        const text = 'x'.repeat(100_000);
        for (let receivers = 2; receivers === 2;) {
          publisher.command('PUBLISH', 'news', text);
          receivers = (await readReply(publisher)) as number;
          expect(await readReply(client)).to.deep.equal(['message', 'news', text]);
        }
        expect(statistics.sum('slowConsumers')).to.equal(1);
      },
      { bounds: { inputBytes: 2 ** 20, outputBytes: 2 ** 23 } },
    ));

  for (const [what, channel, text] of [
    ['text', 'news', 'x'.repeat(7_000_000)],
    ['channel', 'n'.repeat(7_000_000), 'x'],
  ] as const) {
    it(`counts a long ${what} once while many clients read it`, () =>
      withClient(
        async (publisher, { port, statistics }) => {
          await using stack = new AsyncDisposableStack();
          const clients: RawClient[] = [];
          for (let index = 0; index < 8; index++) {
            const client = stack.use(await RawClient.connect(port));
            await runCommand(client, 'PSUBSCRIBE', `n${'?'.repeat(index % 2)}*`);
            client.socket.pause();
            clients.push(client);
          }
          // More than the bound in all, so the first messages must be released.
          for (let round = 0; round < 3; round++) {
            expect(await runCommand(publisher, 'PUBLISH', channel, text)).to.equal(clients.length);
            for (const client of clients) {
              client.socket.resume();
              const words = (await readReply(client)) as string[];
              expect(words[2] === channel && words[3] === text).to.equal(true);
              client.socket.pause();
            }
          }
          expect(statistics.sum('slowConsumers')).to.equal(0);
        },
        { bounds: { inputBytes: 2 ** 26, outputBytes: 2 ** 23 } },
      ));
  }

  it('sends no message into a long value that follows a reply in parts', () =>
    withClient(async (client, { port }) => {
      await using publisher = await RawClient.connect(port);
      const value = 'v'.repeat(12_000_000);
      await publisher.expect(['SET', 'k', value], '+OK\r\n');
      await runCommand(client, 'HELLO', '3');
      await runCommand(client, 'SUBSCRIBE', 'news');
      client.socket.pause();
      client.socket.cork();
      client.command('MGET', 'k').command('GET', 'k').socket.uncork();
      // The first reply has begun, and fills the socket.
      while (client.socket.readableLength === 0) await nextTurn();
      await publisher.expect(['PUBLISH', 'news', 'text'], ':1\r\n');
      client.socket.resume();
      const replies = [await readReply(client), await readReply(client), await readReply(client)];
      expect(replies.filter((reply) => String(reply) === value)).to.have.length(2);
    }));

  it('sends messages between the replies of a client, and never inside of one', () =>
    withClient(async (client, { port }) => {
      await using publisher = await RawClient.connect(port);
      const value = 'v'.repeat(300_000);
      await publisher.expect(['MSET', '{k}1', value, '{k}2', value], '+OK\r\n');
      client.command('HELLO', '3');
      await readReply(client);
      client.command('SUBSCRIBE', 'news');
      await readReply(client);
      for (let index = 0; index < 40; index++) {
        client.command('MGET', ...Array(5).fill('{k}1'), '{k}2');
        publisher.command('PUBLISH', 'news', `${index}`);
      }
      let replies = 0;
      for (let messages = 0; messages + replies < 80;) {
        const reply = (await readReply(client)) as string[];
        if (reply[0] === 'message') expect(reply[2]).to.equal(`${messages++}`);
        else {
          expect(reply.every((one) => one === value)).to.equal(true);
          replies++;
        }
      }
      expect(replies).to.equal(40);
    }));

  it('subscribes to thousands of channels at once, as clients do that connect again', () =>
    withClient(async (client, { port }) => {
      const names = Array.from({ length: 8_000 }, (_, index) => `channel ${index}`);
      client.command('SUBSCRIBE', ...names);
      for (const [index, name] of names.entries()) {
        expect(await readReply(client)).to.deep.equal(['subscribe', name, index + 1]);
      }
      await using publisher = await RawClient.connect(port);
      expect(await runCommand(publisher, 'PUBLISH', 'channel 7999', 'x')).to.equal(1);
      expect(await readReply(client)).to.deep.equal(['message', 'channel 7999', 'x']);
      client.command('UNSUBSCRIBE');
      for (const index of names.keys()) {
        expect(((await readReply(client)) as unknown[])[2]).to.equal(names.length - index - 1);
      }
      expect(await runCommand(client, 'GET', 'x')).to.equal(null);
    }));

  it('lets publishers wait while other nodes are slow, and counts what they lose', () =>
    withClient(async (client, { services, statistics }) => {
      const sent: string[] = [];
      const network = {
        isSlow: true,
        broadcast: ({ channel }: { readonly channel: string }): number => sent.push(channel) && 1,
      };
      services.pubsub.network = network;
      await client.expect(['PUBLISH', 'a', 'x'], ':0\r\n');
      client.command('PUBLISH', 'b', 'x');
      await using other = await RawClient.connect(client.socket.remotePort ?? 0);
      for (let index = 0; index < 20; index++) await other.expect(['GET', 'x'], '$-1\r\n');
      expect(sent).to.deep.equal(['a']);
      network.isSlow = false;
      expect(await client.line()).to.equal(':0');
      expect(sent).to.deep.equal(['a', 'b']);
      expect(statistics.sum('droppedMessages')).to.equal(2);
    }));

  it('shows subscribers in INFO and CLIENT LIST', () =>
    withClient(async (client, { port }) => {
      await using subscriber = await RawClient.connect(port);
      subscriber
        .command('SUBSCRIBE', 'a', 'b')
        .command('PSUBSCRIBE', 'x')
        .command('SSUBSCRIBE', 'y');
      for (let index = 0; index < 4; index++) await readReply(subscriber);
      const info = await runCommand(client, 'INFO', 'stats');
      expect(info).to.match(/pubsub_channels:2\r\npubsub_patterns:1\r\npubsubshard_channels:1\r\n/);
      const listed = await runCommand(client, 'CLIENT', 'LIST', 'TYPE', 'pubsub');
      expect(listed).to.match(/^id=\d+ .* flags=P .* sub=2 psub=1 ssub=1 [^\n]*\n$/);
      expect(await runCommand(client, 'CLIENT', 'LIST', 'TYPE', 'normal')).to.match(/flags=N/);
      subscriber.socket.destroy();
      while ((await runCommand(client, 'PUBSUB', 'NUMPAT')) !== 0);
      expect(await runCommand(client, 'PUBLISH', 'a', 'x')).to.equal(0);
    }));

  it('publishes when the writes of the same step are committed, or never', () =>
    withClient(async (client, { port, engine, services }) => {
      const shard = engine.shardOfSlot(keyToSlot('k'));
      expect(engine.setReplicated(shard, true)).to.equal(true);
      await using subscriber = await RawClient.connect(port);
      subscriber.command('SUBSCRIBE', 'c');
      await readReply(subscriber);
      const script = 'redis.call("SET", KEYS[1], "2") return redis.call("PUBLISH", "c", ARGV[1])';
      const outcomes = ['committed', 'no-memory', 'committed'] as const;
      for (const [index, outcome] of outcomes.entries()) {
        const sealed = new Promise<void>((resolve) => {
          const seal = (): void => {
            const batch = engine.seal(shard);
            if (batch === undefined || batch === 'busy') setImmediate(seal);
            else {
              if (outcome === 'committed') engine.commit(shard);
              else engine.rollback(shard);
              services.batches.resolve(shard, batch.batch, outcome);
              resolve();
            }
          };
          seal();
        });
        client.command('EVAL', script, '1', 'k', `${index}`);
        await sealed;
        const reply = await readReply(client);
        if (outcome === 'committed') expect(reply).to.equal(1);
        else expect(reply).to.be.an('error');
      }
      expect(await readReply(subscriber)).to.deep.equal(['message', 'c', '0']);
      expect(await readReply(subscriber)).to.deep.equal(['message', 'c', '2']);
    }));

  it('publishes from transactions and scripts, once', () =>
    withClient(async (client, { port }) => {
      await using subscriber = await RawClient.connect(port);
      subscriber.command('SUBSCRIBE', 'c');
      await readReply(subscriber);
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'k', '1'], '+QUEUED\r\n');
      await client.expect(['PUBLISH', 'c', 'multi'], '+QUEUED\r\n');
      await client.expect(['EXEC'], '*2\r\n+OK\r\n:1\r\n');
      const script = 'redis.call("SET", KEYS[1], "2") return redis.call("PUBLISH", "c", "script")';
      await client.expect(['EVAL', script, '1', 'k'], ':1\r\n');
      await client.expect(['PUBLISH', 'c', 'end'], ':1\r\n');
      for (const text of ['multi', 'script', 'end']) {
        expect(await readReply(subscriber)).to.deep.equal(['message', 'c', text]);
      }
    }));
});
