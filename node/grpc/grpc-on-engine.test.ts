/** Tests of the gRPC services with the real engine. The other tests use an engine of maps. */

import type { StatsResponse } from '@r-db/proto/generated/rdb/v1/cluster.ts';
import type { RequestId } from '@r-db/proto/generated/rdb/v1/common.ts';
import { ErrorReason } from '@r-db/proto/generated/rdb/v1/errors.ts';
import {
  type BatchResponse,
  type Operation,
  ScanRequest,
  SetRequest,
  TouchRequest,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { keyToShard } from '@r-db/proto/slots.ts';
import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { after, before, describe, it } from 'mocha';
import { attachEngine, createArena } from '../engine/engine.ts';
import type { Engine } from '../engine/types.ts';
import { Sessions } from '../replication/core/session-table.ts';
import {
  callUnary,
  collectMessages,
  failureOf,
  type GrpcHarness,
  startGrpcHarness,
} from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';
import { writeVersion } from './tokens.ts';

const shardCount = 8;
const keyNames = ['a', 'b', 'c{x}', 'd{x}'];
const MiB = 1024 * 1024;

describe('gRPC over the engine', () => {
  let engine: Engine;
  let harness: GrpcHarness;

  before(async () => {
    const arena = createArena({
      reservedBytes: 256 * MiB,
      budgetBytes: 128 * MiB,
      threads: 1,
      shards: shardCount,
      hashSeed: 0x0123_4567_89ab_cdefn,
      keyBytesMax: 65_536,
      valueBytesMax: 16 * MiB,
    });
    engine = attachEngine(arena, 0);
    for (let shard = 0; shard < shardCount; shard++) {
      engine.createShard(shard);
      lead(shard);
    }
    harness = await startGrpcHarness(engine);
  });

  after(async () => {
    await harness[Symbol.asyncDispose]();
    expect(harness.faults).to.deep.equal([]);
  });

  function lead(shard: number): void {
    engine.publish(shard, {
      role: 'leader',
      epoch: 1,
      generation: 1,
      readUntilMs: Number.POSITIVE_INFINITY,
      writable: true,
    });
  }

  const batch = (operations: Operation[], requestId?: RequestId): Promise<BatchResponse> =>
    callUnary(harness.keyValue, harness.keyValue.batch, {
      operations,
      consistency: 0,
      requestId,
    });

  it('answers thousands of operations on all shards', async () => {
    const keys = Array.from({ length: 2000 }, (_, i) => `many:${i}`);
    const { results } = await batch(
      keys.flatMap((key) => [setOf(key, `value of ${key}`), getOf(key)]),
    );
    keys.forEach((key, i) => {
      const [set, get] = [results[2 * i]?.outcome, results[2 * i + 1]?.outcome];
      if (set?.$case !== 'set' || get?.$case !== 'get') throw new Error(`no answer for ${key}`);
      expect(Buffer.from(get.value.value).toString()).to.equal(`value of ${key}`);
      expect(get.value.version).to.deep.equal(set.value.version);
    });
  });

  it('returns values of every length unchanged', async () => {
    for (const length of [0, 1, 7, 63, 64, 4095, 65_536, 300_000, 16 * MiB]) {
      const value = Buffer.alloc(length, `${length} `);
      await batch([
        op({ $case: 'set', value: SetRequest.fromPartial({ key: Buffer.from('long'), value }) }),
      ]);
      const { results } = await batch([getOf('long')]);
      const outcome = results[0]?.outcome;
      expect(
        outcome?.$case === 'get' && value.equals(outcome.value.value),
        `${length} bytes`,
      ).to.equal(true);
    }
    const append = op({
      $case: 'append',
      value: {
        key: Buffer.from('long'),
        value: Buffer.from('x'),
        requestId: undefined,
      },
    });
    const { results } = await batch([append]);
    const outcome = results[0]?.outcome;
    expect(outcome?.$case === 'error' && outcome.value.reason).to.equal(ErrorReason.TOO_LARGE);
    await batch([
      op({
        $case: 'delete',
        value: { key: Buffer.from('long'), requestId: undefined },
      }),
    ]);
  });

  it('reports full memory, and continues', async () => {
    const value = Buffer.alloc(16 * MiB);
    let reason: string | undefined;
    for (let i = 0; i < 20 && reason === undefined; i++) {
      const request = SetRequest.fromPartial({ key: Buffer.from(`full:${i}`), value });
      const set = callUnary(harness.keyValue, harness.keyValue.set, request);
      reason = await set.then(
        () => undefined,
        async (error) => (await failureOf(Promise.reject(error))).reason,
      );
    }
    expect(reason).to.equal('OUT_OF_MEMORY');
    await batch(Array.from({ length: 20 }, (_, i) => deleteOf(`full:${i}`)));
    const { results } = await batch([setOf('after', '1')]);
    expect(results[0]?.outcome?.$case).to.equal('set');
  });

  it('waits for a shard that changes its leader, and keeps the order', async () => {
    for (let shard = 0; shard < shardCount; shard++) engine.publish(shard, { role: 'starting' });
    const keys = Array.from({ length: 100 }, (_, i) => `starting:${i}`);
    const answer = batch(
      keys.flatMap((key) => [op(incrementOf(key)), op(incrementOf(key)), getOf(key)]),
    );
    await new Promise(setImmediate);
    for (let shard = 0; shard < shardCount; shard++) lead(shard);
    const { results } = await answer;
    keys.forEach((_, i) => {
      const get = results[3 * i + 2]?.outcome;
      expect(get?.$case === 'get' && Buffer.from(get.value.value).toString()).to.equal('2');
    });
  });

  it('refuses the version of a key that has expired, even before its removal', async () => {
    const key = Buffer.from('lock');
    const [old] = engine.batch([{ kind: 'set', key, value: key, expireAtMs: 2 }], 1, 0);
    const ifVersion = writeVersion({ generation: 1, version: old?.version ?? 0n });
    const renew = op({ $case: 'set', value: SetRequest.fromPartial({ key, ifVersion }) });
    const [set, get] = (await batch([renew, getOf('lock'), setOf('lock', 'next')])).results;
    expect(set?.outcome?.value).to.include({ reason: ErrorReason.VERSION_MISMATCH });
    expect(get?.outcome?.value).to.include({ found: false });
  });

  it('scans all keys with their values', async () => {
    const keys = Array.from({ length: 3000 }, (_, i) => `scan:${i}`);
    await batch(keys.map((key) => setOf(key, key)));
    const request = ScanRequest.fromPartial({
      match: Buffer.from('scan:*'),
      withValues: true,
      pageSize: 100,
    });
    const pages = await collectMessages(harness.keyValue.scan(request));
    const found = new Map(
      pages.flatMap(({ entries }) => entries).map(({ key, value }) => [text(key), text(value)]),
    );
    expect(found.size).to.equal(keys.length);
    for (const [key, value] of found) expect(value).to.equal(key);
    let token = pages[10]?.resumeToken;
    const rest = new Set<string>();
    while (token !== undefined && token.length > 0) {
      const more = await collectMessages(
        harness.keyValue.scan(
          ScanRequest.fromPartial({ ...request, resumeToken: token, limit: 500n }),
        ),
      );
      for (const { entries } of more) for (const { key } of entries) rest.add(text(key));
      token = more.at(-1)?.resumeToken;
    }
    const before = new Set(
      pages.slice(0, 11).flatMap(({ entries }) => entries.map(({ key }) => text(key))),
    );
    expect(keys.filter((key) => !before.has(key) && !rest.has(key))).to.deep.equal([]);
  });

  it('reports figures that match the stored data', async () => {
    const stats: StatsResponse = await callUnary(harness.cluster, harness.cluster.stats, {});
    const pages = await collectMessages(harness.keyValue.scan(ScanRequest.fromPartial({})));
    const keys = pages.reduce((sum, { entries }) => sum + entries.length, 0);
    expect(stats.shards.reduce((sum, shard) => sum + Number(shard.keys), 0)).to.equal(keys);
    // The engine reserves a part of the budget for removals.
    expect(Number(stats.memory?.budget)).to.be.within(112 * MiB, 128 * MiB);
    expect(stats.shards.length).to.equal(shardCount);
  });

  it('changes nothing for a repeated batch, also if its writes had no effect before', async () => {
    let number = 1n;
    const lists = fc.array(operationArbitrary(), { maxLength: 20 });
    await fc.assert(
      fc.property(lists, lists, async (repeated, between) => {
        number += 100n;
        const prefix = `repeated:${number}:`;
        const id = { session: Buffer.alloc(16), number, answeredBelow: number };
        const writes = repeated.map((make) => make(prefix)).filter(isWrite);
        const reads = keyNames.map((name) => getOf(prefix + name));
        const first = await batch(writes, id);
        await batch(between.map((make) => make(prefix)));
        const before = await batch(reads);
        expect(await batch(writes, id)).to.deep.equal(first);
        expect(await batch(reads)).to.deep.equal(before);
      }),
      { numRuns: randomRuns(100) },
    );
  });

  it('gives followers the answers of writes that succeed without a change', async () => {
    await batch([setOf('{same}', 'v')]);
    await using replicated = await startGrpcHarness(engine, { isReplicated: true });
    const touch = TouchRequest.fromPartial({ key: Buffer.from('{same}') });
    touch.expiry = { $case: 'removeExpiry', value: true };
    await callUnary(replicated.keyValue, replicated.keyValue.batch, {
      operations: [deleteOf('{same}absent'), op({ $case: 'touch', value: touch })],
      consistency: 0,
      requestId: { session: Buffer.alloc(16), number: 1n, answeredBelow: 1n },
    });
    const leader = replicated.sessions(keyToShard('{same}', shardCount));
    const follower = new Sessions();
    follower.applyEntry(leader.sealEntry(Buffer.from('engine'), Date.now()));
    leader.commitSealed();
    expect(follower.size).to.equal(1);
    expect(follower.encode()).to.deep.equal(leader.encode());
  });

  it('gives the same answers as the engine of maps', async () => {
    const model = new MemoryEngine({ shards: shardCount });
    model.leadAll();
    await using other = await startGrpcHarness(model.asEngine());
    let run = 0;
    await fc.assert(
      fc.property(fc.array(operationArbitrary(), { maxLength: 60 }), async (made) => {
        const prefix = `model:${run++}:`;
        const operations = made.map((make) => make(prefix));
        const both = await Promise.all(
          [harness, other].map(
            async ({ keyValue }): Promise<BatchResponse> =>
              callUnary(keyValue, keyValue.batch, {
                operations,
                consistency: 0,
                requestId: undefined,
              }),
          ),
        );
        expect(plain(both[0])).to.deep.equal(plain(both[1]));
      }),
      { numRuns: randomRuns(100) },
    );
  });
});

/** Operations on few keys, so that they affect each other. */
function operationArbitrary(): fc.Arbitrary<(prefix: string) => Operation> {
  const name = fc.constantFrom(...keyNames);
  const value = fc.oneof(
    fc.constantFrom('', '1', '-7', '9223372036854775807', 'text'),
    fc.string({ maxLength: 100 }),
  );
  const common = { requestId: undefined };
  const key = (prefix: string, one: string) => Buffer.from(prefix + one);
  return fc.oneof(
    name.map((n) => (prefix: string) => getOf(prefix + n)),
    fc.tuple(name, value, fc.constantFrom(0, 1, 2), fc.boolean()).map(
      ([n, v, condition, keep]) =>
        (prefix: string) =>
          op({
            $case: 'set',
            value: {
              ...common,
              key: key(prefix, n),
              value: Buffer.from(v),
              condition: condition as 0 | 1 | 2,
              expiry: keep
                ? { $case: 'keepExpiry', value: true }
                : { $case: 'expireAtMs', value: 4_000_000_000_000n },
            },
          }),
    ),
    name.map((n) => (prefix: string) => deleteOf(prefix + n)),
    fc.tuple(name, fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n })).map(
      ([n, by]) =>
        (prefix: string) =>
          op({ $case: 'increment', value: { ...common, key: key(prefix, n), by } }),
    ),
    fc.tuple(name, value).map(
      ([n, v]) =>
        (prefix: string) =>
          op({ $case: 'append', value: { ...common, key: key(prefix, n), value: Buffer.from(v) } }),
    ),
    fc
      .tuple(name, fc.constantFrom('read', 'set', 'remove'))
      .map(([n, what]) => (prefix: string) => {
        const request = TouchRequest.fromPartial({ key: key(prefix, n) });
        if (what === 'set') request.expiry = { $case: 'expireAtMs', value: 4_100_000_000_000n };
        if (what === 'remove') request.expiry = { $case: 'removeExpiry', value: true };
        return op({ $case: 'touch', value: request });
      }),
  );
}

/** Removes versions and messages, which can differ between engines. */
function plain(response: BatchResponse | undefined): unknown {
  return response?.results.map(({ outcome }) => {
    if (outcome?.$case === 'error') return outcome.value.reason;
    const entries = Object.entries(outcome?.value ?? {}).filter(([name]) => name !== 'version');
    return [
      outcome?.$case,
      ...entries.map(([name, value]) => [name, value instanceof Uint8Array ? text(value) : value]),
    ];
  });
}

function text(bytes: Uint8Array | undefined): string {
  return Buffer.from(bytes ?? []).toString();
}

function op(request: Operation['request']): Operation {
  return { request };
}

function isWrite({ request }: Operation): boolean {
  return request?.$case === 'touch' ? request.value.expiry !== undefined : request?.$case !== 'get';
}

function getOf(key: string): Operation {
  return op({ $case: 'get', value: { key: Buffer.from(key), consistency: 0 } });
}

function setOf(key: string, value: string): Operation {
  return op({
    $case: 'set',
    value: SetRequest.fromPartial({ key: Buffer.from(key), value: Buffer.from(value) }),
  });
}

function deleteOf(key: string): Operation {
  return op({
    $case: 'delete',
    value: { key: Buffer.from(key), requestId: undefined },
  });
}

function incrementOf(key: string): Operation['request'] {
  return {
    $case: 'increment',
    value: { key: Buffer.from(key), by: 1n, requestId: undefined },
  };
}
