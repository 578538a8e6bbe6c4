/**
 * Random pipelines on the port `any`, while connections between nodes break, batches are rolled back, and shards begin and
 * end to have other replicas. Every write must happen once, and every reply must belong to its command.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Outcome } from '../../replication/batches.ts';
import { limits } from '../../replication/core/limits.ts';
import type { Sessions } from '../../replication/core/session-table.ts';
import { readReply } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';
import type { TestCommits } from '../../server/testing/test-commits.ts';
import { forwardingLimits } from './limits.ts';

type Random = (below: number) => number;
type Words = readonly string[];
/** Commands and all of their replies. */
type Step = readonly [commands: readonly Words[], replies: string];

const nodes = 3;
const shards = 6;
const script =
  "local sum = redis.call('INCRBY', KEYS[1], ARGV[1]) redis.call('RPUSH', KEYS[2], sum) return sum";

/** Numbers from 0 to `below` - 1. Equal seeds have the same numbers. */
function randomNumbers(seed: number): Random {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fff_ffff;
    return Math.floor((state / 0x8000_0000) * below);
  };
}

const bulk = (value: string | undefined): string =>
  value === undefined ? '$-1\r\n' : `$${value.length}\r\n${value}\r\n`;
const array = (replies: readonly string[]): string => `*${replies.length}\r\n${replies.join('')}`;

/** The keys of one client, and what its commands must reply. */
class ClientModel {
  readonly #random: Random;
  readonly #name: string;
  readonly #texts = new Map<string, string>();
  readonly #counters = new Map<string, number>();
  readonly #lists = new Map<string, string[]>();
  /** Transactions can have keys in several slots. */
  readonly #isPerSlot: boolean;
  #written = 0;

  constructor(name: string, random: Random, isPerSlot: boolean) {
    this.#name = name;
    this.#random = random;
    this.#isPerSlot = isPerSlot;
  }

  /** Half of the keys are in the same slot. */
  #key(kind: string): string {
    const number = this.#random(6);
    return this.#random(2) === 0 ? this.#tagged(kind) : `${kind}:${this.#name}:${number}`;
  }

  #tagged(kind: string): string {
    return `${kind}:{${this.#name}}:${this.#random(4)}`;
  }

  #list(key: string): string[] {
    const known = this.#lists.get(key) ?? [];
    this.#lists.set(key, known);
    return known;
  }

  #increment(key: string, by = 1): number {
    const sum = (this.#counters.get(key) ?? 0) + by;
    this.#counters.set(key, sum);
    return sum;
  }

  nextStep(): Step {
    const random = this.#random;
    switch (random(12)) {
      case 0:
        return this.#transaction();
      case 1: {
        const [counter, list, by] = [this.#tagged('n'), this.#tagged('l'), random(9)];
        const sum = this.#increment(counter, by);
        this.#list(list).push(`${sum}`);
        return [[['EVAL', script, '2', counter, list, `${by}`]], `:${sum}\r\n`];
      }
      case 2: {
        const pairs = Array.from({ length: 4 }, () => [this.#key('t'), `${this.#written++}`]);
        for (const [key = '', value = ''] of pairs) this.#texts.set(key, value);
        return [[['MSET', ...pairs.flat()]], '+OK\r\n'];
      }
      case 3: {
        const keys = Array.from({ length: 4 }, () => this.#tagged('t'));
        return [[['MGET', ...keys]], array(keys.map((key) => bulk(this.#texts.get(key))))];
      }
      case 4: {
        const [key, value] = [this.#tagged('t'), 'long'.repeat(random(40_000))];
        this.#texts.set(key, value);
        return [[['SET', key, value]], '+OK\r\n'];
      }
      case 5: {
        const key = this.#key('l');
        const popped = this.#list(key).splice(0, 3);
        const isEmpty = popped.length === 0;
        return [[['LPOP', key, '3']], isEmpty ? '*-1\r\n' : array(popped.map(bulk))];
      }
      case 6: {
        const key = this.#key('l');
        const value = this.#list(key).shift();
        if (value !== undefined) {
          return [[['BLPOP', key, '0']], array([bulk(key), bulk(value)])];
        }
        return [[['LLEN', key]], ':0\r\n'];
      }
      case 7: {
        const key = this.#key('n');
        this.#increment(key);
        const read = `${this.#increment(key)}`;
        const commands = [
          ['CLIENT', 'REPLY', 'SKIP'],
          ['INCR', key],
          ['INCR', key],
        ];
        return [commands, `:${read}\r\n`];
      }
      case 8:
        return this.#changeText(this.#key('t'));
      default:
        return random(2) === 0 ? this.#push(this.#key('l')) : this.#count(this.#key('n'));
    }
  }

  #changeText(key: string): Step {
    const value = `${this.#texts.get(key) ?? ''}x`;
    this.#texts.set(key, value);
    return [[['APPEND', key, 'x']], `:${value.length}\r\n`];
  }

  #push(key: string): Step {
    const length = this.#list(key).push(`${this.#written}`);
    return [[['RPUSH', key, `${this.#written++}`]], `:${length}\r\n`];
  }

  #count(key: string): Step {
    return [[['INCR', key]], `:${this.#increment(key)}\r\n`];
  }

  /** A long transaction needs several calls of the engine. */
  #transaction(): Step {
    const random = this.#random;
    const isWatched = !this.#isPerSlot && random(3) === 0;
    const key = (kind: string): string => (this.#isPerSlot ? this.#key(kind) : this.#tagged(kind));
    const steps = Array.from({ length: random(4) === 0 ? 1_500 : 1 + random(5) }, () =>
      random(2) === 0 ? this.#push(key('l')) : this.#count(key('n')),
    );
    const commands = [...steps.flatMap(([all]) => all)];
    const watch = isWatched ? [['WATCH', this.#tagged('t')]] : [];
    return [
      [...watch, ['MULTI'], ...commands, ['EXEC']],
      `${'+OK\r\n'.repeat(watch.length + 1)}${'+QUEUED\r\n'.repeat(steps.length)}${array(steps.map(([, reply]) => reply))}`,
    ];
  }

  /** Reads all keys. */
  readAll(): Step[] {
    return [
      ...[...this.#texts].map(([key, value]): Step => [[['GET', key]], bulk(value)]),
      ...[...this.#counters].map(([key, sum]): Step => [[['GET', key]], bulk(`${sum}`)]),
      ...[...this.#lists].map(
        ([key, values]): Step => [[['LRANGE', key, '0', '-1']], array(values.map(bulk))],
      ),
    ];
  }
}

async function runSteps(client: RawClient, steps: readonly Step[]): Promise<void> {
  client.send(Buffer.concat(steps.flatMap(([commands]) => commands.map(encode))));
  for (const [commands, replies] of steps) {
    const found = await client.read(replies.length);
    if (found === replies) continue;
    const [sent, got, wanted] = [JSON.stringify(commands), found, replies].map((text) =>
      text.slice(0, 300),
    );
    expect.fail(`${sent}: ${JSON.stringify(got)} instead of ${JSON.stringify(wanted)}`);
  }
}

async function runRounds(client: RawClient, model: ClientModel, random: Random): Promise<void> {
  for (let round = 0; round < 8; round++) {
    const steps = Array.from({ length: 1 + random(50) }, () => model.nextStep());
    await runSteps(client, steps);
  }
}

/** Some engine calls leave a backlog until the next turn, so that leaders stop in the middle of requests. */
function addBacklogs(served: AnyNodes, random: Random): void {
  for (const [from, { engine }] of served.nodes.entries()) {
    const execute = engine.execute.bind(engine);
    engine.execute = (...given) => {
      const ends = { from, to: random(4 * nodes) };
      if (ends.to < nodes) {
        served.setBacklog(ends, forwardingLimits.forwardUnsentBytesMax + 1);
        setImmediate(() => served.setBacklog(ends, 0));
      }
      return execute(...given);
    };
  }
}

/** Disturbs the nodes until `isOver`. `rolledBack`: the outcome of some batches. */
async function disturb(
  served: AnyNodes,
  { random, rolledBack }: { readonly random: Random; readonly rolledBack: Outcome },
  isOver: () => boolean,
): Promise<void> {
  addBacklogs(served, random);
  while (!isOver()) {
    await nextTurn();
    if (random(60) === 0) served.breakConnections();
    for (let shard = 0; shard < shards; shard++) {
      const commits = served.commits[shard % nodes];
      if (random(3) === 0) commits?.resolve(shard, random(15) === 0 ? rolledBack : 'committed');
      commits?.seal(shard);
      if (random(100) === 0) commits?.setReplicated(shard, !commits.isReplicated(shard));
    }
  }
  for (let shard = 0; shard < shards; shard++) {
    expect(served.commits[shard % nodes]?.setReplicated(shard, false)).to.equal(true);
  }
}

describe('writes on the port any', () => {
  it('happen once if their session ends in the middle of a request', async () => {
    await using served = await serveAny(nodes, { shards });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const value = 'v'.repeat(70_000);
    await client.expect(['SET', '{a}', value], '+OK\r\n');
    const shard = keyToShard('{a}', shards);
    const sessions = served.commits[shard % nodes]?.sessions(shard) as Sessions;
    const begin = sessions.beginRequest.bind(sessions);
    let parts = 0;
    sessions.beginRequest = (id, wallMs) => (++parts === 2 ? { kind: 'ended' } : begin(id, wallMs));
    // The long value ends the first part of the request.
    const commands = [
      ['INCR', '{a}:1'],
      ['GET', '{a}'],
      ['INCR', '{a}:2'],
    ];
    await runSteps(client, [[commands, `:1\r\n${bulk(value)}:1\r\n`]]);
    expect(parts).to.be.above(2);
  });

  it('are not refused after their commit, because a later read saw a refused batch', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const [{ port, services }] = served.nodes as [Served];
    const [commits] = served.commits as [TestCommits];
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await using other = await RawClient.connect(port);
    const value = 'v'.repeat(70_000);
    await client.expect(['SET', 'a', value], '+OK\r\n');
    commits.setReplicated(0, true);
    // The time for clients ends after each engine call of the request.
    const { batches, time } = services;
    const [hold, { isOverAfter, runLater }] = [batches.hold.bind(batches), time];
    let called = Promise.withResolvers<() => void>();
    batches.hold = (holder) => {
      time.isOverAfter = () => true;
      time.runLater = called.resolve;
      setImmediate(called.resolve, () => {});
      return hold(holder);
    };
    const runCall = async (begin: () => void): Promise<() => void> => {
      called = Promise.withResolvers();
      begin();
      return await called.promise.finally(() => Object.assign(time, { isOverAfter, runLater }));
    };
    const commands = [encode(['INCR', '{a}n']), encode(['MGET', ...'aaaaa'])];
    const beginRead = await runCall(() => client.send(Buffer.concat(commands)));
    commits.seal(0);
    commits.resolve(0, 'committed');
    await runCall(() => other.command('SET', 'b', '1'));
    const continueRead = await runCall(beginRead);
    batches.hold = hold;
    commits.seal(0);
    commits.resolve(0, 'no-memory');
    continueRead();
    expect(await readReply(client)).to.equal(1);
    expect(await readReply(client)).to.deep.equal(Array(5).fill(value));
  });

  const given = process.env['SEED'];
  for (const seed of given === undefined ? [1, 2, 3] : [Number(given)]) {
    it(`happen once, and have their own replies, seed ${seed}`, async () => {
      const transactions = seed % 2 === 0 ? 'PerSlot' : 'OneSlot';
      await using served = await serveAny(nodes, { shards, settings: { transactions } });
      const random = randomNumbers(seed);
      const isPerSlot = transactions === 'PerSlot';
      const clients = await Promise.all(
        [...served.ports, ...served.ports].map(async (port, index) => ({
          client: await RawClient.connect(port),
          model: new ClientModel(`client${index}`, randomNumbers(seed * 100 + index), isPerSlot),
        })),
      );
      let isOver = false;
      const runClients = async (): Promise<void> => {
        try {
          await Promise.all(clients.map(({ client, model }) => runRounds(client, model, random)));
        } finally {
          isOver = true;
        }
      };
      await Promise.all([
        runClients(),
        disturb(served, { random, rolledBack: 'not-taken' }, () => isOver),
      ]);
      for (const { client, model } of clients) await runSteps(client, model.readAll());
      for (const { client } of clients) client.socket.destroy();
    });

    it(`happen at most once if their session ends, and never if they are refused, seed ${seed}`, async () => {
      const sessionBounds = { ...limits, sessionsMax: 4, sessionResultBytesMax: 1_000 };
      await using served = await serveAny(nodes, { shards, sessionBounds });
      const random = randomNumbers(seed);
      const clients = await Promise.all(
        [...served.ports, ...served.ports].map((port) => RawClient.connect(port)),
      );
      for (const [name, client] of clients.entries()) {
        await client.expect(['SET', `{list${name % 3}}`, 'v'.repeat(600)], '+OK\r\n');
      }
      /** The reply to each value that was appended: the length of its list, or an error. */
      const replies = new Map<string, unknown>();
      let isOver = false;
      const append = async (client: RawClient, name: number): Promise<void> => {
        for (let round = 0; round < 20; round++) {
          const values = Array.from({ length: 1 + random(12) }, (_, i) => `${name}:${round}:${i}`);
          for (const value of values) {
            client.command('RPUSH', `list${random(3)}`, value);
            client.command('GET', `{list${random(3)}}`);
          }
          for (const value of values) {
            replies.set(value, await readReply(client));
            await readReply(client);
          }
        }
      };
      const runClients = async (): Promise<void> => {
        try {
          await Promise.all(clients.map(append));
        } finally {
          isOver = true;
        }
      };
      const disturbance = { random, rolledBack: 'no-memory' } as const;
      await Promise.all([runClients(), disturb(served, disturbance, () => isOver)]);
      const places = new Map<string, number[]>();
      for (let list = 0; list < 3; list++) {
        clients[0]?.command('LRANGE', `list${list}`, '0', '-1');
        const values = (await readReply(clients[0] as RawClient)) as string[];
        for (const [index, value] of values.entries()) {
          places.set(value, [...(places.get(value) ?? []), index + 1]);
        }
      }
      for (const client of clients) client.socket.destroy();
      for (const [value, reply] of replies) {
        const found = places.get(value) ?? [];
        const isUnknown = reply instanceof Error && reply.message.startsWith('UNKNOWN ');
        if (isUnknown && found.length === 1) continue;
        expect(found, `${value}: ${reply}`).to.deep.equal(typeof reply === 'number' ? [reply] : []);
      }
    });
  }
});
