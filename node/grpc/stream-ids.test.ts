import { once } from 'node:events';
import { connect, constants } from 'node:http2';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { startGrpcHarness } from './testing/grpc-harness.ts';
import { MemoryEngine } from './testing/memory-engine.ts';

describe('a gRPC connection that has used most of its stream IDs', () => {
  it('gets its answer, and the order to connect again', async () => {
    await using harness = await startGrpcHarness(new MemoryEngine({ shards: 1 }).asEngine());
    const session = connect(`http://127.0.0.1:${harness.server.port}`);
    using _closing = { [Symbol.dispose]: () => session.destroy() };
    await once(session, 'connect');
    Reflect.get(session, 'setNextStreamID').call(session, 2 ** 31 - 1001);
    const call = session.request({
      ':method': 'POST',
      ':path': '/grpc.health.v1.Health/Check',
      'content-type': 'application/grpc',
    });
    const [[code], [trailers]] = await Promise.all([
      once(session, 'goaway', { signal: AbortSignal.timeout(10_000) }),
      once(call.end(Buffer.alloc(5)).resume(), 'trailers'),
    ]);
    expect([code, trailers['grpc-status']]).to.deep.equal([constants.NGHTTP2_NO_ERROR, '0']);
  });
});
