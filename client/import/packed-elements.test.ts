import { expect } from 'chai';
import { describe, it } from 'mocha';
import { readListpack } from './packed-elements.ts';

describe('the length behind an element of a listpack', () => {
  const forms = [
    [16_382, [0x7f, 0xfe]],
    [16_383, [0x00, 0xff, 0xff]],
    [16_383, [0x7f, 0xff]],
    [16_384, [0x01, 0x80, 0x80]],
    [2_097_151, [0x00, 0xff, 0xff, 0xff]],
    [2_097_151, [0x7f, 0xff, 0xff]],
  ] as const;

  for (const [length, tail] of forms) {
    it(`can have ${tail.length} bytes for ${length}`, () => {
      const element = Buffer.alloc(length, 'x');
      element.writeUInt32LE(length - 5, element.writeUInt8(0xf0));
      const packed = Buffer.concat([Buffer.alloc(6), element, Buffer.from([...tail, 7, 1, 0xff])]);
      const [long, ...others] = readListpack(packed);
      expect([long?.length, ...others.map(String)]).to.deep.equal([length - 5, '7']);
    });
  }
});
