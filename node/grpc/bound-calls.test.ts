import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { Metadata } from '@grpc/grpc-js';
import { StreamDecoder } from '@grpc/grpc-js/build/src/stream-decoder.js';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { waitingChunksOf } from '../sockets/compact-chunks.ts';
import { boundCall, insideOf } from './bound-calls.ts';
import { CallMemory } from './call-memory.ts';

describe('a request in frames of one byte', () => {
  const request = Buffer.alloc(5 + 20_000, 'abc');
  request.writeUIntBE(20_000, 0, 5);

  /** Sends all but the last byte. Each frame is a view of a long buffer, as in Node.js. */
  async function beginRequest(state: 'pause' | 'resume') {
    const stream = Object.assign(new Readable({ read: () => {} }), {
      close: () => {},
      write: () => {},
    });
    const decoder = new StreamDecoder(-1);
    const messages: Buffer[] = [];
    stream.on('data', (chunk) => messages.push(...decoder.write(chunk)));
    const call = {
      stream,
      decoder,
      metadata: new Metadata(),
      decompressAndMaybePush: async () => {},
      sendMessage: () => {},
      sendStatus: () => {},
    } as never;
    const memory = new CallMemory({ bytesMax: 2 ** 20, monotonicMs: () => 0 });
    boundCall(call, memory, {
      messageBytesMax: 2 ** 20,
      requestStream: false,
      responseStream: false,
      closeConnection: () => {},
    });
    const before = memory.bytes;
    stream[state]();
    await nextTurn();
    for (let at = 0; at < request.length - 1; at++) stream.push(request.subarray(at, at + 1));
    const { readPartialMessage, readCompressFlag } = insideOf(call).decoder;
    const kept = [...waitingChunksOf(stream), ...readPartialMessage, readCompressFlag];
    return { stream, messages, kept, countedBytes: memory.bytes - before };
  }

  for (const state of ['pause', 'resume'] as const) {
    it(`is counted, and waits in few buffers of its own, after ${state}`, async () => {
      const { stream, messages, kept, countedBytes } = await beginRequest(state);
      expect(kept.length).to.be.below(20);
      expect(kept.some((chunk) => chunk?.buffer === request.buffer)).to.equal(false);
      expect(countedBytes).to.be.within(20_000, 30_000);
      stream.resume().push(request.subarray(-1));
      await nextTurn();
      expect(messages).to.deep.equal([request]);
    });
  }
});
