import { createClient } from '@redis/client';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readPublication, writePublication } from '../../replication/peers/forwarded-messages.ts';
import { WireReader } from '../../replication/peers/wire-reader.ts';
import { WireWriter } from '../../replication/peers/wire-writer.ts';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';

/** Turns events on, and subscribes to all events of database 0. */
async function listen(client: RawClient, port: number, types: string): Promise<RawClient> {
  await client.expect(['CONFIG', 'SET', 'notify-keyspace-events', types], '+OK\r\n');
  const listener = await RawClient.connect(port);
  listener.command('PSUBSCRIBE', '__keyevent@0__:*');
  await readReply(listener);
  return listener;
}

/** Reads the next event and its key. */
async function readEvent(listener: RawClient): Promise<string> {
  const [, , channel, key] = (await readReply(listener)) as string[];
  return `${channel?.split(':')[1]} ${key}`;
}

/** Writes a key that expires at once, and waits until it has. */
async function expire(client: RawClient, key: string): Promise<void> {
  await client.expect(['SET', key, '1', 'PX', '1'], '+OK\r\n');
  while ((await runCommand(client, 'GET', key)) !== null);
}

/** Removes expired keys, as a timer does in a node. */
const sweep = ({ engine }: Served): number => engine.sweep([0, 1, 2, 3], 100, Date.now());

describe('keyspace notifications', () => {
  it('report xdel for XDELEX and XACKDEL, but only if they remove an entry', () =>
    withClient(async (client, served) => {
      const send = (line: string) => runCommand(client, ...line.split(' '));
      for (const id of [1, 2, 3]) await send(`XADD s ${id} f 1`);
      for (const group of ['g', 'h']) {
        await send(`XGROUP CREATE s ${group} 0`);
        await send(`XREADGROUP GROUP ${group} c STREAMS s >`);
      }
      await using listener = await listen(client, served.port, 'Egt');
      await send('XACKDEL s g ACKED IDS 1 1');
      await send('XACKDEL s h ACKED IDS 1 1');
      await send('XDELEX s IDS 1 2');
      await send('XDELEX s DELREF IDS 1 2');
      await send('DEL s');
      for (const event of ['xdel s', 'xdel s', 'del s']) {
        expect(await readEvent(listener)).to.equal(event);
      }
    }));

  it('report hexpired if a write finds an expired field', () =>
    withClient(async (client, served) => {
      const send = (line: string) => runCommand(client, ...line.split(' '));
      await using listener = await listen(client, served.port, 'Egh');
      for (const [write, events] of [
        ['HSET h old 2', 'hexpired hset'],
        ['HSET h old 2 new 2', 'hexpired hset'],
        ['HSETNX h kept 2', 'hexpired'],
        ['HINCRBY h old 2', 'hexpired hincrby'],
        ['HSETEX h EX 100 FIELDS 1 old 2', 'hexpired hset hexpire'],
        ['HDEL h old', 'hexpired'],
        ['HDEL h old absent', 'hexpired'],
        ['HDEL h old kept', 'hexpired hdel'],
        ['HEXPIRE h 100 FIELDS 1 old', 'hexpired'],
        ['HEXPIRE h 100 FIELDS 2 kept old', 'hexpired hexpire'],
        [undefined, 'hexpired'],
      ]) {
        await send('HSET h old 1 kept 1');
        await send('HPEXPIRE h 1 FIELDS 1 old');
        while ((await send('HGET h old')) !== null);
        if (write === undefined) while (sweep(served) === 0);
        else await send(write);
        await send('DEL h');
        for (const event of `hset hexpire ${events} del`.split(' ')) {
          expect(await readEvent(listener), write).to.equal(`${event} h`);
        }
      }
    }));

  it('report the increment of INCREX, and what it does to the expiry', () =>
    withClient(async (client, served) => {
      await using listener = await listen(client, served.port, 'Eg$');
      // These are the events of Redis 8.8.
      for (const [options, ...events] of [
        ['ENX EX 1000', 'incrby', 'expire'],
        ['ENX EX 1000', 'incrby'],
        ['UBOUND 1 PERSIST'],
        ['PERSIST', 'incrby', 'persist'],
        ['BYFLOAT 1 PERSIST', 'incrbyfloat'],
        ['BYFLOAT 1 EX 1000', 'incrbyfloat', 'expire'],
        ['BYFLOAT 1 PERSIST', 'incrbyfloat', 'persist'],
        ['PXAT 1', 'del'],
        ['PXAT 1'],
        ['BYINT 0', 'incrby'],
      ] as const) {
        await runCommand(client, 'INCREX', 'c', ...options.split(' '));
        for (const event of events) {
          expect(await readEvent(listener), options).to.equal(`${event} c`);
        }
      }
    }));

  for (const length of [3, 2000]) {
    it(`report the expiry of fields as Redis 8 does, in a hash with ${length} fields`, () =>
      withClient(async (client, served) => {
        const pairs = Array.from({ length }, (_, field) => [`${field}`, 'value']).flat();
        await using listener = await listen(client, served.port, 'Egh');
        for (const [line, events] of [
          ['HEXPIRE h 100 FIELDS 2 0 1', 'hexpire'],
          ['HEXPIRE h 0 FIELDS 2 0 1', 'hdel'],
          ['HGETEX h EX 100 FIELDS 2 0 1', 'hexpire'],
          ['HGETEX h PXAT 1 FIELDS 2 0 1', 'hdel'],
          ['HSETEX h FIELDS 1 a 1', 'hset'],
          ['HSETEX h EX 100 FIELDS 2 0 x a 1', 'hset hexpire'],
          ['HSETEX h PXAT 1 FIELDS 1 0 x', 'hdel'],
          ['HSETEX h EX 100 FIELDS 1 0 x;HGETEX h PERSIST FIELDS 1 0', 'hset hexpire hpersist'],
        ] as const) {
          await runCommand(client, 'HSET', 'h', ...pairs);
          for (const command of line.split(';')) await runCommand(client, ...command.split(' '));
          await runCommand(client, 'DEL', 'h');
          const received: string[] = [];
          while (received.at(-1) !== 'del h') received.push(await readEvent(listener));
          const expected = `hset ${events} del`.split(' ').map((event) => `${event} h`);
          expect(received, line).to.deep.equal(expected);
        }
      }));
  }

  it('report each expired key once: when it is removed, or when it is written again', () =>
    withClient(async (client, served) => {
      await using listener = await listen(client, served.port, 'Ex');
      await expire(client, 'a');
      expect(sweep(served)).to.equal(1);
      await expire(client, 'b');
      await client.expect(['SET', 'b', '2'], '+OK\r\n');
      await expire(client, 'c');
      await client.expect(['DEL', 'c'], ':0\r\n');
      sweep(served);
      await client.expect(['SET', 'd', '2'], '+OK\r\n');
      await expire(client, 'e');
      expect(sweep(served)).to.equal(1);
      for (const key of ['a', 'b', 'c', 'e']) {
        expect(await readEvent(listener)).to.equal(`expired ${key}`);
      }
    }));

  it('name the database, and come before the reply to the next command', () =>
    withClient(async (client, served) => {
      await client.expect(['CONFIG', 'SET', 'notify-keyspace-events', 'K$g'], '+OK\r\n');
      await using listener = await RawClient.connect(served.port);
      listener.command('PSUBSCRIBE', '__key*');
      await readReply(listener);
      await client.expect(['SELECT', '3'], '+OK\r\n');
      await client.expect(['SET', 'a', '2', 'EX', '100'], '+OK\r\n');
      const messages = [await readReply(listener), await readReply(listener)];
      expect(messages).to.deep.equal([
        ['pmessage', '__key*', '__keyspace@3__:a', 'set'],
        ['pmessage', '__key*', '__keyspace@3__:a', 'expire'],
      ]);
    }));

  it('report writes of scripts and transactions with their own commands', () =>
    withClient(async (client, served) => {
      await using listener = await listen(client, served.port, 'EA');
      const source = 'redis.call("SET", KEYS[1], "1") return redis.call("INCR", KEYS[1])';
      await client.expect(['EVAL', source, '1', 'a'], ':2\r\n');
      await client.expect(['MULTI'], '+OK\r\n');
      await client.expect(['LPUSH', 'b', '1'], '+QUEUED\r\n');
      await client.expect(['LPOP', 'b'], '+QUEUED\r\n');
      await client.expect(['EXEC'], '*2\r\n:1\r\n$1\r\n1\r\n');
      for (const event of ['set a', 'incrby a', 'lpush b', 'lpop b', 'del b']) {
        expect(await readEvent(listener)).to.equal(event);
      }
    }));

  it('drop long names that one commit repeats too often, and keep the events of other keys', () =>
    withClient(async (client, served) => {
      await using listener = await listen(client, served.port, 'E$');
      const script =
        "for i = 1, 200 do redis.call('INCR', KEYS[1]) end redis.call('INCR', KEYS[2])";
      await runCommand(client, 'EVAL', script, '2', '{t}'.padEnd(65_000, 'k'), '{t}short');
      let longEvents = 0;
      while ((await readEvent(listener)) !== 'incrby {t}short') longEvents++;
      expect(longEvents).to.be.within(1, 70);
      expect(served.statistics.sum('droppedMessages')).to.equal(200 - longEvents);
    }));

  it('reach all clients of their node, and those of other nodes on the port any', async () => {
    await using served = await serveAny(2, { shards: 2 });
    const [one, other] = served.nodes as [Served, Served];
    one.services.pubsub.network = {
      isSlow: false,
      broadcast: (publication) => {
        const wire = new WireWriter(256);
        writePublication(wire, publication);
        const bytes = new WireReader(Buffer.concat(wire.parts), true);
        other.services.pubsub.receiveFromNode(readPublication(bytes));
        return 0;
      },
    };
    await using client = await RawClient.connect(one.port);
    const ports = [one.port, other.port, ...served.ports];
    const listeners: RawClient[] = [];
    for (const port of ports) listeners.push(await listen(client, port, 'EA'));
    // The first node leads the first shard. All listeners get the last message.
    await client.expect(['SET', 'b', '1'], '+OK\r\n');
    await client.expect(['PUBLISH', '__keyevent@0__:end', ''], ':2\r\n');
    const received: string[][] = [];
    for (const listener of listeners) {
      const events: string[] = [];
      while (events.at(-1) !== 'end ') events.push(await readEvent(listener));
      received.push(events);
      await listener[Symbol.asyncDispose]();
    }
    const all = ['set b', 'end '];
    expect(received).to.deep.equal([all, ['end '], all, all]);
  });

  it('are turned on for all nodes at once', async () => {
    await using served = await serveAny(3);
    const clients = await Promise.all(served.ports.map((port) => RawClient.connect(port)));
    const words = ['CONFIG', 'SET', 'notify-keyspace-events', 'Ex'];
    await clients[1]?.expect(words, '+OK\r\n');
    for (const client of clients) {
      // On a busy machine, the reply can come before the other nodes know it.
      let found: unknown;
      do found = await runCommand(client, 'CONFIG', 'GET', 'notify-keyspace-events');
      while (String(found) !== 'notify-keyspace-events,xE');
      await client[Symbol.asyncDispose]();
    }
  });

  it('serve a client library as Spring Session uses them', async () => {
    await using served = await serveAny(1);
    const [node] = served.nodes as [Served];
    const client = createClient({ url: `redis://127.0.0.1:${served.ports[0]}` });
    const subscriber = client.duplicate();
    await Promise.all([client.connect(), subscriber.connect()]);
    try {
      await client.configSet('notify-keyspace-events', 'Egx');
      const { promise, resolve } = Promise.withResolvers<string[]>();
      await subscriber.pSubscribe('__keyevent@*__:expired', (key, channel) => {
        resolve([channel, key]);
      });
      await client.set('spring:session:sessions:expires:1', '', { PX: 1 });
      while (sweep(node) === 0);
      const channel = '__keyevent@0__:expired';
      expect(await promise).to.deep.equal([channel, 'spring:session:sessions:expires:1']);
    } finally {
      client.destroy();
      subscriber.destroy();
    }
  });
});
