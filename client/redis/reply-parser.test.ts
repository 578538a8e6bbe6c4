import { expect } from 'chai';
import { describe, it } from 'mocha';
import { listDepthMax, replyBytesMax, replyElementsMax } from './limits.ts';
import { ProtocolError, ReplyParser } from './reply-parser.ts';

function parse(text: string): unknown {
  const parser = new ReplyParser();
  parser.push(Buffer.from(text));
  return parser.next();
}

const parseNested = (depth: number): unknown => parse(`${'*1\r\n'.repeat(depth)}:7\r\n`);

describe('a reply with nested lists', () => {
  it('is refused before it can overflow the stack', () => {
    expect(String(parseNested(listDepthMax))).to.equal('7');
    for (const depth of [listDepthMax + 1, 200_000]) {
      expect(() => parseNested(depth)).to.throw(ProtocolError, 'nested');
    }
  });
});

describe('a long reply', () => {
  for (const [start, error] of [
    ['$9999999999\r\n', 'more than 1024 MiB'],
    [`*2\r\n+${'x'.repeat(100)}\r\n$${replyBytesMax - 100}\r\n`, 'more than 1024 MiB'],
    ['*9999999999\r\n', 'elements'],
    [`*2\r\n*${replyElementsMax - 1}\r\n`, 'elements'],
    ['$many\r\n', 'no length'],
    ['$1.5\r\n', 'no length'],
    ['*many\r\n', 'no length'],
  ] as const) {
    it(`is refused at its start ${JSON.stringify(start.slice(0, 12))}`, () => {
      expect(() => parse(start)).to.throw(ProtocolError, error);
    });
  }

  it('can have the longest string of Redis', () => {
    expect(parse(`*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$${2 ** 29}\r\n`)).to.equal(undefined);
  });

  it('counts its elements once, although it arrives in several chunks', () => {
    const parser = new ReplyParser();
    for (const chunk of [`*${replyElementsMax}\r\n`, ':1\r\n', ':2\r\n']) {
      parser.push(Buffer.from(chunk));
      expect(parser.next()).to.equal(undefined);
    }
  });
});
