/** Scripts and transactions that publish, but change no key. So no log entry contains their answers. */
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../../replication/core/limits.ts';
import { readRawReply, readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';

const publishing = ['EVAL', "return redis.call('PUBLISH', 'news', 'first')", '1', 'a'];
const inTransaction = (read: string[]) => [['MULTI'], ['PUBLISH', 'news', 'first'], read, ['EXEC']];

const cases: Record<string, { commands: string[][]; lastReply: string }> = {
  'a script': { commands: [publishing], lastReply: ':1' },
  'a transaction': { commands: inTransaction(['EXISTS', 'a']), lastReply: '*2' },
  'a transaction with a long reply': {
    commands: inTransaction(['GET', 'a']),
    lastReply: '-UNKNOWN',
  },
  'a script before long replies': {
    commands: [publishing, ['GET', 'a'], ['GET', 'a']],
    lastReply: '-UNKNOWN',
  },
};

describe('a request whose answer is lost', () => {
  let served: AnyNodes;
  let client: RawClient;

  beforeEach(async () => {
    served = await serveAny(2, { shards: 1, sessionBounds: limits });
    client = await RawClient.connect(served.ports[1] ?? 0);
    await runCommand(client, 'SET', 'a', 'v'.repeat(200_000));
    served.commits[0]?.setReplicated(0, true);
  });

  afterEach(async () => {
    await client[Symbol.asyncDispose]();
    await served[Symbol.asyncDispose]();
  });

  function loseNextAnswer(): void {
    const router = served.routers[1] ?? expect.fail('a node is missing');
    const { onAnswer } = router;
    router.onAnswer = () => {
      router.onAnswer = onAnswer;
      served.breakConnections();
    };
  }

  for (const [name, { commands, lastReply }] of Object.entries(cases)) {
    it(`publishes once: ${name}`, async () => {
      await using subscriber = await RawClient.connect(served.ports[0] ?? 0);
      await runCommand(subscriber, 'SUBSCRIBE', 'news');
      loseNextAnswer();
      client.send(Buffer.concat(commands.map((words) => encode(words))));
      let reply = '';
      for (const _ of commands) reply = await readRawReply(client);
      await runCommand(client, 'EVAL', "redis.call('PUBLISH', 'news', 'second')", '1', 'a');
      expect(await readReply(subscriber)).to.deep.equal(['message', 'news', 'first']);
      expect(await readReply(subscriber)).to.deep.equal(['message', 'news', 'second']);
      expect(reply.slice(0, lastReply.length)).to.equal(lastReply);
    });
  }
});
