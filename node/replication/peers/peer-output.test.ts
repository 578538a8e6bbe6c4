import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { epoch, generation } from '../core/identity.ts';
import { start } from '../core/position.ts';
import { encodeFrame } from './frame-writer.ts';
import { limits } from './limits.ts';
import type { PeerConnection } from './peer-connection.ts';
import { frameField } from './peer-frames.ts';
import { promiseMs, VirtualLink } from './testing/virtual-link.ts';

const content = Buffer.alloc(15e6, 'a pattern whose length is a prime number.');
const beat = { number: 1, promiseMs, tableVersion: 0, led: [] };

function sendAnswer({ sender }: VirtualLink, bytes: number, number = 1): void {
  const replies = content.subarray(0, bytes);
  sender.connection.answerRequest(number, { outcome: 'executed', replies });
}

const urgentMessages: Record<string, (to: PeerConnection) => void> = {
  heartbeats: (to) => to.sendHeartbeat(beat, 0),
  'answers to heartbeats': (to) => to.sendHeartbeatAnswer({ ...beat, refused: [] }),
  acknowledgements: (to) =>
    to.send(0, {
      ...{ epoch: epoch(1), generation: generation(1) },
      body: { kind: 'acknowledgement', incarnation: to.peer, held: start, applied: start },
    }),
};

describe('the output to a peer', () => {
  for (const [name, sendUrgent] of Object.entries(urgentMessages)) {
    for (const [megabits, messageBytes] of [
      [10, 15e6],
      [100, 15e6],
      [100, 5e3],
    ] as const) {
      it(`passes ${name} in time, while messages of ${messageBytes} bytes fill ${megabits} Mbit/s`, () => {
        const sentMs: number[] = [];
        const delaysMs: number[] = [];
        const arrive = () => delaysMs.push(link.nowMs - (sentMs.shift() ?? 0));
        const handlers = { heartbeat: arrive, heartbeatAnswer: arrive, message: arrive };
        const link: VirtualLink = new VirtualLink(handlers);
        for (let bytes = 0; bytes < 15e6; bytes += messageBytes) sendAnswer(link, messageBytes);
        const bytesPerMs = megabits * 125;
        const idealMs = 15e6 / bytesPerMs;
        while (link.nowMs < idealMs) {
          if (link.nowMs % 50 === 0) {
            sentMs.push(link.nowMs);
            sendUrgent(link.sender.connection);
          }
          link.transmit(bytesPerMs);
        }
        link.transmitAll(bytesPerMs);
        expect(sentMs).to.deep.equal([]);
        expect(Math.max(...delaysMs)).to.be.below(promiseMs / 5);
        expect(link.sender.connection.unsentBytes).to.equal(0);
        expect(link.nowMs).to.be.below(idealMs * 1.02);
      });
    }
  }

  it('passes the answer to a crashing command without a further receipt', () => {
    const outcomes: string[] = [];
    const link = new VirtualLink({ answer: (_, { outcome }) => outcomes.push(outcome) });
    sendAnswer(link, 1e6);
    link.sender.connection.answerRequest(2, { outcome: 'fault', replies: Buffer.alloc(0) });
    link.sender.connection.flush();
    link.receiver.connection.listener.received(Buffer.concat(link.sender.wire));
    expect(outcomes).to.deep.equal(['fault']);
  });

  it('uses its largest window on a fast link', () => {
    const link = new VirtualLink({});
    for (let number = 1; number <= 4; number++) sendAnswer(link, 15e6, number);
    link.transmitAll(Number.POSITIVE_INFINITY);
    expect(link.nowMs).to.be.below(
      promiseMs * limits.windowPromises + 60e6 / limits.windowBytesMax,
    );
  });

  it('keeps the order and the content of all other messages', async () => {
    const step = fc.record({
      bytes: fc.oneof(fc.nat(100), fc.nat(70_000), fc.nat(700_000)),
      transmitted: fc.option(fc.nat(300_000), { freq: 2 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
        const arrived: number[] = [];
        const link = new VirtualLink({
          answer: (number, { replies }) => {
            if (content.subarray(0, steps[number]?.bytes).equals(replies)) arrived.push(number);
          },
        });
        for (const [number, { bytes, transmitted }] of steps.entries()) {
          sendAnswer(link, bytes, number);
          link.sender.connection.sendHeartbeat(beat, 0);
          if (transmitted !== null) link.transmit(transmitted);
          link.receiver.connection.releaseBuffers();
        }
        link.transmitAll(50_001);
        expect(arrived).to.deep.equal([...steps.keys()]);
        link.receiver.connection.releaseBuffers();
        expect(link.sender.connection.unsentBytes + link.receiver.connection.bytes).to.equal(0);
      }),
    );
  });

  it('sends whole frames to an older node, and needs no receipts', () => {
    const link = new VirtualLink({}, limits.flowControlSinceProtocol - 1);
    sendAnswer(link, 3e6);
    const frame = Buffer.concat(link.sender.wire);
    expect(frame.readUInt32BE())
      .to.equal(frame.length - 4)
      .and.be.above(3e6);
    link.receiver.connection.listener.received(frame);
    expect(link.receiver.wire).to.deep.equal([]);
  });

  const piece = (bytes: Uint8Array): Buffer =>
    Buffer.concat(encodeFrame((to) => to.bytes(frameField.piece, bytes)));
  for (const [text, frame] of Object.entries({
    'it confirms 7 bytes': Buffer.concat(encodeFrame((to) => to.number(frameField.receipt, 7))),
    'a piece contains another piece': piece(piece(Buffer.alloc(4))),
  })) {
    it(`refuses a peer if ${text}`, () => {
      const { sender, refusals } = new VirtualLink({});
      sender.connection.listener.received(frame);
      expect(refusals.join()).to.include(text);
      expect(sender.connection.closed).to.equal(true);
    });
  }
});
