/** One short command can take milliseconds. A transaction can't be interrupted, so it must not contain thousands. */
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { messages } from './reply-texts.ts';
import { type Harness, makeHarness, run } from './testing/engine-harness.ts';

function runRepeated(harness: Harness, words: readonly string[], times: number): string {
  run(harness, ['MULTI']);
  for (let left = times; left > 0; left--) run(harness, words);
  return run(harness, ['EXEC']);
}

describe('searches with a pattern in a transaction', () => {
  const name = 'a'.repeat(4100);
  const pattern = `*${'a'.repeat(1400)}b`;
  const searches = [
    ['KEYS', `{t}${pattern}`],
    ['SSCAN', '{t}set', '0', 'MATCH', pattern],
  ];

  for (const search of searches) {
    it(`count the comparisons of ${search[0]}, also if it fails`, () => {
      const harness = makeHarness();
      for (const added of [name, `${name}a`]) {
        run(harness, ['SET', `{t}${added}`, '1']);
        run(harness, ['SADD', '{t}set', added]);
        expect(runRepeated(harness, search, 2)).to.match(/^\*2\r\n/);
        expect(runRepeated(harness, search, 5)).to.match(/^-ERR a transaction may have at most/);
      }
    });
  }

  it('count the plain start of the pattern, too', () => {
    const harness = makeHarness();
    const start = `{t}${'a'.repeat(8000)}`;
    for (let index = 0; index < 100; index++) run(harness, ['SET', `${start}${index}`, '1']);
    const reply = runRepeated(harness, ['KEYS', `${start}x*`], 100);
    expect(reply).to.match(/^-ERR a transaction may have at most/);
  });
});

describe('walks through a large collection in a transaction', () => {
  const refused = /^-ERR a transaction may have at most/;

  function fillCollections(): Harness {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    for (let first = 0; first < 30_000; first += 1000) {
      const names = Array.from({ length: 1000 }, (_, index) => `${first + index}`);
      run(harness, ['SADD', '{t}set', ...names]);
      run(harness, ['RPUSH', '{t}list', ...names]);
      run(harness, ['HSET', '{t}hash', ...names.flatMap((name) => [name, '1'])]);
      run(harness, ['ZADD', '{t}sorted', ...names.flatMap((name) => ['1', name])]);
    }
    run(harness, ['HEXPIRE', '{t}hash', '100', 'FIELDS', '1', '0']);
    for (let index = 0; index < 17; index++) {
      run(harness, ['HSET', '{t}sparse', `${index}`, 'v'.repeat(1e6)]);
    }
    return harness;
  }

  it('count as work, also if the reply is short', () => {
    const harness = fillCollections();
    for (const line of [
      ...['HRANDFIELD {t}hash 1', 'HRANDFIELD {t}hash -1', 'SRANDMEMBER {t}set 300'],
      ...['HRANDFIELD {t}sparse 5', 'HRANDFIELD {t}sparse -200', 'SPOP {t}set 300'],
      ...['DUMP {t}list', 'COPY {t}set {t}copy REPLACE'],
    ]) {
      expect(runRepeated(harness, line.split(' '), 2), line).to.match(/^\*2\r\n/);
      expect(runRepeated(harness, line.split(' '), 60), line).to.match(refused);
    }
  }).timeout(30_000);

  it('are not needed for a few random elements', () => {
    const harness = fillCollections();
    for (const line of ['SRANDMEMBER {t}set 2', 'ZRANDMEMBER {t}sorted -2', 'SPOP {t}set 2']) {
      expect(runRepeated(harness, line.split(' '), 500), line).to.match(/^\*500\r\n\*2\r\n/);
    }
    expect(run(harness, ['SCARD', '{t}set'])).to.equal(':29000\r\n');
  }).timeout(30_000);
});

describe('SORT in a transaction', () => {
  it('counts the comparisons of long elements', () => {
    const harness = makeHarness();
    for (const last of 'abcdefgh') run(harness, ['RPUSH', 'list', 'x'.repeat(500_000) + last]);
    for (const options of ['ALPHA', 'BY {list}absent*']) {
      const words = `SORT_RO list ${options} LIMIT 0 0`.split(' ');
      expect(runRepeated(harness, words, 2)).to.match(/^\*2\r\n\*0/);
      expect(runRepeated(harness, words, 30)).to.match(/^-ERR a transaction may have at most/);
    }
    // Each of these fails, after it has read an element.
    const reply = runRepeated(harness, ['SORT_RO', 'list'], 200);
    expect(reply).to.match(/^-ERR a transaction may have at most/);
  });
});

describe('ZRANGESTORE in a transaction', () => {
  it('counts its members as work', () => {
    const harness = makeHarness();
    const members = Array.from({ length: 4000 }, (_, index) => ['0', `m${index}`]);
    run(harness, ['ZADD', '{t}from', ...members.flat()]);
    const words = ['ZRANGESTORE', '{t}to', '{t}from', '0', '-1'];
    expect(runRepeated(harness, words, 20)).to.match(/^\*20\r\n/);
    expect(runRepeated(harness, words, 50)).to.match(/^-ERR a transaction may have at most/);
  });
});

describe('huge decimal numbers in a transaction', () => {
  it('count as work, also if their command fails', () => {
    const harness = makeHarness();
    run(harness, ['SET', 'infinite', 'inf']);
    for (const line of [
      'INCRBYFLOAT a 9e4932',
      'INCRBYFLOAT infinite 1e4900',
      'HINCRBYFLOAT infinite f 1e4900',
      'INCREX a BYFLOAT 9e4932',
    ]) {
      const reply = runRepeated(harness, line.split(' '), 20);
      expect(reply, line).to.match(/^-ERR a transaction may have at most/);
    }
  });
});

describe('a command that repeats a search for each element or key', () => {
  it('is refused if SORT would read long options for many elements', () => {
    const harness = makeHarness();
    run(harness, ['RPUSH', 'list', ...Array<string>(2_000).fill('1')]);
    const long = `{list}${'a'.repeat(10_000)}`;
    for (const options of [
      ['GET', long],
      ['GET', long.padEnd(2 ** 16, 'a')],
      ['BY', `${long}*`],
      [...Array<string>(1_000).fill('ASC'), 'GET', '#'],
    ]) {
      expect(run(harness, ['SORT_RO', 'list', ...options])).to.match(/^-ERR SORT may/);
    }
    const usual = `{list}${'a'.repeat(1_000)}*`;
    expect(run(harness, ['SORT_RO', 'list', 'BY', usual])).to.match(/^\*2000\r/);
  });

  const readRepeated = (times: number, id: string): string[] => [
    ...'XREADGROUP GROUP g c COUNT 8 STREAMS'.split(' '),
    ...Array<string>(times).fill('x'),
    ...Array<string>(times).fill(id),
  ];

  it('is refused if XREADGROUP would search large groups very often', () => {
    const harness = makeHarness();
    for (let index = 0; index < 90; index++) {
      run(harness, ['XGROUP', 'CREATE', 'x', `${index}`.padStart(10_000, 'a'), '0', 'MKSTREAM']);
    }
    run(harness, ['XGROUP', 'CREATE', 'x', 'g', '0']);
    expect(run(harness, readRepeated(30, '>'))).to.equal('*-1\r\n');
    expect(run(harness, readRepeated(100, '>'))).to.match(/^-ERR the groups of the streams/);
    expect(runRepeated(harness, readRepeated(30, '>'), 20)).to.match(/^-ERR a transaction may/);
  });

  it('changes nothing if the groups become too large during XREADGROUP', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    for (let index = 0; index < 8_000; index++) run(harness, ['XADD', 'x', '*', 'f', 'v']);
    run(harness, ['XGROUP', 'CREATE', 'x', 'g', '0']);
    expect(run(harness, readRepeated(1_000, '>'))).to.match(/^-ERR the groups of the streams/);
    expect(run(harness, ['XPENDING', 'x', 'g'])).to.match(/^\*4\r\n:0\r\n/);
  });

  it('changes nothing if XREADGROUP would copy more long entries than a batch holds', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    run(harness, ['XADD', 'x', '*', 'f', 'v'.repeat(1_000_000)]);
    run(harness, ['XGROUP', 'CREATE', 'x', 'g', '$']);
    expect(run(harness, readRepeated(140, '0'))).to.equal(messages.MANY_PAGES);
    expect(run(harness, ['XINFO', 'CONSUMERS', 'x', 'g'])).to.equal('*0\r\n');
    expect(run(harness, readRepeated(40, '0'))).to.match(/^\*40\r/);
  });
});

describe('descriptions of a stream in a transaction', () => {
  for (const [created, lines] of [
    ['CREATE x NAME 0', ['GROUPS x', 'STREAM x FULL']],
    ['CREATECONSUMER x g NAME', ['CONSUMERS x g', 'STREAM x FULL']],
  ] as const) {
    it(`count each result of XGROUP ${created}`, () => {
      const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
      run(harness, ['XGROUP', 'CREATE', 'x', 'g', '0', 'MKSTREAM']);
      for (let index = 0; index < 1000; index++) {
        run(harness, ['XGROUP', ...created.replace('NAME', `${index}`).split(' ')]);
      }
      for (const line of lines) {
        const words = ['XINFO', ...line.split(' ')];
        expect(runRepeated(harness, words, 2).slice(0, 4), line).to.equal('*2\r\n');
        expect(runRepeated(harness, words, 40).slice(0, 20), line).to.equal('-ERR a transaction m');
      }
    });
  }
});
