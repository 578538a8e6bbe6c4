import { expect } from 'chai';
import { describe, it } from 'mocha';
import { slotOfDatabase } from '../../engine/database-functions.ts';
import { slotsPerCell } from '../../engine/scan-cursor.ts';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';

describe('commands for all keys that must wait', () => {
  it('KEYS fails if its database moves while it waits for another KEYS', () =>
    withClient(async (client, { engine, services, lead }) => {
      await client.expect(['SELECT', '6'], '+OK\r\n');
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      services.reads.keyLists.run = (task) => {
        lead(engine.shardOfSlot(slotOfDatabase(6)), false);
        return task();
      };
      expect(String(await runCommand(client, 'KEYS', '*'))).to.match(/TRYAGAIN/);
    }));

  for (const [command, reply, keysLeft] of [
    [['KEYS', '*'], ['a'], 1],
    [['SCAN', '0'], ['0', ['a']], 1],
    [['DBSIZE'], 1, 1],
    [['FLUSHDB'], 'OK', 0],
  ] as const) {
    it(`${command[0]} follows its database into a shard that is split off`, async () => {
      await using served = await serveAny(1, { shards: 1 });
      await using client = await RawClient.connect(served.ports[0] ?? 0);
      await client.expect(['SELECT', '6'], '+OK\r\n');
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      for (const { engine } of served.nodes) {
        const serving = engine.serving(0);
        if (serving.role === 'leader') engine.publish(0, { ...serving, readUntilMs: 1 });
        engine.waitForShard = async () => {
          served.split(0, { parent: 0, child: 1, firstSlot: slotsPerCell });
          for (const shard of [0, 1]) served.lead(shard, 0);
        };
      }
      expect(await readReply(client.command(...command))).to.deep.equal(reply);
      expect(await runCommand(client, 'EXISTS', 'a')).to.equal(keysLeft);
    });
  }

  for (const command of [
    ['KEYS', 'none'],
    ['CLUSTER', 'COUNTKEYSINSLOT', '15495'],
  ]) {
    it(`${command.join(' ')} has the full time for each wait`, () =>
      withClient(async (client, { engine, services: { clock } }) => {
        for (let key = 0; key < 50; key++) await runCommand(client, 'SET', `{a}${key}`, '1');
        const scan = engine.scan.bind(engine);
        const { monotonicMs } = clock;
        let slices = 0;
        clock.monotonicMs = () => monotonicMs() + slices * 60_000;
        engine.waitForShard = async () => {};
        // Each slice takes a minute, and the shard is busy for a moment before the next one.
        let parks = false;
        engine.scan = (shard, cursor, options, ...times) => {
          const part = scan(shard, cursor, { ...options, keysMax: 1 }, ...times);
          parks = !parks;
          if (parks) return { ...part, status: 'park' };
          slices++;
          return part;
        };
        expect(await runCommand(client, ...command)).not.to.be.instanceOf(Error);
      }));
  }
});
