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

describe('a list that arrives in chunks', () => {
  it('gives the same replies wherever the chunks end', () => {
    const list = '*4\r\n*0\r\n*2\r\n$3\r\na\nb\r\n*1\r\n:7\r\n*-1\r\n+OK\r\n';
    const bytes = Buffer.from(`\n${list}\n\n$-1\r\n${list}`);
    const expected = [[], [Buffer.from('a\nb'), [7]], null, 'OK'];
    for (let size = 1; size <= bytes.length; size++) {
      const parser = new ReplyParser();
      const replies = [];
      const ends = [];
      for (let at = 0; at < bytes.length; at += size) {
        parser.push(bytes.subarray(at, at + size));
        for (let reply = parser.next(); reply !== undefined; reply = parser.next()) {
          replies.push(reply);
          ends.push(Math.min(at + size, bytes.length) - parser.unusedBytes);
        }
      }
      expect(replies, `chunks of ${size}`).to.deep.equal([expected, null, expected]);
      expect(ends).to.deep.equal([list.length + 1, list.length + 8, bytes.length]);
    }
  });

  it('is not copied and parsed again for each chunk', () => {
    const parser = new ReplyParser();
    const chunks = Array.from({ length: 100 }, () => Buffer.alloc(7, '$1\r\nx\r\n'));
    parser.push(Buffer.from(`*${chunks.length}\r\n`));
    let reply = parser.next();
    for (const chunk of chunks) {
      parser.push(chunk);
      reply = parser.next();
    }
    const isInItsChunk = (word: Buffer, index: number) => word.buffer === chunks[index]?.buffer;
    expect((reply as Buffer[]).filter(isInItsChunk)).to.have.length(chunks.length);
  });

  it('counts the bytes of all its chunks', () => {
    const parser = new ReplyParser();
    parser.push(Buffer.from(`*2\r\n+${'x'.repeat(100)}\r\n`));
    expect(parser.next()).to.equal(undefined);
    parser.push(Buffer.from(`$${replyBytesMax - 100}\r\n`));
    expect(() => parser.next()).to.throw(ProtocolError, 'more than 1024 MiB');
  });
});
