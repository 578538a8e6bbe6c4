import { expect } from 'chai';
import { describe, it } from 'mocha';
import { Histograms } from '../runtime/histograms.ts';
import { requestBuckets } from '../runtime/limits.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { serveAny } from '../server/testing/serve-any.ts';
import { type Served, serveResp } from '../server/testing/serve-resp.ts';
import { exposeMetrics } from './exposition.ts';
import type { MetricSources } from './metric-definition.ts';
import { metricDefinitions } from './metrics.ts';

function sources(served: Served, change: Partial<MetricSources> = {}): MetricSources {
  const leaseRequests = new Histograms(requestBuckets, 2);
  leaseRequests.observe({ verb: 'get', result: 'OK' }, 0.003);
  leaseRequests.observe({ verb: 'get', result: 'OK' }, 100);
  const kubernetesRequests = new Histograms(requestBuckets, 2);
  kubernetesRequests.observe({ verb: 'update', code: '409' }, 0.003);
  return {
    version: '1',
    node: 'demo-0',
    statistics: served.statistics,
    engine: served.engine,
    perShard: true,
    connectionsMax: 100,
    subscriptionBytesMax: 4096,
    startedMs: 5000,
    certificateExpiresMs: 1_000_000,
    mainLoop: { mean: 0.001, p99: 0.002, max: 0.003 },
    monotonicMs: 0,
    followers: [{ shard: 1, node: 'demo-1', lagEntries: 7 }],
    topology: served.topology.current(),
    agent: {
      failovers: new Map([['Restart', 2]]),
      totalLosses: { reset: 1, held: 0 },
      leasesLost: 3,
      leasesIgnored: 4,
      storeTroubles: 5,
      watchAgeMs: 1500,
      nodeLease: { kind: 'held' },
      nodeLeaseAgeMs: 2500,
    },
    leaseRequests,
    kubernetesRequests,
    ...change,
  };
}

async function readGauge(served: Served, name: string): Promise<number> {
  await new Promise(setImmediate);
  const { body } = await exposeMetrics(sources(served), false);
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(body)?.[1] ?? expect.fail(`no ${name}`));
}

describe('metrics', () => {
  it('report events', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    await client.expect(['SET', 'a', '1'], '+OK\r\n');
    await client.expect(
      ['CLIENT', 'NOSUCH'],
      "-ERR unknown subcommand 'NOSUCH'. Try CLIENT HELP.\r\n",
    );
    client.command('NOSUCH');
    await client.line();
    const { body } = await exposeMetrics(sources(served), false);
    for (const line of [
      'rdb_commands_total{command="set",result="ok"} 1',
      'rdb_commands_total{command="client",result="error"} 1',
      'rdb_commands_total{command="unknown",result="error"} 1',
      'rdb_command_duration_seconds_count 3',
      'rdb_command_duration_seconds_bucket{le="+Inf"} 3',
      'rdb_connections{protocol="resp"} 1',
      'rdb_connections_max 100',
      'rdb_subscription_max_bytes 4096',
      'rdb_keys{shard="3"} 1',
      'rdb_shard_leader{shard="3"} 1',
      'rdb_shard_epoch{shard="3"} 1',
      'rdb_shard_in_sync_replicas{shard="3"} 1',
      'rdb_failovers_total{cause="Restart"} 2',
      'rdb_total_losses_total{action="reset"} 1',
      'rdb_total_losses_total{action="held"} 0',
      'rdb_leases_lost_total 3',
      'rdb_leases_ignored_total 4',
      'rdb_lease_request_failures_total 5',
      'rdb_node_lease_state{state="held"} 1',
      'rdb_node_lease_state{state="waiting"} 0',
      'rdb_node_lease_age_seconds 2.5',
      'rdb_lease_request_duration_seconds_bucket{le="0.0025",verb="get",result="OK"} 0',
      'rdb_lease_request_duration_seconds_bucket{le="0.005",verb="get",result="OK"} 1',
      'rdb_lease_request_duration_seconds_count{verb="get",result="OK"} 2',
      'rdb_kubernetes_request_duration_seconds_bucket{le="+Inf",verb="update",code="409"} 1',
      'rdb_kubernetes_watch_age_seconds 1.5',
      'rdb_event_loop_delay_seconds{thread="main",statistic="p99"} 0.002',
      'rdb_node_info{node="demo-0",version="1"} 1',
    ]) {
      expect(body).to.contain(`${line}\n`);
    }
  });

  it('count scripts that exceed a limit, but not those with an error of their own', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const large = 'return ("x"):rep(3e6)';
    for (const script of ['while true do end', large, large, 'error("own")']) {
      client.command('EVAL', script, '0');
      expect(await client.line()).to.match(/^-ERR/);
    }
    const { body } = await exposeMetrics(sources(served), false);
    expect(body).to.contain('rdb_aborted_scripts_total{reason="time"} 1\n');
    expect(body).to.contain('rdb_aborted_scripts_total{reason="memory"} 2\n');
  });

  it('count a request that finds no leader, but not an error of a leader', async () => {
    await using served = await serveAny(2);
    const [node] = served.nodes as [Served];
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    await client.expect(['SET', 'a', '1', 'NOSUCH'], '-ERR syntax error\r\n');
    expect(await readGauge(node, 'rdb_failed_requests_total')).to.equal(0);
    served.lead(0, undefined);
    // `{06S}` has the slot 0. The write of a client that has left fails at once.
    client.command('SET', '{06S}a', '1').socket.end();
    expect(await client.rest()).to.match(/^-CLUSTERDOWN /);
    expect(await readGauge(node, 'rdb_failed_requests_total')).to.equal(1);
  });

  it('count a connection while it waits for elements', async () => {
    await using served = await serveResp();
    await using worker = await RawClient.connect(served.port);
    await using producer = await RawClient.connect(served.port);
    const readPage = async () => (await exposeMetrics(sources(served), false)).body;
    worker.command('BLPOP', 'jobs', '0');
    while (served.statistics.sum('blockedClients') === 0) await new Promise(setImmediate);
    expect(await readPage()).to.contain('rdb_blocked_connections 1\n');
    await producer.expect(['RPUSH', 'jobs', 'a'], ':1\r\n');
    expect(await worker.line()).to.equal('*2');
    expect(await readPage()).to.contain('rdb_blocked_connections 0\n');
  });

  it('show the memory of a subscription until it ends', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    await client.expect(['SUBSCRIBE', 'news'], '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n');
    expect(await readGauge(served, 'rdb_subscription_bytes')).to.equal(504);
    await client.expect(['UNSUBSCRIBE'], '*3\r\n$11\r\nunsubscribe\r\n$4\r\nnews\r\n:0\r\n');
    expect(await readGauge(served, 'rdb_subscription_bytes')).to.equal(0);
  });

  it('show a message until it is delivered', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    await client.expect(['SUBSCRIBE', 'news'], '*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n');
    const { pubsub, time } = served.services;
    let isBusy = true;
    time.isOverAfter = () => isBusy;
    pubsub.receiveFromNode({ channel: 'news', message: Buffer.alloc(5000), isSharded: false });
    const waiting = await readGauge(served, 'rdb_queued_message_bytes').finally(() => {
      isBusy = false;
    });
    expect(waiting).to.be.within(5000, 6000);
    expect(await client.line()).to.equal('*3');
    expect(await readGauge(served, 'rdb_queued_message_bytes')).to.equal(0);
  });

  it('show the spool of a client that does not read, until it leaves', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const readBytes = () => readGauge(served, 'rdb_spooled_bytes');
    await client.expect(['SET', 'a', 'x'.repeat(100_000)], '+OK\r\n');
    expect(await readBytes()).to.equal(0);
    client.socket.pause();
    client.send(Buffer.concat(Array(100_000).fill(encode(['GET', 'a']))));
    while ((await readBytes()) < 1_000_000);
    client.socket.resetAndDestroy();
    while ((await readBytes()) > 0);
  });

  it('show the forwarding room of a command until its leader answers', async () => {
    await using served = await serveAny(2, { shards: 2 });
    await using client = await RawClient.connect(served.ports[0] ?? 0);
    const readBytes = () => readGauge(served.nodes[0] as Served, 'rdb_forwarding_room_bytes');
    const leader = served.routers[1] ?? expect.fail('no leader');
    const onRequest = leader.onRequest.bind(leader);
    const resumed = Promise.withResolvers<void>();
    leader.onRequest = (...request) => void resumed.promise.then(() => onRequest(...request));
    expect(await readBytes()).to.equal(0);
    client.command('SET', 'a', 'x'.repeat(100_000));
    while ((await readBytes()) < 100_000);
    resumed.resolve();
    expect(await client.line()).to.equal('+OK');
    expect(await readBytes()).to.equal(0);
  });

  it('count each command of a pipeline, and slow ones after their end', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const count = async (): Promise<number> => {
      const { body } = await exposeMetrics(sources(served), false);
      return Number(/^rdb_command_duration_seconds_count (\d+)$/m.exec(body)?.[1]);
    };
    client.send(Buffer.concat(Array.from({ length: 500 }, () => encode(['INCR', 'a']))));
    while ((await client.line()) !== ':500');
    expect(await count()).to.equal(500);
    // JavaScript's, a long value's, and one behind them.
    await client.expect(['SET', 'long', Buffer.alloc(100_000, 'x')], '+OK\r\n');
    client.command('CLIENT', 'LIST').command('GET', 'long').command('GET', 'a');
    while ((await client.line()) !== '500');
    expect(await count()).to.equal(504);
    const { body } = await exposeMetrics(sources(served), false);
    expect(body).to.match(/^rdb_command_duration_seconds_bucket\{le="2.5"\} 504$/m);
  });

  it('count the keys that reads looked for, and those that did not exist', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    await client.expect(['SET', '{a}1', '1'], '+OK\r\n');
    await client.expect(['GET', '{a}1'], '$1\r\n1\r\n');
    await client.expect(['MGET', '{a}1', '{a}2', '{a}3'], '*3\r\n$1\r\n1\r\n$-1\r\n$-1\r\n');
    const { body } = await exposeMetrics(sources(served), false);
    expect(body).to.contain('rdb_key_reads_total 4\n');
    expect(body).to.contain('rdb_key_misses_total 2\n');
  });

  it('show the memory of each shard that the node leads, with long values and collections', async () => {
    await using served = await serveResp();
    await using client = await RawClient.connect(served.port);
    const bytesOf = async (shard: number): Promise<number> => {
      const { body } = await exposeMetrics(sources(served), false);
      return Number(
        new RegExp(`^rdb_shard_bytes\\{shard="${shard}"\\} (\\d+)$`, 'm').exec(body)?.[1],
      );
    };
    const [empty, other] = [await bytesOf(3), await bytesOf(0)];
    await client.expect(['SET', 'a', 'x'.repeat(100_000)], '+OK\r\n');
    expect((await bytesOf(3)) - empty).to.be.within(100_000, 150_000);
    const elements = Array.from({ length: 1000 }, () => 'x'.repeat(100));
    await client.expect(['RPUSH', '{a}list', ...elements], ':1000\r\n');
    expect((await bytesOf(3)) - empty).to.be.within(200_000, 300_000);
    expect(await bytesOf(0)).to.equal(other);
    served.engine.publish(3, { role: 'elsewhere' });
    expect((await exposeMetrics(sources(served), false)).body).not.to.contain('bytes{shard="3"}');
  });

  it('show how long writes have waited for a sync of the volume', async () => {
    await using served = await serveResp();
    const unsynced = async (): Promise<string | undefined> => {
      const { body } = await exposeMetrics(sources(served, { monotonicMs: 5000 }), false);
      return /^rdb_unsynced_seconds (.*)$/m.exec(body)?.[1];
    };
    expect(await unsynced()).to.equal('0');
    served.statistics.rows[0]?.set('unsyncedSinceMs', 4750);
    expect(await unsynced()).to.equal('0.25');
  });

  it('leave out the series of shards if that is configured', async () => {
    await using served = await serveResp();
    const { body } = await exposeMetrics(sources(served, { perShard: false }), false);
    expect(body).not.to.contain('shard=');
    expect(body).to.contain('rdb_shards_led 4\n');
  });

  it('have the OpenMetrics format if the client accepts it', async () => {
    await using served = await serveResp();
    for (let scrape = 0; scrape < 2; scrape++) {
      const { body, contentType } = await exposeMetrics(sources(served), true);
      expect(contentType).to.match(/^application\/openmetrics-text/);
      expect(body).to.contain('# TYPE rdb_commands counter\n');
      expect(body).to.contain('rdb_commands_total{command="get",result="ok"} 0\n');
      expect(body.endsWith('# EOF\n')).to.equal(true);
    }
    const { body } = await exposeMetrics(sources(served), false);
    expect(body).to.contain('# TYPE rdb_commands_total counter\n');
  });

  it('have the labels that their definitions and the documentation name', async () => {
    await using served = await serveResp();
    for (const { name, labels, perShard = false, read } of metricDefinitions) {
      expect(perShard, `perShard of ${name}`).to.equal(labels.includes('shard'));
      for (const sample of read(sources(served))) {
        const used = Object.keys(sample.labels).filter((label) => label !== 'le');
        expect(used, name).to.have.members([...labels]);
      }
    }
  });

  it('follow the naming rules of Prometheus', () => {
    for (const { name, type } of metricDefinitions) {
      expect(name).to.match(/^rdb_[a-z_]+$/);
      const rule = `${name}: exactly the names of counters end with _total`;
      expect(name.endsWith('_total'), rule).to.equal(type === 'counter');
    }
    const names = metricDefinitions.map(({ name }) => name);
    expect(new Set(names).size).to.equal(names.length);
  });
});
