import { expect } from 'chai';
import { describe, it } from 'mocha';
import { User } from '../../access/user.ts';
import { splitInline } from './inline-command.ts';

describe('inline commands on the port any', () => {
  const lines: readonly [line: string, words: readonly string[] | undefined][] = [
    ['SET a 1\r', ['SET', 'a', '1']],
    ['  GET\t"a b"  ', ['GET', 'a b']],
    ["SET 'it\\'s' x", ['SET', "it's", 'x']],
    ['SET a "\\x41\\n\\"\\q"', ['SET', 'a', 'A\n"q']],
    ['GET ""', ['GET', '']],
    ['', []],
    ['GET "a', undefined],
    ['GET "a"b', undefined],
    ['GET a"b"', ['GET', 'ab']],
  ];
  for (const [line, words] of lines) {
    it(`splits ${JSON.stringify(line)}`, () => {
      expect(splitInline(line)).to.deep.equal(words);
    });
  }

  it('are limited before a login', () => {
    const stranger = new User('default');
    expect(splitInline('a '.repeat(32), stranger)).to.have.length(32);
    for (const line of ['a '.repeat(33), 'a'.repeat(1_025)]) {
      expect(splitInline(line)).to.be.an('array');
      expect(splitInline(line, stranger)).to.equal(undefined);
    }
  });
});
