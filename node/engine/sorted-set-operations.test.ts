import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import { expectNoLeak, type Harness, makeHarness, run } from './testing/engine-harness.ts';

const names = (count: number, first = 0): string[] =>
  Array.from({ length: count }, (_, index) => `m${first + index}`);
const tooLong = /^-ERR the combined sorted sets may have at most/;

describe('intersections and differences of sorted sets', () => {
  let harness: Harness;
  /** Returns the values of the reply, with blanks between them. */
  const ask = (line: string): string =>
    run(harness, line.split(' '))
      .split('\r\n')
      .filter((text) => /^[^*$]/.test(text))
      .join(' ');

  before(() => {
    harness = makeHarness();
    for (let first = 0; first < 20_000; first += 2000) {
      const members = names(2000, first);
      run(harness, ['ZADD', '{t}long', ...members.flatMap((name) => [name.slice(1), name])]);
      run(harness, ['SADD', '{t}set', ...members]);
    }
    ask('SADD {t}set 12 other');
    ask('ZADD {t}short 1 m1 0.5 m19999 3 12 4 absent');
  });

  it('compare a short source with long ones', () => {
    ask('SADD {t}few m1 m2 12');
    for (const [line, reply] of [
      ['ZINTER 2 {t}long {t}short WITHSCORES', 'm1 2 m19999 19999.5'],
      ['ZINTER 2 {t}set {t}short WEIGHTS 2 -1 WITHSCORES', '12 -1 m1 1 m19999 1.5'],
      ['ZINTER 3 {t}set {t}long {t}few AGGREGATE MAX WITHSCORES', 'm1 1 m2 2'],
      ['ZINTER 4 {t}set {t}long {t}few {t}short WITHSCORES', 'm1 4'],
      ['ZINTERCARD 3 {t}long {t}short {t}long', ':2'],
      ['ZINTERCARD 2 {t}long {t}none', ':0'],
      ['ZDIFF 2 {t}short {t}long WITHSCORES', '12 3 absent 4'],
      ['ZDIFF 4 {t}short {t}long {t}none {t}set', 'absent'],
      ['ZDIFF 2 {t}none {t}long', ''],
      ['ZINTERSTORE {t}result 2 {t}short {t}set', ':3'],
      ['ZDIFFSTORE {t}result 2 {t}result {t}long', ':1'],
      ['ZRANGE {t}result 0 -1 WITHSCORES', '12 4'],
    ] as const) {
      expect(ask(line), line).to.equal(reply);
    }
  });

  it('add the scores from the shortest source to the longest', () => {
    const line = 'ZINTER 3 {t}set {t}long {t}short WEIGHTS 1 1e17 -1e17 WITHSCORES';
    expect(ask(line)).to.match(/^m1 1 /);
  });

  it('treat infinity with the weight 0 like Redis', () => {
    ask('ZADD {t}one 5 a');
    ask('ZADD {t}two inf a 1 b');
    const sources = '2 {t}one {t}two WEIGHTS 1 0 WITHSCORES';
    expect(ask(`ZINTER ${sources}`)).to.equal('a 0');
    expect(ask(`ZINTER ${sources} AGGREGATE MIN`)).to.equal('a 5');
    expect(ask(`ZUNION ${sources}`)).to.equal('b 0 a 5');
  });

  it('count each look-up as work of a transaction', () => {
    run(harness, ['SADD', '{t}many', ...names(3000, 19_999)]);
    const runRepeated = (times: number): string => {
      ask('MULTI');
      for (let left = times; left > 0; left--) ask('ZINTERCARD 2 {t}many {t}long');
      return ask('EXEC');
    };
    expect(runRepeated(2)).to.equal(':1 :1');
    expect(runRepeated(12)).to.match(/^-ERR a transaction may have at most/);
  });

  it('limit the number of look-ups, and their bytes', () => {
    const { scoreOperationElementsMax, scoreLookupElements } = engineLimits;
    const most = Math.floor(scoreOperationElementsMax / (1 + scoreLookupElements));
    run(harness, ['SADD', '{t}most', ...names(most)]);
    expect(ask('ZINTERCARD 2 {t}most {t}long')).to.equal(`:${most}`);
    expect(ask('ZINTERCARD 3 {t}most {t}long {t}set')).to.match(tooLong);
    ask('SADD {t}most another');
    expect(ask('ZINTERCARD 2 {t}most {t}long')).to.match(tooLong);
    expect(ask('ZDIFF 2 {t}long {t}short')).to.match(tooLong);
    expect(ask('ZUNION 2 {t}short {t}long')).to.match(tooLong);

    ask(`SADD {t}wide ${'m'.repeat(100_000)}`);
    expect(ask(`ZDIFFSTORE {t}result 301 {t}wide${' {t}long'.repeat(300)}`)).to.equal(':1');
    expect(ask(`ZDIFFSTORE {t}result 401 {t}wide${' {t}long'.repeat(400)}`)).to.match(tooLong);
    expectNoLeak(harness);
  });
});
