import { expect } from 'chai';
import { describe, it } from 'mocha';
import { expectReplies, runCommand, withClient } from '../../server/testing/expect-replies.ts';

describe('CONFIG', () => {
  it('returns settings by pattern, with the names of Redis and its own', () =>
    withClient(async (client, { engine }) => {
      await runCommand(client, 'HELLO', '3');
      const some = (await runCommand(client, 'CONFIG', 'GET', 'max*', 'RDB_SHARDS')) as Map<
        string,
        string
      >;
      expect(Object.fromEntries(some)).to.deep.equal({
        maxclients: '10000',
        maxmemory: String(engine.memoryStatistics().budget),
        'maxmemory-policy': 'noeviction',
        RDB_SHARDS: '4',
      });
      expect(await runCommand(client, 'CONFIG', 'GET', 'slowlog-*')).to.deep.equal(
        new Map([
          ['slowlog-log-slower-than', '10000'],
          ['slowlog-max-len', '128'],
        ]),
      );
      const all = (await runCommand(client, 'CONFIG', 'GET', '*')) as Map<string, string>;
      expect([...all.keys()]).to.include('rdb_log_level');
    }));

  it('never shows secret settings', () =>
    withClient(async (client) => {
      expect(JSON.stringify(await runCommand(client, 'CONFIG', 'GET', '*'))).not.to.match(
        /seed|key\b/i,
      );
      await client.expect(['CONFIG', 'GET', 'rdb_hash_seed', 'rdb_peer_key'], '*0\r\n');
    }));

  it('matches patterns as Redis does, in bounded time', () =>
    withClient(async (client) => {
      expect(await runCommand(client, 'CONFIG', 'GET', '[C-E]ATABASES')).to.deep.equal([
        'databases',
        '16',
      ]);
      await client.expect(['CONFIG', 'GET', `${'*?'.repeat(30)}!`], '*0\r\n');
    }));

  it('returns a plain name as it was written, once', () =>
    expectReplies([
      ['CONFIG GET SAVE', '*2\r\n$4\r\nSAVE\r\n$0\r\n\r\n'],
      ['CONFIG GET Save save sav*', '*2\r\n$4\r\nSave\r\n$0\r\n\r\n'],
      ['CONFIG GET sav* SAVE', '*2\r\n$4\r\nsave\r\n$0\r\n\r\n'],
    ]));

  it('changes nothing', () =>
    expectReplies([
      [
        'CONFIG SET maxclients 5',
        '-ERR settings of a node come from its RDbCluster: change that. CONFIG SET accepts only notify-keyspace-events\r\n',
      ],
      ['CONFIG GET', "-ERR wrong number of arguments for 'config|get' command\r\n"],
    ]));

  it('resets the counters of INFO', () =>
    withClient(async (client) => {
      for (let count = 0; count < 5; count++) await runCommand(client, 'GET', 'none');
      await runCommand(client, 'CONFIG', 'RESETSTAT');
      await runCommand(client, 'GET', 'none');
      const info = (await runCommand(client, 'INFO', 'stats', 'commandstats')) as string;
      expect(info)
        .to.contain('keyspace_misses:1\r\n')
        .and.match(/cmdstat_get:calls=1,/);
    }));
});
