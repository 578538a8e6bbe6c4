import { getEventListeners } from 'node:events';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand, withClient } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { ownTopology } from '../../server/testing/serve-resp.ts';
import { ShardCaller } from '../any/shard-caller.ts';
import { Reply } from '../resp-reply.ts';
import { wait } from './wait.ts';

describe('WAIT', () => {
  it('checks its arguments', () =>
    withClient(async (client) => {
      const notInteger = '-ERR value is not an integer or out of range\r\n';
      await client.expect(['WAIT', 'x', '0'], notInteger);
      await client.expect(['WAIT', '1', 'x'], '-ERR timeout is not an integer or out of range\r\n');
      await client.expect(['WAIT', '1', '-1'], '-ERR timeout is negative\r\n');
    }));

  it('answers at once if there are enough replicas, and otherwise after its timeout', () =>
    withClient(async (client) => {
      await client.expect(['WAIT', '0', '0'], ':0\r\n');
      await client.expect(['WAIT', '1', '5'], ':0\r\n');
    }));

  it('waits for new replicas', () =>
    withClient(async (client, { topology, port }) => {
      client.command('WAIT', '2', '0');
      const alone = ownTopology(4, { host: '127.0.0.1', port }, 2);
      const inSync = ['demo-0', 'demo-1', 'demo-2'];
      topology.set({ ...alone, shards: alone.shards.map((shard) => ({ ...shard, inSync })) });
      expect(await readReply(client)).to.equal(2);
    }));

  it('counts the replicas of all shards at a node that leads none', () =>
    withClient(async (client, { engine, topology, port }) => {
      const alone = ownTopology(4, { host: '127.0.0.1', port }, 2);
      const inSync = ['demo-1', 'demo-2'];
      topology.set({ ...alone, shards: alone.shards.map((shard) => ({ ...shard, inSync })) });
      for (const { shard } of alone.shards) engine.publish(shard, { role: 'elsewhere' });
      await client.expect(['WAIT', '1', '5'], ':1\r\n');
    }));

  it('leaves nothing behind, and is not a slow command', () =>
    withClient(async (client, { services }) => {
      await client.expect(['WAIT', '1', '30'], ':0\r\n');
      await client.expect(['SLOWLOG', 'LEN'], ':0\r\n');
      const connection = new ShardCaller({ protocol: 2, shard: 0, database: 0 });
      const words = ['WAIT', '1', '1'].map((text) => Buffer.from(text));
      await wait.run({ arguments: words, connection, services, reply: new Reply(2) });
      expect(getEventListeners(connection.client.closedSignal, 'abort')).to.deep.equal([]);
    }));

  it('ends with CLIENT UNBLOCK', () =>
    withClient(async (client, { port }) => {
      await using other = await RawClient.connect(port);
      const id = String(await runCommand(other, 'CLIENT', 'ID'));
      const list = async () => String(await runCommand(client, 'CLIENT', 'LIST', 'ID', id));
      for (const [reason, reply] of Object.entries({ TIMEOUT: /^:0$/, ERROR: /^-UNBLOCKED / })) {
        other.command('WAIT', '5', '0');
        while (!(await list()).includes(' cmd=wait '));
        expect(await list()).to.include(' flags=b ');
        await client.expect(['CLIENT', 'UNBLOCK', id, reason], ':1\r\n');
        expect(await other.line()).to.match(reply);
        await client.expect(['CLIENT', 'UNBLOCK', id], ':0\r\n');
        await runCommand(other, 'CLIENT', 'ID');
      }
    }));

  it('ends when its client has gone', () =>
    withClient(async (client, { port }) => {
      await using other = await RawClient.connect(port);
      await other.expect(['PING'], '+PONG\r\n');
      other.command('WAIT', '5', '0').socket.end();
      expect(await other.rest()).to.equal('');
      await client.expect(['PING'], '+PONG\r\n');
    }));
});
