import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ForwardedOutcome } from '../../replication/peers/forwarded-messages.ts';
import { readReply } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, withNodes } from '../../server/testing/serve-any.ts';
import { forwardingLimits } from './limits.ts';
import type { RequestRouter } from './request-router.ts';

const setEvents = ['CONFIG', 'SET', 'notify-keyspace-events', 'Ex'];

/** The second node answers so many requests with this outcome, and doesn't execute them. */
function refuseRequests({ routers }: AnyNodes, outcome: ForwardedOutcome, count = Infinity): void {
  const router = routers[1] as RequestRouter;
  const onRequest = router.onRequest.bind(router);
  let left = count;
  router.onRequest = (from, number, request) => {
    if (left-- > 0) from.answerRequest(number, { outcome, replies: new Uint8Array(0) });
    else onRequest(from, number, request);
  };
}

async function subscribeAtSecond({ ports }: AnyNodes): Promise<RawClient> {
  const client = await RawClient.connect(ports[1] ?? 0);
  await readReply(client.command('SUBSCRIBE', 'c'));
  return client;
}

describe('a connection between nodes with a backlog', () => {
  for (const ends of [
    { from: 0, to: 1 },
    { from: 1, to: 0 },
  ]) {
    it(`still carries counts, event types, changed keys and pauses (at node ${ends.from})`, () =>
      withNodes(async (served, client) => {
        await using _ = await subscribeAtSecond(served);
        await using other = await RawClient.connect(served.ports[1] ?? 0);
        for (let shard = 0; shard < 12; shard++) served.lead(shard, 1);
        served.setBacklog(ends, forwardingLimits.forwardUnsentBytesMax + 1);
        await client.expect(['PUBLISH', 'c', 'x'], ':1\r\n');
        await client.expect(setEvents, '+OK\r\n');
        expect(served.routers[1]?.services.notifications.eventTypes.current).to.equal('xE');
        await client.expect(['client', 'pause', '1', 'write'], '+OK\r\n');
        await other.expect(['CLIENT', 'PAUSE', '600000', 'WRITE'], '+OK\r\n');
        await client.expect(['CLIENT', 'UNPAUSE'], '+OK\r\n');
        client.command('HELLO', '3').command('CLIENT', 'TRACKING', 'ON', 'BCAST');
        while ((await client.line()) !== '+OK');
        await other.expect(['SET', 'changed', '1'], '+OK\r\n');
        while ((await client.line()) !== 'changed');
      }));
  }

  it('lets PUBLISH fail if it drops the message', () =>
    withNodes(async ({ routers }, client) => {
      const { pubsub } = (routers[0] as RequestRouter).services;
      pubsub.network = { isSlow: false, broadcast: ({ channel }) => Number(channel === 'lost') };
      client.command('PUBLISH', 'lost', 'x').command('PUBLISH', 'c', 'x');
      expect(await client.line()).to.match(/^-UNKNOWN /);
      expect(await client.line()).to.equal(':0');
    }));
});

describe('a command for all nodes', () => {
  it('is repeated for a node that refuses it', () =>
    withNodes(async (served, client) => {
      await using _ = await subscribeAtSecond(served);
      refuseRequests(served, 'not-executed', 5);
      await client.expect(['PUBLISH', 'c', 'x'], ':1\r\n');
    }));

  for (const [words, error] of [
    [['PUBLISH', 'c', 'x'], /^-UNKNOWN /],
    [['CLIENT', 'PAUSE', '1'], /^-OOM /],
    [['CLIENT', 'UNPAUSE'], /^-OOM /],
    [setEvents, /^-TRYAGAIN /],
  ] as const) {
    it(`fails if a node can not execute it: ${words.join(' ')}`, () =>
      withNodes(async (served, client) => {
        refuseRequests(served, 'no-memory');
        expect(await client.command(...words).line()).to.match(error);
      }));
  }

  it('fails if a node confirms the event types too late', () =>
    withNodes(async ({ routers }, client) => {
      (routers[1] as RequestRouter).onRequest = () => {};
      expect(await client.command(...setEvents).line()).to.match(/^-TRYAGAIN /);
    })).timeout(20_000);

  it('counts receivers next to very many channels, and next to a name that is too long', () =>
    withNodes(async (served) => {
      await using _ = await subscribeAtSecond(served);
      const { receiverCounts } = served.routers[0] as RequestRouter;
      const countFirst = (names: readonly string[]): Promise<number | undefined> =>
        new Promise((resolve) => {
          const channels = names.map((name) => ({ kind: 'channel', name }) as const);
          receiverCounts.countAtOthers(channels, (counts) => resolve(counts?.[0]));
        });
      const many = Array.from({ length: 20 }, (_, chunk) =>
        countFirst(['c', ...Array.from({ length: 500 }, (_, index) => `${chunk}.${index}`)]),
      );
      const long = countFirst(['x'.repeat(2 ** 20)]);
      expect(await Promise.all([...many, countFirst(['c'])])).to.deep.equal(Array(21).fill(1));
      expect(await long).to.equal(undefined);
    }));
});
