import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { ownTopology, type Served } from '../../server/testing/serve-resp.ts';

const stored = { settings: { dataDirectory: '/data' } };

/** Pretends that the volume lacks all writes since `ageMs` ago. */
function setUnsynced({ services, statistics }: Served, ageMs: number): void {
  statistics.rows[0]?.set('unsyncedSinceMs', services.clock.monotonicMs() - ageMs);
}

const setSynced = ({ statistics }: Served): void => statistics.rows[0]?.set('unsyncedSinceMs', 0);

const secondsAgo = (seconds: unknown): number => Date.now() / 1000 - Number(seconds);

describe('SAVE and its relatives', () => {
  it('waits until the volume has all writes', () =>
    withClient(async (client, served) => {
      setUnsynced(served, 100);
      let isSaved = false;
      const saving = readReply(client.command('SAVE')).then((reply) => {
        isSaved = true;
        return reply;
      });
      await using other = await RawClient.connect(served.port);
      for (let round = 0; round < 10; round++) await other.expect(['PING'], '+PONG\r\n');
      expect(isSaved).to.equal(false);
      // Later writes don't matter.
      setUnsynced(served, 0);
      expect(await saving).to.equal('OK');
    }, stored));

  it('LASTSAVE and INFO name the time until which the volume has all writes', () =>
    withClient(async (client, served) => {
      const infoTime = async (): Promise<number> => {
        const text = String(await runCommand(client, 'INFO', 'persistence'));
        return Number(/^rdb_last_save_time:(\d+)/m.exec(text)?.[1]);
      };
      const read = async () => [await runCommand(client, 'LASTSAVE'), await infoTime()];
      setUnsynced(served, 1_000_000);
      for (const time of await read()) expect(secondsAgo(time)).to.be.within(1000, 1100);
      // Scripts wait until the time after BGSAVE has changed, also if there are no writes.
      setSynced(served);
      for (const time of await read()) expect(secondsAgo(time)).to.be.within(0, 100);
    }, stored));

  it('replies as Redis does', () =>
    withClient(async (client) => {
      await client.expect(['SAVE'], '+OK\r\n');
      await client.expect(['BGSAVE'], '+Background saving started\r\n');
      await client.expect(['bgsave', 'schedule'], '+Background saving started\r\n');
      await client.expect(['BGSAVE', 'NOW'], '-ERR syntax error\r\n');
      const scheduled = '+Background append only file rewriting scheduled\r\n';
      await client.expect(['BGREWRITEAOF'], scheduled);
    }, stored));

  it('reports a disk that stores nothing, also to a client that waits', () =>
    withClient(async (client, served) => {
      setUnsynced(served, 100);
      client.command('SAVE');
      served.statistics.rows[0]?.set('diskFailing', 1);
      for (const command of ['BGSAVE', 'BGREWRITEAOF']) client.command(command);
      for (let count = 0; count < 3; count++) {
        expect(String(await readReply(client))).to.match(/^Error: MISCONF The disk/);
      }
    }, stored));

  it('does not pretend to save without persistence', () =>
    withClient(async (client, { services }) => {
      for (const command of ['SAVE', 'BGSAVE', 'BGREWRITEAOF']) {
        expect(String(await runCommand(client, command))).to.match(
          /no persistence.*nothing is saved/,
        );
      }
      const started = Math.floor(services.startedMs / 1000);
      expect(await runCommand(client, 'LASTSAVE')).to.equal(started);
    }));

  it('covers the volumes of all nodes on the port any', async () => {
    await using served = await serveAny(3, stored);
    const [, second, third] = served.nodes as [Served, Served, Served];
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['SAVE'], '+OK\r\n');
    setUnsynced(second, 1_000_000);
    expect(secondsAgo(await runCommand(client, 'LASTSAVE'))).to.be.within(1000, 1100);
    third.statistics.rows[0]?.set('diskFailing', 1);
    setSynced(second);
    expect(String(await runCommand(client, 'SAVE'))).to.match(/MISCONF/);
    expect(String(await runCommand(client, 'BGSAVE'))).to.match(/MISCONF/);
  });

  it('does not confirm the volume of a node that is in sync but silent', async () => {
    await using served = await serveAny(3, stored);
    const [{ topology, port }] = served.nodes as [Served];
    let version = 1;
    const setInSync = (inSync: readonly string[]): void => {
      const own = ownTopology(4, { host: '127.0.0.1', port }, ++version);
      topology.set({ ...own, shards: own.shards.map((shard) => ({ ...shard, inSync })) });
    };
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    served.disconnect(2);
    setInSync(['1', '2']);
    for (const command of ['SAVE', 'BGSAVE', 'LASTSAVE']) {
      await client.expect([command], '-TRYAGAIN The node 2 has data, but does not answer\r\n');
    }
    setInSync(['1']);
    await client.expect(['SAVE'], '+OK\r\n');
  });
});
