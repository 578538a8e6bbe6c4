/** Each bound can refuse at any moment. A connection can end then, but all that it gets must be true. */
import { setTimeout as sleep } from 'node:timers/promises';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { UserReader } from '../access/read-users.ts';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { injectRefusals } from './testing/refusals.ts';

const rights = [
  { name: 'default', access: 'Admin' },
  { name: 'app', access: 'ReadWrite', keys: ['{*'] },
];
const users = new UserReader().read(
  { users: JSON.stringify(rights), password: undefined, passwordsDirectory: '/x' },
  new Map(rights.map(({ name }) => [name, 'secret'])),
).table;

const lengths = [1, 300, 2000, 20_000, 70_000, 300_000, 1_200_000];
const textOf = (length: number): string => ''.padEnd(length, 'abcdefg');
const refusal = /^(BUSY|OOM|UNKNOWN|EXECABORT|CLUSTERDOWN|TRYAGAIN|ERR the client has closed)/;
const script = 'return redis.call("APPEND", KEYS[1], ARGV[1])';

interface Command {
  readonly words: readonly string[];
  readonly reply: unknown;
  /** The write that the reply acknowledges. */
  readonly write?: Write;
}
interface Write {
  readonly key: string;
  readonly value: string;
}

const kinds = {
  write: (write) => [
    { words: ['APPEND', write.key, write.value], reply: write.value.length, write },
  ],
  script: (write) => [
    { words: ['EVAL', script, '1', write.key, write.value], reply: write.value.length, write },
  ],
  read: ({ key, value }) => [{ words: ['GET', key.slice(0, 3) + value.length], reply: value }],
  readBoth: ({ key, value }) => [
    { words: ['MGET', key.slice(0, 3) + value.length, key], reply: [value, null] },
  ],
  swap: (write) => [{ words: ['SET', write.key, write.value, 'GET'], reply: null, write }],
  readMany: ({ key }) => [
    {
      words: ['MGET', ...Array(300).fill(`${key.slice(0, 3)}2000`)],
      reply: Array(300).fill(textOf(2000)),
    },
  ],
  select: (write) => [
    { words: ['SELECT', '1'], reply: 'OK' },
    { words: ['GET', `${write.key.slice(0, 3)}1`], reply: null },
    { words: ['SELECT', '0'], reply: 'OK' },
  ],
  echo: ({ key }) => [{ words: ['ECHO', key], reply: key }],
  wait: ({ key }) => [{ words: ['BLPOP', key, '0.002'], reply: null }],
  search: () => [{ words: ['KEYS', 'none*'], reply: [] }],
  publish: ({ key, value }) => [{ words: ['PUBLISH', key, value], reply: 0 }],
  listen: ({ key }) => [
    { words: ['SUBSCRIBE', key], reply: ['subscribe', key, 1] },
    { words: ['UNSUBSCRIBE', key], reply: ['unsubscribe', key, 0] },
  ],
  transaction: (write) => [
    { words: ['MULTI'], reply: 'OK' },
    { words: ['APPEND', write.key, write.value], reply: 'QUEUED' },
    { words: ['GET', write.key], reply: 'QUEUED' },
    { words: ['EXEC'], reply: [write.value.length, write.value], write },
  ],
} satisfies Record<string, (write: Write) => Command[]>;

const step = fc.record({
  kind: fc.constantFrom(...(Object.keys(kinds) as (keyof typeof kinds)[])),
  tag: fc.constantFrom('{a}', '{b}'),
  length: fc.constantFrom(1, 1, 300, ...lengths),
  /** The client pauses at this byte of the step, from its end if it is negative. */
  cut: fc.option(fc.integer({ min: -20, max: 20 }), { freq: 2 }),
});
const plan = fc.record({
  steps: fc.array(step, { minLength: 2, maxLength: 8 }),
  user: fc.constantFrom('default', 'app'),
  closesEarly: fc.constantFrom(false, false, true),
});
type Plan = typeof plan extends fc.Arbitrary<infer T> ? T : never;

async function logIn(port: number, user = 'default'): Promise<RawClient> {
  const client = await RawClient.connect(port);
  await client.expect(['AUTH', user, 'secret'], '+OK\r\n');
  return client;
}

let keys = 0;

async function sendPipeline(client: RawClient, { steps, closesEarly }: Plan): Promise<Command[]> {
  const all: Command[] = [];
  for (const { kind, tag, length, cut } of steps) {
    const commands = kinds[kind]({ key: `${tag}key${keys++}`, value: textOf(length) });
    all.push(...commands);
    const bytes = Buffer.concat(commands.map(({ words }) => encode(words)));
    client.send(bytes.subarray(0, cut ?? 0));
    if (cut !== null) await sleep(1);
    client.send(bytes.subarray(cut ?? 0));
  }
  if (closesEarly) client.socket.end();
  return all;
}

/** Returns the values that each key can have. */
async function expectReplies(client: RawClient, commands: readonly Command[]) {
  const values = new Map<string, (string | null)[]>();
  for (const { words, reply, write } of commands) {
    const found = await readReply(client).catch((error: Error) => {
      // The connection can end inside of a value, but no error can be a part of that.
      expect(error.message.slice(0, 11) + error.message.slice(-80)).to.match(/^ended after[^-]*$/);
      return new Error('UNKNOWN');
    });
    const error = [found].flat().find((one) => one instanceof Error);
    if (error === undefined) expect(found, words[0]).to.deep.equal(reply);
    else expect(error.message).to.match(refusal);
    if (write === undefined) continue;
    const isUnknown = error?.message.startsWith('UNKNOWN');
    values.set(write.key, isUnknown ? [null, write.value] : [error ? null : write.value]);
  }
  return values;
}

describe('pipelines under random refusals', () => {
  for (const name of ['direct', 'any']) {
    it(`get true replies on the port ${name}, and leave no memory in use`, async () => {
      await using served = await serveAny(name === 'any' ? 2 : 1, { shards: 2, users });
      const port = (name === 'any' ? served.ports[0] : served.nodes[0]?.port) ?? 0;
      await using writer = await logIn(port);
      for (const length of lengths) {
        for (const tag of ['{a}', '{b}']) {
          await runCommand(writer, 'SET', tag + length, textOf(length));
        }
      }
      await writer.command('QUIT').rest();
      writer.socket.end();
      using refusals = injectRefusals(served, Math.random);
      const runPlans = async (plans: readonly Plan[]) => {
        await using stack = new AsyncDisposableStack();
        const clients: [RawClient, Plan][] = [];
        for (const one of plans) clients.push([stack.use(await logIn(port, one.user)), one]);
        refusals.begin();
        const values = await Promise.all(
          clients.map(async ([client, one]) =>
            expectReplies(client, await sendPipeline(client, one)),
          ),
        );
        refusals.end();
        await using reader = await logIn(port);
        for (const [key, possible] of values.flatMap((one) => [...one])) {
          expect(await runCommand(reader, 'GETDEL', key), key).to.be.oneOf(possible);
        }
      };
      const property = fc.property(fc.tuple(plan, plan), async (plans) => {
        await runPlans(plans);
        while (refusals.countUsed().some((used) => used !== 0)) await sleep(1);
      });
      await fc.assert(property, {
        numRuns: randomRuns(40),
        plugins: [fc.timeout(20_000)],
        endOnFailure: true,
      });
    }).timeout(120_000);
  }
});
