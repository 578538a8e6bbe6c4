import { expect } from 'chai';
import { describe, it } from 'mocha';
import { slotOfDatabase } from '../../engine/database-functions.ts';
import type { Serving } from '../../engine/shard-functions.ts';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import type { Served } from '../../server/testing/serve-resp.ts';

const impatient = { settings: { promiseMilliseconds: 10 } };
const expired = {
  role: 'leader',
  epoch: 1,
  generation: 1,
  writable: true,
  readUntilMs: 1,
} as const;
const reads = [['DBSIZE'], ['SCAN', '0'], ['KEYS', '*'], ['RANDOMKEY']];

function publish({ engine }: Served, serving: Serving): void {
  for (const shard of engine.shardNumbers()) engine.publish(shard, serving);
}

async function expectRefused(client: RawClient, commands: readonly string[][]): Promise<void> {
  for (const command of commands) {
    expect(String(await runCommand(client, ...command)), command[0]).to.match(/^Error: TRYAGAIN/);
  }
}

describe('commands that cover all keys', () => {
  for (const database of ['0', '6']) {
    it(`don't report an empty database ${database} at a leader without promises`, () =>
      withClient(async (client, served) => {
        await client.expect(['SELECT', database], '+OK\r\n');
        publish(served, expired);
        await expectRefused(client, [...reads, ['CLUSTER', 'COUNTKEYSINSLOT', '1']]);
      }, impatient));
  }

  it("don't treat a database as empty while its leader changes", () =>
    withClient(async (client, served) => {
      await client.expect(['SELECT', '6'], '+OK\r\n');
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      publish(served, { role: 'starting' });
      await expectRefused(client, [...reads, ['FLUSHDB']]);
    }, impatient));

  for (const command of reads) {
    it(`${command[0]} waits for promises, and fails if another node gets its database`, () =>
      withClient(async (client, served) => {
        await using other = await RawClient.connect(served.port);
        const shard = served.engine.shardOfSlot(slotOfDatabase(6));
        await client.expect(['SELECT', '6'], '+OK\r\n');
        for (const leads of [true, false]) {
          publish(served, expired);
          client.command(...command);
          for (let turn = 0; turn < 3; turn++) await other.expect(['PING'], '+PONG\r\n');
          served.lead(shard, leads);
          expect((await readReply(client)) instanceof Error).to.equal(!leads);
        }
      }));
  }

  it('RANDOMKEY finds the only key of database 0 beside full other ones', () =>
    withClient(async (client) => {
      await client.expect(['SET', 'a', '1'], '+OK\r\n');
      for (let database = 1; database < 16; database++) {
        await client.expect(['SELECT', `${database}`], '+OK\r\n');
        await client.expect(['SET', 'b', '1'], '+OK\r\n');
      }
      await client.expect(['SELECT', '0'], '+OK\r\n');
      for (let turn = 0; turn < 20; turn++) await client.expect(['RANDOMKEY'], '$1\r\na\r\n');
    }));
});
