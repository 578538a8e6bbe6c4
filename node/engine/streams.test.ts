import { seededRandom } from '@r-db/proto/seeded-random.ts';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import {
  compactWhole,
  expectNoLeak,
  type Harness,
  makeHarness,
  run,
} from './testing/engine-harness.ts';
import { narrowModule } from './testing/variants.ts';

interface Entry {
  readonly ms: number;
  readonly value: string;
}

const bulk = (text: string): string => `$${text.length}\r\n${text}\r\n`;
const shown = (entries: readonly Entry[]): string =>
  `*${entries.length}\r\n${entries
    .map(({ ms, value }) => `*2\r\n${bulk(`${ms}-0`)}*2\r\n$1\r\nf\r\n${bulk(value)}`)
    .join('')}`;

/** Changes a stream with many segments, and compares it with an array. */
function changeLongStream(harness: Harness, seed: number): void {
  const random = seededRandom(seed);
  const upTo = (most: number): number => Math.floor(random() * most);
  let entries: Entry[] = [];
  let ms = 1;
  const add = (...options: string[]): void => {
    const value = 'x'.repeat(upTo(10) === 0 ? upTo(6000) : upTo(60));
    ms += 1 + upTo(3);
    entries.push({ ms, value });
    const reply = run(harness, ['XADD', 's', ...options, `${ms}-0`, 'f', value]);
    expect(reply).to.equal(bulk(`${ms}-0`));
  };
  for (let step = 0; step < 60; step++) {
    for (let count = upTo(40); count > 0; count--) add();
    const lowest = upTo(ms + 2);
    const length = upTo(entries.length + 2);
    const removed = Array.from({ length: 1 + upTo(60) }, () => upTo(ms + 1));
    const kept = entries.filter((entry) => !removed.includes(entry.ms));
    switch (upTo(12)) {
      case 0:
        add('MAXLEN', String(length));
        entries = length === 0 ? [] : entries.slice(-length);
        break;
      case 1:
        run(harness, ['XTRIM', 's', 'MINID', String(lowest)]);
        entries = entries.filter((entry) => entry.ms >= lowest);
        break;
      default:
        expect(run(harness, ['XDEL', 's', ...removed.map(String)])).to.equal(
          `:${entries.length - kept.length}\r\n`,
        );
        entries = kept;
    }
    const [from, to] = [upTo(ms + 2), upTo(ms + 2)];
    const range = entries.filter((entry) => entry.ms >= from && entry.ms <= to);
    expect(run(harness, ['XLEN', 's'])).to.equal(`:${entries.length}\r\n`);
    expect(run(harness, ['XRANGE', 's', `${from}`, `${to}`])).to.equal(shown(range));
    const backward = ['XREVRANGE', 's', `${to}`, `${from}`, 'COUNT', '150'];
    expect(run(harness, backward)).to.equal(shown([...range].reverse().slice(0, 150)));
  }
  expect(run(harness, ['XRANGE', 's', '-', '+'])).to.equal(shown(entries));
  run(harness, ['DEL', 's']);
}

const lengthOf = (harness: Harness): number => Number(run(harness, ['XLEN', 's']).slice(1));

describe('streams', () => {
  const compareWithArrays = (module?: WebAssembly.Module): void => {
    const harness = makeHarness({}, module);
    for (let seed = 1; seed <= 3; seed++) {
      changeLongStream(harness, seed);
      compactWhole(harness);
    }
    expectNoLeak(harness);
  };

  it('have the entries of an array that changes in the same way', () => {
    compareWithArrays();
  }).timeout(600_000);

  it('do the same if no value is in its record', async () => {
    compareWithArrays(await narrowModule());
  }).timeout(600_000);

  it('make IDs from the time, which never decrease', () => {
    const harness = makeHarness();
    const add = (nowMs: number, id = '*'): string =>
      run(harness, ['XADD', 's', id, 'f', '1'], nowMs).split('\r\n')[1] ?? '';
    expect(add(1_000_000)).to.equal('1000000-0');
    expect(add(1_000_000)).to.equal('1000000-1');
    expect(add(999_999)).to.equal('1000000-2');
    expect(add(999_999, '1000000-*')).to.equal('1000000-3');
    expect(add(1_000_005)).to.equal('1000005-0');
    run(harness, ['XDEL', 's', '1000005-0']);
    expect(add(1_000_005)).to.equal('1000005-1');
    run(harness, ['XSETID', 's', '1000005-18446744073709551615']);
    expect(add(1_000_005)).to.equal('1000006-0');
    expect(run(harness, ['XADD', 'other', 'NOMKSTREAM', '*', 'f', '1'])).to.equal('$-1\r\n');
    expect(run(harness, ['OBJECT', 'ENCODING', 's'])).to.equal('$6\r\nstream\r\n');
  });

  it('accept only last IDs that are possible', () => {
    const harness = makeHarness();
    const set = (...words: string[]): string => run(harness, ['XSETID', 's', ...words]);
    expect(set('5-5')).to.equal('-ERR no such key\r\n');
    run(harness, ['XADD', 's', '5-5', 'f', '1']);
    expect(set('5-4')).to.match(/^-ERR The ID .* is smaller than the target stream top item/);
    expect(set('6-0', 'ENTRIESADDED', '0')).to.match(/^-ERR The entries_added .* stream length/);
    expect(set('6-0', 'ENTRIESADDED', '-1')).to.equal('-ERR entries_added must be positive\r\n');
    expect(set('6-0', 'MAXDELETEDID', '7')).to.match(/^-ERR .* than the provided max_deleted/);
    expect(set('6-0', 'ENTRIESADDED', '9', 'MAXDELETEDID', '5')).to.equal('+OK\r\n');
    expect(run(harness, ['XADD', 's', '5-9', 'f', '1'])).to.match(/^-ERR The ID .* smaller than/);
    run(harness, ['XDEL', 's', '5-5']);
    expect(set('5-4')).to.match(/^-ERR .* smaller than current max_deleted_entry_id/);
    expect(set('5-6')).to.equal('+OK\r\n');
  });

  it('are trimmed in whole segments if the length is approximate', () => {
    const harness = makeHarness();
    const segment = engineLimits.streamSegmentEntriesMax;
    for (let count = 0; count < 5 * segment; count++) run(harness, ['XADD', 's', '*', 'f', '1']);
    const trim = (...words: string[]): number =>
      Number(run(harness, ['XTRIM', 's', ...words]).slice(1));
    expect(trim('MAXLEN', '~', String(4 * segment + 1))).to.equal(0);
    expect(trim('MAXLEN', '~', String(2 * segment + 1), 'LIMIT', String(segment))).to.equal(
      segment,
    );
    expect(trim('MAXLEN', '~', String(2 * segment + 1))).to.equal(segment);
    expect(trim('MAXLEN', String(2 * segment + 1))).to.equal(segment - 1);
    run(harness, ['XADD', 's', 'MAXLEN', '~', String(segment), '*', 'f', '1']);
    expect(lengthOf(harness)).to.equal(segment + 1);
  });

  it('keep 10,000 long entries, as BullMQ does with the results of its jobs', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    const value = 'x'.repeat(5_000);
    for (let id = 1; id <= 11_000; id++) {
      const reply = run(harness, ['XADD', 's', 'MAXLEN', '~', '10000', `${id}-0`, 'f', value]);
      expect(reply).to.equal(bulk(`${id}-0`));
    }
    expect(lengthOf(harness)).to.be.within(10_000, 10_015);
  }).timeout(30_000);

  for (const bytes of [5_000, 90_000, 300_000]) {
    it(`find each entry of ${bytes} bytes in a long stream`, () => {
      const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
      const send = (line: string): string => run(harness, line.split(' '));
      const entries = (...ids: number[]): string =>
        shown(ids.map((ms) => ({ ms, value: `${ms}`.padEnd(bytes, 'x') })));
      for (let ms = 1; ms <= 80; ms++) send(`XADD s ${ms}-0 f ${`${ms}`.padEnd(bytes, 'x')}`);
      send('XGROUP CREATE s g 0');
      expect(send('XCLAIM s g ann 0 74 75 76 FORCE')).to.equal(entries(74, 75, 76));
      expect(send('XDEL s 80 71 72 78')).to.equal(':4\r\n');
      expect(send('XACKDEL s g IDS 1 75')).to.equal('*1\r\n:1\r\n');
      send('XTRIM s MINID 70');
      expect(send('XRANGE s - +')).to.equal(entries(70, 73, 74, 76, 77, 79));
      send('DEL s');
      expectNoLeak(harness);
    });
  }

  it('stay below 4 GiB, because the longest entries share no segment with long ones', () => {
    const harness = makeHarness();
    const { streamExactSegmentsMax, streamSegmentBytesMax } = engineLimits;
    const first = new Array<number>(streamExactSegmentsMax).fill(streamSegmentBytesMax);
    for (const bytes of [...first, 250_000, 900_000]) {
      run(harness, ['XADD', 's', '*', 'f', 'x'.repeat(bytes)]);
    }
    const [, segments] =
      /radix-tree-keys\r\n:(\d+)/.exec(run(harness, ['XINFO', 'STREAM', 's'])) ?? [];
    expect(Number(segments)).to.equal(streamExactSegmentsMax + 2);
  });

  it('have limits, whose errors name the way out', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    const { collectionBytesMax, streamSegmentsMax, streamSegmentBytesMax } = engineLimits;
    const add = (value: string, ...options: string[]): string =>
      run(harness, ['XADD', 's', ...options, '*', 'f', value]);
    expect(add('x'.repeat(collectionBytesMax))).to.match(
      /^-ERR an entry of a stream may have at most/,
    );
    const { streamSegmentEntriesMin, streamExactSegmentsMax } = engineLimits;
    const entries = streamSegmentsMax * streamSegmentEntriesMin + streamExactSegmentsMax;
    const value = 'x'.repeat(streamSegmentBytesMax / streamSegmentEntriesMin);
    for (let count = 0; count < entries; count++) {
      add(count < streamExactSegmentsMax ? 'x'.repeat(streamSegmentBytesMax) : value);
    }
    expect(lengthOf(harness)).to.equal(entries);
    expect(add(value)).to.match(/^-ERR the stream is full.* 16 MiB.* trim it with MAXLEN/);
    expect(run(harness, ['DUMP', 's'])).to.match(/^-ERR .* XRANGE/);
    expect(add(value, 'MAXLEN', '~', '64001')).to.match(/^\$/);
    expect(lengthOf(harness)).to.equal(64_001);
    expect(run(harness, ['XTRIM', 's', 'MAXLEN', '0'])).to.equal(':64001\r\n');
    run(harness, ['DEL', 's']);
    expectNoLeak(harness);
  });

  for (const bytes of [1_050, 1_400, 2_100, 3_000]) {
    it(`hold 15 MiB in entries of ${bytes} bytes, also after DUMP and RESTORE`, () => {
      const harness = makeHarness({
        reservedBytes: 256 << 20,
        budgetBytes: 200 << 20,
        valueBytesMax: 64 << 20,
      });
      const count = Math.ceil((15 << 20) / bytes);
      const value = 'x'.repeat(bytes);
      for (let id = 1; id <= count; id++) run(harness, ['XADD', 's', `${id}-0`, 'f', value]);
      expect(lengthOf(harness)).to.equal(count);
      expect(run(harness, ['XDEL', 's', `${count - 1}-0`, `${count - 2}-0`])).to.equal(':2\r\n');
      const last = run(harness, ['XREVRANGE', 's', '+', '-', 'COUNT', '5']);
      expect(last).to.include(`${count - 3}-0`);
      const dump = run(harness, ['DUMP', 's']);
      const payload = dump.slice(dump.indexOf('\n') + 1, -2);
      expect(run(harness, ['RESTORE', 's', '0', payload, 'REPLACE'])).to.equal('+OK\r\n');
      expect(run(harness, ['XREVRANGE', 's', '+', '-', 'COUNT', '5'])).to.equal(last);
    }).timeout(30_000);
  }

  it('that are full can be copied, also if their first entries are gone', () => {
    const harness = makeHarness({ reservedBytes: 256 << 20, budgetBytes: 200 << 20 });
    const value = 'x'.repeat(400);
    const add = (key: string, id: number): boolean =>
      run(harness, ['XADD', key, `${id}-0`, 'f', value]).startsWith('$');
    const removed = 2_000;
    let end = 1;
    for (; add('s', end); end++) {
      if (end === 2 * removed) run(harness, ['XTRIM', 's', 'MAXLEN', `${removed}`]);
    }
    for (let id = removed + 1; id < end; id++) expect(add('copy', id), `${id}`).to.equal(true);
  }).timeout(30_000);

  it('return a part of many entries, or need a COUNT', () => {
    const harness = makeHarness();
    const fields = Array.from({ length: 8000 }, () => '1');
    for (let count = 0; count < 10; count++) run(harness, ['XADD', 's', `${count}-1`, ...fields]);
    expect(run(harness, ['XRANGE', 's', '-', '+'])).to.match(/^-ERR .* use a smaller COUNT/);
    expect(run(harness, ['XRANGE', 's', '-', '+', 'COUNT', '8'])).to.match(/^\*8\r\n/);
    // XREAD returns a part, and the client continues behind it.
    const read = (id: string): string => run(harness, ['XREAD', 'STREAMS', 's', id]);
    expect(read('0')).to.match(/^\*1\r\n\*2\r\n\$1\r\ns\r\n\*9\r\n/);
    expect(read('8-1')).to.match(/^\*1\r\n\*2\r\n\$1\r\ns\r\n\*1\r\n/);
  });
});

const words = (reply: string): string[] =>
  reply.split('\r\n').filter((line) => !/^[*$]/.test(line));

describe('consumer groups', () => {
  it('know what their consumers have read and acknowledged', () => {
    const harness = makeHarness();
    const send = (line: string, nowMs = 1_000_000): string[] =>
      words(run(harness, line.split(' '), nowMs));
    for (const id of ['1-0', '2-0', '3-0']) send(`XADD s ${id} f 1`);
    send('XGROUP CREATE s g 0');
    send('XREADGROUP GROUP g ann COUNT 2 STREAMS s >');
    expect(send('XINFO GROUPS s')).to.include.members([':2', ':1', '2-0']);
    expect(send('XPENDING s g - + 9', 1_000_500)).to.deep.equal([
      ...['1-0', 'ann', ':500', ':1'],
      ...['2-0', 'ann', ':500', ':1'],
      '',
    ]);
    expect(send('XACK s g 1-0 1-0 9-9')).to.deep.equal([':1', '']);
    expect(send('XCLAIM s g bob 1000 2-0', 1_000_500)).to.deep.equal(['']);
    expect(send('XAUTOCLAIM s g bob 500 0 JUSTID', 1_000_500)).to.deep.equal(['0-0', '2-0', '']);
    expect(send('XINFO CONSUMERS s g', 1_000_600)).to.deep.equal([
      ...['name', 'ann', 'pending', ':0', 'idle', ':600', 'inactive', ':600'],
      ...['name', 'bob', 'pending', ':1', 'idle', ':100', 'inactive', ':100', ''],
    ]);
    expect(send('XGROUP DELCONSUMER s g bob')).to.deep.equal([':1', '']);
    expect(send('XGROUP CREATECONSUMER s g zoe')).to.deep.equal([':1', '']);
    expect(send('XGROUP CREATECONSUMER s g zoe')).to.deep.equal([':0', '']);
    send('XDEL s 3-0');
    expect(send('XREADGROUP GROUP g eve STREAMS s >')).to.deep.equal(['']);
    expect(send('XINFO CONSUMERS s g')).to.include('eve');
  });

  it('deliver each entry once, also many of them', () => {
    const harness = makeHarness();
    for (let ms = 1; ms <= 1000; ms++) run(harness, ['XADD', 's', `${ms}-0`, 'f', '1']);
    run(harness, ['XGROUP', 'CREATE', 's', 'g', '0']);
    const found: string[] = [];
    for (let turn = 0; turn < 12; turn++) {
      const reply = run(harness, [
        'XREADGROUP',
        'GROUP',
        'g',
        `c${turn % 3}`,
        'COUNT',
        '99',
        'STREAMS',
        's',
        '>',
      ]);
      const ids = words(reply).filter((word) => /^\d+-0$/.test(word));
      found.push(...ids);
      if (turn % 2 === 0 && ids.length > 0) {
        expect(run(harness, ['XACK', 's', 'g', ...ids])).to.equal(`:${ids.length}\r\n`);
      }
    }
    expect(found).to.deep.equal(Array.from({ length: 1000 }, (_, index) => `${index + 1}-0`));
    expect(run(harness, ['XPENDING', 's', 'g'])).to.match(/^\*4\r\n:495\r\n/);
    run(harness, ['XDEL', 's', '150-0']);
    const claimed = run(harness, [
      'XAUTOCLAIM',
      's',
      'g',
      'c9',
      '0',
      '0',
      'COUNT',
      '600',
      'JUSTID',
    ]);
    expect(words(claimed).slice(0, 2)).to.deep.equal(['0-0', '100-0']);
    expect(words(claimed).at(-2)).to.equal('150-0');
    run(harness, ['DEL', 's']);
    expectNoLeak(harness);
  });

  it('stay unchanged if a repeated key of XREADGROUP needs more room than was measured', () => {
    const own = makeHarness();
    const values = ['v', 'v'.repeat(2_000), 'v', 'v'.repeat(1_000_000)];
    for (const value of values) run(own, ['XADD', 'x', '*', 'f', value]);
    run(own, ['XGROUP', 'CREATE', 'x', 'g', '0']);
    const readTwice = () => run(own, 'XREADGROUP GROUP g c COUNT 1 STREAMS x x > >'.split(' '));
    expect(readTwice()).to.include(values[1]);
    expect(readTwice()).to.match(/^-ERR .* name each stream once/);
    expect(run(own, ['XPENDING', 'x', 'g'])).to.match(/^\*4\r\n:2\r\n/);
  });

  it('can be read twice by one XREADGROUP', () => {
    const harness = makeHarness({ shards: 1 });
    const ask = (line: string) => run(harness, line.split(' '));
    const entry = '*2\r\n$3\r\n5-1\r\n*2\r\n$1\r\na\r\n$1\r\n1\r\n';
    const stream = `*2\r\n$1\r\ns\r\n*1\r\n${entry}`;
    ask('XGROUP CREATE s g 0 MKSTREAM');
    ask('XADD s 5-1 a 1');
    const many = (id: string) => Array.from({ length: 12 }, () => id).join(' ');
    // The first key receives the new entry, and the others have none.
    expect(ask(`XREADGROUP GROUP g c STREAMS ${many('s')} ${many('>')}`)).to.equal(
      `*1\r\n${stream}`,
    );
    // The new entries of the first key are those that the consumer must acknowledge at the second one.
    for (let count = 0; count < 5000; count++) ask(`XADD s 6-* b ${count}`);
    const twice = ask('XREADGROUP GROUP g d STREAMS s s > 0');
    expect(twice.slice(0, 4)).to.equal('*2\r\n');
    expect(twice.split('*2\r\n$1\r\ns\r\n*5000\r\n').length).to.equal(3);
    expectNoLeak(harness);
  });

  it('can be changed in transactions', () => {
    const harness = makeHarness();
    run(harness, ['MULTI']);
    expect(run(harness, ['XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM'])).to.equal('+QUEUED\r\n');
    run(harness, ['XADD', 's', '1-0', 'f', '1']);
    run(harness, ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>']);
    run(harness, ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>']);
    expect(run(harness, ['EXEC'])).to.match(
      /^\*4\r\n\+OK\r\n\$3\r\n1-0\r\n\*1\r\n[\s\S]*\*-1\r\n$/,
    );
    run(harness, ['MULTI']);
    expect(run(harness, ['XGROUP', 'HELP'])).to.match(/^-ERR Command not allowed inside/);
  });
});
