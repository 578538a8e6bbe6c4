/**
 * Runs a node in a real memory cgroup, as in its container. It gets data up to its limit and
 * hostile clients at the same time. The kernel must not end it.
 */
import { attacks } from '@r-db/e2e/soak/hostile-clients.ts';
import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { MemoryCgroup, whyNoMemoryCgroup } from '../dev/memory-cgroup.ts';
import { ChildNode, TestCluster } from './testing/child-node.ts';
import { RawClient } from './testing/raw-client.ts';

const mebibyte = 2 ** 20;
const limitBytes = 512 * mebibyte;
const reason = whyNoMemoryCgroup();

describe('a node in a container of 512 MiB', function () {
  this.timeout(120_000);

  if (reason !== undefined) {
    it(`can't be tried on this machine: ${reason}`, () => {
      expect(() => MemoryCgroup.create({ limitBytes })).to.throw();
    });
    return;
  }

  let cluster: TestCluster;
  let cgroup: MemoryCgroup;
  let node: ChildNode;
  let peakBytes = 0;
  let timer: NodeJS.Timeout;

  before(async () => {
    cluster = await TestCluster.start();
    cgroup = MemoryCgroup.create({ limitBytes });
    // The node must find its limit without the setting.
    const { RDB_MEMORY_LIMIT: _, ...environment } = await cluster.environment();
    node = new ChildNode(environment, [], cgroup);
    await node.waitForOutput('"msg":"listening"');
    await node.waitForLeadership(cluster.shards);
    timer = setInterval(() => {
      peakBytes = Math.max(peakBytes, cgroup.usage().residentBytes);
    }, 20);
  });
  after(async () => {
    clearInterval(timer);
    await node?.[Symbol.asyncDispose]();
    cgroup?.[Symbol.dispose]();
    await cluster?.[Symbol.asyncDispose]();
  });

  it('needs no memory to optimise scripts that run often', async () => {
    await using client = await RawClient.connect(node.respPort);
    const startBytes = cgroup.usage().residentBytes;
    const body = 'x = x % y '.repeat(1500);
    const scripts = [
      `local x, y = 1, 3 while true do ${body} end`,
      `local x, y = 1, 3 local function f() ${body} end while true do f() end`,
      `local x = 1 while true do ${'repeat x = x % 3 until x '.repeat(500)} end`,
    ];
    for (let run = 0; run < 10; run++) {
      for (const script of scripts) {
        expect(await client.command('EVAL_RO', script, '0').line()).to.include('processor time');
      }
    }
    expect(peakBytes - startBytes).to.be.below(40 * mebibyte);
  });

  it('stores and returns the longest value', async () => {
    await using client = await RawClient.connect(node.respPort);
    const value = 'v'.repeat(16 * mebibyte);
    await client.expect(['SET', 'long', value], '+OK\r\n');
    client.command('GET', 'long');
    expect(await client.line()).to.equal(`$${value.length}`);
    expect((await client.read(value.length + 2)).length).to.equal(value.length + 2);
    await client.expect(['DEL', 'long'], ':1\r\n');
  });

  it('survives hostile clients when its memory is full', async () => {
    await using client = await RawClient.connect(node.respPort);
    await client.expect(['SET', 'hostile', 'h'.repeat(8 * mebibyte)], '+OK\r\n');
    for (let key = 0, line = '+OK'; line === '+OK'; key++) {
      client.command('SET', `key${key}`, 'x'.repeat(100_000));
      line = await client.line();
    }
    const {
      RDB_ANY_PORT: any,
      RDB_RESP_PORT: resp,
      RDB_GRPC_PORT: grpc,
      RDB_METRICS_PORT: metrics,
      RDB_PEER_PORT: peer,
      RDB_SENTINEL_PORT: sentinel,
    } = node.environment;
    const ports = {
      ...{ any: Number(any), resp: Number(resp), grpc: Number(grpc) },
      ...{ metrics: Number(metrics), peer: Number(peer), sentinel: Number(sentinel) },
    };
    let areDone = false;
    const done = Promise.all(
      Object.values(attacks).map((attack) => attack(ports, seededRandom(1))),
    ).finally(() => {
      areDone = true;
    });
    // The node must serve other clients in the meantime.
    while (!areDone) await client.expect(['EXISTS', 'key1'], ':1\r\n');
    await done;
    expect(cgroup.usage().oomKills).to.equal(0);
    expect(node.child.exitCode).to.equal(null);
    expect(peakBytes).to.be.within(200 * mebibyte, limitBytes);
  });
});
