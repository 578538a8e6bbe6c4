import { expect } from 'chai';
import { describe, it } from 'mocha';
import { forwardingLimits } from './limits.ts';
import { ReplyRoom } from './reply-room.ts';
import type { ClientRequest } from './request-router.ts';

const mebibyte = 2 ** 20;
const roomBytes = 8 * mebibyte;
const request = (collectedBytes = 0) => ({ collectedBytes }) as ClientRequest;

function sendSlowly(room: ReplyRoom, bytes: number): void {
  room.heldBytes += bytes;
  room.beginSending(bytes);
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
    sendSlowly(room, 15 * mebibyte);
    expect(room.isCrowded).to.equal(false);
    while (room.hasRoom(mebibyte, request())) sendSlowly(room, mebibyte);
    room.endSending(15 * mebibyte);
    room.heldBytes -= 15 * mebibyte;
    expect(room.heldBytes).to.equal(roomBytes);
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
