import { mock } from 'node:test';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { inputLimits } from '../limits.ts';

function fieldsOf(text: string): Map<string, string> {
  const lines = text.split('\r\n').filter((line) => line.includes(':'));
  return new Map(
    lines.map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1)]),
  );
}

describe('INFO', () => {
  it('returns sections in the format of Redis, the default ones or the requested ones', () =>
    withClient(async (client) => {
      const headings = (text: unknown) =>
        [...String(text).matchAll(/^# (\S+)/gm)].map(([, name]) => name);
      expect(headings(await runCommand(client, 'INFO'))).to.deep.equal([
        'Server',
        'Clients',
        'Memory',
        'Persistence',
        'Stats',
        'Replication',
        'CPU',
        'Errorstats',
        'Cluster',
        'Keyspace',
        'r_db',
      ]);
      expect(headings(await runCommand(client, 'INFO', 'memory', 'cluster'))).to.deep.equal([
        'Memory',
        'Cluster',
      ]);
      expect(headings(await runCommand(client, 'INFO', 'everything'))).to.include('Commandstats');
      expect(await runCommand(client, 'INFO', 'nosuch')).to.equal('');
    }));

  it('counts', () =>
    withClient(async (client) => {
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      await client.expect(['GET', 'a'], '$1\r\n1\r\n');
      await runCommand(client, 'CLIENT', 'NOSUCH');
      const fields = fieldsOf((await runCommand(client, 'INFO', 'everything')) as string);
      expect(fields.get('connected_clients')).to.equal('1');
      expect(fields).to.include.keys('used_cpu_sys_children', 'used_cpu_user_children');
      expect(fields.get('db0')).to.equal('keys=1,expires=0,avg_ttl=0');
      await client.expect(['SET', 'short', 'x', 'EX', '100'], '+OK\r\n');
      const later = String(await runCommand(client, 'INFO', 'keyspace'));
      expect(later).to.contain('db0:keys=2,expires=1,avg_ttl=0');
      expect(fields.get('cmdstat_get')).to.match(
        /^calls=1,usec=\d+,usec_per_call=[\d.]+,rejected_calls=0,failed_calls=0$/,
      );
      expect(fields.get('cmdstat_client')).to.match(/^calls=1,.*,failed_calls=1$/);
      expect(fields.get('cluster_enabled')).to.equal('1');
      expect(fields.get('aof_enabled')).to.equal('0');
      expect(fields.get('aof_last_write_status')).to.equal('ok');
      expect(fields.get('rdb_shards_led')).to.equal('4');
      const used = Number(fields.get('used_memory'));
      expect(used).to.be.greaterThan(0);
      expect(Number(fields.get('used_memory_peak'))).to.be.at.least(used);
      const peakPart = (100 * used) / Number(fields.get('used_memory_peak'));
      expect(fields.get('used_memory_peak_perc')).to.equal(`${peakPart.toFixed(2)}%`);
      expect(fields.get('used_memory_dataset_perc')).to.match(/^\d+\.\d\d%$/);
      const ratio = Number(fields.get('used_memory_rss')) / used;
      expect(Number(fields.get('mem_fragmentation_ratio'))).to.be.closeTo(ratio, 0.01);
      // Restores and imports read these two.
      expect(fields.get('compression_enabled')).to.equal('0');
      expect(fields.get('compression_behind')).to.equal('0');
      expect(fields).to.include.keys('maxmemory', 'total_system_memory', 'mem_clients_normal');
      expect(Number(fields.get('total_net_input_bytes'))).to.be.greaterThan(50);
      const configured = await runCommand(client, 'CONFIG', 'GET', 'maxmemory');
      expect(configured).to.deep.equal(['maxmemory', fields.get('maxmemory')]);
    }));

  it('shows the memory that a long command has used, for a second', async () => {
    mock.timers.enable({ apis: ['Date'], now: Date.now() });
    using _timers = mock.timers;
    await withClient(async (client) => {
      const readExcess = async (): Promise<number> => {
        const fields = fieldsOf((await runCommand(client, 'INFO', 'memory')) as string);
        return Number(fields.get('used_memory_recent_peak')) - Number(fields.get('used_memory'));
      };
      await runCommand(client, 'LPOS', 'absent', 'v'.repeat(4_000_000));
      // The first buffer of the command exists until its bytes are in the final one.
      expect(await readExcess()).to.be.within(4_000_000, 4_100_000 + inputLimits.heldFirstBytes);
      mock.timers.tick(1_001);
      expect(await readExcess()).to.equal(0);
    });
  });

  it('counts expired fields of hashes, until CONFIG RESETSTAT', () =>
    withClient(async (client, { engine }) => {
      const count = async (): Promise<string | undefined> =>
        fieldsOf((await runCommand(client, 'INFO', 'stats')) as string).get('expired_subkeys');
      await client.expect(['HSET', 'h', 'stays', '1'], ':1\r\n');
      await client.expect(['HSETEX', 'h', 'EX', '9', 'FIELDS', '2', 'a', '1', 'b', '2'], ':1\r\n');
      expect(await count()).to.equal('0');
      const laterMs = Date.now() + 60_000;
      for (let step = 0; step < 50; step++) engine.sweep(engine.shardNumbers(), 100, laterMs);
      expect(await count()).to.equal('2');
      await client.expect(['CONFIG', 'RESETSTAT'], '+OK\r\n');
      expect(await count()).to.equal('0');
    }));

  it('counts each error under its own code', () =>
    withClient(async (client) => {
      const commands = [
        ...['XGROUP CREATE s g $ MKSTREAM', 'XGROUP CREATE s g $', 'XPENDING s other'],
        ...['MULTI', 'INCR', 'EXEC', `EVALSHA ${'0'.repeat(40)} 1 s`, 'SCRIPT KILL'],
      ];
      for (const command of commands) await runCommand(client, ...command.split(' '));
      const fields = fieldsOf((await runCommand(client, 'INFO', 'errorstats')) as string);
      const codes = ['BUSYGROUP', 'NOGROUP', 'ERR', 'EXECABORT', 'NOSCRIPT', 'NOTBUSY'];
      expect(Object.fromEntries(fields)).to.deep.equal(
        Object.fromEntries(codes.map((code) => [`errorstat_${code}`, 'count=1'])),
      );
    }));

  it('has the fields that dashboards read', () =>
    withClient(async (client, { services }) => {
      services.rates.sample();
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      for (const key of ['a', 'a', 'absent']) await runCommand(client, 'GET', key);
      await runCommand(client, 'INCR');
      await runCommand(client, 'NOSUCH');
      await runCommand(client, 'MGET', 'a', 'b');
      const fields = fieldsOf((await runCommand(client, 'INFO', 'everything')) as string);
      expect(fields.get('keyspace_hits')).to.equal('2');
      expect(fields.get('keyspace_misses')).to.equal('1');
      expect(fields.get('master_repl_offset')).to.equal('1');
      expect(fields.get('errorstat_ERR')).to.equal('count=2');
      expect(fields.get('errorstat_CROSSSLOT')).to.equal('count=1');
      expect(fields.get('total_error_replies')).to.equal('3');
      expect(Number(fields.get('instantaneous_ops_per_sec'))).to.be.greaterThan(0);
      expect(Number(fields.get('instantaneous_input_kbps'))).to.be.greaterThan(0);
      expect(Number(fields.get('instantaneous_output_kbps'))).to.be.greaterThan(0);
      expect(fields.get('latency_percentiles_usec_all')).to.match(/^p50=[\d.]+,p99=[\d.]+,p99.9=/);
    }));
});
