import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect } from 'node:tls';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../runtime/limits.ts';
import { makeAuthority } from '../server/testing/make-certificate.ts';
import { encode } from '../server/testing/raw-client.ts';
import { type Served, serveResp } from '../server/testing/serve-resp.ts';
import { TestCommits } from '../server/testing/test-commits.ts';
import type { RespConnection } from './resp-connection.ts';

const authority = makeAuthority();
const ca = authority.certificate;
const certificates = { ...authority.issue('node'), authorities: ca, clients: 'None' } as const;

/** Resolves with the connection of the next write. */
function awaitWriter({ services: { batches } }: Served): Promise<RespConnection> {
  const writer = Promise.withResolvers<RespConnection>();
  const hold = batches.hold.bind(batches);
  batches.hold = (holder) => {
    if (holder !== undefined) writer.resolve(holder as RespConnection);
    return hold(holder);
  };
  return writer.promise;
}

/** Returns a function that commits the batch of shard 0. As in a node, the next batch begins in the same turn. */
function beginSteadyWrites({ engine, services, servers }: Served): () => Promise<void> {
  const { batches, clock, turn } = services;
  const commits = new TestCommits({ engine, batches, onBatchOver: () => servers[0]?.batchOver(0) });
  commits.setReplicated(0, true);
  const other = engine.openConnection();
  const write = encode(['INCR', 'other']);
  const requestSeal = turn.on('replicate', () => {
    engine.input.set(write);
    const { byteOffset } = engine.input;
    engine.execute(other, byteOffset, 0, write.length, 0, clock.nowMs(), clock.monotonicMs());
    batches.hold(undefined);
    commits.seal(0);
  });
  return async () => {
    commits.resolve(0, 'committed');
    requestSeal();
    await nextTurn();
  };
}

describe('a write with TLS, while many replies are on their way', () => {
  it('gets a shard with steady writes when it is overdue', async () => {
    await using served = await serveResp({ certificates, shards: 1, endsBatches: true });
    const commitBatch = beginSteadyWrites(served);
    const writer = awaitWriter(served);
    const socket = connect({ port: served.port, host: '127.0.0.1', ca });
    using _close = { [Symbol.dispose]: () => socket.destroy() };
    socket.write('INCR n\r\n');
    const firstReply = once(socket, 'data');
    const { subscriber: output } = await writer;
    await commitBatch();
    await commitBatch();
    await firstReply;

    // The replies of others leave room only for commands whose turn has come.
    output.isCrowded = (hasWaited) => !hasWaited;
    socket.write('INCR n\r\n');
    const reply = once(socket, 'data');
    while (served.statistics.sum('parked') === 0) await nextTurn();
    const { clock } = served.services;
    const overdueMs = clock.monotonicMs() + serverLimits.overdueMs;
    while (clock.monotonicMs() < overdueMs) await commitBatch();
    for (let left = 10; left > 0; left--) await commitBatch();
    expect(served.statistics.sum('parked')).to.equal(0);
    expect(output.uncommitted).to.equal(undefined);
    expect(String(await reply)).to.equal(':2\r\n');
  });
});
