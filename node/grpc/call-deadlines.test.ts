import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { BackupService } from '@r-db/proto/generated/rdb/v1/backup.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness } from '../engine/testing/engine-harness.ts';
import type { CopyReader } from '../replication/copy-reader.ts';
import { clientPatienceMs } from './limits.ts';
import { startGrpcHarness } from './testing/grpc-harness.ts';
import { headersOf } from './testing/http2-frames.ts';

const watch = '/grpc.health.v1.Health/Watch';
const reflection = '/grpc.reflection.v1.ServerReflection/ServerReflectionInfo';
const readShard = BackupService.readShard.path;
const emptyMessage = Buffer.alloc(5);

async function startClient() {
  let nowMs = 0;
  const freed = Promise.withResolvers<void>();
  const reader = {
    slots: { first: 0, last: 16_383 },
    next: async () => ({ entries: [], cut: Buffer.alloc(256 * 1024) }),
    [Symbol.dispose]: freed.resolve,
  };
  const harness = await startGrpcHarness(makeHarness({ shards: 1 }).engine, {
    readCopy: () => reader as unknown as CopyReader,
    monotonicMs: () => nowMs,
  });
  const session = connect(`http://${harness.address}`);
  const beginCall = (path: string, timeout?: string) =>
    session.request({ ...headersOf(path), 'grpc-timeout': timeout }).on('error', () => undefined);
  return {
    beginCall,
    shardIsFree: freed.promise,
    /** The node has received all earlier frames before its clock jumps. */
    exceedPatience: async () => {
      await once(beginCall(watch).end(emptyMessage), 'data');
      nowMs += 2 * clientPatienceMs;
    },
    [Symbol.asyncDispose]: async () => {
      session.destroy();
      await harness[Symbol.asyncDispose]();
    },
  };
}

describe('the time of a gRPC call', function () {
  this.timeout(20_000);

  it('can be longer than a timer allows', async () => {
    await using client = await startClient();
    const ended: string[] = [];
    const calls = ['720H', '43200M', '2147484S', '99999999H', '50m'].map(async (timeout) => {
      await once(client.beginCall(watch, timeout).end(emptyMessage).resume(), 'close');
      ended.push(timeout);
    });
    await calls.at(-1);
    expect(ended).to.deep.equal(['50m']);
  });

  it('ends if its only request is missing or incomplete, but streams can be idle', async () => {
    await using client = await startClient();
    const idle = [client.beginCall(reflection), client.beginCall(watch).end(emptyMessage).resume()];
    const codes = ['/rdb.v1.KeyValue/Get', watch, readShard].flatMap((path) =>
      [0, 3, 5].map((bytes) => {
        const call = client.beginCall(path);
        call.write(emptyMessage.subarray(0, bytes));
        return new Promise((resolve) => call.once('close', () => resolve(call.rstCode)));
      }),
    );
    await client.exceedPatience();
    expect(new Set(await Promise.all(codes))).to.have.all.keys(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    expect(idle.map(({ closed }) => closed)).to.deep.equal([false, false]);
  });

  it('frees the shard of a stalled backup after its deadline', async () => {
    await using client = await startClient();
    await once(client.beginCall(readShard, '1S').end(emptyMessage), 'response');
    await client.exceedPatience();
    await client.shardIsFree;
  });
});
