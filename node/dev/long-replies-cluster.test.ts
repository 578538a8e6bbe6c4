/** Full nodes send each other replies that don't fit into their memory together. */
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { Redis } from 'ioredis';
import { describe, it } from 'mocha';
import { localhost } from './cluster-ports.ts';
import { freePorts } from './free-ports.ts';
import { startLocalCluster } from './local-cluster.ts';

const memoryLimitBytes = 512 * 2 ** 20;
/** One key for each of three shards. */
const keys = ['a', 'b', 'c'];
const contentOf = (key: string): Buffer => Buffer.alloc(4e6, key);

/** Only Linux reports it for other processes. */
function readPeakBytes(pid: number | undefined): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) * 1024;
}

/** Reads 32 MB. Returns "whole", "wrong" or the error. */
function readLongReply(client: Redis, key: string): Promise<string> {
  const isWhole = (value: Buffer | null) => value?.equals(contentOf(key));
  return client
    .mgetBuffer(Array<string>(8).fill(key))
    .then((values) => (values.filter(isWhole).length === 8 ? 'whole' : 'wrong'), String);
}

describe('a full cluster whose clients request very long replies', () => {
  it('stays within its memory limit, and returns whole values', async () => {
    await using cluster = await startLocalCluster({
      ...{ ports: await freePorts(3), shards: 3, memoryLimitBytes, promiseMilliseconds: 10_000 },
      // With these settings, the budget has few unused bounds.
      settings: { RDB_VALUE_BYTES_MAX: '4Mi', RDB_CONNECTIONS_MAX: '4000' },
    });
    const whole = { timeoutMs: 120_000 };
    await cluster.until((all) => all.every(({ inSync }) => inSync.length === 3), whole);
    using stack = new DisposableStack();
    const connect = (port = 0): Redis =>
      stack.adopt(new Redis(port, localhost), (client) => client.disconnect());
    const first = connect(cluster.ports[0]?.any);
    for (const key of keys) await first.set(key, contentOf(key));
    let answer = 'OK';
    for (let key = 0; answer === 'OK'; key++) {
      answer = await first.set(`filler${key}`, Buffer.alloc(500_000, 'f')).catch(String);
    }
    expect(answer).to.contain('OOM');

    const reads = cluster.ports.flatMap(({ any }) =>
      [...keys, ...keys].map((key) => readLongReply(connect(any), key)),
    );
    for (const result of await Promise.all(reads)) expect(result).to.match(/^whole$|BUSY/);
    for (const key of keys) expect(await readLongReply(first, key)).to.equal('whole');
    if (process.platform !== 'linux') return;
    for (const { pid } of cluster.nodes) expect(readPeakBytes(pid)).to.be.below(memoryLimitBytes);
  }).timeout(300_000);
});
