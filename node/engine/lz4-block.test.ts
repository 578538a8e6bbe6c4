import { expect } from 'chai';
import * as fc from 'fast-check';
import lz4 from 'lz4js';
import { before, describe, it } from 'mocha';
import { compileEngine } from './build.ts';

const lengthMax = 65_535;
const from = 65_536;
const to = 3 * 65_536;
const table = 6 * 65_536;

interface Exports {
  encodeBlock(from: number, length: number, to: number, bytesMax: number, table: number): number;
  decodeBlock(from: number, length: number, to: number): number;
}

/** Bytes with long and short repetitions, at short and long distances. */
const repetitive = fc
  .array(
    fc.record({
      fresh: fc.uint8Array({ maxLength: 40 }),
      distance: fc.nat(70_000),
      repeated: fc.oneof(fc.nat(30), fc.nat(2_000)),
    }),
    { maxLength: 60 },
  )
  .map((parts) => {
    const bytes: number[] = [];
    for (const { fresh, distance, repeated } of parts) {
      bytes.push(...fresh);
      const back = Math.max(1, Math.min(distance % (bytes.length + 1), bytes.length));
      for (let count = 0; count < repeated && bytes.length > 0; count++) {
        bytes.push(bytes[bytes.length - back] ?? 0);
      }
    }
    return Uint8Array.from(bytes.slice(0, lengthMax));
  });
const values = fc.oneof(fc.uint8Array({ maxLength: 3_000 }), repetitive);

describe('LZ4 blocks', function () {
  this.timeout(60_000);
  const memory = new WebAssembly.Memory({ initial: 8, maximum: 65_535, shared: true });
  const bytes = new Uint8Array(memory.buffer);
  let block: Exports;

  before(async () => {
    const binary = await compileEngine({ entry: 'compression/lz4-block.ts', fast: true });
    const module = new WebAssembly.Module(binary as Uint8Array<ArrayBuffer>);
    const instance = new WebAssembly.Instance(module, { env: { memory, abort: () => undefined } });
    block = instance.exports as unknown as Exports;
  });

  /** Returns the block, or undefined if it would be longer. */
  function encode(value: Uint8Array, bytesMax: number): Uint8Array | undefined {
    bytes.set(value, from);
    bytes.fill(0xee, to, to + bytesMax + 64);
    const length = block.encodeBlock(from, value.length, to, bytesMax, table);
    expect(length).to.be.at.most(bytesMax);
    return length === 0 ? undefined : bytes.slice(to, to + length);
  }

  it('are read by a library, and read back', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const encoded = encode(value, value.length + 300);
        expect(encoded, 'there is room for any block').not.to.equal(undefined);
        const target = new Uint8Array(value.length);
        const end = lz4.decompressBlock(encoded ?? target, target, 0, encoded?.length ?? 0, 0);
        expect(end).to.equal(value.length);
        expect(Buffer.compare(target, value)).to.equal(0);
        expect(block.decodeBlock(to, encoded?.length ?? 0, from)).to.equal(value.length);
        expect(Buffer.compare(bytes.slice(from, from + value.length), value)).to.equal(0);
      }),
      { numRuns: 300 },
    );
  });

  it('of a library are read', async () => {
    await fc.assert(
      fc.property(values, (value) => {
        const encoded = new Uint8Array(value.length * 2 + 64);
        const length = lz4.compressBlock(value, encoded, 0, value.length, new Uint32Array(65_536));
        // The library returns 0 if it finds no repetition.
        if (length === 0) return;
        bytes.set(encoded.subarray(0, length), to);
        expect(block.decodeBlock(to, length, from)).to.equal(value.length);
        expect(Buffer.compare(bytes.slice(from, from + value.length), value)).to.equal(0);
      }),
      { numRuns: 300 },
    );
  });

  it('never exceed their limit', async () => {
    await fc.assert(
      fc.property(values, fc.nat(3_000), (value, bytesMax) => {
        const encoded = encode(value, bytesMax);
        const whole = encode(value, value.length + 300)?.length ?? 0;
        if (encoded === undefined) expect(whole + 8).to.be.greaterThan(bytesMax);
        else expect(encoded.length).to.equal(whole);
      }),
      { numRuns: 200 },
    );
  });
});
