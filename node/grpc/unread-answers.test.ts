import { once } from 'node:events';
import { connect } from 'node:http2';
import { ScanRequest, StreamRequest } from '@r-db/proto/generated/rdb/v1/key_value.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

const answers = 20;

class CountingEngine extends MemoryEngine {
  reads = 0;

  override scan(...given: Parameters<MemoryEngine['scan']>) {
    this.reads++;
    return super.scan(...given);
  }

  override batch(...given: Parameters<MemoryEngine['batch']>) {
    this.reads++;
    return super.batch(...given);
  }
}

const frameOf = (short: Uint8Array): Buffer => Buffer.from([0, 0, 0, 0, short.length, ...short]);
const get = StreamRequest.fromPartial({
  batch: { operations: [{ request: { $case: 'get', value: { key: Buffer.from('k') } } }] },
});
const bodies = {
  Scan: frameOf(ScanRequest.encode(ScanRequest.fromPartial({})).finish()),
  Stream: Buffer.concat(Array(answers).fill(frameOf(StreamRequest.encode(get).finish()))),
};
/** A request that has only an unknown field of 64 KiB. */
const paddedFrame = Buffer.concat([Buffer.from('00000100047a808004', 'hex'), Buffer.alloc(65_536)]);

describe('a gRPC client that reads nothing', () => {
  for (const [method, body] of Object.entries(bodies)) {
    it(`holds only one answer of ${method}, and gets the others later`, async () => {
      const engine = new CountingEngine({ shards: answers });
      engine.leadAll();
      await using harness = await startGrpcHarness(engine.asEngine());
      const session = connect(`http://${harness.address}`, { settings: { initialWindowSize: 0 } });
      using _closed = { [Symbol.dispose]: () => session.destroy() };
      const stream = session.request({
        ...{ ':method': 'POST', ':path': `/rdb.v1.KeyValue/${method}` },
        'content-type': 'application/grpc',
      });
      await once(stream.end(body), 'response');
      // Each round trip gives the server a turn for another answer.
      for (let turn = 0; turn < answers; turn++) await new Promise((done) => session.ping(done));
      expect(engine.reads).to.equal(1);
      session.settings({ initialWindowSize: 65_535 });
      const [trailers] = await once(stream.resume(), 'trailers');
      expect([trailers['grpc-status'], engine.reads]).to.deep.equal(['0', answers]);
    });

    it(`still pays for its request of ${method}`, async () => {
      const engine = new MemoryEngine({ shards: answers });
      engine.leadAll();
      await using harness = await startGrpcHarness(engine.asEngine());
      // A scan keeps its request after its first pages, too.
      const session = connect(`http://${harness.address}`, {
        settings: { initialWindowSize: method === 'Scan' ? 100 : 0 },
      });
      using _closed = { [Symbol.dispose]: () => session.destroy() };
      const stream = session.request({
        ...{ ':method': 'POST', ':path': `/rdb.v1.KeyValue/${method}` },
        'content-type': 'application/grpc',
      });
      await once(stream.end(paddedFrame), 'response');
      for (let turn = 0; turn < 3; turn++) await new Promise((done) => session.ping(done));
      expect(harness.server.callBytes()).to.be.above(paddedFrame.length);
    });
  }
});
