import { once } from 'node:events';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { parseShardLease, shardLeaseName } from '@r-db/proto/leases.ts';
import { parseFigures } from '@r-db/proto/node-figures.ts';
import { parseReplicas } from '@r-db/proto/node-replicas.ts';
import { askQuestion, proofHeader } from '@r-db/proto/operator-questions.ts';
import { parsePeerKeys } from '@r-db/proto/peer-keys.ts';
import { expect } from 'chai';
import { Cluster } from 'ioredis';
import { after, before, describe, it } from 'mocha';
import { ChildNode, TestCluster } from './server/testing/child-node.ts';
import { RawClient } from './server/testing/raw-client.ts';

/** New settings reach the data threads shortly after they are logged. */
async function connectionsMaxIs(wanted: string, client: RawClient): Promise<void> {
  for (let found = ''; found !== wanted;) {
    client.command('CONFIG', 'GET', 'maxclients');
    for (let skipped = 0; skipped < 4; skipped++) await client.line();
    found = await client.line();
  }
}

for (const threads of [1, 2]) {
  describe(`a node's process, ${threads} threads`, function () {
    this.timeout(30_000);

    let cluster: TestCluster;
    let node: ChildNode;

    before(async () => {
      cluster = await TestCluster.start();
      const environment = { ...(await cluster.environment()), RDB_THREADS: String(threads) };
      node = new ChildNode(environment);
      await node.waitForOutput('"msg":"listening"');
      await node.waitForLeadership(cluster.shards);
    });
    after(async () => {
      await node?.[Symbol.asyncDispose]();
      await cluster?.[Symbol.asyncDispose]();
    });

    it('finds the connections of all threads', async () => {
      const clients = await Promise.all(
        Array.from({ length: 16 }, () => RawClient.connect(node.respPort)),
      );
      for (const [index, client] of clients.entries()) {
        await client.expect(['CLIENT', 'SETNAME', `client${index}`], '+OK\r\n');
      }
      const [first, second] = clients;
      if (first === undefined || second === undefined) throw new Error('no clients');
      first.command('CLIENT', 'LIST');
      const list = await first.read(Number((await first.line()).slice(1)) + 2);
      const names = [...list.matchAll(/ name=(\S+)/g)].map((match) => match[1]);
      expect(names).to.have.members(clients.map((_, index) => `client${index}`));
      const ids = [...list.matchAll(/^id=(\d+)/gm)].map((match) => match[1]);
      expect(new Set(ids).size).to.equal(16);
      second.command('CLIENT', 'ID');
      const id = (await second.line()).slice(1);
      await first.expect(['CLIENT', 'KILL', 'ID', id], ':1\r\n');
      await second.rest();
      for (const client of clients) client.socket.destroy();
    });

    it('shares scripts between all threads', async () => {
      const clients = await Promise.all(
        Array.from({ length: 32 }, () => RawClient.connect(node.respPort)),
      );
      const sha = 'e0e1f9fabfc9d4800c877a703b823ac0578ff8db';
      await clients[0]?.expect(['SCRIPT', 'LOAD', 'return 1'], `$40\r\n${sha}\r\n`);
      for (const client of clients) await client.expect(['EVALSHA', sha, '1', 'key'], ':1\r\n');
      await clients[0]?.expect(['SCRIPT', 'FLUSH'], '+OK\r\n');
      for (const client of clients) await client.expect(['SCRIPT', 'EXISTS', sha], '*1\r\n:0\r\n');
      for (const client of clients) client.socket.destroy();
    });

    it('serves a cluster client, and reports metrics', async () => {
      expect((await node.http('/readyz')).status).to.equal(200);
      expect((await node.http('/healthz')).status).to.equal(200);

      const client = new Cluster([{ host: '127.0.0.1', port: node.respPort }]);
      for (let index = 0; index < 100; index++) {
        await client.set(`key${index}`, `value${index}`);
      }
      expect(await client.get('key42')).to.equal('value42');
      expect(await client.incr('counter')).to.equal(1);
      const [leader] = client.nodes('master');
      expect(await leader?.dbsize()).to.equal(101);
      const found = new Set<string>();
      for await (const keys of leader?.scanStream({ count: 7 }) ?? []) {
        for (const key of keys as string[]) found.add(key);
      }
      expect(found.size).to.equal(101);
      await client.quit();

      const metrics = await (await node.http('/metrics')).text();
      expect(metrics).to.match(/rdb_commands_total\{command="set",result="ok"\} 100\n/);
      expect(metrics).to.match(/rdb_shards_led 8\n/);
      expect(metrics).to.match(/rdb_node_lease_state\{state="held"\} 1\n/);
      expect(metrics).to.match(/rdb_failovers_total\{cause="Restart"\} 0\n/);
      expect(metrics).to.match(
        /rdb_lease_request_duration_seconds_count\{verb="update",result="OK"\} (9|[1-9]\d)\n/,
      );

      expect((await node.http('/replicas')).status).to.equal(401);
      expect((await node.http('/figures')).status).to.equal(401);
      const ask = async (path: string) => {
        const question = { path, clusterId: 'b7a1', node: 'demo-0' };
        const asked = askQuestion(parsePeerKeys('ab'.repeat(32)), question);
        const response = await node.http(path, { [proofHeader]: asked.header });
        const body = Buffer.from(await response.arrayBuffer());
        const proof = response.headers.get(proofHeader) ?? undefined;
        expect(asked.isAnsweredBy(proof, body)).to.equal(true);
        return body.toString();
      };
      const figures = parseFigures(await ask('/figures'));
      expect(figures?.led.reduce((sum, { keys }) => sum + keys, 0)).to.equal(101);
      expect(figures?.budgetBytes).to.be.above(2 ** 20);
      expect(figures?.splitsShards).to.equal(true);
      const answer = parseReplicas(await ask('/replicas'));
      expect(answer).to.include({ node: 'demo-0', minInSyncReplicas: 1 });
      expect(answer?.replicas.map(({ shard }) => shard)).to.deep.equal([0, 1, 2, 3, 4, 5, 6, 7]);
      for (const { leading, epoch, generation, inSync } of answer?.replicas ?? []) {
        expect({ leading, epoch, generation }).to.deep.equal({
          leading: true,
          epoch: 1,
          generation: 1,
        });
        expect(inSync).to.deep.equal([{ node: 'demo-0', incarnation: answer?.incarnation }]);
      }
    });

    it('answers commands in flight before it ends on SIGTERM, and releases its shards', async () => {
      await using client = await RawClient.connect(node.respPort);
      await client.expect(['PING'], '+PONG\r\n');
      node.child.kill('SIGTERM');
      await node.waitForOutput('"msg":"stopping"');
      // The connection is closed in order. Earlier commands are answered, or the connection ends
      // cleanly.
      client.command('PING');
      expect(await client.rest()).to.be.oneOf(['+PONG\r\n', '']);
      expect(await node.waitForExit()).to.equal(0);
      expect(node.output).to.contain('"clean":true');
      for (let shard = 0; shard < cluster.shards; shard++) {
        const lease = await cluster.leases.get(shardLeaseName('demo', shard));
        const parsed = lease && parseShardLease(lease);
        expect(parsed?.ok === true && parsed.content.leader).to.equal(undefined);
      }
    });
  });
}

describe("a node's process", function () {
  this.timeout(30_000);

  it('prints every setting for --help', async () => {
    await using node = new ChildNode({ PATH: process.env['PATH'] ?? '' }, ['--help']);
    expect(await node.waitForExit()).to.equal(0);
    expect(node.output).to.contain('RDB_RESP_PORT');
  });

  it('stops with one line for a wrong setting', async () => {
    await using cluster = await TestCluster.start();
    const environment = await cluster.environment();
    const wrong: readonly [change: Record<string, string>, message: RegExp][] = [
      [{ RDB_TREADS: '2' }, /^r_db: RDB_TREADS .*did you mean RDB_THREADS\?\n$/],
      [{ RDB_SHARDS: 'many' }, /^r_db: RDB_SHARDS is "many", expected integer, 1 to 1024\n$/],
      [{ RDB_MEMORY_LIMIT: '256Mi' }, /^r_db: the memory limit is 256Mi \(RDB_MEMORY_LIMIT\)/],
    ];
    for (const [change, message] of wrong) {
      await using node = new ChildNode({ ...environment, ...change });
      expect(await node.waitForExit()).to.equal(2);
      expect(node.output).to.match(message);
    }
  });

  it('names a port in use and its setting', async () => {
    await using cluster = await TestCluster.start();
    const environment = await cluster.environment();
    for (const setting of ['RDB_RESP_PORT', 'RDB_ANY_PORT', 'RDB_GRPC_PORT', 'RDB_METRICS_PORT']) {
      const holder = createServer();
      // The port is open as that of another node with two threads. Only an exclusive `listen` finds
      // that out.
      holder.listen({ port: Number(environment[setting]), host: '127.0.0.1', reusePort: true });
      await once(holder, 'listening');
      await using node = new ChildNode({ ...environment, RDB_THREADS: '2' });
      expect(await node.waitForExit()).to.equal(1);
      expect(node.output).to.match(
        new RegExp(`^r_db: port ${environment[setting]} \\(${setting}\\) is in use`),
      );
      holder.close();
      await once(holder, 'close');
    }
  });

  it('applies settings of a mounted directory while it runs', async () => {
    await using cluster = await TestCluster.start();
    const directory = join(cluster.folder, 'config');
    mkdirSync(directory);
    await using node = new ChildNode({
      ...(await cluster.environment()),
      RDB_CONFIG_DIRECTORY: directory,
      RDB_CONNECTIONS_MAX: '50',
    });
    await node.waitForOutput('"msg":"listening"');
    await using first = await RawClient.connect(node.respPort);
    await first.expect(['PING'], '+PONG\r\n');
    const write = (name: string, text: string) => {
      writeFileSync(join(cluster.folder, name), text);
      renameSync(join(cluster.folder, name), join(directory, name));
    };
    write('RDB_CONNECTIONS_MAX', '1000');
    await node.waitForOutput('"msg":"settings reloaded"');
    const metrics = await fetch(`http://127.0.0.1:${node.environment['RDB_METRICS_PORT']}/metrics`);
    // The node has reserved memory for 50 connections.
    expect(await metrics.text()).to.contain('rdb_connections_max 50\n');
    write('RDB_CONNECTIONS_MAX', '1');
    await connectionsMaxIs('1', first);
    await using second = await RawClient.connect(node.respPort);
    expect(await second.rest()).to.equal('-ERR max number of clients reached\r\n');
    write('RDB_SHARDS', '128');
    await node.waitForOutput("RDB_SHARDS can't change while the node runs");
  });

  it('holds lost shards after the setting has changed to Hold', async () => {
    await using cluster = await TestCluster.start();
    const directory = join(cluster.folder, 'config');
    mkdirSync(directory);
    await using node = new ChildNode({
      ...(await cluster.environment()),
      RDB_TOTAL_LOSS: 'Reset',
      RDB_CONFIG_DIRECTORY: directory,
    });
    await node.waitForLeadership(cluster.shards);
    await using client = await RawClient.connect(node.respPort);
    for (const [name, text] of [
      ['RDB_TOTAL_LOSS', 'Hold'],
      ['RDB_CONNECTIONS_MAX', '99'],
    ] as const) {
      writeFileSync(join(cluster.folder, name), text);
      renameSync(join(cluster.folder, name), join(directory, name));
    }
    await connectionsMaxIs('99', client);
    node.child.kill('SIGTERM');
    expect(await node.waitForExit()).to.equal(0);
    for (let shard = 0; shard < cluster.shards; shard++) {
      const lease = await cluster.leases.get(shardLeaseName('demo', shard));
      const parsed = lease && parseShardLease(lease);
      expect(parsed?.ok === true && parsed.content).to.deep.include({ epoch: 1, generation: 1 });
    }
  });

  it('reports metrics in both formats', async () => {
    await using cluster = await TestCluster.start();
    await using node = new ChildNode(await cluster.environment());
    await node.waitForOutput('"msg":"listening"');
    const plain = await node.http('/metrics');
    expect(plain.headers.get('content-type')).to.match(/^text\/plain; version=0\.0\.4/);
    const open = await node.http('/metrics', {
      accept: 'application/openmetrics-text; version=1.0.0',
    });
    expect(open.headers.get('content-type')).to.match(/^application\/openmetrics-text/);
    expect(await open.text()).to.match(/# EOF\n$/);
    expect((await node.http('/elsewhere')).status).to.equal(404);
  });

  it('is alive but not ready while there is no store', async () => {
    await using cluster = await TestCluster.start();
    const environment = await cluster.environment();
    await using node = new ChildNode({
      ...environment,
      RDB_LEASES: `socket:${join(cluster.folder, 'nobody')}`,
    });
    await node.waitForOutput('"msg":"listening"');
    const ready = await node.http('/readyz');
    expect(ready.status).to.equal(503);
    expect(await ready.text()).to.match(/not read yet/);
    expect((await node.http('/healthz')).status).to.equal(200);
    await using client = await RawClient.connect(node.respPort);
    client.command('GET', 'a');
    expect(await client.line()).to.match(/^-CLUSTERDOWN/);
  });
});
