import { expect } from 'chai';
import { describe, it } from 'mocha';
import { serverLimits } from '../../runtime/limits.ts';
import { PushFrames } from './push-frames.ts';

const long = 'x'.repeat(serverLimits.sharedPushBytesMin);
const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;

describe('the frames of a message', () => {
  for (const [what, pattern, channel, text] of [
    ['pattern', long, 'c', ''],
    ['channel', '*', long, ''],
    ['text', '*', 'c', long],
  ] as const) {
    it(`have a long ${what} in a part of its own, which no subscriber copies`, () => {
      const publication = { channel, message: Buffer.from(text), isSharded: false };
      const frame = new PushFrames(publication, pattern).for(2);
      const words = ['pmessage', pattern, channel, text];
      expect(String(Buffer.concat(frame))).to.equal(`*4\r\n${words.map(bulk).join('')}`);
      expect(frame).to.have.length.above(1);
    });
  }

  it('share a long channel between all patterns and protocols', () => {
    const publication = { channel: long, message: Buffer.from('text'), isSharded: false };
    const frames = [new PushFrames(publication).for(2), new PushFrames(publication, '*').for(3)];
    const parts = frames.flat().filter(({ length }) => length >= long.length);
    expect(new Set(parts).size).to.equal(1);
  });
});
