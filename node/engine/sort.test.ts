import { expect } from 'chai';
import { after, before, describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { expectNoLeak, makeHarness, run } from './testing/engine-harness.ts';

const array = (...texts: readonly (string | null)[]): string =>
  `*${texts.length}\r\n${texts.map((text) => (text === null ? '$-1\r\n' : `$${text.length}\r\n${text}\r\n`)).join('')}`;

describe('SORT', () => {
  const harness = makeHarness();
  const sort = (line: string): string => run(harness, `SORT ${line}`.split(' '));

  before(() => {
    run(harness, ['SADD', '{t}s', '10', '9', '1.5', '-3']);
    run(harness, ['MSET', '{t}w10', '1', '{t}w9', '2', '{t}w1.5', '30', '{t}w-3', 'x']);
    run(harness, ['HSET', '{t}h10', 'name', 'ten', 'age', '7']);
  });

  it('orders numbers and texts, in both directions', () => {
    expect(sort('{t}s')).to.equal(array('-3', '1.5', '9', '10'));
    expect(sort('{t}s DESC')).to.equal(array('10', '9', '1.5', '-3'));
    expect(sort('{t}s ALPHA')).to.equal(array('-3', '1.5', '10', '9'));
    expect(sort('{t}s LIMIT 1 2')).to.equal(array('1.5', '9'));
    expect(sort('{t}s LIMIT 9 2')).to.equal(array());
  });

  it('uses weights, and returns values of other keys', () => {
    expect(sort('{t}s BY {t}w* ALPHA')).to.equal(array('10', '9', '1.5', '-3'));
    expect(sort('{t}s BY {t}w*')).to.match(/^-ERR One or more scores can't be converted/);
    run(harness, ['MSET', '{t}v10', ' 7', '{t}v9', '8\0x', '{t}v1.5', '1e1', '{t}v-3', '']);
    expect(sort('{t}s BY {t}v*')).to.equal(array('-3', '10', '9', '1.5'));
    expect(sort('{t}s LIMIT 2 2 GET # GET {t}w* GET {t}h*->name')).to.equal(
      array('9', '2', null, '10', '1', 'ten'),
    );
  });

  it('parses weights for a limited time', () => {
    run(harness, ['RPUSH', '{t}same', ...Array<string>(2000).fill('x')]);
    for (const [weight, error] of [
      [`${' '.repeat(1e6)}1`, /^-ERR One or more scores can't be converted/],
      [`${' '.repeat(5000)}1`, /^-ERR SORT may order/],
      ['1e300', /^-ERR SORT may order/],
      ['1234567.125', /^\*1\r\n/],
    ] as const) {
      run(harness, ['SET', '{t}weight-x', weight]);
      expect(sort('{t}same BY {t}weight-* LIMIT 0 1')).to.match(error);
    }
  });

  it('stores a list, which replaces the value of its key', () => {
    run(harness, ['SET', '{t}target', 'old', 'EX', '100']);
    expect(sort('{t}s GET {t}h*->age STORE {t}target')).to.equal(':4\r\n');
    expect(run(harness, ['TYPE', '{t}target'])).to.equal('+list\r\n');
    expect(run(harness, ['TTL', '{t}target'])).to.equal(':-1\r\n');
    expect(sort('{t}target ALPHA')).to.equal(array('', '', '', '7'));
    expect(sort('{t}none STORE {t}target')).to.equal(':0\r\n');
    expect(run(harness, ['EXISTS', '{t}target'])).to.equal(':0\r\n');
  });

  it('reads a list from its end with DESC, if BY has no star', () => {
    run(harness, ['RPUSH', '{t}l', 'b', 'a', 'd', 'c']);
    expect(sort('{t}l BY nosort DESC')).to.equal(array('c', 'd', 'a', 'b'));
    expect(sort('{t}l BY nosort DESC LIMIT 1 2 STORE {t}l')).to.equal(':2\r\n');
    expect(sort('{t}l BY nosort')).to.equal(array('d', 'a'));
  });

  it('refuses too many elements, unless they stay in their order', () => {
    const { sortedElementsMax } = engineLimits;
    for (let part = 0; part < 3; part++) {
      const members = Array.from({ length: 8000 }, (_, index) => `${part * 8000 + index}`);
      run(harness, ['RPUSH', '{t}big', ...members]);
    }
    expect(sort('{t}big')).to.match(
      new RegExp(`^-ERR SORT may order .* ${sortedElementsMax} elements`),
    );
    expect(sort('{t}big BY nosort LIMIT 5 2')).to.equal(array('5', '6'));
  });

  after(() => expectNoLeak(harness));
});
