/** Reads a shard from its leader while clients write, and loads it into another engine. */
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import type { Client } from '@r-db/client/rdb-client.ts';
import type { Words } from '@r-db/client/redis/command-buffer.ts';
import { realScheduler } from '@r-db/kubernetes/scheduler.ts';
import { MemoryLeases } from '@r-db/leases/memory-leases.ts';
import { engineLimits } from '@r-db/node/engine/limits.ts';
import type { CopyReader } from '@r-db/node/replication/copy-reader.ts';
import { EngineNode, identity } from '@r-db/node/replication/testing/engine-node.ts';
import { newContent, storeShardLease } from '@r-db/node/replication/testing/stored-lease.ts';
import type { ReadShardResponse } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { createBackup } from './create-backup.ts';
import { parseKey } from './encrypt.ts';
import { commandsOf } from './key-commands.ts';
import { LoadedShard } from './loaded-shard.ts';
import { restoreBackup } from './restore-backup.ts';
import { decodeShard, encodeShard } from './shard-file.ts';
import { MemoryStore } from './testing/memory-store.ts';

const keys = 400;
/** Long enough for several parts of the data. */
const padding = 'x'.repeat(4_000);

const textOf = (word: Words[number]): string =>
  word instanceof Uint8Array ? Buffer.from(word).toString() : String(word);

describe('a shard that is read by a backup', function () {
  this.timeout(60_000);
  let node: EngineNode;
  let onChange: () => void;

  beforeEach(async () => {
    onChange = () => {};
    const leases = new MemoryLeases({ scheduler: realScheduler });
    storeShardLease(leases, { ...identity, shard: 0, content: newContent(['demo-0']) });
    node = new EngineNode({ ordinal: 0, leases, onChange: () => onChange(), minInSync: 1 });
    node.host.setAddresses(new Map([['demo-0', await node.listen()]]));
    node.host.start();
    while (node.host.core(0)?.serving.role !== 'leader') {
      await new Promise<void>((resolve) => {
        onChange = resolve;
      });
    }
  });

  afterEach(() => node.host[Symbol.asyncDispose]());

  async function* read(reader: CopyReader, onPart: () => Promise<void>) {
    let format: ReadShardResponse['format'] = {
      ...{
        hashSeed: node.harness.arena.options.hashSeed,
        contentFormat: engineLimits.contentFormat,
      },
      ...{ firstSlot: reader.slots.first, lastSlot: reader.slots.last },
    };
    do {
      const part = await reader.next();
      if (typeof part === 'string') throw new Error(part);
      const entries = part.entries.map((entry) => Buffer.from(entry));
      yield { format, entries, cut: Buffer.from(part.cut) };
      format = undefined;
      await onPart();
    } while (!reader.isAtEnd);
  }

  const valuesOf = (shard: LoadedShard): Map<string, string> => {
    const text = (bytes: Uint8Array = new Uint8Array()) => Buffer.from(bytes).toString();
    return new Map([...shard.keys(0)].map(({ key, value }) => [text(key), text(value)]));
  };

  it('has the data of one moment', async () => {
    for (let key = 0; key < keys; key++) await node.run('SET', `key:${key}`, `${padding}0`);
    const reader = node.host.readCopy(0);
    if (typeof reader === 'string') throw new Error(reader);
    expect(node.host.readCopy(0)).to.equal('in-use');
    let round = 0;
    /** All keys change between two parts, in the same order. Some are new, and some are deleted. */
    const write = async (): Promise<void> => {
      round++;
      for (let key = 0; key < keys; key += 7) {
        await node.run('SET', `key:${key}`, `${padding}${round}`);
      }
      await node.run('SET', `new:${round}`, 'x');
      await node.run('DEL', `key:${round}`);
    };
    const shard = new LoadedShard();
    await shard.load(decodeShard(encodeShard(read(reader, write))));
    expect(round).to.be.above(5);
    const values = valuesOf(shard);
    // The last writes came after the last part.
    const last = String(round - 1);
    for (let key = 0; key < keys; key += 7) {
      if (key === 0 || key >= round) expect(values.get(`key:${key}`)?.slice(4_000)).to.equal(last);
    }
    for (let one = 1; one < round; one++) {
      expect(values.get(`new:${one}`), `new:${one}`).to.equal('x');
      if (one % 7 !== 0) expect(values.has(`key:${one}`), `key:${one}`).to.equal(false);
    }
    expect(values.has(`new:${round}`)).to.equal(false);
    reader[Symbol.dispose]();
    expect(await node.run('SET', 'after', 'x')).to.equal('+OK\r\n');
    expect(node.host.readCopy(0)).to.be.an('object');
  });

  it('sends the writes of a long pause in short parts', async () => {
    const writeAll = async (round: number): Promise<void> => {
      const value = `${round}`.repeat(4_000);
      for (let key = 0; key < keys; key++) await node.run('SET', `key:${key}`, value);
    };
    await writeAll(0);
    using reader = node.host.readCopy(0) as CopyReader;
    const rounds = [1, 2];
    const parts = await Array.fromAsync(
      read(reader, async () => {
        for (const round of rounds.splice(0)) await writeAll(round);
      }),
    );
    const lengths = parts.map(({ entries, cut }) => Buffer.concat([...entries, cut]).length);
    expect(Math.max(...lengths)).to.be.below(1.5 * 2 ** 20);
    const shard = new LoadedShard();
    await shard.load(decodeShard(encodeShard(Readable.from(parts))));
    expect([...valuesOf(shard).values()]).to.deep.equal(Array(keys).fill('2'.repeat(4_000)));
  });

  it('can only be restored with the key of the backup', async () => {
    await node.run('SET', 'account', 'secret');
    const client = {
      topology: () => ({ cluster: 'demo', version: '1', shards: [{ shard: 0, firstSlot: 0 }] }),
      readShard: async function* () {
        using reader = node.host.readCopy(0) as CopyReader;
        yield* read(reader, async () => {});
      },
    } as unknown as Client;
    const store = new MemoryStore();
    const { signal } = new AbortController();
    const key = parseKey(`${'k'.repeat(32)}\n`);
    const { name: backup } = await createBackup({ client, store, key, signal });
    const restored: string[] = [];
    const writer = {
      write: async (_database: number, _key: Buffer, commands: readonly Words[]) => {
        for (const words of commands) restored.push(words.map(textOf).join(' '));
      },
      settle: async () => undefined,
      evicts: false,
      [Symbol.asyncDispose]: async () => undefined,
    };
    const openWriter = async () => writer;
    const restore = (used: Buffer | undefined) =>
      restoreBackup({ store, backup, key: used, openWriter, signal }).catch(
        (error: Error) => error,
      );
    expect(String(await restore(undefined))).to.match(/it is encrypted: give its key$/);
    expect(String(await restore(parseKey('w'.repeat(32))))).to.match(/the key is wrong, or/);
    expect(restored).to.deep.equal([]);
    expect(await restore(key)).to.deep.equal({ keys: 1, problems: [] });
    expect(restored).to.deep.equal(['SET account secret']);
  });

  /** Returns the commands that create all keys of the node again. */
  async function commandsOfAll(): Promise<readonly (readonly string[])[]> {
    using reader = node.host.readCopy(0) as CopyReader;
    const shard = new LoadedShard();
    await shard.load(decodeShard(encodeShard(read(reader, async () => {}))));
    const commands = [...shard.keys(0)].flatMap((key) => [...commandsOf(shard, key)]);
    return commands.map((words) => words.map(textOf));
  }

  const longElements = Array.from({ length: 180 }, (_, at) => String(at).padEnd(100_000, 'x'));

  it('has commands for a list whose elements are too long for one reply', async () => {
    const elements = ['short', ...longElements, 'last'];
    for (const element of elements) await node.run('RPUSH', 'list', element);
    const pushes = (await commandsOfAll()).filter(([name]) => name === 'RPUSH');
    expect(pushes.flatMap((words) => words.slice(2)).join() === elements.join()).to.equal(true);
  });

  it('has commands for a hash whose fields are too long for the input window', async () => {
    for (const field of longElements) await node.run('HSET', 'hash', field, 'value');
    const [expiring = ''] = longElements;
    await node.run('HPEXPIREAT', 'hash', '4102444800000', 'FIELDS', '1', expiring);
    const commands = await commandsOfAll();
    const pairs = commands.flatMap((words) => (words[0] === 'HSET' ? words.slice(2) : []));
    expect(pairs.length).to.equal(2 * longElements.length);
    const expiries = commands.filter(([name]) => name === 'HPEXPIREAT');
    expect(expiries.map((words) => words.at(-1) === expiring)).to.deep.equal([true]);
  });

  /** The commands must not change if two hours pass after the first one with this name. */
  async function expectSameAfterDelay(slowCommand: string): Promise<void> {
    using reader = node.host.readCopy(0) as CopyReader;
    const shard = new LoadedShard();
    await shard.load(decodeShard(encodeShard(read(reader, async () => {}))));
    const list = function* () {
      for (const key of shard.keys(0)) yield* commandsOf(shard, key);
    };
    const expected = [...list()];
    const commands: Words[] = [];
    const { now } = Date;
    try {
      for (const words of list()) {
        commands.push(words);
        if (words[0] === slowCommand) Date.now = () => now() + 7_200_000;
      }
    } finally {
      Date.now = now;
    }
    expect(commands.map(([name]) => name)).to.include(slowCommand);
    expect(isDeepStrictEqual(commands, expected)).to.equal(true);
  }

  it('keeps the expiry of fields that expire during their restore', async () => {
    for (const [at, value] of longElements.entries()) {
      await node.run('HSET', 'hash', `${at}`, value);
      await node.run('HEXPIRE', 'hash', '3600', 'FIELDS', '1', `${at}`);
    }
    await expectSameAfterDelay('HSET');
  });

  it('has all commands for a stream that expires during its restore', async () => {
    for (const value of longElements) await node.run('XADD', 'stream', '*', 'field', value);
    await node.run('XGROUP', 'CREATE', 'stream', 'readers', '0');
    await node.run(...'XREADGROUP GROUP readers one COUNT 1 STREAMS stream >'.split(' '));
    await node.run('EXPIRE', 'stream', '3600');
    await expectSameAfterDelay('XADD');
  });

  it('has commands that create a stream again which is too long for DUMP', async () => {
    const value = 'x'.repeat(100_000);
    for (let id = 1; id <= 180; id++) await node.run('XADD', 'stream', `${id}-1`, 'field', value);
    await node.run('XGROUP', 'CREATE', 'stream', 'readers', '0');
    await node.run('XGROUP', 'CREATECONSUMER', 'stream', 'readers', 'idle');
    const readTwo = [
      'XREADGROUP',
      'GROUP',
      'readers',
      'busy',
      'COUNT',
      '2',
      'STREAMS',
      'stream',
      '>',
    ];
    await node.run(...readTwo);
    await node.run('XACK', 'stream', 'readers', '1-1');
    await node.run('XDEL', 'stream', '180-1');
    expect(await node.run('DUMP', 'stream')).to.match(/^-ERR/);
    const state = async (): Promise<string[]> => [
      await node.run('XLEN', 'stream'),
      ...(await node.run('XINFO', 'STREAM', 'stream')).split('first-entry').slice(0, 1),
      await node.run('XINFO', 'GROUPS', 'stream'),
      (await node.run('XPENDING', 'stream', 'readers', '-', '+', '9')).replace(/:\d+\r\n:/, ':'),
      (await node.run('XINFO', 'CONSUMERS', 'stream', 'readers')).replace(
        /(idle|inactive)\r\n:\d+/g,
        '$1',
      ),
    ];
    const before = await state();
    const reader = node.host.readCopy(0);
    if (typeof reader === 'string') throw new Error(reader);
    const shard = new LoadedShard();
    await shard.load(decodeShard(encodeShard(read(reader, async () => {}))));
    reader[Symbol.dispose]();
    for (const key of shard.keys(0)) {
      for (const words of commandsOf(shard, key)) {
        const reply = await node.run(...words.map((word) => textOf(word)));
        expect(reply, String(words[0])).to.not.match(/^-/);
      }
    }
    expect(await state()).to.deep.equal(before);
  });
});
