/** Entries of streams in RDB files. Each node of a stream has an ID and a listpack. */
import { FormatError } from './byte-reader.ts';
import { readListpack } from './packed-elements.ts';

export interface StreamNode {
  /** The IDs of the entries are relative to this one. */
  readonly base: Buffer;
  readonly pack: Buffer;
}

export const idBytes = 16;
const flags = { isDeleted: 1n, hasSameFields: 2n } as const;
const damaged = (): FormatError => new FormatError('an entry of a stream is damaged');

export const formatId = (...parts: readonly [ms: bigint, sequence: bigint]): string =>
  parts.map((part) => BigInt.asUintN(64, part)).join('-');

/** Yields the ID, fields and values of each entry. Throws FormatError. */
export function* entriesOfNode({ base, pack }: StreamNode): Generator<Buffer[]> {
  if (base.length !== idBytes) throw damaged();
  const elements = readListpack(pack);
  // The first two count the entries.
  let at = 2;
  const takeElements = (count: number): Buffer[] => {
    at += count;
    if (count < 0 || at > elements.length) throw damaged();
    return elements.slice(at - count, at);
  };
  const takeInteger = (): bigint => {
    const text = String(elements[at++]);
    if (!/^-?\d{1,19}$/.test(text)) throw damaged();
    return BigInt(text);
  };
  const names = takeElements(Number(takeInteger()));
  // A number for backward reading follows the names, and each entry.
  for (at++; at < elements.length; at++) {
    const bits = takeInteger();
    const ms = base.readBigInt64BE(0) + takeInteger();
    const id = formatId(ms, base.readBigInt64BE(8) + takeInteger());
    const fields =
      bits & flags.hasSameFields
        ? takeElements(names.length).flatMap((value, index) => [names[index] as Buffer, value])
        : takeElements(2 * Number(takeInteger()));
    if (!(bits & flags.isDeleted)) yield [Buffer.from(id), ...fields];
  }
}
