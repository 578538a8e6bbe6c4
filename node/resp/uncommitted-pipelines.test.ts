/** Pipelines on the port `direct` whose writes wait for their commit. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { Outcome } from '../replication/batches.ts';
import { readReply, runCommand, withClient } from '../server/testing/expect-replies.ts';
import { encode, type RawClient } from '../server/testing/raw-client.ts';
import type { Served } from '../server/testing/serve-resp.ts';
import { TestCommits } from '../server/testing/test-commits.ts';
import type { RespConnection } from './resp-connection.ts';

const noMemory = "-OOM command not allowed when used memory > 'maxmemory'.\r\n";
const oneShard = { shards: 1 };

/** Sends commands at once. Resolves when their batch is in flight. */
async function sendBatch(client: RawClient, { engine, services, servers }: Served, text: string) {
  const { batches } = services;
  const commits = new TestCommits({ engine, batches, onBatchOver: () => servers[0]?.batchOver(0) });
  commits.setReplicated(0, true);
  const held = Promise.withResolvers<RespConnection>();
  const hold = batches.hold.bind(batches);
  batches.hold = (holder) => {
    held.resolve(holder as RespConnection);
    return hold(holder);
  };
  client.send(Buffer.concat(text.split(', ').map((command) => encode(command.split(' ')))));
  const connection = await held.promise;
  await nextTurn();
  commits.seal(0);
  return { connection, endBatch: (outcome: Outcome) => commits.resolve(0, outcome) };
}

/** Stores a value, and returns a command whose reply needs several calls of the engine. */
async function prepareParts(client: RawClient): Promise<string> {
  await runCommand(client, 'SET', 'part', 'x'.repeat(1_000));
  return `MGET${' part'.repeat(1_000)}`;
}

describe('a pipeline with uncommitted writes', () => {
  const rows: readonly (readonly [commands: string, outcome: Outcome, replies: string])[] = [
    ['SET a 1, DBSIZE', 'committed', '+OK\r\n:1\r\n'],
    ['SET a 1, KEYS *', 'committed', '+OK\r\n*1\r\n$1\r\na\r\n'],
    ['SET a 1, SCAN 0', 'committed', '+OK\r\n*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n'],
    ['SET a 1, DBSIZE', 'no-memory', `${noMemory}:0\r\n`],
    ['SET a 1, SELECT 1', 'no-memory', `${noMemory}+OK\r\n`],
    ['SELECT 1, SET a 1', 'no-memory', `+OK\r\n${noMemory}`],
  ];
  for (const [commands, outcome, replies] of rows) {
    it(`gets the replies to "${commands}" with the outcome ${outcome}`, () =>
      withClient(async (client, served) => {
        (await sendBatch(client, served, commands)).endBatch(outcome);
        expect(await client.command('QUIT').rest()).to.equal(`${replies}+OK\r\n`);
      }, oneShard));
  }

  it('gets an error in the place of a long reply', () =>
    withClient(async (client, served) => {
      await runCommand(client, 'SET', 'a', 'x'.repeat(1_000_000));
      await runCommand(client, 'MULTI');
      await runCommand(client, 'GETDEL', 'a');
      (await sendBatch(client, served, 'EXEC')).endBatch('no-memory');
      await client.expect(['PING'], `${noMemory}+PONG\r\n`);
    }, oneShard));

  it('gets the reply to a command that has timed out behind refused writes', () =>
    withClient(async (client, served) => {
      const { connection, endBatch } = await sendBatch(client, served, 'SET a 1, BLPOP list 100');
      connection.refuseParked(undefined);
      endBatch('no-memory');
      await client.expect(['PING'], `${noMemory}*-1\r\n+PONG\r\n`);
    }, oneShard));

  it('gets no refusal for a write that a shard without other replicas has kept', () =>
    withClient(
      async (client, served) => {
        // Only `b` is in shard 0.
        (await sendBatch(client, served, 'INCR a, INCR b')).endBatch('no-memory');
        expect(await client.line()).to.match(/^-UNKNOWN /);
      },
      { shards: 2 },
    ));

  it('executes no queued command that was refused', () =>
    withClient(async (client, served) => {
      (await sendBatch(client, served, 'SET a 1, MULTI, GET a')).endBatch('no-memory');
      await client.expect(['EXEC'], `${noMemory.repeat(3)}-EXECABORT`);
    }, oneShard));

  it('ends if an error would replace a part of a reply', () =>
    withClient(async (client, served) => {
      const commands = `${await prepareParts(client)}, SET a 1`;
      (await sendBatch(client, served, commands)).endBatch('no-memory');
      expect((await client.command('QUIT').rest()).slice(-100)).to.match(/-UNKNOWN .*\r\n$/);
    }, oneShard));

  it('gets a long value behind the held replies, also if the socket drains before', () =>
    withClient(async (client, served) => {
      await runCommand(client, 'SET', 'long', 'x'.repeat(1_000_000));
      const { connection, endBatch } = await sendBatch(client, served, 'SET a 1, GET long');
      connection.sent();
      await nextTurn();
      endBatch('committed');
      expect(await client.read(5)).to.equal('+OK\r\n');
      expect(await readReply(client)).to.have.length(1_000_000);
    }, oneShard));

  it('gets messages again after the held end of a long reply', () =>
    withClient(async (client, served) => {
      const commands = `${await prepareParts(client)}, SET a 1`;
      const { connection, endBatch } = await sendBatch(client, served, commands);
      connection.subscriber.push([Buffer.from('+message\r\n')]);
      endBatch('committed');
      expect(await readReply(client)).to.have.length(1_000);
      await client.expect(['PING'], '+OK\r\n+message\r\n+PONG\r\n');
    }, oneShard));
});
