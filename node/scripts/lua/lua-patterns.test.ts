import { expect } from 'chai';
import { describe, it } from 'mocha';
import { makeHarness, run } from '../../engine/testing/engine-harness.ts';
import { ScriptRunner } from '../script-runner.ts';
import { makeScriptMemory } from '../shared-scripts.ts';
import { usedSteps } from './lua-state.ts';

function evaluate(expression: string, ...values: string[]): string | undefined {
  const harness = makeHarness();
  new ScriptRunner({
    engine: harness.engine,
    memory: makeScriptMemory(),
    nowMicroseconds: () => 0,
    cpuMicroseconds: () => 0,
    log: () => {},
  });
  const script = `local s, p = ARGV[1], ARGV[2] return table.concat({${expression}}, ',')`;
  return run(harness, ['EVAL', script, '0', ...values]).split('\r\n')[1];
}

describe('patterns of Lua', () => {
  const text = 'a'.repeat(200);

  for (const pattern of ['(.*)||(.*)', '.-x', '()(.+)%d', '.*%%1']) {
    it(`try ${pattern} only at the first position`, () => {
      for (const call of ['s:find(p)', 's:match(p)', 's:gmatch(p)()', 's:gsub(p, "")']) {
        expect(evaluate(call, text, pattern)).to.equal(call.includes('gsub') ? `${text},0` : '');
        expect(usedSteps(), call).to.be.within(1, 5 * text.length);
      }
    });
  }

  it('search quickly for the character after .*', () => {
    expect(evaluate('s:match(p)', `b||${text}`, '(.*)||(.*)')).to.equal(`b,${text}`);
    expect(usedSteps()).to.be.below(text.length / 2);
  });

  for (const [subject, pattern, found] of [
    ['abb', '(.+)%1', '2,3,b'],
    ['ab', '(.*)x?', '1,2,ab'],
    ['ab', '.*x*', '1,2'],
    ['ab', '.*x-', '1,2'],
    ['ab', '.*$', '1,2'],
    ['ab', '.+a', ''],
    ['ab', '().*%1', ''],
    ['a.b.c', '(.*)%.', '1,4,a.b'],
  ] as const) {
    it(`find ${pattern} in ${subject} as in Redis`, () => {
      expect(evaluate('s:find(p)', subject, pattern)).to.equal(found);
    });
  }
});
