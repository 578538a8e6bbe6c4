import { Metadata, status } from '@grpc/grpc-js';
import { Consistency } from '@r-db/proto/generated/rdb/v1/common.ts';
import {
  type AppendResponse,
  IncrementRequest,
  type IncrementResponse,
  SetCondition,
  type TouchRequest,
  type TouchResponse,
} from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { sessionId } from '@r-db/proto/session-id.ts';
import { keyToShard, keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { batchOperationsMax } from './limits.ts';
import { callUnary, failureOf } from './testing/grpc-harness.ts';
import {
  bytes,
  many,
  none,
  setOf,
  shardCount,
  useKeyValueService,
  valueBytesMax,
} from './testing/key-value-fixture.ts';

describe('KeyValue over gRPC', () => {
  const service = useKeyValueService();
  const { get, set, batch } = service;

  it('stores and reads values, with a new version for each write', async () => {
    const first = await set('a', '1');
    expect(first.applied).to.equal(true);
    const read = await get('a');
    expect(read).to.include({ found: true, expireAtMs: undefined, stalenessMs: undefined });
    expect(read.value).to.deep.equal(bytes('1'));
    expect(read.version).to.deep.equal(first.version);
    expect((await set('a', '2')).version).not.to.deep.equal(first.version);
    expect(await get('nothing')).to.include({ found: false });
  });

  it('accepts empty keys and values', async () => {
    await set('', '');
    expect(await get('')).to.include({ found: true });
  });

  it('reports that a read with ANY_REPLICA is fresh if the leader answers it', async () => {
    await set('a', '1');
    expect(await get('a', { consistency: Consistency.ANY_REPLICA })).to.include({ stalenessMs: 0 });
  });

  it('reports the maximum age and the generation of a read from a follower', async () => {
    const { version } = await set('a', '1');
    const shard = keyToShard('a', shardCount);
    const freshAsOfMs = Math.floor(performance.now()) - 300;
    service.engine.publish(shard, {
      role: 'elsewhere',
      replicaReadable: true,
      generation: 1,
      freshAsOfMs,
    });
    const answer = await get('a', { consistency: Consistency.ANY_REPLICA });
    expect(answer).to.deep.include({ value: bytes('1'), version });
    expect(answer.stalenessMs).to.be.within(300, 30_000);
    expect(await failureOf(get('a'))).to.include({ reason: 'NO_LEADER' });
  });

  it('obeys conditions and versions', async () => {
    expect(await set('a', '1', { condition: SetCondition.IF_PRESENT })).to.include({
      applied: false,
    });
    const { version } = await set('a', '1', { condition: SetCondition.IF_ABSENT });
    expect(await set('a', '2', { condition: SetCondition.IF_ABSENT })).to.include({
      applied: false,
    });
    expect((await set('a', '3', { ifVersion: version })).applied).to.equal(true);
    const failure = await failureOf(set('a', '4', { ifVersion: version }));
    expect(failure).to.include({ code: status.FAILED_PRECONDITION, reason: 'VERSION_MISMATCH' });
    expect((await get('a')).value).to.deep.equal(bytes('3'));
  });

  it('recognizes a version of lost data', async () => {
    const { version } = await set('a', '1');
    service.engine.leadAll(2);
    const failure = await failureOf(set('a', '2', { ifVersion: version }));
    expect(failure).to.include({ code: status.DATA_LOSS, reason: 'GENERATION_CHANGED' });
  });

  it('does not compare generations without promises, because another leader can have a later one', async () => {
    const { engine } = service;
    const shard = keyToShard('a', shardCount);
    engine.leadAll(2);
    const { version } = await set('a', '1');
    const replaced = { role: 'leader', epoch: 1, generation: 1, writable: true } as const;
    engine.publish(shard, { ...replaced, readUntilMs: 0 });
    const answer = set('a', '2', { ifVersion: version });
    await Promise.race([engine.waiting(shard), answer]);
    engine.leadAll(2);
    expect(await answer).to.include({ applied: true });
  });

  it('uses the new shard of a key after a split', async () => {
    const { version } = await set('a', '1');
    const { engine } = service;
    const shard = engine.split(keyToSlot('a'));
    expect((await get('a')).found).to.equal(true);
    const always = Number.POSITIVE_INFINITY;
    const serving = { role: 'leader', epoch: 1, readUntilMs: always, writable: true } as const;
    engine.publish(shard, { ...serving, generation: 9 });
    const failure = await failureOf(set('a', '2', { ifVersion: version }));
    expect(failure).to.include({ reason: 'GENERATION_CHANGED' });
    expect(failure.message).to.contain(`shard ${shard} `);
  });

  it('sets, keeps, removes and reads expiry times', async () => {
    const before = Date.now();
    await set('a', '1', { expiry: { $case: 'expireAfterMs', value: 60_000n } });
    const first = Number((await get('a')).expireAtMs);
    expect(first).to.be.within(before + 60_000, Date.now() + 60_000);
    await set('a', '2', { expiry: { $case: 'keepExpiry', value: true } });
    expect(Number((await get('a')).expireAtMs)).to.equal(first);
    const touch = (expiry?: TouchRequest['expiry']): Promise<TouchResponse> =>
      callUnary(service.harness.keyValue, service.harness.keyValue.touch, {
        key: bytes('a'),
        expiry,
        requestId: undefined,
      });
    expect(Number((await touch()).expireAtMs)).to.equal(first);
    const at = BigInt(first + 5);
    expect((await touch({ $case: 'expireAtMs', value: at })).expireAtMs).to.equal(at);
    expect((await touch({ $case: 'removeExpiry', value: true })).expireAtMs).to.equal(undefined);
    await touch({ $case: 'expireAtMs', value: 1n });
    expect(await get('a')).to.include({ found: false });
    expect(await touch()).to.include({ found: false });
  });

  it('increments and appends', async () => {
    const more = { requestId: undefined };
    const increment = (key: string, by?: bigint): Promise<IncrementResponse> =>
      callUnary(service.harness.keyValue, service.harness.keyValue.increment, {
        key: bytes(key),
        by,
        ...more,
      });
    expect((await increment('n')).value).to.equal(1n);
    expect((await increment('n', -5n)).value).to.equal(-4n);
    expect(await failureOf(increment('n', -(2n ** 63n)))).to.include({
      code: status.OUT_OF_RANGE,
      reason: 'OVERFLOW',
    });
    expect((await increment('n', 0n)).value).to.equal(-4n);
    const append = (): Promise<AppendResponse> =>
      callUnary(service.harness.keyValue, service.harness.keyValue.append, {
        key: bytes('t'),
        value: bytes('ab'),
        ...more,
      });
    await append();
    expect((await append()).length).to.equal(4n);
    expect(await failureOf(increment('t'))).to.include({
      code: status.FAILED_PRECONDITION,
      reason: 'NOT_AN_INTEGER',
    });
  });

  it('refuses the request ID of an earlier write of another kind', async () => {
    const session = sessionId(Date.now(), (rest) => rest.fill(9));
    const requestId = { session, number: 1n, answeredBelow: 0n };
    await set('a', '1', { requestId });
    const { keyValue } = service.harness;
    const request = IncrementRequest.fromPartial({ key: bytes('a'), requestId });
    const failure = await failureOf(callUnary(keyValue, keyValue.increment, request));
    expect(failure).to.include({ reason: 'INVALID' });
    expect((await get('a')).value).to.deep.equal(bytes('1'));
  });

  it('names the invalid field', async () => {
    const requestId = { session: new Uint8Array(16), number: 1n, answeredBelow: 0n };
    await set('ok', '1', { requestId });
    const cases: [Promise<unknown>, RegExp][] = [
      [
        set('a', '1', { expiry: { $case: 'expireAfterMs', value: 0n } }),
        /expire_after_ms.*at least 1/,
      ],
      [set('a', '1', { expiry: { $case: 'expireAtMs', value: -1n } }), /expire_at_ms.*at least 1/],
      [set('a', '1', { expiry: { $case: 'expireAfterMs', value: 2n ** 62n } }), /expire_after_ms/],
      [set('a', '1', { ifVersion: bytes('x') }), /if_version/],
      [set('a', '1', { ifVersion: bytes('x'), condition: SetCondition.IF_ABSENT }), /condition/],
      [set('a', '1', { condition: 9 as SetCondition }), /condition/],
      [
        set('a', '1', { requestId: { ...requestId, session: bytes('x') } }),
        /session has 1 bytes, not 16/,
      ],
      [set('a', '1', { requestId: { ...requestId, number: 0n } }), /number counts from 1/],
      [set('a', '1', { requestId: { ...requestId, number: 2n ** 53n - 1n } }), /number.*at most/],
      [set('a', '1', { requestId: { ...requestId, answeredBelow: 2n } }), /answered_below/],
    ];
    for (const [promise, message] of cases) {
      const failure = await failureOf(promise);
      expect(failure, String(message)).to.include({
        code: status.INVALID_ARGUMENT,
        reason: 'INVALID',
      });
      expect(failure.message).to.match(message);
    }
  });

  it('refuses too large keys and values, and names the limit', async () => {
    const large = 'x'.repeat(valueBytesMax + 1);
    const cases: [Promise<unknown>, RegExp][] = [
      [get('k'.repeat(101)), /key has 101 bytes; at most 100/],
      [set('a', large), /value has 2097153 bytes; at most 2097152/],
      [
        batch({ operations: many(batchOperationsMax + 1, setOf('a', '1')) }),
        /4097 operations; at most 4096/,
      ],
      [
        batch({ operations: many(2, setOf('a', 'x'.repeat(600_000))) }),
        /1200002 bytes .* at most 1048576/,
      ],
    ];
    for (const [promise, message] of cases) {
      const failure = await failureOf(promise);
      expect(failure, String(message)).to.include({
        code: status.INVALID_ARGUMENT,
        reason: 'TOO_LARGE',
      });
      expect(failure.message).to.match(message);
    }
    const one = await batch({ operations: [setOf('a', 'x'.repeat(valueBytesMax))] });
    expect(one.results[0]?.outcome?.$case).to.equal('set');
  });

  it('refuses a message over the limit before it has read all of it', async () => {
    const failure = await failureOf(set('a', 'x'.repeat(2 * valueBytesMax)));
    expect(failure).to.include({ code: status.INVALID_ARGUMENT, reason: 'TOO_LARGE' });
    expect(failure.message).to.match(/larger than max \(\d+ vs \d+\)/);
    expect(await get('a')).to.include({ found: false });
  });

  it("reports that Watch isn't implemented", async () => {
    const stream = service.harness.keyValue.watch({
      target: undefined,
      resumeToken: bytes(''),
      withPresent: false,
    });
    const error = await new Promise<Error & { code: number }>((resolve) =>
      stream.on('error', (e) => resolve(e as Error & { code: number })),
    );
    expect(error.code).to.equal(status.UNIMPLEMENTED);
    expect(error.message).to.contain('KeyValue.Watch is not in this version');
  });

  describe('a repeated write', () => {
    const id = {
      session: sessionId(Date.now(), (rest) => rest.fill(7)),
      number: 1n,
      answeredBelow: 0n,
    };
    const shard = keyToShard('once', shardCount);
    const serving = { role: 'leader', epoch: 2, generation: 1, readUntilMs: Infinity } as const;
    const increment = (deadlineMs?: number): Promise<IncrementResponse> =>
      new Promise((resolve, reject) => {
        const request = { key: bytes('once'), by: 1n, ...none, requestId: id };
        const options = deadlineMs === undefined ? {} : { deadline: Date.now() + deadlineMs };
        service.harness.keyValue.increment(
          IncrementRequest.fromPartial(request),
          new Metadata(),
          options,
          (error, response) => (error ? reject(error) : resolve(response)),
        );
      });

    it('gets its first answer only while enough replicas hold the write', async () => {
      expect((await increment()).value).to.equal(1n);
      // As after a failover: the write is committed, but fewer replicas hold it than writes need.
      service.engine.publish(shard, { ...serving, writable: false });
      let answered = false;
      const again = increment().finally(() => {
        answered = true;
      });
      await service.engine.waiting(shard);
      service.engine.publish(shard, { ...serving, writable: false, tooFewReplicas: true });
      await service.engine.waiting(shard);
      expect(answered).to.equal(false);
      service.engine.publish(shard, { ...serving, writable: true });
      expect((await again).value).to.equal(1n);
      expect(service.engine.executed).to.deep.equal(['once']);
    });

    it('gets an unknown outcome, not a failure, if too few replicas are in sync', async () => {
      expect((await increment()).value).to.equal(1n);
      service.engine.publish(shard, { ...serving, writable: false });
      expect(await failureOf(increment(500))).to.include({ reason: 'OUTCOME_UNKNOWN' });
    });
  });
});
