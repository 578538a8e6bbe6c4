import { hash } from 'node:crypto';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import {
  compactWhole,
  compressWhole,
  contents,
  expectNoLeak,
  type Harness,
  makeHarness,
  run,
} from './testing/engine-harness.ts';
import { poisonModule } from './testing/variants.ts';

const nowMs = 1_000_000;
const words = 'amber basket candle desk engine folder garden hammer island jacket'.split(' ');

/** JSON with the same structure in each value, of about 150 bytes. */
function jsonOf(index: number): string {
  const word = words[(index * 7) % words.length];
  return JSON.stringify({
    id: (index * 7919) % 1_000_003,
    title: `${word} ${words[index % words.length]}`,
    email: `${word}.${index % 991}@example.com`,
    active: index % 3 === 0,
    price: { amount: (index * 31) % 9_973, currency: 'EUR' },
    updatedAt: new Date(1.7e12 + index * 1_234_567).toISOString(),
  });
}

function fill(harness: Harness, from: number, to: number, textOf: (index: number) => string): void {
  for (let index = from; index < to; index++) {
    expect(run(harness, ['SET', `key:${index}`, textOf(index)])).to.equal('+OK\r\n');
  }
}

function expectValues(
  harness: Harness,
  from: number,
  to: number,
  textOf: (index: number) => string,
): void {
  for (let index = from; index < to; index++) {
    const value = textOf(index);
    expect(run(harness, ['GET', `key:${index}`])).to.equal(`$${value.length}\r\n${value}\r\n`);
  }
}

describe('compression', function () {
  this.timeout(60_000);

  it('stores JSON in less than a third of its length, and returns it unchanged', () => {
    const harness = makeHarness();
    const { engine } = harness;
    const count = 20_000;
    fill(harness, 0, count, jsonOf);
    const before = engine.memoryStatistics().records;
    const usage = Number(run(harness, ['MEMORY', 'USAGE', 'key:1']).slice(1));
    compressWhole(harness);
    expect(engine.compressionStatistics().values).to.equal(0);

    engine.setCompression(true);
    compressWhole(harness);
    const { values, valueBytes, storedBytes } = engine.compressionStatistics();
    expect(values).to.equal(count);
    expect(storedBytes / valueBytes).to.be.lessThan(0.33);
    expect(engine.memoryStatistics().records / before).to.be.lessThan(0.5);
    expect(Number(run(harness, ['MEMORY', 'USAGE', 'key:1']).slice(1))).to.be.lessThan(usage / 2);
    let stored = 0;
    for (const shard of engine.shardNumbers()) stored += engine.shardStatistics(shard).bytes;
    expect(stored).to.equal(engine.memoryStatistics().records);
    expectValues(harness, 0, count, jsonOf);

    // New values of another kind are compressed with a new dictionary, and the old ones are written again.
    const other = (index: number): string =>
      `<li class="${index % 7}">${jsonOf(index)}</li>`.repeat(8);
    fill(harness, 0, count / 2, other);
    compressWhole(harness);
    expect(engine.compressionStatistics().values).to.equal(count);
    expectValues(harness, 0, count / 2, other);
    expectValues(harness, count / 2, count, jsonOf);
    expectNoLeak(harness);
  });

  it('compresses the values that were written during a walk', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    fill(harness, 0, 15_000, jsonOf);
    while (engine.compressionStatistics().values < 10_000) engine.compress();
    fill(harness, 15_000, 20_000, jsonOf);
    compressWhole(harness);
    compressWhole(harness);
    expect(engine.compressionStatistics().values).to.equal(20_000);
  });

  it('compresses new values that only take the memory of old ones, as in a full cache', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    fill(harness, 0, 30_000, jsonOf);
    compressWhole(harness);
    const { records } = engine.memoryStatistics();
    let deleted = 0;
    for (let next = 30_000; next < 37_000; next += 100) {
      fill(harness, next, next + 100, jsonOf);
      while (engine.memoryStatistics().records > records) run(harness, ['DEL', `key:${deleted++}`]);
    }
    compressWhole(harness);
    expect(engine.compressionStatistics().values).to.equal(37_000 - deleted);
  });

  it('continues while a writer takes all memory that becomes free', () => {
    const harness = makeHarness({ budgetBytes: 16 * 2 ** 20 });
    const { engine } = harness;
    engine.setCompression(true);
    const noise = Array.from({ length: 20 }, (_, part) => hash('sha512', `${part}`, 'base64'));
    const value = noise.join('').padEnd(5_000);
    let keys = 0;
    for (let idle = 0; idle < 1_000; idle++) {
      for (; run(harness, ['SET', `${keys}`, value]) === '+OK\r\n'; keys++) idle = 0;
      engine.compress();
      engine.compact();
    }
    expect(engine.compressionStatistics().values).to.be.above(keys * 0.99);
  });

  it('lets a load continue if there is no memory for compressed copies', () => {
    const source = makeHarness({ shards: 1 });
    for (let key = 0; key < 3_000; key++) run(source, ['SET', `{a}${key}`, 'text '.repeat(1_600)]);
    const { engine } = makeHarness({ shards: 1, budgetBytes: 16 * 2 ** 20 });
    engine.publish(0, { role: 'elsewhere' });
    let cursor = 0n;
    do {
      const part = source.engine.takeCut(0, cursor, 2 ** 18);
      expect(engine.installCut(0, part.cut, true)).to.equal('installed');
      cursor = part.cursor;
    } while (cursor !== 0n);
    engine.setCompression(true);
    for (let slices = 0; engine.awaitsCompression({ keptBytes: 0, stepShare: 0 }); slices++) {
      expect(slices).to.be.below(5_000);
      engine.compress();
    }
  });

  it('compresses longer values without a dictionary', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    const page = (index: number): string =>
      Array.from(
        { length: 20 + (index % 60) },
        (_, line) => `<li>${jsonOf(index + line)}</li>`,
      ).join('');
    const count = 1_000;
    fill(harness, 0, count, page);
    compressWhole(harness);
    const { values, valueBytes, storedBytes } = engine.compressionStatistics();
    const short = Array.from({ length: count }, (_, index) => page(index).length <= 16_384);
    expect(values).to.equal(short.filter(Boolean).length);
    expect(storedBytes / valueBytes).to.be.lessThan(0.5);
    expectValues(harness, 0, count, page);
    expect(run(harness, ['STRLEN', 'key:50'])).to.equal(`:${page(50).length}\r\n`);
    expect(run(harness, ['EXPIRE', 'key:50', '100'])).to.equal(':1\r\n');
    expectValues(harness, 50, 51, page);
    expectNoLeak(harness);
  });

  it('packs UUIDs and hexadecimal digits into half of their length', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    const digest = (index: number): string => hash('sha256', `${index}`);
    const uuid = (index: number): string =>
      digest(index).replace(/^(.{8})(.{4})(.{4})(.{4})(.{12}).*/, '$1-$2-$3-$4-$5');
    const forms = [
      digest,
      uuid,
      (index: number) => uuid(index).toUpperCase(),
      // These have the length of a UUID, and an odd length.
      (index: number) => digest(index).slice(0, 36),
      (index: number) => digest(index).slice(0, 41).toUpperCase(),
      (index: number) => Array.from({ length: 8 }, (_, part) => digest(8 * index + part)).join(''),
    ];
    const textOf = (index: number): string => forms[index % forms.length]?.(index) ?? '';
    const count = 24_000;
    fill(harness, 0, count, textOf);
    compressWhole(harness);
    const { values, valueBytes, storedBytes } = engine.compressionStatistics();
    expect(values).to.equal(count);
    expect(storedBytes / valueBytes).to.be.at.most(0.5);
    expectValues(harness, 0, count, textOf);
    expectNoLeak(harness);
  });

  it('uses a dictionary for digits that repeat, also if they were packed before', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    const textOf = (index: number): string => `${index}`.padStart(200, '0');
    const share = (): number => {
      compressWhole(harness);
      const { valueBytes, storedBytes } = engine.compressionStatistics();
      return storedBytes / valueBytes;
    };
    // This is too little for a dictionary.
    fill(harness, 0, 4_000, textOf);
    expect(share()).to.equal(0.5);
    fill(harness, 4_000, 16_000, textOf);
    expect(share()).to.be.lessThan(0.15);
    expectValues(harness, 0, 16_000, textOf);
    expectNoLeak(harness);
  });

  it('continues after it was disabled for a while', () => {
    const harness = makeHarness();
    const { engine } = harness;
    const count = 20_000;
    for (const [round, isEnabled] of [true, false, true].entries()) {
      engine.setCompression(isEnabled);
      fill(harness, round * count, (round + 1) * count, jsonOf);
      compressWhole(harness);
    }
    expect(engine.compressionStatistics().values).to.equal(3 * count);
    expectValues(harness, 0, 3 * count, jsonOf);
    expectNoLeak(harness);
  });

  it('keeps values that it would not make smaller', () => {
    const harness = makeHarness();
    const { engine } = harness;
    engine.setCompression(true);
    let state = 1;
    const random = (): string => {
      const bytes = Buffer.alloc(200);
      for (let at = 0; at < 200; at += 4) {
        state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
        bytes.writeUInt32LE(Math.imul(state ^ (state >>> 15), 0x2c1b_3c6d) >>> 0, at);
      }
      return bytes.toString('latin1');
    };
    fill(harness, 0, 15_000, random);
    compressWhole(harness);
    expect(engine.compressionStatistics().values).to.equal(0);
    expect(engine.memoryStatistics().buffers).to.be.lessThan(100_000);
    expectNoLeak(harness);
  });

  it('lets compressed values be replaced by values of the same length while memory is full', () => {
    const harness = makeHarness({ budgetBytes: 12 << 20 });
    const { engine } = harness;
    engine.setCompression(true);
    fill(harness, 0, 20_000, jsonOf);
    compressWhole(harness);
    for (const bytes of [5_000, 20]) {
      let index = 0;
      while (run(harness, ['SET', `${bytes}:${index}`, 'x'.repeat(bytes)]) === '+OK\r\n') index++;
    }
    const changed = (index: number): string => jsonOf(index).replaceAll('1', '2');
    for (let from = 0; from < 20_000; from += 1_000) {
      fill(harness, from, from + 1_000, changed);
      compressWhole(harness);
      compactWhole(harness);
    }
    expectValues(harness, 0, 20_000, changed);
    expectNoLeak(harness);
  });

  it('keeps memory for clients if compressed values are replaced by values that stay long', () => {
    const harness = makeHarness({ budgetBytes: 12 << 20 });
    harness.engine.setCompression(true);
    fill(harness, 0, 20_000, jsonOf);
    compressWhole(harness);
    compactWhole(harness);
    const set = (key: string, value: string) => run(harness, ['SET', key, value]);
    for (let index = 0; set(`${index}`, 'x'.repeat(5_000)) === '+OK\r\n';) index++;
    let replaced = 0;
    while (set(`key:${replaced}`, jsonOf(replaced)) === '+OK\r\n') replaced++;
    expect(replaced).to.be.within(1_000, 19_000);
    expect(harness.engine.allocateBuffer(128 << 10)).not.to.equal(0);
    expect(set('0', 'y'.repeat(5_000))).to.equal('+OK\r\n');
    expect(set(`key:${replaced}`, 'short')).to.equal('+OK\r\n');
  });

  it('returns any value unchanged, with any dictionary', async () => {
    const module = await poisonModule();
    const value = fc.oneof(
      fc.string({ maxLength: 300 }),
      fc.stringMatching(/^([0-9a-f]{1,80}|[0-9A-F]{1,80}|[/-:@-G`-g-]{36})$/),
      // UUIDs, of which some have a wrong character.
      fc
        .tuple(fc.uuid(), fc.nat(70), fc.constantFrom(...'-/:@AFG`fg'))
        .map(([uuid, at, other]) => uuid.replace(new RegExp(`(?<=^.{${at}}).`), other)),
      fc.uint8Array({ maxLength: 2_100 }).map((bytes) => Buffer.from(bytes).toString('latin1')),
      fc
        .tuple(fc.string({ maxLength: 20 }), fc.nat(120))
        .map(([part, times]) => part.repeat(times)),
      fc
        .tuple(fc.string({ maxLength: 20 }), fc.nat(900))
        .map(([part, times]) => part.repeat(times)),
    );
    const rounds = fc.array(fc.dictionary(fc.constantFrom(...words), value), { maxLength: 6 });
    await fc.assert(
      fc.property(rounds, (some) => {
        const harness = makeHarness({ reservedBytes: 24 << 20, budgetBytes: 16 << 20 }, module);
        harness.engine.setCompression(true);
        const model = new Map<string, string>();
        for (const changes of some) {
          for (const [key, text] of Object.entries(changes)) {
            const bytes = Buffer.from(text, 'latin1').toString('latin1');
            model.set(key, bytes);
            run(harness, ['SET', key, bytes]);
          }
          const before = contents(harness, nowMs);
          compressWhole(harness);
          expect(contents(harness, nowMs)).to.deep.equal(before);
          for (const [key, text] of model) {
            expect(run(harness, ['GET', key])).to.equal(`$${text.length}\r\n${text}\r\n`);
          }
        }
        expectNoLeak(harness);
      }),
      { numRuns: 60 },
    );
  });
});
