import { once } from 'node:events';
import { Metadata, status } from '@grpc/grpc-js';
import { ErrorReason } from '@r-db/proto/generated/rdb/v1/errors.ts';
import { GetRequest, type StreamResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { keyToShard } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason } from '../engine/types.ts';
import { answerBytesMax } from './limits.ts';
import { failureOf, makeTopology, readFailure } from './testing/grpc-harness.ts';
import {
  batchOf,
  bytes,
  errorOf,
  getOf,
  many,
  none,
  op,
  setOf,
  shardCount,
  useKeyValueService,
} from './testing/key-value-fixture.ts';

describe('Batch and Stream over gRPC', () => {
  const service = useKeyValueService();
  const { get, set, batch } = service;

  describe('Batch', () => {
    it('answers mixed operations on many shards in order, each with its own outcome', async () => {
      const keys = Array.from({ length: 50 }, (_, i) => `key${i}`);
      await batch({ operations: keys.map((key) => setOf(key, key)) });
      const operations = [
        ...keys.map(getOf),
        op({ $case: 'delete', value: { key: bytes('key0'), ...none, ifVersion: undefined } }),
        op({ $case: 'increment', value: { key: bytes('key1'), ...none, by: undefined } }),
        op({ $case: 'get', value: { key: bytes('k'.repeat(101)), consistency: 0 } }),
        op(undefined),
        getOf('key0'),
      ];
      const { results } = await batch({ operations });
      expect(results.length).to.equal(operations.length);
      keys.forEach((key, i) => {
        const outcome = results[i]?.outcome;
        expect(outcome?.$case === 'get' && outcome.value.value.toString()).to.equal(key);
      });
      const reasons = results
        .slice(50)
        .map(({ outcome }) => (outcome?.$case === 'error' ? outcome.value.reason : outcome?.$case));
      const { NOT_AN_INTEGER, TOO_LARGE, INVALID } = ErrorReason;
      expect(reasons).to.deep.equal(['delete', NOT_AN_INTEGER, TOO_LARGE, INVALID, 'get']);
      const last = results.at(-1)?.outcome;
      expect(last?.$case === 'get' && last.value.found).to.equal(false);
    });

    it('answers an empty batch', async () => {
      expect(await batch({ operations: [] })).to.deep.equal({ results: [] });
    });

    it('names the new leader of a shard before the topology shows it', async () => {
      const shard = keyToShard('a', shardCount);
      service.engine.publish(shard, { role: 'elsewhere' });
      service.harness.setTopology(makeTopology(shardCount, ['test-0']));
      service.harness.otherLeaders.set(shard, 'test-1');
      const error = errorOf((await batch({ operations: [getOf('a')] })).results, 0);
      expect(error).to.deep.include({ reason: ErrorReason.NOT_LEADER });
      expect(error.leader).to.include({ shard, node: 'test-1' });
    });

    it('names the leader of shards that other nodes lead', async () => {
      service.engine.publish(keyToShard('a', shardCount), { role: 'elsewhere' });
      const { results } = await batch({ operations: [getOf('a'), setOf('b', '1')] });
      expect(errorOf(results, 0)).to.include({ reason: ErrorReason.NO_LEADER, retryAfterMs: 50 });
      expect(results[1]?.outcome?.$case).to.equal('set');
      service.harness.setTopology(makeTopology(shardCount, ['test-1']));
      const error = errorOf((await batch({ operations: [getOf('a')] })).results, 0);
      expect(error.reason).to.equal(ErrorReason.NOT_LEADER);
      const grpc = { host: '127.0.0.1', port: 7380 };
      const resp = { host: '127.0.0.1', port: 6380 };
      expect(error.leader).to.deep.equal({
        shard: keyToShard('a', shardCount),
        node: 'test-1',
        grpc,
        resp,
      });
      const failure = await failureOf(get('a'));
      expect(failure).to.include({ code: status.FAILED_PRECONDITION, reason: 'NOT_LEADER' });
      const shard = String(keyToShard('a', shardCount));
      expect(failure.metadata).to.deep.equal({
        shard,
        leader: 'test-1',
        grpc: '127.0.0.1:7380',
        resp: '127.0.0.1:6380',
      });
    });

    it('answers NO_LEADER while the topology still names this node', async () => {
      service.engine.publish(keyToShard('a', shardCount), { role: 'elsewhere' });
      service.harness.setTopology(makeTopology(shardCount, ['test-0']));
      expect(await failureOf(get('a'))).to.include({
        code: status.UNAVAILABLE,
        reason: 'NO_LEADER',
        retryAfterMs: 50,
      });
    });

    it('bounds its answer, and the client can repeat the reads that did not fit', async () => {
      const value = 'x'.repeat(1024 * 1024);
      for (let i = 0; i < 8; i++) await set(`big${i}`, value);
      const keys = Array.from({ length: 8 }, (_, i) => `big${i}`);
      const { results } = await batch({ operations: keys.map(getOf) });
      const read = results.filter(({ outcome }) => outcome?.$case === 'get').length;
      expect(read).to.equal(answerBytesMax / value.length);
      expect(errorOf(results, 7)).to.include({ reason: ErrorReason.OVERLOADED, retryAfterMs: 0 });
      const again = await batch({ operations: [getOf('big7')] });
      expect(again.results[0]?.outcome?.$case).to.equal('get');
    });

    it('passes few reads to the engine at first, and then as many as fit', async () => {
      await batch({ operations: many(1000, getOf('a')) });
      expect(service.engine.calls).to.deep.equal([16, 256, 728]);
    });
  });

  describe('parking', () => {
    it('waits for a busy shard, keeps the order of its operations, and runs the others in the meantime', async () => {
      const shard = keyToShard('a', shardCount);
      service.engine.parked.set(shard, ParkReason.Busy);
      const other = 'other';
      expect(keyToShard(other, shardCount)).not.to.equal(shard);
      const answer = batch({ operations: [setOf('a', '1'), setOf(other, '2'), getOf('a')] });
      await service.engine.waiting(shard);
      expect((await get(other)).found).to.equal(true);
      service.engine.unpark(shard);
      const { results } = await answer;
      expect(results.map(({ outcome }) => outcome?.$case)).to.deep.equal(['set', 'set', 'get']);
      const last = results[2]?.outcome;
      expect(last?.$case === 'get' && last.value.value.toString()).to.equal('1');
    });

    it('lets no operation overtake a parked one, even if its shard is free a moment later', async () => {
      const keys = Array.from({ length: 40 }, (_, i) => `key${i}`);
      const parked = keyToShard('key3', shardCount);
      service.engine.parkedOnce.add(parked);
      service.engine.parkedOnce.add(keyToShard('key7', shardCount));
      const operations = keys.flatMap((key) => [setOf(key, key), getOf(key)]);
      const { results } = await batch({ operations });
      expect(
        results.every(({ outcome }) => outcome !== undefined && outcome.$case !== 'error'),
      ).to.equal(true);
      for (let shard = 0; shard < shardCount; shard++) {
        const ofShard = (all: readonly string[]) =>
          all.filter((key) => keyToShard(key, shardCount) === shard);
        expect(ofShard(service.engine.executed)).to.deep.equal(
          ofShard(keys).flatMap((key) => [key, key]),
        );
      }
      expect(service.engine.executed.length).to.equal(operations.length);
    });

    it('ends before the deadline, and reports that nothing was executed', async () => {
      const shard = keyToShard('a', shardCount);
      service.engine.publish(shard, { role: 'starting' });
      const failure = await new Promise<ReturnType<typeof readFailure>>((resolve) => {
        const request = GetRequest.fromPartial({ key: bytes('a') });
        const deadline = Date.now() + 1_000;
        service.harness.keyValue.get(request, new Metadata(), { deadline }, (error) => {
          resolve(readFailure(error ?? { code: status.OK, details: '', metadata: new Metadata() }));
        });
      });
      expect(failure).to.include({
        code: status.UNAVAILABLE,
        reason: 'NO_LEADER',
        retryAfterMs: 50,
      });
    });
  });

  describe('Stream', () => {
    it('answers batches in their order, including refused ones', async () => {
      const stream = service.harness.keyValue.stream();
      for (let i = 0; i < 200; i++) {
        stream.write({
          tag: BigInt(i),
          batch: batchOf({ operations: [setOf(`k${i}`, '1'), getOf(`k${i}`)] }),
        });
      }
      stream.write({ tag: 200n, batch: batchOf({ operations: many(5000, getOf('a')) }) });
      stream.write({ tag: 201n, batch: undefined });
      stream.write({ tag: 202n, batch: batchOf({ operations: [getOf('k7')] }) });
      stream.end();
      const answers: StreamResponse[] = [];
      for await (const answer of stream as AsyncIterable<StreamResponse>) answers.push(answer);
      expect(answers.map(({ tag }) => Number(tag))).to.deep.equal(
        Array.from({ length: 203 }, (_, i) => i),
      );
      expect(answers[199]?.batch?.results.map(({ outcome }) => outcome?.$case)).to.deep.equal([
        'set',
        'get',
      ]);
      expect(answers[200]?.error?.reason).to.equal(ErrorReason.TOO_LARGE);
      expect(answers[201]?.error?.reason).to.equal(ErrorReason.INVALID);
      expect(answers[202]?.batch?.results.length).to.equal(1);
    });

    for (const batches of [1, 2_000]) {
      it(`ends with UNAVAILABLE if the node shuts down after 1 of ${batches} batches`, async () => {
        const stream = service.harness.keyValue.stream();
        const batch = batchOf({ operations: [setOf('a', '1')] });
        for (let tag = 0n; tag < batches; tag++) stream.write({ tag, batch });
        let answers = 0;
        const ended = once(stream, 'error');
        await once(
          stream.on('data', () => answers++),
          'data',
        );
        await service.harness.server.close(60_000);
        const [{ code, details }] = await ended;
        expect(code).to.equal(status.UNAVAILABLE);
        expect(details).to.contain('Batches without an answer have not run');
        expect(answers).to.equal(service.engine.calls.length);
      });
    }

    it('stops waiting after the timeout of the request', async () => {
      service.engine.parked.set(keyToShard('a', shardCount), ParkReason.Frozen);
      const stream = service.harness.keyValue.stream();
      stream.write({ tag: 1n, batch: batchOf({ operations: [setOf('a', '1')] }), timeoutMs: 20 });
      stream.end();
      for await (const answer of stream as AsyncIterable<StreamResponse>) {
        expect(errorOf(answer.batch?.results ?? [], 0).reason).to.equal(ErrorReason.OVERLOADED);
      }
    });

    it("reads no more batches while the client doesn't read its answers", async () => {
      await set('big', 'x'.repeat(1024 * 1024));
      const before = service.engine.calls.length;
      const stream = service.harness.keyValue.stream();
      for (let i = 0; i < 100; i++) {
        stream.write({ tag: BigInt(i), batch: batchOf({ operations: [getOf('big')] }) });
      }
      await new Promise((resolve) => stream.once('readable', resolve));
      // Far fewer than 100 batches run before the client reads: one window and some messages.
      expect(service.engine.calls.length - before).to.be.below(50);
      stream.cancel();
      stream.on('error', () => undefined);
    });
  });
});
