/** Requests with effects, whose long replies find no memory. The shard has other replicas. */
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { limits } from '../../replication/core/limits.ts';
import { readRawReply, readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { encode, RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';
import { repliesLost } from './request-errors.ts';

const value = 'v'.repeat(900_000);
const lost = repliesLost.toString();

for (const [full, name] of ['leader', 'node of the client'].entries()) {
  describe(`a reply that the ${name} drops`, function () {
    this.timeout(60_000);
    let served: AnyNodes;
    let client: RawClient;
    let timer: NodeJS.Timeout;

    beforeEach(async () => {
      const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 22 };
      const freeBytes = (node: number) => (node === full ? 0 : Infinity);
      served = await serveAny(2, { shards: 1, bounds, freeBytes, sessionBounds: limits });
      const [commits] = served.commits;
      commits?.setReplicated(0, true);
      timer = setInterval(() => {
        commits?.resolve(0, 'committed');
        commits?.seal(0);
      }, 1);
      client = await RawClient.connect(served.ports[1] ?? 0);
      await runCommand(client, 'SET', 'a', value);
    });

    afterEach(async () => {
      clearInterval(timer);
      await client[Symbol.asyncDispose]();
      await served[Symbol.asyncDispose]();
    });

    /** Returns the beginnings of the replies. */
    async function runPipeline(...lines: string[]): Promise<string[]> {
      client.send(Buffer.concat(lines.map((line) => encode(line.split(' ')))));
      const replies: string[] = [];
      for (const _ of lines) replies.push((await readRawReply(client)).slice(0, 200));
      return replies;
    }

    it('does not repeat the messages of a transaction', async () => {
      await using subscriber = await RawClient.connect(served.ports[0] ?? 0);
      await runCommand(subscriber, 'SUBSCRIBE', 'news');
      const replies = await runPipeline('MULTI', 'PUBLISH news 1', 'MGET a a a a', 'EXEC');
      expect(replies.at(-1)).to.equal(lost);
      await runPipeline('MULTI', 'PUBLISH news 2', 'EXISTS a', 'EXEC');
      expect(await readReply(subscriber)).to.deep.equal(['message', 'news', '1']);
      expect(await readReply(subscriber)).to.deep.equal(['message', 'news', '2']);
    });

    it('does not repeat or shift the other commands of a pipeline', async () => {
      const [first, long, last] = await runPipeline('INCR n', 'MGET a a a a', 'INCRBY m 5');
      expect(first).to.be.oneOf([':1\r\n', lost]);
      expect(long).to.equal(lost);
      expect(last).to.be.oneOf([':5\r\n', lost]);
      expect(await runCommand(client, 'GET', 'n')).to.equal('1');
    });

    it('removes the elements of a blocking command once', async () => {
      for (let count = 0; count < 4; count++) await runCommand(client, 'RPUSH', 'list', value);
      const replies = await runPipeline('BLMPOP 0 1 list LEFT COUNT 3', 'LLEN list');
      expect(replies).to.deep.equal([lost, ':1\r\n']);
    });
  });
}
