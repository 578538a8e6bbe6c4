import { createHash } from 'node:crypto';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny, withNodes } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';

/** The key `a` is in another shard. */
const lostShard = 1;
/** A brief wait has time for 25 repeats, and a long one for 300. A slow machine has fewer. */
const briefRepeatsMax = 40;

const readCounts = async (client: RawClient, ...sections: string[]) =>
  String(await runCommand(client, 'INFO', ...sections)).match(/keys=\d+|uncounted:\d+/g);

const countRepeats = ({ nodes }: AnyNodes) =>
  (nodes[0] as Served).statistics.sum('repeatedRequests');

describe('commands that clients send at their start, while a shard has no leader', () => {
  it('ask no shard for sections of INFO that describe the node', () =>
    withNodes(async (served, client) => {
      served.lead(lostShard, undefined);
      const info = String(await runCommand(client, 'INFO', 'server', 'replication'));
      expect(info).to.contain('redis_version');
      expect(countRepeats(served)).to.equal(0);
    }));

  it('wait for a failover', () =>
    withNodes(async (served, client) => {
      served.lead(lostShard, undefined);
      const counts = readCounts(client);
      while (countRepeats(served) === 0) await new Promise(setImmediate);
      served.lead(lostShard, 2);
      expect(await counts).to.deep.equal(['uncounted:0']);
    }));

  it('leave the shard out, and wait long for it only once', () =>
    withNodes(async (served, client) => {
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      served.lead(lostShard, undefined);
      expect(await readCounts(client)).to.deep.equal(['keys=1', 'uncounted:1']);

      const repeats = countRepeats(served);
      const sha = createHash('sha1').update('return 7').digest('hex');
      expect(await readCounts(client, 'all')).to.deep.equal(['keys=1', 'uncounted:1']);
      await client.expect(['SCRIPT', 'LOAD', 'return 7'], `$40\r\n${sha}\r\n`);
      await client.expect(['SCRIPT', 'EXISTS', sha], '*1\r\n:1\r\n');
      await client.expect(['EVALSHA', sha, '1', 'a'], ':7\r\n');
      expect(countRepeats(served) - repeats).to.be.below(3 * briefRepeatsMax);

      // Imports rely on this count.
      const exact = readCounts(client, 'keyspace', 'r_db');
      const afterBriefWait = countRepeats(served) + briefRepeatsMax;
      while (countRepeats(served) < afterBriefWait) await new Promise(setImmediate);
      served.lead(lostShard, 2);
      expect(await exact).to.deep.equal(['keys=1', 'uncounted:0']);
      expect(await readCounts(client)).to.deep.equal(['keys=1', 'uncounted:0']);
    })).timeout(30_000);

  it('give a loaded script to a leader that was left out, with its first call', async () => {
    await using served = await serveAny(2, { shards: 1 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    served.lead(0, undefined);
    const sha = String(await runCommand(client, 'SCRIPT', 'LOAD', 'return 7'));
    // Connected nodes share their scripts, but a node that was down has none.
    (served.nodes[1] as Served).services.scripts.cache.flush();
    served.lead(0, 1);
    expect(await client.command('EVALSHA', sha, '1', 'a').line()).to.equal(':7');
  }).timeout(30_000);

  it('do not wait long again after a node has answered SCRIPT for a shard that it does not lead', () =>
    withNodes(async (served, client) => {
      (served.nodes[1] as Served).lead(lostShard, false);
      expect(await readCounts(client)).to.deep.equal(['uncounted:1']);
      await runCommand(client, 'SCRIPT', 'LOAD', 'return 7');
      const repeats = countRepeats(served);
      expect(await readCounts(client)).to.deep.equal(['uncounted:1']);
      expect(countRepeats(served) - repeats).to.be.below(briefRepeatsMax);
    })).timeout(30_000);
});
