/** Commands for all shards, if a shard splits or fails while they run. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import { askAllShards } from './ask-shards.ts';
import type { ClusterCall } from './cluster-call.ts';

const refusal = '-CLUSTERDOWN no leader\r\n';
const split = '';

/** Runs a command on two shards. Its questions get these replies in their order. */
async function replyTo(command: string, replies: string[]): Promise<string> {
  await using served = await serveAny(1, { shards: 2 });
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  const router = served.routers[0] ?? expect.fail('no node');
  router.send = (request) => {
    const reply = Buffer.from(replies.shift() ?? refusal);
    router.hold(reply.length);
    setImmediate(() => request.onReplies(reply));
  };
  return String(await runCommand(client, command));
}

/** Asks two shards, and each answer takes 4 s. The second one reports a split so many times. */
async function askSlowShards(splits: number): Promise<string> {
  await using served = await serveAny(1, { shards: 2 });
  const { services } = served.nodes[0] ?? expect.fail('no node');
  let nowMs = 0;
  let left = splits;
  const clock = { ...services.clock, monotonicMs: () => nowMs };
  const call = { services: { ...services, clock }, isGone: () => false } as ClusterCall;
  const replies = await askAllShards(call, ['DBSIZE'], async (_, { firstSlot }) => {
    nowMs += 4_000;
    return Buffer.from(firstSlot > 0 && left-- > 0 ? split : ':1\r\n');
  });
  return replies.join('');
}

describe('an interrupted command for all shards', () => {
  for (const command of ['FLUSHALL', 'FLUSHDB']) {
    it(`has an unknown outcome if only the repetition of ${command} is refused`, async () => {
      expect(await replyTo(command, ['+OK\r\n', split])).to.match(/^Error: UNKNOWN .*no leader/);
    });
  }

  it('does not report an empty database if RANDOMKEY has missed a shard', async () => {
    expect(await replyTo('RANDOMKEY', [refusal, '$-1\r\n'])).to.match(/^Error: CLUSTERDOWN/);
    expect(await replyTo('RANDOMKEY', [refusal, '$1\r\na\r\n'])).to.equal('a');
  });

  it('is repeated after a split, however long it has waited before', async () => {
    expect(await askSlowShards(1)).to.equal(':1\r\n:1\r\n');
  });

  it('is repeated after a second split, if this node learns of the first between two attempts', async () => {
    await using served = await serveAny(1, { shards: 1 });
    const { services } = served.nodes[0] ?? expect.fail('no node');
    let attempts = 0;
    const clock = { ...services.clock, monotonicMs: () => attempts * 60_000 };
    const call = { services: { ...services, clock }, isGone: () => false } as ClusterCall;
    const replies = await askAllShards(call, ['DBSIZE'], async (_, { firstSlot }) => {
      if (firstSlot === 0 && ++attempts === 1) {
        process.nextTick(() => served.split(0, { parent: 0, child: 1, firstSlot: 8192 }));
      }
      return Buffer.from(attempts <= 2 ? split : ':1\r\n');
    });
    expect(replies.join('')).to.equal(':1\r\n:1\r\n');
  });

  it('keeps the other replies if this node never learns of a split', async () => {
    expect(await askSlowShards(100)).to.match(/^:1\r\n-CLUSTERDOWN/);
  });
});
