import { setTimeout as wait } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { serveAny, withNodes } from '../../server/testing/serve-any.ts';
import { severalSlots } from './several-slots.ts';

const keys = Array.from({ length: 60 }, (_, index) => `key${index}`);

describe('the port any', () => {
  it('executes commands for every key at each node', () =>
    withNodes(async ({ ports }) => {
      const clients = await Promise.all(ports.map((port) => RawClient.connect(port)));
      for (const [index, key] of keys.entries()) {
        const [writer, reader] = [clients[index % 3], clients[(index + 1) % 3]];
        await writer?.expect(['SET', key, `v${index}`], '+OK\r\n');
        const value = `v${index}`;
        await reader?.expect(['GET', key], `$${value.length}\r\n${value}\r\n`);
      }
      for (const client of clients) client.socket.destroy();
    }));

  it('answers a pipeline in order, with commands of all nodes and of the connection', () =>
    withNodes(async (_, client) => {
      const commands: Buffer[] = [];
      let replies = '';
      for (const [index, key] of keys.entries()) {
        commands.push(
          encode(['SET', key, `${index}`]),
          encode(['INCR', key]),
          encode(['GET', key]),
        );
        const value = `${index + 1}`;
        replies += `+OK\r\n:${value}\r\n$${value.length}\r\n${value}\r\n`;
        if (index % 7 === 0) {
          commands.push(encode(['PING']));
          replies += '+PONG\r\n';
        }
      }
      client.send(Buffer.concat(commands));
      expect(await client.read(replies.length)).to.equal(replies);
    }));

  it('reads each command from its beginning, however the commands before it arrived', () =>
    withNodes(async ({ ports }, client) => {
      await using other = await RawClient.connect(ports[0] ?? 0);
      const pairs = Array.from({ length: 40 }, (_, index) => [`{tag}${index}`, `value${index}`]);
      const long = encode(['MSET', ...pairs.flat()]);
      const sendInTwoParts = async (cut: number): Promise<void> => {
        client.send(long.subarray(0, cut));
        // The node has read the first part when it answers another client.
        await other.expect(['PING'], '+PONG\r\n');
        client.send(long.subarray(cut));
        expect(await client.read(5)).to.equal('+OK\r\n');
      };
      await sendInTwoParts(long.length - 3);
      await client.expect(['PING'], '+PONG\r\n');
      await sendInTwoParts(long.length - 3);
      await sendInTwoParts(long.length - 300);
      await client.expect(['GET', '{tag}39'], '$7\r\nvalue39\r\n');
    }));

  it('reads long transactions that arrive in many parts', () =>
    withNodes(async (_, client) => {
      const keys = Array.from({ length: 1000 }, (_, index) => `{tag}${index}`);
      const commands = [
        ['MULTI'],
        ['MSET', ...keys.flatMap((key) => [key, 'v'.repeat(500)])],
        ...keys.map((key) => ['EXPIRE', key, '100']),
        ['EXEC'],
      ];
      const bytes = Buffer.concat(commands.map((words) => encode(words)));
      const queued = '+QUEUED\r\n'.repeat(1001);
      const replies = `+OK\r\n${queued}*1001\r\n+OK\r\n${':1\r\n'.repeat(1000)}`;
      for (let count = 0; count < 10; count++) {
        client.send(bytes);
        expect(await client.read(replies.length)).to.equal(replies);
      }
    }));

  it('executes other writes after a long transaction', () =>
    withNodes(async (_, client) => {
      const keys = Array.from({ length: 2000 }, (_, index) => `{tag}${index}`);
      const commands = [['MULTI'], ...keys.map((key) => ['SET', key, 'v']), ['EXEC']];
      client.send(Buffer.concat(commands.map((words) => encode(words))));
      const replies = `+OK\r\n${'+QUEUED\r\n'.repeat(2000)}*2000\r\n${'+OK\r\n'.repeat(2000)}`;
      expect(await client.read(replies.length)).to.equal(replies);
      for (let count = 1; count < 10; count++) {
        await client.expect(['INCR', '{tag}'], `:${count}\r\n`);
      }
    }));

  it('runs scripts at the leaders of their keys, which know all loaded scripts', () =>
    withNodes(async (_, client) => {
      client.command('SCRIPT', 'LOAD', 'return redis.call("INCRBY", KEYS[1], ARGV[1])');
      const sha = (await readReply(client)) as string;
      await client.expect(['SCRIPT', 'EXISTS', sha, 'x'], '*2\r\n:1\r\n:0\r\n');
      for (const [index, key] of keys.entries()) {
        await client.expect(['EVALSHA', sha, '1', key, `${index}`], `:${index}\r\n`);
        await client.expect(['GET', key], `$${`${index}`.length}\r\n${index}\r\n`);
      }
      await client.expect(['EVAL', 'return ARGV[1]', '0', 'key1'], '$4\r\nkey1\r\n');
      await client.expect(['SCRIPT', 'FLUSH'], '+OK\r\n');
      await client.expect(['SCRIPT', 'EXISTS', sha], '*1\r\n:0\r\n');
      client.command('EVALSHA', sha, '1', 'key1', '1');
      expect(await readReply(client)).to.match(/NOSCRIPT/);
    }));

  it('runs everything in another database than 0 at the leader of its only shard', () =>
    withNodes(async ({ nodes, ports }, client) => {
      for (const [index, port] of ports.entries()) {
        await using other = await RawClient.connect(port);
        const database = `${index + 5}`;
        await other.expect(['SELECT', database], '+OK\r\n');
        await other.expect(['MSET', ...keys.flatMap((key) => [key, database])], '+OK\r\n');
        other.command('MULTI').command('INCR', 'key1').command('RENAME', 'key2', 'key3');
        other.command('EXEC');
        const value = `${index + 6}`;
        expect(await other.read(36)).to.equal(
          `+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:${value}\r\n+OK\r\n`,
        );
        const script = 'return redis.call("GET", "key1")';
        await other.expect(['EVAL', script, '0'], `$1\r\n${value}\r\n`);
        await other.expect(['DBSIZE'], ':59\r\n');
      }
      await client.expect(['SELECT', '7'], '+OK\r\n');
      const all = keys.filter((key) => key !== 'key2').sort();
      const list = (await runCommand(client, 'KEYS', '*')) as string[];
      expect(list.sort()).to.deep.equal(all);
      expect(all).to.include(await runCommand(client, 'RANDOMKEY'));
      const found: string[] = [];
      let cursor = '0';
      do {
        const page = await runCommand(client, 'SCAN', cursor, 'COUNT', '20');
        const [next, some] = page as [string, string[]];
        found.push(...some);
        cursor = next;
      } while (cursor !== '0');
      expect(found.sort()).to.deep.equal(all);
      const info = await runCommand(client, 'INFO', 'keyspace');
      expect(info).to.match(/^# Keyspace\r\n(db[567]:keys=59,expires=0,avg_ttl=0\r\n){3}$/);
      await client.expect(['FLUSHDB'], '+OK\r\n');
      await client.expect(['DBSIZE'], ':0\r\n');
      await client.expect(['RESET'], '+RESET\r\n');
      await client.expect(['DBSIZE'], ':0\r\n');
      await client.expect(['GET', 'key1'], '$-1\r\n');
      await client.expect(['FLUSHALL'], '+OK\r\n');
      await client.expect(['SELECT', '5'], '+OK\r\n');
      await client.expect(['DBSIZE'], ':0\r\n');
      // On the port direct, only one node has this database.
      const replies = await Promise.all(
        nodes.map(async ({ port }) => {
          await using direct = await RawClient.connect(port);
          await direct.expect(['SELECT', '5'], '+OK\r\n');
          return await runCommand(direct, 'DBSIZE');
        }),
      );
      expect(replies.filter((reply) => reply === 0)).to.have.length(1);
      expect(replies.filter((reply) => reply instanceof Error)).to.have.length(2);
    }));

  it('publishes messages once, also from transactions and scripts', () =>
    withNodes(async ({ ports }, client) => {
      // Without connections for messages, only the node that executes a command sends them.
      const subscribers = await Promise.all(ports.map((port) => RawClient.connect(port)));
      for (const subscriber of subscribers) {
        subscriber.command('SUBSCRIBE', 'c').command('SSUBSCRIBE', 'c');
        for (let index = 0; index < 2; index++) await readReply(subscriber);
      }
      // The report of a later subscription shows that the leader knows the counts of all nodes.
      await using probes = new AsyncDisposableStack();
      for (const port of ports) {
        await runCommand(probes.use(await RawClient.connect(port)), 'SUBSCRIBE', 'probe');
      }
      const probe = 'return redis.call("PUBLISH", "probe", "x")';
      while ((await runCommand(client, 'EVAL', probe, '1', 'key1')) !== 3) await wait(10);
      await client.expect(['PUBLISH', 'c', 'plain'], ':3\r\n');
      await client.expect(['SPUBLISH', 'c', 'sharded'], ':3\r\n');
      await client.expect(
        ['EVAL', 'return redis.call("PUBLISH", "c", "x")', '1', 'key1'],
        ':3\r\n',
      );
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['SET', 'key1', '1'], '+QUEUED\r\n');
      await client.expect(['PUBLISH', 'c', 'multi'], '+QUEUED\r\n');
      await client.expect(['EXEC'], '*2\r\n+OK\r\n:3\r\n');
      let received = 0;
      for (const subscriber of subscribers) {
        subscriber.command('PING');
        while (((await readReply(subscriber)) as string[])[0] !== 'pong') received++;
        subscriber.socket.destroy();
      }
      expect(received).to.equal(4);
    }));

  it('executes a command at the next leader, if the leader of its key has gone', () =>
    withNodes(async ({ lead, ports }, client) => {
      // `{06S}` has the slot 0, and so the shard 0.
      lead(0, undefined);
      client.command('SET', '{06S}a', '1').command('GET', '{06S}a');
      await using other = await RawClient.connect(ports[0] ?? 0);
      await other.expect(['PING'], '+PONG\r\n');
      lead(0, 2);
      expect(await client.read(12)).to.equal('+OK\r\n$1\r\n1\r\n');
    }));
});

describe('a client of the port any that gives up while a shard has no leader', () => {
  // `{06S}` has the slot 0, and so the shard 0.
  for (const [name, commands, reply] of [
    ['SET', [['SET', '{06S}a', 'old']], /^-CLUSTERDOWN /],
    [
      'a transaction',
      [['MULTI'], ['SET', '{06S}a', 'old'], ['EXEC']],
      /^\+OK\r\n\+QUEUED\r\n-CLUSTERDOWN /,
    ],
  ] as const) {
    it(`replaces no newer value with ${name}`, async () => {
      // Other clients wait for ten minutes.
      const settings = { promiseMilliseconds: 60_000 };
      await using served = await serveAny(3, { shards: 12, settings });
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      served.lead(0, undefined);
      for (const words of commands) client.command(...words);
      client.socket.end();
      expect(await client.rest()).to.match(reply);
      served.lead(0, 2);
      await using other = await RawClient.connect(served.ports[1] ?? 0);
      await other.expect(['GET', '{06S}a'], '$-1\r\n');
    });
  }
});

describe('long replies on the port any', () => {
  const value = 'v'.repeat(400_000);

  it('come in order, and a client that does not read them holds up nobody', () =>
    withNodes(async ({ ports, nodes }, client) => {
      for (const key of keys.slice(0, 6)) await client.expect(['SET', key, value], '+OK\r\n');
      const gets = Array.from({ length: 40 }, (_, index) => keys[index % 6] ?? '');
      const pipeline = Buffer.concat(gets.map((key) => encode(['GET', key])));
      await using slow = await RawClient.connect(ports[0] ?? 0);
      slow.socket.pause();
      slow.send(pipeline);
      client.send(pipeline).command('PING');
      for (const _ of gets) {
        expect(await client.line()).to.equal(`$${value.length}`);
        expect((await client.read(value.length + 2)) === `${value}\r\n`).to.equal(true);
      }
      expect(await client.line()).to.equal('+PONG');
      const held = nodes[0]?.statistics.sum('forwardedReplyBytes') ?? 0;
      expect(held).to.be.lessThan(16 * 2 ** 20);
      slow.socket.resume();
      for (const _ of gets) {
        expect(await slow.line()).to.equal(`$${value.length}`);
        await slow.read(value.length + 2);
      }
    }));
});

describe('commands with keys in several slots', () => {
  it('are split on the port any', () =>
    withNodes(async (_, client) => {
      await client.expect(['MSET', 'a', '1', 'b', '2', 'c', '3', 'd', '4'], '+OK\r\n');
      await client.expect(
        ['MGET', 'd', 'x', 'c', 'b', 'a', 'd'],
        '*6\r\n$1\r\n4\r\n$-1\r\n$1\r\n3\r\n$1\r\n2\r\n$1\r\n1\r\n$1\r\n4\r\n',
      );
      await client.expect(['EXISTS', 'a', 'b', 'a', 'x'], ':3\r\n');
      await client.expect(['DEL', 'a', 'b', 'x', 'c'], ':3\r\n');
      await client.expect(['MGET', 'a', 'd'], '*2\r\n$-1\r\n$1\r\n4\r\n');
    }));

  it('keep their place in a pipeline', () =>
    withNodes(async (_, client) => {
      client.command('SET', 'a', '1').command('MSET', 'a', '2', 'b', '3').command('INCR', 'a');
      client.command('MGET', 'b', 'a').command('DEL', 'a', 'b', 'c').command('GET', 'a');
      const replies = '+OK\r\n+OK\r\n:3\r\n*2\r\n$1\r\n3\r\n$1\r\n3\r\n:2\r\n$-1\r\n';
      expect(await client.read(replies.length)).to.equal(replies);
    }));
});

describe('an error about keys in several slots', () => {
  it('names what to do on the port any', () =>
    withNodes(async (_, client) => {
      const commands = [
        ['RENAME', 'a', 'b'],
        ['SINTER', 'a', 'b', 'c'],
        ['BLPOP', 'a', 'b', '1'],
        ['EVAL', 'return 1', '2', 'a', 'b'],
        ['WATCH', 'a', 'b'],
      ];
      for (const command of commands) await client.expect(command, severalSlots);
      client.command('MULTI').command('SET', 'a', '1').command('SET', 'b', '1').command('EXEC');
      const queued = '+OK\r\n+QUEUED\r\n+QUEUED\r\n';
      expect(await client.read(queued.length)).to.equal(queued);
      expect(`${await client.line()}\r\n`).to.equal(severalSlots);
      expect(severalSlots).to.match(/^-CROSSSLOT Keys .*\{tag\}.*redis:\/\/host\/1\r\n$/);
    }));
});

describe('random pipelines on the port any', () => {
  /** Numbers from 0 to `below` - 1, always the same. */
  function randomNumbers(seed: number): (below: number) => number {
    let state = seed;
    return (below) => {
      state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fff_ffff;
      return Math.floor((state / 0x8000_0000) * below);
    };
  }

  /** Returns a command for the keys of one client, and its reply. */
  function nextCommand(
    model: Map<string, string>,
    random: (below: number) => number,
  ): readonly [words: string[], reply: string] {
    const key = `${model.get('name')}:${random(40)}`;
    const bulk = (value: string | undefined): string =>
      value === undefined ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`;
    switch (random(6)) {
      case 0: {
        const value = 'v'.repeat(random(50) === 0 ? 70_000 : random(300));
        model.set(key, value);
        return [['SET', key, value], '+OK\r\n'];
      }
      case 1: {
        const reply = `:${model.delete(key) ? 1 : 0}\r\n`;
        return [['DEL', key], reply];
      }
      case 2: {
        const others = Array.from({ length: 5 }, () => `${model.get('name')}:${random(40)}`);
        return [['MGET', ...others], `*5\r\n${others.map((one) => bulk(model.get(one))).join('')}`];
      }
      case 3:
        return [['PING'], '+PONG\r\n'];
      case 4: {
        const value = `${model.get(key) ?? ''}x`;
        model.set(key, value);
        return [['APPEND', key, 'x'], `:${value.length}\r\n`];
      }
      default:
        return [['GET', key], bulk(model.get(key))];
    }
  }

  for (const seed of [1, 2, 3]) {
    it(`get the replies of a model, seed ${seed}`, () =>
      withNodes(async ({ nodes, ports }) => {
        const random = randomNumbers(seed);
        const clients = await Promise.all(
          [...ports, ...ports].map(async (port, index) => ({
            client: await RawClient.connect(port),
            model: new Map([['name', `client${index}`]]),
          })),
        );
        for (let round = 0; round < 8; round++) {
          await Promise.all(
            clients.map(async ({ client, model }) => {
              const all = Array.from({ length: 1 + random(60) }, () => nextCommand(model, random));
              client.send(Buffer.concat(all.map(([words]) => encode(words))));
              const replies = all.map(([, reply]) => reply).join('');
              expect((await client.read(replies.length)) === replies).to.equal(true);
            }),
          );
        }
        for (const { client } of clients) client.socket.destroy();
        // Every reply that the nodes held was released.
        for (const { statistics } of nodes) {
          expect(statistics.sum('forwardedReplyBytes')).to.equal(0);
        }
      }));
  }
});
