import { expect } from 'chai';
import { describe, it } from 'mocha';
import type { ClientRequest } from './client-request.ts';
import { forwardingLimits } from './limits.ts';
import { ReplyRoom, type Sending } from './reply-room.ts';

const mebibyte = 2 ** 20;
const roomBytes = 8 * mebibyte;
const request = (collectedBytes = 0) => ({ collectedBytes }) as ClientRequest;

function sendSlowly(room: ReplyRoom, bytes: number, restBytes = 0): Sending {
  const sending = { bytes, restBytes };
  room.heldBytes += bytes + restBytes;
  room.beginSending(sending);
  return sending;
}

describe('the room for replies while a client reads a long one', () => {
  it('admits no other long reply, also not in parts', () => {
    const room = new ReplyRoom(roomBytes);
    sendSlowly(room, 15 * mebibyte);
    expect(room.hasRoom(mebibyte + 1, request())).to.equal(false);
    expect(room.hasRoom(mebibyte, request())).to.equal(true);
    room.heldBytes += mebibyte;
    expect(room.hasRoom(2_000, request(mebibyte))).to.equal(false);
  });

  it('has its usual size for shorter replies, during that reply and after it', () => {
    const room = new ReplyRoom(roomBytes);
    const sending = sendSlowly(room, 15 * mebibyte);
    expect(room.isCrowded).to.equal(false);
    while (room.hasRoom(mebibyte, request())) sendSlowly(room, mebibyte);
    room.endSending(sending);
    room.heldBytes -= 15 * mebibyte;
    expect(room.heldBytes).to.equal(roomBytes);
    expect(room.hasRoom(2_000, request())).to.equal(false);
  });

  it('lets a pipeline continue after incomplete replies have passed its rest', () => {
    const room = new ReplyRoom(roomBytes);
    const sendings = [3, 12].map((rest) => sendSlowly(room, 2 * mebibyte, rest * mebibyte));
    expect(room.isCrowded).to.equal(false);
    while (room.hasRoom(300_000, request(2_000))) room.heldBytes += 300_000;
    expect(room.heldBytes).to.be.above(23 * mebibyte);
    for (const sending of sendings) {
      room.endSending(sending);
      room.heldBytes -= sending.bytes;
    }
    expect(room.hasRoom(2 * mebibyte, request(12 * mebibyte))).to.equal(true);
    expect(room.hasRoom(2_000, request())).to.equal(false);
  });

  it('stays bounded if replies become long after they were admitted', () => {
    const room = new ReplyRoom(roomBytes);
    for (let left = 100; left > 0; left--) {
      if (room.hasRoom(mebibyte, request())) sendSlowly(room, mebibyte + 1);
    }
    expect(room.heldBytes).to.be.at.most(roomBytes + forwardingLimits.collectedReplyBytesMax);
  });
});
