import { setTimeout as wait } from 'node:timers/promises';
import { credentials } from '@grpc/grpc-js';
import { BackupClient } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import type { CopyReader } from '../replication/copy-reader.ts';
import { startGrpcHarness } from './testing/grpc-harness.ts';

describe('a backup that stops reading', () => {
  it('has five minutes for an upload, and then frees its shard', async () => {
    let nowMs = 0;
    const closedAtMs = Promise.withResolvers<number>();
    const reader = {
      slots: { first: 0, last: 16_383 },
      next: async () => ({ entries: [], cut: Buffer.alloc(256 * 1024) }),
      [Symbol.dispose]: () => closedAtMs.resolve(nowMs),
    };
    await using harness = await startGrpcHarness(makeHarness({ shards: 1 }).engine, {
      readCopy: () => reader as unknown as CopyReader,
      monotonicMs: () => nowMs,
    });
    const client = new BackupClient(harness.address, credentials.createInsecure());
    using _closed = { [Symbol.dispose]: () => client.close() };
    // grpc-js only pauses a stream after its first read.
    client
      .readShard({ shard: 0 })
      .on('error', () => undefined)
      .read();
    while (harness.server.callBytes() < 256 * 1024) await wait(10);
    using _clock = setInterval(() => {
      nowMs += 10_000;
    }, 100);
    expect(await closedAtMs.promise).to.be.above(300_000);
  }).timeout(30_000);
});
