import { expect } from 'chai';
import { describe, it } from 'mocha';
import { PeerConnection, type PeerConnectionOptions } from './peer-connection.ts';
import type { FrameHandlers } from './peer-frames.ts';

function makeConnection(handlers: Partial<FrameHandlers>, sent: Buffer[] = []): PeerConnection {
  const socket = {
    write: (bytes: Uint8Array) => sent.push(Buffer.from(bytes)) > 0,
    unsentBytes: 0,
  };
  const peer = { socket, hello: { node: 'demo-1', incarnation: 'a' } };
  const options = { peer, nowMs: () => 0, handlersOf: () => handlers };
  return new PeerConnection(options as unknown as PeerConnectionOptions);
}

describe('a long answer without memory', () => {
  for (const chunkBytes of [1_001, 65_536, 700_000]) {
    it(`is skipped, and later frames arrive whole (chunks of ${chunkBytes} bytes)`, () => {
      const sent: Buffer[] = [];
      const sender = makeConnection({}, sent);
      const contents = [3e6, 3e6, 10, 3e6].map((bytes, index) => Buffer.alloc(bytes, index));
      for (const [index, replies] of contents.entries()) {
        sender.answerRequest(index + 1, { outcome: 'executed', replies });
      }
      const whole: number[] = [];
      const receiver = makeConnection({
        keepsAnswer: ({ number, missingBytes }) => number !== 2 || missingBytes > 1e6,
        answer: (number, { replies }) => {
          if (contents[number - 1]?.equals(replies)) whole.push(number);
        },
      });
      const stream = Buffer.concat(sent);
      for (let at = 0; at < stream.length; at += chunkBytes) {
        receiver.listener.received(stream.subarray(at, at + chunkBytes));
      }
      expect(whole).to.deep.equal([1, 3, 4]);
    });
  }
});
