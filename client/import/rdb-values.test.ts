import { expect } from 'chai';
import { describe, it } from 'mocha';
import { ByteReader } from './byte-reader.ts';
import { partBytes, partElementsMax } from './limits.ts';
import { readValue, type ValuePart } from './rdb-values.ts';

/** A length in the format of RDB files. */
function lengthOf(count: number): Buffer {
  const length = Buffer.from([0x80, 0, 0, 0, 0]);
  length.writeUInt32BE(count, 1);
  return length;
}

const stringOf = (bytes: Buffer): Buffer => Buffer.concat([lengthOf(bytes.length), bytes]);

async function partsOf(rdbType: number, value: Buffer): Promise<readonly ValuePart[]> {
  async function* chunks() {
    yield value;
  }
  const parts: ValuePart[] = [];
  const reader = new ByteReader(chunks());
  await readValue(reader, { rdbType, isValkey: true }, (part) => void parts.push(part));
  return parts;
}

describe('the parts of a value', () => {
  it('have few elements, even if the source has packed many together', async () => {
    const members = Array.from({ length: 10_000 }, (_, member) => member);
    const integerSet = Buffer.from(Int32Array.from([4, members.length, ...members]).buffer);
    const parts = await partsOf(11, stringOf(integerSet));
    expect(parts.flatMap(({ elements }) => elements.map(Number))).to.deep.equal(members);
    for (const { elements } of parts) expect(elements.length).to.be.at.most(partElementsMax);
  });

  it('are never empty, so that a key without elements is skipped as in Redis', async () => {
    const ziplist = stringOf(Buffer.from('0b0000000a0000000000ff', 'hex'));
    const listpack = stringOf(Buffer.from('070000000000ff', 'hex'));
    const emptyValues = [
      [[1, 2, 3, 4, 5, 14, 18, 22], lengthOf(0)],
      [[10, 12, 13], ziplist],
      [[11], stringOf(Buffer.from(Int32Array.of(2, 0).buffer))],
      [[14], Buffer.concat([lengthOf(1), ziplist])],
      [[16, 17, 20], listpack],
      [[18], Buffer.concat([lengthOf(1), lengthOf(2), listpack])],
    ] as const;
    for (const [rdbTypes, value] of emptyValues) {
      for (const rdbType of rdbTypes) {
        expect(await partsOf(rdbType, value), `type ${rdbType}`).to.deep.equal([]);
      }
    }
  });

  it('keep a score that is no number, so that the cluster refuses it', async () => {
    const score = Buffer.from(Float64Array.of(Number.NaN).buffer);
    const [part] = await partsOf(
      5,
      Buffer.concat([lengthOf(1), stringOf(Buffer.from('a')), score]),
    );
    expect(part?.elements.map(String)).to.include('NaN');
  });

  it('are short, and keep the expiry of each field', async () => {
    const fields = Array.from({ length: 7 }, (_, field) => field + 1);
    const stored = fields.flatMap((field) => [
      ...[Buffer.from(String(field)), Buffer.alloc(partBytes / 2)].map(stringOf),
      Buffer.from(BigInt64Array.of(BigInt(field)).buffer),
    ]);
    const parts = await partsOf(22, Buffer.concat([lengthOf(fields.length), ...stored]));
    expect(parts.map(({ elements }) => elements.length)).to.deep.equal([4, 4, 4, 2]);
    const expiries = parts.flatMap(({ elements, fieldExpiries = [] }) =>
      [...fieldExpiries].map(([index, timeMs]) => [Number(elements[index]), timeMs]),
    );
    expect(expiries).to.deep.equal(fields.map((field) => [field, field]));
  });
});
