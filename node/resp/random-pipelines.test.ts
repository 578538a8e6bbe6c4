/** Random pipelines on both ports, while batches are rolled back and shards lose their leaders. `SEEDS=100` runs more. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readReply, runCommand } from '../server/testing/expect-replies.ts';
import { encode, RawClient } from '../server/testing/raw-client.ts';
import { type AnyNodes, serveAny } from '../server/testing/serve-any.ts';
import {
  isUnknown,
  longValue,
  PipelineModel,
  type Random,
  tags,
} from './testing/pipeline-model.ts';

const shards = 3;
const rollbacks = ['no-memory', 'no-memory', 'no-memory', 'not-taken'] as const;

function randomNumbers(seed: number): Random {
  let state = seed;
  return (below) => {
    state = (Math.imul(state, 1_103_515_245) + 12_345) & 0x7fff_ffff;
    return Math.floor((state / 0x8000_0000) * below);
  };
}

async function disturbNodes(served: AnyNodes, random: Random, isOver: () => boolean) {
  const { length } = served.nodes;
  for (; !isOver(); await nextTurn()) {
    const shard = random(shards);
    const commits = served.commits[shard % length];
    if (random(40) === 0) served.breakConnections();
    if (random(3) === 0) commits?.resolve(shard, rollbacks[random(12)] ?? 'committed');
    commits?.seal(shard);
    if (random(10) === 0) commits?.setReplicated(shard, random(5) > 0);
    if (random(5) === 0) served.lead(shard, shard % length);
    if (random(100) === 0) commits?.endLeadership(shard);
  }
  for (let shard = 0; shard < shards; shard++) {
    served.lead(shard, shard % length);
    served.commits[shard % length]?.setReplicated(shard, false);
  }
}

async function readUntilEnd(client: RawClient): Promise<unknown[]> {
  const replies: unknown[] = [];
  try {
    for (;;) replies.push(await readReply(client));
  } catch (error) {
    expect(String(error)).to.include('ended after ""');
    return replies;
  }
}

async function runSeed(seed: number, isDirect: boolean): Promise<void> {
  // With a short promise, parked commands are refused.
  const settings = seed % 2 === 0 ? { promiseMilliseconds: 1 } : {};
  await using served = await serveAny(isDirect ? 1 : 2, { shards, settings });
  const port = (isDirect ? served.nodes[0]?.port : served.ports[0]) ?? 0;
  const connect = async (): Promise<RawClient> => {
    const client = await RawClient.connect(port);
    await client.expect(['SELECT', seed % 3 === 0 ? '1' : '0'], '+OK\r\n');
    return client;
  };
  const random = randomNumbers(seed);
  const model = new PipelineModel(randomNumbers(seed));
  await using observer = await connect();
  for (const tag of tags) await observer.expect(['SET', `${tag}long`, longValue], '+OK\r\n');
  const runClient = async (): Promise<void> => {
    for (let round = 0; round < 12; round++) {
      await using client = await connect();
      // The last error can also arrive inside of a long reply.
      let tail = '';
      client.socket.on('data', (chunk: Buffer) => {
        tail = (tail + chunk.subarray(-200)).slice(-200);
      });
      const commands = model.nextPipeline();
      for (const { text } of commands) {
        client.send(random(6) === 0 ? `${text}\r\n` : encode(text.split(' ')));
        if (random(6) === 0) await nextTurn();
      }
      const replies = await readUntilEnd(client);
      const isCutOff = isDirect && /-UNKNOWN .*\r\n$/.test(tail);
      if (isCutOff && [replies.at(-1)].flat().some(isUnknown)) replies.pop();
      model.checkReplies(commands, replies, isCutOff);
    }
  };
  let isOver = false;
  const clients = Promise.all([runClient(), runClient(), runClient()]).finally(() => {
    isOver = true;
  });
  await Promise.all([clients, disturbNodes(served, random, () => isOver)]);
  const lists: string[][] = [];
  for (const tag of tags) lists.push((await runCommand(observer, 'LRANGE', tag, '0', '-1')) as []);
  model.checkLists(lists);
}

describe('random pipelines under faults', () => {
  for (let seed = 1; seed <= Number(process.env['SEEDS'] ?? 3); seed++) {
    for (const port of ['direct', 'any']) {
      it(`have replies that match their effects on the port ${port}, seed ${seed}`, () =>
        runSeed(seed, port === 'direct'));
    }
  }
});
