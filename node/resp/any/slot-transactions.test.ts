import { setImmediate as nextTurn } from 'node:timers/promises';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../../server/testing/serve-any.ts';
import { severalSlots } from './several-slots.ts';

type Commands = readonly (readonly string[])[];

/** Runs a test with three nodes and `transactions: PerSlot`. */
async function withSlotTransactions(
  test: (served: AnyNodes, client: RawClient) => Promise<void>,
): Promise<void> {
  await using served = await serveAny(3, { shards: 12, settings: { transactions: 'PerSlot' } });
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  await test(served, client);
}

/** Returns the reply to EXEC. */
async function execute(client: RawClient, commands: Commands): Promise<unknown> {
  expect(await runCommand(client, 'MULTI')).to.equal('OK');
  for (const words of commands) {
    expect(await runCommand(client, ...words), words.join(' ')).to.equal('QUEUED');
  }
  return await runCommand(client, 'EXEC');
}

const names = Array.from({ length: 500 }, (_, index) => `key${index}`);

describe('transactions for each slot', () => {
  it('return the replies to all commands in their order', () =>
    withSlotTransactions(async (_, client) => {
      const set = names.map((name, index) => ['SET', name, `${index}`]);
      expect(await execute(client, set)).to.deep.equal(names.map(() => 'OK'));
      const mixed = names.flatMap((name) => [
        ['INCR', name],
        ['ECHO', name],
        ['GET', name],
      ]);
      expect(await execute(client, mixed)).to.deep.equal(
        names.flatMap((name, index) => [index + 1, name, `${index + 1}`]),
      );
    }));

  it('split the commands that can be split outside of transactions', () =>
    withSlotTransactions(async (_, client) => {
      const replies = await execute(client, [
        ['MSET', 'a', '1', 'b', '2', 'c', '3'],
        ['INCR', 'b'],
        ['MGET', 'c', 'x', 'b', 'a', 'c'],
        ['DEL', 'a', 'x', 'b'],
        ['PING'],
        ['EXISTS', 'a', 'b', 'c'],
      ]);
      expect(replies).to.deep.equal(['OK', 3, ['3', null, '3', '1', '3'], 2, 'PONG', 1]);
    }));

  it('refuse commands that need their keys in one slot, and then execute nothing', () =>
    withSlotTransactions(async (_, client) => {
      for (const words of [
        ['RENAME', 'a', 'b'],
        ['SUNION', 'a', 'b'],
        ['EVAL', '', '2', 'a', 'b'],
      ]) {
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['SET', 'a', '1'], '+QUEUED\r\n');
        await client.expect(words, severalSlots);
        expect(await client.command('EXEC').line()).to.match(/^-EXECABORT /);
        await client.expect(['EXISTS', 'a'], ':0\r\n');
      }
    }));

  it('need one slot behind WATCH', () =>
    withSlotTransactions(async (_, client) => {
      for (const [key, other] of [
        ['a', 'b'],
        ['b', 'a'],
      ] as const) {
        await client.expect(['WATCH', 'a'], '+OK\r\n');
        await client.expect(['MULTI'], '+OK\r\n');
        await client.expect(['SET', key, '1'], '+QUEUED\r\n');
        await client.expect(['SET', other, '1'], '+QUEUED\r\n');
        await client.expect(['EXEC'], severalSlots);
        await client.expect(['EXISTS', 'a', 'b'], ':0\r\n');
      }
      await client.expect(['WATCH', 'a'], '+OK\r\n');
      expect(await execute(client, [['SET', 'a', '1']])).to.deep.equal(['OK']);
    }));

  it('do not run after a WATCH of several slots', () =>
    withSlotTransactions(async (_, client) => {
      await client.expect(['WATCH', 'a', 'b'], severalSlots);
      await client.expect(['MULTI'], '+OK\r\n');
      for (const key of ['a', 'b']) await client.expect(['SET', key, '1'], '+QUEUED\r\n');
      await client.expect(['EXEC'], severalSlots);
      expect(
        await execute(client, [
          ['INCR', 'a'],
          ['INCR', 'b'],
        ]),
      ).to.deep.equal([1, 1]);
    }));

  it('reply with an error for the slots that fail', () =>
    withSlotTransactions(async (_, client) => {
      await client.expect(['SET', 'text', 'x'], '+OK\r\n');
      const [first, second, third] = (await execute(client, [
        ['SET', 'a', '1'],
        ['INCR', 'text'],
        ['SET', 'b', '1'],
      ])) as unknown[];
      expect([first, third]).to.deep.equal(['OK', 'OK']);
      expect(String(second)).to.match(/not an integer/);
      await client.expect(['EXISTS', 'a', 'b'], ':2\r\n');
    }));

  it('are all executed if the client has gone while one slot had no leader', () =>
    withSlotTransactions(async ({ commits, lead, nodes, ports }, client) => {
      // `{06S}` has the slot 0, and so the shard 0. The other key is on another node, whose writes wait for a commit.
      const withoutLeader = '{06S}a';
      const uncommitted = names.find((name) => keyToShard(Buffer.from(name), 12) === 1) ?? '';
      expect(commits[1]?.setReplicated(1, true)).to.equal(true);
      lead(0, undefined);
      await client.expect(['MULTI'], '+OK\r\n');
      for (const name of [withoutLeader, uncommitted]) {
        await client.expect(['INCR', name], '+QUEUED\r\n');
      }
      client.command('EXEC');
      await using other = await RawClient.connect(ports[0] ?? 0);
      await other.expect(['PING'], '+PONG\r\n');
      client.socket.resetAndDestroy();
      const clients = async () =>
        String(await runCommand(other, 'CLIENT', 'LIST'))
          .trim()
          .split('\n');
      while ((await clients()).length > 1);
      const heldBytes = () => nodes[0]?.statistics.sum('heldLocalBytes');
      expect(heldBytes()).to.be.greaterThan(0);
      lead(0, 2);
      while ((await runCommand(other, 'GET', withoutLeader)) !== '1');
      commits[1]?.seal(1);
      commits[1]?.resolve(1, 'committed');
      expect(await runCommand(other, 'GET', uncommitted)).to.equal('1');
      // A connection keeps a small buffer if one of its commands had to wait for its turn.
      other.socket.destroy();
      while (heldBytes() !== 0) await nextTurn();
    }));

  it('are all executed, even if there is no memory for all replies', async () => {
    const options = {
      shards: 12,
      settings: { transactions: 'PerSlot' },
      budgetBytes: 2 ** 28,
    } as const;
    await using served = await serveAny(3, options);
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const value = 'v'.repeat(2 ** 20);
    const some = names.slice(0, 40);
    for (const name of some) await client.expect(['SET', name, value], '+OK\r\n');
    const commands = some.flatMap((name) => [
      ['GET', name],
      ['INCR', `{${name}}`],
    ]);
    const replies = (await execute(client, commands)) as unknown[];
    const kinds = new Set(
      replies.map((reply) => (reply === value ? 'value' : String(reply).slice(0, 50))),
    );
    expect([...kinds].sort()).to.deep.equal([
      '1',
      'Error: UNKNOWN the command was executed, but there',
      'value',
    ]);
    const counters = some.map((name) => `{${name}}`);
    expect(await runCommand(client, 'MGET', ...counters)).to.deep.equal(some.map(() => '1'));
  });
});
