import { expect } from 'chai';
import { describe, it } from 'mocha';
import { incarnation } from '../../replication/core/identity.ts';
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import { type ExecutorContext, RequestExecutor } from './request-executor.ts';
import { RequestRouter, type RouterOptions } from './request-router.ts';

/** What happens to one attempt: the connection to this process ends, or it answers. */
type Attempt = `demo-${number}/${string}` | 'executed' | 'fault';

const request = {
  ...{ shard: 0, firstSlot: 1, lastSlot: 1, commands: Buffer.from('*1\r\n'), count: 1 },
  ...{ protocol: 2 as const, database: 0, isGone: false, writes: true, id: undefined },
};
const clock = { nowMs: () => 1e12, monotonicMs: () => 0 };

function makeRouter(options: object): RequestRouter {
  const engine = { shardOfSlot: () => 0, serving: () => ({ role: 'elsewhere' }) };
  return new RequestRouter({
    services: { engine, clock, settings: () => ({ promiseMilliseconds: 1_000 }) },
    spare: { prepareCopy: () => {}, makeReadCheck: () => () => true },
    statistics: { add: () => {}, set: () => {} },
    ...{ leaderOf: () => 'leader', replyBytesMax: 1_000, random: () => {}, ...options },
  } as unknown as RouterOptions);
}

/** Returns the reply of the client. All attempts must be needed. */
async function replyAfter(...attempts: Attempt[]): Promise<string> {
  const connectionTo = (): RequestConnection => {
    const attempt = attempts.shift() ?? 'executed';
    const isAnswer = attempt === 'executed' || attempt === 'fault';
    const connection: RequestConnection = {
      ...{ closed: false, unsentBytes: 0, answerRequest: () => {}, flush: () => {} },
      peer: incarnation(isAnswer ? 'demo-9/ab' : attempt),
      forward: (number) => {
        const replies = Buffer.from('+OK\r\n');
        if (isAnswer) router.onAnswer(connection, number, { outcome: attempt, replies });
        else router.onClosed(connection);
      },
    };
    return connection;
  };
  const router = makeRouter({ network: { connectionTo, requestFlush: () => {} } });
  const replies = await new Promise<Uint8Array>((onReplies) => {
    router.send({ ...request, onReplies });
  });
  expect(attempts).to.deep.equal([]);
  return Buffer.from(replies).toString();
}

describe('a command that may crash nodes', () => {
  const notRepeated = /^-UNKNOWN .* not repeated/;

  it('is repeated after the loss of one process, however often its connection breaks', async () => {
    expect(await replyAfter('demo-1/a', 'executed')).to.equal('+OK\r\n');
    expect(await replyAfter('demo-1/a', 'demo-1/a', 'demo-1/a', 'executed')).to.equal('+OK\r\n');
  });

  it('is repeated if the connection to the restarted node breaks, too', async () => {
    expect(await replyAfter('demo-1/a', 'demo-1/b', 'executed')).to.equal('+OK\r\n');
  });

  it('is not repeated after the loss of a second node', async () => {
    expect(await replyAfter('demo-1/a', 'demo-2/b')).to.match(notRepeated);
  });

  it('is not repeated if the leader reports a fault', async () => {
    expect(await replyAfter('fault')).to.match(notRepeated);
  });

  it('is reported by the leader before the error ends its process', () => {
    const engine = {
      ...{ allocateBuffer: () => 8, view: () => new Uint8Array(64), openConnection: () => 1 },
      ...{ allowSlices: () => {}, setDatabase: () => {}, arena: { memory: new Int32Array(1) } },
      execute: () => {
        throw new Error('memory access out of bounds');
      },
    };
    const pubsub = { remote: { beginCounting: () => {} } };
    const context = { engine, clock, pubsub, scripts: {}, time: { isOverAfter: () => false } };
    const executor = new RequestExecutor(context as unknown as ExecutorContext);
    const sent: string[] = [];
    const from: RequestConnection = {
      ...{ peer: incarnation('demo-1/a'), closed: false, unsentBytes: 0, forward: () => {} },
      answerRequest: (number, { outcome }) => void sent.push(`${number} ${outcome}`),
      flush: () => void sent.push('flush'),
    };
    expect(() => makeRouter({ executor }).onRequest(from, 7, request)).to.throw(/out of bounds/);
    expect(sent).to.deep.equal(['7 fault', 'flush']);
  });
});
