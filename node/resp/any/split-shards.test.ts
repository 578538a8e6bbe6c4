import { keyToSlot, shardToSlots } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { readReply } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';

const shards = 12;
const split = { parent: 0, child: shards, firstSlot: 640 };
const { lastSlot } = shardToSlots(split.parent, shards);
const keys = Array.from({ length: 2_000 }, (_, number) => `key${number}`).filter(
  (key) => keyToSlot(key) <= lastSlot,
);
const upperKeys = keys.filter((key) => keyToSlot(key) >= split.firstSlot);

describe('the port any, when a shard splits', () => {
  let served: AnyNodes;
  /** Its node doesn't lead the shard, and learns later that it has split. */
  let client: RawClient;

  beforeEach(async () => {
    served = await serveAny(3, { shards });
    client = await RawClient.connect(served.ports[1] ?? 0);
    await writeAll('1');
    served.split(0, split);
    served.lead(split.child, 0);
  });

  afterEach(async () => {
    client.socket.destroy();
    await served[Symbol.asyncDispose]();
  });

  /** Sends all writes in one pipeline. */
  async function writeAll(value: string): Promise<void> {
    for (const key of keys) client.command('SET', key, value);
    for (const _ of keys) expect(await client.line()).to.equal('+OK');
  }

  it('executes the commands of a pipeline for both shards, in their order', async () => {
    expect(upperKeys.length).to.be.within(1, keys.length - 1);
    for (const key of keys) client.command('INCR', key).command('GET', key);
    for (const _ of keys) {
      expect(await client.line()).to.equal(':2');
      expect(await readReply(client)).to.equal('2');
    }
  });

  it('finds the new shard at another node', async () => {
    served.split(2, split);
    served.lead(split.child, 2);
    const [key = ''] = upperKeys;
    client.command('SET', key, '5').command('INCR', key).command('GET', key);
    // The node of the client sends the command again until it knows where the shard is.
    await using other = await RawClient.connect(served.ports[1] ?? 0);
    await other.expect(['PING'], '+PONG\r\n');
    served.split(1, split);
    expect(await client.read(14)).to.equal('+OK\r\n:6\r\n$1\r\n6');
  });

  it('covers the keys of both shards', async () => {
    const answers = async (...words: string[]) => {
      await using other = await RawClient.connect(served.ports[1] ?? 0);
      return await readReply(other.command(...words));
    };
    const size = answers('DBSIZE');
    const listed = answers('KEYS', '*');
    await client.expect(['PING'], '+PONG\r\n');
    served.split(1, split);
    expect(await size).to.equal(keys.length);
    expect(((await listed) as string[]).sort()).to.deep.equal([...keys].sort());
    expect(await answers('FLUSHALL')).to.equal('OK');
    expect(await answers('DBSIZE')).to.equal(0);
  });

  it('scans both shards', async () => {
    const found = new Set<string>();
    let cursor = '0';
    let pages = 0;
    do {
      client.command('SCAN', cursor, 'COUNT', '20');
      const [next, page] = (await readReply(client)) as [string, string[]];
      for (const key of page) found.add(key);
      cursor = next;
      if (++pages === 3) served.split(1, split);
    } while (cursor !== '0');
    expect([...found].sort()).to.deep.equal([...keys].sort());
  });

  it('finds a random key that only the new shard has', async () => {
    await readReply(client.command('DEL', ...keys.filter((key) => !upperKeys.includes(key))));
    const router = served.routers[1] ?? expect.fail('no node');
    const send = router.send.bind(router);
    router.send = (request) => {
      router.send = send;
      served.split(1, split);
      send(request);
    };
    expect(await readReply(client.command('RANDOMKEY'))).to.be.oneOf(upperKeys);
  });
});
