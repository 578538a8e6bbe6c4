/** Libraries differ in what they do with a subscription whose slot gets another leader. */
import { connect } from '@r-db/client/mod.ts';
import { expect } from 'chai';
import { it } from 'mocha';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { RawClient } from '../server/testing/raw-client.ts';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

const subscribers = [
  { port: 'resp', name: 'node-redis(app)', version: '5.0.0', moves: true },
  { port: 'resp', name: 'ioredis', version: '6.0.0', moves: true },
  { port: 'resp', name: 'ioredis', version: '5.11.0', moves: false },
  { port: 'resp', name: 'redis-py', version: '7.0.0', moves: false },
  { port: 'any', name: 'node-redis', version: '5.0.0', moves: false },
] as const;

it('ends shard subscriptions after a hand-over only for libraries that subscribe again', async function () {
  this.timeout(60_000);
  const ports = await freePorts(2);
  await using cluster = await startLocalCluster({ ports, shards: 2, threads: 2, leader: 0 });
  await using stack = new AsyncDisposableStack();
  const clients = await Promise.all(
    subscribers.map(async ({ port, name, version, moves }) => {
      const client = stack.use(await RawClient.connect(ports[0]?.[port] ?? 0));
      await runCommand(client, 'CLIENT', 'SETINFO', 'LIB-NAME', name);
      await runCommand(client, 'CLIENT', 'SETINFO', 'LIB-VER', version);
      // They belong to the shards 1 and 0.
      for (const channel of ['a', 'b']) await runCommand(client, 'SSUBSCRIBE', channel);
      return { client, moves };
    }),
  );
  await using admin = await connect({ addresses: [`${localhost}:${ports[0]?.grpc}`] });
  await admin.transferLeadership(1, cluster.nodes[1]?.name ?? '');
  for (const { client } of clients.filter(({ moves }) => moves)) {
    expect(await readReply(client)).to.deep.equal(['sunsubscribe', 'a', 1]);
  }
  await using publisher = await RawClient.connect(ports[0]?.any ?? 0);
  for (const channel of ['a', 'b']) {
    await runCommand(publisher, 'SPUBLISH', channel, 'x');
    for (const { client } of clients.filter(({ moves }) => !moves || channel === 'b')) {
      expect(await readReply(client)).to.deep.equal(['smessage', channel, 'x']);
    }
  }
  // After a restart, go-redis subscribes at the former leader, and ignores a redirect.
  for (const { client, moves } of clients) {
    expect(await client.command('SSUBSCRIBE', 'a').line()).to.match(moves ? /^-MOVED / : /^\*3/);
  }
});
