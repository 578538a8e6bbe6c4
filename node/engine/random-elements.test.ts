/** Random elements of large collections: a command walks through all of them, or searches for each. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { expectNoLeak, type Harness, makeHarness, run } from './testing/engine-harness.ts';
import { listOf, parseReply } from './testing/parse-reply.ts';

const makeLargeHarness = (): Harness =>
  makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
const elementsOf = (harness: Harness, line: string) =>
  listOf(parseReply(run(harness, line.split(' '))));

describe('random elements of a collection with a few long ones', function () {
  this.timeout(60_000);
  const count = 20;
  const long = 'v'.repeat(1e6);

  function fillHash(harness: Harness): string[] {
    const fields = Array.from({ length: count }, (_, index) => `f${index}`);
    for (const field of fields) run(harness, ['HSET', 'hash', field, long]);
    return fields;
  }

  it('are all of them if a client wants more', () => {
    const harness = makeLargeHarness();
    const fields = fillHash(harness);
    for (const wanted of [count, count + 1, 1024]) {
      expect(elementsOf(harness, `HRANDFIELD hash ${wanted}`)).to.have.members(fields);
    }
    expect(new Set(elementsOf(harness, 'HRANDFIELD hash -1024'))).to.have.all.keys(fields);
    expectNoLeak(harness);
  });

  it('have no expired field', () => {
    const harness = makeLargeHarness();
    const fields = fillHash(harness);
    run(harness, ['HPEXPIRE', 'hash', '1', 'FIELDS', '2', 'f0', 'f1'], 999_000);
    expect(elementsOf(harness, 'HRANDFIELD hash 100')).to.have.members(fields.slice(2));
  });

  it('are as many as a client wants, also if fields can expire', () => {
    const harness = makeLargeHarness();
    fillHash(harness);
    for (let index = 0; index < 3_200; index++) run(harness, ['HSET', 'hash', `s${index}`, 'v']);
    run(harness, ['HEXPIRE', 'hash', '1000', 'FIELDS', '1', 'f0']);
    expect(new Set(elementsOf(harness, 'HRANDFIELD hash 1000')).size).to.equal(1000);
  });

  it('can be any of them', () => {
    const harness = makeLargeHarness();
    const fields = fillHash(harness);
    for (const wanted of [3, 10]) {
      const replies = Array.from({ length: 200 }, () =>
        elementsOf(harness, `HRANDFIELD hash ${wanted}`),
      );
      expect(replies.map((reply) => new Set(reply).size)).to.deep.equal(Array(200).fill(wanted));
      expect(new Set(replies.flat())).to.have.all.keys(fields);
    }
  });

  it('are refused if the reply would be too long', () => {
    const harness = makeLargeHarness();
    for (let index = 0; index < count; index++) {
      run(harness, ['SADD', 'set', `${index}${long}`]);
      run(harness, ['ZADD', 'sorted', '1', `${index}${long}`]);
    }
    for (const line of ['SRANDMEMBER set 500', 'ZRANDMEMBER sorted 500', 'SPOP set 500']) {
      expect(run(harness, line.split(' ')), line).to.match(/^-ERR random elements may be/);
    }
    expect(elementsOf(harness, 'SPOP set 2')).to.have.length(2);
    expect(run(harness, ['SCARD', 'set'])).to.equal(`:${count - 2}\r\n`);
    expectNoLeak(harness);
  });
});
