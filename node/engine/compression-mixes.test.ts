import { hash } from 'node:crypto';
import { expect } from 'chai';
import { describe, it } from 'mocha';
import {
  compactWhole,
  compressWhole,
  expectNoLeak,
  type Harness,
  makeHarness,
  run,
} from './testing/engine-harness.ts';

const noiseOf = (index: number): string =>
  hash('shake128', `${index}`, { outputEncoding: 'buffer', outputLength: 1_000 }).toString(
    'latin1',
  );

/** Each command stores about 1 KB. All keys of a kind are in one cell, like those of a numbered database. */
const kinds = {
  hashes: (index: number) => ['HSET', `{a}${index}`, 'field', noiseOf(index)],
  noise: (index: number) => ['SET', `{b}${index}`, noiseOf(index)],
  json: (index: number) => [
    'SET',
    `{c}${index}`,
    ''.padEnd(1_000, `{"id":${index % 9},"on":true}`),
  ],
  html: (index: number) => ['SET', `{d}${index}`, ''.padEnd(1_000, `<LI>ROW ${index % 9}</LI>`)],
};
type Mix = Partial<Record<keyof typeof kinds, number>>;

function makeCompressing(): Harness {
  const harness = makeHarness({ budgetBytes: 24 * 2 ** 20 });
  harness.engine.setCompression(true);
  return harness;
}

/** Writes one kind after the other, and calls `pause` after each 100 keys. */
function writeMix(harness: Harness, mix: Mix, pause: () => void): void {
  for (const [kind, count] of Object.entries(mix)) {
    for (let index = 1; index <= count; index++) {
      const reply = run(harness, kinds[kind as keyof Mix](index));
      expect(reply, `${kind} ${index}`).to.match(/^[+:]/);
      if (index % 100 === 0) pause();
    }
  }
}

describe('compression of mixed data', function () {
  this.timeout(60_000);

  for (const before of [{}, { hashes: 3_000 }, { noise: 3_000 }]) {
    it(`learns from the values of one cell after ${JSON.stringify(before)}`, () => {
      const harness = makeCompressing();
      writeMix(harness, { ...before, json: 3_000 }, () => compressWhole(harness));
      expect(harness.engine.compressionStatistics().values).to.be.above(2_500);
      expectNoLeak(harness);
    });
  }

  for (const mix of [
    { hashes: 16_000, json: 10_000 },
    { noise: 18_300, json: 5_000 },
    { json: 8_000, noise: 17_500, html: 8_000 },
  ]) {
    it(`has room for a load of ${JSON.stringify(mix)}`, () => {
      const harness = makeCompressing();
      writeMix(harness, mix, () => {
        while (harness.engine.awaitsCompression({ keptBytes: 0, stepShare: 1 / 256 })) {
          compressWhole(harness);
          compactWhole(harness);
        }
      });
      expectNoLeak(harness);
    });
  }
});
