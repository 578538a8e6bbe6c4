import { expect } from 'chai';
import { before, describe, it } from 'mocha';
import { threadMicroseconds } from '../scripts/processor-time.ts';
import {
  expectNoLeak,
  frame,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';
import { listOf, parseReply } from './testing/parse-reply.ts';

const count = 4000;
const refused = /^-(EXECABORT .*)?ERR thousands of elements of the key have similar hashes/;
const numbers = (length: number, first = 0): string[] =>
  Array.from({ length }, (_, index) => `${first + index}`);
const fieldsOf = (names: readonly string[]) => ['FIELDS', `${names.length}`, ...names];
const scored = (names: readonly string[], score: number) =>
  names.flatMap((name, index) => [`${score + index}`, name]);

/** Returns the names with which a copy of a large set begins. */
function findNeighbours(): string[] {
  const harness = makeHarness();
  for (let first = 0; first < 256_000; first += 8000) {
    run(harness, ['SADD', 'all', ...numbers(8000, 100_000 + first)]);
  }
  return listOf(parseReply(run(harness, ['SMEMBERS', 'all']))).slice(0, count);
}

function makeFilled(names: readonly string[]): Harness {
  const harness = makeHarness();
  run(harness, ['SADD', '{t}s', ...names]);
  run(harness, ['HSET', '{t}h', ...names.flatMap((name) => [name, '1'])]);
  run(harness, ['ZADD', '{t}z', ...scored(names, 0)]);
  return harness;
}

describe('a collection whose elements have similar hashes', () => {
  let crowded: string[];
  before(() => {
    crowded = findNeighbours();
  });

  for (const [name, wordsOf] of Object.entries<(names: readonly string[]) => string[]>({
    SMISMEMBER: (names) => ['{t}s', ...names, 'absent'],
    HMGET: (names) => ['{t}h', ...names, 'absent'],
    ZMSCORE: (names) => ['{t}z', ...names, 'absent'],
    HTTL: (names) => ['{t}h', ...fieldsOf([...names, 'absent'])],
    HGETDEL: (names) => ['{t}h', ...fieldsOf(names.slice(1))],
    ZADD: (names) => ['{t}z', 'CH', ...scored(names, 1e6)],
    ZREM: (names) => ['{t}z', ...names.slice(1).reverse()],
  })) {
    it(`needs about the usual time for ${name}`, () => {
      const measure = (names: readonly string[]) => {
        const harness = makeFilled(names);
        const bytes = frame(name, ...wordsOf(names));
        const start = threadMicroseconds();
        const { text } = runBytes(harness, bytes);
        return { text, microseconds: threadMicroseconds() - start };
      };
      // A search for each argument takes over ten times as long. Other programs can disturb a measurement.
      let ratio = Number.POSITIVE_INFINITY;
      for (let left = 5; left > 0 && ratio > 4; left--) {
        const [slow, usual] = [measure(crowded), measure(numbers(count, 100_000))];
        expect(slow.text).to.equal(usual.text);
        ratio = slow.microseconds / usual.microseconds;
      }
      expect(ratio).to.be.at.most(4);
    });
  }

  it('keeps the scores of a sorted set that commands add, change and remove', () => {
    const harness = makeHarness();
    const odd = crowded.filter((_, index) => index % 2 === 1);
    run(harness, ['ZADD', 'z', ...scored(odd, 0.5)]);
    expect(run(harness, ['ZADD', 'z', ...scored(crowded, 1e6)])).to.equal(`:${count / 2}\r\n`);
    expect(run(harness, ['ZREM', 'z', ...odd])).to.equal(`:${count / 2}\r\n`);
    const scores = crowded.map((_, index) => (index % 2 === 1 ? null : `${1e6 + index}`));
    expect(parseReply(run(harness, ['ZMSCORE', 'z', ...crowded]))).to.deep.equal(scores);
    expect(run(harness, ['ZCARD', 'z'])).to.equal(`:${count / 2}\r\n`);
    expectNoLeak(harness);
  });

  it('returns the expiries of any number of fields, which restores and copies need', () => {
    const harness = makeFilled(crowded);
    const last = crowded.at(-1) ?? '';
    run(harness, ['HPEXPIREAT', '{t}h', '2000000', ...fieldsOf([last])]);
    const reply = run(harness, ['HPEXPIRETIME', '{t}h', ...fieldsOf([...crowded, 'absent', last])]);
    expect(reply).to.equal(
      `*${count + 2}\r\n${':-1\r\n'.repeat(count - 1)}:2000000\r\n:-2\r\n:2000000\r\n`,
    );
    expectNoLeak(harness);
  });

  it('refuses too many single searches, changes nothing, and accepts fewer', () => {
    const harness = makeFilled(crowded);
    const [first = '', last = ''] = [crowded[0], crowded.at(-1)];
    const repeated = (times: number) => fieldsOf([first, ...Array(times).fill(last)]);
    for (const words of [['HPERSIST'], ['HEXPIRE', '100', 'NX'], ['HGETEX', 'PERSIST']]) {
      const command = [words[0] ?? '', '{t}h', ...words.slice(1)];
      expect(run(harness, [...command, ...repeated(8000)]), words[0]).to.match(refused);
      expect(run(harness, ['HTTL', '{t}h', ...repeated(0)])).to.equal('*1\r\n:-1\r\n');
    }
    expect(run(harness, ['HPERSIST', '{t}h', ...repeated(499)])).to.match(/^\*500\r/);

    run(harness, ['RPUSH', '{t}l', ...Array(2000).fill('h')]);
    const pattern = `{t}*->${last}`;
    for (const options of [
      ['BY', 'nosort', 'GET', pattern],
      ['BY', 'nosort', 'GET', pattern, 'STORE', '{t}result'],
      ['BY', pattern, 'ALPHA'],
    ]) {
      expect(run(harness, ['SORT', '{t}l', ...options])).to.match(refused);
    }
    expectNoLeak(harness);
  });

  it('refuses an intersection that would search it for too long', () => {
    const harness = makeFilled(crowded);
    run(harness, ['SADD', '{t}few', ...crowded.slice(-100)]);
    for (const name of ['SINTERCARD', 'ZINTERCARD']) {
      const intersect = (times: number) =>
        run(harness, [name, `${times + 1}`, '{t}few', ...Array(times).fill('{t}s')]);
      expect(intersect(1), name).to.equal(':100\r\n');
      expect(intersect(15), name).to.match(refused);
    }
    expectNoLeak(harness);
  });
});
