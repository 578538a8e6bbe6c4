import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { Glob } from '../../engine/glob.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { matchingEntries } from '../../runtime/scan-match.ts';
import { runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { pubsub } from '../any/cluster-pubsub.ts';
import { ShardCaller } from '../any/shard-caller.ts';
import { Reply } from '../resp-reply.ts';
import { serverCommands } from './index.ts';

const channels = Array.from({ length: 20 }, (_, index) => `c${index}`);
const wordsOf = (command: string) => command.split(' ').map((one) => Buffer.from(one));

/** Serves keys and channels. The commands of `runRead` must wait for a turn at each opportunity. */
async function serveSlowly() {
  const served = await serveAny(1, { shards: 1 });
  const [[node], [router]] = [served.nodes, served.routers];
  if (node === undefined || router === undefined) throw new Error('no node');
  const client = await RawClient.connect(node.port);
  const pairs = Array.from({ length: 4000 }, (_, index) => [`{a}${index}`, '1']);
  await runCommand(client, 'MSET', ...pairs.flat());
  for (const channel of channels) await runCommand(client, 'SUBSCRIBE', channel);
  const turns = { count: 0, waiting: 0, waitingMax: 0 };
  const countTurn = async () => {
    turns.count++;
    turns.waitingMax = Math.max(turns.waitingMax, ++turns.waiting);
    await nextTurn();
    turns.waiting--;
  };
  const time = { isOver: true, isOverAfter: () => true, nextTurn: countTurn };
  const ask = () => countTurn().then(() => []);
  const services = Object.assign({ ...node.services }, { time, ask });
  const runRead = async (command: string, isGone = () => false): Promise<string> => {
    const [first, ...rest] = wordsOf(command);
    const caller = { protocol: 2, shard: 0, database: 0, clientId: 0, isGone } as const;
    if (String(first) === 'any') {
      return String(await pubsub({ ...caller, words: rest, router, services, hasLeft: isGone }));
    }
    const reply = new Reply(2);
    const call = {
      arguments: wordsOf(command),
      connection: new ShardCaller(caller),
      services,
      reply,
    };
    await serverCommands.get(String(first))?.run(call);
    return reply.bytes().toString();
  };
  const close = async () => {
    await client[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  };
  return { runRead, turns, services, [Symbol.asyncDispose]: close };
}

describe('reads that work in slices', () => {
  const lists = [
    'KEYS *',
    'PUBSUB CHANNELS',
    'any PUBSUB CHANNELS',
    'CLUSTER GETKEYSINSLOT 15495 9999',
  ];

  for (const command of [
    ...lists,
    'CLUSTER COUNTKEYSINSLOT 15495',
    'CONFIG GET a* b* c* d*',
    'SCAN 0 COUNT 9999',
  ]) {
    it(`${command} ends when its connection closes`, async () => {
      await using served = await serveSlowly();
      await served.runRead(command, () => served.turns.count > 0);
      expect(served.turns.count).to.equal(1);
    });
  }

  it('RANDOMKEY stops skipping the keys of other databases when its connection closes', async () => {
    await using served = await serveSlowly();
    const { services, turns } = served;
    services.engine.scan = () => ({
      status: 'ok',
      cursor: turns.count < 9 ? 1n : 0n,
      looked: 0,
      entries: [],
    });
    await served.runRead('RANDOMKEY', () => turns.count > 0);
    expect(turns.count).to.equal(1);
  });

  it('matches no further keys for a client that has gone', async () => {
    await using served = await serveSlowly();
    const key = Buffer.from('a');
    const entries = Array(9).fill({ key, type: 'string', undecided: true });
    const isGone = () => served.turns.count > 0;
    await matchingEntries(entries, new Glob(key), { time: served.services.time, isGone });
    expect(served.turns.count).to.equal(1);
  });

  for (const command of [...lists, 'CLIENT LIST']) {
    it(`${command} collects one reply at a time`, async () => {
      await using served = await serveSlowly();
      const [first, second] = await Promise.all([served.runRead(command), served.runRead(command)]);
      expect(served.turns.waitingMax).to.equal(1);
      expect(second).to.equal(first);
    });
  }

  it('SCAN returns all keys in short pages while too many others run', async () => {
    await using served = await serveSlowly();
    const { fullScansMax } = serverLimits;
    const found = new Set<string>();
    let cursor = '0';
    do {
      const others = Array.from({ length: fullScansMax }, () =>
        served.runRead('SCAN 0 COUNT 9999'),
      );
      const page = await served.runRead(`SCAN ${cursor} COUNT 9999`);
      const keys = page.match(/\{a\}\d+/g) ?? [];
      expect(keys.length).to.be.below(1000);
      for (const key of keys) found.add(key);
      for (const full of await Promise.all(others)) expect(full).to.include('*4000\r\n');
      cursor = page.split('\r\n')[2] ?? '0';
    } while (cursor !== '0');
    expect(found.size).to.equal(4000);
  });

  it('SCAN keeps long keys for few clients at a time, while a pattern needs many turns', async () => {
    await using served = await serveSlowly();
    const { services, turns } = served;
    const entry = { key: Buffer.alloc(65_000, 'a'), type: 'string', undecided: true } as const;
    services.engine.scan = () => ({ status: 'ok', cursor: 0n, looked: 1, entries: [entry] });
    const pages = await Promise.all(
      Array.from({ length: 20 }, () => served.runRead('SCAN 0 MATCH *aaaaaaaaaaaaaaaab*')),
    );
    expect(turns.waitingMax).to.be.at.most(serverLimits.fullScansMax + 1);
    expect(new Set(pages)).to.deep.equal(new Set(['*2\r\n$1\r\n0\r\n*0\r\n']));
  });

  it('COMMAND INFO describes all names, but rejects a reply that repetitions make long', () =>
    withClient(async (client) => {
      const names = (await runCommand(client, 'COMMAND', 'LIST')) as string[];
      const entries = (await runCommand(client, 'COMMAND', 'INFO', ...names)) as string[][];
      expect(entries.map(([name]) => name)).to.deep.equal(names);
      client.command('COMMAND', 'INFO', ...Array(1000).fill('client'));
      expect(await client.line()).to.match(/^-ERR the reply has more than/);
    }));
});
