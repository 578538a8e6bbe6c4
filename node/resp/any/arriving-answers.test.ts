import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { beforeEach, describe, it } from 'mocha';
import type { RequestConnection } from '../../replication/peers/forwarded-messages.ts';
import { SpareMemory } from '../../runtime/spare-memory.ts';
import type { ClientRequest } from './client-request.ts';
import { noRoomForReplies, repliesLost } from './request-errors.ts';
import { RequestRouter, type RouterOptions } from './request-router.ts';

const mebibyte = 2 ** 20;
const bytes = 4 * mebibyte;

describe('the router, while a long answer arrives', () => {
  let state: { freeBytes: number; nowMs: number; attempts: number; waits: number };
  let router: RequestRouter;
  const leader = {
    ...{ peer: 'leader/a', unsentBytes: 0, forward: () => state.attempts++ },
  } as unknown as RequestConnection;

  beforeEach(() => {
    state = { freeBytes: 0, nowMs: 0, attempts: 0, waits: 0 };
    const clock = { nowMs: () => 1e12, monotonicMs: () => state.nowMs };
    const engine = { shardOfSlot: () => 0, serving: () => ({ role: 'elsewhere' }) };
    router = new RequestRouter({
      services: { engine, clock, settings: () => ({ promiseMilliseconds: 1_000 }) },
      spare: new SpareMemory({ freeBytes: () => state.freeBytes, collectGarbage: () => {} }, clock),
      statistics: { add: (name: string) => name === 'repeatedRequests' && state.waits++ },
      network: { connectionTo: () => leader, requestFlush: () => {} },
      ...{ leaderOf: () => 'leader', replyBytesMax: bytes, random: () => {} },
    } as unknown as RouterOptions);
  });

  const send = (given: Partial<ClientRequest> = {}): Promise<string> =>
    new Promise((resolve) => {
      router.send({
        ...{ firstSlot: 1, lastSlot: 1, commands: Buffer.from('*1\r\n'), count: 1, protocol: 2 },
        ...{ database: 0, isGone: false, writes: false, ...given },
        onReplies: (replies) => resolve(Buffer.from(replies).toString()),
      });
    });
  const keeps = (number: number): boolean =>
    router.keepsAnswer(leader, { number, bytes, missingBytes: bytes });
  const answer = (number: number, text: string): void =>
    router.onAnswer(leader, number, { outcome: 'executed', replies: Buffer.from(text) });

  it('keeps that of a write in the memory that reads must leave', () => {
    state.freeBytes = 20 * mebibyte;
    void send({ writes: true });
    expect(keeps(1)).to.equal(true);
  });

  it('always keeps that of a certain node', () => {
    void send({ node: 'leader' });
    expect(keeps(1)).to.equal(true);
  });

  it('repeats a skipped read only when it has memory again', async () => {
    const reply = send();
    expect(keeps(1)).to.equal(false);
    answer(1, '+old\r\n');
    while (state.waits < 3 && state.attempts === 1) await nextTurn();
    expect(state.attempts).to.equal(1);
    state.freeBytes = 100 * mebibyte;
    while (state.attempts === 1) await nextTurn();
    expect(keeps(2)).to.equal(true);
    answer(2, '+new\r\n');
    expect(await reply).to.equal('+new\r\n');
  });

  it('refuses a skipped read at its deadline', async () => {
    const reply = send();
    keeps(1);
    state.nowMs = 10_000;
    expect(await reply).to.equal(noRoomForReplies.toString());
  });

  it('does not repeat a skipped write', async () => {
    const reply = send({ writes: true });
    expect([keeps(1), state.waits]).to.deep.equal([false, 0]);
    expect(await reply).to.equal(repliesLost.toString());
  });
});
