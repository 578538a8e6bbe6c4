import { expect } from 'chai';
import { describe, it } from 'mocha';
import { listDepthMax } from './limits.ts';
import { ProtocolError, ReplyParser } from './reply-parser.ts';

function parseNested(depth: number): unknown {
  const parser = new ReplyParser();
  parser.push(Buffer.from(`${'*1\r\n'.repeat(depth)}:7\r\n`));
  return parser.next();
}

describe('a reply with nested lists', () => {
  it('is refused before it can overflow the stack', () => {
    expect(String(parseNested(listDepthMax))).to.equal('7');
    for (const depth of [listDepthMax + 1, 200_000]) {
      expect(() => parseNested(depth)).to.throw(ProtocolError, 'nested');
    }
  });
});
