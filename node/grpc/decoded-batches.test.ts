import { setImmediate as nextTurn } from 'node:timers/promises';
import { BatchRequest, type BatchResponse } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ParkReason } from '../engine/types.ts';
import { callUnary, startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

describe('batches that wait for a stalled shard', () => {
  it('do not delay a few writes of longer values to another shard', async () => {
    const engine = new MemoryEngine({ shards: 2 });
    engine.leadAll();
    await using node = await startGrpcHarness(engine.asEngine(), { callBytesMax: 16 * 2 ** 20 });
    const write = async (key: string, { count, bytes }: { count: number; bytes: number }) => {
      const value = { key: Buffer.from(key), value: Buffer.alloc(bytes) };
      const operations = Array(count).fill({ request: { $case: 'set', value } });
      const batch = BatchRequest.fromPartial({ operations });
      const answer = (await callUnary(node.keyValue, node.keyValue.batch, batch)) as BatchResponse;
      expect(answer.results.filter(({ outcome }) => outcome?.$case === 'set')).to.have.length(
        count,
      );
    };
    const stalled = engine.asEngine().shardOfSlot(keyToSlot(Buffer.from('a')));
    engine.parked.set(stalled, ParkReason.Busy);
    const writePast = async (): Promise<void> => {
      while (engine.calls.length === 0) await nextTurn();
      await write('b', { count: 1, bytes: 1000 });
      await write('b', { count: 10, bytes: 10_000 });
      engine.parked.clear();
      engine.wake(stalled);
    };
    const bulk = Array.from({ length: 16 }, () => write('a', { count: 512, bytes: 1 }));
    await Promise.all([...bulk, writePast()]);
  }).timeout(30_000);
});
