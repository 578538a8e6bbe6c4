import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { Glob } from './glob.ts';

const bytes = (text: string) => Buffer.from(text, 'latin1');

function matches(pattern: string, text: string, ignoreCase = false): boolean {
  return new Glob(bytes(pattern), { ignoreCase }).matches(bytes(text));
}

/** Redis' `stringmatchlen` as a simple recursion, on strings with one character for each byte. */
function model(pattern: string, text: string, ignoreCase: boolean): boolean {
  const fold = (one: string) => (ignoreCase ? one.toLowerCase() : one);
  if (text === '') return pattern === '';
  return rest(pattern, text);

  function rest(p: string, t: string): boolean {
    if (p === '') return t === '';
    if (p[0] === '*') {
      return rest(p.slice(1), t) || (t !== '' && rest(p, t.slice(1)));
    }
    if (t === '') return false;
    const first = t[0] ?? '';
    if (p[0] === '?') return rest(p.slice(1), t.slice(1));
    if (p[0] === '[') {
      const { found, behind } = inClass(p.slice(1), first);
      return found && rest(behind, t.slice(1));
    }
    const escaped = p[0] === '\\' && p.length > 1 ? 1 : 0;
    return fold(p[escaped] ?? '') === fold(first) && rest(p.slice(escaped + 1), t.slice(1));
  }

  function inClass(start: string, byte: string): { found: boolean; behind: string } {
    const negated = start[0] === '^';
    let p = negated ? start.slice(1) : start;
    let found = false;
    while (p !== '' && p[0] !== ']') {
      if (p[0] === '\\' && p.length > 1) {
        found ||= p[1] === byte;
        p = p.slice(2);
      } else if (p[1] === '-' && p.length > 2) {
        const ends = [p[0] ?? '', p[2] ?? ''].sort().map(fold);
        found ||= fold(byte) >= (ends[0] ?? '') && fold(byte) <= (ends[1] ?? '');
        p = p.slice(3);
      } else {
        found ||= fold(p[0] ?? '') === fold(byte);
        p = p.slice(1);
      }
    }
    return { found: found !== negated, behind: p.slice(1) };
  }
}

describe('glob', () => {
  it('matches what redis-server 7.0 matches', () => {
    const texts = ['', '[', 'a', '\xff'];
    const found = (pattern: string) => texts.filter((text) => matches(pattern, text));
    expect(found('')).to.deep.equal(['']);
    expect(found('**')).to.deep.equal(['[', 'a', '\xff']);
    expect(found('a**')).to.deep.equal(['a']);
    expect(found('?')).to.deep.equal(['[', 'a', '\xff']);
    expect(found('[')).to.deep.equal([]);
    expect(found('[^')).to.deep.equal(['[', 'a', '\xff']);
    expect(found('[]')).to.deep.equal([]);
    expect(found('[^]')).to.deep.equal(['[', 'a', '\xff']);
    expect(found('[a-')).to.deep.equal(['a']);
    expect(found('[\\[]')).to.deep.equal(['[']);
    expect(found('\\')).to.deep.equal([]);
    expect(matches('[N-Q]ort', 'port', true)).to.equal(true);
    expect(matches('\\PORT*', 'port', true)).to.equal(true);
    expect(matches('[\\P]ort', 'port', true)).to.equal(false);
  });

  it('agrees with a simple recursion, at once and in slices of any length', async () => {
    const alphabet = ['a', 'b', 'B', 'c', 'Z', '*', '?', '[', ']', '^', '-', '\\', '\x00', '\xfe'];
    const text = (maxLength: number) =>
      fc.array(fc.constantFrom(...alphabet), { maxLength }).map((parts) => parts.join(''));
    await fc.assert(
      fc.property(text(12), text(9), fc.boolean(), fc.nat(5), (pattern, input, fold, steps) => {
        const glob = new Glob(bytes(pattern), { ignoreCase: fold });
        const wanted = model(pattern, input, fold);
        expect(glob.matches(bytes(input))).to.equal(wanted);
        const padded = bytes(`xx${input}yy`);
        glob.begin(padded, 2, padded.length - 2);
        let found: boolean | undefined;
        while (found === undefined) found = glob.advance(steps + 1);
        expect(found).to.equal(wanted);
      }),
      { numRuns: randomRuns(20_000) },
    );
  });

  it('stops after the given steps, and needs no more than the product of both lengths', () => {
    const glob = new Glob(bytes(`*${'a'.repeat(50)}b*`));
    const text = bytes('a'.repeat(1000));
    glob.begin(text, 0, text.length);
    let slices = 0;
    let found: boolean | undefined;
    while (found === undefined) {
      found = glob.advance(100);
      slices++;
    }
    expect(found).to.equal(false);
    expect(slices).to.be.within(100, 1000);
  });

  it("notices at once that many stars can't match", () => {
    const glob = new Glob(bytes(`${'*?'.repeat(5000)}!`));
    glob.begin(bytes('a'.repeat(5000)), 0, 5000);
    expect(glob.advance(1)).to.equal(false);
    glob.begin(bytes('a'.repeat(20_000)), 0, 20_000);
    expect(glob.advance(50_000)).to.equal(false);
  });
});
