import { once } from 'node:events';
import { credentials } from '@grpc/grpc-js';
import { ClusterClient, ClusterService } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import { KeyValueClient, KeyValueService } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { engineLimits } from '../engine/limits.ts';
import { commands } from '../engine/redis-commands.ts';
import { scriptLimits } from '../scripts/limits.ts';
import { readReply, runCommand } from './testing/expect-replies.ts';
import { expensiveCalls } from './testing/expensive-calls.ts';
import type { Stage } from './testing/expensive-collection-commands.ts';
import {
  expensiveCommands,
  finalCommands,
  longScripts,
  longTransactions,
  refusedExamples,
} from './testing/expensive-commands.ts';
import {
  changesOfHugeCollections,
  fillHugeCollections,
  readsOfHugeCollections,
  removalsOfHugeCollections,
} from './testing/huge-collections.ts';
import { machineSlowness } from './testing/machine-slowness.ts';
import { MeasuredThread } from './testing/measured-thread.ts';
import { encode, RawClient } from './testing/raw-client.ts';

/**
 * Nothing may occupy a thread for more than 5 ms. The limit is three times that, because the same
 * work takes longer while other programs use the processor caches. Slower machines have more time.
 */
const turnMsMax = 15;
/** Only scripts and transactions can take longer. Then their writes are undone or committed. */
const scriptTurnMsMax = scriptLimits.cpuMicrosecondsMax / 1000 + turnMsMax;
const writingScriptTurnMsMax = scriptLimits.writingMicrosecondsMax / 1000 + turnMsMax;
/** Overtime begins after the work of one long command. */
const transactionTurnMsMax = engineLimits.overtimeMicrosecondsMax / 1000 + 2 * turnMsMax;
/**
 * Commands that return a result for each of thousands of members don't run in slices, and each member can be in another part of the
 * memory. DUMP and RESTORE copy the longest value and calculate its checksum, which takes about 15 ms. Heartbeats have much more
 * time. docs/redis.md names these commands.
 */
const longCommandMsMax = 30;
const longCommands: ReadonlySet<string> = new Set([
  ...['DUMP', 'RESTORE'],
  ...['HEXPIRE', 'HEXPIREAT', 'HGETDEL', 'HGETEX', 'HPEXPIRE', 'HPEXPIREAT', 'HSETEX'],
  ...['SMISMEMBER', 'SPOP', 'SRANDMEMBER', 'BZMPOP', 'ZMPOP', 'ZPOPMAX', 'ZPOPMIN', 'ZRANDMEMBER'],
  ...['ZRANGEBYLEX', 'ZRANGESTORE', 'ZREVRANGEBYLEX'],
]);
/**
 * Other programs and garbage collection disturb single measurements, so the shortest one counts. The first ones
 * also contain the compilation of JavaScript.
 */
const measurements = 12;
const lineEnd = Buffer.from('\r\n');
const lastReply = Buffer.from('$4\r\ndone\r\n');

/** Returns the first error among some replies. */
function errorIn(replies: Buffer): string | undefined {
  for (let at = replies.indexOf('\r\n-'); at >= 0; at = replies.indexOf('\r\n-', at + 3)) {
    const text = replies.toString('latin1', at + 3, at + 100);
    // Values can begin with a minus, too.
    if (/^[A-Z]{3}/.test(text)) return text.split('\r')[0];
  }
  return undefined;
}

describe('a node with a million keys', function () {
  // Only a hanging test needs longer. On a busy machine, the million keys alone can take a minute.
  this.timeout(300_000);
  let thread: MeasuredThread;
  /** Many idle connections, for the commands that list connections. */
  const crowd: RawClient[] = [];

  before(async () => {
    thread = await MeasuredThread.start({
      keys: 1_000_000,
      shards: 1024,
      budgetBytes: 500 * 2 ** 20,
    });
    crowd.push(
      ...(await Promise.all(Array.from({ length: 2000 }, () => RawClient.connect(thread.port)))),
    );
  });

  after(async () => {
    for (const { socket } of crowd) socket.destroy();
    await thread[Symbol.asyncDispose]();
  });

  /**
   * Sends all bytes at once, and reads until the last reply or the end of the connection. Returns an error among the
   * replies, if there is one.
   */
  async function exchange(bytes: Buffer): Promise<string | undefined> {
    await using client = await RawClient.connect(thread.port);
    const { socket } = client;
    let tail = lineEnd;
    let error: string | undefined;
    socket.removeAllListeners('data');
    const done = new Promise<void>((resolve) => {
      socket.on('data', (chunk: Buffer) => {
        const received = Buffer.concat([tail, chunk]);
        error ??= errorIn(received);
        tail = received.subarray(-lastReply.length);
        if (tail.equals(lastReply)) resolve();
      });
    });
    socket.write(Buffer.concat([bytes, encode(['ECHO', 'done'])]));
    await Promise.race([done, once(socket, 'end')]);
    return error;
  }

  /**
   * Repeats `work` until no turn takes longer than `mostMs`, but not for ever. The turns of `prepare`, which runs before
   * each repetition, don't count.
   */
  async function shortestStallMs(
    work: () => Promise<unknown>,
    mostMs = turnMsMax,
    prepare: () => Promise<unknown> = () => Promise.resolve(),
  ): Promise<number> {
    let shortestMs = Number.POSITIVE_INFINITY;
    for (let count = 0; count < measurements && shortestMs > mostMs; count++) {
      await prepare();
      const turnMs = await thread.longestTurnMs(work);
      expect(turnMs, 'the measured turn').to.be.above(0);
      shortestMs = Math.min(shortestMs, turnMs > mostMs ? turnMs / machineSlowness() : turnMs);
    }
    return shortestMs;
  }

  it('has an expensive example of every command', async () => {
    await using client = await RawClient.connect(thread.port);
    const containers = [
      ...['ACL', 'CLIENT', 'CLUSTER', 'COMMAND', 'CONFIG', 'LATENCY', 'MEMORY', 'MODULE'],
      ...['OBJECT', 'PUBSUB', 'SCRIPT', 'SENTINEL', 'SLOWLOG'],
    ];
    const names = commands.map(({ name }) => name).filter((name) => !containers.includes(name));
    for (const container of containers) {
      const [, ...help] = (await runCommand(client, container, 'HELP')) as string[];
      const subcommands = help.filter((line) => /^[A-Z]/.test(line) && line !== 'HELP');
      names.push(...subcommands.map((line) => `${container} ${line.split(' ')[0]}`));
    }
    const examples = { ...expensiveCommands, ...finalCommands };
    // Sorted lists keep the reported difference short.
    expect(Object.keys(examples).sort()).to.deep.equal(names.sort());
  });

  it('is not held up by messages for thousands of subscribers', async () => {
    const readAll = (count: number) =>
      Promise.all(
        crowd.map(async (client) => {
          for (let left = count; left > 0; left--) await readReply(client);
        }),
      );
    for (const client of crowd) client.command('SUBSCRIBE', 'news');
    await readAll(1);
    const stallMs = await shortestStallMs(async () => {
      const publish = encode(['PUBLISH', 'news', 'message']);
      await Promise.all([exchange(Buffer.concat(Array(10).fill(publish))), readAll(10)]);
    });
    for (const client of crowd) client.command('RESET');
    await readAll(1);
    expect(stallMs).to.be.at.most(turnMsMax);
  });

  /** The last filling, as long as only reads have followed it. */
  let intactFill: Stage['fill'];

  async function prepareStage(name: string, { fill }: Stage): Promise<void> {
    if (fill !== undefined && fill !== intactFill) {
      expect(await exchange(fill()), 'the preparation').to.equal(undefined);
    }
    const isRead = commands.some((row) => row.name === name && row.flags.includes('readonly'));
    intactFill = isRead ? fill : undefined;
  }

  for (const [name, example] of Object.entries(expensiveCommands)) {
    it(`is not held up by ${name}`, async () => {
      const mostMs = longCommands.has(name) ? longCommandMsMax : turnMsMax;
      for (const stage of typeof example === 'function' ? [{ commands: example }] : example) {
        const bytes = stage.commands();
        let error: string | undefined;
        const work = async (): Promise<void> => {
          error ??= await exchange(bytes);
        };
        const stallMs = await shortestStallMs(work, mostMs, () => prepareStage(name, stage));
        // A refused command takes no time.
        if (!refusedExamples.has(name)) expect(error).to.equal(undefined);
        expect(stallMs).to.be.at.most(mostMs);
      }
    });
  }

  it('is held up by changes of huge collections for a limited time', async () => {
    expect(await exchange(fillHugeCollections())).to.equal(undefined);
    for (const [name, make] of Object.entries(readsOfHugeCollections)) {
      const bytes = make();
      const stallMs = await shortestStallMs(() => exchange(bytes));
      expect(stallMs, name).to.be.at.most(turnMsMax);
    }
    for (const [name, { remove, restore }] of Object.entries(removalsOfHugeCollections)) {
      const bytes = remove();
      const stallMs = await shortestStallMs(
        async () => expect(await exchange(bytes), name).to.equal(undefined),
        turnMsMax,
        () => exchange(restore()),
      );
      expect(stallMs, name).to.be.at.most(turnMsMax);
    }
    for (const [name, make] of Object.entries(changesOfHugeCollections)) {
      const bytes = make();
      expect(await exchange(bytes), name).to.equal(undefined);
      const stallMs = await shortestStallMs(() => exchange(bytes));
      expect(stallMs, name).to.be.at.most(turnMsMax);
    }
    expect(await exchange(encode(['DEL', '{t}huge-hash', '{t}huge-set', '{t}huge-zset']))).to.equal(
      undefined,
    );
  });

  it('is held up by long scripts for a limited time', async () => {
    for (const [script, make] of longScripts) {
      const bytes = make();
      const isEndlessWriter = /"INCR".* while true/.test(script);
      const msMax = isEndlessWriter ? writingScriptTurnMsMax : scriptTurnMsMax;
      const stallMs = await shortestStallMs(() => exchange(bytes), msMax);
      expect(stallMs, script).to.be.at.most(msMax);
    }
  });

  it('is held up by long transactions for a limited time', async () => {
    for (const [name, make] of Object.entries(longTransactions)) {
      const bytes = make();
      const stallMs = await shortestStallMs(() => exchange(bytes), transactionTurnMsMax);
      expect(stallMs, name).to.be.at.most(transactionTurnMsMax);
    }
  });

  it('has an expensive example of every gRPC method', () => {
    const methods = [...Object.keys(KeyValueService), ...Object.keys(ClusterService)];
    expect(Object.keys(expensiveCalls)).to.have.members(methods);
  });

  for (const [name, run] of Object.entries(expensiveCalls)) {
    it(`is not held up by the gRPC method ${name}`, async () => {
      const address = `127.0.0.1:${thread.grpcPort}`;
      const keyValue = new KeyValueClient(address, credentials.createInsecure());
      const cluster = new ClusterClient(address, credentials.createInsecure());
      const stallMs = await shortestStallMs(() => run({ keyValue, cluster }));
      keyValue.close();
      cluster.close();
      expect(stallMs).to.be.at.most(turnMsMax);
    });
  }

  for (const [name, make] of Object.entries(finalCommands)) {
    it(`is not held up by ${name}`, async () => {
      const bytes = make();
      expect(await shortestStallMs(() => exchange(bytes))).to.be.at.most(turnMsMax);
    });
  }
});
