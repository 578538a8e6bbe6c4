import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { afterEach, beforeEach, describe, it } from 'mocha';
import { spareLimits } from '../../runtime/spare-limits.ts';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';
import { forwardingLimits } from './limits.ts';
import { repliesLost } from './request-errors.ts';

const mebibyte = 2 ** 20;

describe('the memory that reads must leave', () => {
  it('has room for the copies of the longest replies', () => {
    const { reserveBytes, replyCopies } = spareLimits;
    expect(reserveBytes).to.be.at.least(replyCopies * forwardingLimits.collectedReplyBytesMax);
  });
});

for (const node of [0, 1]) {
  describe(`a leader without spare memory (client at node ${node})`, function () {
    this.timeout(60_000);
    const value = 'v'.repeat(900_000);
    const values = Array(4).fill(value);
    let served: AnyNodes;
    let client: RawClient;
    let freeBytes: number;

    beforeEach(async () => {
      freeBytes = 0;
      const bounds = { inputBytes: 2 ** 24, outputBytes: 2 ** 22 };
      served = await serveAny(2, { shards: 1, bounds, freeBytes: () => freeBytes });
      client = await RawClient.connect(served.ports[node] ?? 0);
      await runCommand(client, 'SET', 'a', value);
    });

    afterEach(async () => {
      await client[Symbol.asyncDispose]();
      await served[Symbol.asyncDispose]();
    });

    it('answers a long read when it has memory again, and shorter ones at once', async () => {
      expect(await runCommand(client, 'GET', 'a')).to.equal(value);
      client.command('MGET', 'a', 'a', 'a', 'a');
      while ((served.nodes[node]?.statistics.sum('repeatedRequests') ?? 0) < 3) await nextTurn();
      freeBytes = 100 * mebibyte;
      expect(await readReply(client)).to.deep.equal(values);
    });

    it('returns removed elements in the memory that reads must leave', async () => {
      for (const one of values) await runCommand(client, 'RPUSH', 'list', one);
      freeBytes = 20 * mebibyte;
      expect(await runCommand(client, 'LPOP', 'list', '4')).to.deep.equal(values);
    });

    it('executes a write once if its reply finds no memory', async () => {
      await runCommand(client, 'MULTI');
      await runCommand(client, 'INCR', '{a}n');
      await runCommand(client, 'MGET', 'a', 'a', 'a', 'a');
      await client.expect(['EXEC'], repliesLost.toString());
      expect(await runCommand(client, 'GET', '{a}n')).to.equal('1');
    });
  });
}
