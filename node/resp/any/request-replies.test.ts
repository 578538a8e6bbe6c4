import { expect } from 'chai';
import { describe, it } from 'mocha';
import { RequestReplies } from './request-replies.ts';

describe('the record of replies', () => {
  it('keeps no other memory alive, because a session table counts only its length', () => {
    const replies = new RequestReplies();
    for (const reply of ['+OK\r\n', ':1\r\n']) replies.add(Buffer.from(reply));
    const record = replies.encodeRecord(70_000);
    expect(record.buffer.byteLength).to.equal(record.length);

    const repeated = new RequestReplies();
    expect(repeated.addRecord(record)).to.equal(70_000);
    expect(Buffer.from(repeated.joinReplies()).toString()).to.equal('+OK\r\n:1\r\n');
  });
});
