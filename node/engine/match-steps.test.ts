import { randomRuns } from '@r-db/proto/testing/random-runs.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { Glob } from './glob.ts';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

function listKeys(harness: Harness, pattern: string): string {
  run(harness, ['MULTI']);
  run(harness, ['KEYS', `{t}${pattern}`]);
  return run(harness, ['EXEC']);
}

describe('patterns in the engine', () => {
  it('only count the comparisons that they need', () => {
    const harness = makeHarness();
    for (let index = 0; index < 8000; index++) {
      const name = `{t}session:${`${index}`.padStart(80, '0')}`;
      run(harness, ['SET', name, '1']);
      run(harness, ['SADD', 'set', name]);
    }
    for (const pattern of ['*:user:*', 'session*:*:*.json']) {
      expect(listKeys(harness, pattern)).to.equal('*1\r\n*0\r\n');
      const reply = run(harness, ['SSCAN', 'set', '0', 'COUNT', '8000', 'MATCH', pattern]);
      expect(reply).to.match(/\*0\r\n$/);
    }
  });

  it('match the same texts as in JavaScript', async () => {
    const harness = makeHarness();
    const parts = fc.constantFrom(...'aab***?[]^-\\', 'c'.repeat(17));
    const texts = fc.array(parts, { maxLength: 6 }).map((chosen) => chosen.join(''));
    const matches = (pattern: string, text: string) =>
      new Glob(Buffer.from(pattern)).matches(Buffer.from(text));
    await fc.assert(
      fc.property(texts, texts, (pattern, text) => {
        const key = `{t}${text}`;
        run(harness, ['SADD', key, text]);
        const keys = listKeys(harness, pattern);
        const members = run(harness, ['SSCAN', key, '0', 'MATCH', pattern]);
        run(harness, ['DEL', key]);
        expect(keys.includes(key)).to.equal(matches(`{t}${pattern}`, key));
        expect(members.includes('*1')).to.equal(pattern === '*' || matches(pattern, text));
      }),
      { numRuns: randomRuns(20_000) },
    );
  });
});
