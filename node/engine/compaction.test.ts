import { keyToSlot } from '@r-db/proto/slots.ts';
import { expect } from 'chai';
import * as fc from 'fast-check';
import { describe, it } from 'mocha';
import { engineLimits } from './limits.ts';
import {
  compactWhole,
  expectNoLeak,
  type Harness,
  makeHarness,
  run,
  runBytes,
} from './testing/engine-harness.ts';
import { poisonModule } from './testing/variants.ts';

const heapBytes = 27 << 20;
const options = { reservedBytes: 64 << 20, budgetBytes: heapBytes, valueBytesMax: 1 << 20 };
const budgetBytes = heapBytes - heapBytes / engineLimits.heapReserveParts;
/**
 * Memory that a full arena can leave unused: one partly filled slab for each size, and sparse slabs
 * that aren't worth compacting.
 */
const marginBytes = (6 << 20) + budgetBytes / 16;

/** Makes a value that contains its key and a number. */
function contentOf(key: string, version: number, bytes: number): Buffer {
  return Buffer.alloc(bytes, `${key}=${version};`);
}

/** An arena, and the data that it should contain. */
class Tenant {
  readonly harness: Harness;
  readonly #emptyBytes: number;
  readonly #live = new Map<string, { version: number; bytes: number }>();
  #version = 0;

  constructor(module?: WebAssembly.Module) {
    this.harness = makeHarness(options, module);
    this.#emptyBytes = this.harness.engine.memoryStatistics().touched;
  }

  set(key: string, bytes: number): boolean {
    const value = contentOf(key, ++this.#version, bytes);
    const operation = { kind: 'set', key: Buffer.from(key), value } as const;
    const [result] = this.harness.engine.batch([operation], 1_000_000, 1);
    if (result?.status === 'ok') this.#live.set(key, { version: this.#version, bytes });
    else expect(result?.status).to.equal('out-of-memory');
    return result?.status === 'ok';
  }

  /** A node calls this ten times a second. */
  compact(): void {
    for (let tick = 0; tick < 10; tick++) while (this.harness.engine.compact());
  }

  /** Writes until a write is refused. This must happen only if memory is really used up. */
  fill(name: string, bytesMin: number, bytesMax: number, random: () => number): void {
    for (let index = 0; ; index++) {
      const bytes = bytesMin + Math.floor(random() * (bytesMax - bytesMin));
      if (this.set(`${name}:${index}`, bytes)) continue;
      const { records, index: tables } = this.harness.engine.memoryStatistics();
      // The arena also contains the command itself while it runs.
      const held = bytes > engineLimits.inputWindowBytes - 1000 ? bytes : 0;
      if (records + tables + bytes + held > budgetBytes - marginBytes) return;
      this.compact();
      expect(this.set(`${name}:${index}`, bytes), `${bytes} bytes beside ${records}`).to.equal(
        true,
      );
    }
  }

  delete(share: number, random: () => number): void {
    for (const key of [...this.#live.keys()]) {
      if (random() < share) this.remove(key);
    }
  }

  remove(key: string): void {
    const isLive = this.#live.delete(key);
    expect(run(this.harness, ['DEL', key])).to.equal(isLive ? ':1\r\n' : ':0\r\n');
  }

  check(): void {
    const { engine } = this.harness;
    expect(engine.memoryStatistics().touched).to.be.at.most(this.#emptyBytes + heapBytes);
    for (const [key, { version, bytes }] of this.#live) {
      const [found] = engine.batch([{ kind: 'get', key: Buffer.from(key) }], 1_000_000, 1);
      const isRight = contentOf(key, version, bytes).equals(found?.value ?? Buffer.alloc(0));
      if (!isRight) expect.fail(`${key} has ${found?.value?.length} bytes, ${bytes} are right`);
    }
  }
}

/** Returns a generator of numbers from 0 to 1 that depend only on the seed (mulberry32). */
function randomOf(seed: number): () => number {
  let state = seed;
  return () => {
    state = (state + 0x6d2b79f5) | 0;
    let word = Math.imul(state ^ (state >>> 15), 1 | state);
    word = (word + Math.imul(word ^ (word >>> 7), 61 | word)) ^ word;
    return ((word ^ (word >>> 14)) >>> 0) / 4_294_967_296;
  };
}

const sizes = fc.constantFrom(
  [200, 400],
  [1000, 8000],
  [1, 30_000],
  [33_000, 34_000],
  [100_000, 100_001],
  [20_000, 400_000],
  [500_000, 1 << 20],
  [1, 1 << 20],
);
const phase = fc.record({ sizes, deleted: fc.constantFrom(0.1, 0.5, 0.9, 1) });

describe('compaction', function () {
  this.timeout(60_000);

  it('damages no value while others are written and deleted', async () => {
    const module = await poisonModule();
    const tenant = new Tenant(module);
    // With this seed, free memory joined at the place where compaction wanted to continue.
    const random = randomOf(9);
    let bytesMax = 0;
    for (let step = 0; step < 1800; step++) {
      if (step % 300 === 0) {
        bytesMax = [50_000, 100_000, 250_000, 1_000_000][Math.floor(random() * 4)] ?? 0;
      }
      const bytes = Math.floor(bytesMax * (random() < 0.5 ? 1 : 0.1 + 0.9 * random()));
      const key = `k${Math.floor(random() * 600)}`;
      if (random() < 0.5) tenant.remove(key);
      else tenant.set(key, bytes);
      for (let slice = 0; slice < 2; slice++) tenant.harness.engine.compact();
    }
    tenant.check();
  });
});

describe('scattered free memory', function () {
  this.timeout(120_000);

  it('is joined, so that writes fail only if the memory is really used up', async () => {
    await fc.assert(
      fc.property(fc.array(phase, { minLength: 2, maxLength: 5 }), fc.integer(), (phases, seed) => {
        const tenant = new Tenant();
        const random = randomOf(seed);
        for (const [index, { sizes: range, deleted }] of phases.entries()) {
          const [least = 1, most = 1] = range;
          tenant.fill(`${index}`, least, most, random);
          tenant.delete(deleted, random);
          tenant.check();
        }
        tenant.compact();
        tenant.check();
        expectNoLeak(tenant.harness);
      }),
      { numRuns: 5, endOnFailure: true },
    );
  });

  it('shrinks the many tables that rollbacks leave on one side', () => {
    const harness = makeHarness({ shards: 1, budgetBytes: 64 << 20, reservedBytes: 400 << 20 });
    const cells = new Set(Array.from({ length: 330 }, (_, cell) => cell));
    for (let tag = 0; cells.size > 0; tag++) {
      if (!cells.delete(keyToSlot(`${tag}`) >> 4)) continue;
      run(harness, ['MULTI']);
      // Different numbers of tables let a slice end in the middle of a cell.
      for (const [part, length] of (tag % 7 === 0 ? [2000] : [4000, 4000]).entries()) {
        const keys = Array.from({ length }, (_, index) => `{${tag}}${'ab'[part]}${index}`);
        const pairs = keys.map((key) => `$${key.length}\r\n${key}\r\n$1\r\n1\r\n`).join('');
        runBytes(harness, Buffer.from(`*${length * 2 + 1}\r\n$4\r\nMSET\r\n${pairs}`));
      }
      run(harness, ['SETRANGE', `{${tag}}`, '1000000', 'x']);
      for (let count = 0; count < 40; count++) run(harness, ['EXPIRE', `{${tag}}`, '100']);
      expect(run(harness, ['EXEC'])).to.match(/^-/);
    }
    const { used } = harness.engine.memoryStatistics();
    compactWhole(harness);
    expect(harness.engine.memoryStatistics().used).to.be.below(used / 2);
  });
});
