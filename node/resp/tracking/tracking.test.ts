import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { User } from '../../access/user.ts';
import { makeHarness, run } from '../../engine/testing/engine-harness.ts';
import {
  expectReplies,
  readReply,
  runCommand,
  withClient,
} from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type Served, type ServeOptions, serveResp } from '../../server/testing/serve-resp.ts';
import type { Subscriber } from '../pubsub/subscriptions.ts';

/** Runs a test with a client that tracks keys, and another one that writes. */
async function withTracker(
  options: readonly string[],
  test: (tracker: RawClient, writer: RawClient, served: Served) => Promise<void>,
  server: ServeOptions = {},
): Promise<void> {
  await using served = await serveResp(server);
  await using tracker = await RawClient.connect(served.port);
  await using writer = await RawClient.connect(served.port);
  await runCommand(tracker, 'HELLO', '3');
  await tracker.expect(['CLIENT', 'TRACKING', 'ON', ...options], '+OK\r\n');
  await test(tracker, writer, served);
}

const invalidated = (...keys: readonly string[]): unknown[] => ['invalidate', keys];

describe('CLIENT TRACKING', () => {
  it('checks a changed key once for all clients of a user', () =>
    withTracker(['BCAST'], async (tracker, writer, { port }) => {
      await using second = await RawClient.connect(port);
      await runCommand(second, 'HELLO', '3');
      await second.expect(['CLIENT', 'TRACKING', 'ON', 'BCAST'], '+OK\r\n');
      const checks = mock.method(User.prototype, 'mayAccess');
      try {
        await writer.expect(['SET', 'a', '1'], '+OK\r\n');
        for (const one of [tracker, second]) {
          expect(await readReply(one)).to.deep.equal(invalidated('a'));
        }
        expect(checks.mock.callCount()).to.equal(1);
      } finally {
        checks.mock.restore();
      }
    }));

  it('refuses wrong options with the errors of Redis', () =>
    expectReplies([
      ['CLIENT TRACKING', "-ERR wrong number of arguments for 'client|tracking' command\r\n"],
      ['CLIENT TRACKING x', '-ERR syntax error\r\n'],
      ['CLIENT TRACKING ON FOO', '-ERR syntax error\r\n'],
      ['CLIENT TRACKING OFF FOO', '-ERR syntax error\r\n'],
      [
        'CLIENT TRACKING ON REDIRECT 99',
        '-ERR The client ID you want redirect to does not exist\r\n',
      ],
      ['CLIENT TRACKING ON REDIRECT x', '-ERR value is not an integer or out of range\r\n'],
      ['CLIENT TRACKING ON PREFIX a', '-ERR PREFIX option requires BCAST mode to be enabled\r\n'],
      [
        'CLIENT TRACKING ON BCAST PREFIX a PREFIX ab',
        "-ERR Prefix 'a' overlaps with another provided prefix 'ab'. Prefixes for a single client must not overlap.\r\n",
      ],
      [
        'CLIENT TRACKING ON OPTIN OPTOUT',
        "-ERR You can't specify both OPTIN mode and OPTOUT mode\r\n",
      ],
      ['CLIENT TRACKING ON BCAST OPTIN', '-ERR OPTIN and OPTOUT are not compatible with BCAST\r\n'],
      [
        'CLIENT CACHING YES',
        '-ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled\r\n',
      ],
      ['CLIENT GETREDIR', ':-1\r\n'],
      ['CLIENT TRACKING ON OPTIN', '+OK\r\n'],
      ['CLIENT GETREDIR', ':0\r\n'],
      [
        'CLIENT TRACKING ON OPTOUT',
        "-ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.\r\n",
      ],
      [
        'CLIENT TRACKING ON BCAST',
        "-ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.\r\n",
      ],
      [
        'CLIENT CACHING NO',
        '-ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.\r\n',
      ],
      ['CLIENT CACHING YES', '+OK\r\n'],
      [
        'CLIENT TRACKINGINFO',
        '*6\r\n$5\r\nflags\r\n*3\r\n$2\r\non\r\n$5\r\noptin\r\n$11\r\ncaching-yes\r\n$8\r\nredirect\r\n:0\r\n$8\r\nprefixes\r\n*0\r\n',
      ],
      ['CLIENT TRACKING OFF', '+OK\r\n'],
      ['CLIENT TRACKING ON BCAST PREFIX a PREFIX b', '+OK\r\n'],
      [
        'CLIENT TRACKING ON BCAST PREFIX ax',
        "-ERR Prefix 'ax' overlaps with an existing prefix 'a'. Prefixes for a single client must not overlap.\r\n",
      ],
      ['RESET', '+RESET\r\n'],
      [
        'CLIENT TRACKINGINFO',
        '*6\r\n$5\r\nflags\r\n*1\r\n$3\r\noff\r\n$8\r\nredirect\r\n:-1\r\n$8\r\nprefixes\r\n*0\r\n',
      ],
    ]));

  it('reports each key that the client has read, once', () =>
    withTracker([], async (tracker, writer) => {
      await tracker.expect(['MGET', 'a{t}', 'b{t}'], '*2\r\n_\r\n_\r\n');
      await runCommand(writer, 'SET', 'other', '1');
      await runCommand(writer, 'SET', 'b{t}', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('b{t}'));
      await runCommand(writer, 'SET', 'b{t}', '2');
      await runCommand(writer, 'SET', 'a{t}', '2');
      expect(await readReply(tracker)).to.deep.equal(invalidated('a{t}'));
      await tracker.expect(['GET', 'b{t}'], '$1\r\n2\r\n');
    }));

  it('sends one message for each key that the client has read, as Redis does', () =>
    withTracker([], async (tracker, writer) => {
      await runCommand(tracker, 'MGET', 'a{t}', 'b{t}');
      await runCommand(writer, 'MSET', 'a{t}', '1', 'b{t}', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('a{t}'));
      expect(await readReply(tracker)).to.deep.equal(invalidated('b{t}'));
    }));

  it('names a key twice after several writes, because a client can ignore its own', () =>
    withTracker(['BCAST'], async (tracker, writer) => {
      for (const key of ['a', 'a', 'b', 'b', 'b', 'c']) await runCommand(writer, 'SET', key, '1');
      const named: string[] = [];
      while (!named.includes('c')) {
        named.push(...((await readReply(tracker)) as [string, string[]])[1]);
      }
      expect(named.join('')).to.match(/^aabbb?c$/);
    }));

  it('reports writes of all threads, deletions, expiries and FLUSHALL', () =>
    withTracker(
      [],
      async (tracker, writer, { engine }) => {
        const changes: readonly (readonly string[])[] = [
          ['SET', 'k', '1'],
          ['DEL', 'k'],
          ['SET', 'k', '1', 'PX', '1'],
          ['HSET', 'h', 'a', '1'],
          ['EVAL', 'return redis.call("SET", KEYS[1], 1)', '1', 'k'],
          ['FLUSHALL'],
        ];
        for (const words of changes) {
          const key = words[0] === 'HSET' ? 'h' : 'k';
          await runCommand(tracker, 'EXISTS', key);
          await runCommand(writer, ...words);
          expect(await readReply(tracker), words.join(' ')).to.deep.equal(invalidated(key));
          if (words.includes('PX')) {
            while ((await runCommand(tracker, 'TYPE', key)) !== 'none');
            engine.sweep([0, 1, 2, 3], 100, Date.now());
            expect(await readReply(tracker), 'expiry').to.deep.equal(invalidated(key));
          }
        }
      },
      { threads: 2 },
    ));

  it('reports what the client itself writes behind the reply', () =>
    withTracker([], async (tracker) => {
      tracker.command('GET', 'k').command('SET', 'k', '1').command('GET', 'k');
      expect(await readReply(tracker)).to.equal(null);
      expect(await readReply(tracker)).to.equal('OK');
      expect(await readReply(tracker)).to.equal('1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('k'));
    }));

  it('with OPTIN, reports only the reads behind CLIENT CACHING YES', () =>
    withTracker(['OPTIN'], async (tracker, writer) => {
      tracker.command('GET', 'a').command('CLIENT', 'CACHING', 'YES').command('GET', 'b');
      tracker.command('GET', 'c').command('CLIENT', 'CACHING', 'YES');
      tracker.command('MULTI').command('GET', 'd{t}').command('GET', 'e{t}').command('EXEC');
      for (let reply = 0; reply < 9; reply++) await readReply(tracker);
      for (const key of ['a', 'b', 'c', 'd{t}', 'e{t}']) await runCommand(writer, 'SET', key, '1');
      const found: unknown[] = [];
      while (found.length < 3) {
        const [kind, keys] = (await readReply(tracker)) as [string, string[]];
        expect(kind).to.equal('invalidate');
        found.push(...keys);
      }
      expect(found).to.deep.equal(['b', 'd{t}', 'e{t}']);
    }));

  it('with OPTOUT, ignores the reads behind CLIENT CACHING NO', () =>
    withTracker(['OPTOUT'], async (tracker, writer) => {
      tracker.command('CLIENT', 'CACHING', 'NO').command('GET', 'a').command('GET', 'b');
      for (let reply = 0; reply < 3; reply++) await readReply(tracker);
      for (const key of ['a', 'b']) await runCommand(writer, 'SET', key, '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('b'));
    }));

  for (const [mode, choice] of [
    ['OPTIN', 'YES'],
    ['OPTOUT', 'NO'],
  ] as const) {
    it(`reports all reads after the end of ${mode}, also behind CLIENT CACHING ${choice}`, () =>
      withTracker([mode], async (tracker, writer) => {
        tracker.command('CLIENT', 'CACHING', choice).command('CLIENT', 'TRACKING', 'ON');
        tracker.command('GET', 'a').command('GET', 'b');
        for (let reply = 0; reply < 4; reply++) await readReply(tracker);
        for (const key of ['a', 'b']) await runCommand(writer, 'SET', key, '1');
        expect(await readReply(tracker)).to.deep.equal(invalidated('a'));
      }));
  }

  it('with BCAST, reports all changed keys with the prefixes', () =>
    withTracker(['BCAST', 'PREFIX', 'user:', 'PREFIX', 'x'], async (tracker, writer) => {
      for (const key of ['user', 'other', 'user:1']) await runCommand(writer, 'SET', key, '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('user:1'));
      await runCommand(writer, 'SET', 'x', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('x'));
    }));

  it('with BCAST, reports all keys as soon as the prefixes include the empty one', () =>
    withTracker(['BCAST', 'PREFIX', 'x'], async (tracker, writer) => {
      await tracker.expect(['CLIENT', 'TRACKING', 'ON', 'BCAST'], '+OK\r\n');
      await runCommand(writer, 'SET', 'other', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('other'));
      await tracker.expect(
        ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'y'],
        "-ERR Prefix 'y' overlaps with an existing prefix ''. Prefixes for a single client must not overlap.\r\n",
      );
    }));

  it('refuses further prefixes without memory, and still reports the earlier ones', () =>
    withTracker(
      ['BCAST', 'PREFIX', 'a', 'PREFIX', 'b'],
      async (tracker, other) => {
        const refusal = '-OOM this node has no memory for more prefixes\r\n';
        const more = ['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', 'c'];
        await tracker.expect(more, refusal);
        await other.expect(more, refusal);
        await runCommand(other, 'SET', 'a', '1');
        expect(await readReply(tracker)).to.deep.equal(invalidated('a'));
        await tracker.expect(['CLIENT', 'TRACKING', 'OFF'], '+OK\r\n');
        await other.expect([...more, 'PREFIX', 'd', 'PREFIX', 'e'], refusal);
        await other.expect(more, '+OK\r\n');
      },
      { pubsubBounds: { queuedBytesMax: 2 ** 20, subscriptionBytesMax: 1000 } },
    ));

  for (const mode of [[], ['OPTOUT']]) {
    it(`begins with [${mode}] even if subscriptions have all memory, and then lets the client drop each key`, () =>
      withTracker(
        mode,
        async (tracker) => {
          await runCommand(tracker, 'GET', 'a');
          expect(await readReply(tracker)).to.deep.equal(invalidated('a'));
        },
        { pubsubBounds: { queuedBytesMax: 2 ** 20, subscriptionBytesMax: 0 } },
      ));
  }

  it('reports the keys of a transaction with a nested MULTI', () =>
    withTracker([], async (tracker, writer) => {
      tracker.command('MULTI').command('GET', 'a').command('MULTI').command('EXEC');
      for (let reply = 0; reply < 4; reply++) await readReply(tracker);
      await runCommand(writer, 'SET', 'a', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('a'));
    }));

  it('lets clients drop everything when another node leads a shard', () =>
    withClient(async (client, served) => {
      await runCommand(client, 'HELLO', '3');
      await runCommand(client, 'CLIENT', 'TRACKING', 'ON');
      await runCommand(client, 'GET', 'k');
      served.lead(0, false);
      expect(await readReply(client)).to.deep.equal(['invalidate', null]);
    }));

  it('lets clients drop everything when more keys change than the node can keep', () =>
    withTracker(['BCAST'], async (tracker, writer) => {
      const keys = Array.from({ length: 100 }, (_, index) => `{t}${index}`.padEnd(15_000, 'k'));
      writer.command('MSET', ...keys.flatMap((key) => [key, '1']));
      let all: unknown;
      do {
        all = ((await readReply(tracker)) as unknown[])[1];
      } while (all !== null);
    }));

  it('lets a client drop everything if it has read very many keys at once', () =>
    withTracker([], async (tracker, writer) => {
      const keys = Array.from({ length: 2000 }, (_, index) => `{t}${index}`);
      await runCommand(tracker, 'MGET', ...keys);
      await runCommand(writer, 'SET', '{t}1999', '1');
      expect(await readReply(tracker)).to.deep.equal(['invalidate', null]);
    }));

  it('does the same for very long names, also in a transaction', () =>
    withTracker([], async (tracker, writer) => {
      const key = 'k'.repeat(16_383);
      const transaction = [['MULTI'], ...Array<string[]>(20).fill(['GET', key]), ['EXEC']];
      for (const [commands, changed, expected] of [
        [[['GET', key]], key, [key]],
        [[['GET', `${key}k`]], `${key}k`, null],
        [transaction, key, null],
      ] as const) {
        for (const words of commands) await runCommand(tracker, ...words);
        await runCommand(writer, 'SET', changed, '1');
        expect(await readReply(tracker)).to.deep.equal(['invalidate', expected]);
      }
      const refused = '-ERR a prefix may have at most 16383 bytes\r\n';
      await writer.expect(['CLIENT', 'TRACKING', 'ON', 'BCAST', 'PREFIX', `${key}k`], refused);
    }));

  it('forgets the oldest keys when their names need too much memory', () =>
    withTracker(
      [],
      async (tracker) => {
        for (let index = 0; index < 5; index++) tracker.command('GET', `k${index}`);
        for (let index = 0; index < 5; index++) expect(await readReply(tracker)).to.equal(null);
        expect(await readReply(tracker)).to.deep.equal(invalidated('k0'));
        expect(await readReply(tracker)).to.deep.equal(invalidated('k1'));
      },
      { pubsubBounds: { queuedBytesMax: 2 ** 20, subscriptionBytesMax: 3 * 260 } },
    ));

  it('sends the messages to another client, also in RESP2', async () => {
    await using served = await serveResp({ threads: 2 });
    await using tracker = await RawClient.connect(served.port);
    await using writer = await RawClient.connect(served.port);
    const listener = await RawClient.connect(served.port);
    const id = String(await runCommand(listener, 'CLIENT', 'ID'));
    await runCommand(listener, 'SUBSCRIBE', '__redis__:invalidate');
    await tracker.expect(['CLIENT', 'TRACKING', 'ON', 'REDIRECT', id], '+OK\r\n');
    await tracker.expect(['CLIENT', 'GETREDIR'], `:${id}\r\n`);
    await runCommand(tracker, 'GET', 'k');
    await runCommand(writer, 'SET', 'k', '1');
    expect(await readReply(listener)).to.deep.equal(['message', '__redis__:invalidate', ['k']]);
    await runCommand(tracker, 'HELLO', '3');
    await runCommand(tracker, 'GET', 'k');
    listener.socket.destroy();
    while (((await runCommand(writer, 'CLIENT', 'LIST', 'ID', id)) as string) !== '');
    await runCommand(writer, 'SET', 'k', '2');
    expect(await readReply(tracker)).to.deep.equal(['tracking-redir-broken', Number(id)]);
    const info = (await runCommand(tracker, 'CLIENT', 'TRACKINGINFO')) as Map<string, unknown>;
    expect(info.get('flags')).to.deep.equal(new Set(['on', 'broken_redirect']));
  });

  it('reports a broken redirect while its target lingers after QUIT', async () => {
    await using served = await serveResp();
    await using tracker = await RawClient.connect(served.port);
    await using listener = await RawClient.connect(served.port);
    const id = String(await runCommand(listener, 'CLIENT', 'ID'));
    await runCommand(tracker, 'HELLO', '3');
    await runCommand(tracker, 'CLIENT', 'TRACKING', 'ON', 'REDIRECT', id);
    await runCommand(tracker, 'GET', 'k');
    listener.socket.allowHalfOpen = true;
    await runCommand(listener, 'QUIT');
    await runCommand(tracker, 'SET', 'k', '1');
    expect(await readReply(tracker)).to.deep.equal(['tracking-redir-broken', Number(id)]);
  });

  for (const lines of [
    ['MULTI', 'EXEC x'],
    ['MULTI', 'GET a', 'EXEC'],
    ['CLIENT CACHING NO', 'GET a'],
    ['CLIENT CACHING NO', 'GET'],
    ['CLIENT CACHING NO', 'UNKNOWN'],
  ]) {
    it(`tracks the next read after the refusal of ${lines.join(', ')}`, () =>
      withTracker(
        ['OPTOUT'],
        async (tracker, writer, { engine }) => {
          engine.publish(3, { role: 'starting' });
          expect(await readReply(tracker)).to.deep.equal(['invalidate', null]);
          for (const line of lines) await runCommand(tracker, ...line.split(' '));
          await tracker.expect(['GET', 'b'], '_\r\n');
          await runCommand(writer, 'SET', 'b', '1');
          expect(await readReply(tracker)).to.deep.equal(invalidated('b'));
        },
        { settings: { promiseMilliseconds: 20 } },
      ));
  }

  for (const mode of ['NOLOOP', 'BCAST']) {
    it(`reports the changes and the loss of a copy after READONLY, with ${mode}`, () =>
      withTracker(
        [mode],
        async (tracker, _, { engine }) => {
          engine.publish(0, { role: 'elsewhere', replicaReadable: true });
          expect(await readReply(tracker)).to.deep.equal(['invalidate', null]);
          expect(await tracker.send('READONLY\r\nGET k\r\n').read(8)).to.equal('+OK\r\n_\r\n');
          const leader = makeHarness({ shards: 1, hashSeed: 42n });
          leader.engine.setReplicated(0, true);
          run(leader, ['SET', 'k', '1']);
          const batch = leader.engine.seal(0);
          if (typeof batch !== 'object') throw new Error('nothing was sealed');
          engine.apply(0, [batch.content]);
          expect(await readReply(tracker)).to.deep.equal(invalidated('k'));
          engine.publish(0, { role: 'elsewhere' });
          expect(await readReply(tracker)).to.deep.equal(['invalidate', null]);
        },
        { shards: 1 },
      ));
  }

  it('keeps no messages for a client that has closed before its last reply', () =>
    withTracker([], async (tracker, writer, { services: { tracking } }) => {
      let looks = 0;
      const closed = {
        ...{ isDirect: true, client: { id: -1, updateGuard: () => {} } },
        get hasMissingReplies() {
          return ++looks > 0;
        },
      } as Subscriber;
      await tracking.start(closed, {
        mode: 'reads',
        prefixes: [],
        skipsOwnWrites: false,
        redirect: 0,
      });
      tracking.rememberReads(closed, ['k']);
      tracking.stop(closed);
      await runCommand(tracker, 'GET', 'k');
      await runCommand(writer, 'SET', 'k', '1');
      expect(await readReply(tracker)).to.deep.equal(invalidated('k'));
      expect(looks).to.equal(0);
    }));

  it('bounds the names of all open transactions together', () =>
    withTracker(
      [],
      async (tracker, writer, { port }) => {
        const key = 'k'.repeat(3000);
        const expectMessage = async (keys: unknown): Promise<void> => {
          for (const words of [['MULTI'], ['GET', key], ['EXEC']]) {
            await runCommand(tracker, ...words);
          }
          await runCommand(writer, 'SET', key, '1');
          expect(await readReply(tracker)).to.deep.equal(['invalidate', keys]);
        };
        for (const end of ['DISCARD', 'RESET']) {
          await using other = await RawClient.connect(port);
          await runCommand(other, 'CLIENT', 'TRACKING', 'ON');
          await runCommand(other, 'MULTI');
          await runCommand(other, 'GET', key);
          await expectMessage(null);
          await runCommand(other, end);
          await expectMessage([key]);
        }
      },
      { pubsubBounds: { queuedBytesMax: 2 ** 20, subscriptionBytesMax: 10_000 } },
    ));
});
