import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand } from '../../server/testing/expect-replies.ts';
import { RawClient } from '../../server/testing/raw-client.ts';
import { serveAny } from '../../server/testing/serve-any.ts';
import type { Served } from '../../server/testing/serve-resp.ts';
import { encodeCommand } from '../any/encode-command.ts';
import { NodeInterest } from './node-interest.ts';

const count = 60;
/** Together, these patterns need the most steps that a channel of this length gets. */
const patterns = Array.from({ length: 100 }, (_, index) => `*${'a?'.repeat(25)}b${index}*`);
const names = Array.from({ length: count }, (_, index) => `{t}${'a'.repeat(200)}${index}`);

type Cause = (client: RawClient, node: Served) => Promise<void>;

/** Returns the most matches with the patterns between two turns of the event loop. Each one takes a millisecond. */
async function countMatchesOfTurn(cause: Cause): Promise<number> {
  await using served = await serveAny(1, { settings: { notifyKeyspaceEvents: 'K$' } });
  const node = served.nodes[0] ?? expect.fail('no node');
  await using listener = await RawClient.connect(node.port);
  await using client = await RawClient.connect(served.ports[0] ?? 0);
  await runCommand(listener, 'SUBSCRIBE', 'last');
  listener.command('PSUBSCRIBE', ...patterns);
  for (const _ of patterns) await readReply(listener);
  const { clock, pubsub } = node.services;
  const { interest } = pubsub;
  const matchingPatterns = interest.matchingPatterns.bind(interest);
  const { monotonicMs } = clock;
  let matches = 0;
  let ofTurn = 0;
  let most = 0;
  Object.assign(clock, { monotonicMs: () => monotonicMs() + matches });
  interest.matchingPatterns = (channel) => {
    if (ofTurn === 0) setImmediate(() => (ofTurn = 0));
    most = Math.max(most, ++ofTurn);
    matches++;
    return matchingPatterns(channel);
  };
  await cause(client, node);
  await runCommand(client, 'PUBLISH', 'last', '');
  await readReply(listener);
  return most;
}

const causes: Readonly<Record<string, Cause>> = {
  'keyspace notifications': (client) =>
    client.expect(['MSET', ...names.flatMap((name) => [name, '1'])], '+OK\r\n'),
  'a pipeline of PUBLISH': async (client) => {
    client.send(names.map((name) => encodeCommand(['PUBLISH', name, '']).toString()).join(''));
    for (const _ of names) await readReply(client);
  },
  'messages of another node': async (_, { services }) => {
    for (const channel of names) {
      services.pubsub.receiveFromNode({ channel, message: Buffer.alloc(0), isSharded: false });
    }
  },
};

describe('expensive patterns of subscribers', () => {
  for (const [name, cause] of Object.entries(causes)) {
    it(`are matched in slices for ${name}`, async () => {
      expect(await countMatchesOfTurn(cause)).to.be.below(count / 4);
    });
  }

  it('cost nothing in threads without patterns', () => {
    const interest = new NodeInterest(2, () => {});
    for (const name of patterns.flatMap((pattern) => [pattern, `${pattern}c*`])) {
      interest.change(0, { kind: 'pattern', name, by: 1 });
    }
    const receives = [0, 1].map((thread) => interest.hasReceivers(thread, names[0] ?? '', false));
    expect(receives).to.deep.equal([true, false]);
  });

  it('take no events or messages of other nodes away from other subscribers', async () => {
    await using served = await serveAny(1, { settings: { notifyKeyspaceEvents: 'K$' } });
    const { port, services, statistics } = served.nodes[0] ?? expect.fail('no node');
    await using hostile = await RawClient.connect(port);
    await using listener = await RawClient.connect(port);
    const expensive = [...patterns, ...patterns.map((pattern) => `${pattern}c*`)];
    hostile.command('PSUBSCRIBE', ...expensive);
    for (const _ of expensive) await readReply(hostile);
    await runCommand(listener, 'PSUBSCRIBE', '*{t}a*');
    const [name = ''] = names;
    await using writer = await RawClient.connect(port);
    await writer.expect(['SET', name, '1'], '+OK\r\n');
    expect(await readReply(listener)).to.include(`__keyspace@0__:${name}`);
    services.pubsub.receiveFromNode({ channel: name, message: Buffer.alloc(0), isSharded: false });
    expect(await readReply(listener)).to.include(name);
    expect(statistics.sum('droppedMessages')).to.be.at.least(2);
  });
});
