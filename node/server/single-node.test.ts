/** Runs a node without peers in its own process. Each of its threads first runs some code of the test. */
import { connect } from 'node:net';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ChildNode, TestCluster } from './testing/child-node.ts';
import { runCommand } from './testing/expect-replies.ts';
import { RawClient } from './testing/raw-client.ts';

async function startNode(cluster: TestCluster, code: string): Promise<ChildNode> {
  const source = `import { isMainThread } from 'node:worker_threads'; ${code}`;
  const node = new ChildNode({
    ...(await cluster.environment()),
    NODE_OPTIONS: `--import data:text/javascript;base64,${btoa(source)}`,
  });
  await node.waitForOutput('"msg":"listening"');
  return node;
}

describe('a single node', function () {
  this.timeout(120_000);

  it('follows its wall clock, although it sends no heartbeats', async () => {
    await using cluster = await TestCluster.start(1);
    // The main thread sets the time of expiry at the start.
    const code = 'const { now } = Date; if (!isMainThread) Date.now = () => now() + 10_000;';
    await using node = await startNode(cluster, code);
    await node.waitForLeadership(1);
    await using client = await RawClient.connect(node.respPort);
    const measureLeadMs = async (): Promise<number> => {
      await runCommand(client, 'BLPOP', 'nothing', '0.1');
      const [seconds, microseconds] = (await runCommand(client, 'TIME')) as [string, string];
      return Number(seconds) * 1000 + Number(microseconds) / 1000 - Date.now();
    };
    const wantedMs = Math.max(await measureLeadMs(), await measureLeadMs()) + 20;
    for (let count = 0; (await measureLeadMs()) < wantedMs; count++) expect(count).to.be.below(200);
  });

  it('collects the garbage of its HTTP port when memory is short', async () => {
    await using cluster = await TestCluster.start(1);
    const code = `
      import { constants } from 'node:perf_hooks';
      const isForced = ({ detail }) => detail.flags & constants.NODE_PERFORMANCE_GC_FLAGS_FORCED;
      if (isMainThread) {
        process.memoryUsage.rss = () => 2 ** 30;
        new PerformanceObserver((list) => {
          if (list.getEntries().some(isForced)) console.log('collected');
        }).observe({ type: 'gc' });
      }`;
    await using node = await startNode(cluster, code);
    for (let count = 0; !node.output.includes('collected'); count++) {
      expect(count).to.be.below(5_000);
      const socket = connect(Number(node.environment['RDB_METRICS_PORT']), '127.0.0.1');
      socket.on('error', () => {}).end(Buffer.alloc(60_000));
      await new Promise((resolve) => socket.resume().once('close', resolve));
    }
  });
});
