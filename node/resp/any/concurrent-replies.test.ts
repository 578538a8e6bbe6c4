import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { incarnation } from '../../replication/core/identity.ts';
import type { ForwardedAnswer } from '../../replication/peers/forwarded-messages.ts';
import { serverLimits } from '../../runtime/limits.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';
import type { TestCommits } from '../../server/testing/test-commits.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestRouter } from './request-router.ts';

const valueBytes = 900_000;
const { forwardUnsentBytesMax, unfinishedReplyBytes } = forwardingLimits;
const encodeAll = (text: string): Buffer =>
  Buffer.concat(text.split('; ').map((command) => encode(command.split(' '))));

async function until(isTrue: () => boolean): Promise<void> {
  while (!isTrue()) await nextTurn();
}

describe('many long replies at the same time', function () {
  this.timeout(60_000);
  let served: AnyNodes;
  let client: RawClient;
  let leader: RequestRouter;
  /** How often the leader has read a long value. */
  let copies: number;

  beforeEach(async () => {
    const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 22 };
    served = await serveAny(2, { shards: 1, bounds });
    client = await RawClient.connect(served.ports[1] ?? 0);
    await client.expect(['SET', 'a', 'v'.repeat(valueBytes)], '+OK\r\n');
    leader = served.routers[0] as RequestRouter;
    const { engine } = leader.services;
    const unpin = engine.unpin.bind(engine);
    copies = 0;
    engine.unpin = (address) => {
      copies++;
      unpin(address);
    };
  });

  afterEach(async () => {
    await client[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  });

  /** Each request then makes only one engine call in a turn, as on a busy thread. */
  function pauseBeforeEachCall(): void {
    const { time } = leader.services;
    const runLater = time.runLater.bind(time);
    let calls = 0;
    time.isOverAfter = () => calls-- <= 0;
    time.runLater = (task) =>
      runLater(() => {
        calls = 1;
        task();
      });
  }

  /** Sends 40 equal requests as a node that takes no answer. */
  function forwardUnread(text: string) {
    const answers: (ForwardedAnswer & { readonly copies: number })[] = [];
    const from = {
      ...{ peer: incarnation('demo-1/a'), closed: false, unsentBytes: 0 },
      ...{ forward: () => {}, flush: () => {} },
      answerRequest: (_: number, answer: ForwardedAnswer) => {
        from.unsentBytes += answer.replies.length;
        answers.push({ ...answer, copies });
      },
    };
    const request = { shard: 0, firstSlot: 0, lastSlot: 0, protocol: 2, database: 0 } as const;
    for (let number = 1; number <= 40; number++) {
      leader.onRequest(from, number, { ...request, commands: encodeAll(text), id: undefined });
    }
    return { from, answers };
  }

  for (const node of [0, 1]) {
    it(`are each read at most twice, although only two have room (node ${node})`, async () => {
      pauseBeforeEachCall();
      const router = served.routers[node] as RequestRouter;
      const { clock } = router.services;
      let nowMs = clock.monotonicMs();
      clock.monotonicMs = () => nowMs;
      const read = { firstSlot: 0, lastSlot: 0, protocol: 2, database: 0, count: 1 } as const;
      const lengths: number[] = [];
      for (let left = 20; left > 0; left--) {
        router.send({
          ...{ ...read, commands: encodeAll('GET a'), writes: false, isGone: false },
          onReplies: ({ length }) => void lengths.push(length),
        });
      }
      await until(() => copies === 20);
      for (let answered = 2; answered <= 20; answered += 2) {
        await until(() => lengths.length >= answered);
        for (let turn = 0; turn < 3; turn++) await leader.services.time.nextTurn();
        // All replies together take longer than a request waits without any progress.
        nowMs += 3_000;
        router.release(2 * (lengths[0] ?? 0));
      }
      expect(Math.min(...lengths)).to.be.above(valueBytes);
      expect(copies).to.be.at.most(40);
    });
  }

  it('are only copied for clients of the leader when they have room', async () => {
    const { engine } = leader.services;
    const view = engine.view.bind(engine);
    let views = 0;
    engine.view = (address, length) => {
      if (length === valueBytes) views++;
      return view(address, length);
    };
    const read = { firstSlot: 0, lastSlot: 0, protocol: 2, database: 0, count: 1 } as const;
    const lengths: number[] = [];
    for (let left = 20; left > 0; left--) {
      leader.send({
        ...{ ...read, commands: encodeAll('GET a'), writes: false, isGone: false },
        onReplies: ({ length }) => void lengths.push(length),
      });
    }
    await until(() => copies >= 20);
    for (let index = 0; index < 20; index++) {
      await until(() => lengths.length > index);
      leader.release(lengths[index] ?? 0);
    }
    expect(Math.min(...lengths)).to.be.above(valueBytes);
    expect(views).to.equal(20);
  });

  it('reach their clients before all waiting commands have run', async () => {
    const { clock, engine, time } = leader.services;
    let nowMs = clock.monotonicMs();
    clock.monotonicMs = () => nowMs;
    let waiting = 0;
    const runLongCommand = (): void => {
      nowMs += serverLimits.longCommandMs;
      waiting--;
    };
    const { unpin } = engine;
    engine.unpin = (address) => {
      unpin(address);
      nowMs += serverLimits.longCommandMs;
      for (; waiting < 1_000; waiting++) time.runLater(runLongCommand);
    };
    await using reader = await RawClient.connect(served.ports[0] ?? 0);
    expect(await runCommand(reader, 'GET', 'a')).to.have.length(valueBytes);
    expect(waiting).to.be.above(0);
  });

  it('are not made for a node that takes no answers, also if the requests have waited', async () => {
    pauseBeforeEachCall();
    const { from, answers } = forwardUnread('GET a');
    await until(() => answers.length === 40);
    expect(from.unsentBytes).to.be.at.most(forwardUnsentBytesMax + valueBytes);
  });

  it('are not made for such a node by transactions that have begun before', async () => {
    pauseBeforeEachCall();
    const { from, answers } = forwardUnread(`MULTI; ${'GET {a}n; '.repeat(1_500)}GET a; EXEC`);
    await until(() => answers.length === 40);
    expect(from.unsentBytes).to.be.within(valueBytes, forwardUnsentBytesMax + 2 * valueBytes);
  });

  it('are not all collected at once', async () => {
    await client.expect(['SET', '{a}b', 'v'.repeat(valueBytes)], '+OK\r\n');
    pauseBeforeEachCall();
    const { engine } = leader.services;
    const execute = engine.execute.bind(engine);
    const begun = new Set<number>();
    engine.execute = (handle, ...others) => {
      begun.add(handle);
      return execute(handle, ...others);
    };
    const { answers } = forwardUnread('MGET a {a}b a {a}b');
    await until(() => answers.length > 0);
    expect(begun.size).to.be.below(40);
    await until(() => answers.length === 40);
  });

  it('are sent, and do not wait in memory with a write behind them', async () => {
    const commits = served.commits[0] as TestCommits;
    const { engine, time } = leader.services;
    time.isOverAfter = () => false;
    commits.setReplicated(0, true);
    client.command('INCR', '{a}n');
    await until(() => engine.gathered.count > 0);
    commits.seal(0);
    const { answers } = forwardUnread('GET a; INCR {a}n');
    await until(() => copies === 40 || answers.length > 0);
    expect(answers[0]?.copies).to.be.at.most(unfinishedReplyBytes / valueBytes + 2);
  });

  it('leave pipelines, transactions and WATCH whole if a backlog interrupts them', async () => {
    const { engine } = leader.services;
    const execute = engine.execute.bind(engine);
    const ends = { from: 0, to: 1 };
    engine.execute = (...given) => {
      served.setBacklog(ends, forwardUnsentBytesMax + 1);
      setImmediate(() => served.setBacklog(ends, 0));
      return execute(...given);
    };
    const value = 'v'.repeat(valueBytes);
    client.send(encodeAll('INCR {a}n; GET a; INCR {a}n; MGET a a; INCR {a}n'));
    client.send(encodeAll('MULTI; GET a; INCR {a}n; EXEC'));
    for (const reply of [1, value, 2, [value, value], 3, 'OK', 'QUEUED', 'QUEUED', [value, 4]]) {
      expect(await readReply(client)).to.deep.equal(reply);
    }
    // As if another thread had the shard after each key.
    const whole = engine.execute;
    const { length } = encodeAll('OBJECT WATCHED {a}n');
    engine.execute = (handle, base, start, _, ...rest) =>
      whole(handle, base, start, length, ...rest);
    await client.expect(['WATCH', '{a}m', '{a}n'], '+OK\r\n');
    engine.execute = whole;
    await runCommand(client, 'INCR', '{a}n');
    await runCommand(client, 'MULTI');
    await client.expect(['EXEC'], '*-1\r\n');
  });
});
